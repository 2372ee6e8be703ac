/* lib/sql/catalog/catalog.h: the system catalog. Resolves names to descriptors, as one transaction
 * sees them.
 *
 * As in CockroachDB, each object has a descriptor, which is stored as a value under /system. A
 * descriptor is written through the transaction that changes it, so DDL is transactional. The node
 * caches the committed descriptors. A transaction reads them through a catalog view, which overlays
 * its own uncommitted changes on the cache.
 *
 * A statement locks each descriptor that it uses until its transaction ends (enum table_lock_mode).
 * These locks work like PostgreSQL's table locks, including deadlock detection. A schema change
 * waits for conflicting locks, and blocks new ones until it commits or aborts. */
#ifndef LINERA_SQL_CATALOG_CATALOG_H
#define LINERA_SQL_CATALOG_CATALOG_H

#include "base/arena.h"
#include "base/slice.h"
#include "base/status.h"
#include "sql/catalog/descriptor.h"
#include "sql/context.h"

struct txn_system;
struct env;

/* The descriptor cache. Each worker has one. */
struct catalog;
/* One transaction's view of the catalog. */
struct catalog_view;

/* Open the catalog of a store. A new store gets the superuser `superuser`, a database of that name,
 * and the databases "defaultdb", "postgres" and "template1". MAY_YIELD. */
status catalog_open(struct env *env, struct txn_system *txns, const char *superuser,
                    struct catalog **out) MUST_CHECK;

/* What the operator chooses about the contents of a new store. */
struct first_choices {
    const char  *superuser;
    const char  *isolation; /* a valid default_transaction_isolation for all roles, or NULL */
    enum dialect dialect;   /* of the first databases */
};

struct cluster;

/* The same for a node. The transaction that creates a catalog stores the choices too. */
status catalog_open_in_cluster(struct env *env, struct txn_system *txns, struct cluster *cluster,
                               const struct first_choices *first, struct catalog **out) MUST_CHECK;
void   catalog_close(struct catalog *c);

/* Declare that other nodes change descriptors too. From now on, each statement validates the cache
 * before its first lookup and after each lock that it acquires. So every lookup may yield. */
void catalog_share(struct catalog *c);
/* A planted bug for the simulator: the node keeps using a version after its lease was revoked. */
void catalog_plant_stale_lease(struct catalog *c);
/* Report that another node has written `key` under /system. An empty key means any key. Never
 * yields. */
void catalog_see_write(struct catalog *c, slice key);

/* Callback for store_on_lease_move(): lets the next leaseholder continue sequences without a
 * gap. */
void MAY_YIELD sequences_on_lease_transfer(void *catalog, uint64_t range_id, bool begins);

/* Open the catalog view of a transaction. `database_oid` is the session's database. This is cheap,
 * because descriptors are read on demand. The view hooks into the transaction's commit and
 * rollback, and is valid until the transaction has ended. MAY_YIELD. */
status           catalog_view_open(struct catalog *c, struct txn *txn, uint32_t database_oid,
                                   struct catalog_view **out) MUST_CHECK;
/* Open a view of all databases as they are cached, without a transaction. Only the catalog_list_*()
 * functions may use it. Never yields, so it works while the catalog's ranges are unavailable. */
status           catalog_view_open_cached(struct catalog *c, struct catalog_view **out) MUST_CHECK;
void             catalog_view_close(struct catalog_view *v);
/* Begin the next statement. Its lookups see every change that has been committed so far. */
void             catalog_view_step(struct catalog_view *v);
/* Make sure that the cache is current. Each lookup does this first. Call it before using a cached
 * plan, which depends on earlier lookups. */
status MAY_YIELD catalog_view_validate(struct catalog_view *v) MUST_CHECK;
/* Whether the running statement has validated the view, as its first lookup does. */
bool             catalog_view_is_validated(const struct catalog_view *v);

/* Set the search_path: the schemas in which unqualified names are looked up, in order. pg_catalog
 * is searched first unless it is listed. The session calls this for each new view and whenever the
 * setting changes. `schemas` is borrowed until the next call, or until the view is closed. */
void catalog_view_set_search_path(struct catalog_view *v, const char *const *schemas, size_t count);

/* INSUFFICIENT_PRIVILEGE if the view's role lacks USAGE on the schema. Succeeds for NULL, and for a
 * schema that does not exist. */
status MAY_YIELD catalog_check_usage(struct catalog_view *v, const char *schema) MUST_CHECK;

/* A number that grows whenever anything that a cached plan depends on may have changed. It is part
 * of the plan cache's key, and covers the uncommitted changes of the view's own transaction. */
uint64_t catalog_version(struct catalog_view *v);
/* Whether the view had only the newest committed descriptors at the last catalog_version(). */
bool     catalog_version_is_common(const struct catalog_view *v);

/* Table lock modes from weakest to strongest, with PostgreSQL's names for them. */
enum table_lock_mode {
    TABLE_LOCK_READ = 1, /* ACCESS SHARE: conflicts with TABLE_LOCK_CHANGE only */
    TABLE_LOCK_WRITE,    /* ROW EXCLUSIVE */
    TABLE_LOCK_EXTEND, /* SHARE ROW EXCLUSIVE: add an index or a foreign key; only readers continue */
    TABLE_LOCK_CHANGE, /* ACCESS EXCLUSIVE */
};

/* Find a relation and lock it. *out is NULL if it does not exist; errors are timeouts,
 * cancellations and the like. If `schema` is NULL, the search path is used. A change may commit
 * during the wait, so the user of a cached plan must compare catalog_version() afterwards. By name,
 * only the owner can acquire TABLE_LOCK_EXTEND or TABLE_LOCK_CHANGE, because these block other
 * sessions. MAY_YIELD. */
status catalog_lock_by_name(struct catalog_view *v, const char *schema, const char *name,
                            enum table_lock_mode lock_mode, const struct table_desc **out)
    MUST_CHECK;
status catalog_lock_by_oid(struct catalog_view *v, uint32_t oid, enum table_lock_mode lock_mode,
                           const struct table_desc **out) MUST_CHECK;

/* Whether the transaction holds TABLE_LOCK_WRITE or more, and so may have written to the table. */
bool catalog_is_locked_for_writing(const struct catalog_view *v, uint32_t oid);

/* Checks whether `role` may lock `t`. `index` is the requested name if it names an index, else
 * NULL. Called both before and after the wait for the lock; must not yield. */
typedef status   table_lock_guard(const struct catalog_view *v, uint32_t role,
                                  const struct table_desc *t, const char *index);
/* The guard that catalog_lock_by_name() uses. */
table_lock_guard catalog_guard_owner;
/* While this is set, that guard accepts the privilege MAINTAIN too. */
void             catalog_let_maintainers_in(struct catalog_view *v, bool lets);

/* The privilege checks of a lookup by name. sql/access implements them. */
struct name_guards {
    bool (*may_use_schema)(const struct catalog_view *v, uint32_t role, uint32_t schema_oid);
    status (*check_schema)(const struct catalog_view *v, uint32_t role, uint32_t schema_oid);
    table_lock_guard *check_owner;
    bool (*may_maintain)(const struct catalog_view *v, uint32_t role, const struct table_desc *t);
};
/* For access_look_up_as(). Before this call the view has the bootstrap role, which may do
 * anything. */
void catalog_view_set_role(struct catalog_view *v, const uint32_t *role,
                           const struct name_guards *guards);

/* Lock by name with a custom guard (NULL: no check). If the name is that of an index, *out is its
 * table and *index is its position in the table. Otherwise *index is SIZE_MAX. */
status MAY_YIELD catalog_lock_guarded(struct catalog_view *v, const char *schema, const char *name,
                                      enum table_lock_mode lock_mode, table_lock_guard *guard,
                                      const struct table_desc **out, size_t *index) MUST_CHECK;

/* Find a relation and lock it with TABLE_LOCK_WRITE. MAY_YIELD. */
status catalog_table_by_name(struct catalog_view *v, const char *schema, const char *name,
                             const struct table_desc **out) MUST_CHECK;
status catalog_table_by_oid(struct catalog_view *v, uint32_t oid, const struct table_desc **out)
    MUST_CHECK;
/* Find an index by name. Returns its table and its position in table->indexes. */
status catalog_index_by_name(struct catalog_view *v, const char *schema, const char *name,
                             const struct table_desc **table, size_t *position) MUST_CHECK;
status catalog_schema_by_name(struct catalog_view *v, const char *name,
                              const struct schema_desc **out) MUST_CHECK;
status catalog_schema_by_oid(struct catalog_view *v, uint32_t oid, const struct schema_desc **out)
    MUST_CHECK;
status                      catalog_database_by_name(struct catalog_view *v, const char *name,
                                                     const struct database_desc **out) MUST_CHECK;
status                      catalog_database_by_oid(struct catalog_view *v, uint32_t oid,
                                                    const struct database_desc **out) MUST_CHECK;
/* The view's own database, without a lock. NULL if it has been dropped. */
const struct database_desc *catalog_own_database(const struct catalog_view *v);
/* The dialect decides which system relations and columns exist, and how names are quoted. It is
 * that of the view's database, unless a session has set its own. `v` may be NULL. */
enum dialect                catalog_view_dialect(const struct catalog_view *v);
void                        catalog_view_set_dialect(struct catalog_view *v, enum dialect dialect);

static inline bool catalog_view_has(const struct catalog_view *v,
                                    enum dialect_difference    difference)
{
    return dialect_shows(catalog_view_dialect(v), difference);
}
status catalog_role_by_name(struct catalog_view *v, const char *name, const struct role_desc **out)
    MUST_CHECK;
status catalog_role_by_oid(struct catalog_view *v, uint32_t oid, const struct role_desc **out)
    MUST_CHECK;

/* Peek at a descriptor: the newest version that the view sees, without validation or a lock. NULL
 * if it does not exist. Valid until the next yield. */
const struct table_desc  *catalog_peek_table(const struct catalog_view *v, uint32_t oid);
const struct schema_desc *catalog_peek_schema(const struct catalog_view *v, uint32_t oid);
const struct schema_desc *catalog_peek_schema_named(const struct catalog_view *v, const char *name);
const struct database_desc *catalog_peek_database(const struct catalog_view *v, uint32_t oid);
const struct role_desc     *catalog_peek_role(const struct catalog_view *v, uint32_t oid);

/* The schema and name of a table, view, sequence or index, without a lock. Returns false if the OID
 * is unknown. The name is valid until the view changes. */
bool   catalog_relation_name(struct catalog_view *v, uint32_t oid, uint32_t *schema_oid,
                             const char **name);
/* The error for a failed lookup: the schema or the relation does not exist, or the name is an
 * index. */
status catalog_relation_missing(struct catalog_view *v, const char *schema, const char *name)
    MUST_CHECK;
/* The OID of a relation, without a lock; 0 if it does not exist. If `schema` is NULL, the search
 * path is used. */
uint32_t catalog_relation_oid(struct catalog_view *v, const char *schema, const char *name);

/* List descriptors in OID order, as arrays in `a`, for pg_catalog. Relations and schemas are those
 * of the view's database. Takes no locks. */
status catalog_list_tables(struct catalog_view *v, struct arena *a, const struct table_desc ***out,
                           size_t *count) MUST_CHECK;
status catalog_list_schemas(struct catalog_view *v, struct arena *a,
                            const struct schema_desc ***out, size_t *count) MUST_CHECK;
status catalog_list_databases(struct catalog_view *v, struct arena *a,
                              const struct database_desc ***out, size_t *count) MUST_CHECK;
status catalog_list_roles(struct catalog_view *v, struct arena *a, const struct role_desc ***out,
                          size_t *count) MUST_CHECK;

/* The schema in which CREATE puts an unqualified name. UNDEFINED_SCHEMA (3F000) if the search path
 * has no such schema. */
status catalog_creation_schema(struct catalog_view *v, const struct schema_desc **out) MUST_CHECK;
/* Whether the unqualified name resolves to this relation: pg_table_is_visible(). */
bool   catalog_table_is_visible(struct catalog_view *v, const struct table_desc *t);
/* The same for any name in pg_class, indexes included. */
bool   catalog_relation_is_visible(struct catalog_view *v, uint32_t schema_oid, const char *name);

const struct column_desc     *table_column_by_name(const struct table_desc *t,
                                                   const char              *name); /* NULL: none */
const struct constraint_desc *table_constraint_by_oid(const struct table_desc *t, uint32_t oid);
/* "table", "view" ... */
const char                   *relation_kind_name(enum relation_kind kind);
/* The same, or "materialized view". */
const char                   *relation_noun(const struct table_desc *t);

#endif
