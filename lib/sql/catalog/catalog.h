/* lib/sql/catalog/catalog.h: names to descriptors, as one transaction sees them.
 *
 * Descriptors are values under /system, written through the transaction that changes them, so DDL
 * commits and rolls back with it. The node keeps the committed ones in a cache; a transaction that
 * has changed some sees its own on top. A statement holds each descriptor that it uses for the rest
 * of its transaction (enum table_hold). A change waits for conflicting holds and keeps new ones out
 * until it commits or aborts, as PostgreSQL's table locks do, deadlocks detected alike. */
#ifndef LINERA_SQL_CATALOG_CATALOG_H
#define LINERA_SQL_CATALOG_CATALOG_H

#include "base/arena.h"
#include "base/slice.h"
#include "base/status.h"
#include "sql/catalog/descriptor.h"
#include "sql/context.h"

struct txn_system;
struct env;

/* The node's: the cache. One per worker. */
struct catalog;
/* A transaction's. */
struct catalog_view;

/* Open the catalog of a store; a new store gets the superuser `superuser`, a database of that name,
 * "defaultdb", "postgres" and "template1". MAY_YIELD. */
status catalog_open(struct env *env, struct txn_system *txns, const char *superuser,
                    struct catalog **out) MUST_CHECK;
void   catalog_close(struct catalog *c);

/* Other nodes change descriptors too: from now on each statement proves the cache before its first
 * look-up, and after each hold. So every look-up may yield. */
void catalog_share(struct catalog *c);
/* For the simulator: the node keeps using a version after it has given its lease back. */
void catalog_plant_stale_lease(struct catalog *c);
/* Another node has written the key under /system; an empty key: any. Never yields. */
void catalog_see_write(struct catalog *c, slice key);
/* A node of an older version may have changed descriptors. Never yields. */
void catalog_note_change(struct catalog *c);

/* For store_on_hand_over(): lets the next leaseholder continue sequences without a gap. */
void MAY_YIELD sequences_on_hand_over(void *catalog, uint64_t range_id, bool begins);

/* What one transaction sees. `database` is the session's. Cheap: nothing is read before it is asked
 * for. The view hooks into the transaction's commit and rollback; it is valid until the transaction
 * has ended. MAY_YIELD. */
status           catalog_view_open(struct catalog *c, struct txn *txn, uint32_t database_oid,
                                   struct catalog_view **out) MUST_CHECK;
/* The same without a transaction, of all databases, as the cache has it: for the lists below alone.
 * Never yields, so it serves when the ranges that hold the catalog do not. */
status           catalog_view_open_cached(struct catalog *c, struct catalog_view **out) MUST_CHECK;
void             catalog_view_close(struct catalog_view *v);
/* The next statement begins: its look-ups see every change that has been committed so far. */
void             catalog_view_step(struct catalog_view *v);
/* What each look-up does first; for the user of a cached plan, which rests on earlier look-ups. */
status MAY_YIELD catalog_view_prove(struct catalog_view *v) MUST_CHECK;
/* Whether the running statement has looked anything up. */
bool             catalog_view_is_proved(const struct catalog_view *v);

/* The names unqualified relations are looked up in, in order (search_path; pg_catalog is searched
 * first unless it is named). The session sets it for each new view and when the setting
 * changes. Borrowed until it is set anew or the view is closed. */
void catalog_view_set_search_path(struct catalog_view *v, const char *const *schemas, size_t count);

/* INSUFFICIENT_PRIVILEGE if the view's role lacks USAGE. Passes NULL, and a schema that does not exist. */
status MAY_YIELD catalog_check_usage(struct catalog_view *v, const char *schema) MUST_CHECK;

/* Number that grows whenever anything a cached plan relies on may have changed: part of the plan
 * cache's key. Includes uncommitted changes of the view's own transaction. */
uint64_t catalog_version(struct catalog_view *v);

/* What a transaction may do with a relation, weak to strong, and PostgreSQL's name for it. */
enum table_hold {
    HOLD_READ = 1, /* ACCESS SHARE: conflicts with HOLD_CHANGE only */
    HOLD_WRITE,    /* ROW EXCLUSIVE */
    HOLD_EXTEND,   /* SHARE ROW EXCLUSIVE: add an index or a foreign key; only readers continue */
    HOLD_CHANGE,   /* ACCESS EXCLUSIVE */
};

/* Find a relation and hold it. *out is NULL when there is nothing of that name; errors are real
 * ones (time-out, cancellation). `schema` NULL: along the search path. The user of a cached plan
 * compares catalog_version() afterwards: a change may have committed during the wait. By name,
 * only the owner gets HOLD_EXTEND or HOLD_CHANGE: a lock stops others. MAY_YIELD. */
status catalog_hold_by_name(struct catalog_view *v, const char *schema, const char *name,
                            enum table_hold hold, const struct table_desc **out) MUST_CHECK;
status catalog_hold_by_oid(struct catalog_view *v, uint32_t oid, enum table_hold hold,
                           const struct table_desc **out) MUST_CHECK;

/* Says whether `role` may take a hold on `t`. `index` is the name that was asked for if that is an
 * index's, else NULL. Asked before the wait for the lock and after it; must not yield. */
typedef status hold_guard(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                          const char *index);
/* The guard of catalog_hold_by_name(). */
hold_guard     catalog_guard_owner;

/* What a look-up by name asks about the role. sql/access has the answers. */
struct name_guards {
    bool (*may_use_schema)(const struct catalog_view *v, uint32_t role, uint32_t schema_oid);
    status (*check_schema)(const struct catalog_view *v, uint32_t role, uint32_t schema_oid);
    hold_guard *check_owner;
};
/* For access_look_up_as(). Before this call the view has the bootstrap role, which may do anything. */
void catalog_view_set_role(struct catalog_view *v, const uint32_t *role,
                           const struct name_guards *guards);

/* By name, with another guard (NULL: none). For the name of an index, *out is its table and *index
 * its position there; else *index is SIZE_MAX. */
status MAY_YIELD catalog_hold_guarded(struct catalog_view *v, const char *schema, const char *name,
                                      enum table_hold hold, hold_guard *guard,
                                      const struct table_desc **out, size_t *index) MUST_CHECK;

/* The same with HOLD_WRITE. MAY_YIELD. */
status catalog_table_by_name(struct catalog_view *v, const char *schema, const char *name,
                             const struct table_desc **out) MUST_CHECK;
status catalog_table_by_oid(struct catalog_view *v, uint32_t oid, const struct table_desc **out)
    MUST_CHECK;
/* An index by its own name or OID: the table it belongs to and its position in table->indexes. */
status catalog_index_by_name(struct catalog_view *v, const char *schema, const char *name,
                             const struct table_desc **table, size_t *position) MUST_CHECK;
status catalog_index_by_oid(struct catalog_view *v, uint32_t oid, const struct table_desc **table,
                            size_t *position) MUST_CHECK;
status catalog_schema_by_name(struct catalog_view *v, const char *name,
                              const struct schema_desc **out) MUST_CHECK;
status catalog_schema_by_oid(struct catalog_view *v, uint32_t oid, const struct schema_desc **out)
    MUST_CHECK;
status                      catalog_database_by_name(struct catalog_view *v, const char *name,
                                                     const struct database_desc **out) MUST_CHECK;
status                      catalog_database_by_oid(struct catalog_view *v, uint32_t oid,
                                                    const struct database_desc **out) MUST_CHECK;
/* The view's own database, without a hold; NULL: it has been dropped. */
const struct database_desc *catalog_own_database(const struct catalog_view *v);
status catalog_role_by_name(struct catalog_view *v, const char *name, const struct role_desc **out)
    MUST_CHECK;
status catalog_role_by_oid(struct catalog_view *v, uint32_t oid, const struct role_desc **out)
    MUST_CHECK;

/* The newest version that the view sees, without a proof or a hold; NULL: there is none. Valid
 * until the next yield. */
const struct table_desc    *catalog_peek_table(const struct catalog_view *v, uint32_t oid);
const struct schema_desc   *catalog_peek_schema(const struct catalog_view *v, uint32_t oid);
const struct database_desc *catalog_peek_database(const struct catalog_view *v, uint32_t oid);
const struct role_desc     *catalog_peek_role(const struct catalog_view *v, uint32_t oid);

/* The schema and name of a table, view, sequence or index, without a hold; false when there is none
 * of that OID. The name lives until the view changes. */
bool   catalog_relation_name(struct catalog_view *v, uint32_t oid, uint32_t *schema_oid,
                             const char **name);
/* The error for a name that was not found: the schema, the relation, or it is an index. */
status catalog_relation_missing(struct catalog_view *v, const char *schema, const char *name)
    MUST_CHECK;
/* The OID behind such a name, without a hold; 0 when there is none. `schema` NULL: along the search
 * path. */
uint32_t catalog_relation_oid(struct catalog_view *v, const char *schema, const char *name);

/* All relations, schemas, databases of the view's database in order of OID, for pg_catalog: arrays
 * in `a`. No holds are taken. */
status catalog_list_tables(struct catalog_view *v, struct arena *a, const struct table_desc ***out,
                           size_t *count) MUST_CHECK;
status catalog_list_schemas(struct catalog_view *v, struct arena *a,
                            const struct schema_desc ***out, size_t *count) MUST_CHECK;
status catalog_list_databases(struct catalog_view *v, struct arena *a,
                              const struct database_desc ***out, size_t *count) MUST_CHECK;
status catalog_list_roles(struct catalog_view *v, struct arena *a, const struct role_desc ***out,
                          size_t *count) MUST_CHECK;

/* The schema that CREATE without a schema name goes to; UNDEFINED_SCHEMA (3F000) when the path has
 * none. */
status catalog_creation_schema(struct catalog_view *v, const struct schema_desc **out) MUST_CHECK;
/* Is the relation found first when looked up by its bare name? pg_table_is_visible(). */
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
