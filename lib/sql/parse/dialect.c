#include "sql/parse/dialect.h"

#include <pg_query.h>
#include <string.h>
#include <strings.h>

#include "sql/parse/parse.h"
#include "sql/parse/scan.h"

#define LIBRARY_VERSION (PG_VERSION_NUM / 10000)

#if LIBRARY_VERSION == 15

const char *dialect_mask(struct arena *a, slice text)
{
    (void)a;
    return text.data;
}

void dialect_unmask(char *message)
{
    (void)message;
}

status dialect_explain(status syntax_error, slice text)
{
    (void)text;
    return syntax_error;
}

status dialect_admit(PgQuery__ParseResult *tree, slice text)
{
    (void)tree;
    (void)text;
    return STATUS_OK;
}

#elif LIBRARY_VERSION == 16 || LIBRARY_VERSION == 17

/* ---- words ---- */

/* The keywords of 16 and 17 that 15 lacks. No two differ in their last letter alone. PATH is left
 * out: XMLTABLE needs it, and it is valid as a name. */
static const char *const new_words[] = {
    "absent",     "conditional",  "empty",          "error",       "format",      "indent",
    "json",       "json_array",   "json_arrayagg",  "json_exists", "json_object", "json_objectagg",
    "json_query", "json_scalar",  "json_serialize", "json_table",  "json_value",  "keep",
    "keys",       "merge_action", "nested",         "omit",        "plan",        "quotes",
    "scalar",     "source",       "string",         "system_user", "target",      "unconditional"};

/* Replaces a word's last letter. The scanner treats this byte as a letter, and valid UTF-8 never
 * contains it. */
static const char MASK = (char)0xFF;

static bool is_new_word(const struct token *t)
{
    for (size_t i = 0; i < ARRAY_LEN(new_words); i++)
        if (token_is_word(t, new_words[i]))
            return true;
    return false;
}

const char *dialect_mask(struct arena *a, slice text)
{
    struct sql_scanner scanner;
    struct token       t;
    char              *masked = NULL;

    sql_scanner_init(&scanner, text, true);
    while (sql_scanner_next(&scanner, &t), t.kind != TOKEN_END && t.kind != TOKEN_BAD) {
        if (t.kind != TOKEN_WORD || !is_new_word(&t))
            continue;
        if (masked == NULL)
            masked = arena_cstr(a, text);
        masked[(size_t)(t.start - text.data) + t.size - 1] = MASK;
    }
    return masked != NULL ? masked : text.data;
}

void dialect_unmask(char *message)
{
    for (char *mask = strchr(message, MASK); mask != NULL; mask = strchr(mask + 1, MASK)) {
        for (size_t i = 0; i < ARRAY_LEN(new_words) && *mask == MASK; i++) {
            size_t stem = strlen(new_words[i]) - 1;
            char   last = new_words[i][stem];

            if (stem <= (size_t)(mask - message) &&
                strncasecmp(mask - stem, new_words[i], stem) == 0)
                *mask = mask[-1] <= 'Z' ? (char)(last - 'a' + 'A') : last;
        }
    }
}

static status refuse(const char *what)
{
    return status_detail(status_new(ST_FEATURE_NOT_SUPPORTED, "%s is not supported", what),
                         "The language is that of PostgreSQL 15.");
}

status dialect_explain(status syntax_error, slice text)
{
    PgQueryProtobufParseResult raw = pg_query_parse_protobuf(text.data);
    status                     st = syntax_error;

    if (raw.error == NULL) {
        st = status_at(refuse("this syntax of a newer PostgreSQL"),
                       status_fields(syntax_error)->position);
        st_clear(syntax_error);
    }
    pg_query_free_protobuf_parse_result(raw);
    return st;
}

/* ---- clauses that need no new word ---- */

static const char *newer_alter_table(const PgQuery__AlterTableCmd *cmd)
{
    switch (cmd->subtype) {
#if LIBRARY_VERSION >= 17
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetExpression:
        return "SET EXPRESSION";
#endif
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetStatistics:
        return cmd->def == NULL ? "SET STATISTICS DEFAULT" : NULL;
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetAccessMethod:
        return cmd->name[0] == '\0' ? "SET ACCESS METHOD DEFAULT" : NULL;
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetStorage:
        return strcmp(cmd->def->string->sval, "default") == 0 ? "SET STORAGE DEFAULT" : NULL;
    default:
        return NULL;
    }
}

/* The grammar writes WITH ADMIN OPTION as admin = true, and ADMIN OPTION FOR as admin = false. */
static bool has_newer_option(const PgQuery__GrantRoleStmt *stmt)
{
    const PgQuery__DefElem *first = stmt->n_opt > 0 ? stmt->opt[0]->def_elem : NULL;

    return first != NULL && (stmt->n_opt > 1 || strcmp(first->defname, "admin") != 0 ||
                             first->arg->boolean->boolval != stmt->is_grant);
}

static bool is_at_local(const PgQuery__FuncCall *call)
{
    return call->funcformat == PG_QUERY__COERCION_FORM__COERCE_SQL_SYNTAX && call->n_args == 1 &&
           strcmp(call->funcname[call->n_funcname - 1]->string->sval, "timezone") == 0;
}

/* Returns the name of the node's newer clause, or NULL if it has none. */
static const char *newer_clause(const PgQuery__Node *n)
{
    switch (n->node_case) {
    case PG_QUERY__NODE__NODE_ALTER_TABLE_CMD:
        return newer_alter_table(n->alter_table_cmd);
    case PG_QUERY__NODE__NODE_ALTER_DOMAIN_STMT:
        return n->alter_domain_stmt->subtype[0] == 'C' &&
                       n->alter_domain_stmt->def->constraint->contype ==
                           PG_QUERY__CONSTR_TYPE__CONSTR_NOTNULL
                   ? "ALTER DOMAIN ... ADD NOT NULL"
                   : NULL;
#if LIBRARY_VERSION >= 17
    case PG_QUERY__NODE__NODE_ALTER_STATS_STMT:
        return n->alter_stats_stmt->stxstattarget == NULL ? "SET STATISTICS DEFAULT" : NULL;
    case PG_QUERY__NODE__NODE_MERGE_STMT:
        return n->merge_stmt->n_returning_list > 0 ? "MERGE ... RETURNING" : NULL;
#endif
    case PG_QUERY__NODE__NODE_COLUMN_DEF:
        return n->column_def->storage_name[0] != '\0' ? "STORAGE in a column's definition" : NULL;
    case PG_QUERY__NODE__NODE_CREATE_STATS_STMT:
        return n->create_stats_stmt->n_defnames == 0 ? "CREATE STATISTICS without a name" : NULL;
    case PG_QUERY__NODE__NODE_FUNC_CALL:
        return is_at_local(n->func_call) ? "AT LOCAL" : NULL;
    case PG_QUERY__NODE__NODE_GRANT_ROLE_STMT:
        return has_newer_option(n->grant_role_stmt) ? "this option of a membership" : NULL;
    case PG_QUERY__NODE__NODE_REINDEX_STMT:
        return n->reindex_stmt->relation == NULL && n->reindex_stmt->name[0] == '\0'
                   ? "REINDEX without a name"
                   : NULL;
    default:
        return NULL;
    }
}

static status admit_message(ProtobufCMessage *m);

static status admit_field(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f)
{
    void **items = (void **)((char *)m + f->offset);
    size_t count = 1;

    if (f->type != PROTOBUF_C_TYPE_MESSAGE && f->type != PROTOBUF_C_TYPE_STRING)
        return STATUS_OK;
    if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
        *(uint32_t *)((char *)m + f->quantifier_offset) != f->id)
        return STATUS_OK;
    if (f->label == PROTOBUF_C_LABEL_REPEATED) {
        count = *(size_t *)((char *)m + f->quantifier_offset);
        items = *items;
    }
    for (size_t i = 0; i < count && items[i] != NULL; i++) {
        if (f->type == PROTOBUF_C_TYPE_STRING)
            dialect_unmask(items[i]);
        else
            TRY_RETURN(admit_message(items[i]));
    }
    return STATUS_OK;
}

static status admit_node(PgQuery__Node *n)
{
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field(n->base.descriptor, n->node_case);
    const char *clause = newer_clause(n);

    if (clause != NULL)
        return refuse(clause);
    return f != NULL ? admit_field(&n->base, f) : STATUS_OK;
}

static status admit_message(ProtobufCMessage *m)
{
    if (m->descriptor == &pg_query__node__descriptor)
        return admit_node((PgQuery__Node *)m);
    for (unsigned i = 0; i < m->descriptor->n_fields; i++)
        TRY_RETURN(admit_field(m, &m->descriptor->fields[i]));
    return STATUS_OK;
}

/* libpg_query has accepted the text, so letters after a number are part of it: 0x1F, 1_000, $1a. */
static status admit_numbers(slice text)
{
    struct sql_scanner scanner;
    struct token       t;

    sql_scanner_init(&scanner, text, true);
    while (sql_scanner_next(&scanner, &t), t.kind != TOKEN_END && t.kind != TOKEN_BAD)
        if ((t.kind == TOKEN_INTEGER || t.kind == TOKEN_NUMBER || t.kind == TOKEN_PARAM) &&
            sql_scanner_at_word(&scanner) && t.start[t.size] != '$')
            return status_at(refuse("a number with letters or underscores"),
                             parse_position(text, (int)(t.start - text.data)));
    return STATUS_OK;
}

status dialect_admit(PgQuery__ParseResult *tree, slice text)
{
    TRY_RETURN(admit_numbers(text));
    return admit_message(&tree->base);
}

#elif defined(PG_VERSION_NUM)
#error "LineraDB needs libpg_query 15, 16 or 17. Another version needs changes in this file."
#endif

/* ---- fields ---- */

bool dialect_is_when_matched(const PgQuery__MergeWhenClause *when)
{
#if LIBRARY_VERSION >= 17
    return when->match_kind == PG_QUERY__MERGE_MATCH_KIND__MERGE_WHEN_MATCHED;
#else
    return when->matched;
#endif
}

bool dialect_has_admin_option(const PgQuery__GrantRoleStmt *stmt)
{
#if LIBRARY_VERSION >= 16
    return stmt->n_opt > 0;
#else
    return stmt->admin_opt;
#endif
}

int dialect_statistics_target(const PgQuery__AlterStatsStmt *stmt)
{
#if LIBRARY_VERSION >= 17
    return stmt->stxstattarget->integer->ival;
#else
    return stmt->stxstattarget;
#endif
}

const char *dialect_partition_strategy(const PgQuery__PartitionSpec *spec)
{
#if LIBRARY_VERSION >= 16
    return spec->strategy == PG_QUERY__PARTITION_STRATEGY__PARTITION_STRATEGY_RANGE  ? "range"
           : spec->strategy == PG_QUERY__PARTITION_STRATEGY__PARTITION_STRATEGY_LIST ? "list"
                                                                                     : "hash";
#else
    return spec->strategy;
#endif
}
