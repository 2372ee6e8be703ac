#include "sql/exec/scan/nearest_scan.h"

#include "base/hmap.h"
#include "sql/eval/early.h"
#include "sql/exec/limit.h"
#include "sql/knobs.h"
#include "sql/table/table_prefetch.h"
#include "sql/table/vector/search.h"

enum {
    GROWTH = 4,
    FILTER_FACTOR_MAX = 16, /* for the first search, because the estimate may be wrong */
    TABLE_ROWS_PER_SEARCHED = 64,
    SEARCHED_MAX = 1 << 16, /* their candidates are in memory */
};

struct nearest_scan {
    struct op           *op;
    struct table        *table;
    struct vector_search search;       /* the latest; `wanted` is 0 before the first */
    size_t               at, expected; /* positions in its rows */
    struct hmap          returned;     /* row keys */
    bool                 is_started, scans_table;
    struct eval         *bound; /* plan_scan.distance_bound; or NULL */
    struct txn_cursor   *cursor;
};

status nearest_scan_new(struct op *op, struct table *t, struct nearest_scan **out)
{
    struct arena        *a = op->x->arena;
    struct nearest_scan *s = ARENA_NEW(a, struct nearest_scan);
    struct expr         *call = ARENA_NEW(a, struct expr);

    *call = *op->node->scan.distance;
    call->call.args = ARENA_ARRAY(a, struct expr *, 2);
    for (int i = 0; i < 2; i++) {
        call->call.args[i] = expr_new(a, EXPR_SLOT, call->call.op->left_type, -1, -1);
        call->call.args[i]->slot.position = i;
    }
    *s = (struct nearest_scan){.op = op, .table = t, .search.index = op->node->scan.index};
    hmap_init(&s->returned, arena_heap(a));
    *out = s;
    if (op->node->scan.distance_bound != NULL)
        TRY_RETURN(eval_compile(&op->x->eval, op->node->scan.distance_bound, &s->bound));
    return eval_compile(&op->x->eval, call, &s->search.distance);
}

void nearest_scan_start(struct nearest_scan *s, struct region_partitions where, datum value,
                        bool is_null)
{
    s->search = (struct vector_search){.index = s->search.index,
                                       .region_partitions = where,
                                       .value = value,
                                       .distance = s->search.distance,
                                       .is_complete = is_null};
    s->at = 0;
    s->is_started = true;
}

void nearest_scan_stop(struct nearest_scan *s)
{
    txn_cursor_close(s->cursor);
    s->cursor = NULL;
    s->is_started = s->scans_table = false;
    hmap_deinit(&s->returned);
    hmap_init(&s->returned, arena_heap(s->op->x->arena));
}

/* The rows for the next search. 0: scan the table instead. */
static size_t next_size(const struct nearest_scan *s)
{
    const struct plan_node *n = s->op->node;
    double                  limit = (double)candidates_wanted(s->op), rows = n->scan.table_rows;
    double                  wanted = GROWTH * (double)s->search.wanted;
    double                  most =
        MAX((double)KNOB(VECTOR_SEARCH_ROWS), MIN(rows / TABLE_ROWS_PER_SEARCHED, SEARCHED_MAX));

    if (wanted == 0)
        wanted = n->filter != NULL ? limit * MIN(1.5 * rows / n->rows, FILTER_FACTOR_MAX) : limit;
    return limit == 0 || KNOB_HIT(VECTOR_SEARCH_ROWS, wanted > most) ? 0 : (size_t)MAX(wanted, 1);
}

/* Whether the filter rejects the last row for its distance, and so all later ones too. An error is
 * left to the filter, because it would reveal the distance of a row that a policy hides. */
static status is_past_bound(const struct nearest_scan *s, bool *out)
{
    struct eval_row last = {.values = &(datum){.f = s->search.farthest}, .nulls = &(bool){false}};
    bool            passes = true;
    status          st = STATUS_OK;

    if (s->bound != NULL && s->search.count > 0)
        st = eval_condition(s->bound, &last, s->op->rows, &passes);
    *out = st_ok(st) && !passes;
    return drop_failed_restriction(st);
}

static status search_again(struct nearest_scan *s)
{
    struct op_stats *stats = &s->op->stats;
    bool             is_past;

    TRY_RETURN(is_past_bound(s, &is_past));
    if (is_past)
        return STATUS_NO_DATA;
    s->search.wanted = s->search.is_complete ? 0 : next_size(s);
    s->search.count = s->at = s->expected = 0;
    if (s->search.wanted > 0) {
        status st = vector_search_run(s->table, &s->search, s->op->arena);

        stats->vector_searches++;
        stats->vector_entries += s->search.entries_read;
        if (!st_ok(st) || !s->search.needs_table_scan)
            return st;
    }
    candidates_take_all(s->op);
    s->scans_table = true;
    stats->vector_table_scans++;
    return table_scan_open(
        s->table, &(struct table_scan){.index = s->op->node->scan.layout->indexes}, &s->cursor);
}

static status next_of_table(struct nearest_scan *s, slice *key, slice *value)
{
    size_t prefix_size = s->op->node->scan.layout->indexes->prefix.size;

    do {
        TRY_RETURN(sql_maybe_yield(s->op->x->c));
        TRY_RETURN(txn_cursor_next(s->cursor, key, value));
    } while (hmap_get(&s->returned, slice_from(*key, prefix_size)) != NULL);
    return STATUS_OK;
}

static void expect_rows(struct nearest_scan *s, struct txn *txn)
{
    if (s->at < s->expected || !table_reads_are_remote(s->table, s->search.index))
        return;
    txn_expect_list(txn);
    for (s->expected = s->at; s->expected < MIN(s->search.count, s->at + EXPECTED_ROWS_MAX);
         s->expected++)
        table_expect_get(s->table, s->op->node->scan.layout->indexes,
                         s->search.row_keys[s->expected]);
}

status nearest_scan_next(struct nearest_scan *s, bool may_search, slice *key, slice *value)
{
    const struct table_layout *l = s->op->node->scan.layout;
    struct txn                *txn = execution_context_for(s->op->x, l->desc)->txn;
    bool                       found = false;

    while (s->is_started && !found) {
        if (s->scans_table)
            return next_of_table(s, key, value);
        if (s->at == s->search.count) {
            TRY_RETURN(may_search ? search_again(s) : STATUS_NO_DATA);
            continue;
        }
        expect_rows(s, txn);
        slice row_key = s->search.row_keys[s->at++];

        if (hmap_put(&s->returned, row_key, s) != NULL)
            continue;
        char *whole = arena_alloc(s->op->rows, l->indexes->prefix.size + row_key.size);

        memcpy(whole, l->indexes->prefix.data, l->indexes->prefix.size);
        memcpy(whole + l->indexes->prefix.size, row_key.data, row_key.size);
        *key = slice_make(whole, l->indexes->prefix.size + row_key.size);
        TRY_RETURN(txn_get(txn, *key, s->op->rows, value, &found));
    }
    return found ? STATUS_OK : STATUS_NO_DATA;
}
