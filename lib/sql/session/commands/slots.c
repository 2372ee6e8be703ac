#include "sql/session/commands/slots.h"

#include "cluster/membership.h"
#include "range/pb.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/replication/inline_log.h"
#include "sql/exec/sorted_set.h"
#include "sql/func/implement.h"
#include "sql/session/server/workers.h"
#include "sql/session/session_internal.h"
#include "sql/types/container/array.h"
#include "sql/types/container/record.h"
#include "sql/types/number/counter.h"
#include "sql/types/text/sql_ascii.h"
#include "txn/historical.h"

struct temporary_slot {
    struct temporary_slot *next;
    struct slot_lease     *lease;
};

status session_check_replication(struct sql_session *s)
{
    const struct role_desc *role;

    TRY_RETURN(catalog_view_validate(s->view));
    role = catalog_peek_role(s->view, s->context.user_oid);
    if (role != NULL && (role->superuser || role->replication))
        return STATUS_OK;
    return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be superuser or replication role to %s",
                      s->open ? "use replication slots" : "start walsender");
}

uint64_t sql_server_system_id(struct sql_server *server)
{
    const struct sql_server *node = sql_server_of_node(server);
    const struct cluster    *cluster = node->catalog->cluster;

    return cluster != NULL ? get_u64be(cluster_id(cluster)) >> 1 : (uint64_t)node->start_us;
}

/* A standby gets the passwords of all roles, and may ask for any time. */
static status admit_standby(const struct sql_session *s)
{
    if (s->is_walsender && s->identity.is_superuser)
        return STATUS_OK;
    return status_new(ST_INSUFFICIENT_PRIVILEGE,
                      "a standby needs the replication connection of a superuser");
}

status session_send_table(struct sql_session *s, uint64_t lsn, uint32_t oid, standby_send_fn *send,
                          void *arg)
{
    hlc_ts now;

    TRY_RETURN(admit_standby(s));
    TRY_RETURN(slot_now(s->server->txns, &now));
    if (lsn_covers(lsn) == 0 || lsn_covers(lsn) > now)
        return status_new(ST_INVALID_PARAMETER_VALUE, "this cluster has no position " LSN_FMT,
                          LSN_ARGS(lsn));
    return standby_send_table(&s->server->background, &s->context, lsn, oid, send, arg);
}

status session_identify_system(struct sql_session *s, struct system_identity *out)
{
    out->database = s->database;
    out->id = sql_server_system_id(s->server);
    return peers_log_position(s, &out->lsn);
}

void sql_server_plant_lost_transactions(struct sql_server *server)
{
    server->loses_transactions = true;
}

/* ---- leases ---- */

static struct slot_request request_of(const struct sql_session *s, const char *name, bool waits)
{
    /* A lock may take the snapshot, which a replication command has yet to set. */
    bool has_txn = s->txn != NULL && !s->is_walsender && txn_as_of(s->txn) == 0;

    return (struct slot_request){s->server->env, s->server->txns, name,
                                 s->process_id,  waits,           has_txn ? s->txn : NULL};
}

/* The link that points to it, or to NULL. */
static struct temporary_slot **find_temporary(struct sql_session *s, const char *name)
{
    struct temporary_slot **link = &s->temporary_slots;

    while (*link != NULL && strcmp(slot_of((*link)->lease)->name, name) != 0)
        link = &(*link)->next;
    return link;
}

static status drop_temporary(struct temporary_slot **link)
{
    struct temporary_slot t = **link;

    heap_free(*link);
    *link = t.next;
    return slot_release(t.lease, true);
}

void session_drop_temporary_slots(struct sql_session *s)
{
    while (s->temporary_slots != NULL)
        st_clear(drop_temporary(&s->temporary_slots)); /* otherwise it ends with its lease */
}

/* Decided before the slot is acquired, which would reveal or disturb its holder. */
static status refuse_other_tenant(struct sql_session *s, const char *name)
{
    struct slot_info *all;
    size_t            count = 0;

    if (settings_get(s->settings, SETTING_TENANT)[0] != '\0')
        TRY_RETURN(slots_list(s->server->env, s->server->txns, s->scratch, &all, &count));
    for (size_t i = 0; i < count; i++)
        if (strcmp(all[i].record->name, name) == 0 &&
            all[i].record->database_oid != s->context.database_oid)
            return status_new(ST_UNDEFINED_OBJECT, "replication slot \"%s\" does not exist", name);
    return STATUS_OK;
}

status session_drop_slot(struct sql_session *s, const char *name, bool waits)
{
    struct temporary_slot **link = find_temporary(s, name);
    struct slot_request     request = request_of(s, name, waits);
    struct slot_lease      *l;

    if (*link != NULL)
        return drop_temporary(link);
    TRY_RETURN(refuse_other_tenant(s, name));
    TRY_RETURN(slot_acquire(&request, &l));
    return slot_release(l, true);
}

/* *out may be set even after an error. */
static status borrow(struct sql_session *s, const char *name, struct slot_lease **out)
{
    const struct temporary_slot *t = *find_temporary(s, name);
    struct slot_request          request = request_of(s, name, false);

    TRY_RETURN(refuse_other_tenant(s, name));
    if (t != NULL)
        *out = t->lease;
    else
        TRY_RETURN(slot_acquire(&request, out));
    if (slot_of(*out)->database_oid != s->context.database_oid)
        return status_new(ST_WRONG_STATE,
                          "replication slot \"%s\" was not created in this database", name);
    return slot_check(*out);
}

static status give_back(struct slot_lease *l, status st)
{
    status stored;

    if (l == NULL)
        return st;
    stored = slot_of(l)->is_temporary ? slot_save(l) : slot_release(l, false);
    if (st_ok(st))
        return stored;
    st_clear(stored);
    return st;
}

/* Make all later commits of the database come after `lsn`. A transaction with an older snapshot could
 * otherwise commit below it. Decoding the next microsecond counts as a read of all tables. */
static status seal_position(struct sql_session *s, uint64_t lsn)
{
    struct decoder_options all = {.has_messages = true};
    hlc_ts                 ts = lsn_covers(lsn), next = ts + hlc_make(1, 0);
    struct decoder        *d;
    status                 st;

    TRY_RETURN(hlc_update(txn_system_clock(s->server->txns), next));
    d = decoder_new(&s->server->background, &s->context, &all, ts);
    st = decoder_fetch(d, next);
    decoder_free(d);
    return st;
}

/* ---- creating ---- */

static status check_snapshot(struct sql_session *s, enum slot_snapshot how)
{
    const char *fault = NULL;

    if (how == SNAPSHOT_EXPORT && s->block != BLOCK_NONE)
        fault = "'export') must not be called inside a transaction";
    else if (how != SNAPSHOT_USE)
        return STATUS_OK;
    else if (s->block == BLOCK_NONE)
        fault = "'use') must be called inside a transaction";
    else if (txn_isolation(s->txn) != TXN_SNAPSHOT)
        fault = "'use') must be called in REPEATABLE READ isolation mode transaction";
    else if (!snapshot_may_be_set(s))
        fault = "'use') must be called before any query";
    if (fault == NULL)
        return STATUS_OK;
    return status_new(ST_ACTIVE_TRANSACTION, "CREATE_REPLICATION_SLOT ... (SNAPSHOT %s", fault);
}

static status start_slot(struct sql_session *s, struct slot_lease *l, enum slot_snapshot how)
{
    TRY_RETURN(inline_log_prepare_slot(s->server->catalog, s->context.database_oid,
                                       s->txn != NULL ? s->context.catalog : NULL));
    TRY_RETURN(slot_start(l));
    /* A subscriber creates such a slot for each table, and reads that table at the position. */
    return how == SNAPSHOT_USE ? STATUS_OK : seal_position(s, slot_of(l)->confirmed_lsn);
}

status session_create_slot(struct sql_session *s, const struct slot_definition *d, struct arena *a,
                           uint64_t *lsn, const char **exported)
{
    struct slot_request  request = request_of(s, d->name, false);
    slot_record          model = {.plugin = arena_strdup(a, d->plugin),
                                  .database_oid = s->context.database_oid,
                                  .is_temporary = d->is_temporary,
                                  .is_two_phase = d->is_two_phase};
    const struct plugin *plugin;
    struct slot_lease   *l;
    status               st;

    if (s->txn != NULL && txn_has_writes(s->txn))
        return status_new(ST_ACTIVE_TRANSACTION, "cannot create logical replication slot in "
                                                 "transaction that has performed writes");
    TRY_RETURN(plugin_find(d->plugin, &plugin));
    TRY_RETURN(check_snapshot(s, d->snapshot));
    TRY_RETURN(slot_create(&request, &model, &l));
    st = start_slot(s, l, d->snapshot);
    *lsn = slot_of(l)->confirmed_lsn;
    *exported = NULL;
    if (!st_ok(st)) {
        st_clear(slot_release(l, true));
        return st;
    }
    (void)server_log_position(s->server, *lsn);
    if (d->is_temporary) {
        struct temporary_slot *t = heap_must_alloc(s->heap, 1, sizeof *t);

        *t = (struct temporary_slot){s->temporary_slots, l};
        s->temporary_slots = t;
    } else {
        st_clear(slot_release(l, false)); /* the slot is stored */
    }
    if (d->snapshot == SNAPSHOT_USE)
        return snapshot_use(s, lsn_covers(*lsn));
    return d->snapshot == SNAPSHOT_EXPORT ? snapshot_export(s, lsn_covers(*lsn), a, exported)
                                          : STATUS_OK;
}

/* ---- reading ---- */

static void describe_holder(const struct sql_session *s, struct slot_lease *l)
{
    slot_holder *h = slot_of(l)->holder;

    h->user_oid = s->context.session_user_oid;
    h->application = slot_keep_text(l, settings_get(s->settings, SETTING_APPLICATION_NAME));
    h->client_address = s->client_address;
    h->client_port = s->socket.client_port;
    h->started_us = hlc_wall_us(hlc_from_timestamptz(s->start_us));
}

status slot_reader_open(struct slot_reader *r, struct sql_session *s, const char *name,
                        uint64_t lsn, const struct plugin_option *options, size_t count)
{
    const slot_record *slot;
    hlc_ts             now;

    TRY_RETURN(borrow(s, name, &r->lease));
    slot = slot_of(r->lease);
    if (s->is_walsender)
        describe_holder(s, r->lease);
    if (lsn > slot->resume_lsn) {
        TRY_RETURN(slot_now(s->server->txns, &now));
        if (lsn_covers(lsn) > now)
            return status_new(ST_INVALID_PARAMETER_VALUE,
                              "requested starting point " LSN_FMT " is ahead of this cluster",
                              LSN_ARGS(lsn));
    }
    r->start_lsn = MAX(lsn, slot->resume_lsn);
    r->timeout_us = (uint64_t)settings_get_int(s->settings, SETTING_WAL_SENDER_TIMEOUT) * 1000;
    r->output.c = &s->context;
    r->output.recoder = &s->recoder;
    TRY_RETURN(output_open(&r->output, slot->plugin, options, count));
    if (r->output.decoding.is_standby)
        TRY_RETURN(admit_standby(s));
    r->output.decoding.loses_transactions = sql_server_of_node(s->server)->loses_transactions;
    r->decoder = decoder_new(&s->server->background, &s->context, &r->output.decoding,
                             lsn_covers(r->start_lsn));
    return decoder_check_publications(r->decoder);
}

static status send_lone_message(void *slot_reader, slice content)
{
    struct slot_reader *r = slot_reader;

    return r->output.plugin->write(
        &r->output, &(struct stream_change){CHANGE_MESSAGE, r->start_lsn, .after = content});
}

status slot_reader_begin(struct slot_reader *r, struct sql_session *s)
{
    if (!r->output.decoding.is_standby)
        return STATUS_OK;
    return standby_send_catalog(&s->server->background, &s->context,
                                sql_server_system_id(s->server), r->start_lsn, send_lone_message,
                                r);
}

status slot_reader_step(struct slot_reader *r, struct stream_change *out)
{
    slot_record *slot = slot_of(r->lease);

    TRY_RETURN(decoder_next(r->decoder, out));
    slot->transactions += out->kind == CHANGE_COMMIT;
    slot->bytes += out->before.size + out->after.size;
    return r->output.plugin->write(&r->output, out);
}

status slot_reader_close(struct slot_reader *r, status st)
{
    decoder_free(r->decoder);
    output_close(&r->output);
    if (r->lease != NULL)
        slot_of(r->lease)->holder->sent_lsn = 0;
    return give_back(r->lease, st);
}

/* ---- the SQL functions ---- */

/* No rollback undoes the call, so the server must not repeat it. */
static status begin_call(struct fn_call *call, struct sql_session **out)
{
    TRY_RETURN(session_of_call(call, out));
    TRY_RETURN(session_check_replication(*out));
    TRY_RETURN(session_before_binding(*out));
    (*out)->is_final = (*out)->context.touched_outside = true;
    replay_off(*out);
    return STATUS_OK;
}

static status name_and_lsn(struct fn_call *call, datum name, uint64_t lsn, datum *out)
{
    struct record_shape shape = {OID_RECORD, 2,
                                 (const char *[]){"slot_name", call->fn->column_names[1]},
                                 .types = (uint32_t[]){OID_NAME, OID_PG_LSN}};

    return record_build_shaped(call->arena, &shape, (datum[]){name, counter_pack(lsn)},
                               (bool[2]){false}, &out->s);
}

FN(pg_create_logical_replication_slot)
{
    struct slot_definition d = {arena_cstr(call->arena, args[0].s),
                                arena_cstr(call->arena, args[1].s), args[2].b, args[3].b,
                                SNAPSHOT_NOTHING};
    struct sql_session    *s;
    const char            *exported;
    uint64_t               lsn;

    TRY_RETURN(begin_call(call, &s));
    TRY_RETURN(session_create_slot(s, &d, call->arena, &lsn, &exported));
    return name_and_lsn(call, args[0], lsn, out);
}

FN(pg_drop_replication_slot)
{
    struct sql_session *s;

    out->s = SLICE_EMPTY;
    TRY_RETURN(begin_call(call, &s));
    return session_drop_slot(s, arena_cstr(call->arena, args[0].s), false);
}

/* The position is shown as in pg_replication_slots. */
static status advance(struct sql_session *s, struct slot_lease *l, uint64_t *lsn)
{
    uint64_t current, shown;

    TRY_RETURN(peers_log_position(s, &current));
    shown = MIN(slot_of(l)->confirmed_lsn, current);
    if (*lsn < shown)
        return status_new(ST_WRONG_STATE,
                          "cannot advance replication slot to " LSN_FMT ", minimum is " LSN_FMT,
                          LSN_ARGS(*lsn), LSN_ARGS(shown));
    *lsn = MIN(*lsn, current);
    if (*lsn > slot_of(l)->resume_lsn)
        TRY_RETURN(seal_position(s, *lsn));
    slot_confirm(l, *lsn);
    return STATUS_OK;
}

FN(pg_replication_slot_advance)
{
    uint64_t            lsn = counter_value(args[1]);
    struct slot_lease  *l = NULL;
    struct sql_session *s;
    status              st;

    TRY_RETURN(begin_call(call, &s));
    if (lsn == 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid target WAL LSN");
    st = borrow(s, arena_cstr(call->arena, args[0].s), &l);
    TRY_RETURN(give_back(l, st_ok(st) ? advance(s, l, &lsn) : st));
    return name_and_lsn(call, args[0], lsn, out);
}

/* The result is no higher than the LSN of the message's commit. */
FN(pg_logical_emit_message)
{
    struct sql_context    *c = call->context;
    statement_log_message  m;
    SCOPED(buf) struct buf bytes = {.heap = arena_heap(call->arena)};
    slice                  content = args[2].s;
    hlc_ts                 ts;

    if (sql_ascii_is_on(c) && call->fn->arg_types[2] == OID_TEXT) {
        sql_ascii_narrow(content, &bytes);
        content = buf_slice(&bytes);
    }
    linera__statements__message__init(&m);
    m.is_transactional = args[0].b;
    m.prefix = arena_cstr(call->arena, args[1].s);
    m.content = pb_bytes(content);
    c->touched_outside |= !m.is_transactional;
    TRY_RETURN(inline_log_add_message(c->catalog, &m, &ts));
    *out = counter_pack(lsn_of_row(ts, 0));
    return STATUS_OK;
}

FN(unsupported_replication)
{
    (void)out;
    return status_new(ST_FEATURE_NOT_SUPPORTED, "%s() is not supported", call->fn->name);
}

/* As in PostgreSQL, all rows are computed and confirmed before the first is returned. */
enum { ROW_NUMBER, ROW_LSN, ROW_XID, ROW_DATA, ROW_COLUMNS };
enum { ARG_NAME, ARG_LSN, ARG_COUNT, ARG_OPTIONS };

struct changes_call {
    struct slot_reader reader;
    struct sorted_set *rows;
    int64_t            count, count_max;
    hlc_ts             to;
};

static status keep_message(void *call, const struct stream_change *c, UNUSED uint64_t lsn,
                           slice message)
{
    struct changes_call *x = call;

    return sorted_set_add(
        x->rows, (datum[]){{.i = x->count++}, counter_pack(c->lsn), {.i = c->xid}, {.s = message}},
        (bool[ROW_COLUMNS]){false});
}

static status read_options(struct arena *a, slice array, struct plugin_option **out, size_t *count)
{
    struct array_view view;
    datum            *values;
    bool             *nulls;

    TRY_RETURN(array_unpack(a, array, &view, &values, &nulls));
    if (view.has_nulls || view.count % 2 != 0)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "array must %s",
                          view.has_nulls ? "not contain nulls" : "have even number of elements");
    *count = view.count / 2;
    *out = ARENA_ARRAY(a, struct plugin_option, *count);
    for (size_t i = 0; i < *count; i++)
        (*out)[i] = (struct plugin_option){arena_cstr(a, values[2 * i].s),
                                           arena_cstr(a, values[2 * i + 1].s)};
    return STATUS_OK;
}

/* *lsn is the position after the last transaction that was read. */
static status read_changes(struct changes_call *x, uint64_t *lsn)
{
    struct stream_change c;
    status               st;

    while (decoder_position(x->reader.decoder) < x->to) {
        TRY_RETURN(decoder_fetch(x->reader.decoder, x->to));
        while (st_ok(st = slot_reader_step(&x->reader, &c))) {
            *lsn = c.lsn;
            if (c.kind == CHANGE_COMMIT && x->count >= x->count_max)
                return STATUS_OK;
        }
        if (st != STATUS_NO_DATA)
            return st;
    }
    *lsn = lsn_of_end(x->to);
    return STATUS_OK;
}

static status fill(struct fn_call *call, const datum *args, const bool *nulls,
                   struct changes_call *x)
{
    struct output        *output = &x->reader.output;
    struct plugin_option *options = NULL;
    struct sql_session   *s;
    size_t                count = 0;
    uint64_t              lsn;

    TRY_RETURN(begin_call(call, &s));
    if (nulls[ARG_NAME] || nulls[ARG_OPTIONS])
        return status_new(ST_NULL_NOT_ALLOWED, "%s must not be null",
                          nulls[ARG_NAME] ? "slot name" : "options array");
    TRY_RETURN(read_options(call->arena, args[ARG_OPTIONS].s, &options, &count));
    TRY_RETURN(slot_reader_open(&x->reader, s, arena_cstr(call->arena, args[ARG_NAME].s), 0,
                                options, count));
    output->makes_text = call->fn->column_types[ROW_DATA - 1] != OID_BYTEA;
    if (output->plugin->is_binary && output->makes_text)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "logical decoding output plugin \"%s\" produces binary output, but "
                          "function \"%s\" expects textual data",
                          output->plugin->name, call->fn->name);
    TRY_RETURN(slot_now(s->server->txns, &x->to));
    if (!nulls[ARG_LSN] && counter_value(args[ARG_LSN]) != 0)
        x->to = MIN(x->to, lsn_covers(counter_value(args[ARG_LSN])));
    x->count_max = nulls[ARG_COUNT] || args[ARG_COUNT].i == 0 ? INT64_MAX : args[ARG_COUNT].i;
    TRY_RETURN(read_changes(x, &lsn));
    if (strstr(call->fn->name, "_peek_") == NULL)
        slot_confirm(x->reader.lease, lsn);
    return STATUS_OK;
}

static void free_rows(void *rows)
{
    sorted_set_free(rows);
}

/* pg_logical_slot_get_changes() and its three variants. */
FN_SET(slot_changes)
{
    static const uint32_t types[ROW_COLUMNS] = {OID_INT8, OID_PG_LSN, OID_INT8, OID_BYTEA};
    datum                 row[ROW_COLUMNS];
    bool                  row_nulls[ROW_COLUMNS];

    if (*cursor == NULL) {
        struct changes_call x = {.reader.output = {.send = keep_message, .ctx = &x},
                                 .rows = sorted_set_open(call->context, types, ROW_COLUMNS, 1)};

        arena_on_end(call->call_arena, free_rows, *cursor = x.rows);
        TRY_RETURN(slot_reader_close(&x.reader, fill(call, args, nulls, &x)));
    }
    TRY_RETURN(sorted_set_next(*cursor, call->arena, row, row_nulls));
    for (size_t i = ROW_LSN; i < ROW_COLUMNS; i++) {
        out[i - 1] = row[i];
        out_nulls[i - 1] = false;
    }
    return STATUS_OK;
}
