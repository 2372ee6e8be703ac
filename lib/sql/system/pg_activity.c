/* Views of current activity: pg_settings, pg_stat_activity, pg_locks, pg_blocking_pids(),
 * pg_prepared_statements, pg_cursors. */
#include <string.h>

#include "kv/advisory.h"
#include "range/keys.h"
#include "sql/facts.h"
#include "sql/catalog/search.h"
#include "sql/types/network.h"
#include "sql/system/rows.h"
#include "sql/func/implement.h"
#include "sql/types/container/array.h"

/* ---- pg_settings ---- */

static status enum_values(struct rows *r, const char *words)
{
    datum  values[64];
    size_t count = 0;

    for (const char *at = words; *at != '\0' && count < ARRAY_LEN(values);) {
        const char *end = strchrnul(at, '|');

        values[count++].s = slice_make(at, (size_t)(end - at));
        at = *end == '|' ? end + 1 : end;
    }
    r->nulls[COLUMN_AT(pg_settings, enumvals)] = false;
    return array_build(r->a, type_by_oid(OID_TEXT), values, NULL, count,
                       &r->values[COLUMN_AT(pg_settings, enumvals)].s);
}

/* `r` needs no table for this. */
static status fill_setting(struct rows *r, const struct setting_info *s)
{
    const struct {
        size_t      at;
        const char *text;
    } texts[] = {
#define TEXT(column, member) {COLUMN_AT(pg_settings, column), s->member}
        TEXT(name, name),         TEXT(setting, value),   TEXT(unit, unit),
        TEXT(category, category), TEXT(short_desc, text), TEXT(context, context),
        TEXT(vartype, type),      TEXT(source, source),   TEXT(min_val, min),
        TEXT(max_val, max),       TEXT(boot_val, boot),   TEXT(reset_val, reset),
#undef TEXT
    };
    size_t last = COLUMN_AT(pg_settings, pending_restart);

    for (size_t i = 0; i <= last; i++)
        r->nulls[i] = i != last;
    r->values[last].b = false;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        r->nulls[texts[i].at] = texts[i].text == NULL;
        if (texts[i].text != NULL)
            r->values[texts[i].at].s = slice_cstr(texts[i].text);
    }
    return s->enum_values != NULL ? enum_values(r, s->enum_values) : STATUS_OK;
}

static const struct setting_info *list_settings(struct sql_context *c, struct arena *a,
                                                size_t *count)
{
    *count = 0;
    return c->facts != NULL ? c->facts->settings(c, a, count) : NULL;
}

status scan_pg_settings(struct rows *r)
{
    size_t                     count;
    const struct setting_info *list = list_settings(r->c, r->a, &count);

    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(fill_setting(r, &list[i]));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

struct settings_left {
    const struct setting_info *next;
    size_t                     count;
};

FN_SET(show_all_settings)
{
    struct settings_left *left = *cursor;

    if (left == NULL) {
        *cursor = left = ARENA_NEW(call->call_arena, struct settings_left);
        left->next = list_settings(call->context, call->call_arena, &left->count);
    }
    if (left->count == 0)
        return STATUS_NO_DATA;
    left->count--;
    return fill_setting(&(struct rows){.a = call->arena, .values = out, .nulls = out_nulls},
                        left->next++);
}

/* ---- sessions ---- */

static status get_activity(struct sql_context *c, struct arena *a, struct activity_query q,
                           struct activity *out)
{
    *out = (struct activity){0};
    return c->facts != NULL ? c->facts->activity(c, a, &q, out) : STATUS_OK;
}

/* The position of the lock that the session waits for, or lock_count if it is not waiting. */
static size_t awaited_lock(const struct activity *all, uint32_t process_id)
{
    size_t i = 0;

    while (i < all->lock_count && (all->locks[i].granted || all->locks[i].process_id != process_id))
        i++;
    return i;
}

static void row_time(struct rows *r, size_t at, int64_t time_us)
{
    if (time_us != 0)
        row_int(r, at, time_us);
}

static const char *wait_event_of(const struct lock_fact *l)
{
    enum object_kind kind;
    uint32_t         oid;

    if (advisory_key_take(l->key_prefix, NULL))
        return "advisory";
    if (!catalog_key_is_descriptor(l->key_prefix, &kind, &oid))
        return "tuple";
    return kind == OBJECT_TABLE ? "relation" : "object";
}

static status activity_row(struct rows *r, const struct session_info *s,
                           const struct lock_fact *awaited)
{
    row_begin(r);
    row_int(r, COLUMN_AT(pg_stat_activity, datid), s->database_oid);
    row_text(r, COLUMN_AT(pg_stat_activity, datname), s->database);
    row_int(r, COLUMN_AT(pg_stat_activity, pid), s->process_id);
    row_int(r, COLUMN_AT(pg_stat_activity, usesysid), s->user_oid);
    row_text(r, COLUMN_AT(pg_stat_activity, usename), s->user);
    row_text(r, COLUMN_AT(pg_stat_activity, application_name), s->application_name);
    row_time(r, COLUMN_AT(pg_stat_activity, backend_start), s->backend_start_us);
    row_time(r, COLUMN_AT(pg_stat_activity, xact_start), s->transaction_start_us);
    row_time(r, COLUMN_AT(pg_stat_activity, query_start), s->query_start_us);
    row_time(r, COLUMN_AT(pg_stat_activity, state_change), s->state_change_us);
    row_text(r, COLUMN_AT(pg_stat_activity, state), s->state);
    row_text(r, COLUMN_AT(pg_stat_activity, query), s->query);
    if (s->is_hidden)
        return row_end(r);
    if (s->client_address != NULL && inet_of_host(r->a, s->client_address, &(datum){0}))
        TRY_RETURN(row_input(r, COLUMN_AT(pg_stat_activity, client_addr), s->client_address));
    row_text(r, COLUMN_AT(pg_stat_activity, backend_type),
             s->is_walsender ? "walsender" : "client backend");
    if (awaited != NULL) {
        row_text(r, COLUMN_AT(pg_stat_activity, wait_event_type), "Lock");
        row_text(r, COLUMN_AT(pg_stat_activity, wait_event), wait_event_of(awaited));
    } else if (s->is_queued) {
        row_text(r, COLUMN_AT(pg_stat_activity, wait_event_type), "IPC");
        row_text(r, COLUMN_AT(pg_stat_activity, wait_event), "AdmissionQueue");
    }
    return row_end(r);
}

status scan_pg_stat_activity(struct rows *r)
{
    struct activity_query q = {.sessions = true, .contended_locks = true};
    struct activity       all;
    struct umap           awaited;
    status                st = STATUS_OK;

    TRY_RETURN(get_activity(r->c, r->a, q, &all));
    umap_init(&awaited, arena_heap(r->a));
    for (size_t i = all.lock_count; i-- > 0;)
        if (!all.locks[i].granted)
            umap_put(&awaited, all.locks[i].process_id, &all.locks[i]);
    for (size_t i = 0; i < all.session_count && st_ok(st); i++)
        st = activity_row(r, &all.sessions[i], umap_get(&awaited, all.sessions[i].process_id));
    umap_deinit(&awaited);
    return st;
}

/* ---- processes that a node does not have; monitoring tools expect one row ---- */

status scan_pg_stat_archiver(struct rows *r)
{
    row_begin(r);
    row_int(r, COLUMN_AT(pg_stat_archiver, archived_count), 0);
    row_int(r, COLUMN_AT(pg_stat_archiver, failed_count), 0);
    row_int(r, COLUMN_AT(pg_stat_archiver, stats_reset), 0);
    return row_end(r);
}

status scan_pg_stat_bgwriter(struct rows *r)
{
    row_begin(r);
    for (size_t at = 0; at < r->table->column_count; at++) {
        if (r->table->columns[at].type == OID_FLOAT8)
            row_float(r, at, 0);
        else
            row_int(r, at, 0);
    }
    return row_end(r);
}

status scan_pg_stat_checkpointer(struct rows *r)
{
    return scan_pg_stat_bgwriter(r);
}

/* ---- pg_locks ---- */

/* The table that a /table key belongs to, or NULL if it no longer exists. */
static const struct table_desc *table_of_key(struct catalog_view *v, slice key)
{
    uint64_t                 storage_id, index_id;
    const struct table_desc *t = key_take_index(&key, &storage_id, &index_id)
                                     ? catalog_table_of_storage(v, storage_id)
                                     : NULL;

    return t != NULL && t->database_oid == v->database_oid ? t : NULL;
}

/* Map a lock to PostgreSQL's mode name: a relation lock by the lock on its descriptor, a row lock
 * by the names of tuple locks. */
static const char *mode_name(bool relation, enum lock_strength strength)
{
    static const char *const rows[] = {[LOCK_NONE] = "",
                                       [LOCK_KEY_SHARE] = "AccessShareLock",
                                       [LOCK_SHARE] = "RowShareLock",
                                       [LOCK_NO_KEY_UPDATE] = "ExclusiveLock",
                                       [LOCK_UPDATE] = "AccessExclusiveLock"};

    static const char *const relations[] = {[LOCK_NONE] = "",
                                            [LOCK_KEY_SHARE] = "AccessShareLock",
                                            [LOCK_SHARE] = "RowExclusiveLock",
                                            [LOCK_NO_KEY_UPDATE] = "ShareRowExclusiveLock",
                                            [LOCK_UPDATE] = "AccessExclusiveLock"};

    return (relation ? relations : rows)[strength];
}

static status finish_lock_row(struct rows *r, const struct lock_fact *l, const char *mode)
{
    row_text(r, COLUMN_AT(pg_locks, virtualtransaction),
             arena_printf(r->a, "%u/%llu", l->process_id, (unsigned long long)l->txn_id));
    if (l->process_id != 0)
        row_int(r, COLUMN_AT(pg_locks, pid), l->process_id);
    row_text(r, COLUMN_AT(pg_locks, mode), mode);
    row_bool(r, COLUMN_AT(pg_locks, granted), l->granted);
    row_bool(r, COLUMN_AT(pg_locks, fastpath), false);
    if (!l->granted && l->waited_us != 0)
        row_int(r, COLUMN_AT(pg_locks, waitstart), sql_now_us(r->c->env) - (int64_t)l->waited_us);
    return row_end(r);
}

/* Other lock strengths are not shown. A commit takes them in addition to its session's lock. */
static status advisory_row(struct rows *r, const struct lock_fact *l,
                           const struct advisory_name *name)
{
    if (l->strength != LOCK_SHARE && l->strength != LOCK_UPDATE)
        return STATUS_OK;
    row_begin(r);
    row_text(r, COLUMN_AT(pg_locks, locktype), "advisory");
    row_int(r, COLUMN_AT(pg_locks, database), name->database_oid);
    row_int(r, COLUMN_AT(pg_locks, classid), (uint32_t)(name->number >> 32));
    row_int(r, COLUMN_AT(pg_locks, objid), (uint32_t)name->number);
    row_int(r, COLUMN_AT(pg_locks, objsubid), name->form);
    return finish_lock_row(r, l, l->strength == LOCK_SHARE ? "ShareLock" : "ExclusiveLock");
}

static status lock_row(struct rows *r, const struct lock_fact *l, const struct table_desc *of_row)
{
    enum object_kind     kind;
    uint32_t             oid = 0;
    bool                 descriptor = catalog_key_is_descriptor(l->key_prefix, &kind, &oid);
    bool                 relation = descriptor && kind == OBJECT_TABLE;
    struct advisory_name name;

    if (advisory_key_take(l->key_prefix, &name))
        return advisory_row(r, l, &name);
    row_begin(r);
    row_text(r, COLUMN_AT(pg_locks, locktype),
             relation         ? "relation"
             : of_row != NULL ? "tuple"
                              : "object");
    if (relation || of_row != NULL) {
        row_int(r, COLUMN_AT(pg_locks, database), r->v->database_oid);
        row_int(r, COLUMN_AT(pg_locks, relation), relation ? oid : of_row->oid);
    } else if (descriptor) {
        row_int(r, COLUMN_AT(pg_locks, objid), oid);
    }
    return finish_lock_row(r, l, mode_name(descriptor, l->strength));
}

status scan_pg_locks(struct rows *r)
{
    struct activity all;

    TRY_RETURN(get_activity(r->c, r->a, (struct activity_query){.all_locks = true}, &all));
    TRY_RETURN(catalog_view_validate(r->v));
    for (size_t i = 0; i < all.lock_count; i++)
        TRY_RETURN(lock_row(r, &all.locks[i], table_of_key(r->v, all.locks[i].key_prefix)));
    return STATUS_OK;
}

/* ---- pg_blocking_pids() ---- */

/* A query calls the function for each row of pg_stat_activity. These calls share one round of
 * messages. */
struct recent_waits {
    struct activity all;
    uint64_t        until_us;
};

static status get_recent_waits(struct fn_call *call, const struct activity **out)
{
    enum { RECENT_US = 100 * 1000 };
    struct activity_query q = {.contended_locks = true, .waits = true};
    struct sql_context   *c = call->context;
    struct recent_waits  *w;

    if (call->state == NULL)
        call->state = ARENA_NEW(call->call_arena, struct recent_waits);
    w = call->state;
    *out = &w->all;
    if (c->facts == NULL || env_mono_us(c->env) < w->until_us)
        return STATUS_OK;
    TRY_RETURN(get_activity(c, call->call_arena, q, &w->all));
    w->until_us = env_deadline(c->env, RECENT_US);
    return STATUS_OK;
}

/* List the sessions that hold the key of entry `at` in a conflicting mode, or are ahead in its
 * queue. Holders are found without the list of waits, which a node truncates if its queues are very
 * long. */
static datum *blockers_of(struct arena *a, const struct activity *all, size_t at, size_t *count)
{
    const struct lock_fact *waiter = &all->locks[at];
    size_t                  first = at, end = at + 1;
    struct umap             ahead;
    datum                  *ids;

    while (first > 0 && all->locks[first].same_key)
        first--;
    while (end < all->lock_count && all->locks[end].same_key)
        end++;
    umap_init(&ahead, arena_heap(a));
    for (size_t i = 0; i < all->wait_count; i++)
        if (all->waits[i].waiter == waiter->txn_id)
            umap_put(&ahead, all->waits[i].blocker, &all->waits[i]);
    ids = ARENA_ARRAY(a, datum, end - first);
    *count = 0;
    for (const struct lock_fact *l = all->locks + first; l < all->locks + end; l++) {
        bool blocks = l->granted ? lock_conflicts(l->strength, waiter->strength)
                                 : umap_has(&ahead, l->txn_id);
        bool is_listed = *count > 0 && ids[*count - 1].i == l->process_id; /* holds and waits */

        if (blocks && !is_listed && l->process_id != waiter->process_id)
            ids[(*count)++].i = l->process_id;
    }
    umap_deinit(&ahead);
    return ids;
}

/* A blocker without a session appears as 0, as a prepared transaction does in PostgreSQL. */
FN(pg_blocking_pids)
{
    const struct activity *all;
    const datum           *ids = NULL;
    size_t                 at, count = 0;

    TRY_RETURN(get_recent_waits(call, &all));
    at = awaited_lock(all, (uint32_t)args[0].i);
    if (args[0].i > 0 && at < all->lock_count)
        ids = blockers_of(call->arena, all, at, &count);
    return array_build(call->arena, type_by_oid(OID_INT4), ids, NULL, count, &out->s);
}

/* ---- prepared statements and cursors ---- */

static status row_types(struct rows *r, size_t at, const uint32_t *oids, size_t count)
{
    datum *types = ARENA_ARRAY(r->a, datum, count + 1);

    for (size_t i = 0; i < count; i++)
        types[i].i = oids[i];
    return row_array(r, at, OID_REGTYPE, types, count);
}

status scan_pg_prepared_statements(struct rows *r)
{
    size_t                      count = 0;
    const struct prepared_info *list =
        r->c->facts != NULL ? r->c->facts->prepared(r->c, r->a, &count) : NULL;

    for (size_t i = 0; i < count; i++) {
        row_begin(r);
        row_text(r, COLUMN_AT(pg_prepared_statements, name), list[i].name);
        row_text(r, COLUMN_AT(pg_prepared_statements, statement), list[i].statement);
        row_int(r, COLUMN_AT(pg_prepared_statements, prepare_time), list[i].prepared_us);
        TRY_RETURN(row_types(r, COLUMN_AT(pg_prepared_statements, parameter_types),
                             list[i].param_types, list[i].param_count));
        if (list[i].result_types != NULL)
            TRY_RETURN(row_types(r, COLUMN_AT(pg_prepared_statements, result_types),
                                 list[i].result_types, list[i].result_count));
        row_bool(r, COLUMN_AT(pg_prepared_statements, from_sql), list[i].from_sql);
        row_int(r, COLUMN_AT(pg_prepared_statements, generic_plans), 0);
        row_int(r, COLUMN_AT(pg_prepared_statements, custom_plans), 0);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_pg_cursors(struct rows *r)
{
    size_t                    count = 0;
    const struct cursor_info *list =
        r->c->facts != NULL ? r->c->facts->cursors(r->c, r->a, &count) : NULL;

    for (size_t i = 0; i < count; i++) {
        row_begin(r);
        row_text(r, COLUMN_AT(pg_cursors, name), list[i].name);
        row_text(r, COLUMN_AT(pg_cursors, statement), list[i].statement);
        row_bool(r, COLUMN_AT(pg_cursors, is_holdable), list[i].is_holdable);
        row_bool(r, COLUMN_AT(pg_cursors, is_binary), list[i].binary);
        row_bool(r, COLUMN_AT(pg_cursors, is_scrollable), list[i].is_scrollable);
        row_int(r, COLUMN_AT(pg_cursors, creation_time), list[i].created_us);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}
