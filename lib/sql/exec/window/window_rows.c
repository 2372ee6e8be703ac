/* The sorted input of a window: finds where partitions and peer groups end. The store never has a
 * row beyond the current partition. Such rows wait in the input's batch. */
#include "sql/exec/window/window_internal.h"

void window_rows_open(struct window_rows *w, struct op *op, size_t readers)
{
    const struct plan_node *n = op->node;
    size_t                  inputs = n->raw_count - n->window.count - n->window.fetched_count;
    uint32_t               *types = ARENA_ARRAY(op->x->arena, uint32_t, inputs + 1);

    for (size_t i = 0; i < inputs; i++)
        types[i] = n->raw_types[i];
    types[inputs] = OID_INT8;
    w->op = op;
    row_shape_from_types(op->x, types, inputs + 1, &w->shape);
    w->columns = ARENA_ARRAY(op->x->arena, struct column, inputs + 1);
    column_init(&w->columns[inputs], op->x->arena, OID_INT8, op->x->eval.batch_rows);
    w->store = row_store_new(op, &w->shape, readers);
}

void window_rows_rewind(struct window_rows *w)
{
    row_store_reset(w->store);
    *w = (struct window_rows){
        .op = w->op, .store = w->store, .shape = w->shape, .columns = w->columns, .current = -1};
}

int64_t window_rows_group(const struct window_rows *w, const struct kept_row *row)
{
    return row->values[w->shape.count - 1].i;
}

int64_t position_plus(int64_t position, int64_t offset)
{
    return offset > INT64_MAX - position ? INT64_MAX : position + offset;
}

/* How many leading keys a row of the input shares with the last stored one. */
static status shared_keys(struct window_rows *w, size_t row, size_t *out)
{
    const struct plan_node *n = w->op->node;
    struct kept_row         last;

    TRY_RETURN(row_store_get(w->store, w->count - 1, &last));
    for (*out = 0; *out < n->window.key_count; ++*out) {
        const struct plan_key *k = &n->window.keys[*out];
        const struct column   *c = &w->columns[k->position];

        if (key_compare(w->op, k, last.values[k->position], last.nulls[k->position], c->values[row],
                        c->nulls[row]) != 0)
            break;
    }
    return STATUS_OK;
}

static status next_batch(struct window_rows *w)
{
    status st = sql_maybe_yield(w->op->x->c);

    w->input = NULL;
    w->input_at = 0;
    if (st_ok(st))
        st = op_next(w->op->left, &w->input);
    if (st == STATUS_NO_DATA) {
        w->partition_ended = w->input_ended = true;
        return STATUS_OK;
    }
    TRY_RETURN(st);
    for (size_t i = 0; i + 1 < w->shape.count; i++)
        w->columns[i] = w->input->columns[i];
    return STATUS_OK;
}

/* Store the rows of the input's batch that belong to the partition. Inlining would enlarge the
 * stack frame of every window in a chain. */
static NOINLINE status store_rows(struct window_rows *w)
{
    const struct plan_node *n = w->op->node;

    for (; w->input_at < batch_live_count(w->input); w->input_at++) {
        size_t row = batch_live_row(w->input, w->input_at), shared = 0;
        bool   is_first = w->count == w->partition_start;

        if (!is_first && n->window.key_count > 0)
            TRY_RETURN(shared_keys(w, row, &shared));
        w->partition_ended = !is_first && shared < n->window.partition_count;
        if (w->partition_ended)
            break;
        if (w->leaves_partition)
            continue;
        w->group_count += is_first || shared < n->window.key_count;
        w->columns[w->shape.count - 1].values[row].i = w->group_count;
        TRY_RETURN(row_store_add(w->store, w->columns, row));
        w->count++;
    }
    return STATUS_OK;
}

static status read_more(struct window_rows *w)
{
    if (w->input == NULL || w->input_at == batch_live_count(w->input))
        return next_batch(w);
    return store_rows(w);
}

status window_rows_reach(struct window_rows *w, int64_t end, int64_t *out)
{
    while (w->count < end && !w->partition_ended)
        TRY_RETURN(read_more(w));
    *out = MIN(end, w->count);
    return STATUS_OK;
}

status window_rows_step(struct window_rows *w)
{
    int64_t         next = w->current + 1, end;
    struct kept_row row;

    if (w->leaves_partition) {
        TRY_RETURN(window_rows_reach(w, INT64_MAX, &next));
        w->leaves_partition = false;
        w->current = next - 1;
    }
    TRY_RETURN(window_rows_reach(w, next + 1, &end));
    if (end == next) {
        if (w->input_ended)
            return STATUS_NO_DATA;
        w->partition_start = next;
        w->partition_ended = false;
        TRY_RETURN(window_rows_reach(w, next + 1, &end));
    }
    TRY_RETURN(row_store_get(w->store, next, &row));
    w->current = next;
    if (window_rows_group(w, &row) != w->current_group) {
        w->current_group = window_rows_group(w, &row);
        w->peers = (struct span_of_rows){next, next + 1};
        w->has_all_peers = false;
    }
    if (next == w->partition_start)
        w->first_group = w->current_group;
    return STATUS_OK;
}

status window_rows_find_peers(struct window_rows *w)
{
    while (!w->has_all_peers) {
        struct kept_row row;
        int64_t         end;

        if (w->current_group == w->group_count)
            w->peers.end = w->count; /* all that has been read */
        TRY_RETURN(window_rows_reach(w, w->peers.end + 1, &end));
        if (end > w->peers.end)
            TRY_RETURN(row_store_get(w->store, w->peers.end, &row));
        w->has_all_peers = end == w->peers.end || window_rows_group(w, &row) != w->current_group;
        w->peers.end += !w->has_all_peers;
    }
    return STATUS_OK;
}
