#include "sql/plan/cost/relation_rows.h"

#include <string.h>

#include "sql/bind/row_spool.h"
#include "sql/catalog/named/routine.h"
#include "sql/plan/cost/param_estimates.h"

#define SAMPLE_ROWS_FEW  200.0 /* statistics of fewer rows say little about a much larger table */
#define SAMPLE_GROWTH    4.0
#define ELEMENTS_DEFAULT 100.0 /* of an array or a JSON value */

/* ---- tables ---- */

/* Other nodes may have filled a table without statistics, so it never counts as small. */
double table_rows(struct catalog_view *v, uint32_t table_oid)
{
    const struct table_statistics *s = catalog_statistics(v, table_oid);
    double                         growth = catalog_growth(v, table_oid);

    return s != NULL ? s->rows + growth : MAX(growth, ROWS_DEFAULT);
}

void estimate_table(struct level *lv, struct rel *r)
{
    struct catalog_view *v = lv->p->c->catalog;
    uint32_t             oid = r->ref->table->oid;

    r->raw_rows = ROWS_DEFAULT;
    if (r->layout == NULL)
        return;
    r->raw_rows = MAX(1, table_rows(v, oid));
    r->stats = catalog_statistics(v, oid);
    if (r->stats != NULL && r->stats->rows < SAMPLE_ROWS_FEW &&
        r->raw_rows > MAX(SAMPLE_ROWS_FEW, SAMPLE_GROWTH * r->stats->rows))
        r->stats = NULL;
}

double guess_factor(const struct rel *r)
{
    return r->layout != NULL && r->stats == NULL && r->raw_rows > ROWS_DEFAULT
               ? ROWS_DEFAULT / r->raw_rows
               : 1;
}

/* ---- functions ---- */

static double default_rows(const struct expr *call)
{
    const struct function *fn = call->call.fn;

    if (fn->user != NULL)
        return fn->user->routine->rows > 0 ? fn->user->routine->rows : ROWS_DEFAULT;
    return strcmp(fn->name, "unnest") == 0 || strncmp(fn->name, "json", 4) == 0 ? ELEMENTS_DEFAULT
                                                                                : ROWS_DEFAULT;
}

static double rows_of_call(struct level *lv, struct expr *e)
{
    if (e->kind != EXPR_SET_CALL)
        return 1;
    /* Nothing else in the statement depends on this estimate, so it is not worth a second plan. */
    if (lv->rel_count == 1 && lv->parent == NULL)
        return ROWS_DEFAULT;
    return estimate_set_call(lv, e, default_rows(e));
}

void estimate_function(struct level *lv, struct rel *r)
{
    struct expr *e = r->ref->function;

    if (r->ref->row_spool != NULL && r->ref->row_spool->spool != NULL) {
        r->raw_rows = (double)MAX(r->ref->row_spool->count, UINT64_C(1));
        return;
    }
    r->raw_rows = r->ref->several_functions ? 1 : rows_of_call(lv, e);
    for (size_t i = 0; r->ref->several_functions && i < e->list.count; i++) {
        double rows = rows_of_call(lv, e->list.args[i]);

        r->raw_rows = MAX(r->raw_rows, rows);
    }
}

/* ---- all kinds ---- */

double relation_rows(const struct level *lv, const struct rel *r)
{
    if (r->ref->kind != TABLE_REF_CTE)
        return r->subquery != NULL ? r->subquery->rows : r->raw_rows;
    for (int up = 0; up < r->ref->cte_levels_up; up++)
        lv = lv->parent;
    return lv->cte_plans[r->ref->cte]->node->rows;
}
