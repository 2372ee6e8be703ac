/* lib/sql/catalog/history/adopt.h: descriptors of any kind that come from elsewhere: from another time, or
 * from a copy. For lib/sql/copier and lib/sql/ddl. */
#ifndef LINERA_SQL_CATALOG_ADOPT_H
#define LINERA_SQL_CATALOG_ADOPT_H

#include "sql/catalog/named.h"
#include "sql/catalog/sequence_internal.h"

/* A borrowed descriptor; `any` NULL: there is none. */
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

/* ---- reading: results live until the view closes ---- */

/* What the view sees, in any database, without a hold. */
struct descriptor catalog_peek(struct catalog_view *v, enum object_kind kind, uint32_t oid);
/* From the stored form. Errors as object_decode(). */
status catalog_decode(struct catalog_view *v, slice stored, struct descriptor *out) MUST_CHECK;
/* What `reader` sees. */
status MAY_YIELD   catalog_read(struct catalog_view *v, struct txn *reader, enum object_kind kind,
                                uint32_t oid, struct descriptor *out) MUST_CHECK;
/* All that is in the database of a proved view and is not temporary, statistics included; in `a`. */
struct descriptor *catalog_list_contents(struct catalog_view *v, struct arena *a, size_t *count);
/* The stored descriptors of the whole cluster, temporary ones included, without statistics; in `a`. */
struct descriptor *catalog_list_stored(struct catalog_view *v, struct arena *a, size_t *count);

/* ---- writing ---- */

/* `count` ids that follow each other, as catalog_new_oid(). */
status MAY_YIELD catalog_new_oids(struct catalog_view *v, size_t count, uint32_t *first) MUST_CHECK;

enum adoption {
    ADOPT_NEW,   /* the transaction has drawn the OID, and writes all rows */
    ADOPT_AGAIN, /* nodes may know another descriptor of this OID, or its rows are older */
};
/* Put a descriptor that does not exist, without the checks and holds of catalog_put_table(): it may
 * use what is adopted later. */
status MAY_YIELD catalog_adopt(struct catalog_view *v, struct descriptor d, enum adoption how)
    MUST_CHECK;

/* Make another database the view's; returns the one before, which the caller must enter again. */
uint32_t catalog_view_enter(struct catalog_view *v, uint32_t database);

/* ---- sequence_serve.c ---- */

/* The position at the time of `reader`: the exact one if nothing has been stored since, else up to a
 * reserve ahead. *was_set (may be NULL): setval() has been called since. */
status MAY_YIELD sequence_position_then(struct catalog_view *v, struct txn *reader,
                                        const struct table_desc  *sequence,
                                        struct sequence_position *out, bool *was_set) MUST_CHECK;
/* Today's position, so that a copy repeats no value of a row that `reader` sees. If the sequence
 * cycles or was set since, the position at the time of `reader`. */
status MAY_YIELD sequence_position_for_copy(struct catalog_view *v, struct txn *reader,
                                            const struct table_desc  *sequence,
                                            struct sequence_position *out) MUST_CHECK;
bool             position_is_ahead(const struct sequence_desc *q, struct sequence_position x,
                                   struct sequence_position y);
/* Give new storage its position, in the view's transaction. */
status MAY_YIELD sequence_put_position(struct catalog_view *v, const struct table_desc *sequence,
                                       struct sequence_position p) MUST_CHECK;

/* Whether this version, or one before it, came by ADOPT_AGAIN. */
bool object_was_adopted_again(const struct object *o);

#endif
