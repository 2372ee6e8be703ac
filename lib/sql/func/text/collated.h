/* lib/sql/func/text/collated.h: the internal type `collated`: a text with the sort key of an ICU
 * collation. Its order, hash and key are the collation's, so sorts, joins, grouping and indexes need
 * not know of collations. SQL has no name for the type or its functions.
 *
 *     how many of the following bytes compare u32le | sort key | 0 | text
 *
 * The text takes part in the comparison if the collation is deterministic. For citext, the byte 1 and
 * the lower case then follow the sort key, and take part in its place.
 *
 * A row becomes a record with such values in the place of its texts, and with one more of which no byte
 * compares: it holds the row as it was. A recipe is a record that says of each field what to do with
 * it, or with its elements: null is nothing, a text is '0' plus the flags and then a locale, and a
 * record is the recipe for a row within the row. A call whose recipe has no fields takes it from the
 * collations that the row carries. That needs the catalog, so bind/collate.c has those functions. */
#ifndef LINERA_SQL_FUNC_TEXT_COLLATED_H
#define LINERA_SQL_FUNC_TEXT_COLLATED_H

#include "sql/types/ops.h"

/* In the range of an extension that does not exist. */
enum {
    OID_COLLATED = 2000999000,
    OID_COLLATED_ARRAY,
    FN_COLLATED = OID_COLLATED + 100,     /* (text, locale, flags) */
    FN_COLLATED_ARRAY,                    /* the same for each element */
    FN_COLLATED_TEXT,                     /* back */
    FN_COLLATED_TEXTS,                    /* back, for each element */
    FN_COLLATED_CASE,                     /* (text, locale, flags) */
    FN_COLLATED_ROW = OID_COLLATED + 112, /* (row, recipe) */
    FN_COLLATED_ROWS,                     /* the same for each element */
    FN_COLLATED_FIELDS,                   /* back */
    FN_COLLATED_FIELDS_OF_EACH,           /* back, for each element */
    FN_COLLATED_KEY,                      /* the bytes of a `collated` that compare */
    /* (row or rows, message, orders): the first argument, or 0A000 if bytes cannot tell its order or
     * its equality. */
    FN_COLLATED_CHECK,
};

/* Flags. */
enum {
    COLLATED_DETERMINISTIC = 1,
    COLLATED_PADDED = 2, /* trailing blanks do not count */
    COLLATED_STALE = 4,  /* for an index of another version of the collator: the call fails */
    COLLATED_UPPER = 8,
    COLLATED_TITLE = 16,
    COLLATED_FOLDED = 32, /* for citext: its lower case compares */
    COLLATED_PATTERN =
        64, /* a regular expression: nothing compares, and regex.h knows it by that */
};

/* Whether the function makes the sort keys of a text, a row or an array of rows. */
static inline bool function_collates(uint32_t oid)
{
    return oid == FN_COLLATED || oid == FN_COLLATED_ROW || oid == FN_COLLATED_ROWS;
}

struct fn_call;

/* The results of FN_COLLATED_ROW and FN_COLLATED_ROWS, in the call's arena. */
status collated_row_make(struct fn_call *call, slice row, slice recipe, datum *out) MUST_CHECK;
status collated_rows_make(struct fn_call *call, slice rows, slice recipe, datum *out) MUST_CHECK;

/* Replace a result of FN_COLLATED_ROW or FN_COLLATED_ROWS by the value of `type` that it was made
 * of. The result lies in `a` or in *v. */
status collated_rows_undo(struct arena *a, uint32_t type, datum *v) MUST_CHECK;

/* INVALID_PARAMETER_VALUE: ICU has no collator for the locale. */
status collator_version(struct arena *a, const char *locale, const char **out) MUST_CHECK;

/* Two texts in the order of their sort keys. `flags`: COLLATED_DETERMINISTIC, COLLATED_PADDED. */
status collator_compare(const char *locale, int64_t flags, slice a, slice b, int *order) MUST_CHECK;

status collated_output(struct sql_context *c, const struct type *t, datum v, struct buf *out);
TYPE_ORDER_DECLARE(collated);

#define OPS_collated                                                                               \
    .input = pseudo_input, .output = collated_output, .receive = pseudo_receive,                   \
    .send = collated_output, TYPE_ORDER(collated)

#endif
