/* lib/sql/exec/pieces/fragment.h: the part of a plan that pieces run, as bytes that need no catalog and
 * no session. A fragment is a scan, joins that have it on their left, and at most one more step.
 *
 * Numbers are varints, and a list has its length in front. A type is its OID.
 *
 *     fragment  = settings | batch size | scan | [join] | top
 *     settings  = date order, date style, interval style, float digits, bytea style, now(),
 *                 sized name of the time zone, the zone's fingerprint
 *     table     = sized name, region column, [column], [index], [number of a column that is read],
 *                 needs the row, is unique        the indexes: the primary one, then the one that is read
 *     column    = 0 | 1, type, is dropped, missing value      unread: a type that is stored alike
 *     index     = sized name, sized prefix, shards, is primary, is unique, nulls not distinct,
 *                 [column, descending, type]
 *     scan      = sized table | tail | is a partition | if so, the tail of its parent
 *     join      = kind | 0, [type] of the right side, [left key, right key, type] | condition | tail
 *                 kind | 1, sized table, [value of a key part], the inner filter | condition | tail
 *     tail      = filter | [output] | the outputs are the raw columns
 *     top       = 0 | 1, strategy, [group], their types, [function, type, collation, [argument], filter]
 *                   | 2, rows to keep, [position, type, descending, nulls first]
 *
 * The raw columns of a look-up join are the left outputs, then the columns that are read of the table.
 * fragment_expr.c has the expressions. */
#ifndef LINERA_SQL_EXEC_PIECES_FRAGMENT_H
#define LINERA_SQL_EXEC_PIECES_FRAGMENT_H

#include "sql/exec/pieces/probe_join.h"

enum { FRAGMENT_JOINS_MAX = 8 };

/* The numbers are sent between nodes. */
enum fragment_top {
    TOP_ROWS = 0,     /* the outputs of the last step */
    TOP_PARTIALS = 1, /* the groups of an aggregate, with partials (aggregate_halves.h) */
    TOP_FIRST = 2,    /* those outputs that come first in a sort */
};

/* Operators of a running statement. */
struct fragment_source {
    struct op              *steps[1 + FRAGMENT_JOINS_MAX]; /* the scan, then the joins upwards */
    size_t                  step_count;
    enum fragment_top       top;
    const struct plan_node *top_node;      /* the aggregate or the sort; NULL for TOP_ROWS */
    size_t                  kept;          /* TOP_FIRST: how many */
    bool                    is_read_whole; /* so its steps may read ahead: probe_join.h */
    bool                    looks_up;      /* it reads keys outside its spans */
};

/* Append the fragment for `scan`, which is the first step or one of its partitions. What is the same for
 * all rows is computed now, in the statement's context. *is_sendable is false if some part must run at
 * the gateway. */
status MAY_YIELD fragment_encode(const struct fragment_source *f, const struct plan_node *scan,
                                 struct buf *out, bool *is_sendable) MUST_CHECK;

/* The steps have the ids from 0 on. */
enum { ID_OF_RIGHT_SIDES = FRAGMENT_JOINS_MAX + 2, ID_OF_PARTITION };

/* A fragment that is ready to run. */
struct fragment {
    struct plan           plan;
    size_t                step_count;
    size_t                kept;  /* the root is a sort that keeps so many; 0: it is none */
    struct fragment_table table; /* of the scan */
    struct inner_counts   inner[1 + FRAGMENT_JOINS_MAX]; /* by step */
};

/* The sources of its rows. */
struct fragment_givers {
    struct row_giver *scan;
    struct prober    *prober;
    struct right_side {
        struct row_giver *rows;
        slice             buckets; /* not empty: the rows are there instead */
    } * joins;
    size_t join_count;
};

/* Build it in `a`, and set the settings and the time of `c`, which needs only its time zones. A time
 * zone that it has already stays. `bytes` is borrowed. PROTOCOL_VIOLATION: it is malformed,
 * or names what this program lacks. */
status fragment_decode(struct sql_context *c, struct arena *a, slice bytes,
                       const struct fragment_givers *givers, struct fragment *out) MUST_CHECK;
/* The same for fragment_table.bytes. */
status fragment_decode_table(struct arena *a, slice bytes, struct fragment_table *out) MUST_CHECK;

#endif
