/* lib/sql/types/order.h: comparison and hashing that yield to other fibers, for values that can be
 * megabytes.
 *
 * A type's compare() and hash() never yield, so they suit small or briefly borrowed values. These
 * functions return the same results, but the values must stay valid across a yield. With a NULL
 * account they do not yield. */
#ifndef LINERA_SQL_TYPES_ORDER_H
#define LINERA_SQL_TYPES_ORDER_H

#include "sql/types/type.h"

enum { VALUE_YIELDS_FROM = 2048 }; /* bytes */

static inline bool value_is_large(const struct type *t, datum v)
{
    return t->datum_kind == DATUM_SLICE && UNLIKELY(v.s.size >= VALUE_YIELDS_FROM);
}

/* A comparison stops at the end of the shorter value, so it is fast if either value is small. */
static inline int MAY_YIELD value_compare(struct mem_account *account, const struct type *t,
                                          datum a, datum b)
{
    if (!value_is_large(t, a))
        return t->compare(a, b);
    mem_account_yield(account);
    return t->compare_yielding != NULL ? t->compare_yielding(account, a, b) : t->compare(a, b);
}

/* For a field or an element, whose type may have no order, like json. The binder refuses such a key
 * if it can see the type, but a routine's record may hide it. Its bytes then keep different values
 * apart. */
static inline int MAY_YIELD part_compare(struct mem_account *account, const struct type *t, datum a,
                                         datum b)
{
    if (t->compare != NULL)
        return value_compare(account, t, a, b);
    return t->datum_kind == DATUM_SLICE ? slice_cmp(a.s, b.s) : 0;
}

static inline uint64_t MAY_YIELD value_hash(struct mem_account *account, const struct type *t,
                                            datum v)
{
    if (!value_is_large(t, v))
        return t->hash(v);
    mem_account_yield(account);
    return t->hash_yielding != NULL ? t->hash_yielding(account, v) : t->hash(v);
}

/* ---- for container types ---- */

/* Call this after part `i` of a value. A large part yields on its own. */
static inline void MAY_YIELD value_step(struct mem_account *account, size_t i)
{
    if (UNLIKELY(i % 512 == 511))
        mem_account_yield(account);
}

#endif
