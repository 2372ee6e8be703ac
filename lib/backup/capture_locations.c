/* The cluster's record of each backup location (URL and scope), and the metrics derived from it. */
#include "backup/capture.h"

#include "base/codec.h"
#include "cluster/membership.h"
#include "env/request.h"
#include "kv/watch.h"
#include "range/keys.h"

enum {
    SILENCE_US =
        30 * 1000 * 1000, /* lag beyond its interval at which an archive counts as stalled */
    GAUGE_US = 2 * 1000 * 1000,
};

struct layer_header header_of(const struct backups *b, const header_record *h)
{
    return (struct layer_header){
        .id = h->id,
        .kind = (enum layer_kind)h->kind,
        .parent = h->parent,
        .from = h->from,
        .to = h->to,
        .cluster = get_u64be(cluster_id(b->cluster)),
        .scope = {h->database_oid, h->table_oid, h->database_oid != 0 ? h->database : NULL,
                  h->table_oid != 0 ? h->table : NULL,
                  h->table_oid != 0 && h->schema[0] != '\0' ? h->schema : NULL},
        .base = h->base_id,
        .gap_from = h->gap_from,
        .key_id = h->key_id,
        .file_count = h->file_count,
        .stored_size = h->stored_size,
        .raw_size = h->raw_size};
}

/* ---- records ---- */

static slice key_of(struct arena *a, const char *url, const header_record *scope)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    key_append_system(&key);
    buf_put_u8(&key, SYSTEM_LOCATIONS);
    buf_append(&key, url, strlen(url) + 1);
    buf_put_ordered_u64(&key, scope != NULL ? scope->database_oid : 0);
    buf_put_ordered_u64(&key, scope != NULL ? scope->table_oid : 0);
    return arena_copy(a, buf_slice(&key));
}

/* `url` may be NULL. */
static status decode(slice value, const char *url, struct arena *a, location_record **out)
{
    ProtobufCMessage *m;

    TRY_RETURN(message_from_row(&linera__capture__location__descriptor, value,
                                "the record of a backup location", a, &m));
    *out = (location_record *)m;
    if (url != NULL)
        (*out)->url = arena_strdup(a, url);
    return STATUS_OK;
}

static status begin_reading(struct backups *b, struct txn **out)
{
    return txn_begin(
        b->txns, &(struct txn_options){.isolation = TXN_READ_COMMITTED, .read_only = true}, out);
}

status location_read(struct backups *b, const char *url, const header_record *scope,
                     struct arena *a, location_record **out)
{
    struct txn *t;
    slice       value = SLICE_EMPTY;
    bool        found;
    status      st;

    TRY_RETURN(begin_reading(b, &t));
    st = txn_get(t, key_of(a, url, scope), a, &value, &found);
    txn_free(t);
    TRY_RETURN(st);
    return decode(value, url, a, out);
}

status location_lock(struct txn *t, const char *url, const header_record *scope, struct arena *a,
                     location_record **out)
{
    struct txn_stored stored;

    TRY_RETURN(txn_lock_read(t, key_of(a, url, scope), LOCK_UPDATE, LOCK_WAIT, a, &stored));
    return decode(stored.found ? stored.value : SLICE_EMPTY, url, a, out);
}

status location_write(struct txn *t, const header_record *scope, const location_record *p,
                      struct arena *a)
{
    return txn_overwrite(t, key_of(a, p->url, scope), message_pack(&p->base, a));
}

struct listing {
    struct arena     *a;
    location_record **locations;
    size_t            count, capacity;
};

static status take_location(void *listing, slice key, slice value)
{
    struct listing *l = listing;

    (void)key;
    ARENA_GROW(l->a, l->locations, l->count, l->capacity);
    return decode(value, NULL, l->a, &l->locations[l->count++]);
}

status locations_read_all(struct txn *t, struct arena *a, location_record ***out, size_t *count)
{
    struct listing l = {.a = a};

    TRY_RETURN(capture_scan(t, capture_system_span(a, SYSTEM_LOCATIONS), take_location, &l));
    *out = l.locations;
    *count = l.count;
    return STATUS_OK;
}

status location_has_backup(struct backups *b, const location_record *p, struct objstore *store,
                           ProtobufCBinaryData key, bool *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    struct layer_header         found;
    status                      st;

    *out = false;
    if (p->last == NULL || !slice_eq(pb_slice(p->last_key), pb_slice(key)) ||
        precedes_recovery(b, p->last->to))
        return STATUS_OK;
    st = repository_find(b->env, store, p->last->id, a, &found);
    if (st_ok(st))
        st = repository_check_chain(b->env, store, p->last->id);
    *out = st_ok(st) && found.to == p->last->to && found.key_id == p->last->key_id;
    if (!is_lost_backup(st))
        return st;
    events_add(cluster_events(b->cluster), EVENT_PROBLEM, cluster_self(b->cluster), 0,
               "the last backup at %s cannot be continued, so a full one is made: %s", p->url,
               status_message(st));
    st_clear(st);
    return STATUS_OK;
}

static status drop_last(struct txn *t, const char *url, const header_record *last, struct arena *a)
{
    location_record *p;

    TRY_RETURN(location_lock(t, url, last, a, &p));
    if (p->last == NULL || p->last->id != last->id)
        return STATUS_OK;
    p->last = NULL;
    p->only_node = p->archived_to = 0;
    TRY_RETURN(location_write(t, last, p, a));
    return txn_commit(t);
}

status location_drop_last(struct backups *b, const location_record *p, struct arena *a)
{
    struct txn *t;
    status      st;

    TRY_RETURN(txn_begin(b->txns, &(struct txn_options){.isolation = TXN_READ_COMMITTED}, &t));
    st = drop_last(t, p->url, p->last, a);
    txn_free(t);
    return st;
}

/* ---- for operators ---- */

static uint64_t age_us(const struct backups *b, hlc_ts ts)
{
    uint64_t now_us = env_wall_us(b->env);

    return now_us - MIN(now_us, hlc_wall_us(ts));
}

/* Derived from the lag, because a job cannot record that it is paused, has no node, or cannot
 * commit. */
static const char *archive_error_of(const struct backups *b, const location_record *p,
                                    struct arena *a)
{
    uint64_t behind_us = p->chain != NULL ? age_us(b, p->chain->to) : 0;

    if (p->archive_job == 0)
        return NULL;
    if (p->archive_error[0] != '\0')
        return p->archive_error;
    if (behind_us <= p->archive_interval_us + SILENCE_US)
        return NULL;
    return arena_printf(a, "the archive is %llu seconds behind; see \"linera-admin job show %llu\"",
                        (unsigned long long)(behind_us / CAPTURE_SECOND_US),
                        (unsigned long long)p->archive_job);
}

static void set_gauges(struct backups *b, location_record *const *locations, size_t count)
{
    hlc_ts   newest = 0;
    uint64_t lag_us = 0;

    for (size_t i = 0; i < count; i++) {
        const location_record *p = locations[i];
        hlc_ts                 since =
            p->archived_to != 0 || p->chain == NULL ? p->archived_to : p->chain->run_from;

        if (p->last != NULL)
            newest = MAX(newest, p->last->to);
        if (p->archive_job != 0 && since != 0)
            lag_us = MAX(lag_us, age_us(b, since));
    }
    metric_set(&b->capture->metrics.age_us, newest != 0 ? (int64_t)age_us(b, newest) : 0);
    metric_set(&b->capture->metrics.lag_us, (int64_t)lag_us);
}

status locations_read(struct backups *b, struct arena *a, location_record ***out, size_t *count)
{
    struct txn *t;
    status      st;

    TRY_RETURN(begin_reading(b, &t));
    st = locations_read_all(t, a, out, count);
    txn_free(t);
    TRY_RETURN(st);
    b->capture->has_archive = false;
    for (size_t i = 0; i < *count; i++)
        b->capture->has_archive |= (*out)[i]->archive_job != 0;
    return STATUS_OK;
}

status backup_list_locations(struct backups *b, struct arena *a, struct backup_location **out,
                             size_t *count)
{
    location_record **locations;
    size_t            all;

    TRY_RETURN(locations_read(b, a, &locations, &all));
    set_gauges(b, locations, all);
    *out = ARENA_ARRAY(a, struct backup_location, all + 1);
    *count = 0;
    for (size_t i = 0; i < all; i++) {
        const location_record *p = locations[i];

        if (p->last == NULL && p->archive_job == 0)
            continue;
        (*out)[(*count)++] = (struct backup_location){
            .url = p->url,
            .last = p->last != NULL ? header_of(b, p->last) : (struct layer_header){0},
            .only_node = p->only_node,
            .archive_job = p->archive_job,
            .archive_interval_us = p->archive_interval_us,
            .archived_to = p->archived_to,
            .has_failed_step = p->archive_error[0] != '\0',
            .archive_error = archive_error_of(b, p, a),
            .gap_from = p->gap_from,
            .gap_to = p->gap_to};
    }
    return STATUS_OK;
}

status backup_note_forgotten(struct backups *b, const char *url,
                             const struct forget_decision *decisions, size_t count)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    location_record           **locations;
    size_t                      all;

    TRY_RETURN(locations_read(b, a, &locations, &all));
    for (size_t i = 0; i < all; i++) {
        const location_record *p = locations[i];

        if (p->last == NULL || strcmp(p->url, url) != 0)
            continue;
        for (const struct forget_decision *d = decisions; d < decisions + count; d++)
            if (!d->is_kept && d->backup.id == p->last->id)
                TRY_RETURN(location_drop_last(b, p, a));
    }
    return STATUS_OK;
}

/* Without a quorum, the ages keep growing from the last records that were read. */
static void gauges_main(struct env *env, void *backups)
{
    struct kv_watch  *watch = ((struct backups *)backups)->capture->watch;
    struct arena     *known = NULL;
    location_record **locations = NULL;
    size_t            count = 0;

    for (st_clear(env_sleep_us(env, GAUGE_US)); !env_cancelled(env);
         st_clear(env_sleep_us(env, GAUGE_US))) {
        if (kv_watch_take(watch)) {
            struct arena *a = arena_new(env_heap(env), NULL);
            status        st = locations_read(backups, a, &locations, &count);

            arena_free(st_ok(st) ? known : a);
            known = st_ok(st) ? a : known;
            kv_watch_note_read(watch, st);
        }
        set_gauges(backups, locations, count);
    }
    arena_free(known);
}

status locations_start_gauges(struct backups *b)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);

    TRY_RETURN(kv_watch_start(txn_system_kv(b->txns), capture_system_span(a, SYSTEM_LOCATIONS),
                              NULL, &b->capture->watch));
    return env_spawn_service(b->env, "backup-gauges", gauges_main, b, &b->capture->gauge_fiber);
}
