/* lib/storage/lsm/compaction/picker.h: the compaction picker, which chooses the next compaction (a
 * *pick*) from a version alone, without I/O or a clock.
 *
 * Compaction is leveled, with dynamic level targets as in RocksDB (docs/design/03-storage.md). The
 * largest level sets the scale, and each level above gets a tenth of the next, down to
 * `base_size_min`. The first level that has a target or a table is the base level, into which level
 * 0 is compacted. So nine tenths of the data are in one level, and a small store has a single
 * level.
 *
 * A pick guarantees, as tests/unit/storage/test_picker.c checks against a model:
 * 1. Older data never ends up above newer data. In level 0, a remaining table is newer than any
 *    input that it overlaps. In the output level, all overlapping tables are inputs, until the
 *    compaction finds that it can keep some.
 * 2. It shares no input with a running pick, and no output span on the same level. */
#ifndef LINERA_STORAGE_LSM_COMPACTION_PICKER_H
#define LINERA_STORAGE_LSM_COMPACTION_PICKER_H

#include "storage/lsm/entry.h"
#include "storage/lsm/version.h"

/* A zero field selects its default. */
struct picker_options {
    uint64_t table_size;    /* of outputs in small levels; default 32 MiB */
    uint64_t base_size_min; /* minimum target of a level; default 64 MiB */
    /* Level 0 reaches a score of 1 when it is as large as the base level, which is rewritten with
     * it. These fields clamp the resulting number of tables. Default 6 and 10. */
    unsigned level0_least, level0_most;
    unsigned multiplier;       /* size ratio of adjacent levels; default 10 */
    unsigned grandparents_max; /* grandparent tables that an output may overlap; default 10 */
    uint64_t input_size_max;   /* of the inputs from level 0; default 1 GiB */
};

/* Keeps a compaction cursor per level, so that ties are broken round-robin. */
struct picker {
    struct picker_options options;
    struct heap          *heap;
    struct buf            cursors[LSM_LEVELS]; /* key where the last pick of the level ended */
    bool awaits_reviews; /* ignore a table's garbage counts until its history review */
};

void picker_init(struct picker *p, struct heap *heap, const struct picker_options *options);
void picker_deinit(struct picker *p);

/* Returns the target table size for a level of `level_size` bytes: options.table_size, doubled up
 * to twice for a level that would have many tables. */
uint64_t picker_table_size(const struct picker *p, uint64_t level_size);

enum pick_reason {
    PICK_LEVEL0,  /* level 0 has many tables */
    PICK_SIZE,    /* a level is above its target, or above the base level */
    PICK_GARBAGE, /* a table has many entries that no read can see */
    PICK_SMALL,   /* neighbours are far smaller than a table should be */
    PICK_SPAN,    /* a manual compaction of a span */
    PICK_OLD_KEY, /* a table has a data key that was replaced */
};

/* A sorted list of table bounds. The pick pins it, and any thread may read it. */
struct pick_bounds {
    const struct table_meta **tables; /* by least key; disjoint within a level */
    size_t                    count;
};

/* A picked compaction. It holds a reference on its version, which keeps everything it points to
 * alive. */
struct pick {
    struct heap           *heap;
    enum pick_reason       reason;
    unsigned               level, output_level; /* equal: rewritten on the same level */
    struct version        *version;
    struct version_table **inputs; /* of `level`; of level 0 from the newest to the oldest */
    size_t                 input_count;
    struct version_table **below; /* of `output_level`, by key; none when in place */
    size_t                 below_count;
    uint64_t               input_size; /* bytes of all files */
    slice                  start;      /* span of all inputs: least key ... */
    slice                  end;        /* ... and exclusive end, never empty */
    /* A trivial move: an edit moves the tables to output_level without rewriting them. */
    bool                   is_move;
    bool                   makes_groups; /* for all wide rows, not only those that had one */
    /* By level, the tables below output_level that overlap the span. The output shadows them. */
    struct pick_bounds     older[LSM_LEVELS];
    bool                   has_older;
    /* The tables in the level below output_level. They determine where outputs are split
     * (pick_cutter_before()). */
    struct pick_bounds     grandparents;
    uint64_t               grandparents_max_bytes;
    uint64_t               table_size; /* of the outputs */
    uint64_t               cut_size; /* above this size an output ends at a grandparent boundary */
    /* For an erasure, borrowed: the GC thresholds to apply, whatever newer sources hold. NULL: use
     * the engine's thresholds. */
    const struct gc_threshold *erased;
    size_t                     erased_count;
    /* For a trim, borrowed: the range tombstones of newer sources, sorted and disjoint. */
    const struct lsm_clear    *hidden;
    size_t                     hidden_count;
    bool                       may_use_ballast; /* it frees space on a full disk */
};

/* Returns the most urgent compaction, or NULL if none is due. `running` lists the running picks.
 * Advances the compaction cursors. The caller frees the pick with pick_free() once its edit is
 * applied or the compaction is abandoned. */
struct pick *picker_pick(struct picker *p, struct version *v, struct pick *const *running,
                         size_t running_count);

/* Picks a low-priority compaction, for when picker_pick() has none; NULL if there is none either.
 * Candidates are a table that is at least a quarter garbage according to its counters and the
 * thresholds in v's set, a table that could free data below it, and small adjacent tables. Repeated
 * calls terminate, because the engine sets each output's gc_ts to version_set_gc_least() of the
 * pick's span at the start of the merge. */
struct pick *picker_pick_garbage(struct picker *p, struct version *v, struct pick *const *running,
                                 size_t running_count);

/* Picks a rewrite of a table whose number is below `bound`. NULL: none is left, or all are being
 * compacted. */
struct pick *picker_pick_older(struct picker *p, struct version *v, uint64_t bound,
                               struct pick *const *running, size_t running_count);

/* Picks a compaction that moves the table down from `level`, or rewrites it if it is in the last
 * level. In level 0 the pick may contain only older tables that must go first. NULL: a conflicting
 * compaction is running. */
struct pick *picker_pick_table(struct picker *p, struct version *v, unsigned level,
                               struct version_table *t, struct pick *const *running,
                               size_t running_count);

/* Picks a rewrite of the table within its level. In level 0 it assumes that any key may have older
 * versions. NULL: a conflicting compaction is running. */
struct pick *picker_pick_in_place(struct picker *p, struct version *v, struct version_table *t,
                                  struct pick *const *running, size_t running_count);

/* For an idle store: picks the oldest tables of level 0, however few there are. NULL: there are
 * none, or they are being compacted. */
struct pick *picker_pick_level0(struct picker *p, struct version *v, struct pick *const *running,
                                size_t running_count);

/* Returns whether both picks may run concurrently (guarantee 2). The picker returns only such
 * picks. */
bool picks_are_disjoint(const struct pick *a, const struct pick *b);

/* Accepts NULL. */
void pick_free(struct pick *pk);

/* Fills in the complete edit for a trivial move. For any other pick it removes the inputs, and the
 * caller adds the outputs. */
void pick_edit(const struct pick *pk, struct manifest_edit *e);

/* The number of tables of level 0, as far as it concerns reads. Consecutive tables that do not
 * overlap, such as those of one range snapshot, count as one while they are no larger than one. */
size_t   picker_level0_runs(const struct picker *p, const struct version *v);
/* Returns 1000 times the highest compaction score of any level; from 1000 on a compaction is due.
 * Inputs of running picks are included. */
unsigned picker_pressure(const struct picker *p, const struct version *v);
/* Returns the compaction debt, for write stalls and metrics: the bytes above the levels' targets,
 * plus all of level 0 once it has reached its trigger. */
uint64_t picker_debt(const struct picker *p, const struct version *v);
/* Returns the base level, and sets the target size of each level: UINT64_MAX for the last level,
 * and 0 above the base level. */
unsigned picker_targets(const struct picker *p, const struct version *v,
                        uint64_t targets[LSM_LEVELS]);

/* Returns the deepest level at which a new table of [start, end) is above everything that it
 * overlaps, also after the running picks finish. 0 means level 0, provided that no memtable
 * overlaps. Ignores the tables that `edit` (may be NULL) removes. The new table may lie below
 * those whose numbers are in `passable` (may be NULL), because they have nothing in its span. */
unsigned picker_ingest_level(const struct version *v, slice start, slice end,
                             const struct manifest_edit *edit, const struct umap *passable,
                             struct pick *const *running, size_t running_count);

/* ---- queries during the merge, from any thread ---- */

/* The state for queries with non-decreasing keys. Initialize it with zeros. */
struct pick_older_cursor {
    size_t at[LSM_LEVELS];
};

/* Returns whether an older source outside the compaction may hold `key`. If not, CLEARED entries
 * and tombstones below the threshold may be dropped. This is the inverse of LevelDB's
 * IsBaseLevelForKey(). */
bool pick_older_holds(const struct pick *pk, struct pick_older_cursor *c, slice key);
/* The same for a span, in any order. If false, a range tombstone over the span may be dropped. */
bool pick_older_overlaps(const struct pick *pk, slice start, slice end);

/* Splits outputs by their overlap with grandparents. Initialize it with zeros. */
struct pick_cutter {
    size_t   at;
    uint64_t overlapped; /* grandparent bytes that the output overlaps so far */
};

/* Returns whether the output, now `size` bytes, should end before `key`, like LevelDB's
 * ShouldStopBefore(). Keys must strictly increase. An output ends if it would overlap too many
 * grandparent bytes. It also ends at a grandparent boundary once it is large enough, so that its
 * next compaction rewrites one table less, which saves a tenth of all writes. If the result is
 * true, the next output starts at `key`. */
bool pick_cutter_before(const struct pick *pk, struct pick_cutter *c, slice key, uint64_t size);
/* Reports that the output was ended before `key` for another reason. */
void pick_cutter_restart(const struct pick *pk, struct pick_cutter *c, slice key);

#endif
