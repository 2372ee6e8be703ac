/* lib/sql/types/user.h: the types that users define (docs/design/10-types.md).
 *
 * What never changes about such a type, its struct type, is in a register of the node, where
 * type_by_oid() finds it without a context. What ALTER can change (labels, fields, constraints) is in
 * the catalog alone, and only input and output ask for it.
 *
 * Arrays and row types have no descriptor. Their OIDs follow from that of the element or relation. */
#ifndef LINERA_SQL_TYPES_USER_H
#define LINERA_SQL_TYPES_USER_H

#include "sql/types/type.h"

enum {
    OID_FIRST_USER_TYPE = 16384,
    OID_ARRAY_OFFSET = 500000000, /* also the end of the OIDs that are given out */
    OID_ROW_TYPE_OFFSET = 2 * OID_ARRAY_OFFSET,
};

static inline bool type_oid_is_user(uint32_t oid)
{
    return oid >= OID_FIRST_USER_TYPE && oid < OID_FIRST_EXTENSION;
}

/* For a user's type: the element if it is an array, else the type itself. */
static inline uint32_t user_type_element(uint32_t oid)
{
    return oid % OID_ROW_TYPE_OFFSET >= OID_ARRAY_OFFSET ? oid - OID_ARRAY_OFFSET : oid;
}

/* The relation whose row type this is, or the array of it; 0: it is another type. */
static inline uint32_t row_type_relation(uint32_t oid)
{
    return type_oid_is_user(oid) && oid >= OID_ROW_TYPE_OFFSET ? oid % OID_ARRAY_OFFSET : 0;
}

/* UNDEFINED_OBJECT, for a type that the transaction does not see. */
status type_is_gone(uint32_t oid) MUST_CHECK;

/* ---- the register, for sql/catalog ---- */

/* All that a struct type is made from. */
struct type_origin {
    uint32_t           oid;
    const char        *name;
    char               kind;
    uint32_t           over;   /* the base of a domain, the subtype of a range or multirange */
    int32_t            typmod; /* of a domain's base */
    uint32_t           collation;
    uint32_t           partner; /* the multirange of a range, and the reverse */
    const struct type *model;   /* of an enum: its sizes and operations */
};

/* Counted. Without an open register, the calls below do nothing. */
void               user_types_open(struct heap *heap);
void               user_types_close(struct heap *heap);
/* One call of each for every version of a descriptor in memory. A type that type_by_oid() has handed
 * out stays after its last version has gone. */
void               user_type_announce(struct heap *heap, const struct type_origin *origin);
void               user_type_retract(struct heap *heap, uint32_t oid);
/* For type_by_oid(). */
const struct type *user_type_find(uint32_t oid);

/* ---- domains ---- */

/* NOT_NULL_VIOLATION, CHECK_VIOLATION: the value breaks a constraint of the domain `t`, or of one
 * below it. Any other type passes. MAY_YIELD. */
status domain_check(struct sql_context *c, const struct type *t, datum v, bool null) MUST_CHECK;

#endif
