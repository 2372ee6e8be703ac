#include "sql/plan/rescan.h"

#include <string.h>

#include "sql/bind/walk.h"

/* ---- functions in FROM ---- */

struct call_survey {
    const struct plan *plan;
    bool               is_noticed; /* a call may have an effect, or return another value */
};

static bool stays_the_same(struct expr **place, void *ctx)
{
    struct call_survey *s = ctx;
    struct expr        *e = *place;

    if (e->kind == EXPR_SUBQUERY) {
        const struct subplan *inner = s->plan->subplans[e->subquery.plan_id];

        if (inner->uses_outer || inner->changes_by_round)
            return false;
    }
    s->is_noticed |=
        (expr_own_effects(e) & (EFFECT_ROUTINE | EFFECT_VOLATILE | EFFECT_SUBQUERY)) != 0;
    return e->kind != EXPR_OUTER && expr_walk_children(e, stays_the_same, s);
}

bool function_scan_runs_once(const struct plan *p, const struct plan_node *n, size_t position)
{
    struct call_survey s = {.plan = p};
    struct expr       *call =
        n->function.several ? n->function.call->list.args[position] : n->function.call;

    return stays_the_same(&call, &s) && s.is_noticed;
}

/* ---- sequences ---- */

bool table_shows_sequences(const struct table_desc *t)
{
    return t->kind == RELATION_SEQUENCE ||
           (t->oid < OID_FIRST_USER && strcmp(t->name, "pg_sequences") == 0);
}

static enum walk_step stop_at_sequence(struct query *q, UNUSED int depth, UNUSED void *ctx)
{
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->table != NULL && table_shows_sequences(q->tables[i]->table))
            return WALK_STOP;
    return WALK_INTO;
}

bool expr_reads_sequences(struct expr *e)
{
    return !walk_expr(&e, 0, &(struct walker){.query = stop_at_sequence});
}

/* Accepts NULL. */
static bool scans_sequences(const struct plan_node *n)
{
    if (n == NULL)
        return false;
    if (n->kind == PLAN_VIRTUAL_SCAN)
        return table_shows_sequences(n->virtual_scan.desc);
    for (size_t i = 0; i < n->child_count; i++)
        if (scans_sequences(n->children[i]))
            return true;
    return scans_sequences(n->left) || scans_sequences(n->right);
}

bool subplans_read_sequences(const struct plan *p)
{
    for (size_t i = 0; i < p->subplan_count; i++)
        if (p->subplans[i]->is_volatile && scans_sequences(p->subplans[i]->node))
            return true;
    return false;
}
