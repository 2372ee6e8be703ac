/* lib/sql/exec/key_spans.h: the spans of keys that the bounds of an ordered index allow.
 *
 * Each leading part has a list of values, and a range may follow. Each combination of values is one
 * span. The spans are never stored: a position in each list names the current one. Keys here have
 * no prefix of the index, no label and no shard. */
#ifndef LINERA_SQL_EXEC_KEY_SPANS_H
#define LINERA_SQL_EXEC_KEY_SPANS_H

#include "sql/exec/op.h"

struct key_list {
    slice *values; /* as key bytes: sorted, each once */
    size_t count, capacity, at;
};

/* One end of the range, behind the values of the lists. */
struct key_end {
    slice bytes;
    bool  is_behind; /* behind all keys that begin with the bytes, not before them */
};

struct key_spans {
    struct key_list *lists;
    size_t           list_count;
    struct key_end   ends[2];
    double           count;       /* of spans; 0: no key fulfils the bounds */
    size_t           value_count; /* of all lists */
    size_t           fixed;       /* bytes that all spans begin with */
};

/* Compute the bounds of a scan from their compiled `values`, and move to the first span. The result
 * lives in scan->arena. `text` is room to work in. */
status MAY_YIELD key_spans_compute(struct op *scan, struct eval ***values, struct buf *text,
                                   struct key_spans *out) MUST_CHECK;

/* The divisions that the bounds allow, in the order of their keys; the list may be in scan->arena. */
status MAY_YIELD key_spans_divisions(struct op *scan, struct eval ***values, struct divisions *out)
    MUST_CHECK;

/* Move to the next span. False: there is none. */
bool key_spans_next(struct key_spans *s);
/* Move to the first span that has `key` or lies behind it, and set its bounds. False: there is
 * none. */
bool key_spans_seek(struct key_spans *s, slice key, struct buf *start, struct buf *end);

/* Replace *out by the values of the current span. */
void key_spans_values(const struct key_spans *s, struct buf *out);
/* The current span is [start, end); an empty end is open. False: it has no room for a key. */
bool key_spans_bounds(const struct key_spans *s, struct buf *start, struct buf *end);
/* Move to the last span, and set its end. */
void key_spans_last(struct key_spans *s, struct buf *end);

/* Sort elements that begin with a slice by that slice, and keep each once. Returns how many are
 * left. */
size_t MAY_YIELD keys_sort(struct env *env, void *items, size_t count, size_t size);

#endif
