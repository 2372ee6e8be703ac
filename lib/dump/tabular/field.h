/* lib/dump/tabular/field.h: type inference and value conversion for one column of a file (a field).
 *
 * Each observed value may establish facts, such as "the decimal mark is a comma". Facts only
 * accumulate. The interpretation of a field (its type, decimal mark and date order) is a function
 * of the facts of all fields, so it can change only when field_observe() reports a new fact. */
#ifndef LINERA_DUMP_TABULAR_FIELD_H
#define LINERA_DUMP_TABULAR_FIELD_H

#include "dump/tabular/number.h"
#include "dump/tabular/options.h"

enum fact {
    FACT_FILLED,
    FACT_TEXT,
    FACT_NESTED,
    FACT_BOOLEAN,
    FACT_CLOCK,
    FACT_NUMBER,
    FACT_DATE,
    FACT_CODE,      /* numeric only among decimal fractions: 12E3, +49, 123 456 789, inf */
    FACT_SPECIAL,   /* numeric only among numbers: NaN, Infinity */
    FACT_LIST,      /* 2,2 and 100,200 may be lists */
    FACT_NO_LIST,   /* 2,05 and 1.5 are not */
    FACT_NULL_WORD, /* NA may be a missing value, or a code */
    FACT_ZEROS,     /* 007 and +4930123456 would lose characters as numbers */
    FACT_FRACTION,  /* not a bigint */
    FACT_POINT,     /* 1.5 establishes the decimal mark */
    FACT_COMMA,
    FACT_EITHER_POINT, /* 1.234 */
    FACT_EITHER_COMMA,
    FACT_DMY, /* 31/01/2024 establishes the order */
    FACT_MDY,
    FACT_EITHER_ORDER,
    FACT_SHORT_YEAR,
    FACT_TIME,
    FACT_ZONE,
    FACT_NO_ZONE,
    /* Remarks: conversions that field_write() has applied, to be reported to the user. */
    REMARK_NULL_WORD,
    REMARK_GROUPS,
    REMARK_ACCOUNTING,
    REMARK_ZEROS,
    REMARK_SHORTENED,
    REMARK_NO_ZONE,
    REMARK_UTC,
    REMARK_CENTURY,
    FACT_COUNT,
};

/* The first value that established a fact. */
struct example {
    uint64_t    line;
    const char *shown;
};

enum value_kind {
    VALUE_NULL,
    VALUE_EMPTY,
    VALUE_NULL_WORD,
    VALUE_TEXT,
    VALUE_SPECIAL,
    VALUE_NUMBER,
    VALUE_DATE
};

/* The current cell, as parsed by field_observe(). */
struct value {
    enum value_kind    kind;
    const struct cell *cell;
    uint64_t           line;
    slice              text;          /* trimmed */
    bool               has_two_marks; /* ambiguous; `number` assumes a decimal point */
    struct number      number;
    struct date        date;
    enum part_order    order; /* a valid order; ORDER_UNKNOWN: use the field's */
};

struct field {
    const struct import_options *options;
    struct arena                *arena; /* for the examples */
    const char                  *name;  /* for messages */
    const struct target         *given; /* NULL: the type is inferred */

    uint64_t       facts;
    struct example examples[FACT_COUNT];
    uint32_t       typed_count, text_count; /* among the first values */
    struct value   value;

    /* The interpretation. `mark` and `order` are set once a value needs them. */
    const struct target  *type;
    char                  mark;
    enum part_order       order;
    const struct example *mark_evidence, *order_evidence; /* if taken from another field */
};

/* Parse a cell, which must stay valid until field_write(). Returns whether it established a new
 * fact. */
bool field_observe(struct field *f, const struct cell *c, uint64_t line);

/* Derive each field's interpretation from the facts. Sets *changed if values that were already
 * written would now be written differently. DATA_EXCEPTION: the values are ambiguous. The hint
 * names the option that resolves this; later facts may resolve it too. */
status fields_decide(struct field *const *fields, size_t count, char usual_mark, bool *changed)
    MUST_CHECK;

/* Append the observed value in COPY's text format. Returns NULL, or the reason why the value is
 * invalid. */
const char *field_write(struct field *f, struct arena *scratch, struct buf *out);

/* Call before the rows are written again. */
void field_clear_remarks(struct field *f);
/* Append one note for each decision or conversion that might surprise the user. */
void field_report(const struct field *f, struct buf *notes);

/* The apparent class of a text, judged without the rest of its column. */
enum text_class { LOOKS_EMPTY, LOOKS_TEXT, LOOKS_TYPED, LOOKS_PERIOD /* a year or a date */ };
enum text_class classify_text(slice text);

#endif
