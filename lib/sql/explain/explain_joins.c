/* What EXPLAIN ANALYZE shows for joins that have adapted at run time. */
#include "sql/explain/document.h"
#include "sql/explain/explain_internal.h"

const char *explain_join_type(const struct plan_node *n)
{
    switch (n->join.kind) {
    case JOIN_LEFT:
        return n->join.builds_left ? "Right" : "Left";
    case JOIN_FULL:
        return "Full";
    case JOIN_SEMI:
        return n->join.builds_left ? "Right Semi" : "Semi";
    case JOIN_ANTI:
        return n->join.builds_left ? "Right Anti" : "Anti";
    default:
        return "Inner";
    }
}

/* Whether and when a plan has switched would reveal hidden rows. */
static const struct op_stats *shown_stats(const struct explain *x, const struct plan_node *n)
{
    return x->o->analyze && !x->has_secrets && n != NULL ? explain_stats(x, n) : NULL;
}

static bool has_become_hash_join(const struct explain *x, const struct plan_node *n)
{
    const struct op_stats *s = n->kind == PLAN_NESTED_LOOP ? shown_stats(x, n->join.hashed) : NULL;

    return s != NULL && s->batches > 0;
}

const struct plan_node *explain_hashed_side(const struct explain *x, const struct plan_node *n)
{
    return has_become_hash_join(x, n) && n->right->kind != PLAN_MATERIALIZE ? n->join.hashed->right
                                                                            : NULL;
}

const struct plan_node *explain_grouped_plan(const struct explain *x, const struct subplan *s)
{
    return shown_stats(x, s->grouped) != NULL ? s->grouped : NULL;
}

static const char *adaptation_of(const struct explain *x, const struct plan_node *n)
{
    const struct op_stats *s = shown_stats(x, n);

    if (has_become_hash_join(x, n))
        return "changed to Hash Join";
    return s != NULL && s->swapped ? "swapped sides" : NULL;
}

static uint64_t rows_joined_away(const struct explain *x, const struct plan_node *n)
{
    const struct op_stats *s = shown_stats(x, n);

    return s != NULL ? s->joined_away : 0;
}

void explain_joins(struct explain *x, const struct plan_node *n, int indent)
{
    if (rows_joined_away(x, n) > 0)
        buf_printf(x->out, "%*sRows Removed by Join Keys: %llu\n", indent, "",
                   (unsigned long long)rows_joined_away(x, n));
    if (adaptation_of(x, n) != NULL)
        buf_printf(x->out, "%*sAdapted: %s\n", indent, "", adaptation_of(x, n));
}

void explain_joins_fields(struct explain *x, const struct plan_node *n, struct document *d)
{
    if (rows_joined_away(x, n) > 0)
        document_number(d, "Rows Removed by Join Keys", (double)rows_joined_away(x, n), 0);
    if (adaptation_of(x, n) != NULL)
        document_string(d, "Adapted", adaptation_of(x, n));
}
