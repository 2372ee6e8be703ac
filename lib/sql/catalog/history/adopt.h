/* lib/sql/catalog/history/adopt.h: reads and installs descriptors of any kind that come from
 * outside the current catalog: from history or from a copy. For lib/sql/copier and lib/sql/ddl. */
#ifndef LINERA_SQL_CATALOG_ADOPT_H
#define LINERA_SQL_CATALOG_ADOPT_H

#include "sql/catalog/named/named.h"
#include "sql/catalog/sequences/sequence_internal.h"

/* A borrowed descriptor of any kind. `any` is NULL if there is none. */
struct descriptor {
    enum object_kind kind;
    uint32_t         oid;
    union {
        const void                 *any;
        const struct table_desc    *table;
        const struct schema_desc   *schema;
        const struct database_desc *database;
        const struct role_desc     *role;
        const struct named_desc    *named;
    };
};

/* Accepts NULL. */
static inline struct descriptor descriptor_of(const struct object *o)
{
    return o != NULL ? (struct descriptor){o->kind, o->oid, {o->any}} : (struct descriptor){0};
}

/* ---- reading: results are valid until the view closes ---- */

/* The version that the view sees, in any database, without a lock. */
struct descriptor catalog_peek(struct catalog_view *v, enum object_kind kind, uint32_t oid);
/* Decode the stored form. Fails as object_decode() does. */
status catalog_decode(struct catalog_view *v, slice stored, struct descriptor *out) MUST_CHECK;
/* The version that `reader` sees. */
status MAY_YIELD   catalog_read(struct catalog_view *v, struct txn *reader, enum object_kind kind,
                                uint32_t oid, struct descriptor *out) MUST_CHECK;
/* For a schema, a relation or a named object. */
bool               catalog_is_temporary(const struct catalog_view *v, struct descriptor d);
/* All permanent objects in the database of a validated view, including statistics; in `a`. */
struct descriptor *catalog_list_contents(struct catalog_view *v, struct arena *a, size_t *count);
/* The stored descriptors of the whole cluster, temporary ones included, without statistics; in
 * `a`. */
struct descriptor *catalog_list_stored(struct catalog_view *v, struct arena *a, size_t *count);

/* One descriptor before and after some changes. `any` is NULL where it does not exist. */
struct descriptor_change {
    struct descriptor before, after;
};

/* The net changes since catalog_change_mark() `mark`, in the order of their beginning; in `a`. */
struct descriptor_change *catalog_changes_since(struct catalog_view *v, struct arena *a,
                                                size_t mark, size_t *count);

/* ---- writing ---- */

/* Like catalog_new_oid(), for `count` consecutive ids. */
status MAY_YIELD catalog_new_oids(struct catalog_view *v, size_t count, uint32_t *first) MUST_CHECK;

enum adoption {
    ADOPT_NEW,   /* the transaction allocated the OID, and writes all rows */
    ADOPT_AGAIN, /* nodes may know another descriptor of this OID, or its rows are older */
    ADOPT_OVER,  /* it replaces one that the caller has locked; not for a database */
};
/* Put a descriptor without the checks and locks of catalog_put_table(), because it may depend on
 * objects that are adopted later. */
status MAY_YIELD catalog_adopt(struct catalog_view *v, struct descriptor d, enum adoption how)
    MUST_CHECK;

/* Switch the view to another database. Returns the previous one, which the caller must switch back
 * to. */
uint32_t catalog_view_enter(struct catalog_view *v, uint32_t database);

/* ---- sequence_server.c ---- */

/* The sequence's position at the timestamp of `reader`. It is exact if nothing has been stored
 * since; otherwise it may be ahead by up to one reserve. *was_set (may be NULL): setval() has been
 * called since. */
status MAY_YIELD sequence_position_then(struct catalog_view *v, struct txn *reader,
                                        const struct table_desc  *sequence,
                                        struct sequence_position *out, bool *was_set) MUST_CHECK;
/* The current position, so that a copy repeats no value of a row that `reader` sees. If the
 * sequence cycles or has been set since, the position at the timestamp of `reader`. */
status MAY_YIELD sequence_position_for_copy(struct catalog_view *v, struct txn *reader,
                                            const struct table_desc  *sequence,
                                            struct sequence_position *out) MUST_CHECK;
bool             position_is_ahead(const struct sequence_desc *q, struct sequence_position x,
                                   struct sequence_position y);
/* Write the position of a sequence's new storage, in the view's transaction. */
status MAY_YIELD sequence_put_position(struct catalog_view *v, const struct table_desc *sequence,
                                       struct sequence_position p) MUST_CHECK;

/* Whether this version or an earlier one was put with ADOPT_AGAIN. */
bool object_was_adopted_again(const struct object *o);

#endif
