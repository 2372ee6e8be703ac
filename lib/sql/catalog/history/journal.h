/* lib/sql/catalog/history/journal.h: a record of each statement that has changed the catalog, kept for the
 * longest window of history (docs/design/19-history.md). It has the role, the time, the command and names,
 * and nothing of the statement's text. The record of a DROP also says what UNDROP must bring back.
 *
 * Records are written with the head, so their positions are in order of commit. They never change. */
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
 * rolls back with them. Changes of temporary objects leave none. `purges`: it ends with the word
 * PURGE, so it cannot be undone, and it names the tables whose statistics it has replaced. */
status MAY_YIELD journal_note(struct sql_context *c, size_t mark, const char *command, bool purges)
    MUST_CHECK;
/* The same for a statement about an object that no longer exists, after catalog_announce_purge(). */
status MAY_YIELD journal_note_name(struct sql_context *c, const char *command, const char *name)
    MUST_CHECK;

struct journal_note {
    journal_record      *record;
    uint32_t             at; /* as in struct change */
    struct journal_note *before;
};

/* Those of the view's transaction, the newest first; NULL: it has none. */
const struct journal_note *journal_own_notes(const struct catalog_view *v);

/* For journal_note(): remove some records that have left the window, at most once a minute unless many
 * are left. It fails only when it is cancelled. */
status MAY_YIELD journal_sweep(struct catalog *c) MUST_CHECK;

/* For change.c: write the notes, after the head; forget those since a savepoint. */
status MAY_YIELD journal_write(struct catalog_view *v) MUST_CHECK;
void             journal_undo(struct catalog_view *v, uint32_t savepoint);

/* ---- reading what is committed, in a transaction of its own ---- */

/* The entry lives until the call returns. NO_DATA ends the scan, which then succeeds. */
typedef status MAY_YIELD journal_fn(void *arg, struct journal_entry e);
/* The records of the window behind the position `after`, the newest first. */
status MAY_YIELD         journal_scan(struct env *env, struct txn_system *txns, uint64_t after,
                                      journal_fn *fn, void *arg) MUST_CHECK;

/* "public.a, public.b and 3 more", in `a`. */
const char *journal_objects(struct arena *a, const journal_record *r);

/* A table, materialized view, schema or database that has been dropped, and has not come back. */
struct dropped {
    const struct journal_entry *entry;
    const journal_dropped      *object;
    uint64_t until_us; /* UNDROP can name it until then, since 1970; 0: it cannot */
};

struct drops {
    struct dropped *items; /* the newest first */
    size_t          count, capacity;
    struct umap     last; /* for drops_find() */
};

/* All is in `a` but the map. The caller calls drops_deinit(), also after an error. */
status MAY_YIELD drops_read(struct catalog_view *v, struct arena *a, struct drops *out) MUST_CHECK;
void             drops_deinit(struct drops *d);
/* The statement that has last removed a descriptor of any kind; NULL: none of the window has. */
const struct journal_entry *drops_find(const struct drops *d, enum object_kind kind, uint32_t oid);

static inline enum object_kind journal_key_kind(uint64_t key)
{
    return (enum object_kind)(key >> 32);
}

/* Lock the record in the view's transaction, and give the timestamp of its commit. NO_DATA: it has
 * left the window. */
status MAY_YIELD journal_lock(struct catalog_view *v, uint64_t position, hlc_ts *committed)
    MUST_CHECK;

#endif
