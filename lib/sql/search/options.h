/* lib/sql/search/options.h: lists such as `MaxWords=5, StartSel='<i>'`, for headlines and
 * dictionaries. */
#ifndef LINERA_SQL_SEARCH_OPTIONS_H
#define LINERA_SQL_SEARCH_OPTIONS_H

#include "base/arena.h"

struct ts_option {
    slice name, value;
};

/* Take the next option off a list; what had quotes is copied into `a`. STATUS_NO_DATA behind the
 * last one; SYNTAX_ERROR. */
status ts_option_next(struct arena *a, slice *list, struct ts_option *out) MUST_CHECK;

#endif
