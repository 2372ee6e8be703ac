#include "sql/catalog/history/table_history.h"

#include "range/keys.h"
#include "sql/catalog/history/adopt.h"
#include "sql/catalog/internal.h"
#include "txn/historical.h"
#include "txn/versions.h"

struct collector {
    struct catalog_view  *v;
    struct arena         *a;
    struct table_history *history;
    bool                  lacks_base;
};

static status collect(void *collector, const struct kv_version *version)
{
    struct collector     *c = collector;
    struct table_history *h = c->history;
    struct descriptor     decoded = {0};

    if (!version->is_tombstone)
        TRY_RETURN(catalog_decode(c->v, version->value, &decoded));
    ARENA_GROW(c->a, h->versions, h->count, h->capacity);
    h->versions[h->count++] = decoded.table;
    c->lacks_base = !version->is_base;
    return STATUS_OK;
}

status catalog_table_history(struct catalog_view *v, struct arena *a, uint32_t oid, hlc_ts since,
                             struct table_history *out)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};
    struct collector       c = {.v = v, .a = a, .history = out};
    struct txn            *reader;
    hlc_ts                 now;

    *out = (struct table_history){0};
    catalog_key_descriptor(&key, OBJECT_TABLE, oid);
    TRY_RETURN(hlc_now(txn_system_clock(v->catalog->txns), &now));
    TRY_RETURN(txn_begin(v->catalog->txns, &(struct txn_options){.as_of = since}, &reader));
    struct kv_span span = {buf_slice(&key), key_next(a, buf_slice(&key))};
    status         st = txn_scan_versions(reader, &span, 1, now, collect, &c);

    txn_free(reader);
    return st_ok(st) && c.lacks_base ? collect(&c, &(struct kv_version){.is_tombstone = true}) : st;
}
