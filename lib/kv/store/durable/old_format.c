/* Reads the prepared parts and span latches that were stored before cluster version 3. The keys are
 * the same as in store/durable/durable_latch.h, so the next write replaces such a record. An old
 * value is a bare protobuf message, whose first byte is a tag and therefore above COMMIT_MARK. */
#include "kv/bulk.pb-c.h"
#include "kv/store/durable/durable_latch.h"
#include "rpc/message.h"

status old_format_unpack(enum durable_latch_kind kind, slice value, struct arena *a,
                         Kv__StagedRecord *out)
{
    ProtobufCMessage *m;

    TRY_RETURN(message_from_row(kind == DURABLE_SPAN ? &bulk__span_latch__descriptor
                                                     : &kv__prepared_record__descriptor,
                                value, "the record of a transaction", a, &m));
    kv__staged_record__init(out);
    out->others = ARENA_ARRAY(a, ProtobufCBinaryData, 2);
    if (kind == DURABLE_SPAN) {
        const Bulk__SpanLatch *span_latch = (const Bulk__SpanLatch *)m;

        out->ts = span_latch->ts;
        out->others[out->n_others++] = span_latch->start;
        out->others[out->n_others++] = span_latch->end;
    } else {
        const Kv__PreparedRecord *part = (const Kv__PreparedRecord *)m;

        out->ts = part->ts;
        out->batch = part->batch;
        out->others[out->n_others++] = part->anchor;
    }
    return STATUS_OK;
}
