/* What check tries with the rows: it searches the source for values that cannot be stored, loads a
 * sample of each table, and compares what both sides compute from it. */
#include "client/connect.h"
#include "migrate/migrate_internal.h"

/* The columns of the steps trial_queries and comparisons. */
enum trial_column {
    TRIAL_TABLE,
    TRIAL_SCAN,     /* for a row that cannot be stored; may be null */
    TRIAL_EXTREMES, /* may be null */
    TRIAL_ROWS,
    TRIAL_COLUMNS, /* of those rows */
    TRIAL_CREATE,  /* the sample; null: the rows go directly into the table */
    TRIAL_COPY,
    TRIAL_INSERT /* from the sample */
};
enum { COMPARED_TABLE, COMPARED_SEVERITY, COMPARED_OBJECT, COMPARED_REMEDY, COMPARED_QUERY };

struct trial {
    struct migration_side *source, *target;
    const PGresult        *tables, *comparisons;
    int                    row;        /* in `tables` */
    bool                   has_failed; /* a finding explains why this table cannot be copied */
};

static const char *query_of(const struct trial *t, enum trial_column column)
{
    return PQgetisnull(t->tables, t->row, (int)column) ? NULL
                                                       : PQgetvalue(t->tables, t->row, (int)column);
}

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
    if (has_state(st, "54000"))
        return "a row may have 64 MiB, and the key of an index 8 KiB; shorten the value, or index "
               "a "
               "hash of it";
    return "correct the rows at the source";
}

/* End an attempt at `s`. An earlier finding explains a missing table or privilege. */
static status end_attempt(struct trial *t, struct migration_side *s, status st)
{
    struct migration *m = s->migration;

    TRY_RETURN(attempt_end(s, &st));
    const char *remedy = remedy_for_rows(st);

    t->has_failed |= !st_ok(st);
    if (st_ok(st) || (m->has_errors && has_state(st, "42P01 42703 42501 3F000")))
        st_clear(st);
    else
        finding_add_status(m, "error", query_of(t, TRIAL_TABLE),
                           status_wrap(st, "its rows cannot be copied"), remedy);
    return STATUS_OK;
}

/* *out is the query's first value, or empty. The source limits its time. */
static status search(struct trial *t, enum trial_column column, const char **out,
                     bool *is_too_large)
{
    *out = "";
    if (t->source->is_linera || t->has_failed || *is_too_large || query_of(t, column) == NULL)
        return STATUS_OK;
    status st = side_query(t->source, query_of(t, column));

    if (st_ok(st))
        *out = side_copy_cell(t->source, 0);
    *is_too_large = has_state(st, "57014") && side_is_open(t->source);
    if (!*is_too_large)
        return end_attempt(t, t->source, st);
    st_clear(st);
    finding_add(t->source->migration, "warning", query_of(t, TRIAL_TABLE),
                "it is too large to search for extreme values, so only 100 rows are tried; the "
                "copy would pause at a value that LineraDB cannot store");
    return side_query(t->source, "ROLLBACK TO attempt");
}

/* The rows need function_path, but a regclass must be printed without a path. The window delays that
 * change until all rows are computed. */
static const char *sample_query(const struct trial *t, const char *ctids)
{
    struct arena *a = t->source->migration->arena;

    return arena_printf(
        a,
        "COPY (SELECT %s FROM (SELECT *, pg_catalog.count(*) OVER () AS \"linera 0\" "
        "FROM (%s %s OFFSET 0) r) r WHERE pg_catalog.set_config('search_path', "
        "pg_catalog.left(\"linera 0\"::text, 0), true) IS NOT NULL) TO STDOUT",
        query_of(t, TRIAL_COLUMNS), query_of(t, TRIAL_ROWS),
        ctids[0] != '\0' ? arena_printf(a, "WHERE ctid = ANY ('%s')", ctids) : "LIMIT 100");
}

/* ---- comparing results ---- */

/* The part of a result from the word on in which it differs from `other`. */
static const char *excerpt(struct arena *a, const PGresult *results, int column)
{
    enum { EXCERPT_SIZE = 60 };
    const char *text = PQgetvalue(results, 0, column), *other = PQgetvalue(results, 0, 1 - column);
    size_t      start = 0, size;

    if (PQgetisnull(results, 0, column))
        return "null";
    for (size_t i = 0; text[i] != '\0' && text[i] == other[i]; i++)
        start = text[i] == ' ' ? i + 1 : start;
    size = strnlen(text + start, EXCERPT_SIZE);
    while (((uint8_t)text[start + size] & 0xc0) == 0x80)
        size++;
    return arena_printf(a, "\"%s%.*s%s\"", start > 0 ? "... " : "", (int)size, text + start,
                        text[start + size] != '\0' ? "..." : "");
}

static status compare(struct trial *t, int i)
{
    struct migration_side *s = t->target;
    struct arena          *a = s->migration->arena;
    const char            *severity = PQgetvalue(t->comparisons, i, COMPARED_SEVERITY);
    const char            *object = PQgetvalue(t->comparisons, i, COMPARED_OBJECT);
    status                 st = side_query(s, PQgetvalue(t->comparisons, i, COMPARED_QUERY));

    if (st_ok(st) && PQntuples(s->result) > 0) {
        finding_add(s->migration, severity, object,
                    arena_printf(a, "the source has %s where the target computes %s; %s",
                                 excerpt(a, s->result, 0), excerpt(a, s->result, 1),
                                 PQgetvalue(t->comparisons, i, COMPARED_REMEDY)));
        t->has_failed = strcmp(severity, "error") == 0;
    }
    return end_attempt(t, s, status_wrap(st, "could not compute %s", object));
}

static status load_through_sample(struct trial *t, slice rows)
{
    struct migration_side *s = t->target;

    TRY_RETURN(end_attempt(t, s, side_query(s, query_of(t, TRIAL_CREATE))));
    if (t->has_failed)
        return STATUS_OK;
    TRY_RETURN(end_attempt(t, s, write_rows(s, query_of(t, TRIAL_COPY), rows)));
    for (int i = 0; i < PQntuples(t->comparisons) && !t->has_failed; i++)
        if (strcmp(PQgetvalue(t->comparisons, i, COMPARED_TABLE), query_of(t, TRIAL_TABLE)) == 0)
            TRY_RETURN(compare(t, i));
    if (!t->has_failed)
        TRY_RETURN(end_attempt(t, s, side_query(s, query_of(t, TRIAL_INSERT))));
    return end_attempt(t, s, side_query(s, "DROP TABLE pg_temp.linera_sample"));
}

/* ---- all tables ---- */

static status try_table(struct trial *t)
{
    SCOPED(buf) struct buf rows = {0};
    const char            *problem, *ctids;
    bool                   is_too_large = false;

    t->has_failed = false;
    TRY_RETURN(search(t, TRIAL_SCAN, &problem, &is_too_large));
    if (problem[0] != '\0') {
        finding_add(t->source->migration, "error", query_of(t, TRIAL_TABLE), problem);
        return STATUS_OK;
    }
    TRY_RETURN(search(t, TRIAL_EXTREMES, &ctids, &is_too_large));
    if (!t->has_failed)
        TRY_RETURN(end_attempt(t, t->source, read_rows(t->source, sample_query(t, ctids), &rows)));
    if (t->has_failed || rows.size == 0)
        return STATUS_OK;
    if (query_of(t, TRIAL_CREATE) != NULL)
        return load_through_sample(t, buf_slice(&rows));
    return end_attempt(t, t->target,
                       write_rows(t->target, query_of(t, TRIAL_COPY), buf_slice(&rows)));
}

status rehearse(struct migration_side *s, const char *encoding)
{
    struct migration_side *source = &s->migration->source;
    struct trial           t = {source, .target = s};

    TRY_RETURN(RUN(source, "function_path"));
    const char *path = side_copy_cell(source, 0);

    TRY_RETURN(routines_check(s, path));
    TRY_RETURN(RUN(s, "traits"));
    TRY_RETURN(RUN(source, "trial_queries", encoding, side_cell(s, 0)));
    t.tables = side_keep_result(source);
    TRY_RETURN(RUN(source, "comparisons"));
    t.comparisons = side_keep_result(source);
    TRY_RETURN(RUN(source, "begin_trial_at_source", path, encoding));
    TRY_RETURN(GENERATE(s, "database_settings"));
    TRY_RETURN(RUN(s, "begin_trial_at_target", encoding));
    for (; t.row < PQntuples(t.tables); t.row++) {
        TRY_RETURN(try_table(&t));
        TRY_RETURN(RUN(source, "set_path", path));
        TRY_RETURN(attempt_end(source, &(status){STATUS_OK}));
    }
    return side_query(source, "ROLLBACK");
}
