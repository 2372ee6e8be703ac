/* lib/sql/eval/vector/vector.h: typed vectors: the columns of a batch as plain arrays, with a
 * selection vector for the live rows. They are the basis of vectorized execution (Boncz, Zukowski
 * and Nes, "MonetDB/X100", 2005).
 *
 * A producer chooses a form for each column of each batch, and may choose another for the next
 * batch. VECTOR_DATUMS is valid for every type, so a consumer handles the forms that it can use and
 * converts the others.
 *
 * Arrays are indexed by the row's position in the batch, and have live_rows.size elements. Their
 * contents are undefined at rows that are null or not live. A loop may read such an integer, float
 * or code, but must not dereference such a code or slice.
 *
 * Vectors are values that borrow their arrays. An array is immutable once it has been passed on.
 * Functions allocate new arrays in `a`, which should be reset for each batch. */
#ifndef LINERA_SQL_EVAL_VECTOR_VECTOR_H
#define LINERA_SQL_EVAL_VECTOR_VECTOR_H

#include "base/status.h"
#include "sql/datum.h"

/* The selection vector: the rows of a batch that no filter has dropped. */
struct live_rows {
    size_t          size;     /* rows of the batch, live or not; at most eval_context.batch_rows */
    size_t          count;    /* live ones */
    const uint16_t *selected; /* their positions, ascending; NULL: 0 to count - 1 */
};

static inline struct live_rows all_rows(size_t size)
{
    return (struct live_rows){.size = size, .count = size};
}

static inline size_t live_row(struct live_rows live, size_t position)
{
    return live.selected != NULL ? live.selected[position] : position;
}

enum vector_form {
    VECTOR_DATUMS,
    /* Types of DATUM_INT; bool as 0 and 1; numeric as ints[row] * 10^-scale, if all rows are finite
     * and have that display scale. */
    VECTOR_INTS,
    VECTOR_FLOATS,   /* types of DATUM_FLOAT */
    VECTOR_CODES,    /* any type: dictionary->values[codes[row]] */
    VECTOR_CONSTANT, /* any type: `constant` in each row that is not null */
    VECTOR_LAZY,     /* not read yet: see vector_load(). Only `type` and `loader` are set */
};

enum { VECTOR_SCALE_MAX = 38 };

/* Set in the id of a dictionary of exec/join/column_store.h. Such an id is unique in the process,
 * and the values live as long as their hash table, so the codes may pass between threads. */
#define DICTIONARY_SHARED (UINT64_C(1) << 63)

/* Values that are not null. They need not be distinct, sorted or all in use. */
struct dictionary {
    /* Dictionaries of one execution with the same id have the same values, so that results for the
     * entries are kept from batch to batch. All but shared ones take it from ++eval_context.batches. */
    uint64_t     id;
    size_t       count;
    const datum *values;
};

struct vector;

/* Late materialization: reads a column on demand, and only for the rows that survive filters and
 * joins. It may be called several times for one batch, with any of the batch's live rows; earlier
 * results stay valid. *out is not lazy. */
struct vector_loader {
    status (*MAY_YIELD load)(struct vector_loader *loader, struct live_rows live,
                             struct vector *out);
    /* Set if that is cheaper: the same, but only the nulls and the sizes of slices are valid. */
    status (*load_sizes)(struct vector_loader *loader, struct live_rows live, struct vector *out);
};

struct vector {
    uint32_t         type; /* OID */
    enum vector_form form;
    const bool      *nulls; /* NULL: no row is null. Else true or false in each row, live or not */
    /* VECTOR_DATUMS. In the other forms NULL, or the same values again: that saves a conversion. */
    const datum     *datums;
    union {
        struct { /* VECTOR_INTS */
            const int64_t *ints;
            /* With has_bounds, low <= ints[row] <= high in live rows that are not null. Bounds need
             * not be tight. They save a pass over the rows, and checks for overflow. */
            int64_t        low, high;
            bool           has_bounds;
            uint8_t        scale; /* at most VECTOR_SCALE_MAX; 0 for all types but numeric */
        };
        const double *floats;
        struct { /* VECTOR_CODES */
            const uint32_t          *codes;
            const struct dictionary *dictionary;
        };
        datum                 constant;
        struct vector_loader *loader;
    };
};

struct vector_batch {
    struct live_rows live;
    size_t           column_count;
    struct vector   *columns;
};

static inline bool vector_has_cheap_sizes(const struct vector *v)
{
    return v->form == VECTOR_LAZY && v->loader->load_sizes != NULL;
}

static inline bool vector_is_null(const struct vector *v, size_t row)
{
    return v->nulls != NULL && v->nulls[row];
}

/* Replace a lazy vector with its values at these rows; any other stays. All functions below that
 * take a single vector need one that is not lazy. */
static inline status vector_load(struct vector *v, struct live_rows live)
{
    uint32_t type = v->type;
    status   st = v->form == VECTOR_LAZY ? v->loader->load(v->loader, live, v) : STATUS_OK;

    v->type = type;
    return st;
}

/* The form that a type's values take without a dictionary: VECTOR_INTS, _FLOATS or _DATUMS. */
enum vector_form vector_form_of(uint32_t type);

struct vector vector_of_column(const struct column *c, size_t size);
struct vector vector_of_constant(uint32_t type, datum value, bool null, size_t size,
                                 struct arena *a);

/* The value of a row that is not null. A numeric may need memory. */
datum vector_value(const struct vector *v, size_t row, struct arena *a);

/* Each of these changes the form of *v, which is then valid at the rows of `live` only. */
void vector_to_datums(struct vector *v, struct live_rows live, struct arena *a);
/* False, and *v is unchanged: the type has no such form, or these numerics do not fit it. */
bool vector_to_ints(struct vector *v, struct live_rows live, struct arena *a);
bool vector_to_floats(struct vector *v, struct live_rows live, struct arena *a);

/* Give VECTOR_INTS bounds if it has none. Without a value they are 0 and 0. */
void vector_find_bounds(struct vector *v, struct live_rows live);

/* A vector of `count` rows, of which row i is row rows[i] of `v`. These must be live, and may
 * repeat. */
struct vector vector_gather(const struct vector *v, const uint16_t *rows, size_t count,
                            struct arena *a);

/* The column borrows from the vector and from `a`, and must not be written. */
struct column vector_column(const struct vector *v, struct live_rows live, struct arena *a);

/* Between the two kinds of batches. *out borrows from `b` and from `a`. */
void   vectors_of_batch(const struct batch *b, struct arena *a, struct vector_batch *out);
status batch_of_vectors(const struct vector_batch *b, struct arena *a, struct batch *out)
    MUST_CHECK;

#endif
