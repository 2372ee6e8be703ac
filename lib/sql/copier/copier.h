/* lib/sql/copier/copier.h: copies of objects under new ids (docs/design/19-history.md).
 *
 * The copy is written through the context's transaction, so it appears as a whole or not at all. A
 * reference to an object outside of the source stays as it is. The caller checks rights and claims
 * the names that others could take. */
#ifndef LINERA_SQL_COPIER_COPIER_H
#define LINERA_SQL_COPIER_COPIER_H

#include "sql/copier/references.h"

/* The slices live until the call returns. NO_DATA ends the scan, which then succeeds. */
typedef status MAY_YIELD copier_pair_fn(void *arg, slice key, slice value);

/* The data of the objects, all of one moment. */
struct copier_source {
    /* Call `fn` for the keys of [start, end), in order. */
    status MAY_YIELD (*scan)(void *arg, slice start, slice end, copier_pair_fn *fn, void *fn_arg);
    /* A position that is not behind any value in the rows. */
    status MAY_YIELD (*position)(void *arg, const struct table_desc *sequence,
                                 struct sequence_position *out);
    void *arg;
};

/* The data of this cluster at a time. The caller pins it. Both are borrowed. */
struct copier_snapshot {
    struct catalog_view *view; /* of the present */
    struct txn          *reader;
};
struct copier_source copier_source_of(struct copier_snapshot *s);

/* The table in `a`, without the parts that its job has not finished. */
struct table_desc *copier_finished_table(struct arena *a, const struct table_desc *t);

/* Whether a copy changes the values of the type, or some in the rows or keys of the table. */
struct type;
bool type_holds_ids(const struct type *t);
bool table_holds_ids(const struct table_desc *t);
/* Whether it is regproc, regprocedure, regoper, regoperator, aclitem, or an array of one. Unlike other
 * types that hold ids these can be partition keys, whose values must stay within their bounds. */
bool type_names_code_or_grants(uint32_t type);
/* Whether the column is generated from tableoid, or from a constant such as 't'::regclass. */
bool column_generates_ids(const struct column_desc *c);
/* Warn of ids that the copy `t` keeps although they matter: in such a partition key, or on one side of a
 * foreign key. */
void copier_warn_of_old_ids(struct sql_context *c, const struct table_desc *t);

/* Copy the objects with their data. Statistics must have their tables among them. The descriptors are
 * borrowed. copies[i], in `a`, is the new OID of objects[i]; `copies` may be NULL. */
status MAY_YIELD copier_copy(struct sql_context *c, struct arena *a,
                             const struct copier_source *source, const struct descriptor *objects,
                             size_t count, uint32_t **copies) MUST_CHECK;

/* ---- for a job, which copies the rows in pieces and then the descriptors ---- */

struct copier_piece {
    size_t   size_max; /* bytes of keys and values; 0: no limit */
    /* Where it begins, and afterwards where the next begins; zero at first. */
    uint32_t key_id;
    slice    key; /* behind the prefix of the index; in the arena */
    /* Results. */
    uint64_t rows, size; /* `size`: bytes of the source */
    bool     is_last;
};

/* Copy keys and values as they are, of all indexes that `from` has, to other storage. The caller has
 * made that storage private to the transaction. */
status MAY_YIELD copier_copy_piece(struct sql_context *c, struct arena *a,
                                   const struct copier_source *source,
                                   const struct table_desc *from, uint64_t storage_id,
                                   struct copier_piece *p) MUST_CHECK;
/* The same for `to`, which is `from` with the ids that `r` gives. If its values hold ids, they get the
 * new ones and the index entries that depend on them are computed again.
 * The context's view has `to` with all that it needs. */
status MAY_YIELD copier_copy_rows(struct sql_context *c, struct arena *a, struct references *r,
                                  const struct copier_source *source, const struct table_desc *from,
                                  const struct table_desc *to, struct copier_piece *p) MUST_CHECK;

/* The first `count` objects are tables whose rows are in the storages from `first_id` on. */
struct copier_filled {
    uint64_t first_id;
    size_t   count;
};

/* As copier_copy() for tables that have their rows already, and for objects without rows.
 * FEATURE_NOT_SUPPORTED: an index holds the row type of one of the tables. */
status MAY_YIELD copier_copy_around(struct sql_context *c, struct arena *a,
                                    const struct copier_source *source,
                                    const struct descriptor *objects, size_t count,
                                    struct copier_filled filled, uint32_t **copies) MUST_CHECK;

#endif
