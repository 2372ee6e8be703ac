#include "sql/plan/index_advice.h"

#include <string.h>

#include "sql/catalog/named/collation.h"
#include "sql/func/text/collated.h"
#include "sql/plan/inherit.h"
#include "sql/types/text/keywords.h"

enum {
    TABLE_ROWS_MIN = 2000, /* scanning fewer takes about as long as a round trip */
    CONDITIONS_MAX = 32,
    CANDIDATES_MAX = 8,
    PARTS_MAX = 3,
    SCANS_MAX = 8,  /* examined in one plan */
    INDEX_GAIN = 5, /* the index must divide the scan's cost by this */
    PART_GAIN = 4,  /* and each part after its first */
};

struct advisor {
    struct sql_context       *c;
    struct arena             *a;
    const struct plan        *plan;
    const struct plan_values *values;
    size_t                    scan_count;
    struct index_advice      *best;
};

/* One full scan, and the key parts that its conditions suggest. */
struct what_if {
    struct arena            *a;
    const struct table_desc *table;
    struct member_planner   *planner;
    struct member_request    request;
    int16_t                 *columns; /* each maps to itself */
    struct index_part        candidates[CANDIDATES_MAX];
    size_t                   candidate_count;
};

static const char *quoted(struct arena *a, const char *name)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};

    reg_quote_identifier(slice_cstr(name), &text);
    return arena_strdup(a, buf_cstr(&text));
}

/* ---- candidates ---- */

static const char *part_text(const struct what_if *w, const struct index_part *p)
{
    return p->column != 0 ? quoted(w->a, w->table->columns[p->column - 1].name)
                          : p->expression_text;
}

static bool is_among(const struct what_if *w, const struct index_part *p,
                     const struct index_part *parts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(part_text(w, &parts[i]), part_text(w, p)) == 0)
            return true;
    return false;
}

static void add_candidate(struct what_if *w, struct index_part part)
{
    const struct type *type = type_by_oid(part.type);

    if (w->candidate_count == CANDIDATES_MAX || type == NULL || type->key_encode == NULL)
        return;
    if (!is_among(w, &part, w->candidates, w->candidate_count))
        w->candidates[w->candidate_count++] = part;
}

/* NULL: `e` is not a stored column. */
static const struct column_desc *column_of(const struct what_if *w, struct expr *e)
{
    e = expr_strip(e);
    return e->kind == EXPR_COLUMN && e->column.column > 0 ? &w->table->columns[e->column.column - 1]
                                                          : NULL;
}

/* "lower" or "upper" if `e` is a call of that function, else NULL. */
static const char *case_conversion(const struct expr *e)
{
    if (e->kind != EXPR_CALL || e->type != OID_TEXT)
        return NULL;
    if (e->call.fn->oid == FN_COLLATED_CASE) {
        int64_t flags = e->call.args[2]->constant.value.i;

        return flags == 0 ? "lower" : flags == COLLATED_UPPER ? "upper" : NULL;
    }
    const char *name = e->call.fn->name;

    return e->call.arg_count == 1 && (strcmp(name, "lower") == 0 || strcmp(name, "upper") == 0)
               ? name
               : NULL;
}

static bool find_candidates(struct expr **place, void *what_if)
{
    struct what_if           *w = what_if;
    struct expr              *e = *place;
    const char               *conversion = case_conversion(e);
    const struct column_desc *column = column_of(w, conversion != NULL ? e->call.args[0] : e);

    if (column == NULL)
        return plan_walk_children(e, find_candidates, w);
    if (conversion != NULL)
        add_candidate(
            w, (struct index_part){.expression_text = arena_printf(w->a, "%s(%s)", conversion,
                                                                   quoted(w->a, column->name)),
                                   .type = e->type});
    else
        add_candidate(w, (struct index_part){.column = column->number, .type = column->type});
    return true;
}

/* ---- costing ---- */

/* The cost of the cheapest path if the table had index `x` too. Without parts, it has not. */
static status cost_with(struct what_if *w, const struct index_desc *x, double *out)
{
    struct table_desc *t = memcpy(ARENA_NEW(w->a, struct table_desc), w->table, sizeof *t);
    struct path_set    paths = {0};
    struct exprs       outputs = {0};

    t->indexes = memcpy(ARENA_ARRAY(w->a, struct index_desc, t->index_count + 1), t->indexes,
                        t->index_count * sizeof *x);
    if (x->part_count > 0)
        t->indexes[t->index_count++] = *x;
    TRY_RETURN(member_paths(w->planner, t, w->columns, &w->request, &outputs, &paths));
    *out = path_cheapest(&paths)->total;
    return STATUS_OK;
}

/* Append the candidate that lowers *cost the most, if it lowers it enough. */
static status add_best_part(struct what_if *w, struct index_desc *x, double *cost)
{
    struct index_desc longer = *x;
    double            least = x->part_count == 0 ? *cost : *cost / PART_GAIN;

    longer.part_count++;
    for (size_t i = 0; i < w->candidate_count; i++) {
        double tried;

        if (is_among(w, &w->candidates[i], longer.parts, longer.part_count - 1))
            continue;
        longer.parts[longer.part_count - 1] = w->candidates[i];
        TRY_RETURN(cost_with(w, &longer, &tried));
        if (tried < least) {
            least = *cost = tried;
            *x = longer;
        }
    }
    return STATUS_OK;
}

static void describe_scan(const struct advisor *v, const struct plan_node *n, struct what_if *w)
{
    struct plan_node as_member = *n;
    struct exprs     conditions = {0};

    as_member.inherit = (struct plan_inherit){.table = n->scan.table};
    w->planner = member_planner_new(v->c, v->a, v->plan, &as_member);
    member_planner_level(w->planner)->p->values = v->values;
    w->columns = ARENA_ARRAY(v->a, int16_t, w->table->column_count);
    for (size_t i = 0; i < w->table->column_count; i++) {
        w->columns[i] = w->table->columns[i].number;
        if (n->scan.wanted[i])
            exprs_add(
                v->a, &w->request.columns,
                expr_column(v->a, n->query->tables[n->scan.table], n->scan.table, w->columns[i]));
    }
    exprs_add_conjuncts(v->a, &conditions, n->shown_filter);
    for (size_t i = 0; i < MIN(conditions.count, (size_t)CONDITIONS_MAX); i++) {
        if (expr_has_kind(conditions.items[i], EXPR_SUBQUERY))
            continue;
        exprs_add(v->a, &w->request.conditions, conditions.items[i]);
        (void)find_candidates(&conditions.items[i], w);
    }
}

static const char *create_index_text(const struct advisor *v, const struct what_if *w,
                                     const struct index_desc *x)
{
    const struct schema_desc *schema = catalog_peek_schema(v->c->catalog, w->table->schema_oid);
    const char               *parts = part_text(w, x->parts);

    if (schema == NULL)
        return NULL;
    for (size_t i = 1; i < x->part_count; i++)
        parts = arena_printf(v->a, "%s, %s", parts, part_text(w, &x->parts[i]));
    return arena_printf(v->a, "CREATE INDEX ON %s.%s (%s)", quoted(v->a, schema->name),
                        quoted(v->a, w->table->name), parts);
}

static status advise_scan(struct advisor *v, const struct plan_node *n, double table_rows)
{
    struct what_if    w = {.a = v->a, .table = n->scan.layout->desc};
    struct index_desc x = {.key_id = w.table->next_key_id,
                           .name = "hypothetical",
                           .heeds_locale_c = true,
                           .collates_fields = true};
    double            before, cost;

    x.locale = collation_default_locale(v->c->catalog, v->a);
    if (x.locale != NULL)
        TRY_RETURN(collator_version(v->a, x.locale, &x.collator_version));
    describe_scan(v, n, &w);
    TRY_RETURN(cost_with(&w, &x, &before));
    cost = before;
    for (size_t count = 0; count == x.part_count && count < PARTS_MAX; count++)
        TRY_RETURN(add_best_part(&w, &x, &cost));
    if (cost * INDEX_GAIN <= before && before - cost > v->best->saving)
        *v->best =
            (struct index_advice){create_index_text(v, &w, &x), w.table, table_rows, before - cost};
    return STATUS_OK;
}

/* ---- plans ---- */

static bool is_filtered_full_scan(const struct plan_node *n)
{
    return n->kind == PLAN_SCAN && n->scan.bound_count == 0 && n->child_count == 0 &&
           n->shown_filter != NULL && n->scan.index->predicate == NULL &&
           !n->scan.layout->desc->is_temporary;
}

static status advise_node(struct advisor *v, const struct plan_node *n)
{
    if (n == NULL)
        return STATUS_OK;
    if (is_filtered_full_scan(n)) {
        const struct table_statistics *stats =
            catalog_statistics(v->c->catalog, n->scan.layout->desc->oid);

        if (stats != NULL && stats->rows >= TABLE_ROWS_MIN && v->scan_count++ < SCANS_MAX)
            TRY_RETURN(advise_scan(v, n, stats->rows));
    }
    for (size_t i = 0; n->kind != PLAN_SCAN && i < n->child_count; i++)
        TRY_RETURN(advise_node(v, n->children[i]));
    TRY_RETURN(advise_node(v, n->left));
    return advise_node(v, n->right);
}

status index_advise(struct sql_context *c, struct arena *a, const struct plan *p,
                    const struct plan_values *values, struct index_advice *out)
{
    struct advisor v = {.c = c, .a = a, .plan = p, .values = values, .best = out};

    *out = (struct index_advice){0};
    for (size_t i = 0; i < p->subplan_count; i++)
        TRY_RETURN(advise_node(&v, p->subplans[i]->node));
    return advise_node(&v, p->root);
}
