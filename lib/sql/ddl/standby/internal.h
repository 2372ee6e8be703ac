/* lib/sql/ddl/standby/internal.h: what the files of this folder share. A *source* descriptor or id
 * is the primary's, and a *local* one is this cluster's. */
#ifndef LINERA_SQL_DDL_STANDBY_INTERNAL_H
#define LINERA_SQL_DDL_STANDBY_INTERNAL_H

#include "sql/catalog/replication/standby.h"
#include "sql/copier/copier.h"
#include "sql/ddl/internal.h"
#include "sql/ddl/standby/standby.h"

struct source_object {
    struct arena     *arena; /* also contains the object itself */
    struct descriptor d;
};

struct standby {
    struct references   r;     /* translates source ids; one that is not paired stays as it is */
    struct arena       *arena; /* contains only the standby itself */
    struct heap        *heap;
    struct mem_account *account;
    struct umap         objects;   /* source_key() -> struct source_object * */
    struct umap         ids;       /* reference_key() of a source id -> the local id */
    struct umap         sources;   /* the local OID of a table with rows -> the source's */
    struct buf          positions; /* the catalog's events for sequences, sized */
    uint64_t            own_cluster, cluster;
    uint64_t            lsn; /* of the commit that is being applied */
    uint32_t            database_oid, operator_oid, stale_table;
};

/* `any` is NULL where the object does not exist. */
struct source_change {
    enum object_kind  kind;
    uint32_t          oid;
    struct descriptor before, after;
};

struct standby_batch {
    struct standby       *s;
    struct ddl            d;
    /* Definitions that are in s->objects, and not yet applied. */
    struct source_change *changes;
    size_t                change_count, change_capacity;
    struct umap           changed; /* source_key() -> the position in `changes`, from 1 */
    bool                  has_changed_schema;
    struct umap           lineages; /* roles.c */
    struct standby_rows  *rows;     /* rows.c */
};

/* ---- source.c ---- */

static inline uint64_t source_key(enum object_kind kind, uint32_t oid)
{
    return (uint64_t)kind << 32 | oid;
}

/* It is valid until the batch ends. */
struct descriptor  source_lookup(const struct standby *s, enum object_kind kind, uint32_t oid);
/* All objects, ordered by kind and OID; in `a`. */
struct descriptor *source_list(const struct standby *s, struct arena *a, size_t *count);
/* The object without the parts that jobs have not finished, and without links to objects that are
 * not followed; in `a`. */
struct descriptor  source_finished(struct standby *s, struct arena *a, struct descriptor d);
/* The same with local ids. A table keeps the source's storage id. */
status             source_translate(struct standby *s, struct arena *a, struct descriptor d,
                                    struct descriptor *out) MUST_CHECK;
/* Add the object to the batch's changes, unless it is there. */
void               source_touch(struct standby_batch *b, enum object_kind kind, uint32_t oid);

/* 0: it is not paired. */
uint32_t local_id(const struct standby *s, enum reference_kind kind, uint32_t source_id);
void     pair_id(struct standby *s, enum reference_kind kind, uint32_t source_id, uint32_t id);

struct id_list {
    uint32_t *items;
    size_t    count, capacity;
};
/* Append the ids of this kind that the descriptor has, in the order of its fields. */
status list_ids(struct arena *a, struct descriptor d, enum reference_kind kind, struct id_list *out)
    MUST_CHECK;

/* Whether they have the same stored form, apart from the version. */
bool descriptors_are_alike(struct heap *heap, struct descriptor x, struct descriptor y);

/* For a relation that stores rows. */
static inline bool stores_rows(struct descriptor d)
{
    return d.any != NULL && d.kind == OBJECT_TABLE && d.table->kind == RELATION_TABLE &&
           !table_is_partitioned(d.table);
}

/* WRONG_STATE. */
status standby_differs(const char *what) MUST_CHECK;

/* ---- schema.c ---- */

/* Apply the batch's changes, if it has any. */
status MAY_YIELD schema_apply(struct standby_batch *b) MUST_CHECK;

/* ---- roles.c ---- */

/* Pair the roles that exist here. With `creates`, create the others, except those of other
 * tenants. */
status MAY_YIELD roles_pair(struct standby_batch *b, bool creates) MUST_CHECK;
/* Create the roles that the source descriptor names, and that are missing. */
status MAY_YIELD roles_provide(struct standby_batch *b, struct descriptor d) MUST_CHECK;
status MAY_YIELD role_follow(struct standby_batch *b, const struct source_change *c) MUST_CHECK;
/* 0: it is not paired. */
uint32_t         translate_role(struct standby_batch *b, uint32_t source_oid);

/* ---- properties.c ---- */

static inline bool texts_differ(const char *x, const char *y)
{
    return x == NULL || y == NULL ? x != y : !ddl_equal(x, y);
}

/* These use `local`, `before` and `after`. */
#define FOLLOW(field) (local.field = before->field != after->field ? after->field : local.field)
#define FOLLOW_TEXT(field)                                                                         \
    (local.field = texts_differ(before->field, after->field) ? after->field : local.field)

/* Apply the changes of the source's settings for the database `from` to those for `to`. */
void             follow_settings(struct arena *a, struct stored_settings *local,
                                 const struct stored_settings *before, const struct stored_settings *after,
                                 uint32_t from, uint32_t to);
/* Does nothing unless the batch has changed the database or the bootstrap role. */
status MAY_YIELD database_follow(struct standby_batch *b) MUST_CHECK;

/* ---- rows.c ---- */

void rows_begin(struct standby_batch *b);
/* The local table has new storage, or new indexes (`is_new`, by position; NULL: all). Both are
 * empty until rows_complete(). */
void rows_expect(struct standby_batch *b, uint32_t source_table, const struct table_desc *local,
                 const bool *is_new);
/* Write all rows that were taken, build those indexes, and forget all descriptors. */
status MAY_YIELD rows_complete(struct standby_batch *b) MUST_CHECK;
/* Give the draft new storage, and this cluster's library versions for all indexes. */
status MAY_YIELD table_renew_storage(const struct ddl *d, struct table_desc *t) MUST_CHECK;

#endif
