/* lib/sql/parse/guard.h: how deep the tree of a statement can be at most, found from its text
 * alone, so that libpg_query and protobuf-c, which recurse without a limit, are only let loose on
 * what their stack can hold. */
#ifndef LINERA_SQL_PARSE_GUARD_H
#define LINERA_SQL_PARSE_GUARD_H

#include <stddef.h>

#include "base/slice.h"

/* An upper bound for the nesting of the parse tree, in tokens: within one bracket, the items
 * between commas are siblings, and an item is no deeper than its own tokens plus its deepest
 * bracket. CASE ... END is a bracket too. Constants nest nothing. Chains of AND, of OR or of WHEN are
 * one flat list in the tree, of which the longest part counts. Each set operator adds a level. Stops
 * early with some value above `limit` once it, or PARSE_BRACKETS_MAX open brackets, is passed. One
 * pass; `limit` is at most PARSE_DEPTH_MAX. */
size_t parse_depth_bound(slice text, size_t limit);

/* An upper bound, too, for the memory that parsing takes: both trees together, in bytes. One pass. */
size_t parse_memory_bound(slice text);

enum {
    PARSE_DEPTH_MAX = 32768,       /* on the worker's large stack */
    PARSE_DEPTH_SMALL_STACK = 500, /* on the caller's (unit tests, tools), 8 MiB */
    PARSE_BRACKETS_MAX = 1024
};

#endif
