/* lib/sql/catalog/object.h: a reference-counted version of one descriptor in memory, and its
 * conversion to and from the stored form. Internal to lib/sql/catalog. */
#ifndef LINERA_SQL_CATALOG_OBJECT_H
#define LINERA_SQL_CATALOG_OBJECT_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/status.h"
#include "sql/catalog/descriptor.h"

struct named_desc;

enum object_kind {
    OBJECT_TABLE = 1,
    OBJECT_SCHEMA,
    OBJECT_DATABASE,
    OBJECT_ROLE,
    OBJECT_STATISTICS,
/* Each of these is a struct named_desc (named/named.h). The first is OBJECT_TYPE. */
#define KIND(name, ...) OBJECT_##name,
#include "sql/catalog/named/kinds.def"
    OBJECT_KIND_END
};

/* named/kinds.def, by enum object_kind. The other kinds have zeros. */
extern const struct named_kind {
    const char *noun;
    uint32_t class;
    /* Where its name is unique. A global object also belongs to no schema. */
    enum { KIND_IN_SCHEMA, KIND_IN_DATABASE, KIND_GLOBAL } place;
    /* Which ids named_desc.data has: none, a list, text search mappings, or a stored query. */
    enum { KIND_DATA_PLAIN, KIND_DATA_OIDS, KIND_DATA_MAPPINGS, KIND_DATA_QUERY } data;
    bool is_never_copied; /* by a backup, TEMPLATE or UNDROP */
    bool needs_superuser; /* to create it, and so to bring it back */
    bool fires_no_event;
    bool (*is_sound)(const struct named_desc *decoded); /* may be NULL */
} named_kinds[OBJECT_KIND_END];

static inline bool object_kind_is_named(enum object_kind kind)
{
    return kind >= OBJECT_TYPE && kind < OBJECT_KIND_END;
}

static inline bool object_kind_is_published(enum object_kind kind)
{
    return kind == OBJECT_PUBLISHED_TABLE || kind == OBJECT_PUBLISHED_SCHEMA;
}

/* Named objects that belong to the database, and to no schema. */
static inline bool object_kind_is_global(enum object_kind kind)
{
    return named_kinds[kind].place == KIND_GLOBAL;
}

/* For a named object: whether its name is unique in its schema, rather than in the database. */
static inline bool object_kind_is_in_schema(enum object_kind kind)
{
    return named_kinds[kind].place == KIND_IN_SCHEMA;
}

/* The cache, each view that looked it up, and each overlay hold one reference. Immutable except for
 * the reference count and the timestamps. */
struct object {
    uint32_t         refs;
    enum object_kind kind;
    uint32_t         oid;
    uint32_t         stored_size;
    uint64_t         version;
    uint64_t         hash;  /* of its stored form, because a recovery can reissue a version */
    uint64_t         since; /* at or after this version's commit; 0: a table's first version */
    /* For tables: the timestamp from which each index is complete, and the latest of these. NULL
     * and 0 if all indexes are as old as the table. Set once, when the version is published. */
    uint64_t        *index_ts;
    uint64_t         storage_ts;
    struct arena    *arena; /* also contains the object itself */
    union {
        const struct table_desc       *table;
        const struct schema_desc      *schema;
        const struct database_desc    *database;
        const struct role_desc        *role;
        const struct table_statistics *statistics; /* statistics.h; the OID is the table's */
        const struct named_desc       *named;
        const void                    *any;
    };
};

/* Append the stored form to `out`. `desc` points to the struct for `kind`; it is stored with
 * `version`. */
void object_encode(enum object_kind kind, uint32_t oid, uint64_t version, const void *desc,
                   struct buf *out);

/* Decode the stored form into a new object with one reference. CORRUPT: the bytes are malformed.
 * FEATURE_NOT_SUPPORTED: a newer node wrote them in a format that this node cannot use. */
status object_decode(struct heap *heap, slice bytes, struct object **out) MUST_CHECK;

/* CORRUPT if the descriptor is inconsistent. check.c has the checks. */
status table_desc_check(const struct table_desc *t) MUST_CHECK;
status database_desc_check(const struct database_desc *d) MUST_CHECK;

/* Wrap a descriptor that was built in `arena`, and take ownership of the arena. For virtual
 * tables. */
struct object *object_wrap(struct arena *arena, enum object_kind kind, uint32_t oid,
                           const void *desc);

struct object *object_ref(struct object *o);
/* Accepts NULL. */
void           object_unref(struct object *o);

const char *object_name(const struct object *o);
/* The namespace of the name: the schema of a relation, the database of a schema, the table of
 * statistics, and 0 for databases and roles. */
uint32_t    object_parent(const struct object *o);

#endif
