/* lib/repository/survey.h: the links of a repository, and which follows which. It reads the headers
 * of backups and the names of segments, so nothing here is authenticated. For this folder only. */
#ifndef LINERA_REPOSITORY_SURVEY_H
#define LINERA_REPOSITORY_SURVEY_H

#include "base/hmap.h"
#include "repository/manifest.h"

struct backup {
    struct link_header header;   /* only the id, if it cannot be read */
    status             problem;  /* why it cannot be read */
    struct backup     *parent;   /* NULL: it has none, or that cannot be read */
    bool               is_whole; /* the manifests of all that it needs can be read */
};

struct segment {
    struct segment_name name;
    uint64_t            manifest_size;
    struct segment     *parent; /* NULL: it has none, or that is missing */
    struct segment     *root;   /* its oldest ancestor */
    bool                is_continued;
    /* Not continued, and another has the same parent: the trace of a step that was repeated. */
    bool                is_stub;
    bool                is_tip; /* the end of a run: not continued, and the last of its stubs */
};

struct survey {
    struct env      *env;
    struct objstore *store;
    struct arena    *arena;
    struct backup   *backups; /* those that can be read, oldest first; then the others */
    size_t           backup_count, damaged_count, backup_capacity;
    struct umap      backups_by_id;
    struct segment  *segments; /* by `to`, so a parent comes before its children */
    size_t           segment_count, segment_capacity;
};

void survey_init(struct survey *s, struct env *env, struct objstore *store);
void survey_scoped_end(struct survey *s);

status MAY_YIELD survey_backups(struct survey *s) MUST_CHECK;
/* The segments that end in [from, to]. */
status MAY_YIELD survey_segments(struct survey *s, hlc_ts from, hlc_ts to) MUST_CHECK;

/* NULL: there is none. It may be damaged. */
struct backup       *survey_backup(const struct survey *s, uint64_t id);
struct segment      *survey_segment(const struct survey *s, hlc_ts to, uint64_t id);
/* The error of the first damaged manifest, or OK. */
status               survey_check_readable(const struct survey *s) MUST_CHECK;
/* Why the backup is not whole, or OK. */
status               survey_check_whole(const struct survey *s, const struct backup *b) MUST_CHECK;
/* Whether the segments of `root`'s run can bring the backup to a later time. */
bool                 survey_is_base(const struct backup *b, const struct segment *root);
/* The backup at whose very time a first segment begins; NULL: there is none. */
const struct backup *survey_first_base(const struct survey *s, const struct segment *root);

struct archive_run;
status MAY_YIELD survey_runs(const struct survey *s, struct arena *a, struct archive_run **runs,
                             size_t *count) MUST_CHECK;

static inline bool scope_is_cluster(const struct link_scope *scope)
{
    return scope->database_oid == 0 && scope->table_oid == 0;
}

/* For messages; in the survey's arena. */
const char *survey_time(const struct survey *s, hlc_ts ts);
status      survey_no_such_backup(struct objstore *store, uint64_t id) MUST_CHECK;
status      survey_missing_segment(const struct survey *s, hlc_ts to, uint64_t id) MUST_CHECK;
/* With its names in `a`. */
struct link_header survey_copy_header(struct arena *a, const struct link_header *h);

#endif
