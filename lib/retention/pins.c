/* Pins, and this node's historical readers.
 *
 * A reader costs nothing while its timestamp is well inside the retention window. The retention
 * worker creates a pin for it only when a GC threshold is about to pass it, or another node is
 * short of disk space. The grace period of the thresholds leaves time for that. This node's own
 * disk pressure consults readers_oldest(). */
#include "base/budget.h"
#include "cluster/loss.h"
#include "retention/history_internal.h"

#include "env/store_thread.h"
#include "retention/pressure.h"

enum {
    LOOK_AHEAD_US = 10 * 1000 * 1000,
    READER_PIN_US = 60 * 1000 * 1000, /* how long a reader's pin outlives its node */
    READER_EVENTS_MAX = 8,            /* per round, because the event list is short */
};

/* ---- pins ---- */

static const struct pin *find_pin(const struct rules *r, const char *holder)
{
    for (const struct pin *p = r->pins; p < r->pins + r->pin_count; p++)
        if (strcmp(p->pin.holder, holder) == 0)
            return p;
    return NULL;
}

/* The holder's pin in the copy, if it protects the same data. */
static const struct pin *find_same(const struct rules *r, const struct history_pin *pin)
{
    const struct pin *p = find_pin(r, pin->holder);

    if (p == NULL || p->pin.ts != pin->ts || p->pin.storage_count != pin->storage_count)
        return NULL;
    for (size_t i = 0; i < pin->storage_count; i++)
        if (p->pin.storage_ids[i] != pin->storage_ids[i])
            return NULL;
    return p;
}

static status broken_pin_error(const struct history_pin *pin)
{
    return status_hint(
        budget_error(BUDGET_DISK, NULL,
                     "the history that %s has pinned is gone: a node ran low on space",
                     pin->holder),
        "Free up space on the node that \"linera-admin events\" names, and try again.");
}

/* Check that no store can have collected above the pin's timestamp under the rules before `ts`. */
static status check_storage(const struct rules *r, uint64_t storage_id,
                            const struct history_pin *pin, hlc_ts ts)
{
    if (rules_reached(r, storage_id, ts) <= pin->ts || rules_keep(r, storage_id, pin->ts, ts))
        return STATUS_OK;
    return retention_refusal(rules_oldest(r, storage_id, ts));
}

static status check_pin(const struct rules *r, const struct history_pin *pin, hlc_ts ts)
{
    if (rules_break_pin(r, pin))
        return broken_pin_error(pin);
    for (size_t i = 0; i < pin->storage_count; i++) {
        for (size_t k = 0; pin->storage_ids[i] == HISTORY_ALL_TABLES && k < r->count; k++)
            TRY_RETURN(check_storage(r, r->sorted[k]->id, pin, ts));
        TRY_RETURN(check_storage(r, pin->storage_ids[i], pin, ts));
    }
    return check_storage(r, HISTORY_CATALOG, pin, ts);
}

static status put_pin(struct history_node *h, struct txn *t, const void *pin)
{
    const struct pin *p = pin;

    (void)h;
    return records_put_pin(t, &p->pin, p->written);
}

static status remove_pin(struct history_node *h, struct txn *t, const void *holder)
{
    (void)h;
    return records_remove_pin(t, holder, 0);
}

/* Stores know a pin only from its commit on, which may have been too late. A second write records
 * for others that it was in time. */
static status validate_pin(struct history_node *h, const struct history_pin *pin, hlc_ts commit_ts)
{
    const struct pin *same = find_same(h->rules, pin);

    if (same != NULL && pin_is_validated(same))
        return same->pin.is_broken ? broken_pin_error(pin) : STATUS_OK;
    /* After a lost response, commit_ts is only an upper bound. */
    commit_ts = same != NULL ? same->written : commit_ts;
    TRY_RETURN(check_pin(h->rules, pin, commit_ts));
    return history_transact(h, put_pin, &(struct pin){.pin = *pin, .written = commit_ts}, NULL);
}

static status write_pin(struct history_node *h, const struct history_pin *pin)
{
    hlc_ts commit_ts;
    status st;

    TRY_RETURN(history_refresh(h->o.txns));
    TRY_RETURN(check_pin(h->rules, pin, history_now(h)));
    TRY_RETURN(history_transact(h, put_pin, &(struct pin){.pin = *pin}, &commit_ts));
    st = validate_pin(h, pin, commit_ts);
    if (status_code(st) == ST_INVALID_PARAMETER_VALUE || status_code(st) == ST_DISK_FULL)
        st_clear(history_transact(h, remove_pin, pin->holder, NULL));
    return st;
}

static bool lasts(const struct history_node *h, uint64_t until_us, uint64_t wanted_us)
{
    uint64_t now_us = hlc_wall_us(history_now(h));

    return until_us > now_us && wanted_us >= until_us && wanted_us - until_us <= until_us - now_us;
}

status history_pin(struct txn_system *s, const struct history_pin *pin)
{
    struct history_node *h = txn_system_history(s);
    const struct pin    *same;

    if (h == NULL)
        return STATUS_OK;
    same = find_same(h->rules, pin);
    if (same != NULL && same->pin.is_broken)
        return broken_pin_error(pin);
    if (same != NULL && pin_is_validated(same) && lasts(h, same->pin.until_us, pin->until_us))
        return STATUS_OK;
    return write_pin(h, pin);
}

status history_unpin(struct txn_system *s, const char *holder)
{
    struct history_node *h = txn_system_history(s);

    return h != NULL ? history_transact(h, remove_pin, holder, NULL) : STATUS_OK;
}

static uint64_t *copy_ids(struct arena *a, const uint64_t *ids, size_t count)
{
    uint64_t *copy = ARENA_ARRAY(a, uint64_t, count);

    for (size_t i = 0; i < count; i++)
        copy[i] = ids[i];
    return copy;
}

/* Its consumer may have received commits that a recovery has discarded. */
static bool is_of_diverged_slot(const struct history_node *h, const struct history_pin *pin)
{
    return cluster_has_lost_since(h->o.txns, hlc_wall_us(pin->ts)) &&
           strncmp(pin->holder, HISTORY_SLOT_PIN, strlen(HISTORY_SLOT_PIN)) == 0;
}

struct history_pin *history_list_pins(struct txn_system *s, struct arena *a, size_t *count)
{
    const struct history_node *h = txn_system_history(s);
    /* An allocation in `a` may yield if it has an account. */
    struct arena              *own = arena_new(arena_heap(a), NULL);
    struct history_pin        *all =
        ARENA_ARRAY(own, struct history_pin, h != NULL ? h->rules->pin_count : 0);

    *count = 0;
    for (size_t i = 0; h != NULL && i < h->rules->pin_count; i++) {
        struct history_pin pin = h->rules->pins[i].pin;

        pin.is_broken |= is_of_diverged_slot(h, &pin);
        pin.holder = arena_strdup(own, pin.holder);
        pin.storage_ids = copy_ids(own, pin.storage_ids, pin.storage_count);
        if (pin.until_us > hlc_wall_us(history_now(h)))
            all[(*count)++] = pin;
    }
    arena_adopt(a, own);
    return all;
}

/* ---- readers ---- */

struct reader {
    struct history_node *history;
    uint64_t             txn_id;
    uint32_t             process_id;
    hlc_ts               ts;
    struct umap          storages; /* a set */
    bool                 has_pin;  /* possibly; then only the retention worker frees the reader */
    size_t               pinned_count; /* of the storages */
    uint64_t             pinned_until_us;
    bool                 is_of_present;
    bool                 is_long;   /* the retention worker has seen it before */
    bool                 is_broken; /* and an event has reported that */
    bool                 has_ended;
};

static bool has_lost_history(const struct reader *r)
{
    size_t   pos = 0;
    uint64_t id;
    void    *value;

    while (umap_next(&r->storages, &pos, &id, &value))
        if (rules_have_lost(r->history->rules, id, r->ts))
            return true;
    return false;
}

static void add_loss_event(const struct reader *r)
{
    struct cluster *c = r->history->o.cluster;

    events_add(cluster_events(c), EVENT_HISTORY_SHRUNK, cluster_self(c), 0,
               "a node is low on space: the history that session %u reads in transaction %llu was "
               "discarded",
               r->process_id, (unsigned long long)r->txn_id);
}

STORE_THREAD_CALL_SYNC_VOID(add_loss_event, (const struct reader *, r));

/* A reader without a pin is known only to its own node. */
static void report_loss(struct reader *r)
{
    struct history_node *h = r->history;

    if (r->is_broken || !has_lost_history(r))
        return;
    r->is_broken = true;
    if (h->reader_events++ < READER_EVENTS_MAX)
        VIA_STORE_THREAD(add_loss_event)(r);
}

static void reader_free(struct reader *r)
{
    umap_remove(&r->history->readers, r->txn_id);
    umap_deinit(&r->storages);
    heap_free(r);
}

static void on_event(void *reader, enum txn_event event, txn_savepoint_id savepoint)
{
    struct reader *r = reader;

    (void)savepoint;
    report_loss(r);
    r->has_ended = event != TXN_EVENT_ROLLED_BACK_TO;
    if (r->has_ended && !r->has_pin)
        reader_free(r);
}

static status reader_new(struct history_node *h, struct txn *t, struct reader **out)
{
    struct reader *r = heap_must_alloc(env_heap(h->env), 1, sizeof *r);
    status         st;

    *r = (struct reader){
        .history = h, .txn_id = txn_id(t), .process_id = txn_process_id(t), .ts = txn_as_of(t)};
    umap_init(&r->storages, env_heap(h->env));
    txn_keep_locks(t);
    st = txn_add_hook(t, on_event, r);
    if (!st_ok(st)) {
        reader_free(r);
        return st;
    }
    umap_put(&h->readers, r->txn_id, r);
    txn_ignore_for_gc(t);
    *out = r;
    return STATUS_OK;
}

status history_protect(struct txn *t, uint64_t storage_id)
{
    struct history_node *h = txn_system_history(txn_system_of(t));
    struct reader       *r = h != NULL ? umap_get(&h->readers, txn_id(t)) : NULL;

    ASSERT(txn_as_of(t) != 0);
    if (h == NULL)
        return STATUS_OK;
    if (r != NULL && (storage_id == HISTORY_CATALOG || umap_has(&r->storages, storage_id))) {
        /* The reader's versions stay, but truncated history must not be read again. */
        hlc_ts ended = rules_bound(h->rules, storage_id, BOUND_END);

        if (r->ts < rules_bound(h->rules, storage_id, BOUND_PRESSURE))
            return history_check(h->o.txns, storage_id, r->ts); /* its protection is broken */
        return r->ts >= ended ? STATUS_OK : retention_refusal(ended);
    }
    if (r == NULL || !r->is_of_present || r->ts < rules_bound(h->rules, storage_id, BOUND_END))
        TRY_RETURN(history_check(h->o.txns, storage_id, txn_as_of(t)));
    if (r == NULL)
        TRY_RETURN(reader_new(h, t, &r));
    umap_put(&r->storages, storage_id, r);
    return STATUS_OK;
}

status history_protect_present(struct txn *t)
{
    struct history_node *h = txn_system_history(txn_system_of(t));
    struct reader       *r;

    if (h == NULL)
        return STATUS_OK;
    TRY_RETURN(reader_new(h, t, &r));
    r->is_of_present = true;
    umap_put(&r->storages, HISTORY_CATALOG, r);
    return STATUS_OK;
}

struct read {
    uint64_t storage_id;
    hlc_ts   ts;
};

static void receive_reads(void *primary, slice reads)
{
    struct history_node *h = primary;

    buf_append_slice(&h->workers_reads, reads);
    h->answers_due -= h->answers_due > 0; /* the response may be late */
    env_signal(h->env, &h->answered);
}

static void send_reads(void *subscriber, UNUSED slice data)
{
    struct history_node   *h = CONTAINER_OF(subscriber, struct history_node, subscriber);
    SCOPED(buf) struct buf reads = {.heap = env_heap(h->env)};
    uint64_t               id;
    void                  *value;

    for (size_t pos = 0; umap_next(&h->readers, &pos, &id, &value);) {
        const struct reader *r = value;
        struct read          x = {HISTORY_CATALOG, r->ts};

        if (r->has_ended || has_lost_history(r))
            continue;
        buf_append(&reads, &x, sizeof x);
        for (size_t at = 0; umap_next(&r->storages, &at, &x.storage_id, &value);)
            buf_append(&reads, &x, sizeof x);
    }
    env_notify(h->primary->env, receive_reads, h->primary, buf_slice(&reads));
}

void readers_collect(struct history_node *h)
{
    uint64_t deadline_us = env_deadline(h->env, HISTORY_TICK_US);
    status   st = STATUS_OK;

    buf_reset(&h->workers_reads);
    h->answers_due = 0;
    LIST_FOR_EACH (it, &h->workers)
        h->answers_due++;
    subscribers_hint(&h->workers, send_reads, SLICE_EMPTY);
    while (h->answers_due > 0 && st_ok(st))
        st = env_wait(h->env, &h->answered, deadline_us);
    st_clear(st);
}

hlc_ts readers_oldest(const struct history_node *h, uint64_t storage_id)
{
    hlc_ts   oldest = HLC_TS_MAX;
    size_t   pos = 0;
    uint64_t id;
    void    *value;

    while (umap_next(&h->readers, &pos, &id, &value)) {
        const struct reader *r = value;

        if (r->ts < oldest && !r->has_ended &&
            (storage_id == HISTORY_CATALOG || umap_has(&r->storages, storage_id)) &&
            !has_lost_history(r))
            oldest = r->ts;
    }
    for (size_t at = 0; at < h->workers_reads.size; at += sizeof(struct read)) {
        struct read x;

        memcpy(&x, h->workers_reads.data + at, sizeof x);
        if (x.storage_id == storage_id)
            oldest = MIN(oldest, x.ts);
    }
    return oldest;
}

static bool needs_pin(const struct reader *r, bool is_threatened)
{
    const struct history_node *h = r->history;
    hlc_ts                     now = history_now(h);
    size_t                     pos = 0;
    uint64_t                   id;
    void                      *value;

    if (r->has_pin)
        return r->pinned_count < umap_count(&r->storages) ||
               r->pinned_until_us < hlc_wall_us(now) + READER_PIN_US / 2;
    if (is_threatened && r->is_long && !r->is_broken)
        return true;
    while (umap_next(&r->storages, &pos, &id, &value))
        if (rules_unpinned_threshold(h->rules, id, now + hlc_make(LOOK_AHEAD_US, 0)) > r->ts)
            return true;
    return false;
}

const char *history_reader_name(struct arena *a, uint32_t process_id, uint64_t txn_id)
{
    return arena_printf(a, "session %u, transaction %llu", process_id, (unsigned long long)txn_id);
}

static struct history_pin pin_of(const struct reader *r, struct arena *a)
{
    uint64_t *ids = ARENA_ARRAY(a, uint64_t, umap_count(&r->storages) + 1);
    size_t    pos = 0, count = 0;
    void     *value;

    while (umap_next(&r->storages, &pos, &ids[count], &value))
        count++;
    return (struct history_pin){.holder = history_reader_name(a, r->process_id, r->txn_id),
                                .ts = r->ts,
                                .storage_ids = ids,
                                .storage_count = count,
                                .until_us = hlc_wall_us(history_now(r->history)) + READER_PIN_US};
}

struct change {
    struct reader     *reader;
    struct history_pin pin;
    bool               removes;
};

/* The list ends with an entry without a reader. */
static status write_changes(struct history_node *h, struct txn *t, const void *changes)
{
    (void)h;
    for (const struct change *c = changes; c->reader != NULL; c++)
        TRY_RETURN(c->removes ? records_remove_pin(t, c->pin.holder, 0)
                              : records_put_pin(t, &c->pin, 0));
    return STATUS_OK;
}

/* Under disk pressure the store thread clears dropped storage without consulting the workers. */
static bool threatens_workers(const struct history_node *h)
{
    return pressure_is_out_of_space(h) || pressure_is_elsewhere(h);
}

STORE_THREAD_CALL_SYNC(bool, threatens_workers, (const struct history_node *, h));

status readers_keep(struct history_node *h)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(h->env), NULL);
    struct change *changes = ARENA_ARRAY(a, struct change, umap_count(&h->readers) + 1);
    size_t         pos = 0, count = 0;
    uint64_t       id;
    void          *value;
    bool           is_threatened = umap_count(&h->readers) > 0 &&
                         (h->primary != NULL ? threatens_workers_on_store_thread(h->primary)
                                             : pressure_is_elsewhere(h));

    h->reader_events = 0;
    while (umap_next(&h->readers, &pos, &id, &value)) {
        struct reader *r = value;
        bool           is_due;

        if (!r->has_ended)
            report_loss(r);
        is_due = r->has_ended || needs_pin(r, is_threatened);
        r->is_long = true;
        if (!is_due)
            continue;
        r->has_pin = true;
        changes[count++] = (struct change){r, pin_of(r, a), r->has_ended};
    }
    if (count > 0)
        TRY_RETURN(history_transact(h, write_changes, changes, NULL));
    for (const struct change *c = changes; c->reader != NULL; c++) {
        c->reader->pinned_count = c->pin.storage_count;
        c->reader->pinned_until_us = c->pin.until_us;
        if (c->removes)
            reader_free(c->reader);
    }
    return STATUS_OK;
}

void readers_free(struct history_node *h)
{
    size_t   pos = 0;
    uint64_t id;
    void    *value;

    while (umap_next(&h->readers, &pos, &id, &value)) {
        ASSERT(((struct reader *)value)->has_ended);
        reader_free(value);
    }
    umap_deinit(&h->readers);
}
