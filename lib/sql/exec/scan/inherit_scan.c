/* Reads the members of a table one after the other, or merges their rows (plan/members.h). A
 * member's operator is created when the scan reaches it. Only the first few operators are kept
 * after their last row, since each has the arrays of a batch. */
#include "sql/exec/scan/inherit_scan.h"

#include <string.h>

#include "range/keys.h"
#include "sql/exec/prefetch.h"
#include "sql/exec/cursor_rows.h"
#include "sql/exec/limit.h"
#include "sql/exec/row_merge.h"
#include "txn/batch.h"

enum { KEPT_MAX = 16 };

/* The state of a member. */
struct reader {
    const struct member *member;
    struct op           *op;    /* NULL: closed */
    struct arena        *arena; /* of `op`; NULL: the execution's */
    struct op_stats     *saved; /* statistics of its nodes while it is closed */
    struct reader       *next;
};

struct inherit_op {
    struct op          op;
    struct inherit_op *next; /* of the execution */
    struct members    *members;
    struct reader     *readers;
    size_t             kept_count;
    bool               has_subqueries; /* their state is shared, and must outlive a member */
    bool               has_chosen;
    uint64_t           limit, skipped; /* limit.h */
    struct member    **group;
    size_t             group_count, group_at;
    struct reader     *current; /* read without a merge */
    struct reader    **merged;
    size_t             merged_count;
    struct row_merge   merge;
    struct batch       raw;
};

static status inherit_open(struct op *op)
{
    struct inherit_op         *o = (struct inherit_op *)op;
    struct execution          *x = op->x;
    const struct plan_inherit *f = &op->node->inherit;
    const struct table_desc   *named = op->node->query->tables[f->table]->table;

    if (execution_context_for(x, named) != x->c)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "historical query cannot use a policy that reads table \"%s\", because "
                          "that table has children",
                          named->name);
    for (size_t i = 0; i < f->condition_count; i++)
        o->has_subqueries |= !expr_is_stable(f->conditions[i]);
    if (op->node->order_count > 0)
        row_merge_open(&o->merge, op, f->keys, op->node->order_count);
    o->next = x->inherit_scans;
    x->inherit_scans = o;
    x->node_count = MAX(x->node_count, x->plan->node_count);
    return members_open(&x->eval, x->plan, op->node, &x->node_count, &o->members);
}

/* ---- readers ---- */

static void grow_stats(struct execution *x)
{
    size_t count = MAX(x->stats_capacity, x->plan->node_count);

    if (x->stats == NULL || x->node_count <= count)
        return;
    x->stats_capacity = 2 * x->node_count;
    x->stats = memcpy(ARENA_ARRAY(x->arena, struct op_stats *, x->stats_capacity), x->stats,
                      count * sizeof *x->stats);
}

static status open_reader(struct inherit_op *o, struct reader *r)
{
    struct execution *x = o->op.x;
    struct arena     *whole = x->arena;
    status            st;

    grow_stats(x);
    if (o->kept_count < KEPT_MAX || o->has_subqueries)
        o->kept_count++;
    else
        x->arena = x->eval.arena = r->arena = arena_new(arena_heap(whole), &x->account);
    st = op_new(x, r->member->node, &r->op);
    x->arena = x->eval.arena = whole;
    r->op->parent = &o->op;
    for (size_t id = r->member->first_id; r->saved != NULL && id < r->member->end_id; id++)
        if (x->stats[id] != NULL)
            *x->stats[id] = r->saved[id - r->member->first_id];
    return st;
}

static void close_reader(struct execution *x, struct reader *r)
{
    const struct member *m = r->member;

    if (r->op == NULL)
        return;
    if (x->stats != NULL && r->saved == NULL)
        r->saved = ARENA_ARRAY(x->arena, struct op_stats, m->end_id - m->first_id);
    for (size_t id = m->first_id; x->stats != NULL && id < m->end_id; id++) {
        if (x->stats[id] == NULL)
            continue;
        r->saved[id - m->first_id] = *x->stats[id];
        x->stats[id] = &r->saved[id - m->first_id];
    }
    op_close(r->op);
    arena_free(r->arena);
    r->op = NULL;
    r->arena = NULL;
}

static void release_reader(struct inherit_op *o, struct reader *r)
{
    if (r != NULL && r->arena != NULL)
        close_reader(o->op.x, r);
}

static status reader_of(struct inherit_op *o, struct member *m, struct reader **out)
{
    if (m->state == NULL) {
        struct reader *r = ARENA_NEW(o->op.x->arena, struct reader);

        *r = (struct reader){.member = m, .next = o->readers};
        m->state = o->readers = r;
    }
    *out = m->state;
    return (*out)->op == NULL ? open_reader(o, *out) : STATUS_OK;
}

static status start_reader(struct inherit_op *o, struct member *m, uint64_t limit,
                           struct reader **out)
{
    struct op *top;

    TRY_RETURN(reader_of(o, m, out));
    top = (*out)->op;
    for (struct op *at = top; at != NULL; at = at->left)
        at->is_loose = o->op.is_loose;
    TRY_RETURN(op_rewind(top));
    if (top->node->kind == PLAN_SCAN)
        scan_expect_limit(top, limit);
    return STATUS_OK;
}

static void leave_readers(struct op *op)
{
    struct inherit_op *o = (struct inherit_op *)op;

    release_reader(o, o->current);
    for (size_t i = 0; i < o->merged_count; i++)
        release_reader(o, o->merged[i]);
    o->current = NULL;
    o->merged_count = 0;
}

static void inherit_close(struct op *op)
{
    struct inherit_op *o = (struct inherit_op *)op;

    for (struct reader *r = o->readers; r != NULL; r = r->next)
        close_reader(op->x, r);
    members_close(o->members);
}

static status inherit_rewind(struct op *op)
{
    struct inherit_op *o = (struct inherit_op *)op;

    o->has_chosen = false;
    o->limit = o->skipped = o->group_count = o->group_at = 0;
    return STATUS_OK;
}

void inherit_expect_limit(struct op *op, uint64_t rows)
{
    ((struct inherit_op *)op)->limit = op->filter == NULL ? rows : 0;
}

void inherit_expect_offset(struct op *op, uint64_t skipped, uint64_t rows)
{
    struct inherit_op *o = (struct inherit_op *)op;

    o->skipped = skipped;
    o->limit = rows > 0 ? skipped + rows : 0;
    if (o->current != NULL)
        op_expect_offset(o->current->op, skipped, rows);
}

bool inherit_scans_use_table(const struct execution *x, uint32_t oid)
{
    for (const struct inherit_op *o = x->inherit_scans; o != NULL; o = o->next)
        if (members_have(o->members, oid))
            return true;
    return false;
}

const struct members *inherit_members(const struct op_stats *stats)
{
    const void *op = (const char *)stats - offsetof(struct op, stats);

    return ((const struct inherit_op *)op)->members;
}

/* ---- cursors ---- */

static status lock_members_below(struct execution *x, const struct plan_node *n)
{
    for (; n != NULL; n = n->left) {
        if (n->kind == PLAN_INHERIT_SCAN &&
            execution_context_for(x, n->query->tables[n->inherit.table]->table) == x->c)
            TRY_RETURN(members_lock_possible(&x->eval, x->plan, n));
        TRY_RETURN(lock_members_below(x, n->right));
        for (size_t i = 0; i < n->child_count; i++)
            TRY_RETURN(lock_members_below(x, n->children[i]));
    }
    return STATUS_OK;
}

status execution_lock_members(struct execution *x)
{
    if (x->plan->root->kind == PLAN_MODIFY) /* it runs to completion immediately */
        return STATUS_OK;
    for (size_t i = 0; i < x->plan->subplan_count; i++)
        TRY_RETURN(lock_members_below(x, x->plan->subplans[i]->node));
    return lock_members_below(x, x->plan->root);
}

/* ---- prefetching ---- */

static bool is_remote(const struct sql_context *c, const struct table_desc *t)
{
    SCOPED(buf) struct buf prefix = {0};

    if (t == NULL)
        return false;
    key_append_table(&prefix, t->storage_id);
    return txn_is_remote_prefix(c->txn, buf_slice(&prefix));
}

/* Locking the tables may have needed no message. So if the transaction has not contacted another
 * node yet, check where one child is. */
bool inherit_can_expect(const struct op *op)
{
    const struct sql_context *c = op->x->c;
    const struct hierarchy *h = &op->node->query->tables[op->node->inherit.table]->table->hierarchy;

    return !((const struct inherit_op *)op)->has_subqueries &&
           (txn_has_remote_requests(c->txn) ||
            (h->child_count > 0 &&
             is_remote(c, catalog_peek_table(c->catalog, h->children[h->child_count - 1]))));
}

status inherit_expect(struct op *op, bool rows)
{
    struct inherit_op *o = (struct inherit_op *)op;
    status             st = STATUS_OK;

    leave_readers(op);
    arena_reset(op->arena);
    TRY_RETURN(members_choose(o->members, op->arena));
    for (size_t seen = 0; seen < KEPT_MAX; seen += o->group_count) {
        st = members_next(o->members, &o->group, &o->group_count);
        for (size_t i = 0; st_ok(st) && i < MIN(o->group_count, (size_t)KEPT_MAX); i++) {
            struct reader *r = NULL;

            TRY_RETURN(reader_of(o, o->group[i], &r));
            if (r->op->node->kind == PLAN_SCAN && scan_can_expect(r->op))
                st = scan_expect(r->op, rows);
            release_reader(o, r);
        }
        if (!st_ok(st))
            break;
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* ---- members that distributed tasks read ---- */

static status visit_member(struct inherit_op *o, struct member *m, member_visitor *visit, void *ctx,
                           bool *continues)
{
    struct reader *r = NULL;
    status         st;

    TRY_RETURN(start_reader(o, m, 0, &r));
    r->op->stats.loops--;
    st = visit(ctx, r->op, continues);
    release_reader(o, r);
    return st_ok(st) ? sql_maybe_yield(o->op.x->c) : st;
}

status inherit_visit(struct op *op, member_visitor *visit, void *ctx, bool *continues)
{
    struct inherit_op *o = (struct inherit_op *)op;
    struct member    **group;
    size_t             count;
    status             st = STATUS_OK;

    ASSERT(!o->has_chosen);
    *continues = !o->has_subqueries && o->limit == 0;
    if (!*continues)
        return STATUS_OK;
    TRY_RETURN(members_choose(o->members, op->arena));
    TRY_RETURN(members_lock(o->members));
    while (*continues && st_ok(st = members_next(o->members, &group, &count))) {
        *continues = count == 1 || op->node->order_count == 0;
        for (size_t i = 0; i < count && *continues; i++)
            TRY_RETURN(visit_member(o, group[i], visit, ctx, continues));
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* ---- rows ---- */

static status begin_merge(struct inherit_op *o)
{
    o->merged = ARENA_ARRAY(o->op.arena, struct reader *, o->group_count);
    row_merge_begin(&o->merge, o->group_count);
    for (; o->group_at < o->group_count; o->group_at++) {
        struct member  *m = o->group[o->group_at];
        struct reader **r = &o->merged[o->merged_count++];

        TRY_RETURN(start_reader(o, m, row_merge_first_rows(o->limit), r));
        TRY_RETURN(row_merge_add(&o->merge, (*r)->op, m->first_id));
    }
    return STATUS_OK;
}

static status next_of_current(struct inherit_op *o, const struct batch **out)
{
    const struct batch *b;

    TRY_RETURN(op_next(o->current->op, &b));
    o->raw = *b;
    o->raw.column_count = o->op.node->raw_count;
    *out = &o->raw;
    return STATUS_OK;
}

static status turn_to_next(struct inherit_op *o)
{
    leave_readers(&o->op);
    if (o->group_at == o->group_count) {
        o->group_at = 0;
        TRY_RETURN(members_next(o->members, &o->group, &o->group_count));
    }
    if (o->group_count > 1 && o->op.node->order_count > 0)
        return begin_merge(o);
    TRY_RETURN(start_reader(o, o->group[o->group_at++], o->limit, &o->current));
    if (o->skipped > 0)
        op_expect_offset(o->current->op, o->skipped, 0);
    return STATUS_OK;
}

/* Members are chosen only at the first row, because pruning may run a subquery. */
static status inherit_next(struct op *op, const struct batch **out)
{
    struct inherit_op *o = (struct inherit_op *)op;

    if (!o->has_chosen) {
        o->has_chosen = true;
        TRY_RETURN(members_choose(o->members, op->arena));
        if (o->limit == 0 && op->node->inherit.wanted_rows <= 0)
            TRY_RETURN(members_lock(o->members));
    }
    for (;;) {
        status st = o->current != NULL    ? next_of_current(o, out)
                    : o->merged_count > 0 ? row_merge_next(&o->merge, out)
                                          : STATUS_NO_DATA;

        if (st != STATUS_NO_DATA)
            return st;
        TRY_RETURN(turn_to_next(o));
    }
}

const struct op_class op_inherit_scan = {.size = sizeof(struct inherit_op),
                                         .open = inherit_open,
                                         .leave_arena = leave_readers,
                                         .rewind = inherit_rewind,
                                         .next = inherit_next,
                                         .close = inherit_close};
