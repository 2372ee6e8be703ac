/* Scanning a restore point. A key's value is its newest change above the timestamp of its image, or
 * else its value in the image. */
#include "base/sort.h"
#include "backup_format/restore_point.h"
#include "backup_format/task.h"
#include "range/keys.h"

enum { AHEAD_BLOCKS_MAX = 6, AHEAD_COVERS_MAX = 64, PAUSE_KEYS = 256 };

struct scan {
    struct restore_point  *point;
    slice                  end;
    restore_point_pair_fn *fn;
    void                  *arg;
    struct extent_reader  *image;
    struct merge          *changes;
    const struct version  *change; /* the next one */
    size_t   ahead; /* blocks to prefetch; starts small, because a scan may end early */
    unsigned steps;
};

static int compare_end(const void *cover, const void *key, UNUSED void *ctx)
{
    return slice_cmp(((const struct cover *)cover)->end, *(const slice *)key) <= 0 ? -1 : 1;
}

/* The position of the first cover that ends above `key`. */
static size_t find_cover(const struct restore_point *m, slice key)
{
    return sort_lower_bound(m->covers, m->cover_count, sizeof *m->covers, &key, compare_end, NULL);
}

uint64_t restore_point_size(const struct restore_point *m, slice start, slice end)
{
    uint64_t size = 0;

    for (size_t i = find_cover(m, start); i < m->cover_count; i++) {
        const struct cover *c = &m->covers[i];

        if (slice_cmp(c->start, end) >= 0)
            break;
        if (slice_cmp(c->start, start) >= 0)
            size += c->image->raw_size;
    }
    for (const struct sorted_run *l = m->sorted_runs;
         l != NULL && l < m->sorted_runs + m->sorted_run_count; l++)
        for (size_t i = sorted_run_find(l, start); i < l->count; i++) {
            if (slice_cmp(l->extents[i]->start, end) >= 0)
                break;
            if (slice_cmp(l->extents[i]->start, start) >= 0)
                size += l->extents[i]->raw_size;
        }
    return size;
}

static status check_covered(const struct restore_point *m, slice start, slice end)
{
    enum { SHOWN_MAX = 32 };
    SCOPED(buf) struct buf key = {.heap = env_heap(m->env)};

    for (size_t i = find_cover(m, start); i < m->cover_count; i++) {
        if (slice_cmp(m->covers[i].start, start) > 0)
            break;
        start = m->covers[i].end;
        if (slice_cmp(start, end) >= 0)
            return STATUS_OK;
    }
    for (size_t i = 0; i < MIN(start.size, (size_t)SHOWN_MAX); i++)
        buf_printf(&key, "%02x", (uint8_t)start.data[i]);
    return status_new(ST_CORRUPT, "backup " ID_FORMAT " does not have the keys from 0x%s on",
                      m->backup.id, buf_cstr(&key));
}

static void read_ahead(struct scan *s, size_t position)
{
    const struct restore_point *m = s->point;
    const struct block         *last = m->covers[position].image->block;
    size_t limit = MIN(m->cover_count, position + AHEAD_COVERS_MAX), blocks = 0;

    s->ahead = MIN(s->ahead + 1, (size_t)AHEAD_BLOCKS_MAX);
    for (size_t i = position + 1; i < limit && blocks < s->ahead; i++) {
        struct block *b = m->covers[i].image->block;

        if (slice_cmp(m->covers[i].start, s->end) >= 0)
            break;
        if (b == NULL || b == last)
            continue;
        blocks_expect(m->cache, b);
        last = b;
        blocks++;
    }
}

static ALWAYS_INLINE status step(struct scan *s)
{
    return ++s->steps % PAUSE_KEYS == 0 ? task_pause(s->point->env) : STATUS_OK;
}

/* Emit the next change, unless the image is newer. */
static status take_change(struct scan *s, hlc_ts image_time)
{
    const struct version *v = s->change;

    if (v->ts > image_time && !v->is_tombstone)
        TRY_RETURN(s->fn(s->arg, v->key, v->value));
    TRY_RETURN(step(s));
    return merge_next(s->changes, &s->change);
}

static status scan_image(struct scan *s, const struct extent *x, slice start, slice end)
{
    struct entries *e = &s->image->at;
    bool            is_whole = slice_eq(end, x->end);
    status          st;

    TRY_RETURN(extent_reader_open(s->image, x));
    do
        st = entries_next(e);
    while (st_ok(st) && slice_cmp(e->key, start) < 0);
    for (; st_ok(st) && (is_whole || slice_cmp(e->key, end) < 0); st = entries_next(e)) {
        int order = 1;

        while (s->change != NULL && (order = slice_cmp(s->change->key, e->key)) < 0)
            TRY_RETURN(take_change(s, x->to));
        if (order != 0 || s->change->ts <= x->to)
            TRY_RETURN(s->fn(s->arg, e->key, e->value));
        TRY_RETURN(step(s));
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status scan_covers(struct scan *s, slice start)
{
    const struct restore_point *m = s->point;

    TRY_RETURN(merge_next(s->changes, &s->change));
    for (size_t i = find_cover(m, start); slice_cmp(start, s->end) < 0; i++) {
        const struct cover *c = &m->covers[i];
        slice               end = slice_cmp(c->end, s->end) < 0 ? c->end : s->end;

        read_ahead(s, i);
        if (c->image->block != NULL)
            TRY_RETURN(scan_image(s, c->image, start, end));
        while (s->change != NULL && slice_cmp(s->change->key, end) < 0)
            TRY_RETURN(take_change(s, c->image->to));
        start = end;
    }
    return STATUS_OK;
}

/* A full backup from before cluster version 6 has no image of large values, because there were
 * none. Its later layers may have changes. */
static bool began_empty(const struct restore_point *m, slice start, slice end)
{
    size_t   cover = find_cover(m, start);
    slice    rest = start;
    uint64_t storage_id, key_id;

    return key_take_index(&rest, &storage_id, &key_id) && key_id == KEY_ID_LARGE_VALUES &&
           (cover == m->cover_count || slice_cmp(m->covers[cover].start, end) >= 0);
}

static status scan_changes(struct scan *s)
{
    TRY_RETURN(merge_next(s->changes, &s->change));
    while (s->change != NULL)
        TRY_RETURN(take_change(s, 0));
    return STATUS_OK;
}

status restore_point_scan(struct restore_point *m, slice start, slice end,
                          restore_point_pair_fn *fn, void *arg)
{
    struct scan s = {.point = m, .end = end, .fn = fn, .arg = arg};

    if (end.size == 0)
        return status_new(ST_INTERNAL, "a scan of a backup needs an end");
    if (slice_cmp(start, end) >= 0)
        return STATUS_OK;
    TRY_RETURN(restore_point_require(m, start, end));
    bool has_image = !began_empty(m, start, end);

    if (has_image)
        TRY_RETURN(check_covered(m, start, end));
    s.image = extent_reader_new(m->cache);
    s.changes = merger_new(m->env, m->cache, m->sorted_runs, m->sorted_run_count, start, end);
    status st = has_image ? scan_covers(&s, start) : scan_changes(&s);
    merger_free(s.changes);
    extent_reader_free(s.image);
    if (status_code(st) != ST_NO_DATA)
        return st;
    st_clear(st);
    return STATUS_OK;
}
