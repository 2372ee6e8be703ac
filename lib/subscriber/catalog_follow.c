/* PostgreSQL streams no DDL. So the subscription of a migration reads the source's catalog, and repeats
 * the changes that compute no values: new and dropped tables, partitions, and added columns. It stores no
 * state, and each action is a transaction of its own. An action that fails stays a difference
 * (differences.c), and is tried again.
 *
 * What adds or relaxes may precede the stream. What removes or constrains waits until the stream has passed the
 * position at which the catalog was read. */
#include <stdlib.h>

#include "base/log.h"
#include "sql/catalog/history/foreign.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/replication/standby.h"
#include "sql/ddl/ddl.h"
#include "sql/table/table.h"
#include "subscriber/subscriber_internal.h"

enum { POLL_US = 50 * 1000 };

extern const char source_tables_sql[], source_columns_sql[], source_create_sql[],
    source_versions_sql[];

/* The columns of source_catalog/tables.sql. */
enum {
    AT_OID,
    AT_SCHEMA,
    AT_NAME,
    AT_QUALIFIED,
    AT_KIND,
    AT_PARENT_SCHEMA,
    AT_PARENT,
    AT_BOUND,
    AT_IS_PUBLISHED,
    AT_HAS_IDENTITY,
    AT_COLUMN,
    AT_NUMBER,
    AT_IS_INHERITED,
    AT_IS_OLD,
    AT_LSN,
    AT_WIDTH
};

#define IS_FOLLOWED                                                                                \
    "SELECT 1 WHERE to_regclass('" STANDBY_LOCAL_SCHEMA ".relations') IS NOT NULL "                \
    "AND to_regclass('linera_catalog.placement') IS NULL"
/* The key is that of linera-admin migrate. */
#define IS_UNUSED "SELECT 1 WHERE pg_try_advisory_xact_lock(7811896410355428711)"
#define MOVES                                                                                      \
    "(c.oid IN (TABLE " STANDBY_LOCAL_SCHEMA                                                       \
    ".relations) OR relnamespace = '" STANDBY_LOCAL_SCHEMA "'::regnamespace)"
#define ALL_TABLES                                                                                 \
    "SELECT oid, " MOVES " FROM pg_class c WHERE relkind IN ('r', 'p') AND relpersistence <> 't'"
#define LEFT_OUT                                                                                   \
    "SELECT prrelid::regclass FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid "   \
    "JOIN pg_class c ON c.oid = prrelid WHERE pubname = 'linera_migrate' AND NOT " MOVES
#define FENCE                                                                                      \
    "CREATE TRIGGER linera_migrate BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON %s "           \
    "EXECUTE FUNCTION " STANDBY_LOCAL_SCHEMA ".fence()"

/* In the order in which they run. */
enum action_kind { ADD_COLUMNS, CREATE, SUBSCRIBE, DETACH, DROP, ATTACH };

struct action {
    enum action_kind   kind;
    char *const       *row;   /* of the source's table; NULL: it has none */
    uint32_t           oid;   /* of the local table, if that exists */
    const char        *first; /* ADD_COLUMNS: the number of the first */
    const char        *sql;
    uint32_t           owner_oid; /* who runs it */
    struct source_rows statements, versions;
};

struct catalog_follower {
    struct apply_worker *w;
    struct source       *source;
    struct arena        *a;
    struct source_rows   rows;
    struct umap    oids, fed, matched; /* sets: of the source; those that feed a table; local */
    struct action *actions, *action;
    size_t         count, capacity;
    bool           has_changed;
};

static uint32_t oid_of(char *const *row)
{
    return (uint32_t)strtoul(row[AT_OID], NULL, 10);
}

static bool is_true(const char *cell)
{
    return cell[0] == 't';
}

/* ---- the plan ---- */

static struct action *add_action(struct catalog_follower *x, enum action_kind kind,
                                 char *const *row, const struct table_desc *t)
{
    ARENA_GROW(x->a, x->actions, x->count, x->capacity);
    x->actions[x->count] = (struct action){kind, row, .oid = t != NULL ? t->oid : 0,
                                           .owner_oid = t != NULL ? t->owner_oid : 0};
    return &x->actions[x->count++];
}

static const struct table_desc *peek_by_name(struct sql_context *c, const char *schema,
                                             const char *name)
{
    uint32_t in = catalog_find_name(c->catalog, OBJECT_SCHEMA, c->database_oid, schema);

    return catalog_peek_table(c->catalog, catalog_find_name(c->catalog, OBJECT_TABLE, in, name));
}

/* Only if the source's columns are the local ones, followed by new ones. Anything else may be a
 * renaming. */
static void plan_columns(struct catalog_follower *x, char *const *rows, size_t count,
                         const struct table_desc *t)
{
    size_t known = 0, own = 0;

    while (known < count && table_column_by_name(t, rows[known * AT_WIDTH + AT_COLUMN]) != NULL)
        known++;
    for (size_t i = 0; i < t->column_count; i++)
        own += !t->columns[i].dropped;
    if (known == own && known < count && !is_true(rows[known * AT_WIDTH + AT_IS_INHERITED]))
        add_action(x, ADD_COLUMNS, rows, t)->first = rows[known * AT_WIDTH + AT_NUMBER];
}

static void plan_parent(struct catalog_follower *x, struct sql_context *c, char *const *row,
                        const struct table_desc *t)
{
    const struct table_desc *wanted = peek_by_name(c, row[AT_PARENT_SCHEMA], row[AT_PARENT]);
    const struct table_desc *now =
        t->hierarchy.is_partition ? catalog_peek_table(c->catalog, t->hierarchy.parents[0]) : NULL;

    if (now == wanted || (wanted == NULL && row[AT_PARENT][0] != '\0'))
        return;
    if (now != NULL)
        add_action(x, DETACH, row, now)->sql =
            arena_printf(x->a, "ALTER TABLE %s DETACH PARTITION %s",
                         applier_table_text(c, x->a, now), row[AT_QUALIFIED]);
    if (wanted != NULL)
        add_action(x, ATTACH, row, wanted)->sql =
            arena_printf(x->a, "ALTER TABLE %s ATTACH PARTITION %s %s",
                         applier_table_text(c, x->a, wanted), row[AT_QUALIFIED], row[AT_BOUND]);
}

/* Whether the source has dropped the table that has fed it, perhaps before its copy. */
static bool is_abandoned(const struct catalog_follower *x, const subscribed_table *state)
{
    return state != NULL && (state->lsn == UINT64_MAX ||
                             (state->source_oid != 0 && !umap_has(&x->oids, state->source_oid)));
}

/* Tables are left out by name, so a renaming or a detach brings one in. The operator must decide. */
static bool was_left_out(const struct catalog_follower *x, char *const *row)
{
    return row[AT_PARENT][0] == '\0' &&
           (is_true(row[AT_IS_OLD]) || umap_has(x->w->left_out, oid_of(row)));
}

static void plan_table(struct catalog_follower *x, struct sql_context *c, char *const *rows,
                       size_t count)
{
    const struct table_desc *t = peek_by_name(c, rows[AT_SCHEMA], rows[AT_NAME]);
    const subscribed_table  *state = t != NULL ? umap_get(&x->w->tables, t->oid) : NULL;
    bool                     is_leaf = rows[AT_KIND][0] == 'r';
    bool may_subscribe = is_leaf && is_true(rows[AT_HAS_IDENTITY]) && state == NULL;

    if (t != NULL)
        umap_put(&x->matched, t->oid, x);
    if (is_abandoned(x, state) ||
        (umap_has(&x->fed, oid_of(rows)) && (state == NULL || state->source_oid != oid_of(rows))))
        return; /* its name is not free yet, or it was renamed */
    if (t == NULL && (may_subscribe || !is_leaf) && !was_left_out(x, rows))
        add_action(x, CREATE, rows, NULL);
    if (t == NULL || t->kind != RELATION_TABLE || table_is_partitioned(t) == is_leaf)
        return;
    plan_columns(x, rows, count, t);
    plan_parent(x, c, rows, t);
    if (may_subscribe)
        add_action(x, SUBSCRIBE, rows, t);
}

/* A partitioned table that the source lacks goes with its last partition. */
static void plan_drop(struct catalog_follower *x, struct sql_context *c, const struct table_desc *t)
{
    while (t->hierarchy.is_partition && !umap_has(&x->matched, t->hierarchy.parents[0]) &&
           catalog_peek_table(c->catalog, t->hierarchy.parents[0])->hierarchy.child_count == 1)
        t = catalog_peek_table(c->catalog, t->hierarchy.parents[0]);
    add_action(x, DROP, NULL, t)->sql =
        arena_printf(x->a, "DROP TABLE %s", applier_table_text(c, x->a, t));
}

static status make_plan(struct sql_context *c, UNUSED struct arena *a, void *catalog_follower)
{
    struct catalog_follower *x = catalog_follower;
    char *const             *end = x->rows.cells + x->rows.count * AT_WIDTH;
    uint64_t                 oid;
    void                    *each;

    TRY_RETURN(catalog_view_validate(c->catalog));
    for (size_t at = 0; umap_next(&x->w->tables, &at, &oid, &each);)
        if (catalog_peek_table(c->catalog, (uint32_t)oid) != NULL && !is_abandoned(x, each))
            umap_put(&x->fed, ((const subscribed_table *)each)->source_oid, x);
    for (char *const *rows = x->rows.cells, *const *next = rows; rows < end; rows = next) {
        while (next < end && oid_of(next) == oid_of(rows))
            next += AT_WIDTH;
        plan_table(x, c, rows, (size_t)(next - rows) / AT_WIDTH);
        TRY_RETURN(sql_maybe_yield(c));
    }
    for (size_t at = 0; umap_next(&x->w->tables, &at, &oid, &each);)
        if (catalog_peek_table(c->catalog, (uint32_t)oid) != NULL && is_abandoned(x, each))
            plan_drop(x, c, catalog_peek_table(c->catalog, (uint32_t)oid));
    return STATUS_OK;
}

/* A table that is no longer streamed, such as an unlogged one, has not been dropped. One that has
 * moved into a schema that is left out has. */
static status read_source(struct catalog_follower *x)
{
    struct source_rows all = {.width = 2};

    TRY_RETURN(source_query(x->source, x->a, source_tables_sql, &x->rows));
    TRY_RETURN(source_query(x->source, x->a, ALL_TABLES, &all));
    for (size_t i = 0; i < all.count; i++)
        if (is_true(all.cells[2 * i + 1]))
            umap_put(&x->oids, oid_of(&all.cells[2 * i]), x);
    return STATUS_OK;
}

/* ---- actions ---- */

static status run_text(struct sql_context *c, struct arena *a, uint32_t role, const char *text)
{
    struct parse_result parsed;

    target_become(c, a, role);
    TRY_RETURN(parse_statements_as(c, GRAMMAR_17, a, slice_cstr(text), &parsed));
    for (size_t i = 0; i < parsed.count; i++) {
        TRY_RETURN(ddl_execute(c, a, parsed.statements[i].node, text, &(struct ddl_hooks){0},
                               &(struct ddl_result){0}));
        background_step(c);
    }
    return STATUS_OK;
}

/* The statements have expressions that the source's users have written, so they run as the owner. */
static status create_table(struct sql_context *c, struct arena *a, const struct action *action)
{
    const struct source_rows *list = &action->statements;
    uint32_t                  owner = catalog_find_name(c->catalog, OBJECT_ROLE, 0, list->cells[0]);

    if (owner == 0)
        return status_new(ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", list->cells[0]);
    for (size_t i = 0; i < list->count; i++)
        TRY_RETURN(run_text(c, a, owner, list->cells[2 * i + 1]));
    return run_text(c, a, OID_ROLE_BOOTSTRAP, arena_printf(a, FENCE, action->row[AT_QUALIFIED]));
}

static status add_columns(struct sql_context *c, struct arena *a, const struct action *action)
{
    for (size_t i = 0; i < action->statements.count; i++) {
        if (action->statements.cells[i][0] == '\0')
            return status_new(ST_WRONG_STATE, "the source has computed the values of a column");
        TRY_RETURN(run_text(c, a, action->owner_oid, action->statements.cells[i]));
    }
    return STATUS_OK;
}

static status need_empty(struct sql_context *c, struct arena *a, const struct action *action)
{
    uint64_t rows;

    target_become(c, a, OID_ROLE_BOOTSTRAP);
    TRY_RETURN(background_execute(
        c,
        &(struct background_sql){
            .text = arena_printf(a, "SELECT FROM ONLY %s LIMIT 1", action->row[AT_QUALIFIED])},
        &rows));
    return rows == 0 ? STATUS_OK : status_new(ST_WRONG_STATE, "the table has rows");
}

static status record_versions(struct sql_context *c, struct arena *a, const char *words)
{
    struct background_sql sql = {
        .text = arena_printf(a,
                             "UPDATE " STANDBY_LOCAL_SCHEMA
                             ".state SET known_columns = pg_catalog.concat(known_columns, %s)",
                             source_quote(a, '\'', words))};

    target_become(c, a, OID_ROLE_BOOTSTRAP);
    return background_execute(c, &sql, NULL);
}

static status run_action(struct sql_context *c, struct arena *a, void *catalog_follower)
{
    struct catalog_follower *x = catalog_follower;
    const struct action     *action = x->action;
    subscribed_table         state = LINERA__REPLICATION__SUBSCRIBED_TABLE__INIT;

    TRY_RETURN(action->kind == CREATE        ? create_table(c, a, action)
               : action->kind == ADD_COLUMNS ? add_columns(c, a, action)
               : action->kind == SUBSCRIBE   ? need_empty(c, a, action)
                                             : run_text(c, a, action->owner_oid, action->sql));
    if (action->versions.count > 0)
        TRY_RETURN(record_versions(c, a, action->versions.cells[0]));
    TRY_RETURN(worker_checkpoint(x->w, c, a, x->w->progress));
    state.oid = action->oid;
    if (action->kind != SUBSCRIBE && action->kind != DROP)
        return STATUS_OK;
    return subscribed_table_write(c->txn, x->w->progress->subscription_oid, action->oid,
                                  action->kind == SUBSCRIBE ? &state : NULL, a);
}

static status read_details(struct catalog_follower *x, struct source *s,
                           const struct action *action, const char *sql, struct source_rows *out)
{
    TRY_RETURN(source_query(
        s, x->a,
        arena_printf(x->a, "WITH given (relid, first) AS (VALUES (%u::oid, %s)),\n%s",
                     oid_of(action->row), action->first != NULL ? action->first : "0", sql),
        out));
    return out->count > 0 ? STATUS_OK : source_unexpected('C');
}

/* Applications queue behind the statement, so it gives up soon. */
static status alter_publication(struct catalog_follower *x, struct source *s, const char *verb,
                                const char *table)
{
    return source_query(s, x->a,
                        arena_printf(x->a,
                                     "BEGIN READ WRITE; SET LOCAL lock_timeout = 1500; "
                                     "ALTER PUBLICATION linera_migrate %s TABLE ONLY %s; COMMIT",
                                     verb, table),
                        NULL);
}

/* Their changes would pause the stream. A failure is tried again. */
static status unpublish_left_out(struct catalog_follower *x)
{
    struct source_rows names = {.width = 1};
    struct source     *s;

    TRY_RETURN(source_query(x->source, x->a, LEFT_OUT, &names));
    for (size_t i = 0; i < names.count; i++) {
        TRY_RETURN(source_open(x->w->env, &x->w->source_options, false, &s));
        st_clear(alter_publication(x, s, "DROP", names.cells[i]));
        source_close(s);
    }
    return STATUS_OK;
}

static status publish(struct catalog_follower *x, struct action *action)
{
    struct source *s;
    status         st;

    TRY_RETURN(source_open(x->w->env, &x->w->source_options, false, &s));
    st = alter_publication(x, s, "ADD", action->row[AT_QUALIFIED]);
    action->versions.count = 0;
    if (st_ok(st))
        st = read_details(x, s, action, source_versions_sql, &action->versions);
    source_close(s);
    return st;
}

static status read_statements(struct catalog_follower *x, struct action *action)
{
    action->statements.width = action->kind == CREATE ? 2 : 1;
    action->versions.width = 1;
    if (action->kind == CREATE)
        return read_details(x, x->source, action, source_create_sql, &action->statements);
    if (action->kind == ADD_COLUMNS)
        TRY_RETURN(read_details(x, x->source, action, source_columns_sql, &action->statements));
    return action->kind <= SUBSCRIBE
               ? read_details(x, x->source, action, source_versions_sql, &action->versions)
               : STATUS_OK;
}

static status try_action(struct catalog_follower *x, struct action *action)
{
    status st = STATUS_OK;

    x->action = action;
    if (action->kind == SUBSCRIBE && !is_true(action->row[AT_IS_PUBLISHED]))
        st = publish(x, action);
    if (st_ok(st))
        st = worker_transact(x->w, run_action, x);
    if (st == STATUS_NO_DATA || env_cancelled(x->w->env))
        return st;
    x->has_changed |= st_ok(st);
    x->w->has_new_tables |= st_ok(st) && action->kind == SUBSCRIBE;
    if (!st_ok(st))
        log_debug(env_log(x->w->env), "a subscription could not follow a change of its source",
                  kv_u64("job", x->w->step->id), kv_str("sqlstate", status_sqlstate(st)));
    st_clear(st);
    return STATUS_OK;
}

static status await_stream(const struct catalog_follower *x)
{
    uint64_t lsn = x->rows.count > 0 ? strtoull(x->rows.cells[AT_LSN], NULL, 10) : 0;

    while (x->w->progress->applied_lsn < lsn)
        TRY_RETURN(env_sleep_us(x->w->env, POLL_US));
    return STATUS_OK;
}

static status run_actions(struct catalog_follower *x, enum action_kind first, enum action_kind last)
{
    for (enum action_kind kind = first; kind <= last; kind++) {
        for (struct action *action = x->actions; action < x->actions + x->count; action++) {
            if (action->kind != kind)
                continue;
            if (kind > DETACH)
                TRY_RETURN(await_stream(x));
            TRY_RETURN(try_action(x, action));
        }
    }
    return STATUS_OK;
}

/* ---- a round ---- */

static status ask(struct catalog_follower *x, const char *sql, bool *out)
{
    struct source_rows rows = {.width = 1};

    TRY_RETURN(source_query(x->source, x->a, sql, &rows));
    *out = rows.count > 0;
    return STATUS_OK;
}

/* A command of the migration may be changing the same tables. A stream that has stopped cannot wait
 * for it, because the command may be waiting for the stream. */
static status follow_once(struct catalog_follower *x, bool is_streaming)
{
    struct background_options o = {x->w->step->database_oid, .read_only = true, .runs_once = true};
    bool                      proceeds;

    TRY_RETURN(source_begin_transaction(x->source, x->a, NULL));
    TRY_RETURN(ask(x, IS_FOLLOWED, &proceeds));
    if (proceeds && is_streaming)
        TRY_RETURN(ask(x, IS_UNUSED, &proceeds));
    if (proceeds) {
        TRY_RETURN(read_source(x));
        TRY_RETURN(unpublish_left_out(x));
        TRY_RETURN(background_run(&x->w->server->background, &o, make_plan, x));
    }
    for (struct action *action = x->actions; action < x->actions + x->count; action++)
        TRY_RETURN(read_statements(x, action));
    TRY_RETURN(run_actions(x, ADD_COLUMNS, DETACH));
    TRY_RETURN(source_query(x->source, x->a, "COMMIT", NULL));
    return is_streaming && !x->w->has_new_tables ? run_actions(x, DROP, ATTACH) : STATUS_OK;
}

status catalog_watch(struct apply_worker *w, struct source *s)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(w->env), NULL);
    struct source_rows          all = {.width = 2};
    struct umap                 left_out;
    bool                        is_followed;

    if (!subscription_is_migration(w->record))
        return STATUS_OK;
    TRY_RETURN(source_begin_transaction(s, a, NULL));
    TRY_RETURN(ask(&(struct catalog_follower){w, s, .a = a}, IS_FOLLOWED, &is_followed));
    if (is_followed)
        TRY_RETURN(source_query(s, a, ALL_TABLES, &all));
    TRY_RETURN(source_query(s, a, "COMMIT", NULL));
    umap_init(&left_out, w->server->heap);
    for (size_t i = 0; i < 2 * all.count; i += 2)
        if (!is_true(all.cells[i + 1]) || umap_has(w->left_out, oid_of(&all.cells[i])))
            umap_put(&left_out, oid_of(&all.cells[i]), w->left_out);
    umap_deinit(w->left_out);
    *w->left_out = left_out;
    return STATUS_OK;
}

status catalog_follow(struct apply_worker *w, struct source *s, bool is_streaming,
                      bool *has_changed)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(w->env), NULL);
    struct catalog_follower     x = {w, s, a, .rows.width = AT_WIDTH};
    status                      st;

    *has_changed = false;
    if (!subscription_is_migration(w->record) || !w->record->compares_schemas)
        return STATUS_OK;
    umap_init(&x.oids, env_heap(w->env));
    umap_init(&x.fed, env_heap(w->env));
    umap_init(&x.matched, env_heap(w->env));
    st = follow_once(&x, is_streaming);
    umap_deinit(&x.matched);
    umap_deinit(&x.fed);
    umap_deinit(&x.oids);
    *has_changed = x.has_changed;
    return st;
}
