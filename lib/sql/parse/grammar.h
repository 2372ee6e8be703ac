/* lib/sql/parse/grammar.h: gives each dialect its own grammar, whichever version of libpg_query the
 * build has (docs/design/12-planning.md, "Dialects"). No function yields. */
#ifndef LINERA_SQL_PARSE_GRAMMAR_H
#define LINERA_SQL_PARSE_GRAMMAR_H

#include <pg_query.h>

#include "sql/parse/parse.h"

/* Whether the build has the nodes of PostgreSQL 17's grammar. Code that uses them tests this. */
#define GRAMMAR_HAS_17 (PG_VERSION_NUM >= 170000)

/* ---- for parse.c ---- */

/* Return the text to pass to libpg_query. Words that are no keywords in `grammar` are masked, so
 * that they parse as identifiers. `text` must be NUL-terminated. The result has the same size and
 * is in `a`, unless it is `text` itself. *needs_admit is false if grammar_admit() would do nothing. */
const char *grammar_mask(struct arena *a, enum grammar grammar, slice text, bool *needs_admit);
/* Restore the masked words in a message of the library. */
void        grammar_unmask(char *message);
/* The masked form of `text` has failed with `syntax_error`. Add a hint if a newer dialect accepts
 * the text. */
status      grammar_explain(status syntax_error, slice text) MUST_CHECK;
/* Restore the masked words in the tree of `text`. SYNTAX_ERROR: the tree has a clause that `grammar`
 * lacks. Recurses to the depth of the tree. */
status      grammar_admit(enum grammar grammar, PgQuery__ParseResult *tree, slice text) MUST_CHECK;

/* ---- fields that differ between the grammars ---- */

bool                  grammar_is_when_matched(const PgQuery__MergeWhenClause *when);
bool                  grammar_is_by_source(const PgQuery__MergeWhenClause *when);
/* The list after RETURNING. */
PgQuery__Node *const *grammar_merge_returning(const PgQuery__MergeStmt *stmt, size_t *count);
/* The option of GRANT or REVOKE at `position`; NULL after the last. REVOKE gives it the value
 * false. */
const char *grammar_role_option(const PgQuery__GrantRoleStmt *stmt, size_t position, bool *value);
/* -1 for DEFAULT. */
int         grammar_statistics_target(const PgQuery__AlterStatsStmt *stmt);
/* The word after STORAGE; NULL: none. */
const char *grammar_column_storage(const PgQuery__ColumnDef *column);
bool        grammar_is_set_expression(const PgQuery__AlterTableCmd *cmd);
bool        grammar_xml_indents(const PgQuery__XmlSerialize *n);
/* The word after PARTITION BY. The grammar of version 15 accepts any word, in any letter case. */
const char *grammar_partition_strategy(const PgQuery__PartitionSpec *spec);

#endif
