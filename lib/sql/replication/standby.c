#include "sql/replication/standby.h"

#include "range/keys.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "sql/catalog/history/foreign.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/replication/lsn.h"
#include "sql/catalog/replication/slot.h"
#include "sql/catalog/replication/standby.h"
#include "sql/replication/collector.h"
#include "txn/historical.h"
#include "txn/versions.h"

enum { TABLE_MESSAGE_SIZE = 64 << 10 };
/* The order of a commit's messages. */
enum { AT_OLD_POSITIONS, AT_DEFINITIONS, AT_NEW_POSITIONS };

typedef status MAY_YIELD pair_fn(void *arg, slice key, slice value);

static status scan(struct sql_context *c, struct txn *reader, struct kv_span span, pair_fn *fn,
                   void *arg)
{
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(
        txn_scan_open(reader, &(struct txn_scan){.start = span.start, .end = span.end}, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value)) && st_ok(st = fn(arg, key, value)) &&
           st_ok(st = sql_maybe_yield(c)))
        continue;
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static struct kv_span span_of_prefix(struct arena *a, slice prefix)
{
    return (struct kv_span){prefix, key_prefix_end(a, prefix)};
}

/* ---- events ---- */

/* Events go to the reorder buffer, or else to `send`. */
struct sender {
    struct epoch    *e;
    struct reorder  *out;
    hlc_ts           ts;
    standby_send_fn *send;
    void            *arg;
};

static status send_event(const struct sender *x, const standby_event *event)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(x->e->arena), x->e->c.account);
    slice                       packed = message_pack(&event->base, a);

    return x->out != NULL ? reorder_add_message(x->out, x->ts, SLICE_EMPTY, packed, true)
                          : x->send(x->arg, packed);
}

static status is_followed(const struct epoch *e, slice key, slice stored, bool *out)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(e->arena), e->c.account);
    struct descriptor           d = {0};

    /* Statistics have values, and cannot be decoded without their types. */
    if (foreign_parse_key(key, &d.kind, &d.oid) && d.kind != OBJECT_STATISTICS)
        TRY_RETURN(foreign_decode(a, stored, &d));
    *out = standby_follows(e->c.catalog, d);
    return STATUS_OK;
}

/* `stored` is empty for a removal. */
static status send_definition(const struct sender *x, slice key, slice stored)
{
    Linera__Replication__Definition definition = LINERA__REPLICATION__DEFINITION__INIT;
    standby_event                   event = LINERA__REPLICATION__STANDBY_EVENT__INIT;
    enum object_kind                kind;

    (void)foreign_parse_key(key, &kind, &definition.oid);
    definition.kind = kind;
    definition.stored = pb_bytes(stored);
    event.definition = &definition;
    return send_event(x, &event);
}

/* ---- the state at a position ---- */

static const struct decoder_options for_standby = {.is_standby = true};

struct table_sender {
    struct collector rows;
    struct buf       message;
    standby_send_fn *send;
    void            *arg;
};

static status send_row(void *table_sender, slice key, slice value)
{
    struct table_sender *x = table_sender;
    status               st;

    TRY_RETURN(collector_make_whole(&x->rows, x->rows.table->epoch->ts, &key, &value));
    buf_put_sized(&x->message, key);
    buf_put_sized(&x->message, value);
    TRY_RETURN(mem_account_check(x->message.account));
    if (x->message.size < TABLE_MESSAGE_SIZE)
        return STATUS_OK;
    st = x->send(x->arg, buf_slice(&x->message));
    buf_reset(&x->message);
    return st;
}

static status send_table(struct epoch *e, uint32_t oid, standby_send_fn *send, void *arg)
{
    struct table_sender      x = {.send = send, .arg = arg};
    const struct table_desc *desc = catalog_peek_table(e->c.catalog, oid);
    struct source_table     *t;
    status                   st;

    if (desc == NULL || !epoch_lists(e, desc))
        return status_new(ST_UNDEFINED_TABLE, "table %u does not exist", oid);
    TRY_RETURN(epoch_describe(e, oid, &t));
    collector_init(&x.rows, NULL, t);
    buf_init_in(&x.message, e->arena);
    st = scan(&e->c, e->c.txn, t->rows, send_row, &x);
    if (st_ok(st) && x.message.size > 0)
        st = send(arg, buf_slice(&x.message));
    buf_deinit(&x.message);
    collector_scoped_end(&x.rows);
    return st;
}

status standby_send_table(const struct background *node, const struct sql_context *c, uint64_t lsn,
                          uint32_t oid, standby_send_fn *send, void *arg)
{
    struct epoch *e;
    status        st = epoch_open_unlisted(node, c, &for_standby, lsn_covers(lsn), &e);

    if (st_ok(st))
        st = send_table(e, oid, send, arg);
    epoch_free(e);
    return st;
}

/* ---- sequences ---- */

struct kv_span standby_positions_span(struct arena *a)
{
    return span_of_prefix(a, foreign_positions_prefix(a));
}

struct positions {
    struct sender sender;
    struct buf    last_key;
    bool          is_for_new; /* only sequences whose storage begins with the epoch */
};

static status send_position(void *positions, slice key, slice stored)
{
    const struct positions       *x = positions;
    const struct epoch           *e = x->sender.e;
    const struct table_desc      *sequence = hmap_get(&e->sequences, key);
    Linera__Replication__Position position = LINERA__REPLICATION__POSITION__INIT;
    standby_event                 event = LINERA__REPLICATION__STANDBY_EVENT__INIT;

    if (sequence == NULL || (x->is_for_new && standby_keeps_storage(e, sequence)))
        return STATUS_OK;
    position.sequence_oid = sequence->oid;
    position.stored = pb_bytes(stored);
    event.position = &position;
    return send_event(&x->sender, &event);
}

static status send_newest_position(void *positions, const struct kv_version *v)
{
    struct positions *x = positions;
    bool              is_newest = !slice_eq(v->key, buf_slice(&x->last_key));

    buf_set(&x->last_key, v->key);
    TRY_RETURN(sql_maybe_yield(&x->sender.e->c));
    return is_newest && !v->is_tombstone ? send_position(x, v->key, v->value) : STATUS_OK;
}

/* A row may commit at an earlier timestamp than the position from which it has its value. So
 * positions are read at the present, and precede the rows. */
static status collect_positions(struct positions *x, hlc_ts *since)
{
    struct epoch               *e = x->sender.e;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(e->arena), e->c.account);
    struct txn_system          *txns = txn_system_of(e->c.txn);
    struct kv_span              span = standby_positions_span(a);
    struct txn                 *reader;
    hlc_ts                      now;
    status                      st;

    TRY_RETURN(slot_now(txns, &now));
    if (hmap_count(&e->sequences) > 0 && *since < now) {
        TRY_RETURN(epoch_read_at(txns, e->c.account, *since != 0 ? *since : now, &reader));
        buf_init_in(&x->last_key, a);
        st = *since != 0 ? txn_scan_versions(reader, &span, 1, now, send_newest_position, x)
                         : scan(&e->c, reader, span, send_position, x);
        buf_deinit(&x->last_key);
        txn_free(reader);
        TRY_RETURN(st);
    }
    *since = MAX(*since, now);
    return STATUS_OK;
}

static status reorder_positions(struct positions *x, hlc_ts *since)
{
    reorder_set_part(x->sender.out, PART_SCHEMA,
                     x->is_for_new ? AT_NEW_POSITIONS : AT_OLD_POSITIONS);
    status st = collect_positions(x, since);

    reorder_set_part(x->sender.out, PART_VERSIONS, 0);
    return st;
}

status standby_collect_positions(struct reorder *r, struct epoch *e, hlc_ts ts, hlc_ts *since)
{
    return reorder_positions(&(struct positions){.sender = {e, r, .ts = ts}}, since);
}

/* ---- the catalog ---- */

static status send_if_followed(void *sender, slice key, slice stored)
{
    const struct sender *x = sender;
    bool                 follows;

    TRY_RETURN(is_followed(x->e, key, stored, &follows));
    return follows ? send_definition(x, key, stored) : STATUS_OK;
}

status standby_send_catalog(const struct background *node, const struct sql_context *c,
                            uint64_t cluster, uint64_t lsn, standby_send_fn *send, void *arg)
{
    Linera__Replication__Start start = LINERA__REPLICATION__START__INIT;
    standby_event              event = LINERA__REPLICATION__STANDBY_EVENT__INIT;
    struct sender              x = {.send = send, .arg = arg};
    status                     st = epoch_open(node, c, &for_standby, NULL, lsn_covers(lsn), &x.e);

    start.cluster = cluster;
    start.database_oid = c->database_oid;
    start.lsn = lsn;
    event.start = &start;
    if (st_ok(st))
        st = scan(&x.e->c, x.e->c.txn,
                  span_of_prefix(x.e->arena, foreign_descriptors_prefix(x.e->arena)),
                  send_if_followed, &x);
    if (st_ok(st))
        st = collect_positions(&(struct positions){.sender = x}, &(hlc_ts){0});
    if (st_ok(st))
        st = send_event(&x, &event);
    epoch_free(x.e);
    return st;
}

/* ---- a schema change ---- */

bool standby_keeps_storage(const struct epoch *e, const struct table_desc *t)
{
    const struct table_desc *before = catalog_peek_table(e->previous->c.catalog, t->oid);

    return before != NULL && before->storage_id == t->storage_id &&
           standby_follows(e->previous->c.catalog,
                           (struct descriptor){OBJECT_TABLE, t->oid, {before}});
}

struct definitions {
    struct sender sender;
    struct buf    sent_key;
    bool          has_sequence;
};

/* The new version of a key comes before its base. */
static status take_definition(void *definitions, const struct kv_version *v)
{
    struct definitions *x = definitions;
    struct epoch       *e = x->sender.e;
    enum object_kind    kind;
    uint32_t            oid;
    bool                follows;

    TRY_RETURN(sql_maybe_yield(&e->c));
    if (v->is_tombstone || slice_eq(v->key, buf_slice(&x->sent_key)))
        return STATUS_OK;
    TRY_RETURN(is_followed(v->is_base ? e->previous : e, v->key, v->value, &follows));
    if (!follows)
        return STATUS_OK;
    buf_set(&x->sent_key, v->key);
    if (!v->is_base && foreign_parse_key(v->key, &kind, &oid) && kind == OBJECT_TABLE) {
        const struct table_desc *t = catalog_peek_table(e->c.catalog, oid);

        x->has_sequence |= t->kind == RELATION_SEQUENCE && !standby_keeps_storage(e, t);
    }
    return send_definition(&x->sender, v->key, v->is_base ? SLICE_EMPTY : v->value);
}

static status add_insert(void *collector, slice key, slice value)
{
    struct collector *x = collector;

    return collector_add_stored(x, x->table->epoch->ts, key, NULL, &value);
}

static status collect_storage(struct reorder *r, struct source_table *t)
{
    SCOPED(collector) struct collector rows;

    collector_init(&rows, r, t);
    return scan(&t->epoch->c, t->epoch->c.txn, t->rows, add_insert, &rows);
}

status standby_collect_commit(struct reorder *r, struct epoch *e, struct txn *reader,
                              struct kv_span descriptors)
{
    struct definitions x = {{e, r, .ts = e->ts}, .sent_key.heap = arena_heap(e->arena)};
    status             st;

    reorder_set_part(r, PART_SCHEMA, AT_DEFINITIONS);
    st = txn_scan_versions(reader, &descriptors, 1, e->ts, take_definition, &x);
    reorder_set_part(r, PART_VERSIONS, 0);
    buf_deinit(&x.sent_key);
    TRY_RETURN(st);
    if (x.has_sequence)
        TRY_RETURN(
            reorder_positions(&(struct positions){x.sender, .is_for_new = true}, &(hlc_ts){0}));
    for (struct source_table *t = e->tables; t < e->tables + e->table_count; t++)
        if (!standby_keeps_storage(e, t->desc))
            TRY_RETURN(collect_storage(r, t));
    return STATUS_OK;
}
