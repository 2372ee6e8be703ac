/* lib/backup/capture.h: the writing side of backups, for lib/backup only.
 *
 * capture_backup.c    the job of a backup
 * capture_archive.c   the job of the archive
 * capture_step.c      what the steps of both have in common
 * capture_link.c      one link: its pieces on all nodes, and its manifest
 * capture_plan.c      which spans a link has, by the catalog
 * capture_piece.c     one piece of the tables
 * capture_catalog.c   descriptors and the positions of sequences
 * capture_extras.c    settings, tokens, ended jobs
 * capture_places.c    what the cluster remembers of each URL, and the metrics */
#ifndef LINERA_BACKUP_CAPTURE_H
#define LINERA_BACKUP_CAPTURE_H

#include "backup/backup_internal.h"
#include "backup/capture.pb-c.h"
#include "base/hmap.h"
#include "base/log.h"
#include "range/pb.h"
#include "range/span.h"
#include "repository/writer.h"
#include "rpc/message.h"
#include "rpc/rpc.h"

typedef Linera__Capture__Chain      chain_record;
typedef Linera__Capture__Checkpoint checkpoint_record;
typedef Linera__Capture__Header     header_record;
typedef Linera__Capture__Life       span_life;
typedef Linera__Capture__Link       link_record;
typedef Linera__Capture__Order      piece_order;
typedef Linera__Capture__Piece      piece_result;
typedef Linera__Capture__Place      place_record;

/* Second bytes of system keys. */
enum {
    SYSTEM_DESCRIPTORS = 0x10,
    SYSTEM_POSITIONS = 0x13,
    SYSTEM_PLACES = 0x50,   /* <url> 00 <database> <table>: Place */
    SYSTEM_RECEIPTS = 0x51, /* <job> <number>: Receipts */
};

#define CAPTURE_SECOND_US UINT64_C(1000000)
/* A job that is paused or stalled keeps its history for so long; then only the window does. */
#define CAPTURE_PIN_US (3600 * CAPTURE_SECOND_US)

#define CAPTURE_METRICS(X)                                                                         \
    X(COUNTER, bytes, "linera_backup_bytes_total",                                                 \
      "Bytes of keys and values that this node has written to backups and archives.")              \
    X(COUNTER, pieces, "linera_backup_pieces_total", "Pieces that this node has written.")         \
    X(COUNTER, failures, "linera_backup_failures_total", "Backups that have failed on this node.") \
    X(COUNTER, stalls, "linera_backup_stalls_total",                                               \
      "Steps of backups and archives that have failed, and are tried again.")                      \
    X(COUNTER, gaps, "linera_backup_archive_gaps_total", "Gaps that archives have got here.")      \
    X(GAUGE, age_us, "linera_backup_age_us", "Age of the cluster's newest backup; 0: none.")       \
    X(GAUGE, lag_us, "linera_backup_archive_lag_us",                                               \
      "Age of the newest time that the slowest archive can restore; 0: no archive.")

struct capture_metrics {
    CAPTURE_METRICS(METRIC_FIELD)
};

struct capture {
    struct umap            runs;        /* job id -> struct run * */
    uint64_t               rate_due_us; /* when the bytes read so far are paid for */
    struct capture_metrics metrics;
    struct fiber          *gauger;
    bool                   has_archive; /* at the last places_read() */
    /* flush.c */
    struct fiber          *pauser; /* NULL until a node requests a pause */
    struct env_cond        pause_requested;
    bool is_archive_complete; /* as of the last pause, and no quorum has formed since */
};

/* ---- capture_plan.c ---- */

/* The spans of the tables in a link. Zeroes: none is made. */
struct plan {
    struct arena *arena;
    uint64_t      link_id;
    span_life   **lives; /* in order; one for each span */
    size_t        count;
    struct umap   sequences;        /* storage id -> its increment, an int64_t * */
    struct umap   family;           /* a set of OIDs: the table of the scope, and all below it */
    bool          has_lost_history; /* of the catalog, so an increment has images of all spans */
    /* The names of the scope. */
    const char   *database, *table;
    /* A segment's: no span has entered or left up to this time, so the next one has the same lives. */
    hlc_ts        steady_to;
};

/* Make the plan of the link, unless *p is it. Lowers h->to of a segment in which a span would live
 * twice. UNDEFINED_DATABASE, UNDEFINED_TABLE: the scope is missing. */
status MAY_YIELD plan_make(struct backups *b, header_record *h, struct plan *p) MUST_CHECK;
void             plan_deinit(struct plan *p);
/* WRONG_STATE: at `ts` the database (0: any) has PLACEMENT RESTRICTED, and the job was not allowed to
 * take such rows. A node cannot know where a URL keeps its data. */
status MAY_YIELD plan_check_restricted(struct backups *b, const checkpoint_record *c,
                                       uint32_t database_oid, hlc_ts ts) MUST_CHECK;
/* The same for the link under way: at its end, and for a segment at any time within it. */
status MAY_YIELD plan_check_link(struct backups *b, const checkpoint_record *c) MUST_CHECK;
/* The position of the first life that ends above `key`. */
size_t           lives_find(span_life *const *lives, size_t count, slice key);

/* The keys 04 <subspace> ..., in `a`. */
struct kv_span capture_system_span(struct arena *a, uint8_t subspace);

/* A transaction that reads at `ts`. */
status capture_read_at(struct backups *b, hlc_ts ts, struct txn **out) MUST_CHECK;

/* The slices live until the call returns. NO_DATA ends the scan, which then succeeds. */
typedef status MAY_YIELD capture_pair_fn(void *arg, slice key, slice value);
status MAY_YIELD capture_scan(struct txn *t, struct kv_span span, capture_pair_fn *fn, void *arg)
    MUST_CHECK;

/* A store no longer has the versions that a read has asked for. */
static inline bool is_lost_history(status st)
{
    return status_code(st) == ST_INVALID_PARAMETER_VALUE;
}

/* ---- capture_piece.c ---- */

/* Adds to the piece when all of the order's tables are in it. */
typedef status MAY_YIELD piece_tail_fn(void *arg, struct piece_writer *w, bool *has_added);

/* Write the beginning of the order, or all of it. `tail` may be NULL. *out is in `a`. */
status MAY_YIELD piece_write(struct backups *b, struct objstore *store, const piece_order *order,
                             piece_tail_fn *tail, void *tail_arg, struct arena *a,
                             piece_result **out) MUST_CHECK;
/* The handler of RPC_BACKUP. UNDEFINED_FILE: this node sees another directory. */
rpc_call_fn      piece_serve;
/* UNDEFINED_FILE: the store is a directory, and lacks the marker. */
status MAY_YIELD capture_check_marker(struct objstore *store, uint64_t marker) MUST_CHECK;
/* CORRUPT: the bytes have not the size. */
status           capture_take_key(ProtobufCBinaryData bytes, void *key, size_t size) MUST_CHECK;

/* ---- capture_catalog.c, capture_extras.c ---- */

/* Call it after all tables of the link have been read. */
status MAY_YIELD capture_add_catalog(struct backups *b, const char *url, const header_record *h,
                                     const struct plan *plan, struct piece_writer *w,
                                     bool *has_added) MUST_CHECK;

/* The packed Extras of now, in `a`. *hash (may be NULL) is that of the last ones; if nothing has
 * changed since, *out is empty. */
status MAY_YIELD capture_extras(struct backups *b, bool is_cluster, uint64_t *hash, struct arena *a,
                                slice *out) MUST_CHECK;

/* ---- capture_places.c; results are in `a` ---- */

/* An empty record if there is none. `scope` NULL: the cluster. */
status MAY_YIELD place_read(struct backups *b, const char *url, const header_record *scope,
                            struct arena *a, place_record **out) MUST_CHECK;
status MAY_YIELD place_lock(struct txn *t, const char *url, const header_record *scope,
                            struct arena *a, place_record **out) MUST_CHECK;
status MAY_YIELD place_write(struct txn *t, const header_record *scope, const place_record *p,
                             struct arena *a) MUST_CHECK;
status MAY_YIELD places_read_all(struct txn *t, struct arena *a, place_record ***out, size_t *count)
    MUST_CHECK;
/* The same in a transaction of its own. An error leaves *out and *count alone. */
status MAY_YIELD places_read(struct backups *b, struct arena *a, place_record ***out, size_t *count)
    MUST_CHECK;
/* Whether the place's last backup has that key, and the repository has all that it needs. */
status MAY_YIELD place_has_backup(struct backups *b, const place_record *p, struct objstore *store,
                                  ProtobufCBinaryData key, bool *out) MUST_CHECK;

/* Take p->last out of the stored record, in a transaction of its own. */
status MAY_YIELD place_drop_last(struct backups *b, const place_record *p, struct arena *a)
    MUST_CHECK;

/* The repository answers, and lacks a backup or a part of it. */
static inline bool is_lost_backup(status st)
{
    return status_code(st) == ST_UNDEFINED_OBJECT || status_code(st) == ST_UNDEFINED_FILE ||
           status_code(st) == ST_CORRUPT;
}

/* A fiber that keeps the gauges up to date. */
env_fn places_gauge;

/* Borrows the names. */
struct link_header header_of(const struct backups *b, const header_record *h);

/* ---- capture_step.c ---- */

/* What this node keeps of a job between its steps. */
struct run {
    struct objstore *store; /* NULL: not open yet */
    struct plan      plan;
    struct umap      shunned; /* a set of nodes whose piece has failed */
    uint64_t         shunned_until_us;
    uint64_t
         fresh_link; /* whose pieces this node has completed, and whose manifest it has not tried */
    bool is_stalled; /* and that has been reported */
};

struct step {
    struct backups    *b;
    struct job_step   *s;
    struct txn        *t; /* has the lock of the job; READ COMMITTED */
    struct arena      *a;
    struct run        *run;
    checkpoint_record *c;
};

typedef status MAY_YIELD step_fn(struct step *k);

/* Run `fn` in a step, and commit its checkpoint. The last step removes the job's pins. */
status MAY_YIELD step_run(struct backups *b, struct job_step *s, step_fn *fn) MUST_CHECK;
/* Open run->store. NO_DATA: this node cannot use the place, and has given the job back to its home.
 * CONNECTION_FAILURE also while the home is away. */
status MAY_YIELD step_reach_place(struct step *k) MUST_CHECK;
/* Record that the work has failed and will be tried again. */
void             step_note_stall(struct step *k, status why);
void             step_note_progress(struct step *k);

/* The checks that both kinds begin with. On success *store belongs to the caller. */
status MAY_YIELD capture_check_request(struct backups *b, const char *url,
                                       const struct link_public_key *key, struct objstore **store)
    MUST_CHECK;
checkpoint_record *checkpoint_new(struct backups *b, struct arena *a, const char *url,
                                  ProtobufCBinaryData key);
/* Make this node the home of the job. */
status MAY_YIELD checkpoint_settle(struct backups *b, checkpoint_record *c, struct objstore *store,
                                   uint64_t marker) MUST_CHECK;
uint64_t         capture_new_id(struct backups *b);
/* A time above all commits that have been acknowledged. */
status MAY_YIELD capture_now(struct backups *b, hlc_ts *out) MUST_CHECK;

enum capture_pin { PIN_OF_JOB, PIN_OF_PARENT };
const char *capture_pin_name(struct arena *a, uint64_t job_id, enum capture_pin which);

struct capture_pin_request {
    const char        *holder;
    hlc_ts             ts;
    uint64_t           until_us;
    const struct plan *only; /* NULL: all tables */
};
/* A time that is gone is no error, since the reads will tell. *is_kept may be NULL. */
status MAY_YIELD capture_pin(struct backups *b, const struct capture_pin_request *r, bool *is_kept)
    MUST_CHECK;

status MAY_YIELD capture_unpin(struct backups *b, struct arena *a, uint64_t job_id, bool has_parent)
    MUST_CHECK;

/* ---- capture_link.c ---- */

/* With a new id and a new data key, in `a`. */
status link_new(struct backups *b, struct arena *a, ProtobufCBinaryData key, link_record **out)
    MUST_CHECK;
static inline bool link_has_all_pieces(const link_record *l)
{
    return l->stage == LINERA__CAPTURE__LINK__STAGE__MANIFEST;
}
/* Write pieces for a second or two. The checkpoint has what was done, also after an error. */
status MAY_YIELD link_advance(struct step *k) MUST_CHECK;
/* Write the manifest, and complete the header. The pieces must have committed in an earlier step. */
status MAY_YIELD link_complete(struct step *k, slice extras) MUST_CHECK;
/* Take the link out of the job. */
status MAY_YIELD link_forget(struct step *k) MUST_CHECK;
/* The same for a link that will never be complete. `has_place`: step_reach_place() has succeeded. */
status MAY_YIELD link_give_up(struct step *k, bool has_place) MUST_CHECK;
/* Whether some node that answers cannot write to the job's directory. */
bool MAY_YIELD   link_has_strangers(struct step *k);

/* ---- capture_backup.c ---- */

/* Write the job of a full backup of the cluster at `ts`, to the place of the archive `c`. The caller
 * has locked `place`, and writes it. */
status MAY_YIELD backup_begin_base(struct backups *b, struct txn *t, struct arena *a,
                                   const checkpoint_record *c, hlc_ts ts, place_record *place,
                                   job_record **out) MUST_CHECK;

#endif
