/* lib/sql/catalog/history/journal.h: the DDL journal: one record for each statement that has
 * changed the catalog (docs/design/19-history.md).
 *
 * Records are kept for the longest retention window. A record has the role, the time, the command
 * and object names, but none of the statement's text. The record of a DROP also has what UNDROP
 * needs. Records are written together with the catalog head, so their positions are in commit
 * order. They are immutable. */
#ifndef LINERA_SQL_CATALOG_JOURNAL_H
#define LINERA_SQL_CATALOG_JOURNAL_H

#include "base/hmap.h"
#include "hlc/hlc.h"
#include "sql/catalog/history/adopt.h"
#include "sql/catalog/history/journal.pb-c.h"

typedef Linera__Journal__Record  journal_record;
typedef Linera__Journal__Dropped journal_dropped;

struct journal_entry {
    uint64_t              position; /* grows, with gaps; never 0 */
    const journal_record *record;
};

/* ---- writing ---- */

/* Record the statement whose changes began at catalog_change_mark() `mark`. The record commits and
 * rolls back with them. Changes to temporary objects are not recorded. `purges` means that the
 * statement ends with PURGE: it cannot be undone, and the record names the tables whose statistics
 * it has replaced. */
status MAY_YIELD journal_note(struct sql_context *c, size_t mark, const char *command, bool purges)
    MUST_CHECK;
/* The same for a statement about an object that no longer exists, after
 * catalog_announce_purge(). */
status MAY_YIELD journal_note_name(struct sql_context *c, const char *command, const char *name)
    MUST_CHECK;

struct journal_note {
    journal_record      *record;
    uint32_t             at; /* as in struct change */
    struct journal_note *before;
};

/* The pending records of the view's transaction, newest first; NULL if there are none. */
const struct journal_note *journal_own_notes(const struct catalog_view *v);

/* For journal_note(): delete some expired records. Runs at most once a minute, unless many remain.
 * Fails only if it is cancelled. */
status MAY_YIELD journal_sweep(struct catalog *c) MUST_CHECK;

/* For change.c: write the pending records after the head; discard those since a savepoint. */
status MAY_YIELD journal_write(struct catalog_view *v) MUST_CHECK;
void             journal_undo(struct catalog_view *v, uint32_t savepoint);

/* ---- reading committed records, in a separate transaction ---- */

/* The entry is valid until the call returns. NO_DATA ends the scan successfully. */
typedef status MAY_YIELD journal_fn(void *arg, struct journal_entry e);
/* Scan the unexpired records after the position `after`, newest first. */
status MAY_YIELD         journal_scan(struct env *env, struct txn_system *txns, uint64_t after,
                                      journal_fn *fn, void *arg) MUST_CHECK;

/* "public.a, public.b and 3 more", in `a`. */
const char *journal_objects(struct arena *a, const journal_record *r);

/* A table, materialized view, schema or database that has been dropped and not undropped. */
struct dropped {
    const struct journal_entry *entry;
    const journal_dropped      *object;
    uint64_t until_us; /* UNDROP is possible until then, since 1970; 0: impossible */
};

struct drops {
    struct dropped *items; /* the newest first */
    size_t          count, capacity;
    struct umap     last;     /* for drops_find() */
    uint64_t       *detached; /* of all records */
    size_t          detached_count, detached_capacity;
};

/* Everything except the map is allocated in `a`. The caller calls drops_deinit(), even after an
 * error. */
status MAY_YIELD drops_read(struct catalog_view *v, struct arena *a, struct drops *out) MUST_CHECK;
void             drops_deinit(struct drops *d);
void             drops_add_detached(struct drops *d, struct arena *a, const journal_record *r);
/* The last statement that removed the descriptor; NULL if there is none in the retention window. */
const struct journal_entry *drops_find(const struct drops *d, enum object_kind kind, uint32_t oid);

static inline enum object_kind journal_key_kind(uint64_t key)
{
    return (enum object_kind)(key >> 32);
}

/* Lock the record in the view's transaction, and return its commit timestamp. NO_DATA: it has
 * expired. */
status MAY_YIELD journal_lock(struct catalog_view *v, uint64_t position, hlc_ts *committed)
    MUST_CHECK;

#endif
