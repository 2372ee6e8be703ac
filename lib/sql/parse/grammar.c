#include "sql/parse/grammar.h"

#include <pg_query.h>
#include <string.h>
#include <strings.h>

#include "base/ascii.h"
#include "sql/parse/scan.h"
#include "sql/types/text/keywords.h"

_Static_assert(PG_VERSION_NUM / 10000 == 17, "scripts/fetch-parser provides libpg_query 17");

/* ---- words ---- */

/* None is shorter than JSON. PATH is left out: XMLTABLE needs it, and it is valid as a name. */
static bool is_new_word(const struct token *t)
{
    return t->kind == TOKEN_WORD && t->size >= strlen("json") &&
           sql_newer_keyword_find(slice_make(t->start, t->size)) != NULL &&
           !token_is_word(t, "path");
}

bool parse_has_newer_name(slice text)
{
    struct sql_scanner scanner;
    struct token       t;

    /* Not by tokens, because the strings in a routine may be statements too. */
    for (size_t at = 0; at < text.size; at += MAX(t.size, 1)) {
        t.size = 0;
        if (!ascii_is_letter(text.data[at]))
            continue;
        sql_scanner_init(&scanner, slice_from(text, at), true);
        sql_scanner_next(&scanner, &t);
        if (t.kind != TOKEN_WORD) /* such as E'...' */
            t.size = 0;
        else if (is_new_word(&t) && !token_is_word(&t, "json") &&
                 sql_newer_keyword_find(slice_make(t.start, t.size))->category != 'U')
            return true;
    }
    return false;
}

/* Replaces a word's last letter. The scanner treats this byte as a letter, and valid UTF-8 never
 * contains it. */
enum { MASK = 0xFF };

/* As in 0x1F, 1_000 or $1a. `t` is the scanner's last token. */
static bool is_newer_number(const struct sql_scanner *scanner, const struct token *t)
{
    return (t->kind == TOKEN_INTEGER || t->kind == TOKEN_NUMBER || t->kind == TOKEN_PARAM) &&
           sql_scanner_at_word(scanner) && t->start[t->size] != '$';
}

/* Each clause of newer_clause() comes with one of these words. */
static bool may_begin_newer_clause(const struct token *t)
{
    return t->size >= strlen("alter") &&
           token_is_one_of(t, "alter create grant local merge reindex revoke ");
}

const char *grammar_mask(struct arena *a, enum grammar grammar, slice text, bool *needs_admit)
{
    struct sql_scanner scanner;
    struct token       t;
    char              *masked = NULL;

    *needs_admit = false;
    if (grammar == GRAMMAR_17)
        return text.data;
    sql_scanner_init(&scanner, text, true);
    while (sql_scanner_next(&scanner, &t), t.kind != TOKEN_END && t.kind != TOKEN_BAD) {
        *needs_admit |=
            grammar == GRAMMAR_15 && (is_newer_number(&scanner, &t) || may_begin_newer_clause(&t));
        if (!is_new_word(&t) || (grammar == GRAMMAR_STORED && t.start[0] <= 'Z'))
            continue;
        if (masked == NULL)
            masked = arena_cstr(a, text);
        masked[(size_t)(t.start - text.data) + t.size - 1] = (char)MASK;
    }
    *needs_admit |= masked != NULL;
    return masked != NULL ? masked : text.data;
}

/* No two newer keywords differ in their last letter alone. */
void grammar_unmask(char *message)
{
    for (char *mask = strchr(message, MASK); mask != NULL; mask = strchr(mask + 1, MASK)) {
        const struct sql_keyword *k;
        size_t                    longest = 0;

        for (size_t i = 0; (k = sql_newer_keyword_at(i)) != NULL; i++) {
            size_t stem = strlen(k->word) - 1;

            if (stem > longest && stem <= (size_t)(mask - message) &&
                strncasecmp(mask - stem, k->word, stem) == 0) {
                *mask = mask[-1] <= 'Z' ? ascii_to_upper(k->word[stem]) : k->word[stem];
                longest = stem;
            }
        }
    }
}

static status with_dialect_hint(status st)
{
    return status_hint(st, "This is syntax of PostgreSQL 17. ALTER DATABASE ... DIALECT 17 "
                           "enables it for new sessions.");
}

static status refuse(const char *what)
{
    return with_dialect_hint(status_new(ST_SYNTAX_ERROR, "the dialect 15 lacks %s", what));
}

status grammar_explain(status syntax_error, slice text)
{
    PgQueryProtobufParseResult raw = pg_query_parse_protobuf(text.data);
    bool                       is_valid = raw.error == NULL;

    pg_query_free_protobuf_parse_result(raw);
    return is_valid ? with_dialect_hint(syntax_error) : syntax_error;
}

/* ---- clauses that need no new word ---- */

static const char *newer_alter_table(const PgQuery__AlterTableCmd *cmd)
{
    switch (cmd->subtype) {
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetExpression:
        return "SET EXPRESSION";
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
    case PG_QUERY__NODE__NODE_ALTER_STATS_STMT:
        return n->alter_stats_stmt->stxstattarget == NULL ? "SET STATISTICS DEFAULT" : NULL;
    case PG_QUERY__NODE__NODE_MERGE_STMT:
        return n->merge_stmt->n_returning_list > 0 ? "MERGE ... RETURNING" : NULL;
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

static status admit_message(enum grammar grammar, ProtobufCMessage *m);

static status admit_field(enum grammar grammar, ProtobufCMessage *m,
                          const ProtobufCFieldDescriptor *f)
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
            grammar_unmask(items[i]);
        else
            TRY_RETURN(admit_message(grammar, items[i]));
    }
    return STATUS_OK;
}

static status admit_node(enum grammar grammar, PgQuery__Node *n)
{
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field(n->base.descriptor, n->node_case);
    const char *clause = grammar == GRAMMAR_15 ? newer_clause(n) : NULL;

    if (clause != NULL)
        return refuse(clause);
    return f != NULL ? admit_field(grammar, &n->base, f) : STATUS_OK;
}

static status admit_message(enum grammar grammar, ProtobufCMessage *m)
{
    if (m->descriptor == &pg_query__node__descriptor)
        return admit_node(grammar, (PgQuery__Node *)m);
    for (unsigned i = 0; i < m->descriptor->n_fields; i++)
        TRY_RETURN(admit_field(grammar, m, &m->descriptor->fields[i]));
    return STATUS_OK;
}

/* libpg_query has accepted the text, so letters after a number are part of it. */
static status admit_numbers(slice text)
{
    struct sql_scanner scanner;
    struct token       t;

    sql_scanner_init(&scanner, text, true);
    while (sql_scanner_next(&scanner, &t), t.kind != TOKEN_END && t.kind != TOKEN_BAD)
        if (is_newer_number(&scanner, &t))
            return status_at(refuse("numbers with letters or underscores"),
                             parse_position(text, (int)(t.start - text.data)));
    return STATUS_OK;
}

status grammar_admit(enum grammar grammar, PgQuery__ParseResult *tree, slice text)
{
    if (grammar == GRAMMAR_15)
        TRY_RETURN(admit_numbers(text));
    return admit_message(grammar, &tree->base);
}
