#include "sql/catalog/replication/records.h"

#include "range/keys.h"

enum { ATTEMPTS_MAX = 20 };

slice replication_key(struct arena *a, enum replication_subspace subspace, slice suffix)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    key_append_system(&key);
    buf_put_u8(&key, (uint8_t)subspace);
    buf_append_slice(&key, suffix);
    return arena_copy(a, buf_slice(&key));
}

status replication_scan(struct txn *t, slice prefix, const ProtobufCMessageDescriptor *type,
                        struct arena *a, ProtobufCMessage ***out, size_t *count)
{
    struct txn_scan    scan = {.start = prefix, .end = key_prefix_end(a, prefix)};
    struct txn_cursor *cursor;
    size_t             capacity = 0;
    slice              key, value;
    status             st;

    *out = NULL;
    TRY_RETURN(txn_scan_open(t, &scan, &cursor));
    for (*count = 0;; ++*count) {
        TRY(st, txn_cursor_next(cursor, &key, &value), done);
        ARENA_GROW(a, *out, *count, capacity);
        TRY(st, message_from_row(type, value, "a replication record", a, &(*out)[*count]), done);
    }
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

status replication_transact(struct txn_system *s, status (*fn)(struct txn *t, void *arg), void *arg)
{
    for (int attempt = 1;; attempt++) {
        struct txn *t;
        status      st;

        TRY_RETURN(txn_begin(s, NULL, &t));
        st = fn(t, arg);
        if (st_ok(st))
            st = txn_commit(t);
        txn_free(t);
        if ((status_code(st) != ST_SERIALIZATION && status_code(st) != ST_OUTCOME_UNKNOWN) ||
            attempt == ATTEMPTS_MAX)
            return st;
        st_clear(st);
    }
}
