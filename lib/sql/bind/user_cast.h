/* lib/sql/bind/user_cast.h: where the binder meets the operators and casts of users. Only for lib/sql/bind.
 *
 * A stored text keeps its meaning whatever is created later. It calls an operator by its OID, and the function
 * of a cast by that function's OID, with a mark that says how to print the call. */
#ifndef LINERA_SQL_BIND_USER_CAST_H
#define LINERA_SQL_BIND_USER_CAST_H

#include "sql/bind/bind_internal.h"

/* The marks, in the place of the number of stored_field_name(). */
enum { STORED_CAST_WRITTEN = 1, STORED_CAST_IMPLICIT };

static inline bool binder_reads_stored(const struct binder *b)
{
    return b->view != NULL || b->is_stored;
}

/* A user's cast between two base types, in the binder's arena; NULL: there is none. It does not prove the
 * catalog. */
const struct cast_def *user_cast_find(struct binder *b, uint32_t source, uint32_t target);
/* Whether user_cast_find() has made it. Accepts NULL. */
bool                   cast_is_users(const struct cast_def *def);

/* For a stored text. FEATURE_NOT_SUPPORTED: the node, without its children, uses an operator or a cast of a
 * user in a way that no text can name. */
status user_cast_check_storable(const struct expr *e) MUST_CHECK;
/* The same for the condition that USING or NATURAL has made. */
status user_cast_check_using(const struct expr *on) MUST_CHECK;

#endif
