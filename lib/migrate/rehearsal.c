/* What check tries beyond the schema: the bodies of routines, some rows of each table, and a scan of
 * the source for values that cannot be stored. */
#include "client/connect.h"
#include "migrate/migrate_internal.h"

/* A dump creates routines unchecked. One that names a missing function may be as broken at the
 * source. */
static status check_routines(struct migration_side *s, const char *path)
{
    TRY_RETURN(RUN(s, "routines"));
    const PGresult *routines = side_keep_result(s);

    TRY_RETURN(RUN(s, "check_bodies", path));
    for (int i = 0; i < PQntuples(routines); i++) {
        const char *name = PQgetvalue(routines, i, 0);
        status      st = side_query(s, PQgetvalue(routines, i, 1));

        TRY_RETURN(attempt_end(s, &st));
        if (has_state(st, "42601 0A000"))
            finding_add_status(s->migration, "error", name, st, "rewrite it at the source");
        else if (has_state(st, "42883") && !s->migration->has_errors)
            finding_add_status(s->migration, "warning", name, st, "test this routine");
        else
            st_clear(st);
    }
    return STATUS_OK;
}

/* ---- rows ---- */

static status begin_copy(struct migration_side *s, const char *sql)
{
    PQclear(s->result);
    s->result = PQexec(s->conn, sql);
    return status_wrap(connect_result(s->conn, s->result), "at the %s", s->name);
}

static status end_copy(struct migration_side *s)
{
    status st = STATUS_OK;

    for (PGresult *r; (r = PQgetResult(s->conn)) != NULL; PQclear(r))
        if (st_ok(st))
            st = connect_result(s->conn, r);
    return status_wrap(st, "at the %s", s->name);
}

static status read_rows(struct migration_side *source, const char *sql, struct buf *out)
{
    char *row;

    TRY_RETURN(begin_copy(source, sql));
    for (int size; (size = PQgetCopyData(source->conn, &row, 0)) > 0; PQfreemem(row))
        buf_append(out, row, (size_t)size);
    return end_copy(source);
}

static status write_rows(struct migration_side *s, const char *sql, slice rows)
{
    enum { PIECE_SIZE = 1 << 20 };

    TRY_RETURN(begin_copy(s, sql));
    for (size_t at = 0; at < rows.size; at += PIECE_SIZE)
        PQputCopyData(s->conn, rows.data + at, (int)MIN(rows.size - at, (size_t)PIECE_SIZE));
    PQputCopyEnd(s->conn, NULL);
    return end_copy(s);
}

static const char *remedy_for_rows(status st)
{
    if (has_state(st, "42883 42704 42P01"))
        return "give the functions of its indexes and constraints a search_path";
    if (has_state(st, "23514"))
        return "correct the rows at the source, or make a constraint that reads other tables NOT "
               "VALID";
    return "correct the rows at the source";
}

/* An earlier finding explains a missing table or privilege. */
static void add_row_error(struct migration *m, const char *table, status st)
{
    const char *remedy = remedy_for_rows(st);

    if (m->has_errors && has_state(st, "42P01 42703 42501 3F000"))
        st_clear(st);
    else
        finding_add_status(m, "error", table, status_wrap(st, "its rows cannot be copied"), remedy);
}

static status try_table(struct migration_side *s, const PGresult *tables, int i, bool *has_failed)
{
    struct migration      *m = s->migration;
    SCOPED(buf) struct buf rows = {0};
    status                 st = read_rows(&m->source, PQgetvalue(tables, i, 1), &rows);

    TRY_RETURN(attempt_end(&m->source, &st));
    if (st_ok(st) && rows.size > 0) {
        st = write_rows(s, PQgetvalue(tables, i, 2), buf_slice(&rows));
        TRY_RETURN(attempt_end(s, &st));
    }
    *has_failed = !st_ok(st);
    if (*has_failed)
        add_row_error(m, PQgetvalue(tables, i, 0), st);
    return STATUS_OK;
}

static status scan_table(struct migration_side *source, const char *table, const char *query)
{
    struct migration *m = source->migration;
    status            st = side_query(source, query);

    if (st_ok(st) && side_cell(source, 0)[0] != '\0')
        finding_add(m, "error", table, side_cell(source, 0));
    TRY_RETURN(attempt_end(source, &st));
    if (has_state(st, "57014")) {
        finding_add(m, "warning", table,
                    "it is too large to search for values that LineraDB cannot store; the copy "
                    "would pause at one");
        st_clear(st);
    } else if (!st_ok(st)) {
        add_row_error(m, table, st);
    }
    return STATUS_OK;
}

status rehearse(struct migration_side *s, const char *encoding)
{
    struct migration_side *source = &s->migration->source;

    TRY_RETURN(RUN(source, "function_path"));
    const char *path = side_copy_cell(source, 0);

    TRY_RETURN(check_routines(s, path));
    TRY_RETURN(RUN(s, "traits"));
    TRY_RETURN(RUN(source, "trial_queries", encoding, side_cell(s, 0)));
    const PGresult *tables = side_keep_result(source);

    TRY_RETURN(RUN(source, "begin_trial_at_source", path, encoding));
    TRY_RETURN(GENERATE(s, "database_settings"));
    TRY_RETURN(RUN(s, "begin_trial_at_target", encoding));
    for (int i = 0; i < PQntuples(tables); i++) {
        bool has_failed;

        TRY_RETURN(try_table(s, tables, i, &has_failed));
        TRY_RETURN(RUN(source, "set_path", path));
        if (!has_failed && !source->is_linera && !PQgetisnull(tables, i, 3))
            TRY_RETURN(scan_table(source, PQgetvalue(tables, i, 0), PQgetvalue(tables, i, 3)));
    }
    return side_query(source, "ROLLBACK");
}
