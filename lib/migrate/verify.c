/* Compares two snapshots that contain exactly the same transactions. The stream stops only while
 * they are opened. */
#include "migrate/migrate_internal.h"

enum { DIFFERENCES_MAX = 100, ATTEMPTS_MAX = 5 }; /* for each table */

/* ---- snapshots ---- */

/* A temporary slot gives a snapshot of the primary with its LSN, and the replica stops there. */
static status snapshots_for_linera(struct migration *m)
{
    struct migration_side *p = m->primary, *r = m->replica, *x = &m->extra;

    TRY_RETURN(side_open_walsender(p));
    TRY_RETURN(RUN(x, "limit_slot_wait"));
    TRY_RETURN(RUN(r, "disable"));
    TRY_RETURN(side_query(
        x, arena_printf(m->arena,
                        "CREATE_REPLICATION_SLOT %s_%u TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT",
                        p->slot, (unsigned)PQbackendPID(x->conn))));
    TRY_RETURN(RUN(p, "mark")); /* so that an idle stream passes the LSN */
    TRY_RETURN(RUN(p, "import_snapshot", side_cell(x, 2)));
    TRY_RETURN(RUN(r, "enable_until", side_cell(x, 1)));
    TRY_RETURN(migration_await(m, STEP("has_stopped")));
    return RUN(r, "replica_snapshot");
}

/* A lock stops PostgreSQL's worker at a marker. The primary is then read as of just before it. */
static status snapshots_for_postgresql(struct migration *m)
{
    TRY_RETURN(side_open_extra(m->replica, NULL));
    TRY_RETURN(RUN(&m->extra, "block_marker"));
    TRY_RETURN(RUN(m->primary, "mark"));
    TRY_RETURN(RUN(m->primary, "before_last_commit"));
    const char *time = side_copy_cell(m->primary, 0);

    TRY_RETURN(migration_await(m, STEP("is_blocked")));
    TRY_RETURN(RUN(m->replica, "replica_snapshot"));
    return RUN(m->primary, "historical_snapshot", time);
}

static status resume(struct migration *m)
{
    TRY_RETURN(side_open_extra(m->replica, NULL));
    return migration_resume(&m->extra);
}

/* *tables is the result of the step row_queries. The deadline is for the snapshots only. */
static status open_snapshots(struct migration *m, uint64_t deadline_us, const PGresult **tables)
{
    uint64_t outer_us = m->deadline_us;

    TRY_RETURN(RUN(m->primary, "function_path"));
    const char *path = side_copy_cell(m->primary, 0);

    TRY_RETURN(RUN(m->primary, "row_queries", m->follows_schema ? "pu" : "p"));
    *tables = side_keep_result(m->primary);
    m->deadline_us = MIN(deadline_us, outer_us);
    status st = m->replica->is_linera ? snapshots_for_linera(m) : snapshots_for_postgresql(m);

    migration_begin_undo(m);
    status resumed = resume(m);

    m->deadline_us = outer_us;
    m->is_undoing = false;
    if (!st_ok(st)) {
        st_clear(resumed);
        return st;
    }
    TRY_RETURN(resumed);
    return migration_run_both(m, STEP("set_path", path));
}

static status close_snapshots(struct migration *m)
{
    side_close(&m->extra);
    if (side_is_open(&m->source))
        TRY_RETURN(side_query(&m->source, "ROLLBACK"));
    if (side_is_open(&m->target))
        TRY_RETURN(side_query(&m->target, "ROLLBACK"));
    return migration_open(m, true);
}

static bool needs_retry(status st, int attempts)
{
    return status_code(st) == ST_SERIALIZATION && attempts < ATTEMPTS_MAX;
}

/* Takes the error that has made it necessary. */
static status renew_snapshots(struct migration *m, status cause, uint64_t deadline_us)
{
    st_clear(cause);
    TRY_RETURN(close_snapshots(m));
    return open_snapshots(m, deadline_us, &(const PGresult *){NULL});
}

static status about_table(status st, const char *table)
{
    st = status_wrap(st, "could not compare table %s", table);
    return status_code(st) == ST_SERIALIZATION ? status_hint(st, "stop the jobs that truncate it")
                                               : st;
}

/* A snapshot does not cover a later TRUNCATE. LineraDB reports that itself, with the same error. */
static status check_storage(struct migration_side *s, const char *table)
{
    if (s->is_linera)
        return STATUS_OK;
    TRY_RETURN(RUN(s, "is_replaced", table));
    return side_is_true(s, 0)
               ? status_new(ST_SERIALIZATION, "table %s was truncated or rewritten", table)
               : STATUS_OK;
}

/* Call after a comparison has found a difference. Its locks keep the answer true. */
static status confirm_difference(struct migration *m, const char *table)
{
    TRY_RETURN(check_storage(&m->source, table));
    return check_storage(&m->target, table);
}

/* ---- rows ---- */

struct cursor {
    struct migration_side *side;
    int                    row;
    const char            *key, *hash; /* NULL at the end */
};

static status advance(struct cursor *c)
{
    if (++c->row >= PQntuples(c->side->result)) {
        TRY_RETURN(side_query(c->side, "FETCH 5000 FROM hashes"));
        c->row = 0;
    }
    const PGresult *rows = c->side->result;

    c->key = PQntuples(rows) > 0 ? PQgetvalue(rows, c->row, 0) : NULL;
    c->hash = PQntuples(rows) > 0 ? PQgetvalue(rows, c->row, 1) : NULL;
    return STATUS_OK;
}

static status query_both(struct migration *m, const char *sql)
{
    TRY_RETURN(side_query(&m->source, sql));
    return side_query(&m->target, sql);
}

static status list_differences(struct migration *m, const char *table, const char *query,
                               cJSON *list)
{
    struct cursor a = {.side = &m->source}, b = {.side = &m->target};

    TRY_RETURN(query_both(
        m, arena_printf(m->arena,
                        "DECLARE hashes NO SCROLL CURSOR FOR SELECT * FROM (%s) r "
                        "ORDER BY pg_catalog.convert_to(key, 'UTF8'), hash COLLATE \"C\"",
                        query)));
    for (int order = 0, count = 0; count < DIFFERENCES_MAX;) {
        if (order <= 0)
            TRY_RETURN(advance(&a));
        if (order >= 0)
            TRY_RETURN(advance(&b));
        if (a.key == NULL && b.key == NULL)
            break;
        order = a.key == NULL ? 1 : b.key == NULL ? -1 : strcmp(a.key, b.key);
        if (order == 0 && strcmp(a.hash, b.hash) == 0)
            continue;
        cJSON *o = cJSON_CreateObject();

        cJSON_AddStringToObject(o, "table", table);
        cJSON_AddStringToObject(o, "key", order > 0 ? b.key : a.key);
        cJSON_AddStringToObject(o, "difference",
                                order == 0  ? "values"
                                : order < 0 ? "only-source"
                                            : "only-target");
        cJSON_AddItemToArray(list, o);
        count++;
    }
    return query_both(m, "CLOSE hashes");
}

/* A sum needs neither a sort nor a transfer of the rows. Each result also has their number. */
status migration_compare_sums(struct migration *m, const char *query, bool *differs)
{
    TRY_RETURN(query_both(m, arena_printf(m->arena,
                                          "SELECT count(*), sum(('x' || pg_catalog.left(hash, 16))"
                                          "::bit(64)::bigint) FROM (%s) r",
                                          query)));
    *differs = strcmp(side_cell(&m->source, 1), side_cell(&m->target, 1)) != 0;
    return STATUS_OK;
}

/* SERIALIZATION: it needs newer snapshots. */
static status verify_table(struct migration *m, const PGresult *tables, int i, cJSON *list,
                           double *rows)
{
    const char *name = PQgetvalue(tables, i, TABLE_NAME),
               *query = PQgetvalue(tables, i, TABLE_ROWS);
    bool differs;

    TRY_RETURN(migration_compare_sums(m, query, &differs));
    double count = strtod(side_cell(m->primary, 0), NULL);

    if (differs) {
        TRY_RETURN(confirm_difference(m, name));
        TRY_RETURN(list_differences(m, name, query, list));
    }
    *rows += count;
    return STATUS_OK;
}

status migration_verify(struct migration *m)
{
    cJSON             *list = cJSON_AddArrayToObject(m->report, "differences");
    const PGresult    *tables;
    double             rows = 0;
    struct difference *altered;

    TRY_RETURN(migration_open(m, true));
    TRY_RETURN(migration_need_stream(m));
    TRY_RETURN(migration_settle(m));
    TRY_RETURN(migration_check_complete(m));
    TRY_RETURN(migration_drain(m));
    TRY_RETURN(migration_list_altered(m, &altered));
    TRY_RETURN(open_snapshots(m, UINT64_MAX, &tables));
    for (int i = 0; i < PQntuples(tables); i++) {
        status st;

        for (int attempts = 1; needs_retry(st = verify_table(m, tables, i, list, &rows), attempts);
             attempts++)
            TRY_RETURN(renew_snapshots(m, st, UINT64_MAX));
        TRY_RETURN(about_table(st, PQgetvalue(tables, i, TABLE_NAME)));
    }
    TRY_RETURN(close_snapshots(m));
    if (list->child == NULL)
        TRY_RETURN(differences_record(m, altered));
    cJSON_AddNumberToObject(m->report, "tables", PQntuples(tables));
    cJSON_AddNumberToObject(m->report, "rows", rows);
    fprintf(stderr, "compared %.0f rows in %d tables\n", rows, PQntuples(tables));
    if (list->child != NULL)
        fputs("to copy the tables that differ again, " OFFER_SYNC "\n", stderr);
    return STATUS_OK;
}

/* ---- samples ---- */

enum {
    SNAPSHOTS_US = 10 * 1000 * 1000,
    WHOLE_TABLES_US = 10 * 1000 * 1000, /* later tables are only sampled */
};

/* The rows at both ends of the key order, on either side. The newest rows are usually among them. */
static status compare_ends(struct migration *m, const PGresult *tables, int i, bool *differs)
{
    TRY_RETURN(query_both(m, PQgetvalue(tables, i, TABLE_ENDS)));
    const char *a = side_cell(&m->source, 0), *b = side_cell(&m->target, 0);

    *differs = (a[0] == '\0') != (b[0] == '\0');
    if (a[0] == '\0' || b[0] == '\0')
        return STATUS_OK;
    return migration_compare_sums(m,
                                  arena_printf(m->arena, "%s WHERE (%s) IN (%s, %s)",
                                               PQgetvalue(tables, i, TABLE_ROWS),
                                               PQgetvalue(tables, i, TABLE_KEY), a, b),
                                  differs);
}

/* NO_DATA: it takes too long. */
static status compare_quickly(struct migration *m, const char *query, bool *differs)
{
    TRY_RETURN(migration_run_both(m, STEP("begin_sample")));
    status st = migration_compare_sums(m, query, differs);

    if (!st_ok(st)) {
        if (!has_state(st, "57014") || !side_is_open(&m->source) || !side_is_open(&m->target))
            return st;
        st_clear(st);
        st = STATUS_NO_DATA;
    }
    TRY_RETURN(query_both(m, "ROLLBACK TO sample; RELEASE sample"));
    return st;
}

enum extent { ALL_ROWS, ALL_IF_QUICK, BOTH_ENDS };

/* A table without a key has no ends. */
static status compare_table(struct migration *m, const PGresult *tables, int i, enum extent extent,
                            bool *differs)
{
    const char *query = PQgetvalue(tables, i, TABLE_ROWS);
    status      st = STATUS_NO_DATA;

    if (extent == ALL_ROWS || PQgetisnull(tables, i, TABLE_KEY))
        st = migration_compare_sums(m, query, differs);
    else if (extent == ALL_IF_QUICK)
        st = compare_quickly(m, query, differs);
    if (st == STATUS_NO_DATA)
        st = compare_ends(m, tables, i, differs);
    return st_ok(st) && *differs ? confirm_difference(m, PQgetvalue(tables, i, TABLE_NAME)) : st;
}

static status compare_with_retries(struct migration *m, const PGresult *tables, int i,
                                   enum extent extent, bool *differs)
{
    status st;

    for (int attempts = 1; needs_retry(st = compare_table(m, tables, i, extent, differs), attempts);
         attempts++)
        TRY_RETURN(renew_snapshots(m, st, m->now_us() + SNAPSHOTS_US));
    return about_table(st, PQgetvalue(tables, i, TABLE_NAME));
}

static bool is_listed(const struct difference *list, const char *name)
{
    while (list != NULL && strcmp(list->name, name) != 0)
        list = list->next;
    return list != NULL;
}

static status refuse_rows(const char *table, bool is_altered)
{
    if (!is_altered)
        return status_hint(status_new(ST_WRONG_STATE, "the rows of table %s differ", table),
                           "\"migrate verify\" lists them; " OFFER_SYNC ", or use --no-compare");
    return status_hint(status_new(ST_WRONG_STATE,
                                  "the rows of table %s differ after a change of its columns",
                                  table),
                       "the values that a schema change computes are not streamed; " OFFER_SYNC);
}

static status compare_tables(struct migration *m, const PGresult *tables,
                             const struct difference *altered, bool samples)
{
    uint64_t until_us = m->now_us() + WHOLE_TABLES_US;

    for (int i = 0; i < PQntuples(tables); i++) {
        const char *name = PQgetvalue(tables, i, TABLE_NAME);
        bool        differs = false, is_altered = is_listed(altered, name);
        enum extent extent = is_altered               ? ALL_ROWS
                             : m->now_us() < until_us ? ALL_IF_QUICK
                                                      : BOTH_ENDS;

        if (is_altered || samples)
            TRY_RETURN(compare_with_retries(m, tables, i, extent, &differs));
        if (differs)
            return refuse_rows(name, is_altered);
    }
    return STATUS_OK;
}

status migration_compare_rows(struct migration *m, bool samples)
{
    const PGresult    *tables;
    struct difference *altered;

    TRY_RETURN(migration_list_comparable(m, &altered));
    if (altered == NULL && !samples)
        return STATUS_OK;
    status st = open_snapshots(m, m->now_us() + SNAPSHOTS_US, &tables);

    if (status_code(st) == ST_TIMED_OUT)
        return status_hint(status_wrap(st, "could not get snapshots to compare the rows"),
                           "end the open write transactions in all databases of the %s's server%s",
                           m->primary->name, samples ? ", or use --no-compare" : "");
    TRY_RETURN(st);
    TRY_RETURN(compare_tables(m, tables, altered, samples));
    TRY_RETURN(close_snapshots(m));
    return differences_record(m, altered);
}

status migration_list_unequal(struct migration *m, const struct difference *only,
                              struct difference **out)
{
    const PGresult    *tables;
    struct difference *altered, *unequal = NULL;

    TRY_RETURN(migration_list_altered(m, &altered));
    TRY_RETURN(open_snapshots(m, UINT64_MAX, &tables));
    for (int i = 0; i < PQntuples(tables); i++) {
        const char *name = PQgetvalue(tables, i, TABLE_NAME);
        bool        differs = false;

        if (only == NULL || is_listed(only, name))
            TRY_RETURN(compare_with_retries(m, tables, i, ALL_ROWS, &differs));
        if (differs)
            unequal = difference_push(m->arena, unequal, name);
    }
    TRY_RETURN(close_snapshots(m));
    for (struct difference **at = &altered; *at != NULL;)
        if (is_listed(unequal, (*at)->name) || (only != NULL && !is_listed(only, (*at)->name)))
            *at = (*at)->next;
        else
            at = &(*at)->next;
    *out = unequal;
    return differences_record(m, altered);
}
