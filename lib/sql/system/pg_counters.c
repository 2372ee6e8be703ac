/* The cumulative statistics views: pg_stat_database, pg_stat_user_tables, pg_stat_user_indexes and
 * similar. Each scan sums the counters of all nodes (catalog/counters.h). Counters of things that
 * LineraDB does not have, such as vacuums and pages, are 0. */
#include "base/sort.h"
#include "sql/catalog/counters.h"
#include "sql/catalog/statistics.h"
#include "sql/facts.h"
#include "sql/system/rows.h"

static status get_counters(struct rows *r, bool with_sessions, struct activity *out)
{
    struct activity_query q = {.counters = true, .sessions = with_sessions, .without_text = true};

    *out = (struct activity){0};
    return r->c->facts != NULL ? r->c->facts->activity(r->c, r->a, &q, out) : STATUS_OK;
}

static int compare_to_key(const void *element, const void *key, void *ctx)
{
    const struct counters *x = element;
    uint64_t own = counted_key(x->of.oid, x->of.table_oid == 0), wanted = *(const uint64_t *)key;

    (void)ctx;
    return (own > wanted) - (own < wanted);
}

static const int64_t *counts_of(const struct activity *all, uint32_t oid, bool is_database)
{
    static const int64_t nothing[COUNTER_COUNT];
    uint64_t             key = counted_key(oid, is_database);
    size_t at = sort_lower_bound(all->counters, all->counter_count, sizeof *all->counters, &key,
                                 compare_to_key, NULL);

    return at < all->counter_count && compare_to_key(&all->counters[at], &key, NULL) == 0
               ? all->counters[at].n
               : nothing;
}

/* Begin a row whose counts are all 0. */
static void row_begin_zeroes(struct rows *r)
{
    row_begin(r);
    for (size_t at = 0; at < r->table->column_count; at++) {
        if (r->table->columns[at].type == OID_INT8)
            row_int(r, at, 0);
        else if (r->table->columns[at].type == OID_FLOAT8)
            row_float(r, at, 0);
    }
}

/* ---- tables and indexes; the views "user", "sys" and "all" have the same columns ---- */

typedef status table_rows_fn(struct rows *r, const struct activity *all,
                             const struct table_desc *t);

enum relations { OF_USERS = 1, OF_SYSTEM = 2, OF_ALL = OF_USERS | OF_SYSTEM };

static status each_relation(struct rows *r, enum relation_kind kind, enum relations which,
                            const struct activity *all, table_rows_fn *make)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        if (list[i]->kind == kind &&
            (which & (list[i]->oid >= OID_FIRST_USER ? OF_USERS : OF_SYSTEM)))
            TRY_RETURN(make(r, all, list[i]));
    }
    return STATUS_OK;
}

static status each_counted_table(struct rows *r, enum relations which, table_rows_fn *make)
{
    struct activity all;

    TRY_RETURN(get_counters(r, false, &all));
    return each_relation(r, RELATION_TABLE, which, &all, make);
}

#define TABLE_AT(column) COLUMN_AT(pg_stat_all_tables, column)

/* They stay null for a table without indexes. */
static void row_index_sums(struct rows *r, const struct activity *all, const struct table_desc *t)
{
    int64_t scans = 0, rows = 0;
    bool    has_index = false;

    for (size_t i = 0; i < t->index_count; i++) {
        if (t->indexes[i].oid == 0)
            continue;
        has_index = true;
        scans += counts_of(all, t->indexes[i].oid, false)[COUNT_SCANS];
        rows += counts_of(all, t->indexes[i].oid, false)[COUNT_ROWS_READ];
    }
    row_int(r, TABLE_AT(idx_scan), scans);
    row_int(r, TABLE_AT(idx_tup_fetch), rows);
    r->nulls[TABLE_AT(idx_scan)] = r->nulls[TABLE_AT(idx_tup_fetch)] = !has_index;
}

static status table_row(struct rows *r, const struct activity *all, const struct table_desc *t)
{
    const struct table_statistics *s = catalog_statistics(r->v, t->oid);
    const int64_t                 *n = counts_of(all, t->oid, false);
    int64_t                        live = (s != NULL ? (int64_t)s->rows : 0) + n[COUNT_GROWTH];

    row_begin_zeroes(r);
    row_int(r, TABLE_AT(relid), t->oid);
    row_text(r, TABLE_AT(schemaname), row_schema_name(r, t->schema_oid));
    row_text(r, TABLE_AT(relname), t->name);
    row_int(r, TABLE_AT(seq_scan), n[COUNT_SCANS]);
    row_int(r, TABLE_AT(seq_tup_read), n[COUNT_ROWS_READ]);
    row_index_sums(r, all, t);
    row_int(r, TABLE_AT(n_tup_ins), n[COUNT_INSERTED]);
    row_int(r, TABLE_AT(n_tup_upd), n[COUNT_UPDATED]);
    row_int(r, TABLE_AT(n_tup_del), n[COUNT_DELETED]);
    row_int(r, TABLE_AT(n_live_tup), MAX(live, 0));
    row_int(r, TABLE_AT(n_mod_since_analyze), n[COUNT_CHANGED]);
    row_int(r, TABLE_AT(analyze_count), n[COUNT_ANALYZES]);
    row_int(r, TABLE_AT(autoanalyze_count), n[COUNT_AUTO_ANALYZES]);
    if (n[COUNT_ANALYZED_US] != 0)
        row_int(r, TABLE_AT(last_analyze), n[COUNT_ANALYZED_US]);
    if (n[COUNT_AUTO_ANALYZED_US] != 0)
        row_int(r, TABLE_AT(last_autoanalyze), n[COUNT_AUTO_ANALYZED_US]);
    return row_end(r);
}

static status index_rows(struct rows *r, const struct activity *all, const struct table_desc *t)
{
    for (const struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++) {
        const int64_t *n = counts_of(all, x->oid, false);

        if (x->oid == 0)
            continue;
        row_begin(r);
        row_int(r, COLUMN_AT(pg_stat_all_indexes, relid), t->oid);
        row_int(r, COLUMN_AT(pg_stat_all_indexes, indexrelid), x->oid);
        row_text(r, COLUMN_AT(pg_stat_all_indexes, schemaname), row_schema_name(r, t->schema_oid));
        row_text(r, COLUMN_AT(pg_stat_all_indexes, relname), t->name);
        row_text(r, COLUMN_AT(pg_stat_all_indexes, indexrelname), x->name);
        row_int(r, COLUMN_AT(pg_stat_all_indexes, idx_scan), n[COUNT_SCANS]);
        row_int(r, COLUMN_AT(pg_stat_all_indexes, idx_tup_read), n[COUNT_ROWS_READ]);
        row_int(r, COLUMN_AT(pg_stat_all_indexes, idx_tup_fetch), n[COUNT_ROWS_READ]);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

static status pages_row(struct rows *r, const struct activity *all, const struct table_desc *t)
{
    (void)all;
    row_begin(r);
    row_int(r, COLUMN_AT(pg_statio_all_tables, relid), t->oid);
    row_text(r, COLUMN_AT(pg_statio_all_tables, schemaname), row_schema_name(r, t->schema_oid));
    row_text(r, COLUMN_AT(pg_statio_all_tables, relname), t->name);
    return row_end(r);
}

static status index_pages_rows(struct rows *r, UNUSED const struct activity *all,
                               const struct table_desc *t)
{
    for (const struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++) {
        if (x->oid == 0)
            continue;
        row_begin_zeroes(r);
        row_int(r, COLUMN_AT(pg_statio_all_indexes, relid), t->oid);
        row_int(r, COLUMN_AT(pg_statio_all_indexes, indexrelid), x->oid);
        row_text(r, COLUMN_AT(pg_statio_all_indexes, schemaname),
                 row_schema_name(r, t->schema_oid));
        row_text(r, COLUMN_AT(pg_statio_all_indexes, relname), t->name);
        row_text(r, COLUMN_AT(pg_statio_all_indexes, indexrelname), x->name);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

static status sequence_pages_row(struct rows *r, UNUSED const struct activity *all,
                                 const struct table_desc *t)
{
    row_begin_zeroes(r);
    row_int(r, COLUMN_AT(pg_statio_all_sequences, relid), t->oid);
    row_text(r, COLUMN_AT(pg_statio_all_sequences, schemaname), row_schema_name(r, t->schema_oid));
    row_text(r, COLUMN_AT(pg_statio_all_sequences, relname), t->name);
    return row_end(r);
}

#define OWN_AT(column) COLUMN_AT(pg_stat_xact_all_tables, column)

static status transaction_row(struct rows *r, UNUSED const struct activity *all,
                              const struct table_desc *t)
{
    row_begin_zeroes(r);
    row_int(r, OWN_AT(relid), t->oid);
    row_text(r, OWN_AT(schemaname), row_schema_name(r, t->schema_oid));
    row_text(r, OWN_AT(relname), t->name);
    row_int(r, OWN_AT(seq_scan), own_counter(r->c, t->oid, COUNT_SCANS));
    row_int(r, OWN_AT(seq_tup_read), own_counter(r->c, t->oid, COUNT_ROWS_READ));
    row_int(r, OWN_AT(n_tup_ins), own_counter(r->c, t->oid, COUNT_INSERTED));
    row_int(r, OWN_AT(n_tup_upd), own_counter(r->c, t->oid, COUNT_UPDATED));
    row_int(r, OWN_AT(n_tup_del), own_counter(r->c, t->oid, COUNT_DELETED));
    r->nulls[OWN_AT(idx_scan)] = r->nulls[OWN_AT(idx_tup_fetch)] = true;
    for (const struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++) {
        if (x->oid == 0)
            continue;
        r->nulls[OWN_AT(idx_scan)] = r->nulls[OWN_AT(idx_tup_fetch)] = false;
        r->values[OWN_AT(idx_scan)].i += own_counter(r->c, x->oid, COUNT_SCANS);
        r->values[OWN_AT(idx_tup_fetch)].i += own_counter(r->c, x->oid, COUNT_ROWS_READ);
    }
    return row_end(r);
}

#define COUNTED_SCAN(view, which, make)                                                            \
    status scan_##view(struct rows *r)                                                             \
    {                                                                                              \
        return each_counted_table(r, which, make);                                                 \
    }
#define LOCAL_SCAN(view, kind, which, make)                                                        \
    status scan_##view(struct rows *r)                                                             \
    {                                                                                              \
        return each_relation(r, kind, which, NULL, make);                                          \
    }

COUNTED_SCAN(pg_stat_all_tables, OF_ALL, table_row)
COUNTED_SCAN(pg_stat_sys_tables, OF_SYSTEM, table_row)
COUNTED_SCAN(pg_stat_user_tables, OF_USERS, table_row)
COUNTED_SCAN(pg_stat_all_indexes, OF_ALL, index_rows)
COUNTED_SCAN(pg_stat_user_indexes, OF_USERS, index_rows)
LOCAL_SCAN(pg_stat_xact_all_tables, RELATION_TABLE, OF_ALL, transaction_row)
LOCAL_SCAN(pg_stat_xact_sys_tables, RELATION_TABLE, OF_SYSTEM, transaction_row)
LOCAL_SCAN(pg_stat_xact_user_tables, RELATION_TABLE, OF_USERS, transaction_row)
LOCAL_SCAN(pg_statio_all_tables, RELATION_TABLE, OF_ALL, pages_row)
LOCAL_SCAN(pg_statio_sys_tables, RELATION_TABLE, OF_SYSTEM, pages_row)
LOCAL_SCAN(pg_statio_user_tables, RELATION_TABLE, OF_USERS, pages_row)
LOCAL_SCAN(pg_statio_all_indexes, RELATION_TABLE, OF_ALL, index_pages_rows)
LOCAL_SCAN(pg_statio_user_indexes, RELATION_TABLE, OF_USERS, index_pages_rows)
LOCAL_SCAN(pg_statio_all_sequences, RELATION_SEQUENCE, OF_ALL, sequence_pages_row)
LOCAL_SCAN(pg_statio_user_sequences, RELATION_SEQUENCE, OF_USERS, sequence_pages_row)

/* Recovery prefetches nothing. */
status scan_pg_stat_recovery_prefetch(struct rows *r)
{
    row_begin_zeroes(r);
    row_int(r, COLUMN_AT(pg_stat_recovery_prefetch, wal_distance), 0);
    row_int(r, COLUMN_AT(pg_stat_recovery_prefetch, block_distance), 0);
    row_int(r, COLUMN_AT(pg_stat_recovery_prefetch, io_depth), 0);
    return row_end(r);
}

/* ---- databases ---- */

#define DATABASE_AT(column) COLUMN_AT(pg_stat_database, column)

/* Its own counts, and those of its tables and indexes. */
static struct counters sum_database(const struct activity *all, uint32_t oid)
{
    struct counters sum = {0};

    for (size_t i = 0; i < all->counter_count; i++) {
        struct counters x = all->counters[i];

        if (x.of.database_oid != oid)
            continue;
        if (x.of.table_oid != 0 && x.of.table_oid != x.of.oid) {
            x.n[COUNT_ROWS_FETCHED] = x.n[COUNT_ROWS_READ];
            x.n[COUNT_ROWS_READ] = 0;
        }
        counters_add(&sum, x.n, COUNTER_COUNT);
    }
    return sum;
}

static status database_row(struct rows *r, const struct activity *all,
                           const struct database_desc *d)
{
    struct counters sum = sum_database(all, d->oid);
    const int64_t  *n = sum.n;
    int64_t         sessions = 0;

    for (size_t i = 0; i < all->session_count; i++)
        sessions += all->sessions[i].database_oid == d->oid;
    row_begin_zeroes(r);
    row_int(r, DATABASE_AT(datid), d->oid);
    row_text(r, DATABASE_AT(datname), d->name);
    row_int(r, DATABASE_AT(numbackends), sessions);
    row_int(r, DATABASE_AT(xact_commit), n[COUNT_COMMITS]);
    row_int(r, DATABASE_AT(xact_rollback), n[COUNT_ROLLBACKS]);
    row_int(r, DATABASE_AT(tup_returned), n[COUNT_ROWS_READ] + n[COUNT_ROWS_FETCHED]);
    row_int(r, DATABASE_AT(tup_fetched), n[COUNT_ROWS_FETCHED]);
    row_int(r, DATABASE_AT(tup_inserted), n[COUNT_INSERTED]);
    row_int(r, DATABASE_AT(tup_updated), n[COUNT_UPDATED]);
    row_int(r, DATABASE_AT(tup_deleted), n[COUNT_DELETED]);
    row_int(r, DATABASE_AT(temp_files), n[COUNT_TEMP_FILES]);
    row_int(r, DATABASE_AT(temp_bytes), n[COUNT_TEMP_BYTES]);
    row_int(r, DATABASE_AT(deadlocks), n[COUNT_DEADLOCKS]);
    row_int(r, DATABASE_AT(sessions), n[COUNT_SESSIONS]);
    row_int(r, DATABASE_AT(sessions_killed), n[COUNT_SESSIONS_KILLED]);
    if (n[COUNT_RESET_US] != 0)
        row_int(r, DATABASE_AT(stats_reset), n[COUNT_RESET_US]);
    return row_end(r);
}

status scan_pg_stat_database(struct rows *r)
{
    const struct database_desc **databases;
    size_t                       count;
    struct activity              all;

    TRY_RETURN(get_counters(r, true, &all));
    TRY_RETURN(catalog_list_databases(r->v, r->a, &databases, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(database_row(r, &all, databases[i]));
    return STATUS_OK;
}

/* PostgreSQL counts the queries that a standby cancels here. LineraDB's replicas cancel none. */
status scan_pg_stat_database_conflicts(struct rows *r)
{
    const struct database_desc **databases;
    size_t                       count;

    TRY_RETURN(catalog_list_databases(r->v, r->a, &databases, &count));
    for (size_t i = 0; i < count; i++) {
        row_begin_zeroes(r);
        row_int(r, COLUMN_AT(pg_stat_database_conflicts, datid), databases[i]->oid);
        row_text(r, COLUMN_AT(pg_stat_database_conflicts, datname), databases[i]->name);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}
