/* Runs the commands of a replication connection. */
#include <inttypes.h>

#include "env/env.h"
#include "pgwire/walsender.h"
#include "sql/types/type.h"

enum { RESULT_COLUMNS = 4 };

struct call {
    struct connection         *connection;
    struct arena              *a;
    struct replication_command command;
};

/* The values are texts, or NULL. */
static status put_row(struct wire *w, const struct result_column *columns,
                      const char *const *values)
{
    wire_put_row_description(w, columns, RESULT_COLUMNS, NULL);
    wire_begin(w, 'D');
    wire_put_i16(w, RESULT_COLUMNS);
    for (size_t i = 0; i < RESULT_COLUMNS; i++) {
        wire_put_i32(w, values[i] != NULL ? (int64_t)strlen(values[i]) : -1);
        buf_append_cstr(&w->out, values[i] != NULL ? values[i] : "");
    }
    wire_end(w);
    return STATUS_OK;
}

#define COLUMN(label, oid)                                                                         \
    {                                                                                              \
        .name = (label), .type = (oid), .typmod = -1                                               \
    }

static status identify_system(struct sql_session *s, const struct call *x)
{
    static const struct result_column columns[RESULT_COLUMNS] = {
        COLUMN("systemid", OID_TEXT), COLUMN("timeline", OID_INT4), COLUMN("xlogpos", OID_TEXT),
        COLUMN("dbname", OID_TEXT)};
    struct system_identity system;

    TRY_RETURN(session_identify_system(s, &system));
    return put_row(&x->connection->wire, columns,
                   (const char *[]){arena_printf(x->a, "%" PRIu64, system.id), "1",
                                    arena_printf(x->a, LSN_FMT, LSN_ARGS(system.lsn)),
                                    system.database});
}

static status create_slot(struct sql_session *s, const struct call *x)
{
    static const struct result_column columns[RESULT_COLUMNS] = {
        COLUMN("slot_name", OID_TEXT), COLUMN("consistent_point", OID_TEXT),
        COLUMN("snapshot_name", OID_TEXT), COLUMN("output_plugin", OID_TEXT)};
    const struct slot_definition *d = &x->command.slot;
    const char                   *snapshot;
    uint64_t                      lsn;

    TRY_RETURN(session_create_slot(s, d, x->a, &lsn, &snapshot));
    return put_row(
        &x->connection->wire, columns,
        (const char *[]){d->name, arena_printf(x->a, LSN_FMT, LSN_ARGS(lsn)), snapshot, d->plugin});
}

static status send_rows(void *sink, slice rows)
{
    struct result_sink *k = sink;

    return k->copy_out_row(k, rows);
}

static status send_table(struct sql_session *s, const struct call *x)
{
    struct result_sink *k = &x->connection->sink.base;

    TRY_RETURN(k->copy_out_begin(k, COPY_BINARY, 0));
    TRY_RETURN(session_send_table(s, x->command.lsn, (uint32_t)x->command.table_oid, send_rows, k));
    return k->copy_out_end(k);
}

static status run(struct sql_session *s, void *call)
{
    const struct call *x = call;

    switch (x->command.verb) {
    case IDENTIFY_SYSTEM:
        return identify_system(s, x);
    case CREATE_SLOT:
        return create_slot(s, x);
    case DROP_SLOT:
        return session_drop_slot(s, x->command.slot.name, x->command.waits);
    case SEND_TABLE:
        return send_table(s, x);
    case START_REPLICATION:
        break;
    }
    return walsender_run(x->connection, &x->command);
}

status connection_run_replication(struct connection *c, slice text)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), session_account(c->session));
    struct call                 x = {c, .a = a};
    status                      st = replication_command_parse(a, text, &x.command);

    if (st == STATUS_NO_DATA)
        return session_simple_query(c->session, text);
    if (!st_ok(st)) {
        session_note_error(c->session);
        return st;
    }
    TRY_RETURN(session_run_command(c->session, text, run, &x));
    return c->sink.base.complete(&c->sink.base, x.command.tag);
}
