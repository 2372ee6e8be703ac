#include "backup_format/survey.h"

#include "base/format.h"
#include "base/sort.h"
#include "backup_format/repository.h"
#include "backup_format/task.h"

void survey_init(struct survey *s, struct env *env, struct objstore *store)
{
    *s = (struct survey){.env = env, .store = store, .arena = arena_new(env_heap(env), NULL)};
    umap_init(&s->backups_by_id, env_heap(env));
}

void survey_scoped_end(struct survey *s)
{
    for (size_t i = 0; i < s->backup_count + s->damaged_count; i++)
        st_clear(s->backups[i].problem);
    umap_deinit(&s->backups_by_id);
    heap_free(s->backups);
    heap_free(s->segments);
    arena_free(s->arena);
}

const char *survey_time(const struct survey *s, hlc_ts ts)
{
    SCOPED(buf) struct buf b = {.heap = env_heap(s->env)};

    format_time_us(&b, hlc_wall_us(ts));
    return arena_cstr(s->arena, buf_slice(&b));
}

status survey_no_such_backup(struct objstore *store, uint64_t id)
{
    return status_hint(status_new(ST_UNDEFINED_OBJECT, "there is no backup " ID_FORMAT " in \"%s\"",
                                  id, objstore_url(store)),
                       "\"linera-admin backup list\" shows the backups.");
}

status survey_missing_segment(const struct survey *s, hlc_ts to, uint64_t id)
{
    return status_new(ST_UNDEFINED_FILE,
                      "segment " ID_FORMAT " of the archive, which ends at %s, is missing", id,
                      survey_time(s, to));
}

struct layer_header survey_copy_header(struct arena *a, const struct layer_header *h)
{
    struct layer_header copy = *h;

    copy.scope.database = arena_strdup(a, h->scope.database);
    copy.scope.table = arena_strdup(a, h->scope.table);
    copy.scope.schema = arena_strdup(a, h->scope.schema);
    return copy;
}

/* ---- backups ---- */

static status note_backup(void *arg, const struct objstore_entry *e)
{
    struct survey *s = arg;
    uint64_t       id;

    if (name_parse_id(e->name, FOLDER_BACKUPS, &id)) {
        HEAP_GROW(env_heap(s->env), s->backups, s->backup_count, s->backup_capacity);
        s->backups[s->backup_count++] = (struct backup){.header.id = id};
    }
    return STATUS_OK;
}

static status read_header(void *arg, size_t position)
{
    struct survey              *s = arg;
    struct backup              *b = &s->backups[position];
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
    struct name                 name = name_of_backup(b->header.id);
    struct manifest             m;
    status                      st = manifest_get(s->store, name.text, false, a, &m);

    if (manifest_is_fault(st)) {
        b->problem = st;
        return STATUS_OK;
    }
    TRY_RETURN(st);
    b->header = survey_copy_header(s->arena, &m.header);
    return STATUS_OK;
}

static int compare_backups(const void *a, const void *b, UNUSED void *ctx)
{
    const struct backup *x = a, *y = b;

    if (st_ok(x->problem) != st_ok(y->problem))
        return st_ok(x->problem) ? -1 : 1;
    return (x->header.to > y->header.to) - (x->header.to < y->header.to);
}

status survey_backups(struct survey *s)
{
    size_t count = 0;

    TRY_RETURN(objstore_list(s->store, FOLDER_BACKUPS, NULL, note_backup, s));
    TRY_RETURN(task_each(s->env, s->backup_count, read_header, s));
    for (size_t i = 0; i < s->backup_count; i++) {
        if (status_code(s->backups[i].problem) == ST_UNDEFINED_FILE) /* forgotten concurrently */
            st_clear(s->backups[i].problem);
        else
            s->backups[count++] = s->backups[i];
    }
    s->backup_count = count;
    sort_stable(env_heap(s->env), s->backups, count, sizeof *s->backups, compare_backups, NULL);
    for (size_t i = 0; i < count; i++) {
        struct backup *b = &s->backups[i], *parent = survey_backup(s, b->header.parent);

        umap_put(&s->backups_by_id, b->header.id, b);
        if (!st_ok(b->problem)) {
            s->backup_count--;
            s->damaged_count++;
        } else if (parent != NULL && parent->header.to == b->header.from) {
            b->parent = parent;
            b->is_whole = parent->is_whole;
        } else {
            b->is_whole = b->header.kind == LAYER_FULL;
        }
    }
    return STATUS_OK;
}

struct backup *survey_backup(const struct survey *s, uint64_t id)
{
    return umap_get(&s->backups_by_id, id);
}

const struct backup *survey_backup_before(const struct survey *s, hlc_ts time)
{
    for (size_t i = s->backup_count; i-- > 0;) {
        const struct backup *b = &s->backups[i];

        if (b->is_whole && b->header.to <= time && scope_is_cluster(&b->header.scope))
            return b;
    }
    return NULL;
}

status survey_check_readable(const struct survey *s)
{
    return s->damaged_count > 0 ? status_copy(s->backups[s->backup_count].problem) : STATUS_OK;
}

status survey_check_whole(const struct survey *s, const struct backup *b)
{
    const struct backup *oldest = b;

    if (b->is_whole)
        return STATUS_OK;
    if (!st_ok(b->problem))
        return status_copy(b->problem);
    while (oldest->parent != NULL)
        oldest = oldest->parent;
    const struct backup *parent = survey_backup(s, oldest->header.parent);
    struct name          name = name_of_backup(oldest->header.parent);
    status               st;
    if (parent == NULL)
        st = status_new(ST_UNDEFINED_FILE, "\"%s\" is missing", name.text);
    else if (!st_ok(parent->problem))
        st = status_copy(parent->problem);
    else
        st = status_new(ST_CORRUPT, "\"%s\" does not end where its child begins", name.text);
    return status_wrap(st, "backup " ID_FORMAT " needs backup " ID_FORMAT, b->header.id,
                       oldest->header.parent);
}

/* ---- segments ---- */

struct segment_list {
    struct survey *survey;
    hlc_ts         to;
};

static status note_segment(void *arg, const struct objstore_entry *e)
{
    const struct segment_list *list = arg;
    struct survey             *s = list->survey;
    struct segment_name        name;

    if (!name_parse_segment(e->name, &name))
        return STATUS_OK;
    if (name.to > list->to)
        return STATUS_NO_DATA;
    HEAP_GROW(env_heap(s->env), s->segments, s->segment_count, s->segment_capacity);
    s->segments[s->segment_count++] = (struct segment){.name = name, .manifest_size = e->size};
    return task_pause(s->env);
}

static int compare_segments(const void *a, const void *b, UNUSED void *ctx)
{
    const struct segment_name *x = &((const struct segment *)a)->name, *y = b;

    if (x->to != y->to)
        return x->to < y->to ? -1 : 1;
    return (x->id > y->id) - (x->id < y->id);
}

struct segment *survey_segment(const struct survey *s, hlc_ts to, uint64_t id)
{
    struct segment_name key = {.to = to, .id = id};
    size_t at = sort_lower_bound(s->segments, s->segment_count, sizeof *s->segments, &key,
                                 compare_segments, NULL);

    if (at == s->segment_count || compare_segments(&s->segments[at], &key, NULL) != 0)
        return NULL;
    return &s->segments[at];
}

struct siblings {
    uint64_t cluster, parent, from;
};

static struct segment *put_member(struct hmap *m, struct segment *g, bool is_first_sibling)
{
    struct siblings f = {g->name.cluster, g->name.parent, g->name.from};
    slice           key = slice_make(&f, sizeof f);

    return is_first_sibling ? hmap_put(m, key, g) : hmap_get(m, key);
}

static status find_stubs(struct survey *s)
{
    struct hmap last_leaf; /* by struct siblings */
    status      st = STATUS_OK;

    hmap_init(&last_leaf, env_heap(s->env));
    for (size_t i = 0; i < s->segment_count && st_ok(st); i++) {
        struct segment *g = &s->segments[i];
        struct segment *before = g->is_continued ? NULL : put_member(&last_leaf, g, true);

        g->is_tip = !g->is_continued;
        if (before != NULL) {
            before->is_stub = g->is_stub = true;
            before->is_tip = false;
        }
        st = task_pause(s->env);
    }
    for (size_t i = 0; i < s->segment_count && st_ok(st); i++) {
        struct segment *g = &s->segments[i];
        struct segment *leaf = g->is_continued ? put_member(&last_leaf, g, false) : NULL;

        if (leaf != NULL) {
            leaf->is_stub = true;
            leaf->is_tip = false;
        }
        st = task_pause(s->env);
    }
    hmap_deinit(&last_leaf);
    return st;
}

status survey_segments(struct survey *s, hlc_ts from, hlc_ts to)
{
    struct segment_list list = {.survey = s, .to = to};
    struct name         after = name_before_segments(from);

    s->segment_count = 0;
    TRY_RETURN(objstore_list(s->store, FOLDER_ARCHIVE, after.text, note_segment, &list));
    for (size_t i = 0; i < s->segment_count; i++) {
        struct segment *g = &s->segments[i];

        g->parent = survey_segment(s, g->name.from, g->name.parent);
        g->root = g->parent != NULL ? g->parent->root : g;
        if (g->parent != NULL)
            g->parent->is_continued = true;
        TRY_RETURN(task_pause(s->env));
    }
    return find_stubs(s);
}

bool survey_is_base(const struct backup *b, const struct segment *root)
{
    return b->is_whole && scope_is_cluster(&b->header.scope) &&
           b->header.cluster == root->name.cluster && b->header.to >= root->name.from;
}

const struct backup *survey_first_base(const struct survey *s, const struct segment *root)
{
    for (size_t i = 0; i < s->backup_count && root->name.parent == 0; i++)
        if (s->backups[i].header.to == root->name.from && survey_is_base(&s->backups[i], root))
            return &s->backups[i];
    return NULL;
}

static void note_base(struct archive_run *r, const struct backup *b, const struct segment *root)
{
    for (; b != NULL; b = b->parent)
        if (survey_is_base(b, root) && b->header.to <= r->to &&
            (r->restorable_from == 0 || b->header.to < r->restorable_from))
            r->restorable_from = b->header.to;
}

static status describe_run(const struct survey *s, const struct segment *tip, struct archive_run *r)
{
    uint64_t base = 0;

    *r = (struct archive_run){.id = tip->name.id,
                              .cluster = tip->name.cluster,
                              .from = tip->root->name.from,
                              .to = tip->name.to};
    note_base(r, survey_first_base(s, tip->root), tip->root);
    for (const struct segment *g = tip; g != NULL; g = g->parent) {
        r->segment_count++;
        r->stored_size += g->manifest_size + g->name.files_size;
        if (g->name.base == base)
            continue;
        base = g->name.base;
        note_base(r, survey_backup(s, base), tip->root);
        TRY_RETURN(task_pause(s->env));
    }
    return STATUS_OK;
}

status survey_runs(const struct survey *s, struct arena *a, struct archive_run **runs,
                   size_t *count)
{
    size_t capacity = 0;

    *runs = NULL;
    *count = 0;
    for (size_t i = 0; i < s->segment_count; i++) {
        if (!s->segments[i].is_tip)
            continue;
        ARENA_GROW(a, *runs, *count, capacity);
        TRY_RETURN(describe_run(s, &s->segments[i], &(*runs)[(*count)++]));
    }
    return STATUS_OK;
}
