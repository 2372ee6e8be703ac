/* SELECT ... FOR UPDATE and the other locking clauses: each row is locked as it passes. Under READ
 * COMMITTED, a row that changed during the lock wait is rechecked, as in UPDATE. */
#include "sql/exec/lock_rows.h"

#include <string.h>

#include "base/assert.h"
#include "base/hmap.h"
#include "sql/exec/prefetch.h"
#include "sql/plan/recheck.h"
#include "sql/table/key_share.h"
#include "sql/table/large_values.h"
#include "sql/table/partition_key.h"
#include "sql/value_log.h"
#include "sql/xid.h"
#include "txn/adaptive.h"
#include "txn/exempt.h"
#include "txn/nest.h"

/* A partition or child of the table that a locking clause names. */
struct locked_member {
    struct table    *table;
    const int16_t   *columns;
    struct table_row row;
};

struct lock_op {
    struct op           op;
    struct batch        raw;
    struct table      **tables;
    struct umap         members; /* by the position of the lock and the OID */
    struct table_row   *rows;
    struct eval        *recheck, **outers, **keys;
    datum              *wide; /* the recheck's wide row; `rows` point into it */
    bool               *wide_nulls;
    const struct batch *input; /* NULL: no current batch */
    size_t              input_at;
    size_t              expected_at; /* locks before this row were announced for prefetch */
    uint64_t            rows_wanted; /* by a LIMIT above; 0: not known */
    bool                has_begun;
    uint16_t            selected;
    bool                must_open_loose;
    struct txn_cursor  *loose; /* keeps the reads of SKIP LOCKED scans; or NULL */
};

static const char *command_name(enum row_lock l)
{
    switch (l) {
    case ROW_LOCK_KEY_SHARE:
        return "SELECT FOR KEY SHARE";
    case ROW_LOCK_SHARE:
        return "SELECT FOR SHARE";
    case ROW_LOCK_NO_KEY_UPDATE:
        return "SELECT FOR NO KEY UPDATE";
    default:
        return "SELECT FOR UPDATE";
    }
}

/* Find the scan of a table of this query level, and exempt its reads from validation. Returns
 * whether it was found. */
static bool loosen_scan(struct op *op, int table)
{
    switch (op->node->kind) {
    case PLAN_SCAN:
        op->is_loose |= op->node->scan.table == table;
        return op->node->scan.table == table;
    case PLAN_INHERIT_SCAN:
        op->is_loose |= op->node->inherit.table == table;
        return op->node->inherit.table == table;
    case PLAN_RESULT:
        return op->left != NULL && loosen_scan(op->left, table);
    case PLAN_SORT:
    case PLAN_MATERIALIZE:
        return loosen_scan(op->left, table);
    case PLAN_NESTED_LOOP:
    case PLAN_HASH_JOIN:
    case PLAN_MERGE_JOIN:
        return loosen_scan(op->left, table) || loosen_scan(op->right, table);
    default:
        return false;
    }
}

static status open_recheck(struct lock_op *o)
{
    struct execution          *x = o->op.x;
    const struct plan_node    *n = o->op.node;
    const struct plan_recheck *r = n->lock.recheck;

    o->wide = ARENA_ARRAY(x->arena, datum, r->input_at + n->raw_count);
    o->wide_nulls = ARENA_ARRAY(x->arena, bool, r->input_at + n->raw_count);
    for (size_t i = 0, at = 0; i < n->lock.count; at += n->lock.locks[i++].layout->column_count)
        o->rows[i] = (struct table_row){.values = o->wide + at, .nulls = o->wide_nulls + at};
    o->outers = ARENA_ARRAY(x->arena, struct eval *, r->outer_count);
    for (size_t i = 0; i < r->outer_count; i++)
        TRY_RETURN(eval_compile(&x->eval, r->outers[i].on, &o->outers[i]));
    o->keys = ARENA_ARRAY(x->arena, struct eval *, r->key_count);
    for (size_t i = 0; i < r->key_count; i++)
        TRY_RETURN(eval_compile(&x->eval, r->keys[i], &o->keys[i]));
    return r->condition != NULL ? eval_compile(&x->eval, r->condition, &o->recheck) : STATUS_OK;
}

static status lock_open(struct op *op)
{
    struct lock_op         *o = (struct lock_op *)op;
    struct execution       *x = op->x;
    const struct plan_node *n = op->node;

    umap_init(&o->members, arena_heap(x->arena));
    batch_init(x, &o->raw, n->raw_types, n->raw_count);
    o->tables = ARENA_ARRAY(x->arena, struct table *, n->lock.count);
    o->rows = ARENA_ARRAY(x->arena, struct table_row, n->lock.count);
    for (size_t i = 0; i < n->lock.count; i++) {
        if (!n->lock.locks[i].layout->desc->is_temporary)
            TRY_RETURN(refuse_in_read_only(x, command_name(n->lock.locks[0].strength)));
        TRY_RETURN(table_open(x->c, x->arena, n->lock.locks[i].layout, &o->tables[i]));
        if (n->lock.locks[i].wait == LOCK_WAIT_SKIP || n->lock.locks[i].wait == LOCK_WAIT_ERROR)
            txn_disable_guards(x->c->txn);
        if (n->lock.locks[i].wait == LOCK_WAIT_SKIP)
            o->must_open_loose |= loosen_scan(op->left, n->lock.locks[i].table);
    }
    return open_recheck(o);
}

static void lock_close(struct op *op)
{
    struct lock_op *o = (struct lock_op *)op;
    uint64_t        key;
    void           *member;

    txn_cursor_close(o->loose);
    for (size_t at = 0; umap_next(&o->members, &at, &key, &member);)
        table_close(((struct locked_member *)member)->table);
    umap_deinit(&o->members);
    for (size_t i = 0; o->tables != NULL && i < op->node->lock.count; i++)
        table_close(o->tables[i]);
}

static status lock_rewind(struct op *op)
{
    struct lock_op *o = (struct lock_op *)op;

    o->input = NULL;
    o->rows_wanted = 0;
    o->has_begun = false;
    return op_rewind(op->left);
}

void lock_expect_limit(struct op *op, uint64_t rows)
{
    ((struct lock_op *)op)->rows_wanted = op->filter == NULL ? rows : 0;
}

static enum lock_strength strength_of(enum row_lock l)
{
    switch (l) {
    case ROW_LOCK_NONE:
        return LOCK_NONE;
    case ROW_LOCK_KEY_SHARE:
        return LOCK_KEY_SHARE;
    case ROW_LOCK_SHARE:
        return LOCK_SHARE;
    case ROW_LOCK_NO_KEY_UPDATE:
        return LOCK_NO_KEY_UPDATE;
    case ROW_LOCK_UPDATE:
        return LOCK_UPDATE;
    }
    UNREACHABLE();
}

static enum lock_wait wait_of(enum row_lock_wait w)
{
    return w == LOCK_WAIT_SKIP ? LOCK_SKIP : w == LOCK_WAIT_ERROR ? LOCK_NOWAIT : LOCK_WAIT;
}

/* A locked row is newer than the snapshot: recheck the conditions, and use its current columns. */
static status look_again(struct lock_op *o, size_t at, bool *take)
{
    const struct plan_recheck *r = o->op.node->lock.recheck;
    size_t                     count = o->op.node->raw_count - r->key_count;
    struct eval_row            row = {.values = o->wide, .nulls = o->wide_nulls};

    for (size_t i = 0; i < count; i++) {
        o->wide[r->input_at + i] = o->raw.columns[i].values[at];
        o->wide_nulls[r->input_at + i] = o->raw.columns[i].nulls[at];
    }
    for (size_t k = 0; k < r->outer_count; k++) {
        bool holds;

        TRY_RETURN(eval_condition(o->outers[k], &row, o->op.rows, &holds));
        for (size_t i = 0; !holds && i < count; i++)
            o->wide_nulls[r->sources[i]] |= r->outers[k].inputs[i];
    }
    for (size_t i = 0; i < count; i++) {
        o->raw.columns[i].values[at] = o->wide[r->sources[i]];
        o->raw.columns[i].nulls[at] = o->wide_nulls[r->sources[i]];
    }
    if (o->recheck != NULL)
        TRY_RETURN(eval_condition(o->recheck, &row, o->op.rows, take));
    for (size_t i = 0; *take && i < r->key_count; i++) {
        struct column *c = &o->raw.columns[count + i];

        TRY_RETURN(eval_one(o->keys[i], &row, o->op.rows, &c->values[at], &c->nulls[at]));
    }
    return STATUS_OK;
}

/* The member that stores a row of the batch. NULL: the lock's table has no members. */
static status member_of(struct lock_op *o, size_t lock, const struct batch *b, size_t at,
                        struct locked_member **out)
{
    const struct plan_lock    *l = &o->op.node->lock.locks[lock];
    struct execution          *x = o->op.x;
    const struct table_desc   *desc;
    const struct table_layout *layout;
    uint32_t                   oid;

    *out = NULL;
    if (l->member == NULL)
        return STATUS_OK;
    oid = (uint32_t)b->columns[l->member->slot.position].values[at].i;
    *out = umap_get(&o->members, (uint64_t)lock << 32 | oid);
    if (*out != NULL)
        return STATUS_OK;
    *out = ARENA_NEW(x->arena, struct locked_member);
    TRY_RETURN(hierarchy_lock(x->c->catalog, oid, TABLE_LOCK_READ, &desc));
    TRY_RETURN(member_columns(x->arena, l->layout->desc, desc, &(*out)->columns));
    TRY_RETURN(table_layout_new(x->c, x->arena, desc, &layout));
    table_row_init(layout, x->arena, &(*out)->row);
    umap_put(&o->members, (uint64_t)lock << 32 | oid, *out);
    return table_open(x->c, x->arena, layout, &(*out)->table);
}

static status lock_one(struct lock_op *o, const struct plan_lock *l, struct table *t, slice *key,
                       struct table_row *row, struct txn_row *out)
{
    TRY_RETURN(l->strength == ROW_LOCK_KEY_SHARE
                   ? table_share_row_key(t, key, wait_of(l->wait), o->op.rows, row, out)
                   : table_get_row_for(t, key, strength_of(l->strength), wait_of(l->wait), false,
                                       o->op.rows, row, out));
    /* Only a recheck uses the values, but that of another table's row does too. */
    return out->found && (out->changed || o->op.node->lock.count > 1)
               ? table_fetch(t, o->op.rows, NULL, row)
               : STATUS_OK;
}

/* Lock the table rows that make up a result row. *take: it still qualifies. */
static status lock_all(struct lock_op *o, size_t at, bool *take)
{
    bool has_changed = false;

    *take = true;
    for (size_t i = 0; *take && i < o->op.node->lock.count; i++) {
        const struct plan_lock *l = &o->op.node->lock.locks[i];
        struct column          *keys = &o->raw.columns[l->key->slot.position];
        struct locked_member   *m;
        struct txn_row          row;

        if (keys->nulls[at]) { /* the null-extended side of an outer join */
            memset(o->rows[i].nulls, true, l->layout->column_count);
            continue;
        }
        TRY_RETURN(member_of(o, i, &o->raw, at, &m));
        TRY_RETURN(lock_one(o, l, m != NULL ? m->table : o->tables[i], &keys->values[at].s,
                            m != NULL ? &m->row : &o->rows[i], &row));
        if (row.found)
            value_log_note_lock(o->op.x->c, PRIOR_EXPLICIT);
        if (m != NULL && row.found)
            row_to_ancestor(m->columns, l->layout->column_count, &m->row, &o->rows[i]);
        if (l->writer_at >= 0 && row.found && row.changed)
            o->raw.columns[l->writer_at].values[at].i = xmin_of_writer(o->rows[i].writer);
        /* As in PostgreSQL, skip what a called function, or a statement after DECLARE, has replaced. */
        *take = row.found && !row.by_nested && !row.is_after_view;
        has_changed |= row.changed;
    }
    return *take && has_changed ? look_again(o, at, take) : STATUS_OK;
}

/* PostgreSQL computes the outputs before it locks, and so sees such a row as already replaced. */
NOINLINE status lock_confirm(struct op *op, bool *take)
{
    struct lock_op *o = (struct lock_op *)op;

    if (!txn_has_nested_writes(op->x->c->txn))
        return STATUS_OK;
    for (size_t i = 0; *take && i < op->node->lock.count; i++) {
        const struct plan_lock *l = &op->node->lock.locks[i];
        const struct column    *keys = &o->raw.columns[l->key->slot.position];
        struct locked_member   *m;
        struct txn_row          row;

        if (keys->nulls[o->selected])
            continue;
        TRY_RETURN(member_of(o, i, &o->raw, o->selected, &m));
        TRY_RETURN(table_get_for(m != NULL ? m->table : o->tables[i], keys->values[o->selected].s,
                                 strength_of(l->strength), wait_of(l->wait), op->rows, NULL, &row));
        *take = !row.by_nested;
    }
    return STATUS_OK;
}

static void copy_row(struct lock_op *o, const struct batch *b, size_t at)
{
    for (size_t i = 0; i < o->op.node->raw_count; i++) {
        o->raw.columns[i].values[at] = b->columns[i].values[at];
        o->raw.columns[i].nulls[at] = b->columns[i].nulls[at];
    }
}

static struct txn_expected_lock expected_lock(const struct plan_lock *l, struct table *table)
{
    struct txn_expected_lock how = table_row_lock(table, strength_of(l->strength));

    how.may_skip = l->wait == LOCK_WAIT_SKIP;
    return how;
}

/* The number of next rows that are certain to be locked. A row that is skipped in one table is not
 * locked in the others. */
static uint64_t rows_to_lock(struct lock_op *o)
{
    const struct plan_node *n = o->op.node;
    bool                    is_remote = false;

    for (size_t k = 0; k < n->lock.count; k++) {
        if (n->lock.count > 1 && n->lock.locks[k].wait == LOCK_WAIT_SKIP)
            return 0;
        is_remote |= table_is_remote(o->tables[k]) ||
                     (n->lock.locks[k].member != NULL && txn_has_remote_requests(o->op.x->c->txn));
    }
    if (!is_remote || o->op.x->is_taken_in_parts)
        return 0;
    return op_is_drained(&o->op) ? UINT64_MAX : o->rows_wanted;
}

static status expect_lock(struct lock_op *o, size_t lock, size_t at)
{
    const struct plan_lock  *l = &o->op.node->lock.locks[lock];
    const struct column     *keys = &o->input->columns[l->key->slot.position];
    struct locked_member    *m;
    struct table            *table;
    struct txn_expected_lock how;

    if (keys->nulls[at])
        return STATUS_OK;
    TRY_RETURN(member_of(o, lock, o->input, at, &m));
    table = m != NULL ? m->table : o->tables[lock];
    how = expected_lock(l, table);
    table_expect_lock(table, table_layout_of(table)->indexes, keys->values[at].s, &how);
    return STATUS_OK;
}

static status expect_locks(struct lock_op *o)
{
    size_t   left = batch_live_count(o->input) - o->input_at;
    uint64_t count = left * o->op.node->lock.count > 1 ? rows_to_lock(o) : 0;

    o->expected_at = o->input_at + (count > 0 ? MIN(count, left) : left);
    if (count == 0)
        return STATUS_OK;
    txn_expect_list(o->op.x->c->txn);
    for (size_t i = o->input_at; i < o->expected_at; i++)
        for (size_t k = 0; k < o->op.node->lock.count; k++)
            TRY_RETURN(expect_lock(o, k, batch_live_row(o->input, i)));
    return STATUS_OK;
}

static void begin_locking(struct lock_op *o)
{
    struct txn_expected_lock how;

    o->has_begun = true;
    if (o->op.left->node->kind != PLAN_SCAN || rows_to_lock(o) != UINT64_MAX)
        return;
    how = expected_lock(o->op.node->lock.locks, o->tables[0]);
    scan_expect_locks(o->op.left, &how);
}

/* One row at a time, so that a LIMIT or FETCH above does not lock rows that it never returns. */
static status lock_next(struct op *op, const struct batch **out)
{
    struct lock_op *o = (struct lock_op *)op;
    bool            take = false;

    if (o->must_open_loose) {
        o->must_open_loose = false;
        TRY_RETURN(txn_freshen_snapshot(op->x->c->txn)); /* an old one shows taken queue jobs */
        TRY_RETURN(txn_open_loose(op->x->c->txn, &o->loose));
    }
    if (!o->has_begun)
        begin_locking(o);
    while (!take) {
        while (o->input == NULL || o->input_at == batch_live_count(o->input)) {
            o->input = NULL;
            o->input_at = o->expected_at = 0;
            TRY_RETURN(op_next(op->left, &o->input));
        }
        TRY_RETURN(sql_maybe_yield(op->x->c));
        if (o->input_at == o->expected_at)
            TRY_RETURN(expect_locks(o));
        o->selected = (uint16_t)batch_live_row(o->input, o->input_at++);
        copy_row(o, o->input, o->selected);
        TRY_RETURN(lock_all(o, o->selected, &take));
    }
    o->rows_wanted -= o->rows_wanted > 0;
    o->raw.rows = o->input->rows;
    o->raw.selected = &o->selected;
    o->raw.selected_count = 1;
    *out = &o->raw;
    return STATUS_OK;
}

const struct op_class op_lock_rows = {.size = sizeof(struct lock_op),
                                      .open = lock_open,
                                      .rewind = lock_rewind,
                                      .next = lock_next,
                                      .close = lock_close};
