/* lib/tabular/field.h: one column of a file: what its values have shown, how they are read, and
 * what the user should hear about that.
 *
 * Facts only accumulate. The reading is a function of the facts of all fields, so it can change
 * only when field_observe() reports a new one. */
#ifndef LINERA_TABULAR_FIELD_H
#define LINERA_TABULAR_FIELD_H

#include "tabular/number.h"
#include "tabular/options.h"

enum fact {
    FACT_FILLED,
    FACT_TEXT,
    FACT_NESTED,
    FACT_BOOLEAN,
    FACT_CLOCK,
    FACT_NUMBER,
    FACT_DATE,
    FACT_CODE,     /* a number only among others: 1e5, NaN, 123 456 789 */
    FACT_ZEROS,    /* 007 and +4930123456 would lose something as numbers */
    FACT_FRACTION, /* no bigint */
    FACT_POINT,    /* 1.5 proves the decimal mark */
    FACT_COMMA,
    FACT_EITHER_POINT, /* 1.234 */
    FACT_EITHER_COMMA,
    FACT_DMY, /* 31/01/2024 proves the order */
    FACT_MDY,
    FACT_EITHER_ORDER,
    FACT_SHORT_YEAR,
    FACT_TIME,
    FACT_ZONE,
    FACT_NO_ZONE,
    /* Remarks: what field_write() has done to a value. */
    REMARK_NULL_WORD,
    REMARK_GROUPS,
    REMARK_ACCOUNTING,
    REMARK_ZEROS,
    REMARK_ROUNDED,
    REMARK_SHORTENED,
    REMARK_NO_ZONE,
    REMARK_UTC,
    REMARK_CENTURY,
    REMARK_CODE_AS_NUMBER,
    REMARK_CODE_AS_DATE,
    FACT_COUNT,
};

/* The first value that has shown a fact. */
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

/* The cell at hand, as field_observe() has parsed it. */
struct value {
    enum value_kind    kind;
    const struct cell *cell;
    uint64_t           line;
    slice              text;          /* trimmed */
    bool               has_two_marks; /* `number` is the reading with a point */
    struct number      number;
    struct date        date;
    enum part_order    order; /* that fits; ORDER_UNKNOWN: the field's */
};

struct field {
    const struct import_options *options;
    struct arena                *arena; /* of the examples */
    const char                  *name;  /* for messages */
    const struct target         *given; /* NULL: the type is guessed */

    uint32_t       facts;
    struct example examples[FACT_COUNT];
    uint32_t       typed_count, text_count; /* among the first values */
    struct value   value;

    /* The reading. Mark and order are set once a value needs them. */
    const struct target  *type;
    char                  mark;
    enum part_order       order;
    const struct example *mark_proof, *order_proof; /* if another field has decided */
};

/* Parse a cell, which must live until field_write(). Returns whether it has shown a new fact. */
bool field_observe(struct field *f, const struct cell *c, uint64_t line);

/* Choose the readings that the facts ask for. *changed is set if values that were written under
 * the former readings would now be written differently. DATA_EXCEPTION: values can be read in two
 * ways, and the hint names the option that decides; later facts may decide too. */
status fields_decide(struct field *const *fields, size_t count, bool point_is_usual, bool *changed)
    MUST_CHECK;

/* Append the observed value in COPY's text format. Returns NULL, or why the value does not fit. */
const char *field_write(struct field *f, struct arena *scratch, struct buf *out);

/* Before the rows are written again. */
void field_forget_remarks(struct field *f);
/* Append a line for each thing that the user could not have expected. */
void field_tell(const struct field *f, struct buf *notes);

/* What a text seems to be, without a column around it. */
enum look { LOOK_EMPTY, LOOK_TEXT, LOOK_TYPED, LOOK_PERIOD /* a year or a date */ };
enum look look_of(slice text);

#endif
