/* The source of a copy within one cluster: a transaction that reads at the time of the copy. */
#include "sql/copier/copier.h"

#include "txn/txn.h"

static status scan(void *arg, slice start, slice end, copier_pair_fn *fn, void *fn_arg)
{
    const struct copier_snapshot *s = arg;
    struct txn_cursor            *cursor;
    slice                         key, value;
    status                        st;

    TRY_RETURN(txn_scan_open(s->reader, &(struct txn_scan){.start = start, .end = end}, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value)) && st_ok(st = fn(fn_arg, key, value)))
        continue;
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status position(void *arg, const struct table_desc *sequence, struct sequence_position *out)
{
    const struct copier_snapshot *s = arg;

    return sequence_position_for_copy(s->view, s->reader, sequence, out);
}

struct copier_source copier_source_of(struct copier_snapshot *s)
{
    return (struct copier_source){scan, position, s};
}
