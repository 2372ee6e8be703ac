/* What monitoring tools ask of PostgreSQL's log and files. A cluster has many logs, so its "position"
 * is a number that keeps the two promises that tools rely on: it never falls, and it moves only after
 * a commit (docs/design/15-sessions.md). */
#include "sql/catalog/descriptor.h"
#include "sql/func/implement.h"
#include "sql/session/session_internal.h"
#include "sql/types/counter.h"

FN(current_query)
{
    const struct sql_session *s = call->context->session;

    *null = s == NULL || s->client_query.data == NULL;
    return *null ? STATUS_OK : fn_return_text(call, s->client_query, out);
}

void session_count(const struct sql_session *s, enum counter which)
{
    struct counted database = counted_database(s->server->catalog, s->context.database_oid);

    counters_of(&database)[which]++;
}

uint64_t server_log_position(struct sql_server *server, uint64_t heard)
{
    server->log_position = MAX(server->log_position, heard);
    /* The time is above every position from before a restart. */
    if (!server->log_position_is_current)
        server->log_position = MAX(server->log_position + 1, (uint64_t)sql_now_us(server->env));
    server->log_position_is_current = true;
    return server->log_position;
}

FN(pg_current_wal_lsn)
{
    struct sql_session *s;
    uint64_t            position;

    TRY_RETURN(session_of_call(call, &s));
    TRY_RETURN(peers_log_position(s, &position));
    *out = counter_pack(position);
    return STATUS_OK;
}

/* There are no segments of PostgreSQL's log, and none to archive. */
FN_SET(no_files)
{
    (void)cursor, (void)out;
    return STATUS_NO_DATA;
}

struct temp_files {
    struct temp_use {
        uint32_t process_id;
        uint64_t size;
    } * items;
    size_t count, capacity, position;
};

/* Temporary files have no names. One row stands for all files of a session of this node. */
FN_SET(pg_ls_tmpdir)
{
    struct temp_files  *files = *cursor;
    struct sql_session *s;
    uint32_t tablespace = call->arg_count > 0 ? (uint32_t)args[0].i : OID_TABLESPACE_DEFAULT;

    TRY_RETURN(session_of_call(call, &s));
    if (tablespace == OID_TABLESPACE_GLOBAL)
        return STATUS_NO_DATA;
    if (tablespace != OID_TABLESPACE_DEFAULT)
        return status_new(ST_UNDEFINED_OBJECT, "tablespace with OID %u does not exist", tablespace);
    if (files == NULL) {
        files = *cursor = ARENA_NEW(call->call_arena, struct temp_files);
        LIST_FOR_EACH (it, &s->server->sessions) {
            const struct sql_context *c = &CONTAINER_OF(it, struct sql_session, link)->context;

            ARENA_GROW(call->call_arena, files->items, files->count, files->capacity);
            if (c->temp.used > 0)
                files->items[files->count++] = (struct temp_use){c->process_id, c->temp.used};
        }
    }
    if (files->position == files->count)
        return STATUS_NO_DATA;
    const struct temp_use *use = &files->items[files->position++];

    out[0].s = slice_cstr(arena_printf(call->arena, "pgsql_tmp%u.0", use->process_id));
    out[1].i = (int64_t)use->size;
    out[2].i = call->context->statement_start_us;
    return STATUS_OK;
}
