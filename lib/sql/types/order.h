/* lib/sql/types/order.h: comparing and hashing values that may be of megabytes, with pauses.
 *
 * A type's compare() and hash() never yield, so they serve values that are small or only borrowed.
 * These give the same results. The values must outlive a pause. With a NULL account there is none. */
#ifndef LINERA_SQL_TYPES_ORDER_H
#define LINERA_SQL_TYPES_ORDER_H

#include "sql/types/type.h"

enum { VALUE_PAUSES_FROM = 2048 }; /* bytes */

static inline bool value_is_large(const struct type *t, datum v)
{
    return t->datum_kind == DATUM_SLICE && UNLIKELY(v.s.size >= VALUE_PAUSES_FROM);
}

/* A comparison ends with the shorter value, so one small value makes it quick. */
static inline int MAY_YIELD value_compare(struct mem_account *account, const struct type *t,
                                          datum a, datum b)
{
    if (!value_is_large(t, a))
        return t->compare(a, b);
    mem_account_pause(account);
    return t->compare_in_turns != NULL ? t->compare_in_turns(account, a, b) : t->compare(a, b);
}

static inline uint64_t MAY_YIELD value_hash(struct mem_account *account, const struct type *t,
                                            datum v)
{
    if (!value_is_large(t, v))
        return t->hash(v);
    mem_account_pause(account);
    return t->hash_in_turns != NULL ? t->hash_in_turns(account, v) : t->hash(v);
}

/* ---- for the types whose values have parts ---- */

/* After part `i` of a value. A part that is large pauses by itself. */
static inline void MAY_YIELD value_step(struct mem_account *account, size_t i)
{
    if (UNLIKELY(i % 512 == 511))
        mem_account_pause(account);
}

#endif
