/* Forgetting and pruning. A layer is removed in four steps: write its "gone" marker, then delete
 * its manifest, its files and the marker. Files are deleted only from a marked layer without a
 * manifest. So a crash at any point leaves every listed backup complete, and a running backup is
 * never affected. */
#include <time.h>

#include "backup_format/repository.h"
#include "backup_format/survey.h"
#include "backup_format/task.h"
#include "base/assert.h"
#include "base/search.h"

/* An archive without any backup may be waiting for its first one, as long as it is still being
 * written. */
#define ARCHIVE_IDLE_US (UINT64_C(24) * 3600 * 1000000)

/* ---- which backups to keep ---- */

enum rule { RULE_LAST, RULE_HOURLY, RULE_DAILY, RULE_WEEKLY, RULE_MONTHLY, RULE_YEARLY, RULES };

static const char *const RULE_NAMES[RULES] = {"last",   "hourly",  "daily",
                                              "weekly", "monthly", "yearly"};

static uint64_t period_of(enum rule rule, const struct layer_header *h)
{
    time_t    seconds = (time_t)(hlc_wall_us(h->to) / 1000000);
    uint64_t  hours = (uint64_t)seconds / 3600;
    struct tm date;

    (void)gmtime_r(&seconds, &date);
    switch (rule) {
    case RULE_HOURLY:
        return hours;
    case RULE_DAILY:
        return hours / 24;
    case RULE_WEEKLY:
        return (hours / 24 + 3) / 7; /* 1970 began on a Thursday */
    case RULE_MONTHLY:
        return (uint64_t)date.tm_year * 12 + (uint64_t)date.tm_mon;
    case RULE_YEARLY:
        return (uint64_t)date.tm_year;
    default:
        return h->id;
    }
}

static bool is_same_group(const struct layer_header *a, const struct layer_header *b)
{
    return a->cluster == b->cluster && a->scope.database_oid == b->scope.database_oid &&
           a->scope.table_oid == b->scope.table_oid;
}

static void keep(struct forget_decision *d, const char *reason)
{
    if (!d->is_kept)
        d->reason = reason;
    d->is_kept = true;
}

/* The search for the base backup from which the archive restores a given time. */
struct base_search {
    const struct survey       *survey;
    const struct layer_header *newest; /* of the cluster */
    hlc_ts                     point;
    bool                       is_archived;
    const struct backup       *base;
};

static void consider_base(struct base_search *q, const struct backup *b)
{
    while (b != NULL && b->header.to > q->point)
        b = b->parent;
    if (b != NULL && b->is_whole && (q->base == NULL || b->header.to > q->base->header.to))
        q->base = b;
}

/* Only a backup that a segment ties to the archive qualifies. */
static status search_segment(void *search, const struct objstore_entry *e)
{
    struct base_search *q = search;
    struct segment      g = {0};

    if (!name_parse_segment(e->name, &g.name) || g.name.cluster != q->newest->cluster)
        return task_pause(q->survey->env);
    consider_base(q, survey_first_base(q->survey, &g));
    consider_base(q, survey_backup(q->survey, g.name.base));
    q->is_archived |= g.name.from <= q->point && q->point <= g.name.to;
    /* Later segments name later backups. */
    const struct backup *named = survey_backup(q->survey, g.name.base);
    if (g.name.from > q->point &&
        (!q->is_archived || (named != NULL && named->header.to > q->point)))
        return STATUS_NO_DATA;
    return task_pause(q->survey->env);
}

/* The start of the retention window is restored from a backup that precedes the window. */
static status keep_base_of_window(const struct survey *s, const struct layer_header *newest,
                                  uint64_t start_us, struct forget_decision *d)
{
    struct base_search   q = {.survey = s, .newest = newest, .point = hlc_make(start_us, 0)};
    const struct backup *likely = survey_backup_before(s, q.point);
    struct name          after = name_before_segments(likely != NULL ? likely->header.to : q.point);

    TRY_RETURN(objstore_list(s->store, FOLDER_ARCHIVE, after.text, search_segment, &q));
    if (q.is_archived && q.base != likely)
        TRY_RETURN(objstore_list(s->store, FOLDER_ARCHIVE, NULL, search_segment, &q));
    if (q.is_archived && q.base != NULL)
        keep(&d[q.base - s->backups], "needed by the archive");
    return STATUS_OK;
}

/* An incomplete backup does not count towards any rule: it must not displace one that can be
 * restored. */
static status apply_rules(const struct survey *s, const struct retention *r, size_t newest,
                          struct forget_decision *d)
{
    uint32_t left[RULES] = {r->last, r->hourly, r->daily, r->weekly, r->monthly, r->yearly};
    uint64_t last_period[RULES] = {0}, newest_us = 0;
    bool     is_first = true;

    for (size_t i = newest + 1; i-- > 0;) {
        const struct layer_header *h = &d[i].backup;

        if (!is_same_group(h, &d[newest].backup))
            continue;
        d[i].reason = "no rule keeps it";
        if (!s->backups[i].is_whole) {
            if (is_first)
                keep(&d[i], "newest");
            continue;
        }
        for (enum rule k = 0; k < RULES; k++) {
            uint64_t period = period_of(k, h);

            if (left[k] > 0 && (is_first || period != last_period[k])) {
                left[k]--;
                keep(&d[i], RULE_NAMES[k]);
            }
            last_period[k] = period;
        }
        newest_us = MAX(newest_us, hlc_wall_us(h->to));
        if (r->within_us > 0 && newest_us - hlc_wall_us(h->to) <= r->within_us)
            keep(&d[i], "within");
        if (is_first)
            keep(&d[i], "newest");
        is_first = false;
    }
    if (r->within_us == 0 || r->within_us >= newest_us ||
        !scope_is_cluster(&d[newest].backup.scope))
        return STATUS_OK;
    return keep_base_of_window(s, &d[newest].backup, newest_us - r->within_us, d);
}

static status decide_by_rules(const struct survey *s, const struct forget_request *q,
                              struct arena *a, struct forget_decision *d)
{
    for (size_t i = s->backup_count; i-- > 0;) {
        if (q->only_like != NULL && !is_same_group(&d[i].backup, q->only_like))
            keep(&d[i], "another cluster or scope");
        else if (d[i].reason == NULL)
            TRY_RETURN(apply_rules(s, &q->keep, i, d));
        if (d[i].is_kept && s->backups[i].parent != NULL)
            keep(&d[s->backups[i].parent - s->backups],
                 arena_printf(a, "needed by " ID_FORMAT, d[i].backup.id));
        TRY_RETURN(task_pause(s->env));
    }
    return STATUS_OK;
}

static bool is_named(const struct forget_request *q, uint64_t id)
{
    return u64s_contain(q->ids, q->id_count, id);
}

static status note_any(void *found, UNUSED const struct objstore_entry *e)
{
    *(bool *)found = true;
    return STATUS_NO_DATA;
}

/* Append a decision for each id that has files and no manifest. */
static status add_unfinished(const struct survey *s, const struct forget_request *q,
                             struct forget_decision *d, size_t *count)
{
    for (size_t i = 0; i < q->id_count; i++) {
        struct name folder = name_of_folder(q->ids[i]);
        bool        has_files = false;

        if (survey_backup(s, q->ids[i]) != NULL)
            continue;
        TRY_RETURN(objstore_list(s->store, folder.text, NULL, note_any, &has_files));
        if (!has_files)
            return survey_no_such_backup(s->store, q->ids[i]);
        d[(*count)++] = (struct forget_decision){.backup.id = q->ids[i], .reason = "unfinished"};
    }
    return STATUS_OK;
}

static status decide_by_ids(const struct survey *s, const struct forget_request *q,
                            struct forget_decision *d, size_t *count)
{
    for (size_t i = 0; i < *count; i++) {
        const struct layer_header *h = &d[i].backup;

        d[i].is_kept = !is_named(q, h->id);
        d[i].reason = d[i].is_kept ? "not named" : i < s->backup_count ? "named" : "damaged";
        if (d[i].is_kept && h->parent != 0 && is_named(q, h->parent))
            return status_hint(status_new(ST_DEPENDENT_OBJECTS,
                                          "cannot forget backup " ID_FORMAT ": backup " ID_FORMAT
                                          " needs it",
                                          h->parent, h->id),
                               "Forget both.");
    }
    return add_unfinished(s, q, d, count);
}

/* An unreadable manifest may be the child of any other. */
static status check_readable(const struct survey *s, const struct forget_request *q)
{
    for (size_t i = s->backup_count; i < s->backup_count + s->damaged_count; i++) {
        const struct backup *b = &s->backups[i];

        if (status_code(b->problem) != ST_CORRUPT)
            return status_copy(b->problem);
        if (!is_named(q, b->header.id))
            return status_hint(
                status_wrap(status_copy(b->problem), "cannot tell which backups are needed"),
                "Put a good copy back, or forget backup " ID_FORMAT " by its id.", b->header.id);
    }
    return STATUS_OK;
}

status repository_forget(struct env *env, struct objstore *store,
                         const struct forget_request *request, struct arena *a,
                         struct forget_decision **out, size_t *count)
{
    SCOPED(survey) struct survey s;

    survey_init(&s, env, store);
    TRY_RETURN(survey_backups(&s));
    TRY_RETURN(check_readable(&s, request));
    *count = s.backup_count + s.damaged_count;
    struct forget_decision *d = ARENA_ARRAY(a, struct forget_decision, *count + request->id_count);
    for (size_t i = 0; i < *count; i++)
        d[i].backup = survey_copy_header(a, &s.backups[i].header);
    TRY_RETURN(request->id_count > 0 ? decide_by_ids(&s, request, d, count)
                                     : decide_by_rules(&s, request, a, d));
    *out = d;
    for (size_t i = *count; i-- > 0 && !request->is_dry_run;) {
        struct name name = name_of_backup(d[i].backup.id);

        if (d[i].is_kept)
            continue;
        TRY_RETURN(layer_abandon(store, d[i].backup.id));
        TRY_RETURN(objstore_remove(store, name.text));
    }
    return STATUS_OK;
}

/* ---- pruning ---- */

struct pruner {
    struct survey       *survey;
    bool                 is_dry_run;
    struct prune_result *result;
    struct umap          gone;    /* the ids of the layers whose files are deleted */
    struct umap          cutoffs; /* by cluster: delete its segments that end before this time */
    size_t               gone_position; /* of the next layer in `gone` */
};

static status remove_object(struct pruner *p, const char *name, uint64_t size)
{
    if (!p->is_dry_run)
        TRY_RETURN(objstore_remove(p->survey->store, name));
    p->result->objects++;
    p->result->size += size;
    return STATUS_OK;
}

static status note_gone(void *arg, const struct objstore_entry *e)
{
    struct pruner *p = arg;
    uint64_t       id;

    if (name_parse_id(e->name, FOLDER_GONE, &id))
        umap_put(&p->gone, id, p);
    return STATUS_OK;
}

static void lower_cutoff(struct pruner *p, uint64_t cluster, hlc_ts time)
{
    hlc_ts *cutoff = umap_get(&p->cutoffs, cluster);

    if (cutoff == NULL) {
        cutoff = ARENA_NEW(p->survey->arena, hlc_ts);
        *cutoff = time;
        umap_put(&p->cutoffs, cluster, cutoff);
    }
    *cutoff = MIN(*cutoff, time);
}

static void cut_off_at_backups(struct pruner *p)
{
    const struct survey *s = p->survey;

    for (size_t i = 0; i < s->backup_count; i++)
        if (scope_is_cluster(&s->backups[i].header.scope))
            lower_cutoff(p, s->backups[i].header.cluster, s->backups[i].header.to);
}

static void find_cutoffs(struct pruner *p)
{
    const struct survey *s = p->survey;
    bool                *is_named = ARENA_ARRAY(s->arena, bool, s->backup_count);
    uint64_t             now_us = env_wall_us(s->env);

    cut_off_at_backups(p);
    for (size_t i = s->segment_count; i-- > 0;) {
        const struct segment_name *g = &s->segments[i].name;
        const struct backup       *base = survey_backup(s, g->base);

        if (umap_get(&p->cutoffs, g->cluster) == NULL)
            lower_cutoff(p, g->cluster,
                         hlc_wall_us(g->to) + ARCHIVE_IDLE_US < now_us ? HLC_TS_MAX : HLC_TS_MIN);
        /* The last segment that names a backup ties it to the archive, even if it ends before
         * it. */
        if (base != NULL && !is_named[base - s->backups]) {
            is_named[base - s->backups] = true;
            lower_cutoff(p, g->cluster, g->to);
        }
    }
}

static bool is_useless(const struct pruner *p, const struct segment *g)
{
    return g->name.to < *(const hlc_ts *)umap_get(&p->cutoffs, g->name.cluster);
}

static status prune_segment(void *pruner, size_t position)
{
    struct pruner        *p = pruner;
    const struct segment *g = &p->survey->segments[position];

    if (!is_useless(p, g))
        return STATUS_OK;
    if (g->name.files_size > 0) {
        umap_put(&p->gone, g->name.id, p);
        if (!p->is_dry_run)
            TRY_RETURN(layer_abandon(p->survey->store, g->name.id));
    }
    struct name name = name_of_segment(&g->name);
    return remove_object(p, name.text, g->manifest_size);
}

static status remove_file(void *arg, const struct objstore_entry *e)
{
    return remove_object(arg, e->name, e->size);
}

static status prune_next_folder(void *pruner, UNUSED size_t position)
{
    struct pruner *p = pruner;
    uint64_t       id;
    void          *unused;

    if (!umap_next(&p->gone, &p->gone_position, &id, &unused))
        UNREACHABLE();
    struct name folder = name_of_folder(id), mark = name_of_gone(id);
    TRY_RETURN(objstore_list(p->survey->store, folder.text, NULL, remove_file, p));
    return p->is_dry_run ? STATUS_OK : objstore_remove(p->survey->store, mark.text);
}

static status prune_listed(struct pruner *p)
{
    const struct survey *s = p->survey;

    TRY_RETURN(check_readable(s, &(struct forget_request){0}));
    find_cutoffs(p);
    TRY_RETURN(task_each(s->env, s->segment_count, prune_segment, p));
    for (size_t i = 0; i < s->backup_count; i++)
        umap_remove(&p->gone, s->backups[i].header.id);
    for (size_t i = 0; i < s->segment_count; i++)
        if (!is_useless(p, &s->segments[i]))
            umap_remove(&p->gone, s->segments[i].name.id);
    return task_each(s->env, umap_count(&p->gone), prune_next_folder, p);
}

static status list_all(struct pruner *p)
{
    /* In this order, so that a layer that is finished concurrently is seen. */
    TRY_RETURN(objstore_list(p->survey->store, FOLDER_GONE, NULL, note_gone, p));
    TRY_RETURN(survey_segments(p->survey, HLC_TS_MIN, HLC_TS_MAX));
    return survey_backups(p->survey);
}

/* List only the segments before each cluster's oldest backup. NO_DATA: later segments matter. A
 * marked layer that is not a known backup may be one of them, and then keeps its files. They also
 * show whether a cluster without a backup still writes. */
static status list_oldest(struct pruner *p, const struct forget_decision *known, size_t count)
{
    struct survey *s = p->survey;
    size_t         explained = 0;
    hlc_ts         end = HLC_TS_MIN;
    uint64_t       cluster;
    void          *cutoff;

    TRY_RETURN(objstore_list(s->store, FOLDER_GONE, NULL, note_gone, p));
    for (size_t i = 0; i < count; i++)
        explained += known[i].backup.to != 0 && umap_has(&p->gone, known[i].backup.id);
    if (explained < umap_count(&p->gone))
        return STATUS_NO_DATA;
    TRY_RETURN(survey_backups(s));
    cut_off_at_backups(p);
    for (size_t at = 0; umap_next(&p->cutoffs, &at, &cluster, &cutoff);)
        end = MAX(end, *(const hlc_ts *)cutoff);
    TRY_RETURN(survey_segments(s, HLC_TS_MIN, end));
    for (size_t i = 0; i < s->segment_count; i++)
        if (!umap_has(&p->cutoffs, s->segments[i].name.cluster))
            return STATUS_NO_DATA;
    return end != HLC_TS_MIN ? STATUS_OK : STATUS_NO_DATA;
}

static status prune(struct env *env, struct objstore *store, bool is_dry_run,
                    const struct forget_decision *known, size_t count, struct prune_result *out)
{
    SCOPED(survey) struct survey s;
    struct pruner                p = {.survey = &s, .is_dry_run = is_dry_run, .result = out};

    survey_init(&s, env, store);
    *out = (struct prune_result){0};
    umap_init(&p.gone, env_heap(env));
    umap_init(&p.cutoffs, env_heap(env));
    status st = count > 0 ? list_oldest(&p, known, count) : list_all(&p);
    if (st_ok(st))
        st = prune_listed(&p);
    umap_deinit(&p.gone);
    umap_deinit(&p.cutoffs);
    return st;
}

status repository_prune(struct env *env, struct objstore *store, bool is_dry_run,
                        struct prune_result *out)
{
    return prune(env, store, is_dry_run, NULL, 0, out);
}

status repository_prune_forgotten(struct env *env, struct objstore *store,
                                  const struct forget_decision *decisions, size_t count,
                                  struct prune_result *out)
{
    status st = prune(env, store, false, decisions, count, out);

    return st == STATUS_NO_DATA ? repository_prune(env, store, false, out) : st;
}
