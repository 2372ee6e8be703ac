/* lib/sql/exec/distributed/fragment.h: the serialized form of a plan *fragment*, the part of a plan
 * that is pushed down to the leaseholders (distribute.h). It is self-contained: running it needs no
 * catalog and no session.
 *
 * A fragment consists of *steps* and a *top*. The steps are a scan, and a left-deep chain of joins
 * above it. The top is an optional partial aggregate or top-N sort.
 *
 * Numbers are varints, and a list is preceded by its length. A type is its OID.
 *
 *     fragment  = settings | batch size | scan | [join] | top
 *     settings  = date order, date style, interval style, float digits, bytea style, now(),
 *                 sized name of the time zone, the zone's fingerprint
 *     table     = sized name, region column, [column], [index], [number of a column that is read],
 *                 needs the row, is unique
 *     column    = 0 | 1, type, is dropped, missing value
 *     index     = sized name, sized prefix, shards, is primary, is unique, nulls not distinct,
 *                 [column, descending, the type `collated` if its keys begin with sort keys, type]
 *     scan      = sized table | tail | is a partition | if so, the tail of its parent
 *     join      = kind | 0, [type] of the right side, [left key, right key, type] | condition | tail
 *                 kind | 1, sized table, [value of a key part], the inner filter | condition | tail
 *     tail      = filter | [output] | the outputs are the raw columns
 *     top       = 0 | 1, strategy, [group], their types, [function, type, collation, [argument], filter]
 *                   | 2, rows to keep, [position, type, descending, nulls first]
 *
 * A table lists its primary index first, then the index that is read. A column that is not read
 * gets any type with the same storage format. The raw columns of a lookup join are the left
 * outputs, then the columns that are read from the table. fragment_expr.c has the format of
 * expressions. */
#ifndef LINERA_SQL_EXEC_DISTRIBUTED_FRAGMENT_H
#define LINERA_SQL_EXEC_DISTRIBUTED_FRAGMENT_H

#include "sql/exec/distributed/probe_join.h"

enum { FRAGMENT_JOINS_MAX = 8 };

/* The numbers are part of the wire format. */
enum fragment_top {
    TOP_ROWS = 0,     /* the outputs of the last step */
    TOP_PARTIALS = 1, /* partial aggregates by group (aggregate_split.h) */
    TOP_FIRST = 2,    /* the first N rows in the order of a sort */
};

/* The operators of a running statement that form a fragment. */
struct fragment_source {
    struct op              *steps[1 + FRAGMENT_JOINS_MAX]; /* the scan, then the joins upwards */
    size_t                  step_count;
    enum fragment_top       top;
    const struct plan_node *top_node;      /* the aggregate or the sort; NULL for TOP_ROWS */
    size_t                  kept;          /* TOP_FIRST: the number of rows */
    bool                    is_read_whole; /* all rows are consumed, so steps may read ahead */
    bool                    looks_up;      /* it reads keys outside its spans */
};

/* Append the fragment for `scan`, which is the first step or one of its partitions. Expressions
 * that do not depend on a row are evaluated now, in the statement's context, and sent as constants.
 * *is_sendable is false if some part must run at the gateway. */
status MAY_YIELD fragment_encode(const struct fragment_source *f, const struct plan_node *scan,
                                 struct buf *out, bool *is_sendable) MUST_CHECK;

/* Ids of plan nodes. The steps are numbered from 0. */
enum { ID_OF_RIGHT_SIDES = FRAGMENT_JOINS_MAX + 2, ID_OF_PARTITION };

/* A decoded fragment, ready to run. */
struct fragment {
    struct plan           plan;
    size_t                step_count;
    size_t                kept;                          /* N if the root is a top-N sort; else 0 */
    struct fragment_table table;                         /* of the scan */
    struct inner_counts   inner[1 + FRAGMENT_JOINS_MAX]; /* by step */
};

/* Where a decoded fragment gets its rows. */
struct fragment_sources {
    struct row_source *scan;
    struct prober     *prober;
    struct right_side {
        struct row_source *rows;
        slice              buckets; /* if not empty: probe these instead */
    } * joins;
    size_t join_count;
};

/* Build the fragment's plan in `a`, and set the settings and the transaction time of `c`. The
 * context needs only its time zones. If it has a time zone already, that one is kept. `bytes` is
 * borrowed. PROTOCOL_VIOLATION: the fragment is malformed, or uses something that this version
 * lacks. */
status fragment_decode(struct sql_context *c, struct arena *a, slice bytes,
                       const struct fragment_sources *sources, struct fragment *out) MUST_CHECK;
/* The same for fragment_table.bytes. */
status fragment_decode_table(struct arena *a, slice bytes, struct fragment_table *out) MUST_CHECK;

#endif
