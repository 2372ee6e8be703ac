/* The session hooks, and the session operations of forward_session.h. */
#include "base/assert.h"
#include "forward/forward_internal.h"
#include "sql/catalog/catalog.h"
#include "sql/sequence/sequence.h"

static struct forward_state *forward_open(void *ctx, struct sql_session *s)
{
    struct forward_base  *base = ctx;
    struct forward_state *t = heap_must_alloc(s->heap, 1, sizeof *t);

    t->pinning = base->pinning;
    t->peers = &base->peers;
    umap_init(&t->hints, s->heap);
    umap_init(&t->estimates, s->heap);
    buf_init(&t->values, s->heap);
    buf_init(&t->records, s->heap);
    buf_init(&t->permit, s->heap);
    buf_init(&t->token.bytes, s->heap);
    return t;
}

static void forward_close(struct sql_session *s)
{
    struct forward_state *t = s->forward;

    routing_free(s);
    umap_deinit(&t->hints);
    umap_deinit(&t->estimates);
    buf_deinit(&t->values);
    buf_deinit(&t->records);
    buf_deinit(&t->permit);
    buf_deinit(&t->token.bytes);
    peer_state_free(t->gateway);
    heap_free(t->server_address);
    s->server->remote_count -= s->place.is_remote;
    heap_free(t);
}

/* `is_committed`: only those that have outlived their transaction. */
static bool has_held_cursor(const struct sql_session *s, bool is_committed)
{
    slice name;
    void *value;

    for (size_t at = 0; hmap_next(&s->portals, &at, &name, &value);) {
        const struct portal *x = value;

        if (is_committed ? x->is_held : x->is_holdable)
            return true;
    }
    return false;
}

/* These take effect with the statement or commit that creates them. */
static bool has_lock_channel_or_slot(const struct sql_session *s)
{
    return advisory_has_session_locks(s) || session_is_listening(s) || s->temporary_slots != NULL;
}

bool forward_is_pinned(const struct sql_session *s)
{
    return (s->temp.schema_oid != 0 && s->forward->temp_state != TEMP_EMPTY) ||
           has_lock_channel_or_slot(s) || has_held_cursor(s, false);
}

bool forward_stays_pinned(const struct sql_session *s)
{
    if (s->block == BLOCK_NONE)
        return forward_is_pinned(s);
    return (s->temp.schema_oid != 0 && s->forward->temp_state == TEMP_USED) ||
           has_lock_channel_or_slot(s) || has_held_cursor(s, true);
}

void forward_note_pinning(struct sql_session *s)
{
    s->forward->was_pinned = true;
    routing_note_pinning(s);
}

static status try_to_decline(struct sql_session *s)
{
    status st = s->forward->host->decline(s->forward->host);

    s->is_final |= !st_ok(st); /* the remote session has ended */
    return st;
}

static status before_binding(struct sql_session *s)
{
    forward_note_pinning(s);
    return s->place.is_remote ? try_to_decline(s) : STATUS_OK;
}

/* ---- the gateway session ---- */

void forward_put_identity(const struct sql_session *s, struct buf *out)
{
    const char *const texts[] = {s->user, s->database, s->client_address,
                                 s->socket.server_address != NULL ? s->socket.server_address : ""};
    const uint64_t    numbers[] = {s->process_id,           s->identity.login_oid,
                                   s->context.database_oid, s->socket.client_port,
                                   s->socket.server_port,   (uint64_t)s->node_start_us,
                                   s->identity.tenant_oid};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        buf_put_sized(out, slice_cstr(texts[i]));
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
        buf_put_varint(out, numbers[i]);
}

/* A Parse locks tables. Release them, or the remote session might wait behind DDL that waits for
 * these locks. */
static status MAY_YIELD undo_parses(struct sql_session *s)
{
    int64_t          start_us = s->context.txn_start_us;
    struct txn_modes opening = transaction_modes(s);

    transaction_rollback(s);
    replay_reset(s);
    if (!s->forward->was_in_block)
        return STATUS_OK;
    TRY_RETURN(transaction_open_block(s, &opening));
    s->context.txn_start_us = start_us;
    replay_note_modes(s, &opening);
    return STATUS_OK;
}

bool forward_start_over(struct sql_session *s)
{
    status st = forward_is_possible(s) ? STATUS_OK : undo_parses(s);

    if (st_ok(st))
        return true;
    st_clear(st);
    transaction_rollback(s);
    forward_set_remote_status(s, 'T', 0);
    forward_lose_remote(s, SLICE_EMPTY, 0);
    return false;
}

void forward_begin_waiting(struct sql_session *s, slice text)
{
    s->state_change_us = sql_now_us(s->server->env);
    if (text.size > 0) {
        session_show_text(s, text);
        s->query_start_us = s->state_change_us;
    }
    if (session_transaction_state(s) == 'I')
        s->context.txn_start_us = s->state_change_us;
    s->running = true; /* the remote session enforces the timeouts */
    transaction_timer_pause(s, true);
    session_watch_by(s->server, 0);
}

void forward_end_waiting(struct sql_session *s)
{
    (void)forward_take_cancel(s);
    s->running = false;
    s->interrupt = INTERRUPT_NONE;
    transaction_timer_pause(s, false);
    s->state_change_us = sql_now_us(s->server->env);
}

bool forward_take_cancel(struct sql_session *s)
{
    if (s->interrupt == INTERRUPT_NONE || s->interrupt == INTERRUPT_GONE)
        return false;
    s->interrupt = INTERRUPT_NONE;
    env_cancel_clear(s->server->env);
    return true;
}

void forward_set_remote_status(struct sql_session *s, char state, uint64_t idle_limit_us)
{
    if (s->place.remote_state == 0) {
        s->server->forwarded++;
        if (s->block != BLOCK_NONE)
            transaction_rollback(s);
        replay_reset(s);
    }
    s->place.remote_state = state;
    s->place.idle_limit_us = idle_limit_us;
    transaction_timer_stop(s);
}

void forward_end_remote(struct sql_session *s)
{
    s->place.remote_state = 0;
    s->forward->key = 0;
}

void forward_lose_remote(struct sql_session *s, slice token, uint64_t since_us)
{
    char state = s->place.remote_state;

    routing_forget(s);
    forward_end_remote(s);
    s->server->forwarded_lost += state != 0;
    if (state != 'T' && state != 'E')
        return;
    s->block = state == 'T' ? BLOCK_EXPLICIT : BLOCK_FAILED;
    s->place.is_lost = !kv_is_planted(sql_server_kv(s->server), FORWARD_BUG_FORGETS);
    s->is_untouched = false;
    s->forward->lost_since_us = since_us;
    buf_set(&s->forward->token.bytes, token);
    session_close_statement(s, ""); /* the remote session may have had a newer one */
    replay_off(s);
}

status forward_resolve_token(struct sql_session *s, slice token, uint64_t since_us)
{
    TRY_RETURN(commit_token_resolve(s->server->txns, token, since_us));
    historical_note_commit_elsewhere(s);
    return STATUS_OK;
}

void forward_make_permit(struct sql_session *s, uint64_t node_id, struct buf *out)
{
    enum { RUN_US = 200 * 1000 }; /* a statement that runs longer hardly notices a round trip */
    const struct txn_anchor *anchor = routing_anchor(s);
    uint64_t                 distance_us = peers_facts(s->forward->peers, node_id).distance_us;

    buf_reset(out);
    if (anchor != NULL && routing_uses_permits(s, node_id))
        commit_permit_make(s->server->txns, anchor, RUN_US + 2 * distance_us, out);
}

void forward_note_token(struct sql_session *s, slice token)
{
    struct txn_anchor *anchor = routing_anchor(s);

    if (anchor != NULL)
        *anchor = commit_token_anchor(token);
}

status forward_resolve_permit(struct sql_session *s, slice permit, uint64_t since_us)
{
    TRY_RETURN(commit_permit_resolve(s->server->txns, permit, since_us));
    historical_note_commit_elsewhere(s);
    return STATUS_OK;
}

static status commit_lost(struct sql_session *s)
{
    if (s->forward->token.bytes.size == 0)
        return session_lost_error();
    return forward_resolve_token(s, buf_slice(&s->forward->token.bytes), s->forward->lost_since_us);
}

/* ---- the remote session ---- */

/* A dropped role keeps its limits and audit classes, but only the gateway still knows them. */
static status join_limits(struct sql_session *s)
{
    if (catalog_peek_role(s->view, s->identity.login_oid) == NULL)
        return status_new(ST_INVALID_AUTHORIZATION, "role \"%s\" does not exist", s->user);
    limits_join(s);
    return STATUS_OK;
}

status forward_learn_roles(struct sql_session *s)
{
    status st = transaction_begin_statement(s);

    if (st_ok(st))
        st = catalog_view_validate(s->view);
    if (st_ok(st)) {
        identity_follow(s);
        if (s->usage == &s->server->no_usage)
            st = join_limits(s);
    }
    transaction_rollback(s);
    return st;
}

status forward_open_remote(struct sql_server *server, slice introduction, struct result_sink *sink,
                           struct remote_host *host, struct sql_session **out,
                           struct peer_state **gateway)
{
    SCOPED(arena) struct arena *a = arena_new(server->heap, NULL);
    const char                 *texts[4];
    uint64_t                    n[6];
    struct sql_session         *s;
    slice                       text = SLICE_EMPTY;
    bool                        is_whole = true;
    status                      st;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        is_whole &= take_sized(&introduction, &text);
        texts[i] = arena_cstr(a, text);
    }
    for (size_t i = 0; i < ARRAY_LEN(n); i++)
        is_whole &= take_varint(&introduction, &n[i]);
    if (!is_whole || n[0] > INT32_MAX || (uint32_t)n[1] == 0 || (uint32_t)n[2] == 0)
        return status_new(ST_PROTOCOL_VIOLATION,
                          "the identity of a forwarded session is malformed");
    TRY_RETURN(session_create(
        server,
        &(struct session_start){.user = texts[0], .database = texts[1], .client_address = texts[2]},
        sink, &s));
    server->remote_count++;
    s->place.is_remote = true;
    s->forward->host = host;
    s->forward->gateway = peer_state_new(s);
    s->forward->server_address = heap_strdup(s->heap, texts[3]);
    s->socket = (struct session_socket){s->forward->server_address, (uint16_t)n[3], (uint16_t)n[4]};
    s->process_id = s->context.process_id = (uint32_t)n[0];
    s->node_start_us = (int64_t)n[5];
    s->identity.login_oid = (uint32_t)n[1];
    if (take_varint(&introduction, &n[1]))
        s->identity.tenant_oid = (uint32_t)n[1];
    identity_apply(s, SETTING_SESSION_AUTHORIZATION, "");
    st = forward_learn_roles(s);
    if (!st_ok(st)) {
        session_close(s);
        return st;
    }
    s->context.database_oid = (uint32_t)n[2];
    s->open = s->settings_changed = true;
    *out = s;
    *gateway = s->forward->gateway;
    return STATUS_OK;
}

void forward_set_permit(struct sql_session *s, slice permit)
{
    buf_set(&s->forward->permit, permit);
    s->place.next_txn_id = commit_permit_id(permit);
}

void forward_set_gateway(struct sql_session *s, uint64_t node_id)
{
    s->context.gateway_id = node_id;
}

void forward_follow_clock(struct sql_session *s, int64_t now_us)
{
    enum { OFFSET_MAX_US = 1000 * 1000 }; /* an older request was delayed somewhere */
    int64_t own_us = sql_now_us(s->server->env);

    if (now_us > own_us - OFFSET_MAX_US && now_us < own_us + OFFSET_MAX_US)
        s->context.clock_offset_us = now_us - own_us;
    s->is_forwarded = true; /* each request carries the clock */
}

slice forward_announce_token(struct sql_session *s)
{
    status st;

    s->is_untouched = false;
    if (s->block != BLOCK_EXPLICIT || s->txn == NULL || !txn_has_writes(s->txn))
        return SLICE_EMPTY;
    st = commit_token_renew(s->txn, &s->forward->token, NULL);
    s->is_untouched = st_ok(st);
    st_clear(st); /* the commit will get the same error */
    return s->is_untouched ? buf_slice(&s->forward->token.bytes) : SLICE_EMPTY;
}

static status ask_host(struct sql_session *s)
{
    struct forward_state      *t = s->forward;
    const struct commit_cause *cause = &s->cause;
    const struct portal       *x = s->utility;
    struct remote_commit       m = {.is_answered = cause->is_answered || cause->statement != NULL,
                                    .is_statement = cause->statement != NULL,
                                    .chains = cause->statement != NULL && cause->statement->chain,
                                    .rest = cause->rest,
                                    .is_named = x != NULL && x->run.statement->name[0] != '\0'};
    bool                       has_changed;

    /* Without the token, the gateway could neither run the remaining statements nor tell whether
     * the session is pinned. */
    if (m.rest.size == 0 && !forward_is_pinned(s))
        TRY_RETURN(commit_permit_take(s->txn, buf_slice(&t->permit), &t->token, &m.has_permit));
    TRY_RETURN(commit_token_renew(s->txn, &t->token, &has_changed));
    m.pins = forward_stays_pinned(s) || has_held_cursor(s, false);
    m.token = buf_slice(&t->token.bytes);
    m.is_announced = s->is_untouched && !has_changed && m.is_statement && !m.chains &&
                     !s->is_multi && (x == NULL || x->name[0] == '\0') && !forward_is_pinned(s) &&
                     !state_transfer_has_other_settings(s, t->gateway);
    return t->host->before_commit(t->host, &m);
}

static status MAY_YIELD pin_by_commit(struct sql_session *s)
{
    if (s->temp.schema_oid != 0 && !s->temp.is_lost) {
        TRY_RETURN(catalog_view_validate(s->view));
        if (!catalog_schema_is_empty(s->view, s->temp.schema_oid)) {
            s->forward->temp_state = TEMP_USED;
            s->forward->temp_version = UINT64_MAX; /* the commit may fail: check again afterwards */
            return before_binding(s);
        }
    }
    return has_held_cursor(s, false) ? before_binding(s) : STATUS_OK;
}

static status before_commit(struct sql_session *s)
{
    if (s->forward->host == NULL) {
        if (!s->forward->was_pinned && forward_is_pinned(s))
            forward_note_pinning(s);
        if (s->forward->key != 0)
            routing_learn(s);
        return STATUS_OK;
    }
    if (s->cause.is_partial) /* no other node could continue the procedure */
        TRY_RETURN(try_to_decline(s));
    TRY_RETURN(pin_by_commit(s));
    TRY_RETURN(txn_finish_writes(s->txn));
    state_transfer_note_traffic(s, txn_traffic(s->txn).requests, txn_has_writes(s->txn));
    return txn_has_writes(s->txn) ? ask_host(s) : STATUS_OK;
}

/* ON COMMIT DROP, DROP and a rollback leave an empty schema, which is dropped when the remote
 * session ends. Call outside a transaction. */
static void MAY_YIELD review_temp(struct sql_session *s)
{
    struct forward_state *t = s->forward;
    status                st;

    if (s->temp.schema_oid == 0 || s->temp.is_lost ||
        (t->temp_state == TEMP_USED && t->temp_version == s->temp.version))
        return;
    st = transaction_begin_statement(s);
    if (st_ok(st))
        st = catalog_view_validate(s->view);
    if (st_ok(st)) {
        t->temp_state =
            catalog_schema_is_empty(s->view, s->temp.schema_oid) ? TEMP_EMPTY : TEMP_USED;
        t->temp_version = s->temp.version;
    }
    st_clear(st);
    transaction_rollback(s);
}

bool forward_may_return(struct sql_session *s)
{
    /* A COMMIT after its Bind message begins no transaction, but has a portal. */
    if (s->block != BLOCK_NONE || hmap_count(&s->portals) > 0)
        return false;
    review_temp(s);
    if (forward_is_pinned(s))
        return false;
    advisory_sweep(s);
    return true;
}

uint64_t forward_sequence_version(const struct sql_session *s)
{
    return sequence_session_version(s->context.sequences);
}

bool forward_has_transaction(const struct sql_session *s)
{
    return s->block != BLOCK_NONE;
}

bool forward_has_locks(const struct sql_session *s)
{
    return forward_has_transaction(s) || advisory_has_session_locks(s);
}

static status between_statements(struct sql_session *s)
{
    return s->forward->host->between_statements(s->forward->host);
}

const struct session_hooks forward_hooks = {
    .open = forward_open,
    .close = forward_close,
    .before_binding = before_binding,
    .before_commit = before_commit,
    .commit_lost = commit_lost,
    .between_statements = between_statements,
    .note_setting = state_transfer_note_setting,
    .note_run = state_transfer_note_run,
};
