/* lib/sql/exec/distributed/probe.h: how a task reads rows from outside its span. A *probe* is a key
 * to look up, and its *matches* are the rows with that key, in an index (lookup.h) or in the
 * buckets of a repartitioned join (buckets.h). Probes are sent in batches, one call per node.
 *
 *     keys  = sized key ...
 *     found = answer ...               for a prefix of the keys, in order; at least one
 *     answer = 0                       the node is not the key's leaseholder
 *            | 1 + 2 * count + has a rest, [sized rows if count > 0], [sized rest]
 *
 * The size of an answer is bounded, however many matches a key has. If it is incomplete, its *rest*
 * is the position at which to resume. */
#ifndef LINERA_SQL_EXEC_DISTRIBUTED_PROBE_H
#define LINERA_SQL_EXEC_DISTRIBUTED_PROBE_H

#include "sql/exec/distributed/row_source.h"
#include "sql/table/large_values.h"

enum {
    PROBES_MAX = 4096,        /* batch size for one call */
    MATCHES_FIRST_MAX = 256,  /* in the first answer for a key */
    FOUND_ROWS_MAX = 8192,    /* a node stops after this many rows ... */
    FOUND_SIZE_MAX = 1 << 20, /* ... or bytes */
};

/* The description of a stored table, as far as a fragment reads it. */
struct fragment_table {
    slice                      bytes;  /* its encoded form */
    const struct table_layout *layout; /* valid only for table_decode_entry() */
    const struct index_layout *index;
    const bool                *wanted; /* by column number - 1 */
    const int16_t             *columns;
    uint32_t                  *types; /* of the columns */
    size_t                     column_count;
    bool                       reads_row; /* the index lacks some of them */
    bool                       is_unique; /* a probe is the whole key of an entry */
};

/* Where the matches are. */
struct probe_target {
    const struct fragment_table *table; /* NULL: in `buckets` */
    /* If set, the probes are keys of the primary index. Otherwise they are prefixes in
     * table->index. With table->reads_row, each match is then only the sized key of its row. */
    bool                         by_row_key;
    bool                         is_raw;    /* with by_row_key: a match is the key's value */
    slice                        buckets;   /* repartition.h */
    bool                         wants_one; /* the first match is enough */
};

struct probe {
    slice              key;
    slice              from; /* `rest` of an earlier answer; such a probe is sent alone */
    bool               is_answered;
    struct packed_rows matches;
    slice              rest; /* empty: there are no further matches */
};

struct prober {
    /* Answer the first probe, and any number of the others. All are unanswered at the call. Results
     * are in `a`. */
    status (*MAY_YIELD ask)(struct prober *p, const struct probe_target *t, struct probe *list,
                            size_t count, struct arena *a);
};

/* As ask(), but it also fetches the rows of index entries, so the matches always have the table's
 * columns. */
status MAY_YIELD probes_find(struct prober *p, const struct probe_target *t, struct probe *list,
                             size_t count, struct arena *a) MUST_CHECK;

/* A probe for the row that a secondary index entry points to, in `a`. */
struct probe     probe_of_row(const struct fragment_table *t, slice row_key, struct arena *a);
/* Answer all of these probes that are not answered yet. INDEX_CORRUPT: a row is missing. */
status MAY_YIELD probes_fetch_rows(struct prober *p, const struct fragment_table *t,
                                   struct probe *list, size_t count, struct arena *a) MUST_CHECK;

/* Fetches the large values of a task's rows. */
struct probed_source {
    struct large_source          source;
    struct prober               *prober;
    const struct fragment_table *table;
};
struct probed_source large_source_of_prober(struct prober *p, const struct fragment_table *t);

/* ---- encoding of answers ---- */

void found_put(struct buf *out, struct packed_rows matches, slice rest);
void found_put_moved(struct buf *out);
/* Decode one answer from the front of *in; the probe borrows from it. False: it is malformed. */
bool found_take(slice *in, struct probe *p);

/* ---- probe keys ---- */

/* How to encode a row's probe key. Equal values produce equal bytes. */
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

/* The type whose key encoding can compare values of the two types; NULL if there is no such
 * type. */
const struct type *key_type_of_join(uint32_t left, uint32_t right);

/* Lives in x->arena. */
status key_maker_open(struct execution *x, const struct key_recipe *recipe, struct key_maker *out)
    MUST_CHECK;
status MAY_YIELD key_maker_compute(struct key_maker *m, const struct batch *b, struct arena *a)
    MUST_CHECK;
/* Set *out to the key of one row of that batch. False: a key part is null, so the row has no
 * matches. */
bool key_maker_make(const struct key_maker *m, size_t row, struct buf *out);

#endif
