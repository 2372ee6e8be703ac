/* lib/sql/parse/dialect.h: the language is PostgreSQL 15's, whichever grammar the system's
 * libpg_query has (docs/design/12-planning.md). With libpg_query 15 these calls change and
 * refuse nothing. No call yields. */
#ifndef LINERA_SQL_PARSE_DIALECT_H
#define LINERA_SQL_PARSE_DIALECT_H

#include <pg_query/pg_query.pb-c.h>

#include "base/arena.h"
#include "base/slice.h"
#include "base/status.h"

/* ---- for parse.c ---- */

/* The text to give to the library: words that only a newer grammar knows are masked, so that they
 * are names. It has the size of `text`, which ends with a zero byte, and lives in `a` unless it is
 * `text` itself. */
const char *dialect_mask(struct arena *a, slice text);
/* Restore the masked words in a message of the library. */
void        dialect_unmask(char *message);
/* The error for a text whose masked form gave `syntax_error`: FEATURE_NOT_SUPPORTED if the text
 * is right in the newer grammar. Takes `syntax_error`. */
status      dialect_explain(status syntax_error, slice text) MUST_CHECK;
/* Restore the masked words in the tree of `text`. FEATURE_NOT_SUPPORTED: it has a newer clause.
 * Recurses as deep as the tree is. */
status      dialect_admit(PgQuery__ParseResult *tree, slice text) MUST_CHECK;

/* ---- fields that differ between the grammars ---- */

bool        dialect_is_when_matched(const PgQuery__MergeWhenClause *when);
bool        dialect_has_admin_option(const PgQuery__GrantRoleStmt *stmt);
int         dialect_statistics_target(const PgQuery__AlterStatsStmt *stmt);
/* The word after PARTITION BY. The grammar of 15 takes any word, in any case. */
const char *dialect_partition_strategy(const PgQuery__PartitionSpec *spec);

#endif
