/* lib/sql/search/unaccent.h: letters without their accents. */
#ifndef LINERA_SQL_SEARCH_UNACCENT_H
#define LINERA_SQL_SEARCH_UNACCENT_H

#include "base/buf.h"

/* Append the text. False: it had nothing to replace. */
bool unaccent_text(slice text, struct buf *out);

#endif
