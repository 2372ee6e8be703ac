/* Unlogged tables and large objects are not in the stream. They are compared, and those that differ
 * are copied. This avoids COPY, because only side_query() keeps the deadline of the write pause. */
#include "migrate/migrate_internal.h"

enum { STATEMENT_SIZE = 1 << 20 };

/* Run at the replica the texts of the primary's cursor "statements", after `head` and with
 * `separator` between them. */
static status pass_on(struct migration *m, int fetch_count, const char *head, const char *separator)
{
    SCOPED(buf) struct buf sql = {0};
    const char            *fetch = arena_printf(m->arena, "FETCH %d FROM statements", fetch_count);

    for (int count = fetch_count; count == fetch_count;) {
        TRY_RETURN(side_query(m->primary, fetch));
        count = PQntuples(m->primary->result);
        for (int i = 0; i < count; i++) {
            buf_append_cstr(&sql, sql.size == 0 ? head : separator);
            buf_append_cstr(&sql, PQgetvalue(m->primary->result, i, 0));
            if (sql.size < STATEMENT_SIZE && i + 1 < count)
                continue;
            TRY_RETURN(side_query(m->replica, buf_cstr(&sql)));
            buf_reset(&sql);
        }
    }
    return side_query(m->primary, "CLOSE statements");
}

static status copy_table(struct migration *m, const char *name)
{
    enum { FETCH_COUNT = 1000 };

    TRY_RETURN(RUN(m->primary, "unlogged_copy", name));
    const PGresult *texts = side_keep_result(m->primary);

    TRY_RETURN(side_query(m->replica, PQgetvalue(texts, 0, 0)));
    TRY_RETURN(
        side_query(m->primary, arena_printf(m->arena, "DECLARE statements NO SCROLL CURSOR FOR %s",
                                            PQgetvalue(texts, 0, 2))));
    return pass_on(m, FETCH_COUNT, PQgetvalue(texts, 0, 1), ", ");
}

static status complete_tables(struct migration *m)
{
    TRY_RETURN(RUN(m->primary, "row_queries", "u"));
    const PGresult *tables = side_keep_result(m->primary);

    TRY_RETURN(RUN(m->primary, "function_path"));
    const char *path = side_copy_cell(m->primary, 0);

    TRY_RETURN(RUN(&m->source, "encoding"));
    const char *encoding = side_copy_cell(&m->source, 0);

    TRY_RETURN(side_query(m->replica, "BEGIN"));
    TRY_RETURN(migration_run_both(m, STEP("set_path", path)));
    TRY_RETURN(migration_run_both(m, STEP("use_encoding", encoding)));
    for (int i = 0; i < PQntuples(tables); i++) {
        const char *name = PQgetvalue(tables, i, TABLE_NAME);
        bool        differs;

        TRY_RETURN(migration_compare_sums(m, PQgetvalue(tables, i, TABLE_ROWS), &differs));
        if (differs)
            TRY_RETURN(status_wrap(copy_table(m, name), "could not copy unlogged table %s", name));
    }
    return side_query(m->replica, "COMMIT");
}

static void add_number(struct buf *array, const char *text)
{
    buf_printf(array, "%s%.*s", array->size > 0 ? "," : "", (int)strcspn(text, " "), text);
}

static const char *as_array(struct arena *a, struct buf *numbers)
{
    return arena_printf(a, "{%s}", buf_cstr(numbers));
}

/* After a failure, each object is whole, in its old or its new state. */
static status complete_large_objects(struct migration *m)
{
    enum { FETCH_COUNT = 100 };
    SCOPED(buf) struct buf stale = {0}, missing = {0}, pieces = {0};
    struct named_texts     of_primary, of_replica;

    TRY_RETURN(side_read_texts(m->primary, STEP("large_object_hashes"), &of_primary));
    TRY_RETURN(side_read_texts(m->replica, STEP("large_object_hashes"), &of_replica));
    for (const struct difference *d = differences_between(m->arena, &of_primary, &of_replica);
         d != NULL; d = d->next) {
        if (d->source[0] == '\0') {
            add_number(&stale, d->name);
        } else {
            add_number(&missing, d->name);
            add_number(&pieces, d->source);
        }
    }
    TRY_RETURN(RUN(m->primary, "declare_large_objects", as_array(m->arena, &missing),
                   as_array(m->arena, &pieces)));
    TRY_RETURN(side_query(m->replica, "BEGIN"));
    status st = pass_on(m, FETCH_COUNT, "", "");

    if (has_state(st, "42704"))
        return status_hint(st, "create that role at the %s, or give its large objects to another",
                           m->replica->name);
    TRY_RETURN(st);
    TRY_RETURN(side_query(m->replica, "COMMIT"));
    return RUN(m->replica, "unlink_large_objects", as_array(m->arena, &stale));
}

static status complete(struct migration *m, bool has_large_objects, bool has_tables)
{
    TRY_RETURN(RUN(m->primary, "snapshot"));
    if (has_large_objects)
        TRY_RETURN(status_wrap(complete_large_objects(m), "could not copy the large objects"));
    return has_tables ? complete_tables(m) : STATUS_OK;
}

status migration_complete_unstreamed(struct migration *m)
{
    TRY_RETURN(schedules_copy(m));
    TRY_RETURN(migration_run_both(m, STEP("has_unstreamed")));
    bool has_large_objects = side_is_true(m->primary, 0) || side_is_true(m->replica, 0);
    bool has_tables = side_is_true(m->primary, 1);

    if (!has_large_objects && !has_tables)
        return STATUS_OK;
    status st = complete(m, has_large_objects, has_tables);

    side_roll_back(m->primary);
    side_roll_back(m->replica);
    return st;
}
