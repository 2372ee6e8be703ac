/* Dispatches a statement to its handler in statement/statements.def. */
#include "sql/catalog/history/journal.h"
#include "sql/catalog/replication/standby.h"
#include "sql/ddl/drop_absent.h"
#include "sql/ddl/named/extension.h"
#include "sql/ddl/index.h"
#include "sql/ddl/large_objects.h"
#include "sql/ddl/online/online.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/named/operator.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/ddl/privileges/policy.h"
#include "sql/ddl/history/purge.h"
#include "sql/ddl/regions.h"
#include "sql/ddl/named/routine.h"
#include "sql/ddl/rule.h"
#include "sql/ddl/trigger.h"
#include "sql/ddl/history/undo.h"
#include "sql/statement/kind.h"

/* ---- statements on any kind of object: NO_DATA means try the next handler ---- */

static status drop_any(const struct ddl *d, const PgQuery__DropStmt *s)
{
    status st;

    if (s->remove_type == PG_QUERY__OBJECT_TYPE__OBJECT_EXTENSION)
        return extension_drop(d, s);
    st = routine_drop(d, s);
    if (st == STATUS_NO_DATA)
        st = operator_drop(d, s);
    if (st == STATUS_NO_DATA)
        st = named_drop(d, s);
    if (st == STATUS_NO_DATA)
        st = drop_absent(d, s);
    return st == STATUS_NO_DATA ? ddl_drop(d, s) : st;
}

static status rename_any(const struct ddl *d, const PgQuery__RenameStmt *s)
{
    status st = named_rename(d, s);

    return st == STATUS_NO_DATA ? ddl_rename(d, s) : st;
}

static status set_schema_of_any(const struct ddl *d, const PgQuery__AlterObjectSchemaStmt *s)
{
    status st;

    TRY_RETURN(extension_move_views(d, s));
    st = named_set_schema(d, s);
    return st == STATUS_NO_DATA ? ddl_set_schema(d, s) : st;
}

static status set_owner_of_any(const struct ddl *d, const PgQuery__AlterOwnerStmt *s)
{
    status st = named_set_owner(d, s);

    return st == STATUS_NO_DATA ? ddl_set_owner(d, s) : st;
}

static status comment_on_any(const struct ddl *d, const PgQuery__CommentStmt *s)
{
    status st = extension_ignores_comment(s) ? STATUS_OK
                : s->objtype == PG_QUERY__OBJECT_TYPE__OBJECT_LARGEOBJECT
                    ? large_object_set_comment(d, s)
                    : named_set_comment(d, s);

    return st == STATUS_NO_DATA ? ddl_comment(d, s) : st;
}

/* ---- running ---- */

static status run(const struct ddl *d, const PgQuery__Node *n)
{
    const struct statement_kind *k = statement_kind(n);

    d->result->tag = k->tag;
    switch (k->id) {
#define DDL(name, when, handler, argument, ...)                                                    \
    case STATEMENT_##name:                                                                         \
        return handler(d, argument);
#include "sql/statement/statements.def"
    default:
        UNREACHABLE();
    }
}

/* For a table that is filled by a query, PostgreSQL uses the query's command tag. */
static const char *command_of(const struct ddl_result *r)
{
    return r->has_rows ? "CREATE ... AS SELECT" : r->tag;
}

static bool sets_only_standby(const PgQuery__Node *node)
{
    return node->node_case == PG_QUERY__NODE__NODE_ALTER_DATABASE_STMT &&
           node->alter_database_stmt->n_options == 1 &&
           ddl_equal(node->alter_database_stmt->options[0]->def_elem->defname, "standby");
}

/* It changes neither a definition nor a row, so a standby allows it. */
static bool is_upkeep(const PgQuery__Node *node)
{
    return node->node_case == PG_QUERY__NODE__NODE_REINDEX_STMT || sets_only_standby(node) ||
           (node->node_case == PG_QUERY__NODE__NODE_ALTER_TABLE_STMT &&
            own_syntax_is(node, OWN_PURGE) && node->alter_table_stmt->n_cmds == 0);
}

status ddl_execute(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                   const char *text, const struct ddl_hooks *hooks, struct ddl_result *out)
{
    struct ddl d = {.c = c,
                    .a = a,
                    .v = c->catalog,
                    .text = text,
                    .hooks = hooks,
                    .result = out,
                    .memory = &(struct draft_memory){.a = a}};
    status     st;

    memset(out, 0, sizeof *out);
    TRY_RETURN(catalog_view_validate(d.v)); /* privilege checks do not validate */
    bool heeds_standby = standby_heed(d.v, false);

    st = ddl_renew_old_texts(c, a);
    size_t mark = catalog_change_mark(d.v);

    (void)standby_heed(d.v, heeds_standby && !is_upkeep(node));
    if (st_ok(st) && (st = online_try(&d, node, run)) == STATUS_NO_DATA)
        st = run(&d, node);
    (void)standby_heed(d.v, false);
    if (st_ok(st))
        st = empty_contexts_follow(&d, node, mark);
    (void)standby_heed(d.v, heeds_standby);
    if (st_ok(st))
        st = row_types_follow(&d, mark);
    if (st_ok(st))
        st = ddl_purge(&d, node, mark);
    if (st_ok(st))
        st = journal_note(c, mark, command_of(out), own_syntax_is(node, OWN_PURGE));
    if (status_code(st) == ST_READ_ONLY_TRANSACTION && txn_is_read_only(c->txn) &&
        out->tag != NULL) {
        st_clear(st);
        st = status_new(ST_READ_ONLY_TRANSACTION, "cannot execute %s in a read-only transaction",
                        out->tag);
    }
    return st;
}

/* The entry point for a statement nested in CREATE SCHEMA. */
status ddl_run_nested(const struct ddl *d, const PgQuery__Node *node)
{
    struct ddl_result ignored = {0};
    struct ddl        nested = *d;

    nested.result = &ignored;
    return run(&nested, node);
}

status ddl_run_text(const struct ddl *d, const char *text)
{
    struct parse_result parsed;
    struct ddl          nested = *d;

    nested.text = text;
    TRY_RETURN(parse_statements(d->c->env, d->a, slice_cstr(text), &parsed));
    for (size_t i = 0; i < parsed.count; i++)
        TRY_RETURN(ddl_run_nested(&nested, parsed.statements[i].node));
    return STATUS_OK;
}
