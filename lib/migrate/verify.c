/* Compares two snapshots that contain exactly the same transactions. The stream stops only while
 * they are opened. */
#include "migrate/migrate_internal.h"

enum { DIFFERENCES_MAX = 100, ATTEMPTS_MAX = 5 }; /* for each table */
/* The columns of the step row_queries. */
enum { TABLE_NAME, TABLE_ROWS, TABLE_KEY, TABLE_ENDS };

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

    TRY_RETURN(RUN(m->primary, "row_queries"));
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
    TRY_RETURN(RUN(&m->source, "set_path", path));
    return RUN(&m->target, "set_path", path);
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
static status compare_sums(struct migration *m, const char *query, bool *differs)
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

    TRY_RETURN(compare_sums(m, query, &differs));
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
    cJSON          *list = cJSON_AddArrayToObject(m->report, "differences");
    const PGresult *tables;
    double          rows = 0;

    TRY_RETURN(migration_open(m, true));
    TRY_RETURN(migration_need_stream(m));
    TRY_RETURN(migration_settle(m));
    TRY_RETURN(migration_check_complete(m));
    TRY_RETURN(migration_drain(m));
    TRY_RETURN(open_snapshots(m, UINT64_MAX, &tables));
    for (int i = 0; i < PQntuples(tables); i++) {
        status st = verify_table(m, tables, i, list, &rows);

        for (int attempts = 1; status_code(st) == ST_SERIALIZATION && attempts < ATTEMPTS_MAX;
             attempts++) {
            st_clear(st);
            TRY_RETURN(close_snapshots(m));
            TRY_RETURN(open_snapshots(m, UINT64_MAX, &(const PGresult *){NULL}));
            st = verify_table(m, tables, i, list, &rows);
        }
        if (status_code(st) == ST_SERIALIZATION)
            return status_hint(
                status_wrap(st, "could not compare table %s", PQgetvalue(tables, i, TABLE_NAME)),
                "stop the jobs that truncate it");
        TRY_RETURN(st);
    }
    cJSON_AddNumberToObject(m->report, "tables", PQntuples(tables));
    cJSON_AddNumberToObject(m->report, "rows", rows);
    fprintf(stderr, "compared %.0f rows in %d tables\n", rows, PQntuples(tables));
    return STATUS_OK;
}

/* ---- samples ---- */

enum {
    SNAPSHOTS_US = 10 * 1000 * 1000,
    WHOLE_TABLES_US = 10 * 1000 * 1000, /* later tables are only sampled */
    SAMPLES_US = 30 * 1000 * 1000,
};

/* The rows at both ends of the key order, on either side. The newest rows are usually among them. */
static status compare_ends(struct migration *m, const PGresult *tables, int i, bool *differs)
{
    TRY_RETURN(query_both(m, PQgetvalue(tables, i, TABLE_ENDS)));
    const char *a = side_cell(&m->source, 0), *b = side_cell(&m->target, 0);

    *differs = (a[0] == '\0') != (b[0] == '\0');
    if (a[0] == '\0' || b[0] == '\0')
        return STATUS_OK;
    return compare_sums(m,
                        arena_printf(m->arena, "%s WHERE (%s) IN (%s, %s)",
                                     PQgetvalue(tables, i, TABLE_ROWS),
                                     PQgetvalue(tables, i, TABLE_KEY), a, b),
                        differs);
}

/* Takes the error. NO_DATA: it was that of a query, such as a time-out, and the snapshots are usable
 * again. */
static status recover(struct migration *m, status st)
{
    if (st_ok(st) || !side_is_open(&m->source) || !side_is_open(&m->target))
        return st;
    st_clear(st);
    TRY_RETURN(query_both(m, "ROLLBACK TO sample"));
    return STATUS_NO_DATA;
}

/* NO_DATA: nothing was compared. */
static status compare_sample(struct migration *m, const PGresult *tables, int i,
                             uint64_t elapsed_us, bool *differs)
{
    status st = STATUS_NO_DATA;

    if (elapsed_us < WHOLE_TABLES_US)
        st = recover(m, compare_sums(m, PQgetvalue(tables, i, TABLE_ROWS), differs));
    if (st == STATUS_NO_DATA && elapsed_us < SAMPLES_US && !PQgetisnull(tables, i, TABLE_KEY))
        st = recover(m, compare_ends(m, tables, i, differs));
    if (st_ok(st) && *differs)
        st = recover(m, confirm_difference(m, PQgetvalue(tables, i, TABLE_NAME)));
    return st;
}

static status compare_all_samples(struct migration *m, const PGresult *tables)
{
    uint64_t    began_us = m->now_us();
    const char *first_omitted = NULL;
    int         omitted = 0;

    TRY_RETURN(RUN(&m->source, "begin_samples"));
    TRY_RETURN(RUN(&m->target, "begin_samples"));
    for (int i = 0; i < PQntuples(tables); i++) {
        const char *name = PQgetvalue(tables, i, TABLE_NAME);
        bool        differs = false;
        status      st = compare_sample(m, tables, i, m->now_us() - began_us, &differs);

        if (st != STATUS_NO_DATA)
            TRY_RETURN(st);
        else if (omitted++ == 0)
            first_omitted = name;
        if (st_ok(st) && differs)
            return status_hint(status_new(ST_WRONG_STATE, "the rows of table %s differ", name),
                               "\"migrate verify\" lists them; repair them, or use --no-compare");
    }
    if (omitted > 0)
        fprintf(stderr, "warning: %d of %d tables could not be compared in time, such as %s\n",
                omitted, PQntuples(tables), first_omitted);
    return STATUS_OK;
}

/* PostgreSQL exports a snapshot only when the write transactions of all its databases have ended. A
 * long one must not prevent a cutover. */
status migration_compare_samples(struct migration *m)
{
    const PGresult *tables;
    status          st = open_snapshots(m, m->now_us() + SNAPSHOTS_US, &tables);

    if (status_code(st) == ST_TIMED_OUT && m->now_us() < m->deadline_us) {
        fprintf(stderr, "warning: no rows were compared, because a transaction stays open\n");
        st_clear(st);
    } else {
        TRY_RETURN(st);
        TRY_RETURN(compare_all_samples(m, tables));
    }
    return close_snapshots(m);
}
