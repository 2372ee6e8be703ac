/* Compares two snapshots that contain exactly the same transactions. The stream stops only while
 * they are opened. */
#include "client/connect.h"
#include "migrate/migrate_internal.h"

enum { DIFFERENCES_MAX = 100 }; /* for each table */

/* ---- snapshots ---- */

/* A temporary slot gives a snapshot of the primary with its LSN, and the replica stops there. */
static status snapshots_for_linera(struct migration *m)
{
    struct migration_side *p = m->primary, *r = m->replica, *x = &m->extra;

    *x = (struct migration_side){
        m, p->name,
        .conn = PQconnectdb(side_conninfo(p, "replication=database connect_timeout=10"))};
    if (PQstatus(x->conn) != CONNECTION_OK)
        return connect_failure(x->conn);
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

/* A lock stops PostgreSQL's worker at a marker. The primary is then read as of its position. */
static status snapshots_for_postgresql(struct migration *m)
{
    TRY_RETURN(side_open_extra(m->replica, NULL));
    TRY_RETURN(RUN(&m->extra, "block_marker"));
    TRY_RETURN(RUN(m->primary, "mark"));
    TRY_RETURN(migration_await(m, STEP("is_blocked")));
    TRY_RETURN(RUN(m->replica, "replica_snapshot"));
    TRY_RETURN(RUN(m->replica, "applied_time"));
    return RUN(m->primary, "historical_snapshot", side_cell(m->replica, 0));
}

static status resume(struct migration *m)
{
    TRY_RETURN(side_open_extra(m->replica, NULL));
    return migration_resume(&m->extra);
}

static status open_snapshots(struct migration *m)
{
    status st = m->replica->is_linera ? snapshots_for_linera(m) : snapshots_for_postgresql(m);

    if (st_ok(st))
        st = resume(m);
    if (!st_ok(st)) {
        migration_begin_undo(m);
        st_clear(resume(m));
    }
    return st;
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

    TRY_RETURN(
        query_both(m, arena_printf(m->arena,
                                   "DECLARE hashes NO SCROLL CURSOR FOR SELECT * FROM (%s) r "
                                   "ORDER BY convert_to(key, 'UTF8'), hash COLLATE \"C\"",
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

status migration_verify(struct migration *m)
{
    cJSON *list = cJSON_AddArrayToObject(m->report, "differences");
    double rows = 0;

    TRY_RETURN(migration_open(m, true));
    TRY_RETURN(migration_settle(m));
    TRY_RETURN(migration_check_complete(m));
    TRY_RETURN(migration_drain(m));
    TRY_RETURN(RUN(m->primary, "row_queries"));
    const PGresult *tables = side_keep_result(m->primary);

    TRY_RETURN(open_snapshots(m));
    for (int i = 0; i < PQntuples(tables); i++) {
        const char *query = PQgetvalue(tables, i, 1);

        /* A sum needs neither a sort nor a transfer of the rows. */
        TRY_RETURN(query_both(
            m, arena_printf(
                   m->arena,
                   "SELECT count(*), sum(('x' || left(hash, 16))::bit(64)::bigint) FROM (%s) r",
                   query)));
        rows += strtod(side_cell(m->primary, 0), NULL);
        if (strcmp(side_cell(&m->source, 1), side_cell(&m->target, 1)) != 0)
            TRY_RETURN(list_differences(m, PQgetvalue(tables, i, 0), query, list));
    }
    cJSON_AddNumberToObject(m->report, "tables", PQntuples(tables));
    cJSON_AddNumberToObject(m->report, "rows", rows);
    fprintf(stderr, "compared %.0f rows in %d tables\n", rows, PQntuples(tables));
    return STATUS_OK;
}
