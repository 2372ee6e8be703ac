/* Opening a restore point. Images, and the changes of a few incremental backups, are read lazily by
 * scans. The changes of all other layers go through the sorter when the restore point is opened, or
 * when the caller has chosen the spans that it needs. */
#include "backup_format/restore_point.h"

#include "backup_format/survey.h"
#include "backup_format/task.h"
#include "base/assert.h"
#include "base/search.h"

enum { UNSORTED_LAYERS_MAX = 8, SORT_BUFFER_SIZE = 16 << 20 };

struct opener {
    struct restore_point  *point;
    struct arena          *arena;    /* scratch */
    const struct segment **segments; /* newest first; the backups follow them */
    size_t                 segment_count;
    size_t                 extras_position, layer_capacity;
    struct hmap            images;  /* the newest for each pair of bounds */
    struct sorted_run      changes; /* in any order */
};

/* ---- layers ---- */

static status find_key(const struct restore_point_plan *t, const struct manifest *f,
                       struct seal_key *out)
{
    if (t->key_count == 0)
        return manifest_key(f, NULL, out);
    for (size_t i = 0; i < t->key_count; i++) {
        *out = t->keys[i];
        if (out->key_id != 0 && memcmp(out->share, f->share, BACKUP_KEY_SIZE) == 0)
            return STATUS_OK;
    }
    return status_new(ST_INVALID_PASSWORD, "\"%s\" was not written with the key of this restore",
                      f->name);
}

/* The plan was made from an unauthenticated header. Check it against the authenticated one. */
static status check_backup(const struct opener *o, size_t position, const struct manifest *f)
{
    const struct restore_point_plan *t = &o->point->plan;

    if (f->header.parent != (position + 1 < t->backup_count ? t->backups[position + 1] : 0) ||
        (position == 0 && f->header.to != t->backup_time))
        return status_new(ST_CORRUPT, "\"%s\" has changed since the restore began", f->name);
    return STATUS_OK;
}

/* Every archive segment may have an image of the same span. Only the newest is kept in memory. */
static bool keep_image(struct opener *o, struct extent *x)
{
    SCOPED(buf) struct buf bounds = {.heap = env_heap(o->point->env)};

    buf_put_sized(&bounds, x->start);
    buf_append_slice(&bounds, x->end);
    const struct extent *known = hmap_get(&o->images, buf_slice(&bounds));
    if (known != NULL && known->to >= x->to)
        return false;
    hmap_put(&o->images, buf_slice(&bounds), x);
    return true;
}

static bool is_deferred(const struct restore_point *m, const struct extent *x)
{
    return m->defers_from.size > 0 && slice_cmp(x->start, m->defers_from) >= 0;
}

/* *is_kept: the restore point now has pointers into the data segment. */
static status take_data_segment(struct opener *o, size_t position, struct data_segment *p,
                                bool *is_kept, bool *has_deferred)
{
    struct restore_point *m = o->point;
    bool                  is_segment = position < o->segment_count;
    bool   is_sorted = is_segment || position - o->segment_count >= UNSORTED_LAYERS_MAX;
    hlc_ts known = is_segment ? o->point->plan.backup_time : 0;

    for (struct extent *x = p->extents; x < p->extents + p->extent_count; x++) {
        if (is_segment && x->to <= known)
            continue;
        if (x->is_image) {
            *is_kept |= x->to <= m->time && keep_image(o, x);
        } else if (is_sorted || x->to > m->time) {
            if (is_sorted && is_deferred(m, x))
                *has_deferred = true;
            else if (x->from < m->time)
                TRY_RETURN(sorter_add(m->sorter, x, known, m->time));
        } else {
            ARENA_GROW(o->arena, o->changes.extents, o->changes.count, o->changes.capacity);
            o->changes.extents[o->changes.count++] = x;
            *is_kept = true;
        }
        TRY_RETURN(task_pause(m->env));
    }
    return STATUS_OK;
}

static status read_manifest(const struct restore_point *m, const char *name, struct arena *a,
                            struct manifest *f)
{
    struct seal_key key;

    TRY_RETURN(manifest_get(m->store, name, true, a, f));
    TRY_RETURN(find_key(&m->plan, f, &key));
    return manifest_unseal(m->env, f, &key, a);
}

static status open_layer(struct opener *o, size_t position, struct arena *a, struct manifest *f)
{
    struct restore_point *m = o->point;
    bool                  is_segment = position < o->segment_count;
    struct name           name = is_segment ? name_of_segment(&o->segments[position]->name)
                                            : name_of_backup(m->plan.backups[position - o->segment_count]);

    TRY_RETURN(read_manifest(m, name.text, a, f));
    if (!is_segment)
        TRY_RETURN(check_backup(o, position - o->segment_count, f));
    if (f->extras.size > 0 && position < o->extras_position) {
        o->extras_position = position;
        buf_set(&m->extras, f->extras);
    }
    if (position == o->segment_count)
        m->backup = f->header;
    return STATUS_OK;
}

static status take_layer(void *arg, size_t position)
{
    struct opener        *o = arg;
    struct restore_point *m = o->point;
    struct arena         *a = arena_new(env_heap(m->env), NULL);
    struct manifest      *f = ARENA_NEW(a, struct manifest);
    bool                  is_kept = position == o->segment_count, has_deferred = false;
    status                st = open_layer(o, position, a, f);

    for (size_t i = 0; st_ok(st) && i < f->data_segment_count; i++) {
        st = take_data_segment(o, position, &f->data_segments[i], &is_kept, &has_deferred);
        blocks_forget(m->cache, &f->data_segments[i]);
    }
    if (has_deferred) {
        ARENA_GROW(m->arena, m->deferred, m->deferred_count, m->deferred_capacity);
        m->deferred[m->deferred_count++] = (struct deferred_layer){
            arena_strdup(m->arena, f->name), position < o->segment_count ? m->plan.backup_time : 0};
    }
    if (is_kept) {
        arena_adopt(m->arena, a);
        ARENA_GROW(m->arena, m->layers, m->layer_count, o->layer_capacity);
        m->layers[m->layer_count++] = f;
    } else {
        arena_free(a);
    }
    return st;
}

static status find_segments(struct opener *o, struct survey *s)
{
    const struct restore_point_plan *t = &o->point->plan;
    hlc_ts                           to = t->segment_to;
    uint64_t                         id = t->segment;

    if (id == 0)
        return STATUS_OK;
    TRY_RETURN(survey_segments(s, t->backup_time, to));
    o->segments = ARENA_ARRAY(o->arena, const struct segment *, s->segment_count);
    for (const struct segment *g = survey_segment(s, to, id); to > t->backup_time; g = g->parent) {
        if (g == NULL)
            return survey_missing_segment(s, to, id);
        o->segments[o->segment_count++] = g;
        to = g->name.from;
        id = g->name.parent;
    }
    return STATUS_OK;
}

/* ---- covers and sorted runs ---- */

static int compare_starts(const void *a, const void *b, UNUSED void *ctx)
{
    return slice_cmp((*(const struct extent *const *)a)->start,
                     (*(const struct extent *const *)b)->start);
}

static void add_cover(struct restore_point *m, size_t *capacity, struct cover c)
{
    if (m->cover_count > 0 && m->covers[m->cover_count - 1].image == c.image) {
        m->covers[m->cover_count - 1].end = c.end;
        return;
    }
    HEAP_GROW(env_heap(m->env), m->covers, m->cover_count, *capacity);
    m->covers[m->cover_count++] = c;
}

/* A sweep over the keys. images[0, open) contain `at`, and images[next, count) begin above it. */
static status make_covers(struct opener *o)
{
    size_t count = hmap_count(&o->images), position = 0, open = 0, next = 0, capacity = 0;
    const struct extent **images = ARENA_ARRAY(o->arena, const struct extent *, count);
    slice                 at = SLICE_EMPTY, bounds;
    void                 *image;

    for (size_t i = 0; hmap_next(&o->images, &position, &bounds, &image); i++)
        images[i] = image;
    TRY_RETURN(task_sort(o->point->env, images, count, sizeof *images, compare_starts));
    while (open > 0 || next < count) {
        if (open == 0)
            at = images[next]->start;
        while (next < count && slice_eq(images[next]->start, at))
            images[open++] = images[next++];
        struct cover c = {.start = at, .image = images[0]};
        for (size_t i = 1; i < open; i++)
            if (images[i]->to > c.image->to)
                c.image = images[i];
        at = c.image->end;
        if (next < count && slice_cmp(images[next]->start, at) < 0)
            at = images[next]->start;
        c.end = at;
        add_cover(o->point, &capacity, c);
        for (size_t i = open; i-- > 0;)
            if (slice_cmp(images[i]->end, at) <= 0)
                images[i] = images[--open];
        TRY_RETURN(task_pause(o->point->env));
    }
    return STATUS_OK;
}

static struct sorted_run *add_sorted_run(struct restore_point *m, struct sorted_run l)
{
    ARENA_GROW(m->arena, m->sorted_runs, m->sorted_run_count, m->sorted_run_capacity);
    m->sorted_runs[m->sorted_run_count] = l;
    return &m->sorted_runs[m->sorted_run_count++];
}

static status finish_sorting(struct restore_point *m, struct sorter *sorter)
{
    const struct sorted_run *sorted;
    size_t                   count;

    TRY_RETURN(sorter_finish(sorter, &sorted, &count));
    for (size_t i = 0; i < count; i++)
        add_sorted_run(m, sorted[i]);
    return STATUS_OK;
}

static int compare_bounds(const void *a, const void *b, void *ctx)
{
    int order = compare_starts(a, b, ctx);

    return order != 0 ? order
                      : slice_cmp((*(const struct extent *const *)a)->end,
                                  (*(const struct extent *const *)b)->end);
}

static status make_sorted_runs(struct opener *o)
{
    struct restore_point *m = o->point;

    TRY_RETURN(task_sort(o->point->env, o->changes.extents, o->changes.count,
                         sizeof *o->changes.extents, compare_bounds));
    for (size_t i = 0; i < o->changes.count; i++) {
        const struct extent *x = o->changes.extents[i];
        struct sorted_run   *l = NULL;

        for (size_t k = 0; k < m->sorted_run_count && l == NULL; k++)
            if (slice_cmp(m->sorted_runs[k].extents[m->sorted_runs[k].count - 1]->end, x->start) <=
                0)
                l = &m->sorted_runs[k];
        if (l == NULL)
            l = add_sorted_run(m, (struct sorted_run){0});
        ARENA_GROW(m->arena, l->extents, l->count, l->capacity);
        l->extents[l->count++] = x;
        TRY_RETURN(task_pause(m->env));
    }
    return finish_sorting(m, m->sorter);
}

/* ---- deferred changes ---- */

/* The first loaded span that ends above `key`; NULL: none. */
static const struct restore_span *find_loaded(const struct restore_point *m, slice key)
{
    size_t at;

    LOWER_BOUND(at, m->loaded_count, slice_cmp(m->loaded[at].end, key) <= 0);
    return at < m->loaded_count ? &m->loaded[at] : NULL;
}

static status load_data_segment(struct restore_point *m, const struct data_segment *p, hlc_ts known)
{
    for (const struct extent *x = p->extents; x < p->extents + p->extent_count; x++) {
        const struct restore_span *s = find_loaded(m, x->start);

        if (!x->is_image && x->to > known && x->from < m->time && is_deferred(m, x) && s != NULL &&
            slice_cmp(s->start, x->end) <= 0)
            TRY_RETURN(sorter_add(m->deferred_sorter, x, known, m->time));
        TRY_RETURN(task_pause(m->env));
    }
    return STATUS_OK;
}

/* The manifest is read again: those of a day's archive would take too much memory. */
static status load_layer(void *point, size_t position)
{
    struct restore_point       *m = point;
    SCOPED(arena) struct arena *a = arena_new(env_heap(m->env), NULL);
    struct manifest             f;
    status                      st = read_manifest(m, m->deferred[position].name, a, &f);

    for (size_t i = 0; st_ok(st) && i < f.data_segment_count; i++) {
        st = load_data_segment(m, &f.data_segments[i], m->deferred[position].known);
        blocks_forget(m->cache, &f.data_segments[i]);
    }
    return st;
}

static int compare_spans(const void *a, const void *b, UNUSED void *ctx)
{
    return slice_cmp(((const struct restore_span *)a)->start,
                     ((const struct restore_span *)b)->start);
}

status restore_point_load(struct restore_point *m, const struct restore_span *spans, size_t count)
{
    ASSERT(m->deferred_sorter != NULL);
    if (m->loaded != NULL)
        return STATUS_OK;
    m->loaded = ARENA_ARRAY(m->arena, struct restore_span, count + 1);
    m->loaded_count = count;
    for (size_t i = 0; i < count; i++)
        m->loaded[i] = (struct restore_span){arena_copy(m->arena, spans[i].start),
                                             arena_copy(m->arena, spans[i].end)};
    TRY_RETURN(task_sort(m->env, m->loaded, count, sizeof *m->loaded, compare_spans));
    TRY_RETURN(task_each(m->env, m->deferred_count, load_layer, m));
    TRY_RETURN(finish_sorting(m, m->deferred_sorter));
    m->is_loaded = true;
    return STATUS_OK;
}

status restore_point_require(struct restore_point *m, slice start, slice end)
{
    const struct restore_span *s;

    if (m->defers_from.size == 0 || slice_cmp(end, m->defers_from) <= 0)
        return STATUS_OK;
    TRY_RETURN(restore_point_load(m, &(struct restore_span){SLICE_EMPTY, SLICE_LIT("\xff")}, 1));
    s = find_loaded(m, start);
    if (!m->is_loaded || s == NULL || slice_cmp(start, s->start) < 0 || slice_cmp(s->end, end) < 0)
        return status_new(ST_INTERNAL, "a scan of a backup needs keys that were not loaded");
    return STATUS_OK;
}

/* ---- the restore point ---- */

static status build(struct opener *o, struct survey *s, slice packed_plan)
{
    TRY_RETURN(restore_plan_decode(packed_plan, o->point->arena, &o->point->plan));
    o->point->time = o->point->plan.time;
    TRY_RETURN(find_segments(o, s));
    TRY_RETURN(task_each(s->env, o->segment_count + o->point->plan.backup_count, take_layer, o));
    TRY_RETURN(make_covers(o));
    return make_sorted_runs(o);
}

status restore_point_open(struct env *env, struct objstore *store, slice packed_plan,
                          const struct restore_point_options *options, struct restore_point **out)
{
    SCOPED(survey) struct survey s;
    struct restore_point        *m = heap_must_alloc(env_heap(env), 1, sizeof *m);
    struct restore_point_options given =
        options != NULL ? *options : (struct restore_point_options){0};

    survey_init(&s, env, store);
    m->env = env;
    m->store = store;
    m->arena = arena_new(env_heap(env), NULL);
    m->cache = blocks_new(env, store);
    if (given.sort_size == 0)
        given.sort_size = SORT_BUFFER_SIZE;
    m->sorter = sorter_new(env, m->cache, given.temp_dir, given.sort_size);
    if (given.defers_from.size > 0) {
        m->defers_from = arena_copy(m->arena, given.defers_from);
        m->deferred_sorter = sorter_new(env, m->cache, given.temp_dir, given.sort_size);
    }
    buf_init(&m->extras, env_heap(env));

    struct opener o = {.point = m, .arena = s.arena, .extras_position = SIZE_MAX};
    hmap_init(&o.images, env_heap(env));
    status st = build(&o, &s, packed_plan);
    hmap_deinit(&o.images);
    if (st_ok(st))
        *out = m;
    else
        restore_point_close(m);
    return st;
}

void restore_point_close(struct restore_point *m)
{
    if (m == NULL)
        return;
    sorter_free(m->sorter);
    sorter_free(m->deferred_sorter);
    blocks_free(m->cache);
    buf_deinit(&m->extras);
    heap_free(m->covers);
    arena_free(m->arena);
    heap_free(m);
}

hlc_ts restore_point_time(const struct restore_point *m)
{
    return m->time;
}

const struct layer_header *restore_point_backup(const struct restore_point *m)
{
    return &m->backup;
}

slice restore_point_extras(const struct restore_point *m)
{
    return buf_slice(&m->extras);
}

static status check_layer(void *arg, size_t position)
{
    const struct restore_point *m = arg;

    return data_segment_check_files(m->env, m->store, m->layers[position]->data_segments,
                                    m->layers[position]->data_segment_count);
}

status restore_point_check_files(struct restore_point *m)
{
    return task_each(m->env, m->layer_count, check_layer, m);
}
