/* lib/sql/ddl/restore/internal.h: the state and helpers that the files of this folder share. The
 * *source* is the catalog of the backup. An object's *match* is the object of the same name in this
 * cluster. */
#ifndef LINERA_SQL_DDL_RESTORE_INTERNAL_H
#define LINERA_SQL_DDL_RESTORE_INTERNAL_H

#include "sql/catalog/history/foreign.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/restore/catalog_restore.h"
#include "sql/ddl/salvage/salvage.h"
#include "sql/ddl/history/undo.h"

enum { EXTENSION_OIDS = 1000 }; /* for the members of each extension */

enum catalog_restore_scope { SCOPE_CLUSTER, SCOPE_DATABASE, SCOPE_TABLE };

enum item_use {
    ITEM_UNUSED,   /* not restored; only values may refer to it */
    ITEM_BROUGHT,  /* restored; a database or schema overwrites its match */
    ITEM_EXISTING, /* its match is used instead */
};

/* One descriptor of the source. */
struct item {
    struct descriptor old;        /* a table has only its finished parts */
    slice             statistics; /* in stored form; empty: none */
    bool              is_own; /* the table of SCOPE_TABLE, a descendant or a part: never matched */
    bool              is_unreadable; /* a table that is restored without its rows */

    /* Set by the plan. */
    uint32_t      match; /* the OID that has its name here; 0: none */
    enum item_use use;
    struct descriptor new; /* with new ids, unless it is unused */
    bool is_row_type;      /* values of it are stored or computed */
    bool is_mentioned;     /* a role that a restored object refers to */
    bool is_stronger;      /* a role whose match has more privileges */
};

struct catalog_restore {
    struct env                *env;
    struct arena              *a;
    struct copier_source       source;
    enum catalog_restore_scope scope;
    bool                       without_placement, is_isolated, is_from_here;
    const char                *subject;
    struct item               *items; /* roles, databases, schemas, then the rest */
    size_t                     item_count;
    struct umap                by_old;    /* reference_key() -> struct item * */
    struct hmap                by_name;   /* kind, old parent, name -> struct item * */
    struct umap                positions; /* old storage id -> struct sequence_position * */
    struct item              **tables;    /* those with rows to copy, in order of storage */
    size_t                     table_count;
    struct item               *database, *table;                         /* if the scope has them */
    const char                *into_database, *into_schema, *into_table; /* NULL: the old name */
    uint64_t          *defined; /* reference_key() of each id that the items define, sorted */
    size_t             defined_count;
    struct salvage     salvage; /* the repairs of the source's dangling references */
    struct descriptor *omitted; /* their kinds are never copied */
    size_t             omitted_count, omitted_capacity;

    /* The plan. */
    struct arena     *plan_arena;
    struct references references; /* from old ids to new ones */
    struct umap       ids;        /* reference_key() -> the new id */
    struct umap       by_new;     /* reference_key() -> struct item *, unless it is unused */
    uint32_t          first_id;   /* 0: there is no plan */
    uint64_t          fingerprint;
    bool              keeps_unknown_ids;     /* while rows are copied */
    bool              notes_roles;           /* sets `is_mentioned` */
    bool              stores_roles;          /* a column is a regrole or an aclitem */
    bool              stores_code_or_grants; /* see type_names_code_or_grants() */
};

/* ---- source.c ---- */

/* NULL if the source lacks it. An array or row type resolves to its element or relation. */
struct item *item_by_old(const struct catalog_restore *r, enum reference_kind kind, uint32_t id);
struct item *item_by_name(const struct catalog_restore *r, enum object_kind kind, uint32_t parent,
                          const char *name);
const char  *descriptor_name(struct descriptor x);
const char  *descriptor_key(struct descriptor x); /* the key that is unique in its parent */
/* The schema or database that the name is unique in; 0: none. */
uint32_t     descriptor_parent(struct descriptor x);
uint32_t     descriptor_database(struct descriptor x); /* 0: it is a role */

static inline enum reference_kind parent_kind(struct descriptor x)
{
    return x.kind == OBJECT_SCHEMA || !object_kind_is_in_schema(x.kind) ? REFERENCE_DATABASE
                                                                        : REFERENCE_SCHEMA;
}

static inline bool has_rows(struct descriptor x)
{
    return x.kind == OBJECT_TABLE && x.table->kind == RELATION_TABLE;
}

/* For `find` and `find_name` of struct references. */
struct descriptor source_find(const struct catalog_restore *r, uint32_t oid);
uint32_t          source_find_relation(const struct catalog_restore *r, const char *name);

/* Call `fn` for each id that `x` refers to. `is_old` specifies whether these are old or new ids. */
typedef void id_fn(void *arg, enum reference_kind kind, uint32_t id);
status source_list_ids(const struct catalog_restore *r, struct descriptor x, bool is_old, id_fn *fn,
                       void *arg) MUST_CHECK;

/* ---- check.c ---- */

status backup_damaged(struct descriptor x, const char *what) MUST_CHECK;
/* Check the old descriptor's references to related descriptors. */
status check_item(const struct catalog_restore *r, const struct item *it) MUST_CHECK;
/* The same for the types of a new descriptor, after it has been put with all its dependencies. */
status check_types(struct descriptor x) MUST_CHECK;

/* ---- plan.c ---- */

/* Match names against the current catalog, lock the matches that are used, and translate the
 * descriptors. OBJECT_IN_USE: the fingerprint differs from that of `plan`, unless that is 0. */
status MAY_YIELD plan_follow(struct catalog_restore *r, const struct ddl *d,
                             const struct catalog_restore_plan *plan) MUST_CHECK;
uint32_t         plan_new_id(struct catalog_restore *r, enum reference_kind kind, uint32_t old);
/* roles.c: whether one database is restored, and this role of the backup belongs to its tenant. */
bool role_is_of_restored_tenant(const struct catalog_restore *r, const struct role_desc *role);
/* Whether the tenant of this role of the backup was dropped, and a new one has taken its name. */
bool role_is_of_replaced_tenant(const struct catalog_restore *r, const struct ddl *d,
                                const struct role_desc *role);
/* Whether the id means the same in every cluster. */
bool reference_is_built_in(enum reference_kind kind, uint32_t id);

/* ---- needs.c: for SCOPE_TABLE ---- */

/* Set `use` for the table's dependencies. UNDEFINED_TABLE: a relation is missing here. */
status MAY_YIELD needs_find(struct catalog_restore *r, const struct ddl *d) MUST_CHECK;
/* DATATYPE_MISMATCH: an existing object cannot replace the old one. */
status           needs_check_fit(const struct catalog_restore *r, const struct ddl *d) MUST_CHECK;

/* Warn about missing routines that the bodies of restored routines call. */
status MAY_YIELD needs_warn_of_callees(const struct catalog_restore *r, const struct ddl *d)
    MUST_CHECK;

/* ---- publish.c ---- */

/* Put a restored object. `x` is its descriptor, or a replacement for it. */
status MAY_YIELD         publish_object(struct catalog_restore *r, const struct ddl *d,
                                        const struct item *it, struct descriptor x) MUST_CHECK;
status MAY_YIELD         publish_database(struct catalog_restore *r, const struct ddl *d,
                                          const struct item *it) MUST_CHECK;
/* The sequence's position in the backup. */
struct sequence_position old_position(const struct catalog_restore *r,
                                      const struct table_desc      *old);

/* ---- roles.c ---- */

/* The first runs before the other objects are put, the second after. */
status MAY_YIELD roles_publish(struct catalog_restore *r, const struct ddl *d) MUST_CHECK;
status MAY_YIELD roles_publish_settings(struct catalog_restore *r, const struct ddl *d) MUST_CHECK;
/* Built-in objects belong to the bootstrap role, whatever its name is. Default privileges need
 * their schema. */
struct acl_entries roles_fix_entries(struct catalog_restore *r, const struct ddl *d,
                                     struct acl_entries entries);

/* ---- table.c: for SCOPE_TABLE ---- */

/* Put the restored objects under unused names. */
status MAY_YIELD table_publish(struct catalog_restore *r, const struct ddl *d) MUST_CHECK;
/* Then link the table to related tables. A dry run has no rows. */
status MAY_YIELD table_settle(struct catalog_restore *r, const struct ddl *d, bool is_dry_run)
    MUST_CHECK;

#endif
