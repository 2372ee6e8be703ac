/* linera_catalog.gc_windows and linera_catalog.gc_holds: how much history is retained, and what
 * retains it. */
#include "sql/catalog/change.h"
#include "sql/catalog/history/gc_window.h"
#include "sql/catalog/tenant.h"
#include "sql/facts.h"
#include "sql/system/rows.h"

#define WINDOW(column) COLUMN_AT(gc_windows, column)
#define HOLD(column)   COLUMN_AT(gc_holds, column)

/* ---- gc_windows ---- */

static void row_duration(struct rows *r, size_t at, uint64_t us)
{
    const uint64_t day_us = UINT64_C(86400) * 1000 * 1000;

    r->nulls[at] = false;
    r->values[at].iv =
        (struct interval){.us = (int64_t)(us % day_us), .days = (int32_t)(us / day_us)};
}

static status window_row(struct rows *r, const struct table_desc *t)
{
    const struct database_desc *database = catalog_peek_database(r->v, t->database_oid);
    struct txn_system          *txns = r->v->catalog->txns;
    hlc_ts                      oldest = history_oldest(txns, t->storage_id);
    uint64_t                    window_us = window_of_table(t);
    const char                 *source = "table";

    if (window_us == HISTORY_CLUSTER_WINDOW) {
        window_us = window_of_database(database);
        source = "database";
    }
    if (window_us == HISTORY_CLUSTER_WINDOW) {
        window_us = history_window_us(txns, HISTORY_ALL_TABLES);
        source = "cluster";
    }
    row_begin(r);
    row_text(r, WINDOW(database_name), database != NULL ? database->name : NULL);
    row_text(r, WINDOW(schema_name), row_schema_name(r, t->schema_oid));
    row_text(r, WINDOW(table_name), t->name);
    row_int(r, WINDOW(table_oid), t->oid);
    row_int(r, WINDOW(storage_id), (int64_t)t->storage_id);
    row_duration(r, WINDOW(gc_window), window_us);
    row_text(r, WINDOW(source), source);
    row_wall_time(r, WINDOW(oldest), hlc_wall_us(oldest) + (hlc_logical(oldest) != 0));
    row_bool(r, WINDOW(has_shrunk), history_has_shrunk(txns, t->storage_id));
    return row_end(r);
}

status scan_gc_windows(struct rows *r)
{
    const struct table_desc **tables;
    size_t                    count;

    TRY_RETURN(history_refresh(r->v->catalog->txns));
    TRY_RETURN(catalog_list_all_tables(r->v, r->a, &tables, &count));
    for (size_t i = 0; i < count; i++)
        if (relation_keeps_history(tables[i]) &&
            (rows_user_monitors(r) ||
             rows_user_owns_in(r, tables[i]->database_oid, tables[i]->owner_oid)))
            TRY_RETURN(window_row(r, tables[i]));
    return STATUS_OK;
}

/* ---- gc_holds ---- */

struct holds {
    struct activity     activity;
    struct history_pin *pins;
    size_t              pin_count;
};

static const struct session_info *session_of(const struct activity *all, uint32_t process_id)
{
    for (size_t i = 0; i < all->session_count; i++)
        if (all->sessions[i].process_id == process_id)
            return &all->sessions[i];
    return NULL;
}

static bool is_pin_of(struct arena *a, const struct history_pin *pin, const struct snapshot_fact *f)
{
    return f->is_reader && f->ts == pin->ts &&
           strcmp(pin->holder, history_reader_name(a, f->process_id, f->txn_id)) == 0;
}

/* Identify the reading session only to users who may see that session's own row. */
static void put_reader(struct rows *r, const struct activity *all, const struct history_pin *pin)
{
    for (const struct snapshot_fact *f = all->snapshots; f < all->snapshots + all->snapshot_count;
         f++) {
        const struct session_info *s =
            is_pin_of(r->a, pin, f) ? session_of(all, f->process_id) : NULL;

        if (s != NULL && (rows_user_monitors(r) || rows_user_owns(r, s->user_oid))) {
            row_int(r, HOLD(pid), f->process_id);
            row_text(r, HOLD(role_name), s->user);
        }
    }
}

/* `owned`: the storages of the tables whose pins the user may see. */
static status pin_row(struct rows *r, const struct holds *h, const struct history_pin *pin,
                      const struct umap *owned)
{
    int64_t *ids = ARENA_ARRAY(r->a, int64_t, pin->storage_count + 1);
    size_t   count = 0;
    bool     has_all = false, sees_all = rows_user_monitors(r) && catalog_view_tenant(r->v) == 0;

    for (size_t i = 0; i < pin->storage_count; i++) {
        uint64_t id = pin->storage_ids[i];

        has_all |= id == HISTORY_ALL_TABLES;
        if (id != HISTORY_CATALOG && (sees_all || umap_has(owned, id)))
            ids[count++] = (int64_t)id;
    }
    if (count == 0 && !sees_all)
        return STATUS_OK;
    row_begin(r);
    row_text(r, HOLD(kind), "pin");
    row_text(r, HOLD(holder), pin->holder);
    put_reader(r, &h->activity, pin);
    row_wall_time(r, HOLD(held_time), hlc_wall_us(pin->ts));
    if (!has_all)
        TRY_RETURN(row_numbers(r, HOLD(storage_ids), ids, count, false));
    row_wall_time(r, HOLD(expires), pin->until_us);
    row_bool(r, HOLD(is_broken), pin->is_broken);
    return row_end(r);
}

static status pin_rows(struct rows *r, struct holds *h)
{
    const struct table_desc **tables;
    struct umap               owned;
    size_t                    count;
    status                    st = STATUS_OK;

    TRY_RETURN(history_refresh(r->v->catalog->txns));
    TRY_RETURN(catalog_list_all_tables(r->v, r->a, &tables, &count));
    umap_init(&owned, arena_heap(r->a));
    for (size_t i = 0; i < count; i++)
        if (relation_keeps_history(tables[i]) &&
            (rows_user_monitors(r) ||
             rows_user_owns_in(r, tables[i]->database_oid, tables[i]->owner_oid)))
            umap_put(&owned, tables[i]->storage_id, r);
    h->pins = history_list_pins(r->v->catalog->txns, r->a, &h->pin_count);
    for (size_t i = 0; i < h->pin_count && st_ok(st); i++)
        st = pin_row(r, h, &h->pins[i], &owned);
    umap_deinit(&owned);
    return st;
}

static status snapshot_row(struct rows *r, const struct holds *h, const struct snapshot_fact *f)
{
    const struct session_info *s = session_of(&h->activity, f->process_id);
    bool                       is_broken = false;

    for (size_t i = 0; i < h->pin_count; i++)
        is_broken |= h->pins[i].is_broken && is_pin_of(r->a, &h->pins[i], f);
    if (!rows_user_monitors(r) && (s == NULL || !rows_user_owns(r, s->user_oid)))
        return STATUS_OK;
    row_begin(r);
    row_text(r, HOLD(kind), f->is_reader ? "reader" : "transaction");
    row_text(r, HOLD(holder),
             arena_printf(r->a, "transaction %llu", (unsigned long long)f->txn_id));
    if (f->process_id != 0)
        row_int(r, HOLD(pid), f->process_id);
    row_text(r, HOLD(role_name), s != NULL ? s->user : NULL);
    row_wall_time(r, HOLD(held_time), hlc_wall_us(f->ts));
    row_bool(r, HOLD(is_broken), is_broken);
    return row_end(r);
}

status scan_gc_holds(struct rows *r)
{
    struct activity_query q = {.sessions = true, .without_text = true, .snapshots = true};
    struct holds          h = {0};

    if (r->c->facts != NULL)
        TRY_RETURN(r->c->facts->activity(r->c, r->a, &q, &h.activity));
    TRY_RETURN(pin_rows(r, &h));
    for (size_t i = 0; i < h.activity.snapshot_count; i++)
        TRY_RETURN(snapshot_row(r, &h, &h.activity.snapshots[i]));
    return STATUS_OK;
}
