#include "sql/catalog/history/gc_window.h"

#include "cluster/settings.h"
#include "retention/erasure.h"
#include "sql/catalog/history/adopt.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/replication/statement_log.h"
#include "sql/catalog/policy.h"
#include "sql/types/datetime/calendar.h"

/* ---- parsing ---- */

/* Options are comma-separated lists. An interval without signs means the same under all session
 * settings. */
static bool is_plain(const char *text)
{
    enum { TEXT_SIZE_MAX = 64 };

    return strlen(text) <= TEXT_SIZE_MAX && strpbrk(text, ",+-@{}\"\\=\t\n\r\v\f") == NULL;
}

status window_parse(const char *text, uint64_t *window_us)
{
    const int64_t   day_us = INT64_C(86400) * 1000 * 1000, max_us = WINDOW_MS_MAX * 1000;
    struct interval i = {0};
    status          st = interval_parse(NULL, slice_cstr(text), INTERVAL_ALL_FIELDS, &i);
    bool            is_valid = st_ok(st) && is_plain(text);
    int64_t         days = i.days + INT64_C(30) * i.months;

    st_clear(st);
    if (is_valid && days >= 0 && i.us >= 0 && days <= max_us / day_us &&
        i.us <= max_us - days * day_us) {
        *window_us = (uint64_t)(days * day_us + i.us);
        return STATUS_OK;
    }
    return status_detail(
        status_new(ST_INVALID_PARAMETER_VALUE, "invalid value for \"" WINDOW_NAME "\": \"%s\"",
                   text),
        "Valid values are intervals between \"0\" and \"%lld days\", such as \"4 hours\".",
        (long long)(max_us / day_us));
}

static uint64_t stored_window(const char *text)
{
    uint64_t window_us = HISTORY_CLUSTER_WINDOW;

    if (text != NULL)
        st_clear(window_parse(text, &window_us));
    return window_us;
}

uint64_t window_of_table(const struct table_desc *t)
{
    return stored_window(view_option(t, WINDOW_NAME));
}

uint64_t window_of_database(const struct database_desc *d)
{
    for (size_t i = 0; d != NULL && i < d->settings.count; i++)
        if (strcmp(d->settings.items[i].name, WINDOW_NAME) == 0)
            return stored_window(d->settings.items[i].value);
    return HISTORY_CLUSTER_WINDOW;
}

/* ---- what a transaction has changed ---- */

typedef const struct object *lookup_fn(const struct catalog_view *v, enum object_kind kind,
                                       uint32_t oid);

static uint64_t database_window(const struct catalog_view *v, lookup_fn *lookup, uint32_t oid)
{
    const struct object *o = lookup(v, OBJECT_DATABASE, oid);

    return window_of_database(o != NULL ? o->database : NULL);
}

static uint64_t table_window(const struct catalog_view *v, lookup_fn *lookup,
                             const struct table_desc *t)
{
    uint64_t own = window_of_table(t);

    return own != HISTORY_CLUSTER_WINDOW ? own : database_window(v, lookup, t->database_oid);
}

static bool database_differs(const struct catalog_view *v, uint32_t oid)
{
    return database_window(v, view_last_version, oid) != database_window(v, view_committed, oid);
}

struct setting {
    uint64_t storage_id, window_us;
};

/* Built without yielding, because it borrows from the cache. */
struct plan {
    struct arena   *arena;
    struct setting *settings;
    size_t          count, capacity;
    bool            concerns_retired;
    bool            has_other_database; /* its window is new */
    uint64_t       *erased;             /* storages whose window becomes 0 */
    size_t          erased_count, erased_capacity;
};

static void plan_erasure(const struct catalog_view *v, struct plan *p, struct setting s)
{
    if (s.window_us == HISTORY_CLUSTER_WINDOW)
        s.window_us = history_window_us(v->catalog->txns, HISTORY_ALL_TABLES);
    if (s.window_us != 0)
        return;
    ARENA_GROW(p->arena, p->erased, p->erased_count, p->erased_capacity);
    p->erased[p->erased_count++] = s.storage_id;
}

static void plan_table(struct catalog_view *v, struct plan *p, uint32_t oid)
{
    const struct object *before = view_committed(v, OBJECT_TABLE, oid),
                        *after = view_last_version(v, OBJECT_TABLE, oid);
    const struct change *change = umap_get(&v->overlay, object_key(OBJECT_TABLE, oid));
    uint64_t             window_us;
    bool                 differs;

    if (after == NULL || !relation_keeps_history(after->table))
        return;
    window_us = table_window(v, view_last_version, after->table);
    /* An undropped table may have had any window. */
    differs = before != NULL ? window_us != table_window(v, view_committed, before->table)
                             : object_was_adopted_again(after);
    p->concerns_retired |= differs;
    if (change != NULL && change->object == NULL)
        return;
    if (!differs && (window_us == HISTORY_CLUSTER_WINDOW ||
                     (before != NULL && before->table->storage_id == after->table->storage_id)))
        return;
    ARENA_GROW(p->arena, p->settings, p->count, p->capacity);
    p->settings[p->count++] = (struct setting){after->table->storage_id, window_us};
    if (differs && before != NULL)
        plan_erasure(v, p, p->settings[p->count - 1]);
}

static void plan_changes(struct catalog_view *v, struct plan *p)
{
    uint64_t key;
    void    *value;

    for (size_t pos = 0; umap_next(&v->overlay, &pos, &key, &value);) {
        const struct change *c = value;

        if (c->kind == OBJECT_TABLE)
            plan_table(v, p, c->oid);
        else if (c->kind == OBJECT_DATABASE)
            p->has_other_database |= database_differs(v, c->oid);
    }
    p->concerns_retired |= p->has_other_database;
    for (size_t pos = 0;
         p->has_other_database && umap_next(&v->catalog->objects, &pos, &key, &value);) {
        const struct object *o = value;

        if (o->kind == OBJECT_TABLE && !umap_has(&v->overlay, key))
            plan_table(v, p, o->oid);
    }
}

/* False if the storage keeps its current window. */
static bool window_of_retired(const struct catalog_view *v, const struct history_retired *r,
                              uint64_t *window_us)
{
    const struct object *before = view_committed(v, OBJECT_TABLE, r->table_oid),
                        *after = view_last_version(v, OBJECT_TABLE, r->table_oid);

    if (after == NULL) {
        *window_us = database_window(v, view_last_version, r->database_oid);
        return database_differs(v, r->database_oid);
    }
    *window_us = table_window(v, view_last_version, after->table);
    return before == NULL || *window_us != table_window(v, view_committed, before->table);
}

static status follow_retired(struct catalog_view *v, struct plan *p,
                             const struct history_retired *all, size_t count)
{
    for (const struct history_retired *r = all; r < all + count; r++) {
        uint64_t window_us;

        if (r->key_id != 0 || !window_of_retired(v, r, &window_us))
            continue;
        TRY_RETURN(history_set_retired_window(v->txn, r->storage_id, window_us));
        plan_erasure(v, p, (struct setting){r->storage_id, window_us});
    }
    return STATUS_OK;
}

/* The list of retired storage lacks what the transaction itself has retired. */
static struct history_retired *own_retired(const struct catalog_view *v, struct arena *a,
                                           size_t *count)
{
    struct history_retired *all = ARENA_ARRAY(a, struct history_retired, umap_count(&v->overlay));
    uint64_t                key;
    void                   *value;

    *count = 0;
    for (size_t pos = 0; umap_next(&v->overlay, &pos, &key, &value);) {
        const struct change *c = value;
        const struct object *before =
            c->kind == OBJECT_TABLE ? view_committed(v, c->kind, c->oid) : NULL;

        if (before != NULL && relation_keeps_history(before->table) &&
            (c->object == NULL || c->object->table->storage_id != before->table->storage_id))
            all[(*count)++] = (struct history_retired){.storage_id = before->table->storage_id,
                                                       .table_oid = c->oid};
    }
    return all;
}

/* Job descriptions are stored and compared: do not reword this one. */
static status erase(struct catalog_view *v, const struct plan *p)
{
    struct erasure_order order = {.description = "erase the past of tables whose window is 0",
                                  .database_oid = v->database_oid,
                                  .storage_ids = p->erased,
                                  .storage_count = p->erased_count};
    uint64_t             job;

    statement_log_note_purge(v);
    return erasure_begin(v->catalog->env, v->txn, p->arena, &order, &job);
}

status windows_follow_changes(struct catalog_view *v)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    struct plan                 p = {.arena = a};
    struct history_retired     *retired;
    size_t                      count;

    plan_changes(v, &p);
    if (p.count == 0 && !p.concerns_retired)
        return STATUS_OK;
    /* New storages do not need an up-to-date copy, so CREATE TABLE does not read the windows of all
     * tables. */
    TRY_RETURN(p.concerns_retired ? history_refresh(v->catalog->txns)
                                  : history_refresh_if_old(v->catalog->txns));
    for (size_t i = 0; i < p.count; i++)
        TRY_RETURN(history_set_window(v->txn, p.settings[i].storage_id, p.settings[i].window_us));
    if (!p.concerns_retired)
        return STATUS_OK;
    retired = own_retired(v, a, &count);
    TRY_RETURN(follow_retired(v, &p, retired, count));
    TRY_RETURN(history_list_retired(v->catalog->txns, a, &retired, &count));
    TRY_RETURN(follow_retired(v, &p, retired, count));
    return p.erased_count > 0 ? erase(v, &p) : STATUS_OK;
}
