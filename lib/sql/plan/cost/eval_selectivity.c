#include "sql/plan/cost/eval_selectivity.h"

#include <string.h>

#include "sql/eval/eval.h"
#include "sql/plan/cost/bulk.h"
#include "sql/plan/cost/relation_rows.h"

enum { TRIALS_MAX = 64, NODES_MAX = 100, BOUNDS_MIN = 20, VALUE_SIZE_MAX = 256 };

/* A cached result, because the planner estimates the same condition many times. */
struct trial {
    struct trial *next;
    struct expr  *condition;
    double        part; /* negative: not known */
};

struct survey {
    const struct planner *p;
    struct expr          *column;
    size_t                nodes;
};

static bool is_cheap(const struct expr *e)
{
    static const char *const names[] = {"substring", "substr",  "left",      "right",
                                        "lower",     "upper",   "length",    "starts_with",
                                        "abs",       "extract", "date_part", "date_trunc"};

    if (e->call.fn->user != NULL || e->call.fn->volatility == VOLATILITY_VOLATILE)
        return false;
    /* Not patterns that may take long to compile, or searches that inverted indexes estimate. */
    if (e->call.op != NULL)
        return strspn(e->call.op->name, "<=>+-*/%") == strlen(e->call.op->name) ||
               strstr(e->call.op->name, "~~") != NULL;
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcmp(e->call.fn->name, names[i]) == 0)
            return true;
    return e->call.is_cast;
}

static bool survey_visit(struct expr **place, void *ctx)
{
    struct survey *s = ctx;
    struct expr   *e = *place;

    if (++s->nodes > NODES_MAX)
        return false;
    switch (e->kind) {
    case EXPR_COLUMN:
        s->column = s->column != NULL ? s->column : e;
        return expr_equal(s->column, e);
    case EXPR_PARAM:
        return s->p->values != NULL && (size_t)e->param.number <= s->p->values->count;
    case EXPR_CALL:
        return is_cheap(e) && expr_walk_children(e, survey_visit, ctx);
    case EXPR_CAST:
        return e->cast.method == CAST_RELABEL && expr_walk_children(e, survey_visit, ctx);
    case EXPR_ARRAY_OP:
        return e->binary.op->user == NULL && e->binary.op->order != 0 &&
               e->binary.right->kind == EXPR_ARRAY && expr_walk_children(e, survey_visit, ctx);
    case EXPR_CONST:
    case EXPR_ARRAY:
        return expr_walk_children(e, survey_visit, ctx);
    default:
        return false;
    }
}

struct tester {
    struct arena      *a;
    struct eval       *condition;
    const struct type *type;
};

/* Add `weight` to *sum if the condition holds for the value. */
static status try_value(const struct tester *t, datum value, double weight, double *sum)
{
    const bool null = false;
    bool       holds = false;

    if (t->type->datum_kind == DATUM_SLICE && value.s.size > VALUE_SIZE_MAX)
        return STATUS_NO_DATA;
    TRY_RETURN(eval_condition(t->condition, &(struct eval_row){.values = &value, .nulls = &null},
                              t->a, &holds));
    *sum += holds ? weight : 0;
    return STATUS_OK;
}

static status try_values(const struct tester *t, const struct column_statistics *s, double *out)
{
    double rest = 1 - s->null_fraction, hits = 0, count = (double)s->bound_count;

    *out = 0;
    for (size_t i = 0; i < s->common_count; i++) {
        TRY_RETURN(try_value(t, s->common[i], s->common_fractions[i], out));
        rest -= s->common_fractions[i];
    }
    if (s->bound_count < BOUNDS_MIN)
        return rest < 0.5 && s->common_count > 0 ? STATUS_OK : STATUS_NO_DATA;
    for (size_t i = 0; i < s->bound_count; i++)
        TRY_RETURN(try_value(t, s->bounds[i], 1, &hits));
    /* A sample of this size cannot show that none or all of the rows pass. */
    *out += MAX(rest, 0) * MIN(MAX(hits, 0.5), count - 0.5) / count;
    return STATUS_OK;
}

static status run_trial(struct level *lv, struct expr *e, struct expr *column, double *out)
{
    const struct column_statistics *s = statistics_of_column(lv, column);
    const struct plan_values        none = {0}, *v = lv->p->values != NULL ? lv->p->values : &none;
    SCOPED(arena) struct arena     *a = arena_new(arena_heap(lv->p->a), arena_account(lv->p->a));
    struct tester                   t = {.a = a, .type = type_by_oid(column->type)};
    struct eval_context             ec = {.c = lv->p->c,
                                          .arena = a,
                                          .params = v->values,
                                          .param_nulls = v->nulls,
                                          .param_count = v->count,
                                          .batch_rows = 1};

    if (s == NULL || s->type != column->type)
        return STATUS_NO_DATA;
    TRY_RETURN(resolve_expr(lv->p, &e, &column, 1));
    TRY_RETURN(eval_compile(&ec, e, &t.condition));
    return try_values(&t, s, out);
}

bool evaluated_selectivity(struct level *lv, struct expr *e, double *out)
{
    struct survey s = {.p = lv->p};
    struct trial *t;
    size_t        count = 0;
    status        st;

    if ((lv->rel_count == 1 && lv->parent == NULL) || !survey_visit(&e, &s) || s.column == NULL ||
        statistics_of_column(lv, s.column) == NULL ||
        relation_rows(lv, &lv->rels[lv->rel_of_table[s.column->column.table]]) <= BULK_FROM)
        return false;
    for (t = lv->trials; t != NULL && !expr_equal(t->condition, e); t = t->next)
        count++;
    if (t == NULL && count < TRIALS_MAX) {
        t = ARENA_NEW(lv->p->a, struct trial);
        *t = (struct trial){.next = lv->trials, .condition = plan_copy_expr(lv->p->a, e)};
        lv->trials = t;
        st = run_trial(lv, e, s.column, &t->part);
        t->part = st_ok(st) ? MIN(MAX(t->part, 0.0001), 1) : -1;
        st_clear(st);
    }
    if (t == NULL || t->part < 0)
        return false;
    *out = t->part;
    return true;
}
