#include "sql/catalog/replication/slot.h"

#include <stdlib.h>

#include "base/budget.h"
#include "cluster/setting_read.h"
#include "cluster/settings.h"
#include "env/fiber_stop.h"
#include "kv/clocks.h"
#include "retention/history.h"
#include "sql/catalog/replication/records.h"
#include "sql/types/text/string.h"
#include "txn/historical.h"

enum {
    RENEW_US = 500 * 1000,
    LEASE_US = 3 * 1000 * 1000, /* plus the clock offset; more while commits are slow */
    LEASE_MAX_US = 30 * 1000 * 1000,
    RETRY_US = 50 * 1000,
    RELEASE_US = 1000 * 1000,             /* how long a cancelled holder waits for its last write */
    PIN_STEP_US = 10 * 1000 * 1000,       /* all nodes reload the pins when one moves */
    TEMPORARY_PIN_US = 120 * 1000 * 1000, /* how long a temporary slot's pin outlives its node */
};

struct slot_lease {
    struct env        *env;
    struct txn_system *txns;
    struct arena      *arena;
    slot_record        record;
    slot_holder        holder;
    uint64_t           duration_us;    /* of the next lease */
    uint64_t           valid_until_us; /* monotonic */
    hlc_ts             pinned;
    uint64_t           pin_due_us;
    bool               is_lost, is_taken;
    struct env_mutex   saving;
    struct env_cond    changed;
    struct fiber      *renewer;
    bool               is_ending, drops, has_ended;
    status             result; /* of the last write */
};

status slot_check_name(const char *name)
{
    if (name[0] == '\0')
        return status_new(ST_INVALID_NAME, "replication slot name \"\" is too short");
    if (strlen(name) > NAME_BYTES_MAX)
        return status_new(ST_NAME_TOO_LONG, "replication slot name \"%s\" is too long", name);
    if (name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0')
        return STATUS_OK;
    return status_hint(status_new(ST_INVALID_NAME,
                                  "replication slot name \"%s\" contains invalid character", name),
                       "Use only lower-case letters, digits and underscores.");
}

status slot_now(struct txn_system *s, hlc_ts *out)
{
    if (!kv_is_alone(txn_system_kv(s)))
        TRY_RETURN(kv_overtake_clocks(txn_system_kv(s), true));
    TRY_RETURN(hlc_now(txn_system_clock(s), out));
    *out = microsecond_end(*out);
    return hlc_update(txn_system_clock(s), *out + 1);
}

/* ---- records ---- */

static slice key_of(struct arena *a, const char *name)
{
    return replication_key(a, SYSTEM_SLOT, slice_cstr(name));
}

static bool is_active(struct env *env, const slot_record *r)
{
    return r->holder != NULL && r->holder->until_us > env_wall_us(env);
}

static bool exists(struct env *env, const slot_record *r)
{
    return r != NULL && (is_active(env, r) || (!r->is_temporary && r->confirmed_lsn != 0));
}

/* *out is NULL if there is no row. */
static status lock_record(struct txn *t, struct arena *a, const char *name, slot_record **out)
{
    struct txn_stored stored;
    ProtobufCMessage *m = NULL;

    TRY_RETURN(txn_lock_read(t, key_of(a, name), LOCK_UPDATE, LOCK_WAIT, a, &stored));
    if (stored.found)
        TRY_RETURN(message_from_row(&linera__replication__slot__descriptor, stored.value,
                                    "a replication slot", a, &m));
    *out = (slot_record *)m;
    return STATUS_OK;
}

struct listing {
    struct arena      *a;
    ProtobufCMessage **records;
    size_t             count;
};

static status list_records(struct txn *t, void *listing)
{
    struct listing *x = listing;

    return replication_scan(t, key_of(x->a, ""), &linera__replication__slot__descriptor, x->a,
                            &x->records, &x->count);
}

/* ---- pins ---- */

static const char *pin_name(struct arena *a, const slot_record *r)
{
    return arena_printf(a, HISTORY_SLOT_PIN "\"%s\"", r->name);
}

/* From the node's copy of the pins. */
static struct slot_info describe(struct env *env, struct txn_system *s, const slot_record *r)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct slot_info            info = {r, .holder = is_active(env, r) ? r->holder : NULL};
    const char                 *name = pin_name(a, r);
    size_t                      count;
    const struct history_pin   *pins = history_list_pins(s, a, &count);

    for (size_t i = 0; i < count; i++) {
        if (pins[i].is_broken || strcmp(pins[i].holder, name) != 0)
            continue;
        info.pinned = pins[i].ts;
        info.expires_us = pins[i].until_us;
    }
    return info;
}

static status read_max_age(struct txn *t, void *age_us)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const char                 *text;

    TRY_RETURN(cluster_setting_read(t, a, SLOT_AGE_SETTING, &text));
    *(uint64_t *)age_us = strtoull(text, NULL, 10) * 1000;
    return STATUS_OK;
}

static status pin(struct env *env, struct txn_system *s, const slot_record *r, hlc_ts ts,
                  uint64_t age_us)
{
    static const uint64_t       all = HISTORY_ALL_TABLES;
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct history_pin p = {pin_name(a, r), ts, &all, 1, .until_us = hlc_wall_us(ts) + age_us};

    if (r->is_temporary || r->confirmed_lsn == 0)
        p.until_us = MIN(p.until_us, env_wall_us(env) + TEMPORARY_PIN_US);
    return p.until_us > env_wall_us(env) ? history_pin(s, &p) : history_unpin(s, p.holder);
}

static status move_pin(struct slot_lease *l, hlc_ts ts)
{
    uint64_t age_us;

    TRY_RETURN(replication_transact(l->txns, read_max_age, &age_us));
    TRY_RETURN(pin(l->env, l->txns, &l->record, ts, age_us));
    l->pinned = ts;
    l->pin_due_us = env_deadline(l->env, MIN(age_us / 4, (uint64_t)PIN_STEP_US));
    return STATUS_OK;
}

static status look_at_pin(struct slot_lease *l)
{
    struct slot_info info = describe(l->env, l->txns, &l->record);

    if (info.expires_us == 0 && !l->is_lost) { /* the copy may be stale */
        TRY_RETURN(history_refresh(l->txns));
        info = describe(l->env, l->txns, &l->record);
    }
    l->is_lost |= info.expires_us == 0;
    l->pinned = info.pinned;
    if (info.expires_us < env_wall_us(l->env) + PIN_STEP_US)
        l->pin_due_us = 0;
    return STATUS_OK;
}

/* ---- the lease ---- */

static status taken_error(const struct slot_lease *l)
{
    return status_detail(status_new(ST_OBJECT_IN_USE,
                                    "replication slot \"%s\" was taken by another session",
                                    l->record.name),
                         "This node was out of contact with the cluster.");
}

static bool is_own(const struct slot_lease *l, const slot_record *r)
{
    return r != NULL && r->holder != NULL && r->holder->token == l->holder.token;
}

static status put_held(struct txn *t, struct arena *a, struct slot_lease *l)
{
    l->record.holder = &l->holder;
    l->holder.until_us =
        env_wall_us(l->env) + l->duration_us + 2 * hlc_max_offset_us(txn_system_clock(l->txns));
    return txn_overwrite(t, key_of(a, l->record.name), message_pack(&l->record.base, a));
}

static status write_renewal(struct txn *t, void *lease)
{
    struct slot_lease          *l = lease;
    SCOPED(arena) struct arena *a = arena_new(env_heap(l->env), NULL);
    slot_record                *stored;

    TRY_RETURN(lock_record(t, a, l->record.name, &stored));
    l->is_taken |= !is_own(l, stored);
    return l->is_taken ? taken_error(l) : put_held(t, a, l);
}

static status write_release(struct txn *t, void *lease)
{
    struct slot_lease          *l = lease;
    SCOPED(arena) struct arena *a = arena_new(env_heap(l->env), NULL);
    slot_record                *stored;

    TRY_RETURN(lock_record(t, a, l->record.name, &stored));
    if (!is_own(l, stored))
        return STATUS_OK;
    stored->holder = NULL;
    return txn_overwrite(t, key_of(a, stored->name),
                         l->drops ? SLICE_EMPTY : message_pack(&stored->base, a));
}

/* Commit a write that ends with put_held(). */
static status extend(struct slot_lease *l, status (*write)(struct txn *t, void *arg), void *arg)
{
    uint64_t began_us = env_mono_us(l->env);

    TRY_RETURN(replication_transact(l->txns, write, arg));
    l->valid_until_us = began_us + l->duration_us;
    l->duration_us = MIN(LEASE_US + 4 * (env_mono_us(l->env) - began_us), (uint64_t)LEASE_MAX_US);
    env_broadcast(l->env, &l->changed);
    return STATUS_OK;
}

static status save(struct slot_lease *l)
{
    hlc_ts stored = lsn_covers(l->record.resume_lsn);

    TRY_RETURN(extend(l, write_renewal, l));
    if (l->drops || l->record.confirmed_lsn == 0)
        return STATUS_OK;
    TRY_RETURN(look_at_pin(l));
    if (l->is_lost || (env_mono_us(l->env) < l->pin_due_us && !l->is_ending))
        return STATUS_OK;
    return move_pin(l, MAX(stored, l->pinned));
}

status slot_save(struct slot_lease *l)
{
    status st;

    TRY_RETURN(env_mutex_lock(l->env, &l->saving, 0));
    st = save(l);
    env_mutex_unlock(l->env, &l->saving);
    return st;
}

static status finish(struct slot_lease *l)
{
    TRY_RETURN(slot_save(l));
    if (l->drops)
        TRY_RETURN(history_unpin(l->txns, pin_name(l->arena, &l->record)));
    return replication_transact(l->txns, write_release, l);
}

static void renewer_main(struct env *env, void *lease)
{
    struct slot_lease *l = lease;

    while (!l->is_ending) {
        st_clear(env_wait(env, &l->changed, env_deadline(env, RENEW_US)));
        if (!l->is_ending && !l->is_taken)
            st_clear(slot_save(l));
    }
    l->result = finish(l);
    l->has_ended = true;
    env_broadcast(env, &l->changed);
}

static struct slot_lease *lease_new(const struct slot_request *r)
{
    struct arena      *a = arena_new(env_heap(r->env), NULL);
    struct slot_lease *l = ARENA_NEW(a, struct slot_lease);

    *l = (struct slot_lease){.env = r->env, .txns = r->txns, .arena = a, .duration_us = LEASE_US};
    linera__replication__slot__init(&l->record);
    linera__replication__holder__init(&l->holder);
    l->record.name = arena_strdup(a, r->name);
    l->holder.process_id = r->process_id;
    env_random(r->env, &l->holder.token, sizeof l->holder.token);
    env_mutex_init(&l->saving);
    env_cond_init(&l->changed);
    return l;
}

status slot_release(struct slot_lease *l, bool drops)
{
    status st = STATUS_OK;

    l->is_ending = true;
    l->drops = drops;
    env_broadcast(l->env, &l->changed);
    while (l->renewer != NULL && !l->has_ended && st_ok(st))
        st = env_wait(l->env, &l->changed, env_deadline(l->env, LEASE_MAX_US));
    if (!st_ok(st)) {
        bool     was_cancellable = env_set_cancellable(l->env, false);
        uint64_t deadline_us = env_deadline(l->env, RELEASE_US);

        while (!l->has_ended && env_mono_us(l->env) < deadline_us)
            st_clear(env_wait(l->env, &l->changed, deadline_us));
        (void)env_set_cancellable(l->env, was_cancellable);
        st_clear(st);
    }
    fiber_stop(l->renewer);
    st = l->result;
    env_cond_deinit(&l->changed);
    env_mutex_deinit(&l->saving);
    arena_free(l->arena);
    return st;
}

slot_record *slot_of(struct slot_lease *l)
{
    return &l->record;
}

char *slot_keep_text(struct slot_lease *l, const char *text)
{
    return arena_strdup(l->arena, text);
}

status slot_check(struct slot_lease *l)
{
    status st;

    while (!l->is_taken && env_mono_us(l->env) >= l->valid_until_us)
        TRY_RETURN(env_sleep_us(l->env, RETRY_US));
    if (l->is_taken)
        return taken_error(l);
    if (!l->is_lost)
        return STATUS_OK;
    st = status_new(ST_WRONG_STATE, "cannot read from logical replication slot \"%s\"",
                    l->record.name);
    st = status_detail(st, "This slot has been invalidated: it fell further behind than "
                           "the cluster setting " SLOT_AGE_SETTING
                           " allows, or a node ran low on disk space or was declared lost.");
    return status_hint(st, "Drop the slot, create a new one, and copy the tables again.");
}

void slot_confirm(struct slot_lease *l, uint64_t lsn)
{
    l->record.confirmed_lsn = MAX(l->record.confirmed_lsn, lsn);
    l->record.resume_lsn = MAX(l->record.resume_lsn, lsn);
}

/* ---- acquiring ---- */

struct acquisition {
    struct slot_lease *lease;
    uint64_t           other_until_us; /* 0: the lease is ours */
    uint32_t           other_process_id;
    unsigned           renewals; /* by other holders, during the wait */
};

static status write_acquisition(struct txn *t, void *acquisition)
{
    struct acquisition         *x = acquisition;
    struct slot_lease          *l = x->lease;
    SCOPED(arena) struct arena *a = arena_new(env_heap(l->env), NULL);
    slot_record                *stored;

    x->other_until_us = 0;
    TRY_RETURN(lock_record(t, a, l->record.name, &stored));
    if (stored != NULL && is_active(l->env, stored) && !is_own(l, stored)) {
        x->other_until_us = stored->holder->until_us;
        x->other_process_id = stored->holder->process_id;
        return STATUS_OK;
    }
    if (!exists(l->env, stored))
        return status_new(ST_UNDEFINED_OBJECT, "replication slot \"%s\" does not exist",
                          l->record.name);
    l->record = *stored;
    arena_adopt(l->arena, a);
    a = NULL;
    return put_held(t, l->arena, l);
}

static status acquire(struct slot_lease *l, bool waits)
{
    struct acquisition x = {.lease = l};

    for (uint64_t seen_us = 0;; seen_us = x.other_until_us) {
        TRY_RETURN(extend(l, write_acquisition, &x));
        if (x.other_until_us == 0)
            break;
        /* A holder's last write before it releases the slot is a renewal too. */
        if (seen_us != 0 && seen_us != x.other_until_us && ++x.renewals > 1 && !waits)
            return status_new(ST_OBJECT_IN_USE, "replication slot \"%s\" is active for PID %u",
                              l->record.name, x.other_process_id);
        TRY_RETURN(env_sleep_us(l->env, RETRY_US));
    }
    TRY_RETURN(env_spawn(l->env, "slot lease", renewer_main, l, &l->renewer));
    TRY_RETURN(history_refresh(l->txns));
    return look_at_pin(l);
}

status slot_acquire(const struct slot_request *r, struct slot_lease **out)
{
    struct slot_lease *l = lease_new(r);
    status             st = acquire(l, r->waits);

    if (st_ok(st))
        *out = l;
    else
        st_clear(slot_release(l, false));
    return st;
}

/* ---- creating ---- */

/* Also removes the rows of temporary slots whose nodes have failed. Their pins have expired. */
static status check_count(struct txn *t, void *lease)
{
    struct slot_lease *l = lease;
    struct listing     all = {.a = l->arena};
    size_t             count = 0;

    TRY_RETURN(list_records(t, &all));
    for (size_t i = 0; i < all.count; i++) {
        const slot_record *r = (slot_record *)all.records[i];

        if (exists(l->env, r))
            count++;
        else if (r->holder == NULL || r->holder->until_us + TEMPORARY_PIN_US < env_wall_us(l->env))
            TRY_RETURN(txn_delete(t, key_of(all.a, r->name)));
    }
    if (count <= SLOTS_MAX)
        return STATUS_OK;
    return status_hint(budget_error(BUDGET_SLOTS, NULL, "all replication slots are in use"),
                       "A cluster has at most %d slots. Drop one with pg_drop_replication_slot().",
                       SLOTS_MAX);
}

static status write_new(struct txn *t, void *lease)
{
    struct slot_lease *l = lease;
    slot_record       *stored;

    TRY_RETURN(lock_record(t, l->arena, l->record.name, &stored));
    if (exists(l->env, stored) && !is_own(l, stored))
        return status_new(ST_DUPLICATE_OBJECT, "replication slot \"%s\" already exists",
                          l->record.name);
    return put_held(t, l->arena, l);
}

static slice creation_key(struct arena *a, uint32_t database_oid)
{
    char suffix[4];

    put_u32be(suffix, database_oid);
    return replication_key(a, SYSTEM_SLOT_CREATION, slice_make(suffix, sizeof suffix));
}

/* The slot's row is stored, so later transactions find it. */
static status await_unaware(struct txn *t, void *lease)
{
    struct slot_lease *l = lease;
    uint32_t           mark = txn_lock_mark(t);

    TRY_RETURN(
        txn_lock(t, creation_key(l->arena, l->record.database_oid), LOCK_UPDATE, LOCK_WAIT, NULL));
    txn_unlock_since(t, mark);
    return STATUS_OK;
}

static status create(struct slot_lease *l, struct txn *t)
{
    TRY_RETURN(slot_check_name(l->record.name));
    TRY_RETURN(extend(l, write_new, l));
    TRY_RETURN(env_spawn(l->env, "slot lease", renewer_main, l, &l->renewer));
    TRY_RETURN(replication_transact(l->txns, check_count, l));
    return t != NULL ? await_unaware(t, l) : replication_transact(l->txns, await_unaware, l);
}

status slot_create(const struct slot_request *r, const slot_record *model, struct slot_lease **out)
{
    struct slot_lease *l = lease_new(r);
    status             st;

    l->record.plugin = arena_strdup(l->arena, model->plugin);
    l->record.database_oid = model->database_oid;
    l->record.is_temporary = model->is_temporary;
    l->record.is_two_phase = model->is_two_phase;
    l->record.is_ordered = true;
    st = create(l, r->txn);
    if (st_ok(st))
        *out = l;
    else
        st_clear(slot_release(l, true));
    return st;
}

status slot_start(struct slot_lease *l)
{
    hlc_ts ts;

    ASSERT(l->record.confirmed_lsn == 0);
    TRY_RETURN(slot_now(l->txns, &ts));
    TRY_RETURN(move_pin(l, ts));
    slot_confirm(l, lsn_of_end(ts));
    l->pin_due_us = 0; /* it gets its full lifetime */
    return slot_save(l);
}

/* ---- all slots ---- */

status slots_list(struct env *env, struct txn_system *s, struct arena *a, struct slot_info **out,
                  size_t *count)
{
    struct listing all = {.a = a};

    TRY_RETURN(replication_transact(s, list_records, &all));
    if (all.count > 0)
        TRY_RETURN(history_refresh(s));
    *out = ARENA_ARRAY(a, struct slot_info, all.count);
    *count = 0;
    for (size_t i = 0; i < all.count; i++) {
        const slot_record *r = (slot_record *)all.records[i];

        if (exists(env, r) && r->confirmed_lsn != 0)
            (*out)[(*count)++] = describe(env, s, r);
    }
    return STATUS_OK;
}

static status find_record(struct txn_system *s, struct arena *a, uint32_t database_oid, bool *found)
{
    struct listing all = {.a = a};

    TRY_RETURN(replication_transact(s, list_records, &all));
    for (size_t i = 0; i < all.count; i++)
        *found |= ((const slot_record *)all.records[i])->database_oid == database_oid;
    return STATUS_OK;
}

/* Only a read under the lock proves that there is no slot. The read before it avoids the lock, which
 * would delay further slots. */
status slots_find_or_block(struct env *env, struct txn_system *s, struct txn *t,
                           uint32_t database_oid, bool *found)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);

    *found = false;
    TRY_RETURN(find_record(s, a, database_oid, found));
    if (!*found)
        TRY_RETURN(txn_lock(t, creation_key(a, database_oid), LOCK_SHARE, LOCK_SKIP, found));
    return *found ? STATUS_OK : find_record(s, a, database_oid, found);
}

status slots_find(struct env *env, struct txn_system *s, uint32_t database_oid, bool is_started,
                  bool *found)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct listing              all = {.a = a};

    *found = false;
    TRY_RETURN(replication_transact(s, list_records, &all));
    for (size_t i = 0; i < all.count; i++) {
        const slot_record *r = (slot_record *)all.records[i];

        *found |= r->database_oid == database_oid && exists(env, r) &&
                  (!is_started || (r->is_ordered && r->confirmed_lsn != 0));
    }
    return STATUS_OK;
}

status slots_drop_database(struct env *env, struct txn_system *s, uint32_t database_oid)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct slot_info           *slots;
    struct slot_lease          *l;
    size_t                      count;

    TRY_RETURN(slots_list(env, s, a, &slots, &count));
    for (size_t i = 0; i < count; i++) {
        const slot_record *r = slots[i].record;

        if (r->database_oid != database_oid || r->is_temporary)
            continue;
        TRY_RETURN(slot_acquire(&(struct slot_request){env, s, .name = r->name}, &l));
        TRY_RETURN(slot_release(l, l->record.database_oid == database_oid));
    }
    return STATUS_OK;
}

/* The holder of an active slot applies it. */
status slots_apply_max_age(struct env *env, struct txn_system *s)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct slot_info           *slots;
    size_t                      count;
    uint64_t                    age_us;

    TRY_RETURN(replication_transact(s, read_max_age, &age_us));
    TRY_RETURN(slots_list(env, s, a, &slots, &count));
    for (size_t i = 0; i < count; i++)
        if (slots[i].expires_us != 0 && slots[i].holder == NULL)
            TRY_RETURN(pin(env, s, slots[i].record, slots[i].pinned, age_us));
    return STATUS_OK;
}
