#include "sql/catalog/replication/log_records.h"

#include "range/keys.h"
#include "rpc/message.h"

status log_record_write(struct txn *t, struct arena *scratch, struct buf *key, uint64_t position,
                        const statement_log_record *record)
{
    size_t prefix_size;
    slice  rest;

    arena_reset(scratch);
    rest = message_pack(&record->base, scratch);
    buf_put_ordered_u64(key, position);
    prefix_size = key->size;
    for (uint64_t number = 0; rest.size > 0; number++) {
        slice piece = slice_make(rest.data, MIN(rest.size, (size_t)TXN_VALUE_SIZE_MAX));

        rest = slice_from(rest, piece.size);
        key->size = prefix_size;
        buf_put_ordered_u64(key, 2 * number + (rest.size == 0));
        TRY_RETURN(txn_write_covered(t, buf_slice(key), piece));
    }
    return STATUS_OK;
}

status log_record_unknown(void)
{
    return status_new(ST_CORRUPT, "a statement log has a record of an unknown kind");
}

struct log_reader log_reader_make(struct heap *heap, struct mem_account *account)
{
    return (struct log_reader){arena_new(heap, account),
                               .packed = {.heap = heap, .account = account}};
}

void log_reader_scoped_end(struct log_reader *r)
{
    arena_free(r->arena);
    buf_deinit(&r->packed);
}

status log_reader_add(struct log_reader *r, slice suffix, slice piece, uint64_t *position,
                      const statement_log_record **record)
{
    ProtobufCMessage *m;
    uint64_t          number;

    *record = NULL;
    if (!key_take_ordered_u64(&suffix, position) || !key_take_ordered_u64(&suffix, &number))
        return status_new(ST_CORRUPT, "a key of a statement log is damaged");
    if (number < 2)
        buf_reset(&r->packed);
    buf_append_slice(&r->packed, piece);
    TRY_RETURN(mem_account_check(r->packed.account));
    if (number % 2 == 0)
        return STATUS_OK;
    arena_reset(r->arena);
    TRY_RETURN(message_from_row(&linera__statements__record__descriptor, buf_slice(&r->packed),
                                "a record of a statement log", r->arena, &m));
    *record = (statement_log_record *)m;
    return STATUS_OK;
}
