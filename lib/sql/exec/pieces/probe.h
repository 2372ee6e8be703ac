/* lib/sql/exec/pieces/probe.h: how a piece gets rows from outside its span. A *probe* is a key, and its
 * *partners* are the rows that belong to it: in an index, or in the buckets of a large join.
 *
 *     keys  = sized key ...
 *     found = answer ...               for the first keys, in their order; at least one
 *     answer = 0                       the node does not lead the key
 *            | 1 + 2 * count + has a rest, [sized rows if count > 0], [sized rest]
 *
 * An answer is bounded, however many partners a key has. Its *rest* says where the next ones begin. */
#ifndef LINERA_SQL_EXEC_PIECES_PROBE_H
#define LINERA_SQL_EXEC_PIECES_PROBE_H

#include "sql/exec/pieces/given.h"

enum {
    PROBES_MAX = 4096,        /* that are worth gathering for one call */
    PARTNERS_FIRST_MAX = 256, /* in the first answer for a key */
    FOUND_ROWS_MAX = 8192,    /* a node answers no further key when it has found so many rows ... */
    FOUND_SIZE_MAX = 1 << 20, /* ... or bytes */
};

/* What is read of a stored table. */
struct fragment_table {
    slice                      bytes;  /* that it was decoded from */
    const struct table_layout *layout; /* good only for table_decode_entry() */
    const struct index_layout *index;
    const bool                *wanted; /* by column number - 1 */
    const int16_t             *columns;
    uint32_t                  *types; /* of the columns */
    size_t                     column_count;
    bool                       reads_row; /* the index lacks some of them */
    bool                       is_unique; /* a probe is the whole key of an entry */
};

/* Where the partners are. */
struct probe_target {
    const struct fragment_table *table; /* NULL: in `buckets` */
    /* The probes are keys of the primary index. Otherwise they are prefixes in table->index, and with
     * table->reads_row each partner is only its row's sized key. */
    bool                         by_row_key;
    slice                        buckets;   /* deal.h */
    bool                         wants_one; /* the first partner is enough */
};

struct probe {
    slice key;
    slice from; /* the rest of an earlier answer; only for a probe that is asked alone */
    bool  is_answered;
    struct packed_rows partners;
    slice              rest; /* empty: there are no further partners */
};

struct prober {
    /* Answer the first probe, and any of the others. None is answered yet. Results are in `a`. */
    status (*MAY_YIELD ask)(struct prober *p, const struct probe_target *t, struct probe *list,
                            size_t count, struct arena *a);
};

/* As ask(), but the partners always have the columns of the table. */
status MAY_YIELD probes_find(struct prober *p, const struct probe_target *t, struct probe *list,
                             size_t count, struct arena *a) MUST_CHECK;

/* A probe for the row that an entry names, in `a`. */
struct probe     probe_of_row(const struct fragment_table *t, slice row_key, struct arena *a);
/* Answer all of these probes that are not answered yet. INDEX_CORRUPT: a row is missing. */
status MAY_YIELD probes_fetch_rows(struct prober *p, const struct fragment_table *t,
                                   struct probe *list, size_t count, struct arena *a) MUST_CHECK;

/* ---- answers as bytes ---- */

void found_put(struct buf *out, struct packed_rows partners, slice rest);
void found_put_moved(struct buf *out);
/* Take one answer off the front; the probe borrows from it. False: it is malformed. */
bool found_take(slice *in, struct probe *p);

/* ---- keys of rows ---- */

/* Equal values give equal bytes. */
struct key_recipe {
    slice                     prefix;
    size_t                    count;
    struct expr             **values;
    const struct layout_part *parts;
    bool                      has_markers; /* as in a secondary index */
};

struct key_maker {
    struct key_recipe     recipe;
    struct eval         **values;
    const struct column **columns;
};

/* The type whose key bytes compare the two; NULL: there is none. */
const struct type *key_type_of_join(uint32_t left, uint32_t right);

/* Lives in x->arena. */
status key_maker_open(struct execution *x, const struct key_recipe *recipe, struct key_maker *out)
    MUST_CHECK;
status MAY_YIELD key_maker_compute(struct key_maker *m, const struct batch *b, struct arena *a)
    MUST_CHECK;
/* Replace *out by the key of a row of that batch. False: a part is null, so it has no partners. */
bool key_maker_make(const struct key_maker *m, size_t row, struct buf *out);

#endif
