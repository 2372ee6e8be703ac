/* CREATE, ALTER and DROP SUBSCRIPTION. RENAME, OWNER TO and COMMENT are the generic ones for named
 * objects. */
#include "env/store_thread.h"
#include "cluster/version.h"
#include "kv/kv.h"
#include "rpc/message.h"
#include "sql/catalog/history/journal.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/replication/slot.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/named/publication.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/types/number/counter.h"
#include "subscriber/subscriber_internal.h"

#define ALTER(kind) PG_QUERY__ALTER_SUBSCRIPTION_TYPE__ALTER_SUBSCRIPTION_##kind

/* The options before SLOT_NAME are booleans. */
#define OPTIONS(X)                                                                                 \
    X(CONNECT, "connect")                                                                          \
    X(ENABLED, "enabled")                                                                          \
    X(CREATE_SLOT, "create_slot")                                                                  \
    X(COPY_DATA, "copy_data")                                                                      \
    X(REFRESH, "refresh")                                                                          \
    X(BINARY, "binary")                                                                            \
    X(STREAMING, "streaming")                                                                      \
    X(TWO_PHASE, "two_phase")                                                                      \
    X(DISABLE_ON_ERROR, "disable_on_error")                                                        \
    X(COMPARE_SCHEMAS, "compare_schemas")                                                          \
    X(FOLLOW_SCHEMA, "follow_schema")                                                              \
    X(FAILOVER, "failover")                                                                        \
    X(PASSWORD_REQUIRED, "password_required")                                                      \
    X(RUN_AS_OWNER, "run_as_owner")                                                                \
    X(SLOT_NAME, "slot_name")                                                                      \
    X(SYNCHRONOUS_COMMIT, "synchronous_commit")                                                    \
    X(ORIGIN, "origin")                                                                            \
    X(LSN, "lsn")                                                                                  \
    X(STOP_LSN, "stop_lsn")

#define X(id, name) id,
enum option { OPTIONS(X) OPTION_COUNT };
#undef X
#define X(id, name) name,
static const char *const option_names[] = {OPTIONS(X)};
#undef X

enum {
    STORED_OPTIONS = 1 << BINARY | 1 << STREAMING | 1 << DISABLE_ON_ERROR | 1 << SLOT_NAME |
                     1 << SYNCHRONOUS_COMMIT | 1 << ORIGIN | 1 << COMPARE_SCHEMAS | 1 << FAILOVER |
                     1 << PASSWORD_REQUIRED | 1 << RUN_AS_OWNER,
    PUBLICATIONS_MAX = 1000,
};

struct statement {
    const struct subscriber_node *subscriber;
    struct sql_session           *session;
    struct ddl                    d;
    bool                          is_given[OPTION_COUNT], is_on[OPTION_COUNT];
    const char                   *texts[OPTION_COUNT];
    struct named_desc            *desc;
    subscription_record          *record;
    job_record                   *job;
    progress_record              *progress;
    struct source                *source;
    struct umap                   published; /* a set of local OIDs */
    bool                          has_new_slot;
};

/* ---- options ---- */

static status read_option(struct statement *x, const PgQuery__DefElem *e, unsigned allowed)
{
    unsigned o = 0;

    while (o < OPTION_COUNT && strcmp(option_names[o], e->defname) != 0)
        o++;
    if ((allowed >> o & 1) == 0)
        return status_new(ST_SYNTAX_ERROR, "unrecognized subscription parameter: \"%s\"",
                          e->defname);
    if (x->is_given[o])
        return status_new(ST_SYNTAX_ERROR, "conflicting or redundant options");
    x->is_given[o] = x->is_on[o] = true;
    x->texts[o] = defelem_text(&x->d, e);
    if (o == STREAMING && x->texts[o] != NULL && strcmp(x->texts[o], "parallel") == 0)
        return STATUS_OK;
    if (o < SLOT_NAME)
        return defelem_bool(&x->d, e, &x->is_on[o]);
    return x->texts[o] != NULL ? STATUS_OK
                               : status_new(ST_SYNTAX_ERROR, "%s requires a parameter", e->defname);
}

static status store_options(struct statement *x)
{
    subscription_record *r = x->record;
    const char          *slot = x->texts[SLOT_NAME], *commit = x->texts[SYNCHRONOUS_COMMIT];

    static const enum option missing[] = {TWO_PHASE, ORIGIN, FAILOVER, RUN_AS_OWNER};

    x->is_on[ORIGIN] = x->is_given[ORIGIN] && strcmp(x->texts[ORIGIN], "any") != 0;
    if (x->is_on[RUN_AS_OWNER] && !x->is_on[CONNECT]) { /* pg_dump 16 adds it for older servers */
        x->is_on[RUN_AS_OWNER] = false;
        x->d.c->notice(x->d.c, "WARNING",
                       status_new(ST_SUCCESS, "run_as_owner has no effect; rows are written as "
                                              "the table's owner"));
    }
    for (size_t i = 0; i < ARRAY_LEN(missing); i++)
        if (x->is_on[missing[i]])
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "subscription parameter %s is not supported",
                              option_names[missing[i]]);
    if (slot != NULL) {
        TRY_RETURN(slot_check_name(slot));
        r->slot = arena_strdup(x->d.a, strcmp(slot, "none") != 0 ? slot : "");
    }
    if (commit != NULL) {
        TRY_RETURN(setting_check(x->session->heap,
                                 (enum setting_id)setting_find(SLICE_LIT("synchronous_commit")),
                                 commit));
        r->synchronous_commit = arena_strdup(x->d.a, commit);
    }
    r->is_binary = x->is_given[BINARY] ? x->is_on[BINARY] : r->is_binary;
    r->is_streaming = x->is_given[STREAMING] ? x->is_on[STREAMING] : r->is_streaming;
    if (x->is_given[DISABLE_ON_ERROR])
        r->disables_on_error = x->is_on[DISABLE_ON_ERROR];
    if (x->is_given[COMPARE_SCHEMAS])
        r->compares_schemas = x->is_on[COMPARE_SCHEMAS];
    if (x->is_on[FOLLOW_SCHEMA])
        TRY_RETURN(gate_require(x->session->server->txns, GATE_STANDBYS));
    r->follows_schema |= x->is_on[FOLLOW_SCHEMA];
    if (r->follows_schema && (r->compares_schemas || x->is_given[LSN]))
        return status_new(ST_INVALID_PARAMETER_VALUE, "a subscription with follow_schema cannot %s",
                          r->compares_schemas ? "have compare_schemas" : "skip a transaction");
    return STATUS_OK;
}

static status read_options(struct statement *x, PgQuery__Node *const *list, size_t count,
                           unsigned allowed)
{
    for (enum option o = CONNECT; o <= REFRESH; o++)
        x->is_on[o] = true;
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(read_option(x, list[i]->def_elem, allowed));
    return store_options(x);
}

static status check_combination(struct statement *x)
{
    for (enum option o = ENABLED; o <= COPY_DATA; o++) {
        bool lacks_slot = x->record->slot[0] == '\0' && o != COPY_DATA;

        if (x->is_given[o] && x->is_on[o] && (!x->is_on[CONNECT] || lacks_slot))
            return status_new(ST_SYNTAX_ERROR, "%s and %s = true are mutually exclusive options",
                              x->is_on[CONNECT] ? "slot_name = NONE" : "connect = false",
                              option_names[o]);
        x->is_on[o] &= x->is_on[CONNECT];
        if (x->is_on[o] && lacks_slot)
            return status_new(ST_SYNTAX_ERROR,
                              "subscription with slot_name = NONE must also set %s = false",
                              option_names[o]);
    }
    return STATUS_OK;
}

static status set_lsn(const struct statement *x, enum option o, uint64_t *out)
{
    const struct type *t = type_by_oid(OID_PG_LSN);
    datum              v;

    if (x->is_given[o])
        *out = 0;
    if (!x->is_given[o] || strcmp(x->texts[o], "none") == 0)
        return STATUS_OK;
    TRY_RETURN(t->input(x->d.c, x->d.a, t, slice_cstr(x->texts[o]), -1, &v));
    *out = counter_value(v);
    if (*out == 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid WAL location (LSN): %s",
                          x->texts[o]);
    if (o == LSN && *out < x->progress->applied_lsn)
        return status_new(ST_INVALID_PARAMETER_VALUE, "the subscription has already passed %s",
                          x->texts[o]);
    return STATUS_OK;
}

/* A subscription that never connects may name any host, so that a dump can be restored. */
static status set_connection(struct statement *x, char *text)
{
    x->record->conninfo = text;
    return conninfo_parse(x->d.a, text, &(struct conninfo){0});
}

static status edit_publications(struct statement *x, PgQuery__Node *const *names, size_t count,
                                bool adds)
{
    subscription_record *r = x->record;
    char               **list = ARENA_ARRAY(x->d.a, char *, r->n_publications + count);

    if (r->n_publications + (adds ? count : 0) > PUBLICATIONS_MAX)
        return status_new(ST_LIMIT_EXCEEDED, "a subscription has at most %d publications",
                          PUBLICATIONS_MAX);
    for (size_t i = 0; i < r->n_publications; i++)
        list[i] = r->publications[i];
    r->publications = list;
    for (size_t i = 0; i < count; i++) {
        char  *name = names[i]->string->sval;
        size_t at = 0;

        while (at < r->n_publications && strcmp(list[at], name) != 0)
            at++;
        if (adds == (at < r->n_publications))
            return status_new(adds ? ST_DUPLICATE_OBJECT : ST_INVALID_OBJECT_DEFINITION,
                              "publication \"%s\" is %s in subscription \"%s\"", name,
                              adds ? "already" : "not", x->desc->name);
        if (adds)
            list[r->n_publications++] = name;
        else
            memmove(&list[at], &list[at + 1], (--r->n_publications - at) * sizeof *list);
    }
    if (r->n_publications == 0)
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "cannot drop all the publications from a subscription");
    return STATUS_OK;
}

/* ---- the source ---- */

struct source_options source_options_of(const struct subscriber_node *s,
                                        const struct sql_context *c, struct arena *a,
                                        const struct named_desc *n, const subscription_record *r)
{
    const struct role_desc *owner = catalog_peek_role(c->catalog, n->owner_oid);

    return (struct source_options){&s->allowed, r->conninfo, arena_strdup(a, n->name),
                                   owner != NULL ? arena_strdup(a, owner->name) : "",
                                   .is_sql_ascii = c->settings.database.is_sql_ascii};
}

static status connect_to_source(struct statement *x)
{
    struct source_options o = source_options_of(x->subscriber, x->d.c, x->d.a, x->desc, x->record);

    return source_open(x->d.c->env, &o, true, &x->source);
}

static status warn_of_missing(struct statement *x, const char *names)
{
    struct source_rows rows = {.width = 1};

    TRY_RETURN(source_query(
        x->source, x->d.a,
        arena_printf(x->d.a,
                     "SELECT unnest(ARRAY[%s]) EXCEPT SELECT pubname::text FROM pg_publication",
                     names),
        &rows));
    for (size_t i = 0; i < rows.count; i++)
        x->d.c->notice(x->d.c, "WARNING",
                       status_new(ST_UNDEFINED_OBJECT,
                                  "publication \"%s\" does not exist on the publisher",
                                  rows.cells[i]));
    return STATUS_OK;
}

/* One publication may list a partition, and another its root, whose copy has those rows too. */
static status list_published(struct statement *x)
{
    struct arena      *a = x->d.a;
    struct source_rows rows = {.width = 2};
    const char        *names =
        source_quote_list(a, '\'', x->record->publications, x->record->n_publications);
    const struct table_desc *t;

    TRY_RETURN(connect_to_source(x));
    if (x->record->follows_schema) /* it ignores its publications */
        return STATUS_OK;
    TRY_RETURN(warn_of_missing(x, names));
    TRY_RETURN(source_query(
        x->source, a,
        arena_printf(a,
                     "WITH RECURSIVE listed AS (SELECT DISTINCT c.oid, relkind, nspname, relname "
                     "FROM pg_publication_tables JOIN pg_namespace n ON nspname = schemaname "
                     "JOIN pg_class c ON relnamespace = n.oid AND relname = tablename "
                     "WHERE pubname IN (%s)), "
                     "below AS (SELECT inhrelid FROM pg_inherits JOIN listed ON inhparent = oid "
                     "WHERE relkind = 'p' UNION "
                     "SELECT i.inhrelid FROM pg_inherits i JOIN below b ON inhparent = b.inhrelid) "
                     "SELECT nspname, relname FROM listed WHERE oid NOT IN (TABLE below)",
                     names),
        &rows));
    for (size_t i = 0; i < rows.count; i++) {
        TRY_RETURN(applier_find_table(x->d.v, rows.cells[2 * i], rows.cells[2 * i + 1], &t));
        umap_put(&x->published, t->oid, x);
    }
    return STATUS_OK;
}

static status run_on_slot(struct statement *x, const char *command, const char *arguments)
{
    return source_query(x->source, x->d.a,
                        arena_printf(x->d.a, "%s_REPLICATION_SLOT %s %s", command,
                                     source_quote(x->d.a, '"', x->record->slot), arguments),
                        NULL);
}

/* ---- the stored state ---- */

/* Make x->published the subscribed tables. Only statements add tables, and those exclude each other
 * by the descriptor's lock, so the committed list is current. */
static status store_tables(struct statement *x)
{
    subscribed_table         added = LINERA__REPLICATION__SUBSCRIBED_TABLE__INIT;
    struct txn              *t = x->d.c->txn;
    struct subscription_info old = {0};
    uint64_t                 oid;
    void                    *value;

    if (x->desc->data.size > 0)
        TRY_RETURN(subscription_describe(x->session->server->txns, x->desc, x->d.a, &old));
    for (size_t i = 0; i < old.table_count; i++)
        if (umap_remove(&x->published, old.tables[i]->oid) == NULL)
            TRY_RETURN(subscribed_table_write(t, x->desc->oid, old.tables[i]->oid, NULL, x->d.a));
    added.is_ready = !x->is_on[COPY_DATA];
    for (size_t at = 0; umap_next(&x->published, &at, &oid, &value);) {
        added.oid = (uint32_t)oid;
        TRY_RETURN(subscribed_table_write(t, x->desc->oid, added.oid, &added, x->d.a));
    }
    return STATUS_OK;
}

/* The worker of a standby lists its tables itself. The job is locked. */
static status copy_again(struct statement *x)
{
    struct txn        *t = x->d.c->txn;
    subscribed_table **tables;
    size_t             count;

    TRY_RETURN(subscribed_tables_read(t, x->desc->oid, x->d.a, &tables, &count));
    for (size_t i = 0; i < count && x->is_on[COPY_DATA]; i++) {
        tables[i]->is_ready = false;
        TRY_RETURN(subscribed_table_write(t, x->desc->oid, tables[i]->oid, tables[i], x->d.a));
    }
    return STATUS_OK;
}

/* The worker pairs the tables again, by their current names. The job is locked. */
static status forget_pairings(struct statement *x)
{
    struct txn        *t = x->d.c->txn;
    subscribed_table **tables;
    size_t             count;

    TRY_RETURN(subscribed_tables_read(t, x->desc->oid, x->d.a, &tables, &count));
    for (size_t i = 0; i < count; i++) {
        if (tables[i]->source_oid == 0)
            continue;
        tables[i]->source_oid = 0;
        tables[i]->n_columns = 0;
        TRY_RETURN(subscribed_table_write(t, x->desc->oid, tables[i]->oid, tables[i], x->d.a));
    }
    return STATUS_OK;
}

/* The worker commits nothing more until this transaction has ended. */
static status lock_job(struct statement *x)
{
    status st = job_lock_written(x->d.c->txn, x->record->job, x->d.a, &x->job);

    if (st == STATUS_NO_DATA)
        return status_hint(
            status_new(ST_WRONG_STATE, "the job of subscription \"%s\" is missing", x->desc->name),
            "Drop the subscription.");
    return st_ok(st) ? progress_decode(x->job, x->d.a, &x->progress) : st;
}

STORE_THREAD_CALL_SYNC_VOID(job_runner_run, (struct job_runner *, r), (const job_record *, j));

/* The job's first step waits for this transaction. */
static status store(struct statement *x)
{
    slice data = message_pack(&x->record->base, x->d.a);
    bool  is_changed = !slice_eq(data, x->desc->data);

    if (x->job->state == JOB_RUNNING && x->record->slot[0] == '\0')
        return status_new(ST_WRONG_STATE, "an enabled subscription must have a slot name");
    x->desc->data = data;
    if (is_changed)
        TRY_RETURN(catalog_put_named(x->d.v, x->desc));
    x->progress->generation++;
    TRY_RETURN(progress_write(x->d.c->env, x->d.c->txn, x->d.a, x->job, x->progress));
    VIA_STORE_THREAD(job_runner_run)(x->session->server->jobs, x->job);
    return STATUS_OK;
}

static status find(struct statement *x, const char *name, bool missing_ok)
{
    TRY_RETURN(named_for_change(&x->d, OBJECT_SUBSCRIPTION, (struct written_name){NULL, name},
                                missing_ok, &x->desc));
    return x->desc != NULL ? subscription_decode(x->desc, x->d.a, &x->record) : STATUS_OK;
}

/* ---- the statements ---- */

static void set_enabled(struct statement *x)
{
    if (x->job->state != JOB_RUNNING) /* its last node may be gone */
        x->job->node = kv_node_id(sql_server_kv(x->session->server));
    x->job->state = x->is_on[ENABLED] ? JOB_RUNNING : JOB_PAUSED;
    x->job->phase = arena_strdup(x->d.a, "");
    x->job->is_stalled = x->progress->is_streaming = false;
    x->job->error.len = x->progress->error.len = 0;
    x->job->adoptions = 0;
}

static status new_job(struct statement *x)
{
    struct arena *a = x->d.a;

    TRY_RETURN(job_new(x->d.c->env, x->session->server->txns, a, SUBSCRIPTION_JOB_KIND,
                       slice_cstr(arena_printf(a, "subscription %s", x->desc->name)), &x->job));
    TRY_RETURN(progress_decode(x->job, a, &x->progress));
    x->job->database_oid = x->desc->database_oid;
    x->record->job = x->job->id;
    x->progress->subscription_oid = x->desc->oid;
    x->progress->copies_schema = x->record->follows_schema && x->is_on[COPY_DATA];
    gaps_accept(x->d.c->env, x->session->server->txns, x->progress);
    set_enabled(x);
    return STATUS_OK;
}

static status create(struct statement *x, const PgQuery__CreateSubscriptionStmt *s)
{
    x->record = ARENA_NEW(x->d.a, subscription_record);
    linera__replication__subscription__init(x->record);
    x->record->slot = s->subname;
    x->record->synchronous_commit = arena_strdup(x->d.a, "off");
    TRY_RETURN(read_options(x, s->options, s->n_options,
                            STORED_OPTIONS | 1 << CONNECT | 1 << ENABLED | 1 << CREATE_SLOT |
                                1 << COPY_DATA | 1 << TWO_PHASE | 1 << FOLLOW_SCHEMA));
    TRY_RETURN(check_combination(x));
    if (x->is_on[CREATE_SLOT])
        TRY_RETURN(need_no_block(x->session, "CREATE SUBSCRIPTION ... WITH (create_slot = true)"));
    TRY_RETURN(role_need_superuser(&x->d, "create subscriptions"));
    TRY_RETURN(global_object_begin(&x->d, OBJECT_SUBSCRIPTION, s->subname, &x->desc));
    TRY_RETURN(set_connection(x, s->conninfo));
    TRY_RETURN(edit_publications(x, s->publication, s->n_publication, true));
    if (x->is_on[CONNECT])
        TRY_RETURN(list_published(x));
    else
        x->d.c->notice(x->d.c, "WARNING",
                       status_new(ST_SUCCESS, "tables were not subscribed, you will have to run "
                                              "ALTER SUBSCRIPTION ... REFRESH PUBLICATION to "
                                              "subscribe the tables"));
    if (x->is_on[CREATE_SLOT]) {
        TRY_RETURN(run_on_slot(x, "CREATE", "LOGICAL pgoutput NOEXPORT_SNAPSHOT"));
        x->has_new_slot = true;
        ddl_notice(&x->d, status_new(ST_SUCCESS, "created replication slot \"%s\" on publisher",
                                     x->record->slot));
    }
    TRY_RETURN(new_job(x));
    TRY_RETURN(store_tables(x));
    return store(x);
}

static unsigned options_of(PgQuery__AlterSubscriptionType kind)
{
    switch (kind) {
    case ALTER(OPTIONS):
        return STORED_OPTIONS | 1 << STOP_LSN;
    case ALTER(CONNECTION):
    case ALTER(ENABLED):
        return 1 << ENABLED;
    case ALTER(SKIP):
        return 1 << LSN;
    case ALTER(REFRESH):
        return 1 << COPY_DATA;
    default:
        return 1 << COPY_DATA | 1 << REFRESH;
    }
}

static status alter(struct statement *x, const PgQuery__AlterSubscriptionStmt *s)
{
    bool refreshes;

    TRY_RETURN(find(x, s->subname, false));
    TRY_RETURN(role_need_superuser(&x->d, "alter subscriptions"));
    TRY_RETURN(read_options(x, s->options, s->n_options, options_of(s->kind)));
    if (s->kind == ALTER(CONNECTION))
        TRY_RETURN(set_connection(x, s->conninfo));
    if (s->kind == ALTER(SET_PUBLICATION))
        x->record->n_publications = 0;
    TRY_RETURN(
        edit_publications(x, s->publication, s->n_publication, s->kind != ALTER(DROP_PUBLICATION)));
    refreshes = (options_of(s->kind) & 1 << COPY_DATA) != 0 && x->is_on[REFRESH];
    if (refreshes) {
        TRY_RETURN(need_no_block(x->session, s->kind == ALTER(REFRESH)
                                                 ? "ALTER SUBSCRIPTION ... REFRESH"
                                                 : "ALTER SUBSCRIPTION with refresh"));
        TRY_RETURN(list_published(x));
    }
    TRY_RETURN(lock_job(x));
    if (refreshes)
        TRY_RETURN(x->record->follows_schema ? copy_again(x) : store_tables(x));
    if (s->kind == ALTER(ENABLED))
        set_enabled(x);
    if (x->is_given[SLOT_NAME]) {
        gaps_accept(x->d.c->env, x->session->server->txns, x->progress);
        TRY_RETURN(forget_pairings(x));
    }
    TRY_RETURN(set_lsn(x, LSN, &x->progress->skip_lsn));
    TRY_RETURN(set_lsn(x, STOP_LSN, &x->progress->stop_lsn));
    return store(x);
}

/* The worker must release the slot first, so the job is paused by a separate transaction. */
static status drop_slot(struct statement *x)
{
    status st;

    TRY_RETURN(need_no_block(x->session, "DROP SUBSCRIPTION"));
    st = connect_to_source(x);
    if (!st_ok(st))
        return status_hint(st, "To leave the slot at the publisher, run ALTER SUBSCRIPTION ... "
                               "DISABLE and ALTER SUBSCRIPTION ... SET (slot_name = NONE) first.");
    st_clear(job_send_command(x->d.c->env, x->session->server->txns, x->record->job, JOB_PAUSE,
                              x->d.a, &x->job));
    st = run_on_slot(x, "DROP", "WAIT");
    if (st_ok(st))
        st =
            status_new(ST_SUCCESS, "dropped replication slot \"%s\" on publisher", x->record->slot);
    else if (status_code_from_sqlstate(status_sqlstate(st)) != ST_UNDEFINED_OBJECT)
        return st;
    ddl_notice(&x->d, st);
    return STATUS_OK;
}

static status drop(struct statement *x, const PgQuery__DropSubscriptionStmt *s)
{
    status st;

    TRY_RETURN(find(x, s->subname, s->missing_ok));
    if (x->desc == NULL)
        return STATUS_OK;
    TRY_RETURN(named_lock_by_oid(&x->d, x->desc->oid, true, &x->desc));
    if (x->record->slot[0] != '\0')
        TRY_RETURN(drop_slot(x));
    st = job_lock_written(x->d.c->txn, x->record->job, x->d.a, &x->job);
    if (st_ok(st)) {
        x->job->state = JOB_SUCCEEDED;
        st = job_write(x->d.c->env, x->d.c->txn, x->d.a, x->job);
    }
    if (st != STATUS_NO_DATA)
        TRY_RETURN(st);
    TRY_RETURN(store_tables(x));
    return catalog_remove(x->d.v, OBJECT_SUBSCRIPTION, x->desc->oid);
}

static status run(struct statement *x, const PgQuery__Node *node)
{
    const char *tag = statement_kind(node)->tag;
    size_t      mark = catalog_change_mark(x->d.v);

    if (txn_is_read_only(x->d.c->txn))
        return status_new(ST_READ_ONLY_TRANSACTION, "cannot execute %s in a read-only transaction",
                          tag);
    TRY_RETURN(catalog_view_validate(x->d.v));
    if (node->node_case == PG_QUERY__NODE__NODE_CREATE_SUBSCRIPTION_STMT)
        TRY_RETURN(create(x, node->create_subscription_stmt));
    else if (node->node_case == PG_QUERY__NODE__NODE_ALTER_SUBSCRIPTION_STMT)
        TRY_RETURN(alter(x, node->alter_subscription_stmt));
    else
        TRY_RETURN(drop(x, node->drop_subscription_stmt));
    TRY_RETURN(journal_note(x->d.c, mark, tag, false));
    return x->has_new_slot ? transaction_commit(x->session) : STATUS_OK;
}

status subscription_statement_run(const struct subscription_host *h, struct sql_session *s,
                                  const PgQuery__Node *node)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, &s->account);
    struct statement            x = {(const struct subscriber_node *)h, s,
                                     .d = {.c = &s->context, .a = a, .v = s->view, .text = ""}};
    status                      st;

    umap_init(&x.published, s->heap);
    st = run(&x, node);
    if (!st_ok(st) && x.has_new_slot && status_code(st) != ST_OUTCOME_UNKNOWN)
        st_clear(run_on_slot(&x, "DROP", ""));
    source_close(x.source);
    umap_deinit(&x.published);
    return st;
}
