/* Session state transfer between a gateway session and a remote session. The state is a list of
 * records, each a kind byte and a sized body. Numbers are varints, and strings are prefixed with
 * their size. */
#include "base/assert.h"
#include "forward/forward_internal.h"
#include "sql/sequence/sequence.h"

enum record {
    RECORD_SETTINGS = 1,
    RECORD_STATEMENTS, /* all names, and the statements that the peer lacks */
    RECORD_UNNAMED,    /* empty: there is none */
    RECORD_SEQUENCES,
    RECORD_RANDOM,
    RECORD_BEGIN,   /* to the remote session: become active, perhaps in a block */
    RECORD_SETTING, /* to the gateway, like the next two: a ParameterStatus value */
    RECORD_RUN,     /* for statement statistics */
    RECORD_TRAFFIC,
    RECORD_LAST_COMMIT, /* both directions */
};

enum {
    SLOTS = 256, /* statements whose text a RECORD_RUN need not repeat */
    RUN_TEXT_MAX = 16 << 10,
    PARAMETERS_MAX = UINT16_MAX,
};

/* The versions of this session's state that the peer has. */
struct versions {
    uint64_t settings, statements, unnamed, sequences, last_commit_ts;
    uint64_t random[4];
};

struct peer_state {
    struct versions         has;
    struct buf              body; /* of the record that is being written */
    struct statement_entry *entries[SLOTS];
};

struct peer_state *peer_state_new(struct sql_session *s)
{
    struct peer_state *p = heap_must_alloc(s->heap, 1, sizeof *p);

    buf_init(&p->body, s->heap);
    return p;
}

void peer_state_free(struct peer_state *p)
{
    if (p == NULL)
        return;
    for (size_t i = 0; i < SLOTS; i++)
        statement_entry_unref(p->entries[i]);
    buf_deinit(&p->body);
    heap_free(p);
}

/* ---- writing ---- */

static void put_record(struct buf *out, enum record kind, struct buf *body)
{
    enum { KEPT_MAX = 4096 };

    buf_put_u8(out, (uint8_t)kind);
    buf_put_sized(out, buf_slice(body));
    buf_reset(body);
    if (body->capacity > KEPT_MAX)
        buf_deinit(body);
}

static void put_statement(struct buf *out, const struct prepared *p)
{
    buf_put_sized(out, p->text);
    buf_put_sized(out, p->message);
    buf_put_varint(out, p->from_sql);
    buf_put_varint(out, p->has_rows);
    buf_put_varint(out, (uint64_t)p->prepared_us);
    buf_put_varint(out, prepared_columns_digest(p));
    buf_put_varint(out, p->param_count);
    for (size_t i = 0; i < p->param_count; i++)
        buf_put_varint(out, p->param_types[i]);
}

static void put_statements(struct buf *out, const struct sql_session *s, uint64_t known)
{
    slice name;
    void *value;

    for (size_t at = 0; hmap_next(&s->statements, &at, &name, &value);) {
        const struct prepared *p = value;

        if (name.size == 0)
            continue;
        buf_put_sized(out, name);
        buf_put_varint(out, p->version > known);
        if (p->version > known)
            put_statement(out, p);
    }
}

static void put_opening(struct buf *out, struct sql_session *s)
{
    struct txn_modes o = transaction_modes(s);

    buf_put_sized(out, slice_cstr(o.isolation));
    buf_put_varint(out, o.is_named);
    buf_put_varint(out, o.read_only);
    buf_put_varint(out, o.deferrable);
    buf_put_varint(out, (uint64_t)s->context.txn_start_us);
    buf_put_varint(out, hmap_count(&s->portals)); /* that of BEGIN, or none */
}

/* Returns whether the peer lacks this version, and records that it has it now. */
static bool advance(uint64_t *known, uint64_t version)
{
    bool is_new = *known != version;

    *known = version;
    return is_new;
}

static void pack_progress(struct sql_session *s, struct versions *has, struct buf *body,
                          struct buf *out)
{
    uint64_t known = has->statements;

    if (advance(&has->statements, s->statements_version)) {
        put_statements(body, s, known);
        put_record(out, RECORD_STATEMENTS, body);
    }
    if (advance(&has->sequences, sequence_session_version(s->context.sequences))) {
        sequence_session_save(s->context.sequences, body);
        put_record(out, RECORD_SEQUENCES, body);
    }
    if (advance(&has->last_commit_ts, s->historical.last_commit_ts)) {
        buf_put_varint(body, has->last_commit_ts);
        put_record(out, RECORD_LAST_COMMIT, body);
    }
    if (memcmp(has->random, s->context.random_state, sizeof has->random) != 0) {
        memcpy(has->random, s->context.random_state, sizeof has->random);
        for (size_t i = 0; i < ARRAY_LEN(has->random); i++)
            buf_put_varint(body, has->random[i]);
        put_record(out, RECORD_RANDOM, body);
    }
}

static void pack_rest(struct sql_session *s, struct versions *has, struct buf *body,
                      struct buf *out)
{
    if (advance(&has->settings, settings_version(s->settings))) {
        settings_save(s->settings, body);
        put_record(out, RECORD_SETTINGS, body);
    }
    if (advance(&has->unnamed, s->unnamed_version)) {
        const struct prepared *p = hmap_get(&s->statements, slice_cstr(""));

        if (p != NULL)
            put_statement(body, p);
        put_record(out, RECORD_UNNAMED, body);
    }
    if (s->forward->host != NULL)
        return;
    if (s->block == BLOCK_EXPLICIT)
        put_opening(body, s);
    put_record(out, RECORD_BEGIN, body);
}

void state_transfer_pack(struct sql_session *s, struct peer_state *p, enum packing how,
                         struct buf *out)
{
    struct versions  copy = p->has;
    struct versions *has = how == PACK_TENTATIVE ? &copy : &p->has;

    pack_progress(s, has, &p->body, out);
    if (how != PACK_PROGRESS)
        pack_rest(s, has, &p->body, out);
    if (how == PACK_TENTATIVE)
        return;
    buf_append_slice(out, buf_slice(&s->forward->records));
    buf_reset(&s->forward->records);
}

bool state_transfer_has_other_settings(const struct sql_session *s, const struct peer_state *p)
{
    return p->has.settings != settings_version(s->settings);
}

void state_transfer_note_setting(struct sql_session *s, const char *name, const char *value)
{
    struct buf *body = &s->forward->gateway->body;

    buf_put_sized(body, slice_cstr(name));
    buf_put_sized(body, slice_cstr(value));
    put_record(&s->forward->records, RECORD_SETTING, body);
}

void state_transfer_note_traffic(struct sql_session *s, uint64_t requests, bool has_writes)
{
    struct buf *body = &s->forward->gateway->body;

    buf_put_varint(body, requests);
    buf_put_varint(body, has_writes);
    put_record(&s->forward->records, RECORD_TRAFFIC, body);
}

/* Slots are assigned round-robin. A record includes the text only if it takes a new slot. */
void state_transfer_note_run(struct sql_session *s, struct prepared *p, slice text,
                             const struct statement_run *run)
{
    struct buf *body = &s->forward->gateway->body;
    bool        is_known = p != NULL && p->slot != 0 && s->forward->slot_last - p->slot < SLOTS;
    uint64_t    slot = is_known ? p->slot : ++s->forward->slot_last;

    if (p != NULL)
        p->slot = slot;
    buf_put_varint(body, slot % SLOTS);
    buf_put_varint(body, run->elapsed_us);
    buf_put_varint(body, run->rows);
    buf_put_varint(body, run->failed);
    buf_put_varint(body, run->plan_reused);
    if (!is_known)
        buf_put_sized(body, slice_make(text.data, MIN(text.size, (size_t)RUN_TEXT_MAX)));
    put_record(&s->forward->records, RECORD_RUN, body);
}

/* ---- reading ---- */

static status malformed(void)
{
    return status_new(ST_PROTOCOL_VIOLATION, "the state of a session is malformed");
}

static bool take_numbers(slice *from, uint64_t *out, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!take_varint(from, &out[i]))
            return false;
    return true;
}

static bool take_statement_fields(slice *from, struct prepared *p)
{
    uint64_t n[5], type;
    slice    text, message;

    if (!take_sized(from, &text) || !take_sized(from, &message) ||
        !take_numbers(from, n, ARRAY_LEN(n)) || n[4] > PARAMETERS_MAX)
        return false;
    p->text = arena_copy(p->arena, text);
    p->message = message.size > 0 ? arena_copy(p->arena, message) : SLICE_EMPTY;
    p->from_sql = n[0] != 0;
    p->has_rows = n[1] != 0;
    p->prepared_us = (int64_t)n[2];
    p->columns_digest = n[3];
    p->param_types = ARENA_ARRAY(p->arena, uint32_t, n[4] + 1);
    for (; p->param_count < n[4]; p->param_count++) {
        if (!take_varint(from, &type))
            return false;
        p->param_types[p->param_count] = (uint32_t)type;
    }
    return true;
}

static status take_statement(struct sql_session *s, const char *name, slice *from)
{
    struct prepared *p = prepared_new(&s->context, name);

    p->is_unparsed = true;
    p->literals.arena = p->arena;
    if (!take_statement_fields(from, p)) {
        prepared_unref(p);
        return malformed();
    }
    session_close_statement(s, name);
    return prepared_add(s, p);
}

static status take_named(struct sql_session *s, struct arena *a, struct hmap *names, slice body)
{
    slice    name;
    uint64_t is_new;
    void    *p;

    while (body.size > 0) {
        if (!take_sized(&body, &name) || !take_varint(&body, &is_new))
            return malformed();
        hmap_put(names, name, s);
        if (is_new != 0)
            TRY_RETURN(take_statement(s, arena_cstr(a, name), &body));
    }
    for (size_t at = 0; hmap_next(&s->statements, &at, &name, &p);)
        if (name.size > 0 && hmap_get(names, name) == NULL)
            session_close_statement(s, arena_cstr(a, name));
    return STATUS_OK;
}

static status take_statements(struct sql_session *s, slice body)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct hmap                 names;
    status                      st;

    hmap_init(&names, s->heap);
    st = take_named(s, a, &names, body);
    hmap_deinit(&names);
    return st;
}

static status take_settings(struct sql_session *s, slice body)
{
    uint32_t user = s->context.user_oid, session_user = s->context.session_user_oid;

    if (s->block != BLOCK_NONE || !settings_load(s->settings, body))
        return malformed();
    if (user == s->context.user_oid && session_user == s->context.session_user_oid)
        return STATUS_OK;
    st_clear(forward_learn_roles(s)); /* the next statement that uses the catalog loads them too */
    return STATUS_OK;
}

static status take_begin(struct sql_session *s, slice body)
{
    struct txn_modes o;
    slice            isolation;
    uint64_t         n[5];

    if (s->forward->host == NULL || s->block != BLOCK_NONE)
        return malformed();
    s->server->hosted++;
    s->forward->temp_state = TEMP_UNKNOWN;
    session_get_ready(s); /* so that it notices each change of a reported setting */
    if (body.size == 0)
        return STATUS_OK;
    if (!take_sized(&body, &isolation) || isolation.size >= sizeof o.isolation ||
        !take_numbers(&body, n, ARRAY_LEN(n)))
        return malformed();
    o = (struct txn_modes){.is_named = n[0] != 0, .read_only = n[1] != 0, .deferrable = n[2] != 0};
    memcpy(o.isolation, isolation.data, isolation.size);
    TRY_RETURN(transaction_open_block(s, &o));
    s->context.txn_start_us = (int64_t)n[3];
    replay_note_modes(s, &o);
    if (n[4] != 0)
        portal_leave_spent(s, NULL, false);
    return STATUS_OK;
}

static status take_setting(struct sql_session *s, slice body)
{
    SCOPED(buf) struct buf text = {.heap = s->heap};
    slice                  name, value;

    if (!take_sized(&body, &name) || !take_sized(&body, &value))
        return malformed();
    buf_append_slice(&text, value);
    session_tell_setting(s, setting_find(name), buf_cstr(&text));
    s->settings_changed = true; /* the value may not outlive its transaction */
    return STATUS_OK;
}

static status take_run(struct sql_session *s, struct peer_state *p, slice body)
{
    struct sql_server       *server = s->server;
    struct statement_entry **e;
    struct statement_run     run;
    uint64_t                 n[5];
    slice                    text;

    if (!take_numbers(&body, n, ARRAY_LEN(n)) || n[0] >= SLOTS)
        return malformed();
    e = &p->entries[n[0]];
    if (take_sized(&body, &text)) {
        statement_entry_unref(*e);
        *e = statement_stats_get(server->stats, s->database, s->user, s->group, text);
    }
    if (*e == NULL)
        return malformed();
    run =
        (struct statement_run){.elapsed_us = n[1],
                               .rows = n[2],
                               .started_us = s->query_start_us,
                               .failed = n[3] != 0,
                               .plan_reused = n[4] != 0,
                               .application = settings_get(s->settings, SETTING_APPLICATION_NAME)};
    statement_stats_note(server->stats, e, &run);
    metric_observe(&server->statement_us, run.elapsed_us);
    server->statements_total++;
    server->errors_total += run.failed;
    server->rows_total += run.rows;
    return STATUS_OK;
}

static status take_record(struct sql_session *s, struct peer_state *p, enum record kind, slice body)
{
    uint64_t n[2];

    switch (kind) {
    case RECORD_SETTINGS:
        TRY_RETURN(take_settings(s, body));
        p->has.settings = settings_version(s->settings);
        return STATUS_OK;
    case RECORD_STATEMENTS:
        TRY_RETURN(take_statements(s, body));
        p->has.statements = s->statements_version;
        return STATUS_OK;
    case RECORD_UNNAMED:
        session_close_statement(s, "");
        TRY_RETURN(body.size > 0 ? take_statement(s, "", &body) : STATUS_OK);
        p->has.unnamed = s->unnamed_version;
        return STATUS_OK;
    case RECORD_SEQUENCES:
        if (!sequence_session_load(s->context.sequences, body))
            break;
        p->has.sequences = sequence_session_version(s->context.sequences);
        return STATUS_OK;
    case RECORD_RANDOM:
        if (!take_numbers(&body, p->has.random, ARRAY_LEN(p->has.random)))
            break;
        memcpy(s->context.random_state, p->has.random, sizeof p->has.random);
        return STATUS_OK;
    case RECORD_LAST_COMMIT:
        if (!take_numbers(&body, &p->has.last_commit_ts, 1))
            break;
        s->historical.last_commit_ts = MAX(s->historical.last_commit_ts, p->has.last_commit_ts);
        return STATUS_OK;
    case RECORD_BEGIN:
        return take_begin(s, body);
    case RECORD_SETTING:
        return take_setting(s, body);
    case RECORD_RUN:
        return take_run(s, p, body);
    case RECORD_TRAFFIC:
        if (!take_numbers(&body, n, ARRAY_LEN(n)))
            break;
        routing_review(s, n[0], n[1] != 0);
        return STATUS_OK;
    }
    return malformed();
}

status state_transfer_unpack(struct sql_session *s, struct peer_state *p, slice packed)
{
    while (packed.size > 0) {
        slice kind, body;

        if (!take_bytes(&packed, 1, &kind) || !take_sized(&packed, &body))
            return malformed();
        TRY_RETURN(take_record(s, p, (enum record)(uint8_t)kind.data[0], body));
    }
    return STATUS_OK;
}
