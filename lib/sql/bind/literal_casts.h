/* lib/sql/bind/literal_casts.h: converts the literals in one column of INSERT ... VALUES to
 * constants of the column's type. Literals of the same type need the same casts. So only the first
 * one gets expression nodes for them, and the functions of those nodes convert the later ones. The
 * result is the constant that the planner's folding would produce. */
#ifndef LINERA_SQL_BIND_LITERAL_CASTS_H
#define LINERA_SQL_BIND_LITERAL_CASTS_H

#include "sql/bind/bind_internal.h"

enum { LITERAL_TYPES_MAX = 4 };

/* The state of one column. Starts zeroed. */
struct literal_casts {
    size_t count;
    struct literal_cast {
        uint32_t           type;  /* of the literal */
        const struct expr *casts; /* over the first such literal; NULL: they are not folded */
    } known[LITERAL_TYPES_MAX];
};

/* Whether the literals of this INSERT may be converted. A definition keeps them as written. */
bool literal_casts_suit(const struct scope *insert);

/* As bind_assigned_value(), for a bound literal, which it may change. A value that a cast rejects
 * keeps its casts, so that the executor raises the error. */
status literal_casts_assign(struct scope *s, struct literal_casts *l,
                            const struct column_desc *column, struct expr *literal,
                            struct expr **out) MUST_CHECK;

#endif
