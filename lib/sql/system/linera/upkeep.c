/* linera_catalog.schedules and linera_catalog.refreshes. */
#include "sql/system/linera/upkeep.h"

#include "sql/catalog/named/named.h"
#include "sql/extension/members.h"
#include "sql/system/rows.h"
#include "sql/table/large_values.h"
#include "sql/types/datetime/hlc_value.h"
#include "txn/exempt.h"

/* ---- schedules ---- */

struct listing {
    struct sql_context   *c;
    struct arena         *a;
    struct schedule_info *items;
    size_t                count, capacity;
};

static void add(struct listing *l, struct schedule_info x)
{
    ARENA_GROW(l->a, l->items, l->count, l->capacity);
    l->items[l->count++] = x;
}

/* The columns of cron.job. */
enum { JOB_ID, JOB_USER = 6, JOB_IS_ACTIVE, JOB_NAME, JOB_COLUMNS };

static status add_job(struct listing *l, const struct table_desc *t, const struct table_row *row)
{
    const struct role_desc *role;

    TRY_RETURN(
        catalog_role_by_name(l->c->catalog, arena_cstr(l->a, row->values[JOB_USER].s), &role));
    add(l, (struct schedule_info){
               .id = {t->oid, (uint64_t)row->values[JOB_ID].i},
               .database_oid = t->database_oid,
               .kind = "job",
               .name = row->nulls[JOB_NAME] ? NULL : arena_cstr(l->a, row->values[JOB_NAME].s),
               .owner = role != NULL ? role->oid : 0,
               .is_active = row->values[JOB_IS_ACTIVE].b});
    return sql_maybe_yield(l->c);
}

static bool has_job_columns(const struct table_desc *t)
{
    return t != NULL && t->column_count >= JOB_COLUMNS && t->columns[JOB_ID].type == OID_INT8 &&
           t->columns[JOB_USER].type == OID_TEXT && t->columns[JOB_USER].not_null &&
           t->columns[JOB_NAME].type == OID_TEXT;
}

static status add_jobs(struct listing *l, uint32_t oid)
{
    const struct table_desc   *t;
    const struct table_layout *layout;
    struct table              *table;
    struct txn_cursor         *cursor = NULL;
    struct table_row           row;
    slice                      key, value;
    status                     st;

    TRY_RETURN(catalog_lock_by_oid(l->c->catalog, oid, TABLE_LOCK_READ, &t));
    if (!has_job_columns(t))
        return STATUS_OK;
    TRY_RETURN(table_layout_new(l->c, l->a, t, &layout));
    TRY_RETURN(table_open(l->c, l->a, layout, &table));
    table_row_init(layout, l->a, &row);
    TRY(st, table_scan_open(table, &(struct table_scan){.index = layout->indexes}, &cursor), done);
    for (;;) {
        TRY(st, txn_cursor_next(cursor, &key, &value), done);
        TRY(st, table_decode_entry(layout, layout->indexes, l->a, key, value, NULL, &row), done);
        TRY(st, table_fetch(table, l->a, NULL, &row), done);
        TRY(st, add_job(l, t, &row), done);
    }
done:
    txn_cursor_close(cursor);
    table_close(table);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status add_all(struct listing *l)
{
    struct catalog_view      *v = l->c->catalog;
    bool                      is_global = l->c->database_oid == 0;
    const struct table_desc **tables;
    const struct named_desc **named;
    size_t                    count;

    TRY_RETURN(is_global ? catalog_list_all_tables(v, l->a, &tables, &count)
                         : catalog_list_tables(v, l->a, &tables, &count));
    for (const struct table_desc **t = tables; t < tables + count; t++)
        if (relation_has_schedule(*t))
            add(l,
                (struct schedule_info){.id = {(*t)->oid, 0},
                                       .database_oid = (*t)->database_oid,
                                       .kind = relation_is_materialized(*t) ? "refresh" : "expiry",
                                       .name = arena_strdup(l->a, (*t)->name),
                                       .owner = (*t)->owner_oid,
                                       .is_active = true});
    TRY_RETURN(is_global ? catalog_list_all_named(v, l->a, &named, &count)
                         : catalog_list_named(v, l->a, OBJECT_EXTENSION, &named, &count));
    for (size_t i = 0; i < count; i++)
        if (named[i]->kind == OBJECT_EXTENSION && named[i]->number == EXTENSION_CRON &&
            named[i]->data.size > 0)
            TRY_RETURN(add_jobs(l, get_u32le(named[i]->data.data)));
    return STATUS_OK;
}

static status add_states(struct listing *l)
{
    for (struct schedule_info *x = l->items; x < l->items + l->count; x++) {
        started_schedule *s;

        TRY_RETURN(upkeep_get(l->c->txn, l->a, UPKEEP_SCHEDULE, x->id, &s));
        TRY_RETURN(upkeep_get(l->c->txn, l->a, UPKEEP_PROGRESS, x->id, &x->progress));
        x->is_started = s->relation != 0;
    }
    return STATUS_OK;
}

/* Runs change their records all the time, and must not make the reader's commit fail. */
status schedules_describe(struct sql_context *c, struct arena *a, struct schedule_info **out,
                          size_t *count)
{
    struct listing         l = {.c = c, .a = a};
    struct txn_unvalidated reads;

    TRY_RETURN(add_all(&l));
    txn_begin_unvalidated(c->txn, &reads);
    status st = add_states(&l);

    txn_end_unvalidated(c->txn, &reads);
    *out = l.items;
    *count = l.count;
    return st;
}

status scan_schedules(struct rows *r)
{
#define AT(column) COLUMN_AT(schedules, column)
    struct schedule_info *all;
    size_t                count;

    TRY_RETURN(schedules_describe(r->c, r->a, &all, &count));
    for (const struct schedule_info *x = all; x < all + count; x++) {
        const schedule_progress *p = x->progress;
        bool owns = rows_user_owns(r, x->owner != 0 ? x->owner : OID_ROLE_BOOTSTRAP);

        if (!owns && !rows_user_monitors(r))
            continue;
        row_begin(r);
        row_text(r, AT(kind), x->kind);
        row_text(r, AT(name), x->name);
        if (x->id.job != 0)
            row_int(r, AT(jobid), (int64_t)x->id.job);
        else
            row_int(r, AT(table_oid), x->id.relation);
        row_text(r, AT(owner), row_role_name(r, x->owner));
        row_text(r, AT(state),
                 !x->is_started    ? "stopped"
                 : !x->is_active   ? "inactive"
                 : p->attempt != 0 ? "running"
                                   : "waiting");
        row_wall_time(r, AT(last_run), p->ended_us);
        row_int(r, AT(failures), p->failures);
        row_text(r, AT(sqlstate), cstr_or_null(p->sqlstate));
        row_text(r, AT(error), owns ? cstr_or_null(p->error) : NULL); /* it may quote row data */
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
#undef AT
}

/* ---- refreshes ---- */

status scan_refreshes(struct rows *r)
{
#define AT(column) COLUMN_AT(refreshes, column)
    const struct table_desc **tables;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &tables, &count));
    for (const struct table_desc **t = tables; t < tables + count; t++) {
        refresh_record *x;

        if (!relation_is_materialized(*t) ||
            (!rows_user_owns(r, (*t)->owner_oid) && !rows_user_monitors(r)))
            continue;
        TRY_RETURN(
            upkeep_get(r->c->txn, r->a, UPKEEP_REFRESH, (struct upkeep_id){(*t)->oid, 0}, &x));
        if (x->storage != (*t)->storage_id)
            continue;
        row_begin(r);
        row_text(r, AT(schema_name), row_schema_name(r, (*t)->schema_oid));
        row_text(r, AT(view_name), (*t)->name);
        row_wall_time(r, AT(refreshed), hlc_wall_us(x->as_of));
        TRY_RETURN(row_input(r, AT(as_of), hlc_to_text(r->a, x->as_of)));
        row_text(r, AT(method), x->reason[0] == '\0' ? "incremental" : "full");
        row_text(r, AT(reason), cstr_or_null(x->reason));
        row_int(r, AT(rows_written), (int64_t)x->rows);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
#undef AT
}
