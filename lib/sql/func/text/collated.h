/* lib/sql/func/text/collated.h: ICU collations, implemented through the internal type `collated`: a
 * text together with its sort key. The type's order, hash and key encoding follow the collation, so
 * sorts, joins, grouping and indexes need no collation support. The type and its functions have no
 * SQL names. A datum is:
 *
 *     number of following bytes that are compared, u32le | sort key | 0 | text
 *
 * The text is compared too if the collation is deterministic. For citext, the sort key is then
 * followed by the byte 1 and the lower-case text, which are compared instead.
 *
 * For jsonb, the compared bytes are a key in which all strings have their sort keys, and the
 * document takes the place of the text. Bit 30 of the number is set.
 *
 * An array becomes an array of such values. If its elements are arrays, so are those of the result.
 *
 * A row becomes a record in which such values replace the texts. One more value, with no compared
 * bytes, holds the original row.
 *
 * A recipe is a record that specifies how to convert each field, or the field's elements. Null
 * means no conversion. A text is '0' plus the flags, followed by a locale. A record is the recipe
 * for a nested row. If the recipe has no fields, the call derives it from the collations stored in
 * the row. That needs the catalog, so bind/expressions/collate_rules.c has those functions. */
#ifndef LINERA_SQL_FUNC_TEXT_COLLATED_H
#define LINERA_SQL_FUNC_TEXT_COLLATED_H

#include "sql/types/ops.h"

/* These OIDs are in the range of an unused extension number. */
enum {
    OID_COLLATED = 2000999000,
    OID_COLLATED_ARRAY,
    FN_COLLATED = OID_COLLATED + 100,    /* (text, locale, flags) */
    FN_COLLATED_ARRAY,                   /* the same for each element */
    FN_COLLATED_TEXT,                    /* the inverse */
    FN_COLLATED_TEXTS,                   /* the inverse, for each element */
    FN_COLLATED_CASE,                    /* (text, locale, flags) */
    FN_COLLATED_LT = OID_COLLATED + 107, /* followed by <=, >= and > */
    FN_COLLATED_CMP = OID_COLLATED + 111,
    FN_COLLATED_ROW = OID_COLLATED + 112, /* (row, recipe) */
    FN_COLLATED_ROWS,                     /* the same for each element */
    FN_COLLATED_FIELDS,                   /* the inverse */
    FN_COLLATED_FIELDS_OF_EACH,           /* the inverse, for each element */
    FN_COLLATED_KEY,                      /* the compared bytes of a `collated` */
    /* (row or rows, message): returns the first argument, or fails with 0A000 if its equality
     * cannot be decided from bytes. */
    FN_COLLATED_CHECK,
    FN_COLLATED_CASES, /* FN_COLLATED_CASE for each element */
};

enum { TYPE_CITEXT = OID_FIRST_EXTENSION + 4000 };

/* Flags. */
enum {
    COLLATED_DETERMINISTIC = 1,
    COLLATED_PADDED = 2, /* trailing blanks do not count */
    COLLATED_STALE = 4,  /* index built with another collator version: the call fails */
    COLLATED_UPPER = 8,
    COLLATED_TITLE = 16,
    COLLATED_FOLDED = 32, /* for citext: compare in lower case */
    COLLATED_PATTERN =
        64, /* a regular expression: no compared bytes, by which regex.h recognizes it */
    COLLATED_JSONB = 128,
    COLLATED_CASEFOLD = 256,
};

static inline bool function_is_of_icu(uint32_t oid)
{
    return oid >= FN_COLLATED && oid <= FN_COLLATED_CASES;
}

/* Whether the function computes the sort keys of a text, a row or an array of rows. */
static inline bool function_collates(uint32_t oid)
{
    return oid == FN_COLLATED || oid == FN_COLLATED_ROW || oid == FN_COLLATED_ROWS;
}

struct fn_call;

/* The text of a `collated` value. It points into `v`. */
slice    collated_text_of(datum v);
/* The type of that text: text or jsonb. */
uint32_t collated_type_of(datum v);

/* The key encoding of a text under a deterministic collation, which is also that of its `collated`
 * value. A text that fails collated_key_check() gets a key that no valid text has. */
void             collated_key_put(const char *locale, bool is_padded, slice text, struct buf *out);
/* Consume such a key, and return its text in `a`. Needs no collator. */
status           collated_key_take(struct arena *a, slice *key, datum *out) MUST_CHECK;
/* LIMIT_EXCEEDED if ICU needs too much time for a text of a key's size. */
status MAY_YIELD collated_key_check(struct sql_context *c, bool is_padded, slice text) MUST_CHECK;

/* The results of FN_COLLATED_ROW and FN_COLLATED_ROWS, in the call's arena. */
status collated_row_make(struct fn_call *call, slice row, slice recipe, datum *out) MUST_CHECK;
status collated_rows_make(struct fn_call *call, slice rows, slice recipe, datum *out) MUST_CHECK;

/* Replace a result of FN_COLLATED_ROW or FN_COLLATED_ROWS with the original value of `type`. The
 * result is in `a` or points into *v. */
status collated_rows_undo(struct arena *a, uint32_t type, datum *v) MUST_CHECK;

/* The version of the ICU library, as one number. */
uint32_t icu_version(void);
/* Whether the language converts case by its own rules, as Turkish does. */
bool     locale_has_own_case(const char *locale);

/* The maximum length of a locale's name. ICU's buffers take a few bytes more. */
enum { LOCALE_SIZE_MAX = 150 };

/* Fails with INVALID_PARAMETER_VALUE if ICU has no collator for the locale. */
status collator_version(struct arena *a, const char *locale, const char **out) MUST_CHECK;

/* Compare two texts in the order of their sort keys. `flags`: COLLATED_DETERMINISTIC,
 * COLLATED_PADDED. OUT_OF_MEMORY also marks the account as failed, for callers that ignore it. */
status collator_compare(struct mem_account *account, const char *locale, int64_t flags, slice a,
                        slice b, int *order) MUST_CHECK;

status collated_output(struct sql_context *c, const struct type *t, datum v, struct buf *out);
TYPE_ORDER_DECLARE(collated);

#define OPS_collated                                                                               \
    .input = pseudo_input, .output = collated_output, .receive = pseudo_receive,                   \
    .send = collated_output, TYPE_ORDER(collated)

#endif
