/* The records of schedules and of restore tests (docs/reference/formats.md):
 *
 *     04 56 name   Schedule
 *     04 57 URL    Proof
 *
 * Updates are optimistic: a node works on a copy of a record, and writes it only if the stored
 * revision is unchanged. */
#include "backup/schedule_internal.h"

#include "backup/capture.h"
#include "base/ascii.h"
#include "cluster/membership.h"
#include "retention/erasure.h"
#include "retention/history.h"
#include "rpc/message.h"

#define SECOND_US UINT64_C(1000000)
#define HOUR_US   (3600 * SECOND_US)
#define DAY_US    (24 * HOUR_US)

enum { NAME_SIZE_MAX = 63, SCHEDULES_MAX = 100, PERIOD_DAYS_MAX = 366, ATTEMPTS_MAX = 20 };

static slice key_of(struct arena *a, slice subspace, const char *name)
{
    return slice_cstr(arena_printf(a, "%.*s%s", SLICE_FMT(subspace), name));
}

/* ---- plans ---- */

struct retention schedule_retention(const schedule_plan *p)
{
    return (struct retention){p->keep_last,    p->keep_hourly, p->keep_daily,    p->keep_weekly,
                              p->keep_monthly, p->keep_yearly, p->keep_within_us};
}

bool retention_is_empty(const struct retention *k)
{
    return (k->last | k->hourly | k->daily | k->weekly | k->monthly | k->yearly | k->within_us) ==
           0;
}

static bool is_valid_name(const char *name)
{
    size_t size = 0;

    while (ascii_is_letter(name[size]) || ascii_is_digit(name[size]) || name[size] == '_' ||
           (name[size] == '-' && size > 0))
        size++;
    return size > 0 && size <= NAME_SIZE_MAX && name[size] == '\0';
}

static status check_plan(const schedule_plan *p)
{
    const char *fault = NULL;

    if (!is_valid_name(p->name))
        fault = "the name of a schedule has up to 63 letters, digits, _ and -";
    else if (p->every_us < SECOND_US ||
             MAX(p->every_us, p->full_every_us) > PERIOD_DAYS_MAX * DAY_US)
        fault = "the periods of a schedule must be between 1s and 366d";
    else if (p->full_every_us % p->every_us != 0)
        fault = "the period of full backups must be a multiple of the period of all backups";
    else if (p->at_us >= DAY_US)
        fault = "the time of day of a schedule must be before 24:00";
    else if (p->public_key.len != 0 && p->public_key.len != BACKUP_KEY_SIZE)
        fault = "the public key of a schedule must have 32 bytes";
    return fault != NULL ? status_new(ST_INVALID_PARAMETER_VALUE, "%s", fault) : STATUS_OK;
}

/* When the period that contains `now_us` ends. 1969-12-29 was a Monday. */
static uint64_t end_of_period(const schedule_plan *p, uint64_t period_us, uint64_t now_us)
{
    return now_us + period_us - (now_us + 3 * DAY_US - p->at_us) % period_us;
}

/* The pin survives one missed run. A longer period would retain too much history, so its
 * incremental backups copy in full the tables whose retention window has passed. */
static uint64_t history_to_keep_us(const schedule_plan *p)
{
    if (p->full_every_us <= p->every_us || p->every_us > DAY_US)
        return 0;
    return MIN(2 * p->every_us, DAY_US) + HOUR_US;
}

/* ---- records ---- */

static status decode(struct arena *a, slice value, schedule_record **out)
{
    ProtobufCMessage *m;
    status            st;

    TRY_RETURN(message_from_row(&linera__backup__schedule__descriptor, value,
                                "the record of a schedule", a, &m));
    *out = (schedule_record *)m;
    st = (*out)->plan != NULL ? check_plan((*out)->plan) : STATUS_NO_DATA;
    if (st_ok(st))
        return STATUS_OK;
    st_clear(st);
    return status_new(ST_CORRUPT, "the record of a schedule is damaged");
}

/* NO_DATA: not found. */
static status lock_record(struct txn *t, struct arena *a, const char *name, schedule_record **out)
{
    struct txn_stored stored;

    TRY_RETURN(
        txn_lock_read(t, key_of(a, SCHEDULES_START, name), LOCK_UPDATE, LOCK_WAIT, a, &stored));
    return stored.found ? decode(a, stored.value, out) : STATUS_NO_DATA;
}

static status write_record(struct txn *t, struct arena *a, const schedule_record *s)
{
    return txn_overwrite(t, key_of(a, SCHEDULES_START, s->plan->name), message_pack(&s->base, a));
}

struct work {
    struct backups        *b;
    struct arena          *a;
    const char            *name; /* of a schedule, or the URL of a proof */
    const schedule_record *changed;
    schedule_record       *record, **records;
    size_t                 count;
    enum schedule_command  command;
    hlc_ts                 ts;
};

static status transact(status (*fn)(struct txn *, struct work *), struct work *w)
{
    for (int attempt = 1;; attempt++) {
        struct txn *t;
        status      st;

        TRY_RETURN(txn_begin(w->b->txns, NULL, &t));
        st = fn(t, w);
        if (st_ok(st))
            st = txn_commit(t);
        txn_free(t);
        if (status_code(st) != ST_SERIALIZATION || attempt == ATTEMPTS_MAX)
            return st;
        st_clear(st);
    }
}

static status take_record(void *arg, UNUSED slice key, slice value)
{
    struct work      *w = arg;
    schedule_record **records = ARENA_ARRAY(w->a, schedule_record *, w->count + 1);

    for (size_t i = 0; i < w->count; i++)
        records[i] = w->records[i];
    w->records = records;
    return decode(w->a, value, &records[w->count++]);
}

static status list(struct txn *t, struct work *w)
{
    w->count = 0;
    return capture_scan(t, (struct kv_span){SCHEDULES_START, SCHEDULES_END}, take_record, w);
}

status schedule_list(struct backups *b, struct arena *a, schedule_record ***out, size_t *count)
{
    struct work w = {.b = b, .a = a};

    TRY_RETURN(transact(list, &w));
    *out = w.records;
    *count = w.count;
    return STATUS_OK;
}

static status write_revised(struct txn *t, struct work *w, schedule_record s)
{
    env_random(w->b->env, &s.revision, sizeof s.revision);
    return write_record(t, w->a, &s);
}

static status update(struct txn *t, struct work *w)
{
    schedule_record *stored;

    TRY_RETURN(lock_record(t, w->a, w->changed->plan->name, &stored));
    if (stored->revision != w->changed->revision)
        return STATUS_NO_DATA;
    return write_revised(t, w, *w->changed);
}

status schedule_update(struct backups *b, const schedule_record *s)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);

    return transact(update, &(struct work){.b = b, .a = a, .changed = s});
}

const char *schedule_pin_name(struct arena *a, const char *name)
{
    return arena_printf(a, ERASURE_WEAK_PIN "backup of schedule %s", name);
}

static status find(struct txn *t, struct work *w)
{
    return lock_record(t, w->a, w->name, &w->record);
}

status schedule_unpin_if_removed(struct backups *b, const char *name)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    status                      st = transact(find, &(struct work){.b = b, .a = a, .name = name});

    return st == STATUS_NO_DATA ? history_unpin(b->txns, schedule_pin_name(a, name)) : st;
}

static status carry_out(struct txn *t, struct work *w)
{
    status           st = lock_record(t, w->a, w->name, &w->record);
    schedule_record *s = w->record;

    if (st == STATUS_NO_DATA)
        return status_hint(
            status_new(ST_UNDEFINED_OBJECT, "schedule \"%.100s\" does not exist", w->name),
            "See \"linera-admin backup schedule list\".");
    TRY_RETURN(st);
    if (w->command == SCHEDULE_REMOVE)
        return txn_overwrite(t, key_of(w->a, SCHEDULES_START, w->name), SLICE_EMPTY);
    s->is_paused = w->command == SCHEDULE_PAUSE;
    if (!s->is_paused && s->node == 0)
        s->node = cluster_self(w->b->cluster);
    if (!s->is_paused && (s->failures > 0 || s->next_us < env_wall_us(w->b->env)))
        s->next_us = env_wall_us(w->b->env);
    return write_revised(t, w, *s);
}

status schedule_send_command(struct backups *b, const char *name, enum schedule_command command,
                             struct arena *a, schedule_record **out)
{
    struct work w = {.b = b, .a = a, .name = name, .command = command};

    TRY_RETURN(transact(carry_out, &w));
    if (command == SCHEDULE_REMOVE) /* the schedule is gone, and a leftover pin expires */
        st_clear(schedule_unpin_if_removed(b, name));
    scheduler_wake(b->scheduler);
    *out = w.record;
    return STATUS_OK;
}

status schedule_restore(struct txn *t, struct arena *a, slice value)
{
    schedule_record  paused;
    schedule_record *old, *present;
    status           st;

    TRY_RETURN(decode(a, value, &old));
    st = lock_record(t, a, old->plan->name, &present);
    if (st != STATUS_NO_DATA)
        return st;
    linera__backup__schedule__init(&paused);
    paused.plan = old->plan;
    paused.is_paused = true;
    return write_record(t, a, &paused);
}

/* ---- starting backups ---- */

/* Two schedules of one URL and scope would forget each other's backups. */
static status insert(struct txn *t, struct work *w)
{
    const schedule_plan *p = w->changed->plan;

    TRY_RETURN(list(t, w));
    for (size_t i = 0; i < w->count; i++) {
        const schedule_plan *other = w->records[i]->plan;

        if (strcmp(other->name, p->name) == 0)
            return status_hint(
                status_new(ST_DUPLICATE_OBJECT, "schedule \"%s\" already exists", p->name),
                "To change its options, remove it first; its backups stay.");
        if (strcmp(other->url, p->url) == 0 && strcmp(other->database, p->database) == 0 &&
            strcmp(other->table, p->table) == 0)
            return status_hint(status_new(ST_DUPLICATE_OBJECT,
                                          "schedule \"%s\" has the same URL and scope",
                                          other->name),
                               "Remove it, or choose another URL.");
    }
    if (w->count >= SCHEDULES_MAX)
        return status_new(ST_WRONG_STATE, "there are %zu schedules, maximum is %d", w->count,
                          SCHEDULES_MAX);
    return write_revised(t, w, *w->changed);
}

struct start {
    struct work      work;
    schedule_record *record;
    status (*write)(struct txn *, struct work *);
};

static status note_job(void *arg, struct txn *t, uint64_t job_id, uint64_t backup_id)
{
    struct start *s = arg;

    s->record->job = job_id;
    s->record->backup = backup_id;
    return s->write(t, &s->work);
}

static status start_backup(struct backups *b, struct arena *a, schedule_record *s,
                           status (*write)(struct txn *, struct work *))
{
    const schedule_plan  *p = s->plan;
    struct start          start = {{.b = b, .a = a, .changed = s}, s, write};
    struct backup_request request = {.url = p->url,
                                     .database = cstr_or_null(p->database),
                                     .table = cstr_or_null(p->table),
                                     .with_restricted = p->with_restricted,
                                     .keep_history_us = history_to_keep_us(p),
                                     .schedule = p->name,
                                     .with_job = note_job,
                                     .arg = &start};
    uint64_t              job_id, backup_id;

    s->started_us = env_wall_us(b->env);
    s->next_us = end_of_period(p, p->every_us, s->started_us);
    s->is_full = p->full_every_us == 0 || s->last_full_us == 0 ||
                 s->started_us >= end_of_period(p, p->full_every_us, s->last_full_us);
    request.is_incremental = !s->is_full;
    if (p->public_key.len > 0)
        memcpy(request.key.bytes, p->public_key.data, BACKUP_KEY_SIZE);
    return backup_start(b, &request, &job_id, &backup_id);
}

status schedule_start_backup(struct backups *b, const schedule_record *s)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    schedule_record             started = *s;

    return start_backup(b, a, &started, update);
}

static status check_location(struct backups *b, struct arena *a, schedule_plan *p)
{
    struct retention keep = schedule_retention(p);
    struct objstore *store;

    TRY_RETURN(backups_open_store(b, p->url, OBJSTORE_WRITER, &store));
    p->url = arena_strdup(a, objstore_url(store));
    objstore_close(store);
    if (retention_is_empty(&keep))
        return STATUS_OK;
    TRY_RETURN(status_wrap(backups_open_store(b, p->url, OBJSTORE_RETENTION, &store),
                           "rules of what to keep must remove backups"));
    objstore_close(store);
    return STATUS_OK;
}

status schedule_create(struct backups *b, const schedule_plan *plan, struct arena *a,
                       schedule_record **out)
{
    schedule_record *s = ARENA_NEW(a, schedule_record);

    TRY_RETURN(check_plan(plan));
    linera__backup__schedule__init(s);
    s->plan = ARENA_NEW(a, schedule_plan);
    *s->plan = *plan;
    s->node = cluster_self(b->cluster);
    TRY_RETURN(check_location(b, a, s->plan));
    TRY_RETURN(start_backup(b, a, s, insert));
    scheduler_wake(b->scheduler);
    *out = s;
    return STATUS_OK;
}

/* ---- proofs ---- */

static status take_proof(void *arg, UNUSED slice key, slice value)
{
    struct work                 *w = arg;
    const Linera__Backup__Proof *proof;
    ProtobufCMessage            *m;

    TRY_RETURN(message_from_row(&linera__backup__proof__descriptor, value, "the proof of a backup",
                                w->a, &m));
    proof = (Linera__Backup__Proof *)m;
    if (w->name == NULL || strcmp(w->name, proof->url) == 0)
        w->ts = MAX(w->ts, proof->ts);
    return STATUS_OK;
}

static status find_proof(struct txn *t, struct work *w)
{
    return capture_scan(t, (struct kv_span){PROOFS_START, PROOFS_END}, take_proof, w);
}

static status write_proof(struct txn *t, struct work *w)
{
    Linera__Backup__Proof proof;

    TRY_RETURN(find_proof(t, w));
    linera__backup__proof__init(&proof);
    proof.url = arena_strdup(w->a, w->name);
    proof.ts = w->ts;
    return txn_put(t, key_of(w->a, PROOFS_START, w->name), message_pack(&proof.base, w->a));
}

status proof_record(struct backups *b, const char *url, hlc_ts ts)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);

    TRY_RETURN(transact(write_proof, &(struct work){.b = b, .a = a, .name = url, .ts = ts}));
    scheduler_note_proof(b->scheduler, ts);
    return STATUS_OK;
}

status proof_find(struct backups *b, const char *url, hlc_ts *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    struct work                 w = {.b = b, .a = a, .name = url};

    TRY_RETURN(transact(find_proof, &w));
    *out = w.ts;
    return STATUS_OK;
}
