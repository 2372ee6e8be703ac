/* lib/backup_format/survey.h: an inventory of a repository's layers, with their parent relations.
 * It reads only the headers of backups and the names of archive segments, so nothing here is
 * authenticated. Private to this folder. */
#ifndef LINERA_BACKUP_FORMAT_SURVEY_H
#define LINERA_BACKUP_FORMAT_SURVEY_H

#include "base/hmap.h"
#include "backup_format/manifest.h"

struct backup {
    struct layer_header header;   /* only the id, if it is unreadable */
    status              problem;  /* why it is unreadable */
    struct backup      *parent;   /* NULL: it has none, or that is unreadable */
    bool                is_whole; /* the manifests of its whole chain are readable */
};

struct segment {
    struct segment_name name;
    uint64_t            manifest_size;
    struct segment     *parent; /* NULL: it has none, or that is missing */
    struct segment     *root;   /* its oldest ancestor */
    bool                is_continued;
    /* It has no child, but has a sibling: a leftover of a job step that was retried. */
    bool                is_stub;
    bool                is_tip; /* ends a run: it has no child, and is the last of its stubs */
};

struct survey {
    struct env      *env;
    struct objstore *store;
    struct arena    *arena;
    struct backup   *backups; /* the readable ones, oldest first; then the others */
    size_t           backup_count, damaged_count, backup_capacity;
    struct umap      backups_by_id;
    struct segment  *segments; /* by `to`, so a parent comes before its children */
    size_t           segment_count, segment_capacity;
};

void survey_init(struct survey *s, struct env *env, struct objstore *store);
void survey_scoped_end(struct survey *s);

status MAY_YIELD survey_backups(struct survey *s) MUST_CHECK;
/* The segments that end in [from, to]. They replace those of an earlier call. */
status MAY_YIELD survey_segments(struct survey *s, hlc_ts from, hlc_ts to) MUST_CHECK;

/* NULL: not found. The result may be a damaged backup. */
struct backup       *survey_backup(const struct survey *s, uint64_t id);
struct segment      *survey_segment(const struct survey *s, hlc_ts to, uint64_t id);
/* The newest complete backup of a whole cluster at or before `time`; NULL: none. */
const struct backup *survey_backup_before(const struct survey *s, hlc_ts time);
/* The error of the first damaged manifest, or OK. */
status               survey_check_readable(const struct survey *s) MUST_CHECK;
/* Why the backup's chain is incomplete, or OK. */
status               survey_check_whole(const struct survey *s, const struct backup *b) MUST_CHECK;
/* Whether the segments of `root`'s run can roll the backup forward. */
bool                 survey_is_base(const struct backup *b, const struct segment *root);
/* The backup at whose exact timestamp a first segment begins; NULL: none. */
const struct backup *survey_first_base(const struct survey *s, const struct segment *root);

struct archive_run;
status MAY_YIELD survey_runs(const struct survey *s, struct arena *a, struct archive_run **runs,
                             size_t *count) MUST_CHECK;

static inline bool scope_is_cluster(const struct backup_scope *scope)
{
    return scope->database_oid == 0 && scope->table_oid == 0;
}

/* For messages; in the survey's arena. */
const char *survey_time(const struct survey *s, hlc_ts ts);
status      survey_no_such_backup(struct objstore *store, uint64_t id) MUST_CHECK;
status      survey_missing_segment(const struct survey *s, hlc_ts to, uint64_t id) MUST_CHECK;
/* Copies the names into `a`. */
struct layer_header survey_copy_header(struct arena *a, const struct layer_header *h);

#endif
