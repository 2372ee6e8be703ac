/* Functions that monitoring tools use for PostgreSQL's WAL, files and statistics. A cluster has
 * many logs, so its "WAL position" is a synthetic number with the two properties that tools rely
 * on: it never decreases, and it advances only after a commit (docs/design/15-sessions.md). */
#include "sql/catalog/descriptor.h"
#include "sql/func/implement.h"
#include "sql/catalog/replication/lsn.h"
#include "txn/historical.h"
#include "sql/session/session_internal.h"
#include "sql/types/number/counter.h"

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

static status reset_counters(struct fn_call *call, uint32_t oid, datum *out)
{
    struct sql_session *s;

    TRY_RETURN(session_of_call(call, &s));
    out->s = SLICE_EMPTY;
    return peers_reset_counters(s, oid);
}

FN(pg_stat_reset)
{
    return reset_counters(call, 0, out);
}

FN(pg_stat_reset_single_table_counters)
{
    out->s = SLICE_EMPTY;
    return args[0].i != 0 ? reset_counters(call, (uint32_t)args[0].i, out) : STATUS_OK;
}

/* The counts of these views are always 0. */
FN(pg_stat_reset_shared)
{
    static const char *const targets[] = {
        "archiver", "bgwriter", "recovery_prefetch", "wal", "checkpointer", "io", "slru"};
    size_t count = dialect_has(call->context, SINCE_17_CATALOGS) ? ARRAY_LEN(targets) : 4;

    out->s = SLICE_EMPTY;
    for (size_t i = 0; i < count; i++)
        if (slice_eq(args[0].s, slice_cstr(targets[i])))
            return STATUS_OK;
    return status_hint(
        status_new(ST_INVALID_PARAMETER_VALUE, "unrecognized reset target: \"%.*s\"",
                   (int)args[0].s.size, args[0].s.data),
        "Target must be \"archiver\", \"bgwriter\", \"recovery_prefetch\", or \"wal\".");
}

/* Nodes have neither function call counts nor these caches. Each scan of a view fetches fresh
 * counts, so there is no snapshot to clear and nothing to flush. */
FN(no_statistics)
{
    out->s = SLICE_EMPTY;
    return STATUS_OK;
}

void server_note_commit(struct sql_server *server, hlc_ts ts)
{
    if (ts == 0)
        ts = hlc_peek(txn_system_clock(server->txns));
    server->unlogged_ts = MAX(server->unlogged_ts, ts);
}

uint64_t server_log_position(struct sql_server *server, uint64_t heard)
{
    /* The start is later than every position from before a restart. */
    server->log_position =
        MAX(server->log_position, lsn_of_end(hlc_from_timestamptz(server->start_us)));
    if (server->unlogged_ts != 0)
        server->log_position = MAX(server->log_position + 4, lsn_of_end(server->unlogged_ts));
    server->unlogged_ts = 0;
    return server->log_position = MAX(server->log_position, heard);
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

/* There are no WAL segments in PostgreSQL's sense, and none to archive. */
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

/* Temporary files have no names. One row covers all files of one session on this node. */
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
