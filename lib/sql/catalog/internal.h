/* lib/sql/catalog/internal.h: the structures of the descriptor cache and of catalog views. For
 * sql/catalog; sql/sequence and sql/system also read them.
 *
 * The cache contains the committed version of every descriptor. This node's commits update it from
 * their hooks, before their locks are released. The commits of other nodes are loaded by
 * catalog_validate() (head.h).
 *
 * Table locks are locks on descriptor keys, in the same lock table as row locks. So waiting,
 * timeouts and deadlock detection across rows and descriptors need no extra code. */
#ifndef LINERA_SQL_CATALOG_INTERNAL_H
#define LINERA_SQL_CATALOG_INTERNAL_H

#include "base/assert.h"
#include "base/hmap.h"
#include "env/env.h"
#include "sql/catalog/change.h"
#include "sql/catalog/mentions.h"
#include "sql/catalog/sequences/sequence_internal.h"
#include "sql/catalog/builtin/virtual.h"
#include "sql/catalog/replication/log_sweeper.h"
#include "txn/txn.h"

/* See lease.c. */
struct catalog_lease {
    uint64_t         end_us;   /* the cache is current until then */
    uint64_t         renew_us; /* from then on, a statement requests a renewal */
    uint64_t         revocations;
    uint64_t         wanted, begun, ended; /* sequence numbers of checks of the head */
    status           result;               /* of the last completed check */
    struct env_cond  wake, done;
    struct fiber    *renewer;             /* NULL until needed */
    bool             ignores_revocations; /* a planted bug */
    /* Published for the workers. The time is stored after the version, and loaded before it. */
    _Atomic uint64_t published_renew_us, published_version;
};

/* See hot_keys.c. Workers read the store thread's entries; a torn read costs at most one
 * warning. */
enum { HOT_INDEXES_MAX = 16 };
struct hot_index {
    _Atomic uint64_t storage_id, key_id;
    _Atomic uint64_t until_us; /* warn one session before then */
};

struct catalog {
    struct env        *env;
    struct heap       *heap;
    struct txn_system *txns;
    struct cluster    *cluster; /* with `ranges`: system/cluster.h */
    struct ranges     *ranges;
    struct umap        objects;           /* object_key() -> struct object *, committed */
    struct mentions    mentions;          /* of those */
    uint64_t           version;           /* of what is committed */
    uint64_t           version_last;      /* the highest number given to any view or commit */
    uint64_t           version_permanent; /* of the last change to a permanent object */
    struct umap        temp_spaces;       /* OID of a schema -> struct temp_space * of this node */
    uint32_t           oid_next, oid_end; /* reserved, but not allocated yet */
    struct env_mutex   oid_mutex;
    struct umap        changes;   /* OID of a table -> struct changes *, see statistics.c */
    size_t             due_count; /* how many of those need ANALYZE, at least */
    struct hot_index   hot[HOT_INDEXES_MAX];
    struct umap        counters;      /* counters.c */
    size_t             counters_kept; /* by the last sweep */
    _Atomic uint64_t   hot_until_us;  /* then all of `hot` have expired */
    struct sequences   sequences;
    struct log_sweeper log_sweeper;
    struct list        views_free; /* closed views, kept for reuse */
    size_t             views_free_count;
    /* Following the changes of other nodes: head.h. */
    bool               shared;
    uint64_t           head_version; /* of the cached descriptors */
    hlc_ts             head_since;   /* at or after the commit of that version */
    hlc_ts             refresh_ts;   /* the cache has all commits up to this; 0: unknown */
    _Atomic uint64_t
             invalidations; /* commits of descriptors elsewhere; counted in the node's catalog */
    uint64_t invalidations_read;
    uint32_t migrated_version;
    struct catalog_lease lease;
    uint64_t             noted, refreshed; /* if they differ, all descriptors must be reread */
    _Atomic uint64_t     recoveries;       /* that `noted` includes; see cache/recovery.h */
    struct env_mutex     refresh_mutex;
    bool                 churns;   /* churn.c */
    struct umap          unpinned; /* object_key()s that views unpinned since the last yield */
    uint64_t             journal_sweep_us; /* journal.c: no sweep before then */
    uint64_t             zone_sweep_us;    /* placement.c: the same */
    /* workers.h */
    struct catalog      *node_catalog;  /* the store thread's catalog; NULL in that one */
    uint64_t      node_catalog_version; /* this cache includes that version of node_catalog */
    _Atomic bool  has_workers;
    struct umap   workers_temp; /* store thread only: the set of the workers' temporary schemas */
    /* Historical versions: catalog_snapshot.h. */
    struct list   snapshots;
    uint64_t      snapshot_count, snapshots_used_until_us;
    /* For virtual_install(): the arena of its objects, and the relation descriptors, which workers
     * share. */
    struct arena *builtins;
    const struct table_desc *builtin_tables;
    struct umap newer_builtins; /* OID -> the relation in the dialect 17, if it differs */
};

static inline struct catalog *catalog_of_node(struct catalog *c)
{
    return c->node_catalog != NULL ? c->node_catalog : c;
}

/* One put or removal. */
struct change {
    enum object_kind kind;
    uint32_t         oid;
    struct object   *object;   /* NULL: removed */
    struct change   *before;   /* the previous change of the same descriptor */
    size_t           position; /* in the view's list */
    txn_savepoint_id at;       /* undone by a rollback to any savepoint before this number */
};

struct catalog_view {
    struct list               link; /* in views_free */
    struct catalog           *catalog;
    struct txn               *txn;
    uint32_t                  database_oid;
    enum dialect              dialect;         /* DIALECT_COUNT: that of the database */
    bool                      quotes_all;      /* for catalog_quote() */
    const uint32_t           *role;            /* the role for name lookups */
    const struct name_guards *guards;          /* NULL: it is the bootstrap role */
    const uint32_t           *tenant;          /* of the session; may be NULL */
    struct temp_space        *temp;            /* temporary.h; NULL: there is no session */
    bool                      ignores_present; /* history/historical_view.h */
    struct arena             *arena;
    const char *const        *path; /* the session's */
    size_t                    path_count;
    bool                      path_names_pg_catalog;
    struct umap
        locked; /* object_key() of a relation -> struct table_lock *, see descriptor_locks.c */
    struct umap        pinned;   /* object_key() of anything else -> its pinned struct object * */
    struct umap        overlay;  /* object_key() -> struct change *, the newest */
    struct mentions    mentions; /* of those */
    struct change    **changes;  /* in order, without those that were undone */
    size_t             change_count, change_capacity;
    /* For catalog_forget_versions(): */
    struct change     *undone;        /* linked by `before` */
    size_t             replaced_size; /* of versions replaced or undone since the last call */
    size_t             freed_size;    /* that the transaction is still charged for */
    struct object    **pins;          /* references to release when the view closes */
    size_t             pin_count, pin_capacity;
    bool               hooked;
    struct table_duty *duties;         /* catalog_before_commit() */
    bool               sees_all;       /* tenant.h */
    bool               validated;      /* the cache was current at some point in this statement */
    bool               is_first;       /* it creates the descriptors of a new store */
    bool               has_adopted;    /* a table: cache/migrated.h */
    uint64_t           job;            /* catalog_view_act_for() */
    uint32_t           unforced_table; /* access_unforce_policies() */
    bool               heeds_standby;  /* replication/standby.h */
    bool               has_put_positions; /* standby_put_position() */
    uint32_t           changed_database;  /* likewise: its fence must not precede the commit */
    bool               lets_writers_in;
    bool               lets_maintainers_in;
    bool               hides_internal;  /* in listings, while a relation of PostgreSQL is scanned */
    bool               has_fresh_zones; /* storage_ids.c */
    uint64_t           head_version;    /* the head's version after this commit */
    uint64_t           version;         /* 0: the same as the catalog's */
    uint64_t           version_validated; /* the catalog's, at the statement's first lookup */
    uint64_t version_seen;      /* the catalog's, when catalog_version() last checked the locks */
    uint64_t version_confirmed; /* the same for view_confirm_locks() */
    struct own_changes   *own_changes; /* statistics.c */
    struct journal_note  *notes;      /* journal.h: to be written at the commit, the newest first */
    struct statement_log *log;        /* replication/statement_log.h; NULL: no schema change */
    bool                  has_purged; /* for that log */
    struct inline_log    *inline_log; /* replication/inline_log.h; may be NULL */
    uint64_t              log_position; /* of the last record of either log */
    struct guarded_copy  *copy; /* history/purge.h: to be checked at the commit; may be NULL */

    void (*on_invalidation)(void *ctx); /* invalidation.h; NULL: nobody listens */
    void *invalidation_ctx;

    struct catalog_snapshot *past;    /* NULL unless it is a historical view */
    struct catalog_view     *present; /* catalog_view_follow() */

    const struct table_desc *draft; /* draft_name.h; may be NULL */

    struct partition_watch *watches; /* partition_change.c */
    size_t                  watch_count, watch_capacity;
};

static inline uint64_t object_key(enum object_kind kind, uint32_t oid)
{
    return (uint64_t)kind << 32 | oid;
}

/* The committed version, whatever the view has changed; NULL if there is none. Not pinned. */
static inline const struct object *view_committed(const struct catalog_view *v,
                                                  enum object_kind kind, uint32_t oid)
{
    return umap_get(&v->catalog->objects, object_key(kind, oid));
}

/* The view's version, or the last version if the view has dropped the object. */
static inline const struct object *view_last_version(const struct catalog_view *v,
                                                     enum object_kind kind, uint32_t oid)
{
    const struct change *c = umap_get(&v->overlay, object_key(kind, oid));

    while (c != NULL && c->object == NULL)
        c = c->before;
    return c != NULL ? c->object : view_committed(v, kind, oid);
}

/* The OID of `o`, or of one of its indexes, if that has the name; otherwise 0. */
uint32_t       object_find_name(const struct object *o, uint32_t parent, const char *name);
/* Resolve a name in the view; 0 if it is not found. For relations, the result may be an index. */
uint32_t       view_find_name(const struct catalog_view *v, enum object_kind kind, uint32_t parent,
                              const char *name);
/* The newest version that the view sees, without a lock; NULL if it does not exist. A committed
 * version is pinned, because any allocation may yield and let another commit replace it. */
struct object *view_peek(const struct catalog_view *v, enum object_kind kind, uint32_t oid);
/* The same, including the objects of other tenants; and whether `o` is one (tenant.h). */
struct object *view_peek_unconfined(const struct catalog_view *v, enum object_kind kind,
                                    uint32_t oid);
bool           view_hides(const struct catalog_view *v, const struct object *o);
/* 0 for an object that is shared by all databases. */
uint32_t       object_database(const struct object *o);
/* Store the next version of a descriptor, without any check. */
status MAY_YIELD view_put(struct catalog_view *v, enum object_kind kind, uint32_t oid,
                          const void *desc) MUST_CHECK;
/* The table that an index belongs to, 0 when there is no such index. */
uint32_t         view_table_of_index(const struct catalog_view *v, uint32_t index_oid);
/* Keep a reference until the view closes. */
void             view_pin(struct catalog_view *v, struct object *o);
/* The same, unless this is the version that the view has pinned last. */
void             view_pin_newest(struct catalog_view *v, struct object *o);
/* Sort descriptors by OID, and pin them. */
void             view_sort_and_pin(struct catalog_view *v, struct object **list, size_t count);
/* Whether listings include the descriptor. Tools treat every schema that PostgreSQL lacks as a user
 * schema, so linera_catalog and its views are listed only while it is on the search path. */
bool             view_lists(const struct catalog_view *v, const struct object *o);
/* The system relation as the view's dialect has it. One that the dialect lacks is found only by its
 * OID, for stored definitions; otherwise the result is NULL. */
struct object   *virtual_in_dialect(const struct catalog_view *v, struct object *o, bool is_by_oid);
/* All listed descriptors of one kind, pinned and in OID order. `database_oid` 0 means all
 * databases. */
struct object  **view_list(struct catalog_view *v, struct arena *a, enum object_kind kind,
                           uint32_t database_oid, size_t *count);

/* named.c: like view_peek(), for a named object of any kind in the view's database. */
struct object   *view_peek_named(const struct catalog_view *v, uint32_t oid);
/* The schemas to search for a name with that qualifier (NULL: unqualified), in order; an array in
 * `a`. */
status MAY_YIELD view_schemas_to_search(struct catalog_view *v, struct arena *a, const char *schema,
                                        uint32_t **out, size_t *count) MUST_CHECK;

/* uses.c: before a descriptor is put, lock the objects that it uses against DROP. */
status MAY_YIELD view_lock_used_by_table(struct catalog_view *v, const struct table_desc *t)
    MUST_CHECK;
status MAY_YIELD view_lock_used_by_named(struct catalog_view *v, const struct named_desc *n)
    MUST_CHECK;

/* Give the view a version that no cached plan has. */
static inline void view_new_version(struct catalog_view *v)
{
    v->version = ++v->catalog->version_last;
}

/* Whether the lookups of the running statement may have seen different versions of the catalog. */
static inline bool view_is_mixed(const struct catalog_view *v)
{
    return v->validated && v->version_validated != v->catalog->version;
}

/* descriptor_locks.c: lock a relation and find the version to use. *out is NULL if it has been
 * dropped. */
status MAY_YIELD view_lock(struct catalog_view *v, uint32_t oid, enum table_lock_mode lock_mode,
                           struct object **out) MUST_CHECK;
/* The same, for a caller that `writes` rows of the relation or of its partitions. */
status MAY_YIELD view_lock_version(struct catalog_view *v, uint32_t oid,
                                   enum table_lock_mode lock_mode, bool writes, struct object **out)
    MUST_CHECK;
/* Whether the version of the table that the transaction has locked is the latest. */
bool             view_holds_current(const struct catalog_view *v, uint32_t oid);
/* Call after the cache may have changed. SERIALIZATION: the cache shows a change that a table lock
 * should have blocked, so that lock was lost. Without this check the statement would fail with a
 * misleading error. */
status MAY_YIELD view_confirm_locks(struct catalog_view *v) MUST_CHECK;
/* Call before a table is put: performs the transition to or from LOCALITY GLOBAL. */
status MAY_YIELD view_follow_locality(struct catalog_view *v, const struct table_desc *t)
    MUST_CHECK;
/* The 40001 of a transaction whose version of `t` is outdated. */
status catalog_concurrent_change(const struct table_desc *t) MUST_CHECK;
/* Call when the transaction releases the locks that it has acquired since the savepoint. */
void   view_undo_locks(struct catalog_view *v, txn_savepoint_id savepoint);

/* hot_keys.c: start and stop receiving the reports of other nodes. */
void           hot_keys_listen(struct catalog *c);
void MAY_YIELD hot_keys_close(struct catalog *c);

/* change.c: register the view's hooks for the end of its transaction and for savepoint
 * rollbacks. */
status view_hook(struct catalog_view *v) MUST_CHECK;
/* Set the timestamps of a version that was committed at or before `ts`, and of its indexes.
 * `before` is the last version that this node knew, or NULL. */
void   catalog_date(struct catalog *c, struct object *o, const struct object *before, hlc_ts ts);

/* lease.c: make sure that the cache has everything that was committed before the call. Under a
 * lease this only reads the clock. TIMED_OUT: the deadline (0: none) has passed. */
status MAY_YIELD catalog_validate_until(struct catalog *c, uint64_t deadline_us) MUST_CHECK;
static inline status MAY_YIELD catalog_validate(struct catalog *c)
{
    return catalog_validate_until(c, 0);
}
void MAY_YIELD lease_close(struct catalog *c);
/* Give up the lease: from now on the cache may be stale. */
void           lease_forget(struct catalog *c);

/* refresh.c: bring the cache up to date by reading the head. */
status MAY_YIELD catalog_refresh(struct catalog *c) MUST_CHECK;

/* churn.c: start and stop replacing descriptors during yields, if that test mode is on. */
void catalog_churn_start(struct catalog *c);
void catalog_churn_stop(struct catalog *c);

/* Install a committed version, or remove the descriptor if `o` is NULL. Takes ownership of the
 * reference. */
void  catalog_install(struct catalog *c, enum object_kind kind, uint32_t oid, struct object *o);
/* Append the catalog's keys under /system. */
void  catalog_key_descriptor(struct buf *b, enum object_kind kind, uint32_t oid);
/* Parse a descriptor key. False for any other key. */
bool  catalog_key_is_descriptor(slice key, enum object_kind *kind, uint32_t *oid);
void  catalog_key_all_descriptors(struct buf *b);
void  catalog_key_name(struct buf *b, enum object_kind kind, uint32_t parent, const char *name);
slice catalog_key_head(void);
void  catalog_key_oids(struct buf *b);
void  catalog_key_sequence(struct buf *b, uint64_t storage_id);

/* virtual_tables.c: install the system schemas and tables in an empty cache. */
void virtual_install(struct catalog *c);

/* statistics.c: statistics were replaced or removed, so reset the table's count of changed rows. */
void changes_forget(struct catalog *c, const struct object *before, const struct object *after);
/* The view has taken statistics, which include its own rows so far. */
void changes_note_analyzed(struct catalog_view *v, uint32_t table_oid);
/* When a view closes: add up the changes that catalog_note_changes() has recorded in it. */
void changes_count(struct catalog_view *v);
void changes_free(struct catalog *c);

/* Whether the descriptor is built in rather than stored. */
static inline bool object_is_builtin(const struct object *o)
{
    return o->oid < OID_FIRST_USER &&
           ((o->kind == OBJECT_TABLE) || (o->kind == OBJECT_ROLE && role_is_predefined(o->oid)) ||
            (o->kind == OBJECT_SCHEMA &&
             (o->oid == OID_SCHEMA_PG_CATALOG || o->oid == OID_SCHEMA_INFORMATION ||
              o->oid == OID_SCHEMA_LINERA)));
}

#endif
