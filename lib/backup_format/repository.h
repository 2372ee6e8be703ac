/* lib/backup_format/repository.h: lists, verifies and cleans up a backup repository. Forget and
 * prune work as in restic. Only repository_verify() needs a key. Results are allocated in `a`.
 * Errors as in layer.h. */
#ifndef LINERA_BACKUP_FORMAT_REPOSITORY_H
#define LINERA_BACKUP_FORMAT_REPOSITORY_H

#include "backup_format/layer.h"

/* A sequence of archive segments without a gap. */
struct archive_run {
    uint64_t id; /* of its last segment; selects a timeline in a restore_point_request */
    uint64_t cluster;
    hlc_ts   from, to;
    hlc_ts   restorable_from; /* the time of its oldest backup; 0: it has none */
    uint64_t segment_count, stored_size;
};

struct repository_fault {
    const char *object, *message;
};

struct repository_contents {
    struct layer_header     *backups; /* oldest first */
    size_t                   backup_count;
    struct archive_run      *runs;
    size_t                   run_count;
    struct repository_fault *faults; /* unreadable manifests, missing parents */
    size_t                   fault_count;
};

status MAY_YIELD repository_list(struct env *env, struct objstore *store, struct arena *a,
                                 struct repository_contents *out) MUST_CHECK;
/* The header of one backup. UNDEFINED_OBJECT. */
status MAY_YIELD repository_find(struct env *env, struct objstore *store, uint64_t id,
                                 struct arena *a, struct layer_header *out) MUST_CHECK;

/* Check that the backup and its ancestors have their manifests, and as many files as the manifests
 * record. Reads no data file. UNDEFINED_OBJECT, UNDEFINED_FILE, CORRUPT. */
status MAY_YIELD repository_check_chain(struct env *env, struct objstore *store, uint64_t id)
    MUST_CHECK;

struct repository_report {
    uint64_t                 layers, files, stored_size;
    struct repository_fault *faults;
    size_t                   fault_count;
};

/* Read every byte of the backup and its ancestors; with id 0, of all layers. Damage and a wrong or
 * missing `secret` are reported as faults in *out, not as errors. UNDEFINED_OBJECT: there is no
 * such backup. */
status MAY_YIELD repository_verify(struct env *env, struct objstore *store, uint64_t id,
                                   const struct backup_secret *secret, struct arena *a,
                                   struct repository_report *out) MUST_CHECK;

/* A retention policy like restic's, applied for each cluster and scope, in UTC. The newest backup
 * is always kept. */
struct retention {
    uint32_t last, hourly, daily, weekly, monthly, yearly;
    uint64_t within_us;
};

struct forget_request {
    const uint64_t  *ids; /* DEPENDENT_OBJECTS if another backup needs one. None: apply `keep` */
    size_t           id_count;
    struct retention keep;
    /* If not NULL, `keep` applies only to backups with the same cluster and scope. */
    const struct layer_header *only_like;
    bool                       is_dry_run;
};

struct forget_decision {
    struct layer_header backup;
    bool                is_kept;
    const char         *reason; /* "daily", "needed by 1f03..." */
};

/* Remove manifests, children first. An id may also name a damaged or unfinished backup. Any other
 * unreadable manifest makes the call fail. Needs OBJSTORE_RETENTION. */
status MAY_YIELD repository_forget(struct env *env, struct objstore *store,
                                   const struct forget_request *request, struct arena *a,
                                   struct forget_decision **out, size_t *count) MUST_CHECK;

struct prune_result {
    uint64_t objects, size;
};

/* Remove the files of forgotten and abandoned layers, and the archive segments that no backup can
 * use. Removes nothing if a backup's manifest is unreadable. Needs OBJSTORE_RETENTION. */
status MAY_YIELD repository_prune(struct env *env, struct objstore *store, bool is_dry_run,
                                  struct prune_result *out) MUST_CHECK;
/* The same after repository_forget() has returned these decisions. It normally lists only the
 * archive segments that it removes. The archive of a cluster without any backup stays until it
 * begins before the oldest backup of another cluster. */
status MAY_YIELD repository_prune_forgotten(struct env *env, struct objstore *store,
                                            const struct forget_decision *decisions, size_t count,
                                            struct prune_result *out) MUST_CHECK;

#endif
