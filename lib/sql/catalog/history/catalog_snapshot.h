/* lib/sql/catalog/history/catalog_snapshot.h: catalog snapshots: historical versions of the whole
 * catalog. Internal to lib/sql/catalog.
 *
 * A snapshot is stored as a set of differences from the cache (copy-on-write). When the cache
 * replaces a descriptor, it passes the old version to every snapshot that has no version of its
 * own. So the contents of a snapshot never change, and a snapshot of the current version costs
 * nothing.
 *
 * Invariant: a read of the head at any timestamp from `from` to `until` returns `head_version`, and
 * always will. Both bounds come from such reads, and later commits cannot get a lower timestamp.
 * agrees_with_commits in tests/unit/sql/catalog/test_historical_view.c checks the resulting
 * views. */
#ifndef LINERA_SQL_CATALOG_HISTORY_CATALOG_SNAPSHOT_H
#define LINERA_SQL_CATALOG_HISTORY_CATALOG_SNAPSHOT_H

#include "sql/catalog/internal.h"
#include "sql/catalog/history/historical_view.h"

struct catalog_snapshot {
    struct list     link;       /* in catalog.snapshots, most recently used first */
    size_t          references; /* of views */
    bool            is_usable;  /* false while loading, or if it must not be reused */
    bool            is_private; /* catalog_view_replay() changes it */
    uint64_t        number;     /* for catalog_version() */
    uint64_t        head_version;
    hlc_ts          from, until;
    struct umap     objects;  /* object_key() -> struct object *; NULL: it did not exist */
    struct mentions mentions; /* of those */
};

/* Attach the snapshot for the transaction's timestamp to the view, and detach it. */
status MAY_YIELD snapshot_attach(struct catalog_view *v) MUST_CHECK;
void             snapshot_detach(struct catalog_view *v);
/* catalog_version() of such a view. */
uint64_t         snapshot_version(const struct catalog_view *v);

/* object_decode() for a historical version. */
status snapshot_decode(struct catalog *c, slice bytes, struct object **out) MUST_CHECK;

/* Call before the cache replaces `before`, which may be NULL. */
void snapshots_keep(struct catalog *c, uint64_t key, struct object *before);
/* Record that a read of the head at `ts` returned the cache's version. */
void snapshots_note_current(struct catalog *c, hlc_ts ts);
/* Call when head versions no longer identify the same states, or when the catalog closes. */
void snapshots_forget(struct catalog *c);
/* Whether a lease check should also read the head, so that recent historical reads need no RPC. */
bool snapshots_are_in_use(const struct catalog *c);

#endif
