/* lib/sql/catalog/named/publication.h: publications: which changes of which tables logical
 * replication sends (docs/design/21-logical-replication.md). These functions take no locks, and
 * work in historical views too. */
#ifndef LINERA_SQL_CATALOG_NAMED_PUBLICATION_H
#define LINERA_SQL_CATALOG_NAMED_PUBLICATION_H

#include "sql/catalog/named/named.h"

enum publish_action {
    PUBLISH_INSERT,
    PUBLISH_UPDATE,
    PUBLISH_DELETE,
    PUBLISH_TRUNCATE,
    PUBLISH_COUNT
};

/* How a set of publications publishes one table. */
struct published {
    bool                     actions[PUBLISH_COUNT]; /* all false: it is not published */
    /* The table whose name and columns the rows get: the table itself, or with
     * publish_via_partition_root an ancestor. The other fields refer to its columns. */
    const struct table_desc *as;
    const bool              *columns; /* by position; never dropped or generated ones */
    /* Stored SQL, like that of a check constraint; NULL: all rows. Always NULL for TRUNCATE. */
    const char              *filters[PUBLISH_COUNT];
};

/* Whether FOR ALL TABLES includes it: a permanent table or partitioned table of a user. */
bool table_is_publishable(const struct table_desc *t);

/* Combine the publications for `t`, in `a`. FEATURE_NOT_SUPPORTED: their column lists differ. */
status publications_resolve(struct catalog_view *v, struct arena *a,
                            const struct named_desc *const *publications, size_t count,
                            const struct table_desc *t, struct published *out) MUST_CHECK;

/* The primary key or the index of REPLICA IDENTITY USING INDEX. NULL for FULL and NOTHING, and if
 * that index is missing or deferrable. */
const struct index_desc *table_identity_index(const struct table_desc *t);

/* Whether FOR ALL TABLES and TABLES IN SCHEMA omit it, and pg_class calls it unlogged. */
bool relation_is_unlogged(const struct table_desc *t);

/* ---- the stored objects ---- */

/* Stored: the `number` of a publication. The lowest bits are those of enum publish_action. */
enum {
    PUBLICATION_ACTIONS = (1 << PUBLISH_COUNT) - 1,
    PUBLICATION_ALL_TABLES = 1 << 8,
    PUBLICATION_VIA_ROOT = 1 << 9,
};

static inline bool publication_has(const struct named_desc *p, enum publish_action action)
{
    return (p->number >> action & 1) != 0;
}

enum { MEMBER_KEY_SIZE = 24 };

/* A table or schema of a publication. Each is a named object, so adding it changes neither of the
 * two. Its needs are the publication, and for a table: the table, `filtered`, and `listed`. */
struct publication_member {
    const char              *filter;       /* stored SQL; NULL: none */
    size_t                   listed_count; /* 0: no column list */
    /* The rest is derived when the object is decoded. */
    uint32_t                 publication, target;
    const struct named_need *listed;   /* by column number */
    const struct named_need *filtered; /* what the filter uses; column 0: a regclass constant */
    size_t                   filtered_count;
    char                     key[MEMBER_KEY_SIZE]; /* for named_key() */
};

void publication_member_key(uint32_t publication, uint32_t target, char key[MEMBER_KEY_SIZE]);
/* The member for that table or schema, valid until the view closes; NULL: none. */
const struct named_desc *publication_find_member(struct catalog_view *v, const struct named_desc *p,
                                                 enum object_kind kind, uint32_t target);
/* Whether the column list has the column. True if there is no list, or `m` is NULL. */
bool                  publication_member_lists(const struct publication_member *m, int16_t column);
/* A publication, member or subscription, as pg_describe_object() words it; in `a`. */
const char *MAY_YIELD publication_describe(struct catalog_view *v, struct arena *a,
                                           const struct named_desc *n);

/* How one publication publishes one table. */
struct publication_route {
    const struct table_desc         *as;     /* as in struct published; NULL: it is not published */
    int                              level;  /* how far `as` is above the table */
    const struct publication_member *member; /* that names `as`; NULL: none */
    bool                             is_whole; /* ALL TABLES or a schema includes `as` */
};

struct publication_route publication_route(struct catalog_view *v, const struct named_desc *p,
                                           const struct table_desc *t);

/* The member whose filter and column list apply; NULL: none. */
static inline const struct publication_member *route_limits(const struct publication_route *route)
{
    return route->is_whole ? NULL : route->member;
}

/* ---- UPDATE and DELETE ---- */

/* Whether a publication forbids UPDATE or DELETE on the table. `v` may be NULL. */
bool   publications_restrict(struct catalog_view *v, const struct table_desc *t);
/* WRONG_STATE: the table lacks a replica identity. INVALID_COLUMN_REFERENCE: a filter or a
 * column list does not fit the identity. */
status publications_check(struct catalog_view *v, const struct table_desc *t,
                          enum publish_action action) MUST_CHECK;

#endif
