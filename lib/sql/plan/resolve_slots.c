/* Replaces the parts of an expression that an input provides by slots. resolve.c decides what each
 * input provides. */
#include "sql/plan/resolve_slots.h"

#include "base/assert.h"
#include "sql/plan/demand.h"
#include "sql/plan/expr_set.h"
#include "sql/plan/planner_internal.h"

struct fix {
    struct planner *p;
    struct expr_set provides;
    bool            has_casts;
    status          st;
};

static struct fix fix_for(struct planner *p, struct expr **provides, size_t count)
{
    struct fix f = {.p = p, .provides.list = {.items = provides, .count = count}};

    for (size_t i = 0; i < count; i++)
        f.has_casts |= provides[i]->kind == EXPR_CAST;
    return f;
}

static int provided_at(struct fix *f, const struct expr *e)
{
    const struct exprs *all = &f->provides.list;
    int                 at = expr_set_find(f->p->a, &f->provides, e);

    if (is_bare(e))
        return at >= 0 && all->items[at] == e ? at : -1;
    /* The sort key of `x COLLATE y` is made of x, also where only the whole is provided. */
    for (size_t i = 0; at < 0 && f->has_casts && i < all->count; i++)
        if (all->items[i]->kind == EXPR_CAST && expr_equal(expr_strip(all->items[i]), e))
            at = (int)i;
    return at;
}

static struct expr *slot_expr(struct planner *p, const struct expr *e, int position)
{
    struct expr *s = expr_new(p->a, EXPR_SLOT, e->type, e->typmod, e->location);

    s->collation = e->collation;
    s->slot.position = position;
    return s;
}

static bool fix_visit(struct expr **place, void *ctx)
{
    struct fix *f = ctx;
    int         at = provided_at(f, *place);

    if (at >= 0) {
        *place = slot_expr(f->p, *place, at);
        return true;
    }
    if (is_presence(*place)) { /* a scan's own row */
        *place = expr_const(f->p->a, OID_BOOL, (datum){.b = true}, -1);
        return true;
    }
    if ((*place)->kind == EXPR_COLUMN || (*place)->kind == EXPR_AGGREGATE ||
        (*place)->kind == EXPR_SET_CALL || (*place)->kind == EXPR_WINDOW) {
        f->st = status_new(
            ST_INTERNAL, "the planner lost an expression of kind %d (table %d, column %d)",
            (int)(*place)->kind, (*place)->kind == EXPR_COLUMN ? (*place)->column.table : -1,
            (*place)->kind == EXPR_COLUMN ? (*place)->column.column : 0);
        return false;
    }
    return plan_walk_children(*place, fix_visit, ctx) && st_ok(f->st);
}

static status fix_expr(struct fix *f, struct expr **e)
{
    int at;

    if (*e == NULL)
        return STATUS_OK;
    at = provided_at(f, *e);
    if (at >= 0) {
        *e = slot_expr(f->p, *e, at);
        return STATUS_OK;
    }
    *e = plan_copy_expr(f->p->a, *e);
    fix_visit(e, f);
    return f->st;
}

status resolve_expr(struct planner *p, struct expr **e, struct expr **provides, size_t count)
{
    struct fix f = fix_for(p, provides, count);

    return fix_expr(&f, e);
}

status resolve_list(struct planner *p, struct expr **list, size_t count, struct expr **provides,
                    size_t provide_count)
{
    struct fix f = fix_for(p, provides, provide_count);

    for (size_t i = 0; i < count; i++)
        TRY_RETURN(fix_expr(&f, &list[i]));
    return STATUS_OK;
}

status resolve_keys(struct planner *p, struct plan_key *keys, size_t count,
                    const struct exprs *input)
{
    struct fix f = fix_for(p, input->items, input->count);

    for (size_t i = 0; i < count; i++) {
        struct expr *e = keys[i].expr;

        TRY_RETURN(fix_expr(&f, &e));
        ASSERT(e->kind == EXPR_SLOT);
        keys[i].position = e->slot.position;
    }
    return STATUS_OK;
}

static void set_raw(struct planner *p, struct plan_node *n, struct expr **provides, size_t count)
{
    n->raw_count = count;
    n->raw_types = ARENA_ARRAY(p->a, uint32_t, count);
    for (size_t i = 0; i < count; i++)
        n->raw_types[i] = provides[i]->type;
}

/* A chain of windows passes each column through all its nodes, so they share the slot
 * expressions. */
static struct expr *shared_slot(struct planner *p, const struct plan_node *n, const struct expr *e,
                                size_t position)
{
    for (int steps = 0; steps < 2 && (n = n->left) != NULL; steps++) {
        struct expr *s = position < n->output_count ? n->outputs[position] : NULL;

        if (s != NULL && s->kind == EXPR_SLOT && s->slot.position == (int)position &&
            s->type == e->type && s->typmod == e->typmod && s->collation == e->collation)
            return s;
    }
    return slot_expr(p, e, (int)position);
}

status resolve_outputs(struct planner *p, struct plan_node *n, struct expr **want, size_t count,
                       struct expr **provides, size_t provide_count)
{
    struct fix f = fix_for(p, provides, provide_count);

    TRY_RETURN(plan_yield(p));
    set_raw(p, n, provides, provide_count);
    n->may_skip = node_may_skip(n, want, count);
    n->shown_filter = n->filter = conditions_in_order(p, n->filter);
    TRY_RETURN(resolve_expr(p, &n->filter, provides, provide_count));
    n->output_count = count;
    n->provides = want;
    n->outputs = ARENA_ARRAY(p->a, struct expr *, count);
    n->identity = count == provide_count;
    /* Columns are usually provided in the order in which they are wanted. Duplicate volatile
     * expressions keep their positions. */
    for (size_t i = 0, next = 0; i < count; i++) {
        n->outputs[i] = want[i];
        if (i < provide_count && provides[i] == want[i])
            next = i;
        if (next < provide_count && provides[next] == want[i])
            n->outputs[i] = shared_slot(p, n, want[i], next++);
        else
            TRY_RETURN(fix_expr(&f, &n->outputs[i]));
        n->identity &= n->outputs[i]->kind == EXPR_SLOT && n->outputs[i]->slot.position == (int)i;
    }
    return STATUS_OK;
}
