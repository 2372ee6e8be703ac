/* lib/sql/parse/identifiers.h: lists of names in settings, such as search_path. */
#ifndef LINERA_SQL_PARSE_IDENTIFIERS_H
#define LINERA_SQL_PARSE_IDENTIFIERS_H

#include <stddef.h>

/* Split a list of identifiers, quoted or folded to lower case, in place. */
size_t split_identifiers(char *text, const char **names, size_t max);

#endif
