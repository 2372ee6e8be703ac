/* lib/backup/capture.h: the writing side of backups, which captures the cluster's data in backup
 * layers (backup_format/layer.h). Private to lib/backup.
 *
 * - capture_backup.c: the backup job
 * - capture_archive.c: the archive job
 * - capture_step.c: what the steps of both jobs share
 * - capture_layer.c: one layer: its data segments on all nodes, and its manifest
 * - capture_plan.c: which spans a layer contains, according to the catalog
 * - capture_data.c: one data segment of table data
 * - capture_catalog.c: descriptors and the positions of sequences
 * - capture_extras.c: settings, tokens, ended jobs
 * - capture_locations.c: the cluster's record of each backup location, and the metrics */
#ifndef LINERA_BACKUP_CAPTURE_H
#define LINERA_BACKUP_CAPTURE_H

#include "backup/backup_internal.h"
#include "backup/capture.pb-c.h"
#include "base/hmap.h"
#include "base/log.h"
#include "cluster/loss.h"
#include "kv/feed.h"
#include "range/pb.h"
#include "range/span.h"
#include "backup_format/writer.h"
#include "rpc/message.h"
#include "rpc/rpc.h"

typedef Linera__Capture__Chain       chain_record;
typedef Linera__Capture__Checkpoint  checkpoint_record;
typedef Linera__Capture__Header      header_record;
typedef Linera__Capture__Lifetime    span_lifetime;
typedef Linera__Capture__Layer       layer_record;
typedef Linera__Capture__Order       data_segment_order;
typedef Linera__Capture__DataSegment data_segment_result;
typedef Linera__Capture__Location    location_record;

/* Subspaces of /system: the second byte of the key. */
enum {
    SYSTEM_DESCRIPTORS = 0x10,
    SYSTEM_POSITIONS = 0x13,
    SYSTEM_LOCATIONS = 0x50, /* <url> 00 <database> <table>: Location */
    SYSTEM_RECEIPTS = 0x51,  /* <job> <number>: Receipts */
};

#define CAPTURE_SECOND_US UINT64_C(1000000)
/* A paused or stalled job pins its history for this long. After that, only the retention window
 * protects it. */
#define CAPTURE_PIN_US (3600 * CAPTURE_SECOND_US)

#define CAPTURE_METRICS(X)                                                                         \
    X(COUNTER, bytes, "linera_backup_bytes_total",                                                 \
      "Bytes of keys and values that this node has written to backups and archives.")              \
    X(COUNTER, data_segments, "linera_backup_pieces_total",                                        \
      "Data segments that this node has written.")                                                 \
    X(COUNTER, failures, "linera_backup_failures_total", "Backups that have failed on this node.") \
    X(COUNTER, stalls, "linera_backup_stalls_total",                                               \
      "Steps of backups and archives that have failed, and are retried.")                          \
    X(COUNTER, gaps, "linera_backup_archive_gaps_total", "Archive gaps that began on this node.")  \
    X(GAUGE, age_us, "linera_backup_age_us", "Age of the cluster's newest backup; 0: none.")       \
    X(GAUGE, lag_us, "linera_backup_archive_lag_us",                                               \
      "Age of the newest time that the slowest archive can restore; 0: no archive.")

struct capture_metrics {
    CAPTURE_METRICS(METRIC_FIELD)
};

struct capture {
    struct umap            runs;        /* job id -> struct run * */
    uint64_t               rate_due_us; /* rate limiter: when reading may continue */
    uint64_t               orders;      /* handed to workers */
    struct capture_metrics metrics;
    struct fiber          *gauge_fiber;
    struct kv_watch       *watch;       /* of the locations, for that fiber */
    bool                   has_archive; /* as of the last locations_read() */
    /* flush.c */
    struct fiber          *pauser; /* NULL until a node requests a pause */
    struct env_cond        pause_requested;
    bool is_archive_complete; /* as of the last pause, and no quorum has formed since */
};

/* ---- capture_plan.c ---- */

/* The table spans of a layer. Zeroes: no plan has been made. */
struct plan {
    struct arena   *arena;
    uint64_t        layer_id;
    span_lifetime **lifetimes; /* sorted; one for each span */
    size_t          count;
    struct umap     sequences;        /* storage id -> its increment, an int64_t * */
    struct umap     tree;             /* set of OIDs: the scope's table and its descendants */
    bool            has_lost_history; /* of the catalog, so all spans need images */
    /* The names of the scope. */
    const char     *database, *table;
    /* Archive only: no span has been added or removed up to this time, so the next archive segment
     * has the same lifetimes. */
    hlc_ts          steady_to;
};

/* Make the layer's plan, unless *p already is that plan. Lowers h->to of an archive segment in
 * which a span would have two lifetimes. UNDEFINED_DATABASE, UNDEFINED_TABLE: the scope is
 * missing. */
status MAY_YIELD plan_make(struct backups *b, header_record *h, struct plan *p) MUST_CHECK;
void             plan_deinit(struct plan *p);
/* WRONG_STATE: at `ts` the database (0: any) has PLACEMENT RESTRICTED, and the job may not copy
 * such rows. A node cannot know where a URL stores its data. */
status MAY_YIELD plan_check_restricted(struct backups *b, const checkpoint_record *c,
                                       uint32_t database_oid, hlc_ts ts) MUST_CHECK;
/* The same for the current layer: at its end, and for an archive segment at any time within it. */
status MAY_YIELD plan_check_layer(struct backups *b, const checkpoint_record *c) MUST_CHECK;
/* The position of the first lifetime whose span ends above `key`. */
size_t           lifetimes_find(span_lifetime *const *lifetimes, size_t count, slice key);

/* The keys 04 <subspace> ..., in `a`. */
struct kv_span capture_system_span(struct arena *a, uint8_t subspace);

/* A transaction that reads at `ts`. */
status capture_read_at(struct backups *b, hlc_ts ts, struct txn **out) MUST_CHECK;

/* The slices are valid until the call returns. NO_DATA ends the scan successfully. */
typedef status MAY_YIELD capture_pair_fn(void *arg, slice key, slice value);
status MAY_YIELD capture_scan(struct txn *t, struct kv_span span, capture_pair_fn *fn, void *arg)
    MUST_CHECK;

/* Whether a store has garbage-collected the versions that a read requested. */
static inline bool is_lost_history(status st)
{
    return status_code(st) == ST_INVALID_PARAMETER_VALUE;
}

/* A backup of that time may have commits that `linera-admin recover` has discarded since. */
static inline bool precedes_recovery(const struct backups *b, hlc_ts ts)
{
    return cluster_has_lost_since(b->txns, hlc_wall_us(ts));
}

/* ---- capture_data.c ---- */

/* Called to add more to the data segment, if all tables of the work order fit into it. */
typedef status MAY_YIELD data_segment_tail_fn(void *arg, struct data_segment_writer *w,
                                              bool *has_added);

/* Write one data segment with all of the work order, or with its beginning. Without a `tail`, a
 * worker reads the keys. With a `feed`, polled up to the layer's end, only changed keys are
 * scanned. *out is in `a`. */
status MAY_YIELD data_segment_write(struct backups *b, struct objstore *store,
                                    const data_segment_order *order, const struct kv_feed *feed,
                                    data_segment_tail_fn *tail, void *tail_arg, struct arena *a,
                                    data_segment_result **out) MUST_CHECK;
/* The handler of RPC_BACKUP. UNDEFINED_FILE: this node does not share the job's directory. */
rpc_call_fn      data_segment_serve;
/* UNDEFINED_FILE: the store is a directory, and lacks the marker. */
status MAY_YIELD capture_check_marker(struct objstore *store, uint64_t marker) MUST_CHECK;
/* CORRUPT: `bytes` has the wrong size. */
status           capture_take_key(ProtobufCBinaryData bytes, void *key, size_t size) MUST_CHECK;

/* ---- capture_catalog.c, capture_extras.c ---- */

/* Call it after all tables of the layer have been read. */
status MAY_YIELD capture_add_catalog(struct backups *b, const char *url, const header_record *h,
                                     const struct plan *plan, struct data_segment_writer *w,
                                     bool *has_added) MUST_CHECK;

/* The current Extras, packed in `a`. *hash (may be NULL) is the hash of the previous ones; if
 * nothing has changed, *out is empty. */
status MAY_YIELD capture_extras(struct backups *b, bool is_cluster, uint64_t *hash, struct arena *a,
                                slice *out) MUST_CHECK;

/* ---- capture_locations.c; results are in `a` ---- */

/* Returns an empty record if none is stored. `scope` NULL: the cluster. */
status MAY_YIELD location_read(struct backups *b, const char *url, const header_record *scope,
                               struct arena *a, location_record **out) MUST_CHECK;
status MAY_YIELD location_lock(struct txn *t, const char *url, const header_record *scope,
                               struct arena *a, location_record **out) MUST_CHECK;
status MAY_YIELD location_write(struct txn *t, const header_record *scope, const location_record *p,
                                struct arena *a) MUST_CHECK;
status MAY_YIELD locations_read_all(struct txn *t, struct arena *a, location_record ***out,
                                    size_t *count) MUST_CHECK;
/* The same in its own transaction. An error leaves *out and *count unchanged. */
status MAY_YIELD locations_read(struct backups *b, struct arena *a, location_record ***out,
                                size_t *count) MUST_CHECK;
/* Whether the location's last backup has that key, and its whole chain is in the repository. */
status MAY_YIELD location_has_backup(struct backups *b, const location_record *p,
                                     struct objstore *store, ProtobufCBinaryData key, bool *out)
    MUST_CHECK;

/* Remove p->last from the stored record, in its own transaction. */
status MAY_YIELD location_drop_last(struct backups *b, const location_record *p, struct arena *a)
    MUST_CHECK;

/* Whether the repository is reachable, but lacks a backup or a part of it. */
static inline bool is_lost_backup(status st)
{
    return status_code(st) == ST_UNDEFINED_OBJECT || status_code(st) == ST_UNDEFINED_FILE ||
           status_code(st) == ST_CORRUPT;
}

/* Start the fiber that keeps the gauges up to date, and its watch. */
status locations_start_gauges(struct backups *b) MUST_CHECK;

/* Borrows the names. */
struct layer_header header_of(const struct backups *b, const header_record *h);

/* ---- capture_step.c ---- */

/* This node's in-memory state of a job, kept between steps. */
struct run {
    struct objstore *store; /* NULL: not open yet */
    struct plan      plan;
    struct kv_feed  *feed;         /* of all tables; NULL for a backup */
    struct umap      failed_nodes; /* set of nodes that failed to write a data segment */
    uint64_t         failed_until_us;
    uint64_t         fresh_layer; /* this node finished its data, and has not tried its manifest */
    bool             is_stalled;  /* and that has been reported */
};

struct step {
    struct backups    *b;
    struct job_step   *s;
    struct txn        *t; /* holds the job's lock; READ COMMITTED */
    struct arena      *a;
    struct run        *run;
    checkpoint_record *c;
};

typedef status MAY_YIELD step_fn(struct step *k);

/* Run `fn` in a step, and commit its checkpoint. The last step removes the job's pins. */
status MAY_YIELD step_run(struct backups *b, struct job_step *s, step_fn *fn) MUST_CHECK;
/* Open run->store. NO_DATA: this node cannot use the location, and has returned the job to its
 * origin node. Also returns CONNECTION_FAILURE while the origin node is down. */
status MAY_YIELD step_reach_location(struct step *k) MUST_CHECK;
/* Record that the work has failed and will be retried. */
void             step_note_stall(struct step *k, status why);
void             step_note_progress(struct step *k);

/* Validate a request for a backup or an archive. On success *store belongs to the caller. */
status MAY_YIELD capture_check_request(struct backups *b, const char *url,
                                       const struct backup_public_key *key, struct objstore **store)
    MUST_CHECK;
checkpoint_record *checkpoint_new(struct backups *b, struct arena *a, const char *url,
                                  ProtobufCBinaryData key);
/* Make this node the job's origin node. */
status MAY_YIELD   checkpoint_set_origin(struct backups *b, checkpoint_record *c,
                                         struct objstore *store, uint64_t marker) MUST_CHECK;
uint64_t           capture_new_id(struct backups *b);
/* A timestamp above all acknowledged commits. */
status MAY_YIELD   capture_now(struct backups *b, hlc_ts *out) MUST_CHECK;

enum capture_pin { PIN_OF_JOB, PIN_OF_PARENT };
const char *capture_pin_name(struct arena *a, uint64_t job_id, enum capture_pin which);

struct capture_pin_request {
    const char        *holder;
    hlc_ts             ts;
    uint64_t           until_us;
    const struct plan *only; /* NULL: all tables */
};
/* A timestamp whose history is gone is not an error here: the reads will report it. *is_kept may be
 * NULL. */
status MAY_YIELD capture_pin(struct backups *b, const struct capture_pin_request *r, bool *is_kept)
    MUST_CHECK;

status MAY_YIELD capture_unpin(struct backups *b, struct arena *a, uint64_t job_id, bool has_parent)
    MUST_CHECK;

/* ---- capture_layer.c ---- */

/* With a new id and a new data key, in `a`. */
status layer_new(struct backups *b, struct arena *a, ProtobufCBinaryData key, layer_record **out)
    MUST_CHECK;
static inline bool layer_has_all_data(const layer_record *l)
{
    return l->stage == LINERA__CAPTURE__LAYER__STAGE__MANIFEST;
}
/* Write data segments for a second or two. The checkpoint records the progress, even after an
 * error. */
status MAY_YIELD layer_advance(struct step *k) MUST_CHECK;
/* Write the manifest, and complete the header. An earlier step must have committed all data
 * segments. */
status MAY_YIELD layer_complete(struct step *k, slice extras) MUST_CHECK;
/* Remove the layer from the job's checkpoint. */
status MAY_YIELD layer_forget(struct step *k) MUST_CHECK;
/* The same for a layer that will never be completed. `has_location`: step_reach_location() has
 * succeeded. */
status MAY_YIELD layer_abort(struct step *k, bool has_location) MUST_CHECK;
/* Whether some reachable node cannot write to the job's directory. */
bool MAY_YIELD   layer_has_excluded_nodes(struct step *k);

/* ---- capture_backup.c ---- */

/* Create the job for a full backup of the cluster at `ts`, to the location of the archive `c`. The
 * caller has locked `location`, and writes it afterwards. */
status MAY_YIELD backup_begin_base(struct backups *b, struct txn *t, struct arena *a,
                                   const checkpoint_record *c, hlc_ts ts, location_record *location,
                                   job_record **out) MUST_CHECK;

#endif
