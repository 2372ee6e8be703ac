/* lib/sql/copier/copier.h: copies catalog objects and their data under new ids, for CREATE DATABASE
 * ... TEMPLATE and for restores (docs/design/19-history.md).
 *
 * The copy is written through the context's transaction, so it is atomic. References to objects
 * outside the source are not changed. The caller checks privileges, and locks the names that other
 * transactions could take. */
#ifndef LINERA_SQL_COPIER_COPIER_H
#define LINERA_SQL_COPIER_COPIER_H

#include "sql/copier/references.h"

/* The slices are valid until the call returns. NO_DATA ends the scan successfully. */
typedef status MAY_YIELD copier_pair_fn(void *arg, slice key, slice value);

/* The data of the objects, all as of one timestamp. */
struct copier_source {
    /* Call `fn` for the keys of [start, end), in order. It may scan too. */
    status MAY_YIELD (*scan)(void *arg, slice start, slice end, copier_pair_fn *fn, void *fn_arg);
    /* A sequence position that is at or beyond every value in the rows. */
    status MAY_YIELD (*position)(void *arg, const struct table_desc *sequence,
                                 struct sequence_position *out);
    void *arg;
};

/* The data of this cluster at a timestamp, which the caller pins. Both fields are borrowed. */
struct copier_snapshot {
    struct catalog_view *view; /* of the current catalog */
    struct txn          *reader;
};
struct copier_source copier_source_of(struct copier_snapshot *s);

/* A copy of the table in `a`, without the parts that its job has not finished, and without
 * the markers of TRUNCATE and UNDROP. */
struct table_desc *copier_finished_table(struct arena *a, const struct table_desc *t);

/* Remove from such a copy the foreign keys that are unfinished, or whose tables `r` does not find. */
void copier_keep_inbound(struct references *r, struct table_desc *t);

/* Whether a copy changes the values of the type, or any values in the rows or keys of the table. */
struct type;
bool               type_holds_ids(const struct type *t);
bool               table_holds_ids(const struct table_desc *t);
/* The same for the table's primary key. */
bool               key_holds_ids(const struct table_desc *t);
/* A type that decodes the values of `t` while they still have the old ids. It is `t`, or is built
 * in `storage`. */
const struct type *type_before_walk(const struct type *t, struct type *storage);
/* Replace the ids in *v, in `a`. `t` is its type in the copy; the old types need not exist. */
status MAY_YIELD   value_walk(struct sql_context *c, struct references *r, struct arena *a,
                              const struct type *t, datum *v) MUST_CHECK;
/* Whether it is regproc, regprocedure, regoper, regoperator, aclitem, or an array of one. Unlike
 * other types that contain ids, these can be partition keys, whose values must stay within their
 * bounds. */
bool               type_names_code_or_grants(uint32_t type);
/* Whether the column is generated from tableoid, or from a constant such as 't'::regclass. */
bool               column_generates_ids(const struct column_desc *c);
/* FEATURE_NOT_SUPPORTED: the copy `t` would keep old ids although they matter: in such a partition
 * key, on one side of a foreign key, or in a check. */
status copier_check_old_ids(struct sql_context *c, const struct table_desc *t) MUST_CHECK;

/* Copy the objects with their data. If statistics are included, their tables must be too. The
 * descriptors are borrowed. copies[i], in `a`, is the new OID of objects[i]; `copies` may be
 * NULL. */
status MAY_YIELD copier_copy(struct sql_context *c, struct arena *a,
                             const struct copier_source *source, const struct descriptor *objects,
                             size_t count, uint32_t **copies) MUST_CHECK;

/* ---- for a job, which copies the rows in chunks and then the descriptors ---- */

struct copier_chunk {
    size_t   size_max; /* bytes of keys and values; 0: no limit */
    /* The start of this chunk on entry, and of the next on return. Initially zero. */
    uint32_t key_id;
    slice    key; /* without the index prefix; in the arena */
    /* Results. */
    uint64_t rows, size; /* `size`: bytes of the source */
    bool     is_last;
};

/* Copy the keys and values of all indexes of `from` unchanged to other storage. The caller has made
 * that storage private to the transaction. */
status MAY_YIELD copier_copy_chunk(struct sql_context *c, struct arena *a,
                                   const struct copier_source *source,
                                   const struct table_desc *from, uint64_t storage_id,
                                   struct copier_chunk *p) MUST_CHECK;
/* The same for `to`, which is `from` with its ids translated by `r`. Ids inside its values are
 * translated, and the index entries that depend on them are recomputed. The context's view contains
 * `to` and all its dependencies. */
status MAY_YIELD copier_copy_rows(struct sql_context *c, struct arena *a, struct references *r,
                                  const struct copier_source *source, const struct table_desc *from,
                                  const struct table_desc *to, struct copier_chunk *p) MUST_CHECK;

/* The first `count` objects are tables whose rows are in the storages from `first_id` on. */
struct copier_filled {
    uint64_t first_id;
    size_t   count;
};

/* Like copier_copy(), for tables whose rows were already copied, and for objects without rows.
 * FEATURE_NOT_SUPPORTED: an index contains the row type of one of the tables. */
status MAY_YIELD copier_copy_around(struct sql_context *c, struct arena *a,
                                    const struct copier_source *source,
                                    const struct descriptor *objects, size_t count,
                                    struct copier_filled filled, uint32_t **copies) MUST_CHECK;

#endif
