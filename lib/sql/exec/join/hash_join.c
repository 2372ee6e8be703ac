/* Hash join: reads the two sides and builds the table. hash_probe.c does the probing.
 *
 * If the table is too large, both sides are partitioned by the hash of their keys into temporary
 * files, and the partitions are joined one at a time. A failing row ends the build, and its error
 * is deferred. */
#include "sql/exec/join/hash_join.h"

#include <string.h>

#include "sql/eval/early.h"
#include "sql/eval/vector/loops.h"
#include "sql/exec/join/hash_join_internal.h"
#include "sql/exec/join/join_filter.h"
#include "sql/exec/scan/scan_cache.h"
#include "sql/knobs.h"

enum {
    FILTER_SIZE_MAX = 1 << 20, /* of a bitmap that is larger than a Bloom filter would be */
    SWAP_RATIO = 4,           /* by which the right rows exceed their estimate, and the left rows */
    TAKE_OVER_READ_RATIO = 8, /* by which a scan that replaces lookups may exceed its estimate */
    TAKE_OVER_READ_MIN = 100000 /* rows that it may read in any case */
};

/* ---- sides ---- */

static status side_open(struct hash_op *o, struct join_side *s)
{
    const struct plan_node *n = o->op.node;
    struct execution       *x = o->op.x;
    size_t                  count = n->join.key_count;

    s->arena = arena_new(arena_heap(x->arena), &x->account);
    s->key_evals = ARENA_ARRAY(x->arena, struct eval *, count);
    s->key_kernels = ARENA_ARRAY(x->arena, struct vector_expr *, count);
    s->keys = ARENA_ARRAY(x->arena, struct join_key, count);
    s->stored_types = ARENA_ARRAY(x->arena, uint32_t, s->column_count + count);
    for (s->stored_count = 0; s->stored_count < s->column_count; s->stored_count++)
        s->stored_types[s->stored_count] = n->raw_types[s->offset + s->stored_count];
    for (size_t i = 0; i < count; i++) {
        int column = join_key_column(s->key_exprs[i]);

        s->keys[i] = (struct join_key){.type = n->join.key_types[i],
                                       .is_int = join_key_is_int(n->join.key_types[i]),
                                       .column = column >= 0 ? (size_t)column : s->stored_count};
        if (column >= 0)
            continue;
        s->stored_types[s->stored_count++] = s->key_exprs[i]->type;
        TRY_RETURN(eval_compile(&x->eval, s->key_exprs[i], &s->key_evals[i]));
    }
    return STATUS_OK;
}

static void side_forget(struct join_side *s)
{
    st_clear(s->failure);
    s->failure = STATUS_OK;
    spill_read_close(s->reader);
    s->reader = NULL;
    s->buffered = NULL;
    s->first = NULL;
    s->has_ended = false;
}

static status compute_key(struct hash_op *o, struct join_side *s, size_t key, struct vector *out)
{
    const struct column *column;
    struct batch         b;

    if (s->key_evals[key] == NULL) {
        TRY_RETURN(vector_load(&s->batch.columns[s->keys[key].column], s->batch.live));
        *out = s->batch.columns[s->keys[key].column];
        return STATUS_OK;
    }
    if (execution_uses_vectors(o->op.x, s->batch.live.size)) {
        if (s->key_kernels[key] == NULL)
            s->key_kernels[key] = vector_expr_new(o->op.x->arena, s->key_evals[key]);
        return vector_eval(s->key_kernels[key], &s->batch, s->arena, out);
    }
    TRY_RETURN(batch_of_vectors(&s->batch, s->arena, &b));
    TRY_RETURN(eval_batch(s->key_evals[key], b.columns, b.selected, batch_live_count(&b), s->arena,
                          &column));
    *out = vector_of_column(column, s->batch.live.size);
    return STATUS_OK;
}

static status compute_keys(struct hash_op *o, struct join_side *s)
{
    size_t         count = o->op.node->join.key_count;
    struct vector *columns = arena_alloc(s->arena, count * sizeof *columns);

    s->key_vectors = (struct key_vectors){s->keys, columns, count, s->arena};
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(compute_key(o, s, i, &columns[i]));
        if (s->keys[i].is_int)
            (void)vector_to_ints(&columns[i], s->batch.live, s->arena);
        else
            vector_to_datums(&columns[i], s->batch.live, s->arena);
    }
    return STATUS_OK;
}

/* Truncate the batch at the first row whose keys fail, and defer its error. */
static status find_failing_row(struct hash_op *o, struct join_side *s)
{
    struct batch b;

    TRY_RETURN(batch_of_vectors(&s->batch, s->arena, &b));
    for (size_t i = 0; i < s->batch.live.count; i++) {
        struct eval_row row = {.columns = b.columns, .row = live_row(s->batch.live, i)};

        for (size_t k = 0; k < o->op.node->join.key_count && st_ok(s->failure); k++) {
            datum value;
            bool  null;

            if (s->key_evals[k] != NULL)
                s->failure = eval_one(s->key_evals[k], &row, s->arena, &value, &null);
        }
        if (!st_ok(s->failure))
            s->batch.live.count = i;
    }
    return s->batch.live.count > 0 ? compute_keys(o, s) : status_copy(s->failure);
}

static bool has_buffered_rows(const struct join_side *s)
{
    return s->buffered != NULL && s->buffered_at < s->buffered->rows;
}

static status fetch(struct hash_op *o, struct join_side *s)
{
    struct vector_batch *b;
    status               st = STATUS_OK;

    if (has_buffered_rows(s)) {
        size_t count = MIN(s->buffered->rows - s->buffered_at, o->op.x->eval.batch_rows);

        column_store_read(s->buffered, s->buffered_at, count, s->column_count, s->arena, &s->batch);
        s->buffered_at += count;
        return STATUS_OK;
    }
    if (s->first != NULL) {
        vectors_of_batch(s->first, s->arena, &s->batch);
        s->first = NULL;
        return STATUS_OK;
    }
    if (!st_ok(s->failure) || s->has_ended)
        return st_ok(s->failure) ? STATUS_NO_DATA : status_copy(s->failure);
    if (s->reader != NULL && st_ok(st = spill_read_batch(s->reader, s->arena, &s->read)))
        vectors_of_batch(&s->read, s->arena, &s->batch);
    else if (s->reader == NULL && st_ok(st = op_next_vectors(s->input, &b)))
        s->batch = *b;
    s->has_ended = st == STATUS_NO_DATA;
    return st;
}

status join_side_next(struct hash_op *o, struct join_side *s)
{
    status st;

    arena_reset(s->arena);
    TRY_RETURN(fetch(o, s));
    for (size_t i = 0; i < s->column_count; i++)
        s->batch.columns[i].type = s->stored_types[i];
    st = compute_keys(o, s);
    if (!is_row_error(st))
        return st;
    st_clear(st);
    o->gives_back = o->takes_over && s == o->probe && o->parts == NULL;
    return o->gives_back ? STATUS_NO_DATA : find_failing_row(o, s);
}

/* The rows of the batch that can matter, with all their columns. */
static status load_rows(struct join_side *s, struct live_rows *out)
{
    *out = s->keeps_unmatched ? s->batch.live : rows_with_keys(&s->key_vectors, s->batch.live);
    for (size_t i = 0; i < s->column_count && out->count > 0; i++)
        TRY_RETURN(vector_load(&s->batch.columns[i], *out));
    return STATUS_OK;
}

/* ---- rescans ---- */

/* Whether the side has the same rows and keys in every run. The filter of another join does not. */
static bool is_constant(const struct hash_op *o, const struct join_side *s)
{
    const struct execution *x = o->op.x;

    if (o->takes_over || s->input->join_filters != NULL || x->eval.effects > 0 ||
        x->c->settings.no_adaptive_joins)
        return false;
    for (size_t i = 0; i < o->op.node->join.key_count; i++)
        if (!expr_ignores_outer_rows(s->key_exprs[i]))
            return false;
    return scan_is_constant(s->input);
}

/* The table takes op.arena with it. */
static void keep_constant_table(struct hash_op *o)
{
    if (!o->is_constant || o->table == NULL || o->parts != NULL || o->has_read_left ||
        !st_ok(o->left_failure) || !st_ok(o->right_failure))
        return;
    o->kept = o->table;
    o->keeps_left = is_swapped(o);
    o->kept_arena = o->op.arena;
    o->op.arena = arena_new(arena_heap(o->kept_arena), &o->op.x->account);
}

/* The planner builds on the smaller side, such as the working table of a recursion. If only that
 * side changes, then many runs are cheaper with one table of the other side. A cursor may run its
 * plan again, and needs the same order then. */
static bool should_keep_left(const struct hash_op *o)
{
    return o->op.node->join.may_swap && o->op.node->join.kind == JOIN_INNER && !o->has_spilled &&
           o->op.x->view == NULL && KNOB_REACHED(o->op.left->full_passes, JOIN_RUNS_BEFORE_SWAP) &&
           is_constant(o, &o->left);
}

/* ---- the operator ---- */

static status hash_next(struct op *op, const struct vector_batch **vectors,
                        const struct batch **datums);

static status hash_open(struct op *op)
{
    struct hash_op         *o = (struct hash_op *)op;
    const struct plan_node *n = op->node;
    enum join_kind          kind = n->join.kind;
    size_t                  effects = op->x->eval.effects;

    op->next_vectors = hash_next;
    o->left = (struct join_side){.column_count = n->left->output_count,
                                 .keeps_unmatched =
                                     kind == JOIN_LEFT || kind == JOIN_FULL || kind == JOIN_ANTI,
                                 .key_exprs = n->join.left_keys};
    o->right = (struct join_side){.offset = o->left.column_count,
                                  .column_count = n->raw_count - o->left.column_count,
                                  .keeps_unmatched = kind == JOIN_FULL,
                                  .key_exprs = n->join.right_keys};
    if (n->join.condition != NULL)
        TRY_RETURN(eval_compile(&op->x->eval, n->join.condition, &o->condition));
    o->may_repeat = op->x->eval.effects == effects;
    probe_open(o);
    TRY_RETURN(side_open(o, &o->left));
    return side_open(o, &o->right);
}

static void forget(struct op *op)
{
    struct hash_op *o = (struct hash_op *)op;

    join_filters_withdraw(&o->filters);
    side_forget(&o->left);
    side_forget(&o->right);
    hash_parts_free(o->parts);
    o->parts = NULL;
    o->part = (struct hash_part){0};
    arena_free(o->ahead);
    o->ahead = NULL;
    st_clear(o->left_failure);
    st_clear(o->right_failure);
    st_clear(o->pair_failure);
    o->left_failure = o->right_failure = o->pair_failure = STATUS_OK;
}

static void hash_leave_arena(struct op *op)
{
    keep_constant_table((struct hash_op *)op);
    ((struct hash_op *)op)->is_constant = false;
    forget(op);
}

static void hash_close(struct op *op)
{
    struct hash_op *o = (struct hash_op *)op;

    forget(op);
    arena_free(o->kept_arena);
    arena_free(o->left.arena);
    arena_free(o->right.arena);
}

static void choose_sides(struct hash_op *o, bool builds_left)
{
    o->build = builds_left ? &o->left : &o->right;
    o->probe = builds_left ? &o->right : &o->left;
}

static status hash_rewind(struct op *op)
{
    struct hash_op *o = (struct hash_op *)op;

    o->table = NULL;
    o->is_built = o->has_read_left = o->takes_over = o->gives_back = false;
    o->left.input = op->left;
    o->right.input = op->right;
    choose_sides(o, o->kept != NULL ? o->keeps_left : op->node->join.builds_left);
    TRY_RETURN(op_rewind(op->left));
    return o->shared != NULL ? STATUS_OK : op_rewind(op->right);
}

/* ---- filters ---- */

static bool wants_filters(const struct hash_op *o)
{
    return !o->probe->keeps_unmatched && !o->takes_over && o->parts == NULL &&
           st_ok(o->right_failure) && o->op.x->eval.effects == 0 &&
           KNOB_HIT(JOIN_FILTER_COST_MIN,
                    o->probe->input->node->total >= (double)KNOB(JOIN_FILTER_COST_MIN)) &&
           !o->op.x->c->settings.no_join_filters;
}

static void push_filters(struct hash_op *o, const struct join_key *keys, struct arena *a)
{
    for (size_t i = 0; i < o->op.node->join.key_count; i++)
        if (keys[i].filter != NULL)
            join_filters_push(o->probe->input, o->probe->key_exprs[i], keys[i].filter, a,
                              &o->filters);
}

/* ---- filling a table ---- */

static struct join_table *new_table(const struct hash_op *o, const struct join_side *s,
                                    struct arena *a)
{
    return join_table_new(a, s->stored_types, s->stored_count, s->keys, o->op.node->join.key_count);
}

/* Add the next batch of the side. */
static status keep_batch(struct hash_op *o, struct join_side *s, struct join_table *t)
{
    struct vector   *columns;
    struct live_rows live;

    TRY_RETURN(join_side_next(o, s));
    TRY_RETURN(load_rows(s, &live));
    if (t->rows.rows + live.count > STORE_ROWS_MAX)
        return STATUS_OOM;
    columns = arena_alloc(s->arena, s->stored_count * sizeof *columns);
    for (size_t i = 0; i < s->column_count; i++)
        columns[i] = s->batch.columns[i];
    for (size_t i = 0; i < t->key_count; i++)
        columns[s->keys[i].column] = s->key_vectors.columns[i];
    column_store_append(&t->rows, columns, live, s->arena);
    TRY_RETURN(mem_account_check(&o->op.x->account));
    return sql_check_interrupts(o->op.x->c);
}

static void hold(struct join_side *s, const struct join_table *t)
{
    s->buffered = &t->rows;
    s->buffered_at = 0;
}

static void note_memory(struct hash_op *o, const struct join_table *t)
{
    struct op_stats *s = &o->op.stats;
    size_t           size = arena_size(o->op.arena) + (o->ahead != NULL ? arena_size(o->ahead) : 0);

    s->memory_bytes = MAX(s->memory_bytes, size);
    s->buckets = MAX(s->buckets, t->size);
}

static status finish_table(struct hash_op *o, struct join_table *t)
{
    const struct plan_node *probed = o->probe->input->node;

    if (wants_filters(o))
        join_table_add_filters(t, (size_t)MIN(probed->total, (double)FILTER_SIZE_MAX));
    TRY_RETURN(join_table_finish(t, o->op.x->c, o->build->arena));
    /* A dense key range, in a join that is expected to keep most rows, suggests a foreign key. Its
     * filter would drop nothing. */
    for (size_t i = 0; i < t->key_count && 2 * o->op.node->rows > probed->rows; i++)
        if (t->keys[i].filter != NULL && key_filter_is_full(t->keys[i].filter))
            t->keys[i].filter = NULL;
    note_memory(o, t);
    o->table = t;
    return STATUS_OK;
}

static struct arena *ahead_arena(struct hash_op *o)
{
    if (o->ahead == NULL)
        o->ahead = arena_new(arena_heap(o->op.arena), &o->op.x->account);
    return o->ahead;
}

/* ---- swapping sides ---- */

struct swap {
    size_t             at; /* beyond this many right rows, a swap is tried */
    struct join_table *left;
};

static size_t first_swap_point(const struct hash_op *o)
{
    const struct plan_node *n = o->op.node;
    double                  rows;

    if (!n->join.may_swap || is_swapped(o) || o->takes_over || o->op.x->eval.effects > 0 ||
        o->op.x->c->settings.no_adaptive_joins)
        return SIZE_MAX;
    rows = MAX(SWAP_RATIO * n->right->rows, n->left->rows);
    return (size_t)MIN(MAX(rows, (double)KNOB(JOIN_SWAP_ROWS_MIN)), (double)STORE_ROWS_MAX);
}

/* Read left rows ahead. If they end within `rows_max`, they become the table, and the right rows
 * read so far stay in `right` to probe it. Otherwise the left rows stay buffered. */
static status try_swap(struct hash_op *o, struct swap *w, const struct join_table *right,
                       size_t rows_max)
{
    status st = STATUS_OK;

    if (w->left == NULL)
        w->left = new_table(o, &o->left, ahead_arena(o));
    o->has_read_left = true;
    o->left.buffered = NULL;
    while (st_ok(st) && w->left->rows.rows <= rows_max &&
           !hash_spill_wanted(&o->op, 2 * join_table_size(w->left)))
        st = keep_batch(o, &o->left, w->left);
    if (KNOB_HIT(JOIN_SWAP_ROWS_MIN, st == STATUS_NO_DATA)) {
        choose_sides(o, true);
        hold(&o->right, right);
        o->op.stats.swapped = true;
        return STATUS_OK;
    }
    hold(&o->left, w->left);
    if (!error_may_wait(o->op.left, st))
        return st;
    st_clear(st); /* it is raised again when its row is reached */
    return STATUS_OK;
}

/* Keep an error of the build side until a row needs it. False: it must be raised immediately. */
static bool defer_build_failure(struct hash_op *o, status st)
{
    if (!error_may_wait(&o->op, st) || o->op.node->join.kind == JOIN_FULL)
        return false;
    *(is_swapped(o) ? &o->left_failure : &o->right_failure) = st;
    return true;
}

/* ---- spilling ---- */

/* Spill the next batch of the side, and add its keys to `filters`, which may be NULL. A probe row
 * is skipped if it cannot produce output. */
static status send_batch(struct hash_op *o, struct join_side *s, const struct join_key *filters)
{
    struct live_rows live;
    const uint64_t  *hashes;
    struct batch     b;
    datum           *values;
    bool            *nulls;

    TRY_RETURN(join_side_next(o, s));
    TRY_RETURN(load_rows(s, &live));
    if (live.count == 0)
        return sql_check_interrupts(o->op.x->c);
    hashes = hash_keys(&s->key_vectors, rows_with_keys(&s->key_vectors, live));
    for (size_t i = 0; filters != NULL && i < s->key_vectors.count; i++)
        if (filters[i].filter != NULL)
            key_filter_add(filters[i].filter, &s->key_vectors.columns[i], live);
    s->batch.live = live;
    TRY_RETURN(batch_of_vectors(&s->batch, s->arena, &b));
    values = ARENA_ARRAY(s->arena, datum, s->column_count);
    nulls = ARENA_ARRAY(s->arena, bool, s->column_count);
    for (size_t i = 0; i < live.count; i++) {
        size_t row = live_row(live, i);

        if (s == o->probe && !s->keeps_unmatched && st_ok(o->right_failure) &&
            hash_parts_rows(o->parts, 0, hashes[row]) == 0)
            continue;
        for (size_t k = 0; k < s->column_count; k++) {
            nulls[k] = b.columns[k].nulls[row];
            values[k] = b.columns[k].values[row];
        }
        TRY_RETURN(hash_parts_put(o->parts, s == o->probe, hashes[row], values, nulls));
    }
    return sql_check_interrupts(o->op.x->c);
}

static status send_rest(struct hash_op *o, struct join_side *s, const struct join_key *filters)
{
    status st;

    while (st_ok(st = send_batch(o, s, filters)))
        TRY_RETURN(mem_account_check(&o->op.x->account));
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* Create filters for keys that are not all known yet, because they overflow the table `t`. */
static struct join_key *open_filters(struct hash_op *o, const struct join_table *t)
{
    struct join_key *keys = ARENA_ARRAY(ahead_arena(o), struct join_key, t->key_count);

    for (size_t i = 0; i < t->key_count; i++)
        if (t->keys[i].is_int)
            keys[i].filter = key_filter_new(o->ahead, INT64_MIN, INT64_MAX, 2 * t->rows.rows, 0);
    return keys;
}

/* A join in memory returns the results of the probe rows before the one that fails. So does a join
 * that spills. False: the error must be raised immediately. */
static bool defer_probe_failure(struct hash_op *o, status st)
{
    enum join_kind kind = o->op.node->join.kind;

    if (!error_may_wait(&o->op, st))
        return false;
    if (is_swapped(o) && (kind == JOIN_SEMI || kind == JOIN_ANTI)) {
        o->right_failure = st;
        return true;
    }
    if (o->build->keeps_unmatched) /* the unread rows may match them */
        return false;
    st_clear(o->left_failure);
    o->left_failure = st;
    return true;
}

/* Spill the table's rows and all remaining rows of both sides. */
static status spill(struct hash_op *o, const struct join_table *t)
{
    const struct join_key *filters = wants_filters(o) ? open_filters(o, t) : NULL;
    status                 st;

    note_memory(o, t);
    o->has_spilled = true;
    if (o->left.shape.types == NULL) {
        row_shape_from_types(o->op.x, o->left.stored_types, o->left.column_count, &o->left.shape);
        row_shape_from_types(o->op.x, o->right.stored_types, o->right.column_count,
                             &o->right.shape);
    }
    if (o->parts == NULL)
        TRY_RETURN(hash_parts_new(&o->op, &o->build->shape, &o->probe->shape, &o->parts));
    hash_parts_begin(o->parts, o->part.level);
    for (hold(o->build, t); has_buffered_rows(o->build);)
        TRY_RETURN(send_batch(o, o->build, filters));
    o->build->buffered = NULL;
    arena_reset(o->op.arena);
    st = send_rest(o, o->build, filters);
    if (!st_ok(st) && !defer_build_failure(o, st))
        return st;
    if (filters != NULL && st_ok(o->right_failure))
        push_filters(o, filters, o->ahead);
    st = send_rest(o, o->probe, NULL);
    if (!st_ok(st) && !defer_probe_failure(o, st))
        return st;
    join_filters_withdraw(&o->filters);
    o->probe->buffered = NULL;
    arena_free(o->ahead);
    o->ahead = NULL;
    return hash_parts_end(o->parts);
}

/* Whether a row of the batch has a hash other than *first, which the very first row sets. */
static bool hashes_differ(struct join_side *s, uint64_t *first, bool is_first)
{
    struct live_rows live = s->batch.live;
    const uint64_t  *hashes = hash_keys(&s->key_vectors, rows_with_keys(&s->key_vectors, live));

    *first = is_first ? hashes[live_row(live, 0)] : *first;
    FOR_LIVE(live, row, if (hashes[row] != *first) return true);
    return false;
}

static status read_part(struct hash_op *o, struct join_side *s)
{
    if (s->read.columns == NULL)
        batch_init(o->op.x, &s->read, s->stored_types, s->column_count);
    return spill_read_open(o->part.sides[s == o->probe], true, &s->reader);
}

/* Build the table for the partition, or partition it again. Rows with equal hashes can never be
 * separated. */
static status build_part(struct hash_op *o)
{
    enum { ROWS_MIN = 256 }; /* fewer are not worth partitioning */
    struct join_table *t = new_table(o, o->build, o->op.arena);
    uint64_t           first = 0;
    bool               differ = false;
    status             st;

    TRY_RETURN(read_part(o, o->build));
    TRY_RETURN(read_part(o, o->probe));
    for (bool is_first = true; st_ok(st = keep_batch(o, o->build, t)); is_first = false) {
        differ = differ || hashes_differ(o->build, &first, is_first);
        if (differ && t->rows.rows >= ROWS_MIN && o->part.level < PART_LEVELS_MAX &&
            hash_spill_wanted(&o->op, join_table_size(t)))
            return spill(o, t);
    }
    return st == STATUS_NO_DATA ? finish_table(o, t) : st;
}

/* Sets o->table. NO_DATA: no partition is left. */
static status next_part(struct hash_op *o)
{
    for (o->table = NULL; o->table == NULL;) {
        side_forget(&o->left);
        side_forget(&o->right);
        for (size_t side = 0; side < 2; side++)
            if (o->part.sides[side] != NULL)
                spill_tape_drop(o->part.sides[side]);
        arena_reset(o->op.arena);
        if (!hash_parts_next(o->parts, &o->part)) {
            o->part = (struct hash_part){0};
            return STATUS_NO_DATA;
        }
        TRY_RETURN(build_part(o));
    }
    probe_start(o);
    return STATUS_OK;
}

/* ---- building ---- */

/* Fill *t until the build side ends (NO_DATA) or it is too large (OK). A swap replaces it. */
static status fill(struct hash_op *o, struct join_table **t)
{
    struct swap w = {.at = first_swap_point(o)};
    bool        is_full = false;

    while (!is_full) {
        bool was_swapped = is_swapped(o);

        TRY_RETURN(keep_batch(o, o->build, *t));
        is_full = hash_spill_wanted(&o->op, join_table_size(*t));
        /* Swaps are tried at fixed row counts, so that the outcome does not depend on batch
         * boundaries. */
        for (; (*t)->rows.rows > w.at && !is_swapped(o); w.at *= 2)
            TRY_RETURN(try_swap(o, &w, *t, w.at / SWAP_RATIO));
        if (is_full && w.at != SIZE_MAX && !is_swapped(o) &&
            (double)(*t)->rows.rows > o->op.node->right->rows)
            TRY_RETURN(try_swap(o, &w, *t, (*t)->rows.rows / 2));
        if (is_swapped(o) != was_swapped) {
            *t = w.left;
            return STATUS_NO_DATA;
        }
        if (o->takes_over)
            is_full |= (double)o->op.right->raw_rows >
                       TAKE_OVER_READ_RATIO * o->op.node->right->total + TAKE_OVER_READ_MIN;
    }
    return STATUS_OK;
}

/* Sets o->table, unless the join spills or abandons a takeover. */
static status make_table(struct hash_op *o)
{
    struct join_table *t;
    status             st;

    if (should_keep_left(o)) {
        choose_sides(o, true);
        o->op.stats.swapped = true;
    }
    o->is_constant = is_constant(o, o->build);
    t = new_table(o, o->build, o->op.arena);
    st = fill(o, &t);
    if (o->takes_over && (st_ok(st) ? !o->may_spill : st != STATUS_NO_DATA))
        return drop_failed_restriction(st);
    if (st_ok(st))
        return spill(o, t);
    if (st != STATUS_NO_DATA && !defer_build_failure(o, st))
        return st;
    o->op.stats.batches = 1;
    return finish_table(o, t);
}

static status build(struct hash_op *o)
{
    o->is_built = true;
    o->table = o->shared != NULL ? o->shared : o->kept;
    if (o->table == NULL)
        TRY_RETURN(make_table(o));
    if (o->table == NULL)
        return STATUS_OK;
    if (o->op.x->eval.effects == 0)
        push_filters(o, o->table->keys, o->op.arena);
    probe_start(o);
    return STATUS_OK;
}

status hash_join_build(struct op *op, const struct join_table **out)
{
    struct hash_op *o = (struct hash_op *)op;
    status          st = o->is_built ? STATUS_OK : build(o);

    *out = NULL;
    if (!st_ok(st))
        return op_defer_error(op, st, 1);
    if (o->parts != NULL || o->has_read_left || o->p.marks != NULL || !st_ok(o->right_failure) ||
        is_swapped(o))
        return STATUS_OK;
    /* The caller may take op.arena, and the table must go with it. */
    if (o->kept != NULL)
        arena_adopt(op->arena, o->kept_arena);
    o->kept = NULL;
    o->kept_arena = NULL;
    o->is_constant = false;
    *out = o->table;
    return STATUS_OK;
}

void hash_join_use(struct op *op, const struct join_table *t)
{
    ((struct hash_op *)op)->shared = t;
}

status hash_join_take_over(struct op *op, const struct take_over *t, bool *is_ready)
{
    struct hash_op *o = (struct hash_op *)op;

    o->takes_over = true;
    o->may_spill = t->may_spill;
    o->left.input = t->left;
    o->left.first = t->first;
    o->right.input = t->right != NULL ? t->right : op->right;
    TRY_RETURN(build(o));
    *is_ready = o->table != NULL || o->parts != NULL;
    return STATUS_OK;
}

status hash_join_give_back(struct op *op, const struct batch **out)
{
    struct hash_op *o = (struct hash_op *)op;

    if (!o->gives_back)
        return STATUS_NO_DATA;
    TRY_RETURN(batch_of_vectors(&o->left.batch, o->left.arena, &o->raw_datums));
    *out = &o->raw_datums;
    return STATUS_OK;
}

/* ---- rows ---- */

static status next_rows(struct hash_op *o)
{
    status st;

    if (!o->is_built)
        TRY_RETURN(build(o));
    st = o->table != NULL ? probe_next(o) : STATUS_NO_DATA;
    while (st == STATUS_NO_DATA && o->parts != NULL && st_ok(st = next_part(o)))
        st = probe_next(o);
    return st == STATUS_NO_DATA && !st_ok(o->left_failure) ? status_copy(o->left_failure) : st;
}

static status hash_next(struct op *op, const struct vector_batch **vectors,
                        const struct batch **datums)
{
    struct hash_op *o = (struct hash_op *)op;

    TRY_RETURN(next_rows(o));
    if (execution_uses_vectors(op->x, o->raw.live.size)) {
        *vectors = &o->raw;
        return STATUS_OK;
    }
    *datums = &o->raw_datums;
    return batch_of_vectors(&o->raw, op->rows, &o->raw_datums);
}

const struct op_class op_hash_join = {.size = sizeof(struct hash_op),
                                      .open = hash_open,
                                      .leave_arena = hash_leave_arena,
                                      .rewind = hash_rewind,
                                      .close = hash_close};
