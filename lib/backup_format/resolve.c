/* Chooses the layers that make up a restore point. A backup and an archive segment belong together
 * only if a segment of the same timeline names the backup, or a child of it, as its base, or if the
 * timeline begins exactly at the backup's timestamp. It is not enough that the backup's timestamp
 * lies within a segment. */
#include "base/ascii.h"
#include "backup_format/reader.h"
#include "backup_format/repository.h"
#include "backup_format/survey.h"
#include "backup_format/task.h"
#include "backup_format/restore_plan.h"

enum { ALTERNATIVES_MAX = 10, BASES_TRIED = 2 };

struct choice {
    const struct backup  *backup;
    const struct segment *segment; /* NULL: the backup alone */
    hlc_ts                time;
};

struct resolver {
    const struct survey                *survey;
    const struct restore_point_request *request;
    bool                               *is_eligible; /* for each backup */
    bool                               *is_related; /* for each segment: scratch for study_line() */
};

/* ---- scopes ---- */

/* Table names are compared loosely, because the restore looks the table up in the descriptors
 * anyway. */
static bool may_be_same_table(const char *a, const char *b)
{
    const char *x = a + strlen(a), *y = b + strlen(b);

    for (;;) {
        while (x > a && x[-1] == '"')
            x--;
        while (y > b && y[-1] == '"')
            y--;
        if (x == a || y == b)
            return (x == a || x[-1] == '.') && (y == b || y[-1] == '.');
        if (ascii_to_lower(*--x) != ascii_to_lower(*--y))
            return false;
    }
}

static bool is_same_name(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static bool has_schema(const char *name)
{
    bool is_quoted = false;

    for (; *name != '\0' && (is_quoted || *name != '.'); name++)
        is_quoted ^= *name == '"';
    return *name == '.';
}

static const char *table_name(struct arena *a, const struct backup_scope *scope)
{
    return scope->schema != NULL ? arena_printf(a, "%s.%s", scope->schema, scope->table)
                                 : scope->table;
}

static bool may_have(struct arena *a, const struct backup_scope *scope,
                     const struct restore_point_request *q)
{
    if (scope_is_cluster(scope))
        return true;
    if (q->database != NULL && !is_same_name(scope->database, q->database))
        return false;
    if (scope->table == NULL)
        return true;
    return q->table != NULL ? may_be_same_table(table_name(a, scope), q->table)
                            : q->database == NULL;
}

static void print_scope(struct buf *b, struct arena *a, const struct backup_scope *scope)
{
    if (scope_is_cluster(scope))
        buf_append_cstr(b, "the cluster");
    if (scope->table != NULL)
        buf_printf(b, "table %s of ", table_name(a, scope));
    if (scope->database != NULL)
        buf_printf(b, "database %s", scope->database);
}

/* ---- errors ---- */

/* Add the available restore points to the error. */
static status with_alternatives(const struct resolver *r, status st)
{
    const struct survey   *s = r->survey;
    SCOPED(buf) struct buf b = {.heap = env_heap(s->env)};
    struct archive_run    *runs;
    size_t                 count, shown = 0;
    status                 listed = survey_runs(s, s->arena, &runs, &count);

    if (!st_ok(listed)) {
        st_clear(st);
        return listed;
    }
    for (size_t i = count; i-- > 0 && shown < ALTERNATIVES_MAX;)
        if (runs[i].restorable_from != 0)
            buf_printf(&b, "%sany time from %s to %s (archive " ID_FORMAT ")", shown++ ? "; " : "",
                       survey_time(s, runs[i].restorable_from), survey_time(s, runs[i].to),
                       runs[i].id);
    for (size_t i = s->backup_count, limit = shown + ALTERNATIVES_MAX; i-- > 0 && shown < limit;) {
        const struct layer_header *h = &s->backups[i].header;

        if (!s->backups[i].is_whole)
            continue;
        buf_printf(&b, "%s%s (backup " ID_FORMAT " of ", shown++ ? "; " : "", survey_time(s, h->to),
                   h->id);
        print_scope(&b, s->arena, &h->scope);
        buf_put_u8(&b, ')');
    }
    if (shown == 0)
        return st;
    return status_hint(status_detail(st, "These can be restored: %s.", buf_cstr(&b)),
                       "Give one of these times or ids.");
}

static status ambiguous(const struct resolver *r, const char *what)
{
    return with_alternatives(r, status_new(ST_INVALID_PARAMETER_VALUE, "\"%s\" has several %s",
                                           objstore_url(r->survey->store), what));
}

static status find_eligible(struct resolver *r)
{
    const struct survey       *s = r->survey;
    const struct backup_scope *first = NULL;
    bool                       has_cluster = false, has_several = false;

    for (size_t i = 0; i < s->backup_count; i++) {
        const struct backup_scope *scope = &s->backups[i].header.scope;

        r->is_eligible[i] = may_have(s->arena, scope, r->request);
        if (!r->is_eligible[i])
            continue;
        first = first != NULL ? first : scope;
        has_cluster |= scope_is_cluster(scope);
        has_several |= !is_same_name(scope->database, first->database) ||
                       (r->request->table == NULL && (!is_same_name(scope->table, first->table) ||
                                                      !is_same_name(scope->schema, first->schema)));
    }
    if (first == NULL) {
        TRY_RETURN(survey_check_readable(s));
        return with_alternatives(
            r, status_new(ST_UNDEFINED_OBJECT, "there is no %sbackup in \"%s\"",
                          s->backup_count > 0 ? "such " : "", objstore_url(s->store)));
    }
    if (r->request->database != NULL)
        return STATUS_OK;
    if (!has_cluster)
        return has_several ? ambiguous(r, "databases or tables, and no backup of a cluster")
                           : STATUS_OK;
    for (size_t i = 0; i < s->backup_count; i++)
        r->is_eligible[i] = scope_is_cluster(&s->backups[i].header.scope);
    return STATUS_OK;
}

/* ---- the archive ---- */

/* The timeline of a segment: what its ancestors and descendants record. */
struct line {
    const struct backup *base;        /* the best one for the time; NULL: none */
    bool                 has_request; /* the requested id is on this timeline */
    uint64_t             broken;      /* a base that is missing or incomplete */
};

static void study_base(const struct resolver *r, const struct backup *b, const struct segment *root,
                       hlc_ts time, struct line *line)
{
    uint64_t wanted = r->request->backup_id;

    for (; b != NULL; b = b->parent) {
        line->has_request |= b->header.id == wanted;
        if (!survey_is_base(b, root) || b->header.to > time)
            continue;
        if (line->base == NULL || b->header.id == wanted ||
            (line->base->header.id != wanted && b->header.to > line->base->header.to))
            line->base = b;
    }
}

static status study_line(const struct resolver *r, const struct segment *at, hlc_ts time,
                         struct line *line)
{
    const struct survey *s = r->survey;
    size_t               position = (size_t)(at - s->segments);
    uint64_t             base = 0;

    *line = (struct line){.has_request = r->request->backup_id == 0};
    study_base(r, survey_first_base(s, at->root), at->root, time, line);
    memset(r->is_related, 0, s->segment_count);
    r->is_related[position] = true;
    for (size_t i = position + 1; i < s->segment_count; i++)
        r->is_related[i] =
            s->segments[i].parent && r->is_related[s->segments[i].parent - s->segments];
    for (const struct segment *g = at; g != NULL; g = g->parent)
        r->is_related[g - s->segments] = true;
    for (size_t i = 0; i < s->segment_count; i++) {
        const struct segment *g = &s->segments[i];

        if (!r->is_related[i])
            continue;
        line->has_request |= g->name.id == r->request->backup_id;
        if (g->name.base == base || g->name.base == 0)
            continue;
        base = g->name.base;
        const struct backup *b = survey_backup(s, base);
        if (b == NULL || !st_ok(b->problem) || (!b->is_whole && b->header.to >= g->root->name.from))
            line->broken = base;
        study_base(r, b, g->root, time, line);
        TRY_RETURN(task_pause(s->env));
    }
    return task_pause(s->env);
}

/* Whether two segments may disagree about the state at `time`. A cluster that starts a new run
 * records in its first segment how far it knew the previous run. */
static bool may_diverge(const struct segment *a, const struct segment *b, hlc_ts time)
{
    if (a->name.cluster != b->name.cluster)
        return true;
    if (a->is_stub || b->is_stub)
        return false;
    return a->root == b->root || MAX(a->root->name.gap_from, b->root->name.gap_from) < time;
}

static status choose_in_archive(const struct resolver *r, hlc_ts time, struct choice *out)
{
    const struct survey *s = r->survey;

    for (size_t i = 0; i < s->segment_count; i++) {
        const struct segment *g = &s->segments[i];
        struct line           line;

        if (g->name.from >= time || g->name.to < time)
            continue;
        TRY_RETURN(study_line(r, g, time, &line));
        if (line.base == NULL || !line.has_request)
            continue;
        if (out->segment != NULL && may_diverge(out->segment, g, time))
            return ambiguous(r, arena_printf(s->arena, "timelines at %s", survey_time(s, time)));
        if (out->segment == NULL || out->segment->is_stub)
            *out = (struct choice){line.base, g, time};
    }
    return STATUS_OK;
}

/* ---- a given time ---- */

/* Only the bits of `mask` are compared. */
static status choose_backup_at(const struct resolver *r, hlc_ts time, hlc_ts mask,
                               struct choice *out)
{
    const struct survey *s = r->survey;
    const struct backup *named = survey_backup(s, r->request->backup_id), *found = NULL;

    for (const struct backup *b = named; b != NULL && found == NULL; b = b->parent)
        if ((b->header.to & mask) == (time & mask))
            found = b;
    for (size_t i = 0; i < s->backup_count && r->request->backup_id == 0; i++) {
        const struct backup *b = &s->backups[i];

        if (!r->is_eligible[i] || (b->header.to & mask) != (time & mask))
            continue;
        if (found != NULL && found->header.cluster != b->header.cluster)
            return ambiguous(r, arena_printf(s->arena, "timelines at %s", survey_time(s, time)));
        if (found == NULL || b->is_whole)
            found = b;
    }
    if (found != NULL)
        *out = (struct choice){.backup = found, .time = found->header.to};
    return STATUS_OK;
}

static status not_covered(const struct resolver *r, hlc_ts time)
{
    const struct survey *s = r->survey;
    status st = status_new(ST_INVALID_PARAMETER_VALUE, "no backup or archive in \"%s\" covers %s",
                           objstore_url(s->store), survey_time(s, time));

    return with_alternatives(r, st);
}

static hlc_ts last_end_in_microsecond(const struct survey *s, hlc_ts time)
{
    hlc_ts end = 0;

    for (size_t i = 0; i < s->segment_count && s->segments[i].name.to < time; i++)
        end = s->segments[i].name.to;
    return hlc_wall_us(end) == hlc_wall_us(time) ? end : 0;
}

static status choose_at(const struct resolver *r, hlc_ts time, struct choice *out)
{
    struct choice exact = {0};
    bool          is_rounded = hlc_logical(time) == HLC_LOGICAL_MAX;

    TRY_RETURN(choose_backup_at(r, time, HLC_TS_MAX, &exact));
    if (exact.backup == NULL || !exact.backup->is_whole)
        TRY_RETURN(choose_in_archive(r, time, out));
    if (out->backup == NULL)
        *out = exact;
    /* Users see the times of backups and of the archive's end without their logical parts, so such
     * a time includes its whole microsecond. An exact timestamp must not include the commits that
     * follow it. */
    if (out->backup == NULL && is_rounded && last_end_in_microsecond(r->survey, time) != 0)
        TRY_RETURN(choose_in_archive(r, last_end_in_microsecond(r->survey, time), out));
    if (out->backup == NULL && is_rounded)
        TRY_RETURN(choose_backup_at(r, time, ~HLC_LOGICAL_MAX, out));
    if (out->backup != NULL)
        return STATUS_OK;
    if (r->survey->damaged_count > 0)
        return with_alternatives(r, survey_check_readable(r->survey));
    return not_covered(r, time);
}

/* ---- the newest time ---- */

/* A run without a base is valid only while it waits for its first backup. */
static status check_waits(const struct resolver *r, const struct segment *tip,
                          const struct line *line)
{
    const struct survey *s = r->survey;
    const struct backup *b = survey_backup(s, line->broken);
    struct name          name = name_of_backup(line->broken);
    status               st = STATUS_OK;

    if (tip->root->name.parent != 0)
        st = survey_missing_segment(s, tip->root->name.from, tip->root->name.parent);
    else if (b != NULL)
        st = survey_check_whole(s, b);
    else if (line->broken != 0)
        st = status_new(ST_UNDEFINED_FILE, "\"%s\" is missing", name.text);
    if (st_ok(st))
        return STATUS_OK;
    return with_alternatives(r, status_wrap(st, "cannot restore the end of the archive, at %s",
                                            survey_time(s, tip->name.to)));
}

/* Improve *out with the newest segment that can be restored. */
static status choose_archive_end(const struct resolver *r, struct choice *out)
{
    const struct survey *s = r->survey;

    for (size_t i = s->segment_count; i-- > 0 && s->segments[i].name.to > out->time;) {
        const struct segment *g = &s->segments[i];
        struct line           line;

        if (g->is_continued)
            continue;
        TRY_RETURN(study_line(r, g, g->name.to, &line));
        if (line.has_request && line.base != NULL)
            *out = (struct choice){line.base, g, g->name.to};
        else if (line.has_request && g->is_tip)
            TRY_RETURN(check_waits(r, g, &line));
    }
    return STATUS_OK;
}

/* Whether another cluster, or a clone of this one, wrote here during the lifetime of the chosen
 * cluster. A successor does not count. */
static bool has_other_writer(const struct resolver *r, const struct choice *c)
{
    const struct survey *s = r->survey;
    uint64_t             cluster = c->backup->header.cluster;
    hlc_ts               born = c->backup->header.to, others_end = 0;

    for (size_t i = 0; i < s->backup_count; i++) {
        const struct layer_header *h = &s->backups[i].header;

        if (h->cluster == cluster)
            born = MIN(born, h->to);
        else if (r->is_eligible[i])
            others_end = MAX(others_end, h->to);
    }
    for (size_t i = 0; i < s->segment_count; i++) {
        const struct segment *g = &s->segments[i];

        if (g->name.cluster != cluster)
            others_end = g->root->name.from < c->time ? MAX(others_end, g->name.to) : others_end;
        else if (c->segment != NULL && g != c->segment && g->is_tip &&
                 g->name.to > c->backup->header.to && g->root->name.from < c->time &&
                 may_diverge(g, c->segment, MIN(g->name.to, c->time)))
            return true;
    }
    return others_end > born;
}

/* A cluster that replaces a lost one may have been backed up while it was still empty, and its
 * layers look like those of a restored cluster. The choice is unambiguous only when a cluster
 * restores a part of itself. */
static bool may_hide_predecessor(const struct resolver *r, const struct choice *c)
{
    const struct survey *s = r->survey;
    uint64_t             cluster = c->backup->header.cluster;

    if (cluster == r->request->into_cluster &&
        (!scope_is_cluster(&c->backup->header.scope) || r->request->database != NULL ||
         r->request->table != NULL))
        return false;
    for (size_t i = 0; i < s->backup_count; i++)
        if (r->is_eligible[i] && s->backups[i].header.cluster != cluster)
            return true;
    return false;
}

/* The error names the newest backup of each cluster, and its archive if that reaches further. */
static status several_clusters(const struct resolver *r)
{
    const struct survey   *s = r->survey;
    SCOPED(buf) struct buf b = {.heap = env_heap(s->env)};
    uint64_t               shown[ALTERNATIVES_MAX];
    struct archive_run    *runs;
    size_t                 run_count, count = 0;

    TRY_RETURN(survey_runs(s, s->arena, &runs, &run_count));
    for (size_t i = s->backup_count; i-- > 0 && count < ALTERNATIVES_MAX;) {
        const struct layer_header *h = &s->backups[i].header;
        size_t                     at = 0;

        while (at < count && shown[at] != h->cluster)
            at++;
        if (!r->is_eligible[i] || at < count)
            continue;
        shown[count++] = h->cluster;
        buf_printf(&b, "%sCluster " ID_FORMAT "%s has backup " ID_FORMAT " of %s",
                   count > 1 ? " " : "", h->cluster,
                   h->cluster == r->request->into_cluster ? " (this one)" : "", h->id,
                   survey_time(s, h->to));
        for (const struct archive_run *x = runs; x < runs + run_count; x++)
            if (x->cluster == h->cluster && x->restorable_from != 0 && x->to > h->to)
                buf_printf(&b, ", and archive " ID_FORMAT " until %s", x->id,
                           survey_time(s, x->to));
        buf_put_u8(&b, '.');
    }
    status st = status_new(ST_INVALID_PARAMETER_VALUE, "\"%s\" has backups of several clusters",
                           objstore_url(s->store));
    return status_hint(
        st,
        "%s Give a time with --as-of, or one of these ids: restore --backup ID, backup "
        "verify URL ID, linera-dump --backup-id ID.",
        buf_cstr(&b));
}

/* An unqualified name must identify one table. In a backup of more than one table, "public" takes
 * precedence. */
static status check_one_schema(const struct resolver *r)
{
    const struct survey *s = r->survey;
    const char          *table = r->request->table, *first = NULL;

    for (size_t i = 0; table != NULL && !has_schema(table) && i < s->backup_count; i++) {
        const struct backup_scope *scope = &s->backups[i].header.scope;
        const char                *schema = scope->table != NULL ? scope->schema : "public";

        if (!r->is_eligible[i] || schema == NULL)
            continue;
        if (first != NULL && !is_same_name(first, schema))
            return status_hint(
                status_new(ST_INVALID_PARAMETER_VALUE,
                           "table %s in \"%s\" may be that of schema \"%s\" or \"%s\"", table,
                           objstore_url(s->store), first, schema),
                "Name the table with its schema.");
        first = schema;
    }
    return STATUS_OK;
}

static status choose_newest(const struct resolver *r, struct choice *out)
{
    const struct survey *s = r->survey;

    if (s->damaged_count > 0)
        return with_alternatives(
            r, status_wrap(survey_check_readable(s), "cannot tell which backup is the newest"));
    for (size_t i = 0; i < s->backup_count; i++)
        if (r->is_eligible[i])
            *out = (struct choice){.backup = &s->backups[i], .time = s->backups[i].header.to};
    TRY_RETURN(choose_archive_end(r, out));
    TRY_RETURN(check_one_schema(r));
    if (may_hide_predecessor(r, out))
        return several_clusters(r);
    return has_other_writer(r, out) ? ambiguous(r, "timelines") : STATUS_OK;
}

static bool is_segment_id(const struct survey *s, uint64_t id)
{
    for (size_t i = 0; i < s->segment_count; i++)
        if (s->segments[i].name.id == id)
            return true;
    return false;
}

static status choose(struct resolver *r, struct choice *out)
{
    const struct restore_point_request *q = r->request;
    const struct backup                *named = survey_backup(r->survey, q->backup_id);

    if (q->backup_id == 0)
        TRY_RETURN(find_eligible(r));
    else if (named != NULL)
        TRY_RETURN(survey_check_whole(r->survey, named));
    else if (!is_segment_id(r->survey, q->backup_id))
        return survey_no_such_backup(r->survey->store, q->backup_id);
    if (q->as_of != 0)
        return choose_at(r, q->as_of, out);
    if (q->backup_id == 0)
        return choose_newest(r, out);
    if (named != NULL) {
        *out = (struct choice){.backup = named, .time = named->header.to};
        return STATUS_OK;
    }
    TRY_RETURN(choose_archive_end(r, out));
    if (out->backup != NULL)
        return STATUS_OK;
    return with_alternatives(r, status_new(ST_INVALID_PARAMETER_VALUE,
                                           "archive " ID_FORMAT " has no backup to begin with",
                                           q->backup_id));
}

/* ---- the restore plan ---- */

struct key_search {
    const struct survey        *survey;
    const struct backup_secret *secret;
    struct name                *names; /* one manifest for each key */
    struct seal_key            *keys;
    size_t                      count, capacity;
};

static void add_name(struct key_search *k, struct name name)
{
    ARENA_GROW(k->survey->arena, k->names, k->count, k->capacity);
    k->names[k->count++] = name;
}

static status find_key(void *arg, size_t position)
{
    const struct key_search    *k = arg;
    SCOPED(arena) struct arena *a = arena_new(env_heap(k->survey->env), NULL);
    struct manifest             m;

    TRY_RETURN(manifest_get(k->survey->store, k->names[position].text, false, a, &m));
    return manifest_key(&m, k->secret, &k->keys[position]);
}

static status make_plan(const struct survey *s, const struct choice *c,
                        const struct backup_secret *secret, struct arena *a, slice *out)
{
    struct key_search         k = {.survey = s, .secret = secret};
    struct restore_point_plan t = {.time = c->time, .backup_time = c->backup->header.to};
    struct umap               tags;

    t.backups = ARENA_ARRAY(s->arena, uint64_t, s->backup_count);
    for (const struct backup *b = c->backup; b != NULL; b = b->parent) {
        t.backups[t.backup_count++] = b->header.id;
        add_name(&k, name_of_backup(b->header.id));
    }
    if (t.time > t.backup_time) {
        t.segment = c->segment->name.id;
        t.segment_to = c->segment->name.to;
    }
    umap_init(&tags, env_heap(s->env));
    for (struct segment *g = survey_segment(s, t.segment_to, t.segment);
         g != NULL && g->name.to > t.backup_time; g = g->parent)
        if (umap_put(&tags, g->name.key_tag, g) == NULL)
            add_name(&k, name_of_segment(&g->name));
    umap_deinit(&tags);
    t.keys = k.keys = ARENA_ARRAY(s->arena, struct seal_key, k.count);
    t.key_count = secret != NULL ? k.count : 0;
    TRY_RETURN(task_each(s->env, k.count, find_key, &k));
    *out = restore_plan_encode(&t, a);
    return STATUS_OK;
}

/* ---- how much of the archive is listed ---- */

static status choose_among_listed(const struct survey *s, const struct restore_point_request *q,
                                  struct choice *out)
{
    struct resolver r = {.survey = s, .request = q};

    *out = (struct choice){0};
    r.is_eligible = ARENA_ARRAY(s->arena, bool, s->backup_count);
    r.is_related = ARENA_ARRAY(s->arena, bool, s->segment_count);
    TRY_RETURN(choose(&r, out));
    return out->backup->is_whole ? STATUS_OK
                                 : with_alternatives(&r, survey_check_whole(s, out->backup));
}

/* Choose among the newest segments. False: older segments could change the choice or the error. */
static bool choose_for_certain(const struct survey *s, const struct restore_point_request *q,
                               struct choice *out)
{
    status st = choose_among_listed(s, q, out);
    bool   is_chosen = st_ok(st);
    size_t tips = 0;

    st_clear(st);
    for (size_t i = 0; i < s->segment_count; i++)
        tips += s->segments[i].is_tip;
    if (!is_chosen || tips > 1 || (out->segment != NULL && out->segment->is_stub))
        return false;
    if (q->as_of != 0)
        return out->time == q->as_of;
    return s->segment_count == 0 || out->time >= s->segments[s->segment_count - 1].name.to;
}

/* List the archive only from the last backup before the requested time, or from the few before
 * that one if no segment names it. NO_DATA: that does not settle the choice. */
static status resolve_recent(struct env *env, struct objstore *store,
                             const struct restore_point_request *q, struct arena *a,
                             slice *packed_plan)
{
    SCOPED(survey) struct survey s;
    struct choice                choice;
    hlc_ts                       before = q->as_of != 0 ? q->as_of : HLC_TS_MAX;

    survey_init(&s, env, store);
    TRY_RETURN(survey_backups(&s));
    const struct backup *named = survey_backup(&s, q->backup_id);
    if (named != NULL && choose_for_certain(&s, q, &choice))
        return make_plan(&s, &choice, q->secret, a, packed_plan);
    if (named != NULL)
        before = MIN(before, named->header.to);
    for (int i = 0; i < BASES_TRIED && s.damaged_count == 0; i++) {
        const struct backup *base = survey_backup_before(&s, before);

        if (base == NULL)
            break;
        TRY_RETURN(survey_segments(&s, base->header.to, HLC_TS_MAX));
        if (choose_for_certain(&s, q, &choice) && choice.backup->header.to >= base->header.to)
            return make_plan(&s, &choice, q->secret, a, packed_plan);
        before = base->header.to - 1;
    }
    return STATUS_NO_DATA;
}

status restore_point_resolve(struct env *env, struct objstore *store,
                             const struct restore_point_request *request, struct arena *a,
                             slice *packed_plan)
{
    SCOPED(survey) struct survey s;
    struct choice                choice;
    status                       st = resolve_recent(env, store, request, a, packed_plan);

    survey_init(&s, env, store);
    if (st != STATUS_NO_DATA)
        return st;
    /* List the segments first, so that the list of backups includes every base that they name. */
    TRY_RETURN(survey_segments(&s, HLC_TS_MIN, HLC_TS_MAX));
    TRY_RETURN(survey_backups(&s));
    TRY_RETURN(choose_among_listed(&s, request, &choice));
    return make_plan(&s, &choice, request->secret, a, packed_plan);
}
