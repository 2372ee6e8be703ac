#include "sql/replication/decoder.h"

#include "base/assert.h"
#include "base/planted.h"
#include "base/sort.h"
#include "env/store_thread.h"
#include "kv/feed.h"
#include "range/keys.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/replication/inline_log.h"
#include "sql/catalog/replication/lsn.h"
#include "sql/knobs.h"
#include "sql/replication/collect.h"
#include "sql/replication/replay.h"
#include "sql/replication/standby.h"
#include "sql/replication/version4.h"
#include "txn/versions.h"

enum {
    LAG_US = 400 * 1000,
    SORT_MEMORY = 16 << 20,
    SPAN_MIN_US = 1000 * 1000,
    PLANTED_LOSS_ONE_IN = 16,
};

struct decoder {
    const struct background      *node;
    const struct decoder_options *options;
    struct sql_context            c;
    struct arena                 *arena;
    uint32_t                     *publication_oids;
    struct kv_span                catalog[2]; /* descriptors, and headers of statement logs */
    struct kv_span                messages;
    hlc_ts                        position;
    hlc_ts          sequences_ts; /* for a standby: when their positions were last read; or 0 */
    uint64_t        span_us;      /* the longest next interval; 0: no limit */
    struct epoch   *epoch;        /* at the position; NULL: not open */
    uint64_t        epoch_until_us;
    struct kv_feed *feed;
    struct umap     followed; /* the storage ids in the feed */
    bool            is_feed_outdated;
    uint64_t        feed_until_us;
    struct reorder *changes; /* of the last interval; NULL: none */
};

STORE_THREAD_CALL(struct kv_feed *, kv_feed_open, (struct kv *, kv),
                  (const struct kv_span *, spans), (size_t, count), (hlc_ts, from));
STORE_THREAD_CALL_VOID(kv_feed_close, (struct kv_feed *, f));
STORE_THREAD_CALL(status, kv_feed_choose_ts, (struct kv *, kv), (uint64_t, lag_us),
                  (hlc_ts *, out));

static void poll_feed(struct kv_feed *f, hlc_ts from, hlc_ts to)
{
    kv_feed_advance(f, from);
    kv_feed_poll(f, to);
}

STORE_THREAD_CALL_VOID(poll_feed, (struct kv_feed *, f), (hlc_ts, from), (hlc_ts, to));

struct decoder *decoder_new(const struct background *node, const struct sql_context *c,
                            const struct decoder_options *options, hlc_ts from)
{
    struct arena          *a = arena_new(env_heap(c->env), c->account);
    struct decoder        *d = ARENA_NEW(a, struct decoder);
    SCOPED(buf) struct buf prefix = {.heap = arena_heap(a)};

    ASSERT(from == microsecond_end(from));
    *d = (struct decoder){node, options, *c, a, .position = from};
    d->c.txn = NULL;
    d->c.catalog = NULL;
    d->c.settings.work_mem = MAX(c->settings.work_mem, (size_t)SORT_MEMORY);
    d->publication_oids = ARENA_ARRAY(a, uint32_t, options->publication_count);
    catalog_key_all_descriptors(&prefix);
    d->catalog[0].start = arena_copy(a, buf_slice(&prefix));
    d->catalog[0].end = key_prefix_end(a, d->catalog[0].start);
    d->catalog[1] = statement_log_header_span();
    d->messages = inline_log_span(a, c->database_oid);
    umap_init(&d->followed, arena_heap(a));
    return d;
}

static void forget_changes(struct decoder *d, bool keeps_epoch)
{
    struct epoch **unused = keeps_epoch && d->epoch != NULL ? &d->epoch->previous : &d->epoch;

    reorder_free(d->changes);
    d->changes = NULL;
    epoch_free(*unused);
    *unused = NULL;
}

void decoder_free(struct decoder *d)
{
    if (d == NULL)
        return;
    forget_changes(d, false);
    VIA_STORE_THREAD(kv_feed_close)(d->feed);
    umap_deinit(&d->followed);
    arena_free(d->arena);
}

hlc_ts decoder_position(const struct decoder *d)
{
    return d->position;
}

status decoder_choose_end(const struct decoder *d, hlc_ts *out)
{
    TRY_RETURN(VIA_STORE_THREAD(kv_feed_choose_ts)(txn_system_kv(d->node->txns), LAG_US, out));
    *out = hlc_make(hlc_wall_us(*out), 0) - 1;
    return STATUS_OK;
}

/* ---- epochs ---- */

static status find_publications(struct sql_context *c, UNUSED struct arena *a, void *decoder)
{
    struct decoder *d = decoder;

    for (size_t i = 0; i < d->options->publication_count; i++) {
        const char              *name = d->options->publications[i];
        const struct named_desc *n;

        TRY_RETURN(catalog_find_named(c->catalog, OBJECT_PUBLICATION, NULL, name, &n));
        if (n == NULL)
            return status_new(ST_UNDEFINED_OBJECT, "publication \"%s\" does not exist", name);
        d->publication_oids[i] = n->oid;
    }
    return STATUS_OK;
}

status decoder_check_publications(struct decoder *d)
{
    struct background_options o = {.database_oid = d->c.database_oid, .read_only = true};

    return background_run(d->node, &o, find_publications, d);
}

/* A publication that is younger than the epoch publishes nothing in it. */
static status begin_epoch(struct decoder *d, hlc_ts ts)
{
    struct epoch *previous = d->epoch;
    status        st = epoch_open(d->node, &d->c, d->options, d->publication_oids, ts, &d->epoch);

    d->epoch->previous = previous;
    TRY_RETURN(st);
    d->epoch_until_us = env_deadline(d->c.env, KNOB(DECODE_EPOCH_US));
    d->is_feed_outdated = umap_count(&d->followed) != d->epoch->table_count;
    for (size_t i = 0; i < d->epoch->table_count; i++)
        d->is_feed_outdated |= !umap_has(&d->followed, d->epoch->tables[i].desc->storage_id);
    return d->epoch->lacks_publication ? decoder_check_publications(d) : STATUS_OK;
}

static void open_feed(struct decoder *d, struct arena *a)
{
    size_t          count = d->epoch->table_count;
    struct kv_span *spans = ARENA_ARRAY(a, struct kv_span, count + ARRAY_LEN(d->catalog) + 2);

    umap_reset(&d->followed);
    for (size_t i = 0; i < count; i++) {
        spans[i] = d->epoch->tables[i].rows;
        spans[i].start = d->epoch->tables[i].log.start;
        umap_put(&d->followed, d->epoch->tables[i].desc->storage_id, d);
    }
    for (size_t i = 0; i < ARRAY_LEN(d->catalog); i++)
        spans[count++] = d->catalog[i];
    if (d->options->has_messages)
        spans[count++] = d->messages;
    if (d->options->is_standby)
        spans[count++] = standby_positions_span(a);
    sort_stable(arena_heap(a), spans, count, sizeof *spans, kv_span_compare, NULL);
    VIA_STORE_THREAD(kv_feed_close)(d->feed);
    d->feed =
        VIA_STORE_THREAD(kv_feed_open)(txn_system_kv(d->node->txns), spans, count, d->position);
    d->is_feed_outdated = false;
    d->feed_until_us = env_deadline(d->c.env, KNOB(DECODE_FEED_US));
}

/* ---- the schema changes of an interval ---- */

struct commits {
    struct decoder *d;
    struct arena   *a;
    hlc_ts         *items;
    size_t          count, capacity;
    hlc_ts          removed; /* of the tombstone just before; 0: none */
};

static bool affects_stream(const struct decoder *d, const struct object *o)
{
    return object_is_logged(o) &&
           (object_database(o) == 0 || object_database(o) == d->c.database_oid);
}

static void add_commit(struct commits *x, hlc_ts ts)
{
    ARENA_GROW(x->a, x->items, x->count, x->capacity);
    if (ts > x->d->position)
        x->items[x->count++] = ts;
}

/* A commit that creates a table, writes to it and drops it leaves no descriptor. */
static status take_header(struct commits *x, const struct kv_version *v)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(x->a), x->d->c.account);
    const statement_log_header *header;

    TRY_RETURN(statement_log_decode_header(v->value, a, &header));
    if (header->storage_id != 0 && header->database_oid == x->d->c.database_oid)
        add_commit(x, v->ts);
    return sql_maybe_yield(&x->d->c);
}

/* A tombstone counts if the version before it does. */
static status take_descriptor(void *commits, const struct kv_version *v)
{
    struct commits  *x = commits;
    enum object_kind kind;
    uint32_t         oid;
    struct object   *o;

    if (slice_cmp(v->key, x->d->catalog[1].start) >= 0)
        return take_header(x, v);
    if (!catalog_key_is_descriptor(v->key, &kind, &oid) || kind == OBJECT_STATISTICS)
        return STATUS_OK;
    if (!v->is_tombstone) {
        TRY_RETURN(object_decode(arena_heap(x->a), v->value, &o));
        if (affects_stream(x->d, o)) {
            add_commit(x, x->removed);
            add_commit(x, v->ts);
        }
        object_unref(o);
    }
    x->removed = v->is_tombstone ? v->ts : 0;
    return sql_maybe_yield(&x->d->c);
}

/* Sorted and distinct. */
static status list_commits(struct commits *x, hlc_ts to)
{
    struct decoder *d = x->d;
    struct kv_span  changed;
    struct txn     *reader;
    size_t          distinct = 0;
    status          st;

    if (!kv_feed_find_changed(d->feed, d->catalog[0], &changed) &&
        !kv_feed_find_changed(d->feed, d->catalog[1], &changed))
        return STATUS_OK;
    TRY_RETURN(epoch_read_at(d->node->txns, d->c.account, d->position, &reader));
    st = txn_scan_versions(reader, d->catalog, ARRAY_LEN(d->catalog), to, take_descriptor, x);
    txn_free(reader);
    TRY_RETURN(st);
    TRY_RETURN(sort_yielding(x->a, x->items, x->count, sizeof *x->items, sort_compare_u64, NULL));
    for (size_t i = 0; i < x->count; i++)
        if (i == 0 || x->items[i] != x->items[i - 1])
            x->items[distinct++] = x->items[i];
    x->count = distinct;
    return STATUS_OK;
}

/* ---- the rows of an interval ---- */

static status collect_table(struct decoder *d, struct source_table *t, struct txn *reader,
                            hlc_ts to, struct logged_keys *logged)
{
    struct kv_span rest = t->rows, span;

    if (!umap_has(&d->followed, t->desc->storage_id))
        return collect_versions(d->changes, t, reader, rest, to, logged);
    for (; slice_cmp(rest.start, rest.end) < 0 && kv_feed_find_changed(d->feed, rest, &span);
         rest.start = span.end)
        TRY_RETURN(collect_versions(d->changes, t, reader, span, to, logged));
    return sql_maybe_yield(&d->c);
}

static bool has_changed(const struct decoder *d, struct kv_span span)
{
    return kv_feed_find_changed(d->feed, span, &(struct kv_span){0});
}

static bool may_have_records(const struct decoder *d, const struct source_table *t)
{
    return !umap_has(&d->followed, t->desc->storage_id) || has_changed(d, t->log);
}

/* It omits the tables that `replay` has compared, unless that is NULL. */
static status collect_tables(struct decoder *d, struct epoch *e, const struct log_replay *replay,
                             struct logged_keys *keys, struct txn *reader, hlc_ts to)
{
    struct source_table *end = e->tables + e->table_count;

    for (struct source_table *t = e->tables; t < end; t++)
        if (may_have_records(d, t) &&
            (replay == NULL || !log_replay_has_compared(replay, t->desc->oid)))
            TRY_RETURN(collect_inline_log(d->changes, t, reader, to, keys));
    for (struct source_table *t = e->tables; t < end; t++) {
        const struct logged_key *next;

        if (replay != NULL && log_replay_has_compared(replay, t->desc->oid))
            continue;
        TRY_RETURN(collect_table(d, t, reader, to, keys));
        TRY_RETURN(logged_keys_peek(keys, &next));
        if (next != NULL && next->table_oid == t->desc->oid)
            TRY_RETURN(collect_unstored(d->changes, t, keys));
    }
    return STATUS_OK;
}

/* A standby gets the net changes, so it needs no logs. `is_first`: of the commit that begins the
 * epoch, whose new storage is sent whole. */
static status collect_for_standby(struct decoder *d, struct txn *reader, hlc_ts to, bool is_first)
{
    struct epoch *e = d->epoch;

    if (is_first)
        TRY_RETURN(standby_collect_commit(d->changes, e, reader, d->catalog[0]));
    for (struct source_table *t = e->tables; t < e->tables + e->table_count; t++)
        if (!is_first || standby_keeps_storage(e, t->desc))
            TRY_RETURN(collect_table(d, t, reader, to, NULL));
    return STATUS_OK;
}

static bool is_quiet(const struct decoder *d)
{
    return !d->is_feed_outdated && !has_changed(d, (struct kv_span){0});
}

/* For commits that have not changed the schema. */
static status collect_epoch(struct decoder *d, struct txn *reader, hlc_ts to)
{
    SCOPED(arena) struct arena *a = NULL;

    if (is_quiet(d))
        return STATUS_OK;
    if (d->options->is_standby)
        return collect_for_standby(d, reader, to, false);
    a = arena_new(arena_heap(d->arena), d->c.account);
    return collect_tables(d, d->epoch, NULL, logged_keys_new(&d->c, a), reader, to);
}

static status collect_all_messages(struct decoder *d, struct txn *reader, hlc_ts to)
{
    return collect_messages(d->changes, d->epoch, reader, MIN(to, reorder_end(d->changes)));
}

static status collect_version4(struct decoder *d, struct txn *reader, hlc_ts ts)
{
    struct epoch        *old = d->epoch->previous;
    struct source_table *versions;

    for (size_t i = 0; i < old->table_count; i++) {
        if (umap_has(&d->epoch->by_oid, old->tables[i].desc->oid))
            continue;
        TRY_RETURN(
            version4_collect_removal(d->changes, &old->tables[i], d->epoch, reader, &versions));
        if (versions != NULL)
            TRY_RETURN(collect_table(d, versions, reader, ts, NULL));
    }
    for (size_t i = 0; i < d->epoch->table_count; i++) {
        TRY_RETURN(version4_collect_table(d->changes, &d->epoch->tables[i], reader, &versions));
        if (versions != NULL)
            TRY_RETURN(collect_table(d, versions, reader, ts, NULL));
    }
    return version4_collect_roots(d->changes, d->epoch);
}

/* The versions that the log does not explain precede the first schema change, or belong to another
 * transaction with the same timestamp. The old definitions fit both. */
static status collect_logged(struct decoder *d, struct log_replay *x, struct txn *reader, hlc_ts ts)
{
    TRY_RETURN(log_replay_run(x, d->node, reader));
    return collect_tables(d, d->epoch->previous, x, log_replay_logged_keys(x), reader, ts);
}

/* The commit at `ts` has changed the schema. */
static status collect_commit(struct decoder *d, struct txn *reader, hlc_ts ts)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(d->arena), d->c.account);
    const statement_log_header *header;

    TRY_RETURN(statement_log_read_header(reader, a, &header));
    TRY_RETURN(begin_epoch(d, ts));
    if (d->options->is_standby)
        return collect_for_standby(d, reader, ts, true);
    if (header == NULL)
        return collect_version4(d, reader, ts);
    return collect_logged(d, log_replay_new(a, d->changes, d->epoch, header), reader, ts);
}

static status collect_between(struct decoder *d, hlc_ts from, hlc_ts to,
                              status (*collect)(struct decoder *d, struct txn *reader, hlc_ts to))
{
    struct txn *reader;
    status      st;

    if (from >= MIN(to, reorder_end(d->changes)))
        return STATUS_OK;
    TRY_RETURN(epoch_read_at(d->node->txns, d->c.account, from, &reader));
    st = collect(d, reader, to);
    txn_free(reader);
    return st;
}

static status fetch(struct decoder *d, hlc_ts to, hlc_ts *sequences_ts)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(d->arena), d->c.account);
    struct commits              commits = {.d = d, .a = a};
    hlc_ts                      from = d->position;

    if (d->epoch == NULL)
        TRY_RETURN(begin_epoch(d, from));
    if (d->feed == NULL || (d->is_feed_outdated &&
                            KNOB_HIT(DECODE_FEED_US, env_mono_us(d->c.env) >= d->feed_until_us)))
        open_feed(d, a);
    VIA_STORE_THREAD(poll_feed)(d->feed, from, to);
    TRY_RETURN(list_commits(&commits, to));
    if (KNOB_EXCEEDED(commits.count, DECODE_EPOCHS_MAX))
        to = microsecond_end(commits.items[KNOB(DECODE_EPOCHS_MAX) - 1]);
    d->changes = reorder_new(&d->c, to);
    *sequences_ts = d->sequences_ts;
    if (d->options->is_standby && (d->sequences_ts == 0 || !is_quiet(d)))
        TRY_RETURN(standby_collect_positions(d->changes, d->epoch, from + 1, sequences_ts));
    if (d->options->has_messages && has_changed(d, d->messages)) /* first: they may lower the end */
        TRY_RETURN(collect_between(d, from, to, collect_all_messages));
    for (size_t i = 0; i < commits.count; from = commits.items[i++]) {
        hlc_ts before = hlc_make(hlc_wall_us(commits.items[i]), 0) - 1;
        status st;

        TRY_RETURN(collect_between(d, from, commits.items[i] - 1, collect_epoch));
        st = collect_between(d, commits.items[i] - 1, commits.items[i], collect_commit);
        if (st_ok(st))
            continue;
        if (before <= d->position)
            return st;
        /* The consumer gets all earlier transactions first, so that it can skip just this one. */
        st_clear(st);
        forget_changes(d, false);
        return fetch(d, before, sequences_ts);
    }
    return collect_between(d, from, to, collect_epoch);
}

/* After a shortened interval, the next ones grow gradually. Otherwise each would scan the whole
 * backlog. */
status decoder_fetch(struct decoder *d, hlc_ts to)
{
    hlc_ts limit = d->span_us != 0 ? MIN(to, d->position + hlc_make(d->span_us, 0)) : to, end,
           sequences_ts;
    status st;

    ASSERT(to == microsecond_end(to));
    forget_changes(d, !KNOB_HIT(DECODE_EPOCH_US, env_mono_us(d->c.env) >= d->epoch_until_us));
    if (to <= d->position)
        return STATUS_OK;
    st = fetch(d, limit, &sequences_ts);
    if (!st_ok(st)) {
        forget_changes(d, false);
        return st;
    }
    end = reorder_end(d->changes);
    ASSERT(end > d->position && end >= d->epoch->ts);
    d->span_us = end < to ? MAX(2 * hlc_wall_us(end - d->position), (uint64_t)SPAN_MIN_US) : 0;
    d->position = end;
    d->sequences_ts = sequences_ts;
    return STATUS_OK;
}

status decoder_next(struct decoder *d, struct stream_change *out)
{
    if (d->changes == NULL)
        return STATUS_NO_DATA;
    do
        TRY_RETURN(reorder_next(d->changes, out));
    while (
        PLANTED(d->options->loses_transactions && hash_u64(out->xid) % PLANTED_LOSS_ONE_IN == 0));
    return STATUS_OK;
}
