/* lib/sql/extension/ltree.h: the type ltree, a path of labels, and its pattern types lquery and
 * ltxtquery.
 *
 * An ltree datum is its labels, each followed by the byte 01. So paths sort by their bytes, and an
 * ancestor is a prefix. An lquery or ltxtquery datum is its output text. */
#ifndef LINERA_SQL_EXTENSION_LTREE_H
#define LINERA_SQL_EXTENSION_LTREE_H

#include "sql/func/function.h"
#include "sql/types/ops.h"

enum {
    OID_LTREE = OID_FIRST_EXTENSION + 10000,
    OID_LQUERY = OID_LTREE + 2,
    LTREE_LABEL_END = 1,
    LTREE_LEVELS_MAX = 65535,
};

TYPE_IO_DECLARE(ltree);
TYPE_IO_DECLARE(lquery); /* ltxtquery too */

#define OPS_ltree  TYPE_IO(ltree), TYPE_ORDER(text)
#define OPS_lquery TYPE_IO(lquery)

/* ---- ltree.c ---- */

/* Consume the first label of a path. Returns false if the path is empty. */
bool   ltree_next(slice *path, slice *label);
size_t ltree_levels(slice path);
/* Consume a run of label characters, which may be empty. May fail with NAME_TOO_LONG.
 * `is_newer`: SINCE_17_LTREE_LABELS applies. */
status ltree_take_label(bool is_newer, slice *text, slice *out) MUST_CHECK;
/* Returns a syntax error at `rest`, which is a suffix of the input text `whole`. */
status ltree_syntax_error(const char *type, slice rest, slice whole) MUST_CHECK;

/* ---- ltree_query.c ---- */

/* Whether the path matches a pattern of the type lquery or ltxtquery. */
status MAY_YIELD ltree_matches(struct fn_call *call, slice path, uint32_t type, slice pattern,
                               bool *out) MUST_CHECK;
/* The common prefix of all paths that match an lquery, in `a`. It may be empty. */
slice            lquery_fixed_path(struct arena *a, slice pattern);

#endif
