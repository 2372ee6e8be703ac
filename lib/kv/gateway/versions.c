#include "kv/versions.h"

#include "base/assert.h"
#include "env/worker.h"
#include "kv/gateway/gateway.h"
#include "kv/knobs.h"
#include "kv/util/hash.h"

enum { PAGE_SIZE = 1 << 20 };

/* Read one page of the span. If its last key has more versions, *early is the last row; otherwise
 * its timestamp is 0. */
static status read_page(struct kv *kv, const struct kv_version_scan *r, struct kv_scan *scan,
                        hlc_ts to, struct kv_row *early)
{
    struct kv_read read = {.ts = to, .limit = to, .as_of = true};

    arena_reset(r->page);
    scan->changed_after = r->from;
    scan->with_ts = true;
    scan->rows_max = KNOB(VERSION_PAGE_ROWS);
    scan->bytes_max = PAGE_SIZE;
    scan->arena = r->page;
    *early = (struct kv_row){0};
    TRY_RETURN(kv_scan(kv, r->txn, &read, scan));
    KNOB_HIT(VERSION_PAGE_ROWS, scan->row_count == scan->rows_max);
    for (size_t i = 0; i < scan->row_count; i++) {
        const struct kv_row *row = &scan->rows[i];

        if (row->value.size == 0)
            return status_new(ST_PROTOCOL_VIOLATION, "a store returned a version without flags");
        if ((row->value.data[0] & VERSION_ENDS_EARLY) != 0)
            *early = *row;
        TRY_RETURN(r->fn(r->ctx, &(struct kv_version){.key = row->key,
                                                      .value = slice_from(row->value, 1),
                                                      .ts = row->ts,
                                                      .is_tombstone = (row->value.data[0] &
                                                                       VERSION_IS_TOMBSTONE) != 0,
                                                      .is_base = row->ts <= scan->changed_after}));
    }
    return STATUS_OK;
}

/* Read the versions of one key below `ts`, and its base. `next` is the key followed by a zero
 * byte. */
static status finish_key(struct kv *kv, const struct kv_version_scan *r, slice next, hlc_ts ts)
{
    struct kv_version base = {
        .key = slice_make(next.data, next.size - 1), .ts = r->from, .is_base = true};
    struct kv_row       early = {.ts = ts};
    struct kv_read      read = {.ts = r->from, .limit = r->from, .as_of = true};
    struct engine_value v;

    while (early.ts - 1 > base.ts) {
        struct kv_scan scan = {.start = base.key, .end = next};

        TRY_RETURN(read_page(kv, r, &scan, early.ts - 1, &early));
        if (scan.row_count == 0)
            break;
        if (early.ts == 0)
            return STATUS_OK;
    }
    TRY_RETURN(kv_get(kv, r->txn, &read, base.key, key_hash(base.key), r->page, &v));
    base.value = v.value;
    return v.found && !v.tombstone ? r->fn(r->ctx, &base) : STATUS_OK;
}

status kv_scan_versions(struct kv *kv, const struct kv_version_scan *r, struct kv_span span)
{
    struct env            *env = on_worker() ? running_worker : kv->env;
    SCOPED(buf) struct buf from = {.heap = env_heap(env)};

    ASSERT(r->from != 0);
    buf_append_slice(&from, span.start);
    do {
        struct kv_scan scan = {.start = buf_slice(&from), .end = span.end};
        struct kv_row  early;

        TRY_RETURN(read_page(kv, r, &scan, r->to, &early));
        if (scan.ended != KV_SCAN_LIMIT)
            break;
        buf_set(&from, scan.resume);
        if (early.ts != 0)
            TRY_RETURN(finish_key(kv, r, buf_slice(&from), early.ts));
        if (env_yield_due(env))
            env_yield(env);
    } while (key_is_below(buf_slice(&from), span.end));
    return STATUS_OK;
}
