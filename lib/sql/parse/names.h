/* lib/sql/parse/names.h: the objects that a statement names, as it spells them. */
#ifndef LINERA_SQL_PARSE_NAMES_H
#define LINERA_SQL_PARSE_NAMES_H

#include "sql/parse/parse.h"

/* `name` is borrowed for the call. */
typedef void parse_name_fn(void *ctx, const char *name);

/* Call `fn` for the relations, roles, schemas and databases of the statement, and for whatever it
 * drops, renames or comments on; never for a literal. A name may come twice. Those that are nested
 * very deeply are left out. */
void parse_list_names(struct heap *heap, const PgQuery__Node *node, parse_name_fn *fn, void *ctx);

#endif
