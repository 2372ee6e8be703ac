/* Which function takes which statement. */
#include "sql/ddl/drop_absent.h"
#include "sql/ddl/extension.h"
#include "sql/ddl/index.h"
#include "sql/ddl/online.h"
#include "sql/ddl/named.h"
#include "sql/ddl/privileges.h"
#include "sql/ddl/policy.h"
#include "sql/ddl/rule.h"
#include "sql/ddl/view_upgrade.h"

static bool selects_into(const PgQuery__Node *node)
{
    return node->node_case == PG_QUERY__NODE__NODE_SELECT_STMT &&
           node->select_stmt->into_clause != NULL;
}

bool ddl_handles(const PgQuery__Node *node)
{
    switch (node->node_case) {
    case PG_QUERY__NODE__NODE_CREATE_STMT:
    case PG_QUERY__NODE__NODE_CREATE_TABLE_AS_STMT:
    case PG_QUERY__NODE__NODE_CREATE_EXTENSION_STMT:
    case PG_QUERY__NODE__NODE_ALTER_EXTENSION_STMT:
    case PG_QUERY__NODE__NODE_DEFINE_STMT:
    case PG_QUERY__NODE__NODE_ALTER_COLLATION_STMT:
    case PG_QUERY__NODE__NODE_ALTER_TSCONFIGURATION_STMT:
    case PG_QUERY__NODE__NODE_ALTER_TSDICTIONARY_STMT:
    case PG_QUERY__NODE__NODE_CREATE_STATS_STMT:
    case PG_QUERY__NODE__NODE_ALTER_STATS_STMT:
    case PG_QUERY__NODE__NODE_REFRESH_MAT_VIEW_STMT:
    case PG_QUERY__NODE__NODE_INDEX_STMT:
    case PG_QUERY__NODE__NODE_REINDEX_STMT:
    case PG_QUERY__NODE__NODE_CREATE_SEQ_STMT:
    case PG_QUERY__NODE__NODE_CLUSTER_STMT:
    case PG_QUERY__NODE__NODE_ALTER_SEQ_STMT:
    case PG_QUERY__NODE__NODE_VIEW_STMT:
    case PG_QUERY__NODE__NODE_RULE_STMT:
    case PG_QUERY__NODE__NODE_CREATE_POLICY_STMT:
    case PG_QUERY__NODE__NODE_ALTER_POLICY_STMT:
    case PG_QUERY__NODE__NODE_DROP_STMT:
    case PG_QUERY__NODE__NODE_DROP_SUBSCRIPTION_STMT:
    case PG_QUERY__NODE__NODE_DROP_TABLE_SPACE_STMT:
    case PG_QUERY__NODE__NODE_DROP_USER_MAPPING_STMT:
    case PG_QUERY__NODE__NODE_TRUNCATE_STMT:
    case PG_QUERY__NODE__NODE_ALTER_TABLE_STMT:
    case PG_QUERY__NODE__NODE_RENAME_STMT:
    case PG_QUERY__NODE__NODE_ALTER_OBJECT_SCHEMA_STMT:
    case PG_QUERY__NODE__NODE_ALTER_OWNER_STMT:
    case PG_QUERY__NODE__NODE_COMMENT_STMT:
    case PG_QUERY__NODE__NODE_CREATE_SCHEMA_STMT:
    case PG_QUERY__NODE__NODE_CREATE_TRIG_STMT:
    case PG_QUERY__NODE__NODE_CREATEDB_STMT:
    case PG_QUERY__NODE__NODE_DROPDB_STMT:
    case PG_QUERY__NODE__NODE_ALTER_DATABASE_STMT:
    case PG_QUERY__NODE__NODE_CREATE_ROLE_STMT:
    case PG_QUERY__NODE__NODE_ALTER_ROLE_STMT:
    case PG_QUERY__NODE__NODE_DROP_ROLE_STMT:
    case PG_QUERY__NODE__NODE_GRANT_STMT:
    case PG_QUERY__NODE__NODE_ALTER_ROLE_SET_STMT:
    case PG_QUERY__NODE__NODE_ALTER_DATABASE_SET_STMT:
    case PG_QUERY__NODE__NODE_ALTER_DEFAULT_PRIVILEGES_STMT:
    case PG_QUERY__NODE__NODE_REASSIGN_OWNED_STMT:
    case PG_QUERY__NODE__NODE_DROP_OWNED_STMT:
    case PG_QUERY__NODE__NODE_GRANT_ROLE_STMT:
    case PG_QUERY__NODE__NODE_CREATE_ENUM_STMT:
    case PG_QUERY__NODE__NODE_ALTER_ENUM_STMT:
    case PG_QUERY__NODE__NODE_CREATE_DOMAIN_STMT:
    case PG_QUERY__NODE__NODE_ALTER_DOMAIN_STMT:
    case PG_QUERY__NODE__NODE_COMPOSITE_TYPE_STMT:
    case PG_QUERY__NODE__NODE_CREATE_RANGE_STMT:
        return true;
    default:
        return selects_into(node);
    }
}

static const char *reindex_block_name(const PgQuery__ReindexStmt *s)
{
    for (size_t i = 0; i < s->n_params; i++)
        if (ddl_equal(s->params[i]->def_elem->defname, "concurrently"))
            return "REINDEX CONCURRENTLY";
    switch (s->kind) {
    case PG_QUERY__REINDEX_OBJECT_TYPE__REINDEX_OBJECT_SCHEMA:
        return "REINDEX SCHEMA";
    case PG_QUERY__REINDEX_OBJECT_TYPE__REINDEX_OBJECT_SYSTEM:
        return "REINDEX SYSTEM";
    case PG_QUERY__REINDEX_OBJECT_TYPE__REINDEX_OBJECT_DATABASE:
        return "REINDEX DATABASE";
    default:
        return NULL;
    }
}

const char *ddl_block_name(const PgQuery__Node *node)
{
    switch (node->node_case) {
    case PG_QUERY__NODE__NODE_CREATEDB_STMT:
        return "CREATE DATABASE";
    case PG_QUERY__NODE__NODE_DROPDB_STMT:
        return "DROP DATABASE";
    case PG_QUERY__NODE__NODE_DROP_TABLE_SPACE_STMT:
        return "DROP TABLESPACE";
    case PG_QUERY__NODE__NODE_INDEX_STMT:
        return node->index_stmt->concurrent ? "CREATE INDEX CONCURRENTLY" : NULL;
    case PG_QUERY__NODE__NODE_REINDEX_STMT:
        return reindex_block_name(node->reindex_stmt);
    case PG_QUERY__NODE__NODE_DROP_STMT:
        return node->drop_stmt->concurrent ? "DROP INDEX CONCURRENTLY" : NULL;
    default:
        return NULL;
    }
}

static status run(const struct ddl *d, const PgQuery__Node *n)
{
    static status (*const families[])(const struct ddl *, const PgQuery__Node *) = {
        extension_statement, search_statement, collation_statement, named_statement,
        drop_absent_statement};

    for (size_t i = 0; i < ARRAY_LEN(families); i++) {
        status st = families[i](d, n);

        if (st != STATUS_NO_DATA)
            return st;
    }
    switch (n->node_case) {
    case PG_QUERY__NODE__NODE_CREATE_ENUM_STMT:
        return ddl_create_enum(d, n->create_enum_stmt);
    case PG_QUERY__NODE__NODE_ALTER_ENUM_STMT:
        return ddl_alter_enum(d, n->alter_enum_stmt);
    case PG_QUERY__NODE__NODE_CREATE_DOMAIN_STMT:
        return ddl_create_domain(d, n->create_domain_stmt);
    case PG_QUERY__NODE__NODE_ALTER_DOMAIN_STMT:
        return ddl_alter_domain(d, n->alter_domain_stmt);
    case PG_QUERY__NODE__NODE_COMPOSITE_TYPE_STMT:
        return ddl_create_composite(d, n->composite_type_stmt);
    case PG_QUERY__NODE__NODE_CREATE_RANGE_STMT:
        return ddl_create_range(d, n->create_range_stmt);
    case PG_QUERY__NODE__NODE_CREATE_STMT:
        return n->create_stmt->of_typename != NULL ? ddl_create_typed_table(d, n->create_stmt)
                                                   : ddl_create_table(d, n->create_stmt);
    case PG_QUERY__NODE__NODE_CREATE_TABLE_AS_STMT:
        return ddl_create_table_as(d, n->create_table_as_stmt);
    case PG_QUERY__NODE__NODE_REFRESH_MAT_VIEW_STMT:
        return ddl_refresh(d, n->refresh_mat_view_stmt);
    case PG_QUERY__NODE__NODE_CREATE_STATS_STMT:
        return ddl_create_statistics(d, n->create_stats_stmt);
    case PG_QUERY__NODE__NODE_ALTER_STATS_STMT:
        return ddl_alter_statistics(d, n->alter_stats_stmt);
    case PG_QUERY__NODE__NODE_SELECT_STMT:
        return ddl_select_into(d, n);
    case PG_QUERY__NODE__NODE_INDEX_STMT:
        return ddl_create_index(d, n->index_stmt);
    case PG_QUERY__NODE__NODE_REINDEX_STMT:
        return ddl_reindex(d, n->reindex_stmt);
    case PG_QUERY__NODE__NODE_CLUSTER_STMT:
        return ddl_cluster(d, n->cluster_stmt);
    case PG_QUERY__NODE__NODE_CREATE_SEQ_STMT:
        return ddl_create_sequence(d, n->create_seq_stmt);
    case PG_QUERY__NODE__NODE_ALTER_SEQ_STMT:
        return ddl_alter_sequence(d, n->alter_seq_stmt);
    case PG_QUERY__NODE__NODE_VIEW_STMT:
        return ddl_create_view(d, n->view_stmt);
    case PG_QUERY__NODE__NODE_RULE_STMT:
        return ddl_create_rule(d, n->rule_stmt);
    case PG_QUERY__NODE__NODE_CREATE_POLICY_STMT:
        return ddl_create_policy(d, n->create_policy_stmt);
    case PG_QUERY__NODE__NODE_ALTER_POLICY_STMT:
        return ddl_alter_policy(d, n->alter_policy_stmt);
    case PG_QUERY__NODE__NODE_DROP_STMT:
        return ddl_drop(d, n->drop_stmt);
    case PG_QUERY__NODE__NODE_TRUNCATE_STMT:
        return ddl_truncate(d, n->truncate_stmt);
    case PG_QUERY__NODE__NODE_ALTER_TABLE_STMT:
        return ddl_alter_any_table(d, n->alter_table_stmt);
    case PG_QUERY__NODE__NODE_RENAME_STMT:
        return ddl_rename(d, n->rename_stmt);
    case PG_QUERY__NODE__NODE_ALTER_OBJECT_SCHEMA_STMT:
        return ddl_set_schema(d, n->alter_object_schema_stmt);
    case PG_QUERY__NODE__NODE_ALTER_OWNER_STMT:
        return ddl_set_owner(d, n->alter_owner_stmt);
    case PG_QUERY__NODE__NODE_COMMENT_STMT:
        return ddl_comment(d, n->comment_stmt);
    case PG_QUERY__NODE__NODE_CREATE_SCHEMA_STMT:
        return ddl_create_schema(d, n->create_schema_stmt);
    case PG_QUERY__NODE__NODE_CREATE_TRIG_STMT:
        return ddl_create_trigger(d, n->create_trig_stmt);
    case PG_QUERY__NODE__NODE_CREATEDB_STMT:
        return ddl_create_database(d, n->createdb_stmt);
    case PG_QUERY__NODE__NODE_DROPDB_STMT:
        return ddl_drop_database(d, n->dropdb_stmt);
    case PG_QUERY__NODE__NODE_ALTER_DATABASE_STMT:
        return ddl_alter_database(d, n->alter_database_stmt);
    case PG_QUERY__NODE__NODE_CREATE_ROLE_STMT:
        return ddl_create_role(d, n->create_role_stmt);
    case PG_QUERY__NODE__NODE_ALTER_ROLE_STMT:
        return ddl_alter_role(d, n->alter_role_stmt);
    case PG_QUERY__NODE__NODE_DROP_ROLE_STMT:
        return ddl_drop_role(d, n->drop_role_stmt);
    case PG_QUERY__NODE__NODE_GRANT_STMT:
        return ddl_grant(d, n->grant_stmt);
    case PG_QUERY__NODE__NODE_GRANT_ROLE_STMT:
        return ddl_grant_role(d, n->grant_role_stmt);
    case PG_QUERY__NODE__NODE_ALTER_ROLE_SET_STMT:
        return ddl_alter_role_set(d, n->alter_role_set_stmt);
    case PG_QUERY__NODE__NODE_ALTER_DATABASE_SET_STMT:
        return ddl_alter_database_set(d, n->alter_database_set_stmt);
    case PG_QUERY__NODE__NODE_ALTER_DEFAULT_PRIVILEGES_STMT:
        return ddl_alter_default_privileges(d, n->alter_default_privileges_stmt);
    case PG_QUERY__NODE__NODE_REASSIGN_OWNED_STMT:
        return ddl_reassign_owned(d, n->reassign_owned_stmt);
    case PG_QUERY__NODE__NODE_DROP_OWNED_STMT:
        return ddl_drop_owned(d, n->drop_owned_stmt);
    default:
        return ddl_missing_statement(n);
    }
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
    size_t     mark = catalog_change_mark(d.v);
    status     st;

    memset(out, 0, sizeof *out);
    TRY_RETURN(catalog_view_prove(d.v)); /* checks of privileges do not */
    st = online_try(&d, node, run);
    if (st == STATUS_NO_DATA)
        st = run(&d, node);
    if (st_ok(st))
        st = row_types_follow(&d, mark);
    if (st_ok(st))
        st = views_suit_first_release(&d, mark);
    if (status_code(st) == ST_READ_ONLY_TRANSACTION && out->tag != NULL) {
        st_clear(st);
        st = status_new(ST_READ_ONLY_TRANSACTION, "cannot execute %s in a read-only transaction",
                        out->tag);
    }
    return st;
}

/* The entry of a nested statement of CREATE SCHEMA. */
status ddl_run_nested(const struct ddl *d, const PgQuery__Node *node)
{
    struct ddl_result ignored = {0};
    struct ddl        nested = *d;

    nested.result = &ignored;
    return run(&nested, node);
}
