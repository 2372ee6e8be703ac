/* lib/sql/parse/tree_capture.h: gets the syntax tree of libpg_query without serializing it
 * (docs/design/12-planning.md, "The parser"). */
#ifndef LINERA_SQL_PARSE_TREE_CAPTURE_H
#define LINERA_SQL_PARSE_TREE_CAPTURE_H

#include <pg_query.h>

#include "base/arena.h"
#include "sql/parse/parse.h"

/* As pg_query_parse_protobuf() followed by unpacking into `a`. The caller frees the result, of which
 * only the error is meaningful. *tree is NULL after an error. Does not yield. */
PgQueryProtobufParseResult parse_to_tree(const char *text, struct arena *a,
                                         PgQuery__ParseResult **tree);

#endif
