/* lib/sql/types/record.h: ROW(...) values and those of composite types, packed:
 *
 *     number of fields varint | the record's type OID u32le | size varint, then the fields' names,
 *     each closed by a zero byte | per field: its type's OID u32le, a byte that is 1 for null, and,
 *     unless null, type_value_encode()'s bytes
 *
 * Only a value of type record carries names, and only if they are not f1, f2 ... If a field's collation
 * is not that of its type, the names are followed by the collation of each field, as a decimal OID and a
 * zero byte. Dropped columns are not among the fields. The header does not count in comparisons. */
#ifndef LINERA_SQL_TYPES_RECORD_H
#define LINERA_SQL_TYPES_RECORD_H

#include "sql/types/type.h"

/* A record being read; borrows the packed bytes. */
struct record_view {
    size_t   count; /* fields not taken yet */
    slice    rest;
    uint32_t type;
    slice    names;
};

/* The fields of a composite type, or the columns that a query expects of a record. */
struct record_shape {
    uint32_t     type; /* the composite type, or OID_RECORD */
    size_t       count;
    const char **names; /* NULL: f1, f2 ... */
    uint32_t    *types;
    int32_t     *typmods;
    uint32_t    *collations; /* may be NULL */
    int16_t     *numbers;    /* composite types: pg_attribute.attnum */
};

/* The fields of a composite type, or of a domain over one, as the transaction sees them, in `a`.
 * *out is NULL for any other type. MAY_YIELD. */
status record_shape_of(struct sql_context *c, struct arena *a, uint32_t type,
                       const struct record_shape **out) MUST_CHECK;

/* Reads the shape's type, count, names, types and collations. */
status record_build_shaped(struct arena *a, const struct record_shape *shape, const datum *values,
                           const bool *nulls, slice *out) MUST_CHECK;

/* CORRUPT when the header is damaged. */
status record_open(slice packed, struct record_view *out) MUST_CHECK;
/* The next field; false behind the last, or where the bytes are damaged (count is not 0 then). */
bool   record_next(struct record_view *v, const struct type **type, datum *out, bool *null);

/* The collations that a view carries which was just opened, in `a`; NULL: those of the fields' types. */
uint32_t *record_collations(struct arena *a, const struct record_view *v);
/* The names of all fields of a view that was just opened, in `a` or in the value. MAY_YIELD. */
status    record_names(struct sql_context *c, struct arena *a, const struct record_view *v,
                       const char ***out) MUST_CHECK;

/* The operators' order: less than, equal to or greater than 0. 42804 where fields that decide are of
 * different types, or one record is longer. */
status MAY_YIELD record_compare_alike(struct mem_account *account, datum a, datum b, int *out)
    MUST_CHECK;

#endif
