/* The probe phase of a hash join. Rows are returned in the order of the probe side, including its
 * unmatched rows. Build rows that are returned without a pair come last, in their own order.
 *
 * If each row has at most one match and there is no condition, the probe batch is passed on with a
 * narrower selection. Otherwise *candidates* are collected: the pairs of a row, followed by its
 * *end*. The end is a candidate without a match, at which it is known whether the row stayed
 * unmatched.
 *
 * Columns are lazy, so they are gathered only for the rows that survive filters and later joins. */
#include <string.h>

#include "sql/eval/vector/loops.h"
#include "sql/exec/join/hash_join_internal.h"

enum {
    FIRST_PAIRS = 16, /* tested first if one match decides the row */
};

struct late_column {
    struct vector_loader loader;
    struct hash_op      *o;
    size_t               position; /* among the raw columns */
};

/* Whether one match decides a probe row. */
static bool wants_one(const struct hash_op *o)
{
    return !gives_pairs(o) && !is_swapped(o);
}

/* Whether one match decides a build row. */
static bool skips_marked(const struct hash_op *o)
{
    return !gives_pairs(o) && is_swapped(o);
}

/* As in a nested loop, a left row raises the error of a right row only if it needs more matches. */
static bool table_ends_in_failure(const struct hash_op *o)
{
    return !is_swapped(o) && !st_ok(o->right_failure);
}

/* ---- columns ---- */

static status load_built(struct vector_loader *loader, struct live_rows live, struct vector *out)
{
    struct late_column *late = CONTAINER_OF(loader, struct late_column, loader);
    struct hash_op     *o = late->o;

    *out = column_store_gather(&o->table->rows, late->position - o->build->offset, o->p.matches,
                               live, o->p.may_lack, o->op.rows);
    return STATUS_OK;
}

/* The column is loaded once for all candidates of its batch, however many batches these fill. */
static status load_probed(struct vector_loader *loader, struct live_rows live, struct vector *out)
{
    struct late_column *late = CONTAINER_OF(loader, struct late_column, loader);
    struct hash_op     *o = late->o;
    struct vector      *v = &o->probe->batch.columns[late->position - o->probe->offset];

    TRY_RETURN(vector_load(v, o->p.rows));
    *out = vector_gather(v, o->p.origins, live.size, o->op.rows);
    return STATUS_OK;
}

static void put_late_columns(struct hash_op *o, const struct join_side *s)
{
    for (size_t i = s->offset; i < s->offset + s->column_count; i++) {
        o->late[i].loader.load = s == o->build ? load_built : load_probed;
        o->raw.columns[i] = (struct vector){
            .type = o->op.node->raw_types[i], .form = VECTOR_LAZY, .loader = &o->late[i].loader};
    }
}

/* Output the candidates at these positions, with lazy columns. */
static void put_candidates(struct hash_op *o, struct live_rows live)
{
    o->raw.live = live;
    put_late_columns(o, o->build);
    put_late_columns(o, o->probe);
}

void probe_open(struct hash_op *o)
{
    size_t count = o->op.node->raw_count;

    o->raw.column_count = count;
    o->raw.columns = ARENA_ARRAY(o->op.x->arena, struct vector, count);
    o->late = ARENA_ARRAY(o->op.x->arena, struct late_column, count);
    for (size_t i = 0; i < count; i++)
        o->late[i] = (struct late_column){.o = o, .position = i};
}

void probe_start(struct hash_op *o)
{
    const struct join_table *t = o->table;

    o->p = (struct probe){0};
    if (o->build->keeps_unmatched || skips_marked(o))
        o->p.marks = ARENA_ARRAY(o->op.arena, bool, t->rows.rows);
    if (skips_marked(o) && t->next != NULL)
        o->p.links = memcpy(arena_alloc(o->op.arena, t->rows.rows * sizeof *t->next), t->next,
                            t->rows.rows * sizeof *t->next);
}

/* ---- a batch of the probe side ---- */

static struct live_rows rows_by_match(struct hash_op *o, bool has_match)
{
    struct live_rows live = o->probe->batch.live;
    const uint32_t  *firsts = o->p.firsts;
    uint16_t        *kept = arena_alloc(o->probe->arena, live.count * sizeof *kept);
    size_t           count = 0;

    FOR_LIVE(live, row, {
        kept[count] = (uint16_t)row;
        count += (firsts[row] != NO_ROW) == has_match;
    });
    return count == live.count ? live : (struct live_rows){live.size, count, kept};
}

static bool needs_candidates(const struct hash_op *o)
{
    return o->condition != NULL || o->p.marks != NULL || table_ends_in_failure(o) ||
           (o->table->next != NULL && !wants_one(o));
}

/* Whether further rows of the probe side can change nothing. */
static bool is_decided(const struct hash_op *o)
{
    size_t rows = o->table->rows.rows;

    return !o->probe->keeps_unmatched && !table_ends_in_failure(o) && o->op.x->eval.effects == 0 &&
           (rows == 0 || (skips_marked(o) && o->p.mark_count == rows));
}

/* Sets has_batch or is_over. */
static status take_batch(struct hash_op *o)
{
    struct join_side *s = o->probe;
    status            st = is_decided(o) ? STATUS_NO_DATA : join_side_next(o, s);

    o->p.is_over = !st_ok(st);
    if (is_row_error(st) && skips_marked(o)) { /* left rows that have matched do not raise it */
        o->right_failure = st;
        return STATUS_OK;
    }
    if (!st_ok(st))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    o->p.firsts = join_table_find(o->table, &s->key_vectors, s->batch.live);
    if (!needs_candidates(o) && o->op.node->join.kind == JOIN_ANTI)
        o->p.rows = rows_by_match(o, false);
    else if (s->keeps_unmatched || table_ends_in_failure(o))
        o->p.rows = s->batch.live;
    else
        o->p.rows = rows_by_match(o, true);
    if (needs_candidates(o))
        o->p.matched = ARENA_ARRAY(s->arena, bool, s->batch.live.size);
    o->p.has_batch = o->p.rows.count > 0;
    o->p.at = 0;
    return STATUS_OK;
}

static void pass_batch_through(struct hash_op *o)
{
    const struct join_side *s = o->probe;

    o->raw.live = o->p.rows;
    for (size_t i = 0; i < s->column_count; i++)
        o->raw.columns[s->offset + i] = s->batch.columns[i];
    o->p.matches = o->p.firsts;
    o->p.may_lack = s->keeps_unmatched;
    put_late_columns(o, o->build);
    o->p.has_batch = false;
}

/* ---- candidates ---- */

/* The first unmarked row after `row` with the same keys. Each marked row is skipped only once. */
static uint32_t next_unmarked(struct probe *p, uint32_t row)
{
    uint32_t next = p->links[row];

    while (next != NO_ROW && p->marks[next])
        next = p->links[next];
    p->links[row] = next;
    return next;
}

/* Collect candidates for the next rows, and return their number. */
static size_t collect(struct hash_op *o)
{
    struct probe   *p = &o->p;
    const uint32_t *next = o->table->next;
    size_t          count = 0, capacity = o->may_repeat ? o->op.x->eval.batch_rows : 1;
    uint32_t       *matches = arena_alloc(o->op.rows, capacity * sizeof *matches);
    uint16_t       *origins = arena_alloc(o->op.rows, capacity * sizeof *origins);
    bool            one = wants_one(o), skips = skips_marked(o), keeps = o->probe->keeps_unmatched;
    bool            all_end = table_ends_in_failure(o) || (keeps && o->condition != NULL);

    p->matches = matches;
    p->origins = origins;
    p->may_lack = keeps;
    for (; p->at < p->rows.count && count < capacity; p->at++, p->in_row = false) {
        size_t   row = live_row(p->rows, p->at);
        size_t   end = one && !p->in_row ? MIN(count + FIRST_PAIRS, capacity) : capacity;
        uint32_t match = !p->in_row ? p->firsts[row] : one && p->matched[row] ? NO_ROW : p->match;

        while (match != NO_ROW && count < end) {
            origins[count] = (uint16_t)row;
            matches[count] = match;
            count += !skips || !p->marks[match];
            match = next == NULL ? NO_ROW : skips ? next_unmarked(p, match) : next[match];
        }
        p->in_row = true;
        p->match = match;
        if (match != NO_ROW)
            break;
        if (!all_end && !(keeps && p->firsts[row] == NO_ROW))
            continue;
        if (count == capacity)
            break;
        origins[count] = (uint16_t)row;
        matches[count++] = NO_ROW;
    }
    p->has_batch = p->at < p->rows.count;
    return count;
}

static struct live_rows pairs_among(struct hash_op *o, size_t count)
{
    uint16_t *pairs;
    size_t    kept = 0;

    if (!o->probe->keeps_unmatched && !table_ends_in_failure(o))
        return all_rows(count);
    pairs = arena_alloc(o->op.rows, count * sizeof *pairs);
    for (size_t at = 0; at < count; at++) {
        pairs[kept] = (uint16_t)at;
        kept += o->p.matches[at] != NO_ROW;
    }
    return (struct live_rows){count, kept, pairs};
}

/* Narrow o->raw to the pairs for which the condition holds. */
static status ask_all(struct hash_op *o)
{
    struct execution *x = o->op.x;
    struct batch      b;

    if (execution_uses_vectors(x, o->raw.live.count)) {
        if (o->condition_kernel == NULL)
            o->condition_kernel = vector_expr_new(x->arena, o->condition);
        return vector_filter(o->condition_kernel, &o->raw, o->op.rows);
    }
    TRY_RETURN(batch_of_vectors(&o->raw, o->op.rows, &b));
    TRY_RETURN(
        eval_filter(o->condition, &b, VECTOR_ARRAY(o->op.rows, uint16_t, o->raw.live), o->op.rows));
    o->raw.live.selected = b.selected;
    o->raw.live.count = batch_live_count(&b);
    return STATUS_OK;
}

/* Record that a pair satisfies the condition. Returns whether the pair is output. */
static bool take_pair(struct hash_op *o, size_t at)
{
    struct probe *p = &o->p;
    bool          is_first = !p->matched[p->origins[at]];

    p->matched[p->origins[at]] = true;
    if (p->marks != NULL) {
        p->mark_count += !p->marks[p->matches[at]];
        p->marks[p->matches[at]] = true;
    }
    return gives_pairs(o) || (is_first && wants_one(o) && o->op.node->join.kind == JOIN_SEMI);
}

/* Go through the candidates in order, and put the join's output rows into o->raw. `holding` are the
 * pairs that satisfy the condition. With `singly`, each pair is tested here, and only if it
 * matters. */
static status select_output(struct hash_op *o, struct live_rows holding, const struct batch *singly)
{
    uint16_t *kept = VECTOR_ARRAY(o->op.rows, uint16_t, holding);
    size_t    count = 0, next = 0;
    status    st = STATUS_OK;

    for (size_t at = 0; at < holding.size && st_ok(st); at++) {
        bool is_matched = o->p.matched[o->p.origins[at]], is_settled = is_matched && wants_one(o);
        bool holds = next < holding.count && live_row(holding, next) == at;

        next += holds;
        if (is_settled || (holds && skips_marked(o) && o->p.marks[o->p.matches[at]]))
            continue;
        if (holds && singly != NULL)
            st = eval_condition(o->condition,
                                &(struct eval_row){.columns = singly->columns, .row = at},
                                o->op.rows, &holds);
        if (o->p.matches[at] == NO_ROW && table_ends_in_failure(o))
            st = status_copy(o->right_failure);
        if (st_ok(st) && (o->p.matches[at] == NO_ROW ? !is_matched : holds && take_pair(o, at)))
            kept[count++] = (uint16_t)at;
    }
    put_candidates(o, (struct live_rows){holding.size, count, kept});
    if (!is_row_error(st))
        return st;
    o->pair_failure = st;
    return STATUS_OK;
}

static status filter_candidates(struct hash_op *o, size_t count)
{
    struct live_rows pairs = pairs_among(o, count);
    struct batch     singly;
    status           st = STATUS_OK;

    put_candidates(o, pairs);
    if (o->condition != NULL && o->may_repeat && pairs.count > 0)
        st = ask_all(o);
    if (is_row_error(st) || !o->may_repeat) {
        st_clear(st);
        put_candidates(o, pairs);
        TRY_RETURN(batch_of_vectors(&o->raw, o->op.rows, &singly));
        return select_output(o, pairs, &singly);
    }
    TRY_RETURN(st);
    if (o->op.node->join.kind == JOIN_INNER && !table_ends_in_failure(o))
        return STATUS_OK;
    return select_output(o, o->raw.live, NULL);
}

/* ---- build rows that are returned without a pair ---- */

/* Output those of the next stored rows that the join returns. NO_DATA: all were examined. */
static status put_rest(struct hash_op *o)
{
    struct probe *p = &o->p;
    size_t        count = 0, rows = p->marks != NULL ? o->table->rows.rows : 0;
    size_t        end = MIN(rows, p->rest_at + o->op.x->eval.batch_rows);
    uint32_t     *kept = arena_alloc(o->op.rows, (end - p->rest_at) * sizeof *kept);

    if (p->rest_at == rows)
        return STATUS_NO_DATA;
    for (; p->rest_at < end; p->rest_at++) {
        if (!p->marks[p->rest_at] && !st_ok(o->right_failure)) {
            o->pair_failure = status_copy(o->right_failure);
            break;
        }
        kept[count] = (uint32_t)p->rest_at;
        count += p->marks[p->rest_at] != o->build->keeps_unmatched;
    }
    p->matches = kept;
    p->may_lack = false;
    o->raw.live = all_rows(count);
    put_late_columns(o, o->build);
    for (size_t i = o->probe->offset; i < o->probe->offset + o->probe->column_count; i++)
        o->raw.columns[i] =
            vector_of_constant(o->op.node->raw_types[i], (datum){0}, true, count, o->op.rows);
    return STATUS_OK;
}

/* Leaves no live row in o->raw if this step produces none. */
static status step(struct hash_op *o)
{
    size_t count;

    o->raw.live.count = 0;
    if (!st_ok(o->pair_failure))
        return status_copy(o->pair_failure);
    if (o->p.is_over)
        return put_rest(o);
    if (!o->p.has_batch)
        TRY_RETURN(take_batch(o));
    if (!o->p.has_batch)
        return STATUS_OK;
    if (!needs_candidates(o)) {
        pass_batch_through(o);
        return STATUS_OK;
    }
    count = collect(o);
    return count > 0 ? filter_candidates(o, count) : STATUS_OK;
}

status probe_next(struct hash_op *o)
{
    for (;;) {
        TRY_RETURN(step(o));
        if (o->raw.live.count > 0)
            return STATUS_OK;
        arena_reset(o->op.rows);
        TRY_RETURN(sql_check_interrupts(o->op.x->c));
    }
}
