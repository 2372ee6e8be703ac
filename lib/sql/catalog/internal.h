/* lib/sql/catalog/internal.h: the cache and the views, for sql/catalog, and for sql/sequence and
 * sql/system, which read them.
 *
 * The cache holds the committed version of every descriptor. Commits of this node enter it by their
 * hooks, before their locks are released; those of other nodes by catalog_prove() (head.h).
 *
 * Holds are locks on the descriptors' keys, in the same lock table as rows: waiting, time-outs and
 * deadlock detection between rows and descriptors need nothing of their own. */
#ifndef LINERA_SQL_CATALOG_INTERNAL_H
#define LINERA_SQL_CATALOG_INTERNAL_H

#include "base/assert.h"
#include "base/hmap.h"
#include "env/env.h"
#include "sql/catalog/change.h"
#include "sql/catalog/mentions.h"
#include "sql/catalog/sequence_internal.h"
#include "sql/catalog/builtin/virtual.h"
#include "txn/txn.h"

/* See lease.c. */
struct catalog_lease {
    uint64_t         end_us;   /* the cache is current until then */
    uint64_t         renew_us; /* a statement asks for the next look from then on */
    uint64_t         revocations;
    uint64_t         wanted, begun, ended; /* numbers of looks at the head */
    status           result;               /* of the look that ended last */
    struct env_cond  wake, done;
    struct fiber    *keeper, *enroller;   /* NULL until needed */
    uint64_t         enrol_from_us;       /* the next attempt; UINT64_MAX while one runs */
    bool             ignores_revocations; /* a planted bug */
    /* For the workers. The time is stored behind the version, and loaded before it. */
    _Atomic uint64_t shown_renew_us, shown_version;
};

/* See hot_keys.c. Workers read the home's, and a torn entry costs at most a warning. */
enum { HOT_INDEXES_MAX = 16 };
struct hot_index {
    _Atomic uint64_t storage_id, key_id;
    _Atomic uint64_t until_us; /* a session is to be warned before then */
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
    uint64_t           version_last;      /* the newest number any view or commit has taken */
    uint64_t           version_lasting;   /* of the last change to what is not temporary */
    struct umap        temp_spaces;       /* OID of a schema -> struct temp_space * of this node */
    uint32_t           oid_next, oid_end; /* reserved and not given out yet */
    struct env_mutex   oid_mutex;
    struct umap        changes;   /* OID of a table -> struct changes *, see statistics.c */
    size_t             due_count; /* of those, that want new statistics; at least */
    struct hot_index   hot[HOT_INDEXES_MAX];
    struct umap        counters;      /* counters.c */
    size_t             counters_kept; /* by the last sweep */
    _Atomic uint64_t   hot_until_us;  /* then all of `hot` have expired */
    struct sequences   sequences;
    struct list        views_free; /* closed views, kept for reuse */
    size_t             views_free_count;
    /* Changes of other nodes: head.h. */
    bool               shared;
    uint64_t           head_version; /* that the cache holds */
    hlc_ts             head_since;   /* at or after the commit of that version */
    _Atomic uint64_t
             news; /* descriptors that other nodes and workers have committed; the home's counts */
    uint64_t news_read;
    bool     head_is_complete;
    struct catalog_lease lease;
    uint64_t             noted, refreshed; /* when they differ, all descriptors must be read */
    struct env_mutex     refresh_mutex;
    bool                 churns; /* churn.c */
    struct umap     unpinned; /* object_key() of what views have let go of since the last yield */
    uint64_t        journal_sweep_us; /* journal.c: no sweep before then */
    uint64_t        zone_sweep_us;    /* placement.c: the same */
    /* workers.h */
    struct catalog *home;         /* NULL: this is the home's */
    uint64_t        home_version; /* the cache has all that the home's had at this version */
    _Atomic bool    has_workers;
    struct umap     workers_temp; /* at the home: their temporary schemas, as a set */
    /* Earlier versions: past_internal.h. */
    struct list     snapshots;
    uint64_t        snapshot_count, snapshots_used_until_us;
    /* virtual_install(): its objects; and the descriptors of relations, which workers share. */
    struct arena   *builtins;
    const struct table_desc *builtin_tables;
};

static inline struct catalog *catalog_of_node(struct catalog *c)
{
    return c->home != NULL ? c->home : c;
}

/* One put or removal. */
struct change {
    enum object_kind kind;
    uint32_t         oid;
    struct object   *object;   /* NULL: removed */
    struct change   *before;   /* the change of the same descriptor that this one replaced */
    size_t           position; /* in the view's list */
    txn_savepoint_id at;       /* undone by a rollback to any savepoint before this number */
};

struct catalog_view {
    struct list               link; /* in views_free */
    struct catalog           *catalog;
    struct txn               *txn;
    uint32_t                  database_oid;
    const uint32_t           *role;   /* that looks names up */
    const struct name_guards *guards; /* NULL: it is the bootstrap role */
    struct temp_space        *temp;   /* temporary.h; NULL: there is no session */
    struct arena             *arena;
    const char *const        *path; /* the session's */
    size_t                    path_count;
    bool                      path_names_pg_catalog;
    struct umap               held; /* object_key() of a relation -> struct held *, see hold.c */
    struct umap     pinned;   /* object_key() of anything else -> its pinned struct object * */
    struct umap     overlay;  /* object_key() -> struct change *, the newest */
    struct mentions mentions; /* of those */
    struct change **changes;  /* all that are not undone, in order */
    size_t          change_count, change_capacity;
    /* catalog_forget_versions(): */
    struct change  *undone;        /* linked by `before` */
    size_t          replaced_size; /* of the versions that have been replaced or undone since */
    size_t          freed_size;    /* that the transaction is still charged for */
    struct object **pins;          /* references to give back when the view closes */
    size_t          pin_count, pin_capacity;
    bool            hooked;
    bool            proved;   /* the cache was current at some moment of this statement */
    bool            is_first; /* it makes the descriptors of a new store */
    uint64_t        job;      /* catalog_view_act_for() */
    bool            lets_writers_in;
    bool            has_fresh_zones; /* storage_ids.c */
    uint64_t        head_version;    /* what its commit makes of the catalog's */
    bool            head_is_complete;
    uint64_t        version;        /* 0: it sees what the catalog has */
    uint64_t        version_proved; /* the catalog's, at the statement's first look-up */
    uint64_t version_seen;      /* the catalog's, when catalog_version() last looked at the holds */
    uint64_t version_confirmed; /* the same for view_confirm_holds() */
    struct own_changes  *own_changes; /* statistics.c */
    struct journal_note *notes;       /* journal.h: to be written at the commit, the newest first */
    struct guarded_copy *copy; /* history/purge.h: to be checked at the commit; may be NULL */

    void (*on_news)(void *ctx); /* news.h; NULL: nobody listens */
    void *news_ctx;

    struct catalog_snapshot *past;    /* NULL: it is a view of the present */
    struct catalog_view     *present; /* catalog_view_follow() */

    const struct table_desc *draft; /* draft_name.h; may be NULL */
};

static inline uint64_t object_key(enum object_kind kind, uint32_t oid)
{
    return (uint64_t)kind << 32 | oid;
}

/* The OID that `o` gives the name to: its own or that of one of its indexes; 0: none. */
uint32_t        object_find_name(const struct object *o, uint32_t parent, const char *name);
/* The OID behind a name in the view, 0 when there is none. For relations it may be an index's. */
uint32_t        view_find_name(const struct catalog_view *v, enum object_kind kind, uint32_t parent,
                               const char *name);
/* The newest version the view sees, without a hold; NULL when there is none. A committed one is
 * pinned: any allocation may yield, and another commit may then replace it. */
struct object  *view_peek(const struct catalog_view *v, enum object_kind kind, uint32_t oid);
/* The table that an index belongs to, 0 when there is no such index. */
uint32_t        view_table_of_index(const struct catalog_view *v, uint32_t index_oid);
/* Keep a reference until the view closes. */
void            view_pin(struct catalog_view *v, struct object *o);
/* The same, unless this is the version that the view has pinned last. */
void            view_pin_newest(struct catalog_view *v, struct object *o);
/* Put descriptors in order of OID, and pin them. */
void            view_sort_and_pin(struct catalog_view *v, struct object **list, size_t count);
/* Whether lists show the descriptor. Tools take every schema that PostgreSQL lacks for a user's, so
 * linera_catalog and its views are listed only while the search path leads there. */
bool            view_lists(const struct catalog_view *v, const struct object *o);
/* Every descriptor of a kind that the view lists, in order of OID; `database_oid` 0: of all
 * databases. Pinned. */
struct object **view_list(struct catalog_view *v, struct arena *a, enum object_kind kind,
                          uint32_t database_oid, size_t *count);

/* named.c: as view_peek(), of any kind of named object in the view's database. */
struct object   *view_peek_named(const struct catalog_view *v, uint32_t oid);
/* Where a name with that schema (NULL: none) is looked for, in order; an array in `a`. */
status MAY_YIELD view_schemas_to_search(struct catalog_view *v, struct arena *a, const char *schema,
                                        uint32_t **out, size_t *count) MUST_CHECK;

/* uses.c: before the descriptor is put, keep what it uses from being dropped. */
status MAY_YIELD view_hold_used_by_table(struct catalog_view *v, const struct table_desc *t)
    MUST_CHECK;
status MAY_YIELD view_hold_used_by_named(struct catalog_view *v, const struct named_desc *n)
    MUST_CHECK;

/* Give the view a version that no cached plan has. */
static inline void view_new_version(struct catalog_view *v)
{
    v->version = ++v->catalog->version_last;
}

/* Whether the look-ups of the running statement may have seen different versions of the catalog. */
static inline bool view_is_mixed(const struct catalog_view *v)
{
    return v->proved && v->version_proved != v->catalog->version;
}

/* hold.c: hold a relation and find the version to use; *out is NULL when it is gone. */
status MAY_YIELD view_hold(struct catalog_view *v, uint32_t oid, enum table_hold hold,
                           struct object **out) MUST_CHECK;
/* After the cache may have changed. SERIALIZATION: it shows a change that a hold should have kept
 * out, so the lock is lost. Without this the statement would fail with a misleading error. */
status MAY_YIELD view_confirm_holds(struct catalog_view *v) MUST_CHECK;
/* Before a table is put: take the steps by which it becomes GLOBAL, or ceases to be. */
status MAY_YIELD view_follow_locality(struct catalog_view *v, const struct table_desc *t)
    MUST_CHECK;
/* The 40001 of a transaction whose version of `t` is outdated. */
status catalog_concurrent_change(const struct table_desc *t) MUST_CHECK;
/* The transaction gives back the locks that it has taken since the savepoint. */
void   view_undo_holds(struct catalog_view *v, txn_savepoint_id savepoint);

/* hot_keys.c: begin and stop to hear the reports of other nodes. */
void           hot_keys_listen(struct catalog *c);
void MAY_YIELD hot_keys_close(struct catalog *c);

/* change.c: have the view hear of its transaction's end, and of rollbacks to savepoints. */
status view_hook(struct catalog_view *v) MUST_CHECK;
/* Date a version that was committed at or before `ts`, and its indexes. `before` is the last version
 * that this node knew; NULL: none. */
void   catalog_date(struct catalog *c, struct object *o, const struct object *before, hlc_ts ts);

/* lease.c: have the cache hold all that was committed before the call. Under a lease this only
 * reads the clock. TIMED_OUT: the deadline (0: none) has passed. */
status MAY_YIELD catalog_prove_until(struct catalog *c, uint64_t deadline_us) MUST_CHECK;
static inline status MAY_YIELD catalog_prove(struct catalog *c)
{
    return catalog_prove_until(c, 0);
}
void MAY_YIELD lease_close(struct catalog *c);
/* The cache may be behind from now on. */
void           lease_forget(struct catalog *c);

/* refresh.c: the same by reading the head. */
status MAY_YIELD   catalog_refresh(struct catalog *c) MUST_CHECK;
/* Whether nodes that do not write the head may change descriptors: an upgrade is under way. */
static inline bool catalog_may_have_older_nodes(const struct catalog *c)
{
    return c->shared && !c->head_is_complete;
}
/* If so, read all descriptors. */
status MAY_YIELD catalog_follow_older_nodes(struct catalog *c) MUST_CHECK;

/* churn.c: begin and end to replace descriptors during yields, if that test mode is on. */
void catalog_churn_start(struct catalog *c);
void catalog_churn_stop(struct catalog *c);

/* Install a committed version, or remove it when `o` is NULL. Takes over the reference. */
void  catalog_install(struct catalog *c, enum object_kind kind, uint32_t oid, struct object *o);
/* The keys of keys under /system, appended. */
void  catalog_key_descriptor(struct buf *b, enum object_kind kind, uint32_t oid);
/* The reverse: false when it is another key. */
bool  catalog_key_is_descriptor(slice key, enum object_kind *kind, uint32_t *oid);
void  catalog_key_all_descriptors(struct buf *b);
void  catalog_key_name(struct buf *b, enum object_kind kind, uint32_t parent, const char *name);
slice catalog_key_head(void);
void  catalog_key_oids(struct buf *b);
void  catalog_key_sequence(struct buf *b, uint64_t storage_id);

/* virtual_tables.c: objects of the system schemas and tables, put into an empty cache. */
void virtual_install(struct catalog *c);

/* statistics.c: statistics have come or gone, and with them the count of changes since. */
void changes_forget(struct catalog *c, const struct object *before, const struct object *after);
/* Count what catalog_note_changes() has told a view that closes. */
void changes_count(struct catalog_view *v);
void changes_free(struct catalog *c);

/* Whether the descriptor is made by the program, not stored. */
static inline bool object_is_builtin(const struct object *o)
{
    return o->oid < OID_FIRST_USER &&
           ((o->kind == OBJECT_TABLE) || (o->kind == OBJECT_ROLE && role_is_predefined(o->oid)) ||
            (o->kind == OBJECT_SCHEMA &&
             (o->oid == OID_SCHEMA_PG_CATALOG || o->oid == OID_SCHEMA_INFORMATION ||
              o->oid == OID_SCHEMA_LINERA)));
}

#endif
