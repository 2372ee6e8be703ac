/* lib/sql/catalog/change.h: the write interface of the catalog, for lib/sql/ddl.
 *
 * To "put" a descriptor is to write it through the view's transaction. The view sees the change
 * immediately; other transactions see it after the commit. A change requires an exclusive lock,
 * which the lookups here acquire. Adding an index or a foreign key requires only TABLE_LOCK_EXTEND.
 * Every function here may fail with the lock errors of txn/txn.h. */
#ifndef LINERA_SQL_CATALOG_CHANGE_H
#define LINERA_SQL_CATALOG_CHANGE_H

#include "sql/catalog/catalog.h"
#include "sql/catalog/object.h"

/* Like the lookups of catalog.h, but they lock the result exclusively. MAY_YIELD. */
status catalog_table_by_name_for_change(struct catalog_view *v, const char *schema,
                                        const char *name, const struct table_desc **out) MUST_CHECK;
status catalog_table_by_oid_for_change(struct catalog_view *v, uint32_t oid,
                                       const struct table_desc **out) MUST_CHECK;
status catalog_index_by_name_for_change(struct catalog_view *v, const char *schema,
                                        const char *name, const struct table_desc **table,
                                        size_t *position) MUST_CHECK;

/* Lock a schema, database or role: shared to create something in it, exclusive to drop or rename
 * it. Look it up again afterwards. MAY_YIELD. */
status catalog_lock(struct catalog_view *v, enum object_kind kind, uint32_t oid, bool exclusive)
    MUST_CHECK;

/* Lock it for an in-place update. This blocks only other updates and DROP. */
status MAY_YIELD catalog_lock_for_update(struct catalog_view *v, enum object_kind kind,
                                         uint32_t oid) MUST_CHECK;

/* Lock a name until the transaction ends. *oid is the object that has the name, or 0 if it is free.
 * `parent` is the schema of a relation, the database of a schema, and otherwise 0. MAY_YIELD. */
status catalog_claim_name(struct catalog_view *v, enum object_kind kind, uint32_t parent,
                          const char *name, uint32_t *oid) MUST_CHECK;
/* Whether a relation of that name exists. Does not lock the name. For choosing generated names. */
bool   catalog_relation_exists(struct catalog_view *v, uint32_t schema_oid, const char *name);

/* Allocate an OID or a storage id that has never been used. A rollback does not undo this.
 * MAY_YIELD. */
status catalog_new_oid(struct catalog_view *v, uint32_t *out) MUST_CHECK;

/* Write a new or changed descriptor, which is deep-copied. The caller has locked it exclusively, or
 * has just created it. MAY_YIELD. */
status catalog_put_table(struct catalog_view *v, const struct table_desc *t) MUST_CHECK;
status catalog_put_schema(struct catalog_view *v, const struct schema_desc *s) MUST_CHECK;
status catalog_put_database(struct catalog_view *v, const struct database_desc *d) MUST_CHECK;
status catalog_put_role(struct catalog_view *v, const struct role_desc *r) MUST_CHECK;
/* Remove a descriptor. MAY_YIELD. */
status catalog_remove(struct catalog_view *v, enum object_kind kind, uint32_t oid) MUST_CHECK;

/* ---- changes by a job ---- */

/* Wait until the table has no job. LOCK_NOT_AVAILABLE: after lock_timeout, or if the job may be
 * waiting for this transaction. */
status MAY_YIELD   catalog_await_job(struct catalog_view *v, uint32_t oid) MUST_CHECK;
/* Let the view act on behalf of `job` (0: none). Other schema changes wait while a table has a job;
 * this view does not. With `lets_writers_in`, TABLE_LOCK_EXTEND and TABLE_LOCK_CHANGE block only
 * other schema changes. Readers and writers then keep the version that they have locked, even after
 * the next version commits. */
void               catalog_view_act_for(struct catalog_view *v, uint64_t job, bool lets_writers_in);
/* Set only `lets_writers_in`, for the following locks and puts. The lock is then like PostgreSQL's
 * SHARE UPDATE EXCLUSIVE. */
void               catalog_let_writers_in(struct catalog_view *v, bool lets_writers_in);
/* The ids of the transactions on any node that hold `lock_mode` or a stronger lock on the table, in
 * `a`. All others will use the currently committed version or a later one. */
status MAY_YIELD   catalog_list_holders(struct catalog_view *v, uint32_t oid,
                                        enum table_lock_mode lock_mode, struct arena *a,
                                        uint64_t **ids, size_t *count) MUST_CHECK;
/* Wait for those other transactions that hold such a lock now, without blocking later ones.
 * LOCK_NOT_AVAILABLE: after lock_timeout, or after a minute if this transaction holds table locks. */
status MAY_YIELD   catalog_await_holders(struct catalog_view *v, uint32_t oid,
                                         enum table_lock_mode lock_mode) MUST_CHECK;
struct txn_system *catalog_view_txns(const struct catalog_view *v);

/* ---- copies and lists ---- */

/* A mutable copy of a descriptor. Its arrays are allocated in `a`, each with capacity for `extra`
 * more elements. Strings are shared with `t`. */
struct table_desc *table_desc_copy(struct arena *a, const struct table_desc *t, size_t extra);

/* Like catalog_list_tables(), for all databases. For the checks before a role or database is
 * dropped. */
status catalog_list_all_tables(struct catalog_view *v, struct arena *a,
                               const struct table_desc ***out, size_t *count) MUST_CHECK;

status catalog_list_all_schemas(struct catalog_view *v, struct arena *a,
                                const struct schema_desc ***out, size_t *count) MUST_CHECK;

/* Have the commit call `fn` for the table, once, after the last statement. It may write rows, but
 * must not change the catalog. A rollback to a savepoint does not cancel the call. */
typedef status MAY_YIELD table_duty_fn(void *arg, uint32_t table_oid);
status catalog_before_commit(struct catalog_view *v, uint32_t table_oid, table_duty_fn *fn,
                             void *arg) MUST_CHECK;

struct catalog    *catalog_view_catalog(const struct catalog_view *v);
uint32_t           catalog_view_database(const struct catalog_view *v);
/* The path that was passed to catalog_view_set_search_path(). */
const char *const *catalog_view_search_path(const struct catalog_view *v, size_t *count);
/* The existing schemas of the search path, in search order, as an array in `a`. With `implicit`,
 * the result includes pg_catalog even if the path does not list it. */
status             catalog_search_path(struct catalog_view *v, struct arena *a, bool implicit,
                                       const struct schema_desc ***out, size_t *count) MUST_CHECK;

#endif
