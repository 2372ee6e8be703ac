/* The rows of zone rules, and the node's copy.
 *
 *     04 60            ZoneHead; its lock orders all writers
 *     04 61 storage    ZoneRow */
#include "cluster/zones/zones.h"

#include <string.h>

#include "cluster/setting_read.h"
#include "cluster/settings.h"
#include "cluster/zones/zones.pb-c.h"
#include "cluster/zones/zones_internal.h"
#include "cluster/zones/zones_worker.h"
#include "env/fiber_stop.h"
#include "env/store_thread.h"
#include "env/request.h"
#include "kv/kv.h"
#include "kv/watch.h"
#include "range/descriptor.h"
#include "range/keys.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "txn/historical.h"

enum {
    SYSTEM_HEAD = 0x60,
    SYSTEM_ROW = 0x61,
    CHANGED_MAX = 512, /* a node that has missed more reads all rows */
    ATTEMPTS_MAX = 10,
    LOOK_US = 1000 * 1000,
};

static slice subspace(uint8_t which)
{
    static const char all[][2] = {{KEY_SPACE_SYSTEM, SYSTEM_HEAD}, {KEY_SPACE_SYSTEM, SYSTEM_ROW}};

    return slice_make(all[which - SYSTEM_HEAD], 2);
}

/* SYSTEM_ROW is the letter "a", so the keys "audit/" and "auth/" follow in the same subspace. A
 * storage id begins with the number of its bytes. */
static slice rows_end(void)
{
    static const char end[] = {KEY_SPACE_SYSTEM, SYSTEM_ROW, sizeof(uint64_t) + 1};

    return slice_make(end, sizeof end);
}

static slice row_key(struct arena *a, uint64_t storage_id)
{
    char *key = arena_alloc(a, 2 + KEY_ORDERED_U64_SIZE_MAX);

    memcpy(key, subspace(SYSTEM_ROW).data, 2);
    return slice_make(key, 2 + key_put_ordered_u64(key + 2, storage_id));
}

/* ---- rows ---- */

static status damaged(void)
{
    return status_new(ST_CORRUPT, "a zone rule is damaged");
}

static status decode_head(struct arena *a, slice value, Cluster__ZoneHead **out)
{
    return message_from_row(&cluster__zone_head__descriptor, value, "the head of the zone rules", a,
                            (ProtobufCMessage **)out);
}

/* An empty value gives a row without parts. */
static status decode_row(struct arena *a, uint64_t storage_id, slice value,
                         struct storage_zones *out)
{
    Cluster__ZoneRow *m;

    TRY_RETURN(message_from_row(&cluster__zone_row__descriptor, value, "a zone rule", a,
                                (ProtobufCMessage **)&m));
    if (m->n_starts != m->n_rules)
        return damaged();
    *out = (struct storage_zones){storage_id, m->ahead_us, m->n_rules,
                                  ARENA_ARRAY(a, struct zone_part, m->n_rules)};
    for (size_t i = 0; i < m->n_rules; i++) {
        slice from = pb_slice(m->starts[i]);

        if (from.size > RANGE_BOUND_SIZE_MAX - 1 - KEY_ORDERED_U64_SIZE_MAX ||
            (i == 0 ? from.size > 0 : slice_cmp(out->parts[i - 1].from, from) >= 0))
            return damaged();
        out->parts[i] = (struct zone_part){from, m->rules[i]};
    }
    return STATUS_OK;
}

static slice encode_row(struct arena *a, const struct storage_zones *s)
{
    Cluster__ZoneRow m = CLUSTER__ZONE_ROW__INIT;

    if (s->part_count == 0)
        return SLICE_EMPTY;
    m.n_starts = m.n_rules = s->part_count;
    m.starts = ARENA_ARRAY(a, ProtobufCBinaryData, s->part_count);
    m.rules = ARENA_ARRAY(a, char *, s->part_count);
    m.ahead_us = s->ahead_us;
    for (size_t i = 0; i < s->part_count; i++) {
        m.starts[i] = pb_bytes(s->parts[i].from);
        m.rules[i] = (char *)(uintptr_t)s->parts[i].rule;
    }
    return message_pack(&m.base, a);
}

/* ---- reading ---- */

static status read_all(const struct zones *z, struct txn *t, struct zone_map *map)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(z->env), NULL);
    struct txn_scan             scan = {.start = subspace(SYSTEM_ROW), .end = rows_end()};
    struct txn_cursor          *cursor;
    slice                       key, value;
    status                      st;

    TRY_RETURN(txn_scan_open(t, &scan, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value))) {
        struct storage_zones row;
        uint64_t             id;

        key = slice_from(key, 2);
        TRY(st, key_take_ordered_u64(&key, &id) ? decode_row(a, id, value, &row) : damaged(), done);
        TRY(st, zone_map_put(map, &row), done);
        arena_reset(a);
        if (env_yield_due(z->env))
            env_yield(z->env);
    }
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status replace_map(struct zones *z, struct txn *t)
{
    struct zone_map *map = zone_map_new(env_heap(z->env));
    status           st = read_all(z, t, map);

    zone_map_free(st_ok(st) ? z->map : map);
    z->map = st_ok(st) ? map : z->map;
    return st;
}

/* The map is updated only when all rows have been read, so no reader sees a partial commit. */
static status update_map(struct zones *z, struct txn *t, struct arena *a, const uint64_t *ids,
                         size_t count)
{
    struct storage_zones *rows = ARENA_ARRAY(a, struct storage_zones, count);

    for (size_t i = 0; i < count; i++) {
        slice value = SLICE_EMPTY;

        TRY_RETURN(txn_get(t, row_key(a, ids[i]), a, &value, &(bool){false}));
        TRY_RETURN(decode_row(a, ids[i], value, &rows[i]));
    }
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(zone_map_put(z->map, &rows[i]));
    return STATUS_OK;
}

/* A scan returns many rows per round trip. */
static bool is_worth_a_scan(const struct zones *z, uint64_t missed)
{
    enum { ROWS_PER_ROUND_TRIP = 500 };

    return missed > 2 && zone_map_row(z->map, (missed - 2) * ROWS_PER_ROUND_TRIP) == NULL;
}

static status read_in(struct zones *z, struct txn *t, UNUSED const void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(z->env), NULL);
    slice                       value = SLICE_EMPTY;
    Cluster__ZoneHead          *h;
    const char                 *cluster_rule;
    uint64_t                    missed;
    bool                        is_news;

    TRY_RETURN(txn_get(t, subspace(SYSTEM_HEAD), a, &value, &(bool){false}));
    TRY_RETURN(decode_head(a, value, &h));
    TRY_RETURN(cluster_setting_read(t, a, ZONE_SETTING, &cluster_rule));
    missed = h->version - z->version;
    is_news = missed > 0 || strcmp(cluster_rule, zone_map_cluster(z->map)) != 0;
    TRY_RETURN(
        missed > h->n_changed || is_worth_a_scan(z, missed)
            ? replace_map(z, t)
            : update_map(z, t, a, missed > 0 ? h->changed + h->n_changed - missed : NULL, missed));
    TRY_RETURN(zone_map_set_cluster(z->map, cluster_rule));
    if (h->is_complete)
        zone_map_set_complete(z->map);
    z->version = h->version;
    z->read_ts = txn_read_ts(t);
    z->changes += is_news;
    if (is_news)
        zones_tell(z);
    return STATUS_OK;
}

typedef status work_fn(struct zones *z, struct txn *t, const void *arg);

static status transact(struct zones *z, work_fn *fn, const void *arg)
{
    for (int attempt = 1;; attempt++) {
        struct txn *t;
        status      st;

        TRY_RETURN(txn_begin(z->txns, NULL, &t));
        st = fn(z, t, arg);
        if (st_ok(st))
            st = txn_commit(t);
        txn_free(t);
        if ((status_code(st) != ST_SERIALIZATION && status_code(st) != ST_DEADLOCK &&
             status_code(st) != ST_OUTCOME_UNKNOWN) ||
            attempt == ATTEMPTS_MAX)
            return st;
        st_clear(st);
    }
}

/* Any refresh that began after this call satisfies it too. */
status zones_refresh(struct zones *z)
{
    uint64_t asked = z->begun;
    status   st = STATUS_OK;

    TRY_RETURN(env_mutex_lock(z->env, &z->reading, 0));
    if (z->ended <= asked) {
        z->begun++;
        st = transact(z, read_in, NULL);
        z->ended = st_ok(st) ? z->begun : z->ended;
    }
    env_mutex_unlock(z->env, &z->reading);
    return st;
}

/* ---- writing ---- */

static status lock_head(struct txn *t, struct arena *a, Cluster__ZoneHead **out)
{
    struct txn_stored stored = {0};

    TRY_RETURN(txn_lock_read(t, subspace(SYSTEM_HEAD), LOCK_UPDATE, LOCK_WAIT, a, &stored));
    return decode_head(a, stored.found ? stored.value : SLICE_EMPTY, out);
}

static status write_rows(struct txn *t, struct arena *a, Cluster__ZoneHead *h,
                         const struct storage_zones *rows, size_t count)
{
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(a), NULL);
    uint64_t                   *changed = ARENA_ARRAY(a, uint64_t, h->n_changed + count);
    size_t                      all = 0;

    for (; all < h->n_changed; all++)
        changed[all] = h->changed[all];
    for (size_t i = 0; i < count; i++, arena_reset(scratch)) {
        changed[all++] = rows[i].storage_id;
        TRY_RETURN(txn_write_covered(t, row_key(scratch, rows[i].storage_id),
                                     encode_row(scratch, &rows[i])));
    }
    h->version += count;
    h->n_changed = MIN(all, (size_t)CHANGED_MAX);
    h->changed = changed + all - h->n_changed;
    return txn_overwrite(t, subspace(SYSTEM_HEAD), message_pack(&h->base, a));
}

static void wake(void *zones, UNUSED slice data)
{
    struct zones *z = zones;

    z->is_behind = true;
    env_signal(z->env, &z->wake);
}

static void on_txn_event(void *arg, enum txn_event event, UNUSED txn_savepoint_id savepoint)
{
    struct zones *z = arg;

    if (event != TXN_EVENT_COMMITTED)
        return;
    wake(z, SLICE_EMPTY);
    if (z->primary != NULL)
        env_notify(z->primary->env, wake, z->primary, SLICE_EMPTY);
}

status zones_write(struct txn *t, const struct storage_zones *rows, size_t count, bool completes)
{
    struct zones               *z = zones_of(txn_system_of(t));
    SCOPED(arena) struct arena *a = arena_new(env_heap(z->env), NULL);
    Cluster__ZoneHead          *h;

    TRY_RETURN(txn_add_hook(t, on_txn_event, z));
    txn_keep_locks(t);
    TRY_RETURN(lock_head(t, a, &h));
    h->is_complete |= completes;
    return write_rows(t, a, h, rows, count);
}

struct ahead {
    const struct storage_zones *rows;
    size_t                      count;
    slice                       from;
};

static status write_ahead_in(struct zones *z, struct txn *t, const void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(z->env), NULL);
    const struct ahead         *x = arg;
    struct storage_zones       *rows = ARENA_ARRAY(a, struct storage_zones, x->count);
    Cluster__ZoneHead          *h;

    TRY_RETURN(lock_head(t, a, &h));
    for (size_t i = 0; i < x->count; i++) {
        uint64_t id = x->rows[i].storage_id;
        slice    value = SLICE_EMPTY;

        if (x->from.size > 0)
            TRY_RETURN(txn_get(t, row_key(a, id), a, &value, &(bool){false}));
        TRY_RETURN(decode_row(a, id, value, &rows[i]));
        if (rows[i].part_count == 0)
            rows[i] = storage_zones_make(a, id, "");
        storage_zones_take(a, &rows[i], x->from, &x->rows[i]);
        rows[i].ahead_us = env_wall_us(z->env);
    }
    return write_rows(t, a, h, rows, x->count);
}

status zones_write_ahead(struct zones *z, const struct storage_zones *rows, size_t count,
                         slice from)
{
    TRY_RETURN(transact(z, write_ahead_in, &(struct ahead){rows, count, from}));
    return zones_refresh(z);
}

/* ---- the copy ---- */

struct zones *zones_of(const struct txn_system *txns)
{
    return txn_system_zones(txns);
}

struct zone_map *zones_map(const struct zones *z)
{
    return z->map;
}

struct cluster *zones_cluster(const struct zones *z)
{
    return z->cluster;
}

slice zones_region_of_node(struct zones *z, uint64_t node_id)
{
    enum { KEPT_US = 100 * 1000 };
    struct cluster_node n;

    if (on_worker() && z->region.node_id == node_id && env_mono_us(z->env) < z->region.until_us)
        return z->region.name;
    if (!cluster_node(z->cluster, node_id, &n))
        return SLICE_EMPTY;
    z->region.node_id = node_id;
    z->region.until_us = env_deadline(z->env, KEPT_US);
    return z->region.name = locality_value(n.locality, "region");
}

static struct zone_rule whole_rule(struct arena *a, const char *cluster_rule, const char *text)
{
    struct zone_rule rule, narrower;

    st_clear(zone_rule_parse(a, cluster_rule, &rule));
    st_clear(zone_rule_parse(a, text, &narrower));
    zone_rule_override(&rule, &narrower);
    return rule;
}

const char *zones_whole_rule(const struct zones *z, struct arena *a, const char *rule)
{
    struct zone_rule whole = whole_rule(a, zone_map_cluster(z->map), rule);

    return zone_rule_print(a, &whole);
}

bool zones_have_node_for(const struct zones *z, const struct zone_rule *rule)
{
    struct cluster_node n;

    for (uint64_t id = 0; cluster_next_node(z->cluster, id, &n); id = n.id)
        if (n.state < NODE_LOST && locality_is_allowed(n.locality, rule))
            return true;
    return false;
}

bool zones_allow_here(const struct zones *z, slice start, slice end)
{
    size_t                  count;
    const struct zone_span *spans = zone_map_spans(z->map, start, end, &count);
    struct cluster_node     self;

    if (z->cluster == NULL)
        return true;
    if (!cluster_node(z->cluster, cluster_self(z->cluster), &self))
        return false;
    for (const struct zone_span *s = spans; s < spans + count; s++)
        if (s->rule != NULL && !locality_is_allowed(self.locality, s->rule))
            return false;
    return true;
}

status zones_check_rule(const struct zones *z, const char *rule)
{
    return zones_check_rule_under(z, zone_map_cluster(z->map), rule);
}

status zones_check_rule_under(const struct zones *z, const char *cluster_rule, const char *rule)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(z->env), NULL);
    struct zone_rule            whole = whole_rule(a, cluster_rule, rule);
    struct zone_rule            musts = {.require = whole.require, .forbid = whole.forbid};

    if (zones_have_node_for(z, &whole))
        return STATUS_OK;
    return status_hint(status_new(ST_INVALID_PARAMETER_VALUE, "no node is allowed by \"%s\"",
                                  zone_rule_print(a, &musts)),
                       "\"linera-admin node list\" shows the localities.");
}

void zones_listen(struct zones *z, zones_listener_fn *fn, void *ctx)
{
    size_t i = 0;

    while (i < ZONE_LISTENERS_MAX && z->listeners[i].fn != NULL)
        i++;
    ASSERT(i < ZONE_LISTENERS_MAX);
    z->listeners[i].fn = fn;
    z->listeners[i].ctx = ctx;
}

void zones_unlisten(struct zones *z, const void *ctx)
{
    for (size_t i = 0; i < ZONE_LISTENERS_MAX; i++)
        if (z->listeners[i].ctx == ctx)
            z->listeners[i].fn = NULL;
}

void zones_tell(const struct zones *z)
{
    for (size_t i = 0; i < ZONE_LISTENERS_MAX; i++)
        if (z->listeners[i].fn != NULL)
            z->listeners[i].fn(z->listeners[i].ctx);
}

static void refresh_if_changed(struct zones *z)
{
    if (kv_watch_take(z->watch) || z->is_behind || z->read_ts == 0 ||
        strcmp(cluster_setting_text(z->cluster, ZONE_SETTING), zone_map_cluster(z->map)) != 0) {
        z->is_behind = false;
        kv_watch_note_read(z->watch, zones_refresh(z));
    }
}

static status sync_with_primary(struct zones *z)
{
    uint64_t changes = z->primary->changes;

    if (z->read_ts != 0 && changes == z->followed && !z->is_behind)
        return STATUS_OK;
    z->is_behind = false;
    TRY_RETURN(zones_refresh(z));
    z->followed = changes;
    return STATUS_OK;
}

status zones_sync_worker(struct zones *z)
{
    return z != NULL && z->primary != NULL ? sync_with_primary(z) : STATUS_OK;
}

static void zones_main(struct env *env, void *arg)
{
    struct zones *z = arg;

    env_begin_request(env, 0, REQUEST_LOW);
    while (!z->is_stopping) {
        /* Without a quorum, the only option is to retry. */
        if (z->primary != NULL) {
            st_clear(sync_with_primary(z));
        } else {
            refresh_if_changed(z);
            (void)zones_have_new_failure(z); /* so that the end of a failure is seen too */
        }
        if (!z->is_stopping)
            st_clear(env_wait(env, &z->wake, env_deadline(env, LOOK_US)));
    }
}

static void on_cluster_change(void *ctx, uint64_t node_id, const char *setting)
{
    struct zones *z = ctx;

    if (node_id == 0 && strcmp(setting, ZONE_SETTING) == 0)
        env_signal(z->env, &z->wake);
}

static status open_copy(struct env *env, struct txn_system *txns, struct cluster *cluster,
                        struct zones *primary, struct zones **out)
{
    struct zones  *z = heap_must_alloc(env_heap(env), 1, sizeof *z);
    struct kv_span head = {subspace(SYSTEM_HEAD), subspace(SYSTEM_ROW)};
    status         st;

    *z = (struct zones){.env = env,
                        .txns = txns,
                        .cluster = cluster,
                        .primary = primary,
                        .map = zone_map_new(env_heap(env))};
    env_mutex_init(&z->reading);
    env_cond_init(&z->wake);
    txn_system_set_zones(txns, z);
    if (primary == NULL)
        cluster_on_change(cluster, on_cluster_change, z);
    st = primary == NULL ? kv_watch_start(txn_system_kv(txns), head, &z->wake, &z->watch)
                         : STATUS_OK;
    if (st_ok(st))
        st = env_spawn(env, "zone rules", zones_main, z, &z->fiber);
    if (st_ok(st))
        *out = z;
    else
        zones_close(z);
    return st;
}

status zones_open(struct env *env, struct txn_system *txns, struct cluster *cluster,
                  struct zones **out)
{
    return open_copy(env, txns, cluster, NULL, out);
}

status zones_open_for_worker(struct env *env, struct txn_system *txns, struct zones *primary,
                             struct zones **out)
{
    TRY_RETURN(open_copy(env, txns, primary->cluster, primary, out));
    st_clear(sync_with_primary(*out)); /* its fiber tries again */
    return STATUS_OK;
}

void zones_close(struct zones *z)
{
    if (z == NULL)
        return;
    z->is_stopping = true;
    fiber_stop(z->fiber);
    kv_watch_stop(z->watch);
    if (z->primary == NULL)
        cluster_off_change(z->cluster, z);
    txn_system_set_zones(z->txns, NULL);
    zone_map_free(z->map);
    env_cond_deinit(&z->wake);
    env_mutex_deinit(&z->reading);
    heap_free(z);
}
