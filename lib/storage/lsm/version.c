#include "storage/lsm/version.h"

#include <inttypes.h>

#include "base/assert.h"
#include "base/search.h"
#include "base/sort.h"
#include "storage/lsm/entry.h"

/* The tables of a level. Versions share it until an edit changes that level. */
struct level_array {
    size_t                refs, capacity;
    struct version_table *tables[];
};

/* ---- references ---- */

static struct level_array *array_of(const struct version_level *l)
{
    return (struct level_array *)(void *)((char *)l->tables - offsetof(struct level_array, tables));
}

static struct version *version_new(struct version_set *s)
{
    struct version *v = heap_must_alloc(s->heap, 1, sizeof *v);

    v->set = s;
    v->refs = 1;
    return v;
}

static struct version_file *file_of(struct version_set *s, const struct table_meta *m)
{
    struct version_file *f = umap_get(&s->files, m->number);

    if (f == NULL) {
        f = heap_must_alloc(s->heap, 1, sizeof *f);
        f->number = m->number;
        f->seal = m->seal;
        f->global_ts = m->global_ts;
        umap_put(&s->files, m->number, f);
    }
    f->refs++;
    return f;
}

static struct version_table *table_new(struct version_set *s, const struct table_meta *m)
{
    struct version_table *t = heap_must_alloc(s->heap, 1, sizeof *t);

    table_meta_copy(s->heap, m, &t->meta);
    t->refs = 1;
    t->file = file_of(s, m);
    t->file->current = t;
    return t;
}

static void table_unref(struct version_set *s, struct version_table *t, version_obsolete_fn *gone)
{
    struct version_file *f = t->file;

    ASSERT(t->refs > 0);
    if (--t->refs > 0)
        return;
    table_meta_free(&t->meta);
    heap_free(t);
    if (--f->refs > 0)
        return;
    umap_remove(&s->files, f->number);
    if (gone != NULL)
        gone(s->gone_ctx, f);
    heap_free(f);
}

static void version_free(struct version *v, version_obsolete_fn *gone)
{
    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        struct version_level *l = &v->levels[level];

        if (l->tables == NULL || --array_of(l)->refs > 0)
            continue;
        for (size_t i = 0; i < l->count; i++)
            table_unref(v->set, l->tables[i], gone);
        heap_free(array_of(l));
    }
    heap_free(v);
}

struct version *version_ref(struct version *v)
{
    v->refs++;
    return v;
}

void version_unref(struct version *v)
{
    if (v == NULL)
        return;
    ASSERT(v->refs > 0);
    if (--v->refs == 0)
        version_free(v, v->set->gone);
}

void version_set_init(struct version_set *s, struct heap *heap, version_obsolete_fn *gone,
                      void *ctx)
{
    *s = (struct version_set){.heap = heap, .next_file_number = 1, .gone = gone, .gone_ctx = ctx};
    s->gc.heap = heap;
    umap_init(&s->applied, heap);
    umap_init(&s->files, heap);
    s->current = version_new(s);
}

void version_set_deinit(struct version_set *s, version_obsolete_fn *drop)
{
    if (s->current != NULL) {
        ASSERT(s->current->refs == 1); /* readers have released their pins */
        version_free(s->current, drop);
        s->current = NULL;
        ASSERT(umap_count(&s->files) == 0);
    }
    gc_map_deinit(&s->gc);
    umap_deinit(&s->applied);
    umap_deinit(&s->files);
}

/* ---- thresholds ---- */

hlc_ts version_set_gc_least(const struct version_set *s, slice start, slice end)
{
    static const char first_data[] = {LSM_SPACE_DATA};
    slice             at = start;

    /* Meta keys have no versions, and so no threshold. They must not mask the threshold of the
     * other keys. */
    if (start.size > 0 && start.data[0] == LSM_SPACE_META &&
        (end.size == 0 || end.data[0] != LSM_SPACE_META))
        at = slice_make(first_data, sizeof first_data);
    return gc_map_least(&s->gc, at, end);
}

/* ---- edits ---- */

static status reject(const struct table_meta *t, const char *why)
{
    return status_new(ST_CORRUPT, "table %020" PRIu64 " of level %u %s", t->number,
                      (unsigned)t->level, why);
}

static status check_removed(const struct version *v, const struct manifest_edit *e, size_t at)
{
    const struct table_ref *r = &e->removed[at];
    struct table_meta       t = {.number = r->number, .level = r->level};

    if (r->level >= LSM_LEVELS || !version_has(v, r->level, r->number))
        return reject(&t, "is removed, but does not exist");
    for (size_t i = 0; i < at; i++)
        if (e->removed[i].number == r->number)
            return reject(&t, "is removed twice");
    return STATUS_OK;
}

static status check_added(const struct version_set *s, const struct manifest_edit *e, size_t at)
{
    const struct table_meta    *t = &e->added[at];
    const struct version_table *old = version_set_table(s, t->number);

    if (!table_meta_is_valid(t))
        return reject(t, "has invalid metadata");
    for (size_t i = 0; i < at; i++)
        if (e->added[i].number == t->number)
            return reject(t, "is added twice");
    if (old != NULL && !manifest_edit_removes(e, &old->meta))
        return reject(t, "is added, but already exists");
    return STATUS_OK;
}

/* Returns whether `t` overlaps a table of its level that the edit keeps. */
static bool overlaps_kept(const struct version *v, const struct manifest_edit *e,
                          const struct table_meta *t)
{
    const struct version_level *l = &v->levels[t->level];

    for (size_t i = version_seek(v, t->level, t->least);
         i < l->count && !table_meta_is_before(t, &l->tables[i]->meta); i++) {
        if (!manifest_edit_removes(e, &l->tables[i]->meta))
            return true;
    }
    return false;
}

static status check_level(const struct version_set *s, const struct manifest_edit *e,
                          unsigned level)
{
    const struct table_meta **metas = heap_must_alloc(s->heap, e->added_count + 1, sizeof *metas);
    size_t                    count = 0;
    status                    st = STATUS_OK;

    for (size_t i = 0; i < e->added_count; i++)
        if (e->added[i].level == level)
            metas[count++] = &e->added[i];
    sort_stable(s->heap, metas, count, sizeof *metas, table_meta_compare, NULL);
    for (size_t i = 0; i < count && st_ok(st); i++)
        if ((i > 0 && !table_meta_is_before(metas[i - 1], metas[i])) ||
            overlaps_kept(s->current, e, metas[i]))
            st = reject(metas[i], "overlaps another one");
    heap_free(metas);
    return st;
}

status version_set_check_edit(const struct version_set *s, const struct manifest_edit *e)
{
    if (e->next_file_number > MANIFEST_NUMBER_MAX)
        return status_new(ST_CORRUPT, "the next file number is too large");
    for (size_t i = 0; i < e->removed_count; i++)
        TRY_RETURN(check_removed(s->current, e, i));
    for (size_t i = 0; i < e->added_count; i++)
        TRY_RETURN(check_added(s, e, i));
    for (unsigned level = 1; level < LSM_LEVELS; level++)
        TRY_RETURN(check_level(s, e, level));
    return STATUS_OK;
}

/* Gives the level an array of its own, with space for another table. */
static void level_unshare(struct heap *heap, struct version_level *l)
{
    struct level_array *old = l->tables != NULL ? array_of(l) : NULL, *own;
    size_t              capacity = l->count + l->count / 8 + 8;

    if (old != NULL && old->refs == 1 && l->count < old->capacity)
        return;
    own = heap_must_alloc(heap, 1, sizeof *own + capacity * sizeof(struct version_table *));
    own->refs = 1;
    own->capacity = capacity;
    l->tables = own->tables;
    if (old == NULL)
        return;
    memcpy(own->tables, old->tables, l->count * sizeof(struct version_table *));
    if (--old->refs == 0) {
        heap_free(old);
        return;
    }
    for (size_t i = 0; i < l->count; i++)
        own->tables[i]->refs++;
}

/* The caller takes over the level's reference. */
static void remove_table(struct version *v, struct version_table *t)
{
    struct version_level *l = &v->levels[t->meta.level];
    size_t at = t->meta.level > 0 ? version_seek(v, t->meta.level, t->meta.least) : 0;

    while (at < l->count && l->tables[at] != t)
        at++;
    ASSERT(at < l->count);
    level_unshare(v->set->heap, l);
    memmove(l->tables + at, l->tables + at + 1, (--l->count - at) * sizeof(struct version_table *));
    l->size -= t->meta.size;
    l->entries -= t->meta.entries;
    t->file->current = NULL;
}

/* The table added last is the newest, and level 0 starts with the newest. */
static void add_table(struct version *v, const struct table_meta *m)
{
    struct version_level *l = &v->levels[m->level];
    size_t                at = m->level > 0 ? version_seek(v, m->level, m->least) : 0;

    level_unshare(v->set->heap, l);
    memmove(l->tables + at + 1, l->tables + at, (l->count++ - at) * sizeof(struct version_table *));
    l->tables[at] = table_new(v->set, m);
    l->size += m->size;
    l->entries += m->entries;
    version_set_note_number(v->set, m->number);
}

/* The old version is released first. Unless a reader has pinned it, no level is copied. */
static void apply_tables(struct version_set *s, const struct manifest_edit *e)
{
    struct version        *next = version_new(s);
    struct version_table **removed =
        heap_must_alloc(s->heap, e->removed_count + 1, sizeof *removed);

    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        next->levels[level] = s->current->levels[level];
        if (next->levels[level].tables != NULL)
            array_of(&next->levels[level])->refs++;
    }
    version_unref(s->current);
    s->current = next;
    for (size_t i = 0; i < e->removed_count; i++) {
        removed[i] = version_set_table(s, e->removed[i].number);
        remove_table(next, removed[i]);
    }
    for (size_t i = 0; i < e->added_count; i++)
        add_table(next, &e->added[i]);
    DCHECK(version_check(next));
    for (size_t i = 0; i < e->removed_count;
         i++) /* only now, so that a moved table keeps its file */
        table_unref(s, removed[i], s->gone);
    heap_free(removed);
}

static void apply_rest(struct version_set *s, const struct manifest_edit *e)
{
    for (size_t i = 0; i < e->applied_count; i++) {
        const struct applied_index *a = &e->applied[i];

        if (a->index == 0)
            umap_remove(&s->applied, a->range_id);
        else
            umap_put(&s->applied, a->range_id, (void *)(uintptr_t)a->index);
    }
    for (size_t i = 0; i < e->gc_count; i++)
        gc_map_raise(&s->gc, &e->gc[i]);
    if (e->log_sequence != 0)
        s->log_sequence = e->log_sequence;
    if (e->next_file_number != 0)
        version_set_note_number(s, e->next_file_number - 1);
}

void version_set_apply(struct version_set *s, const struct manifest_edit *e)
{
    if (e->added_count + e->removed_count > 0)
        apply_tables(s, e);
    apply_rest(s, e);
}

/* ---- the whole state ---- */

struct dump {
    size_t               edit_size;
    struct manifest_edit edit;
    size_t               size; /* approximate encoded size */
    status (*emit)(void *ctx, const struct manifest_edit *e);
    void *ctx;
};

static status dump_emit(struct dump *d)
{
    status st = d->emit(d->ctx, &d->edit);

    manifest_edit_reset(&d->edit);
    d->size = 0;
    return st;
}

static status dump_grown(struct dump *d, size_t size)
{
    d->size += size;
    return d->size >= d->edit_size ? dump_emit(d) : STATUS_OK;
}

static status dump_tables(struct dump *d, const struct version *v)
{
    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        const struct version_level *l = &v->levels[level];

        /* Level 0 starts with its oldest table, since what is added later is newer. */
        for (size_t i = 0; i < l->count; i++) {
            const struct table_meta *t = &l->tables[level > 0 ? i : l->count - 1 - i]->meta;

            manifest_edit_add(&d->edit, t);
            TRY_RETURN(dump_grown(d, 64 + t->least.size + t->greatest.size));
        }
    }
    return STATUS_OK;
}

static status dump_maps(struct dump *d, const struct version_set *s)
{
    size_t   pos = 0;
    uint64_t range_id;
    void    *index;

    while (umap_next(&s->applied, &pos, &range_id, &index)) {
        manifest_edit_set_applied(&d->edit, range_id, (uintptr_t)index);
        TRY_RETURN(dump_grown(d, 12));
    }
    for (size_t i = 0; i < s->gc.count; i++) {
        const struct gc_threshold *g = &s->gc.spans[i];

        manifest_edit_set_gc(&d->edit, g->start, g->end, g->ts);
        TRY_RETURN(dump_grown(d, 16 + g->start.size + g->end.size));
    }
    return STATUS_OK;
}

status version_set_dump(const struct version_set *s, size_t                             edit_size,
                        status (*emit)(void *ctx, const struct manifest_edit *e), void *ctx)
{
    struct dump d = {.edit_size = edit_size, .emit = emit, .ctx = ctx};
    status      st;

    manifest_edit_init(&d.edit, s->heap);
    TRY(st, dump_tables(&d, s->current), out);
    TRY(st, dump_maps(&d, s), out);
    d.edit.log_sequence = s->log_sequence;
    d.edit.next_file_number = s->next_file_number;
    st = dump_emit(&d);
out:
    manifest_edit_deinit(&d.edit);
    return st;
}

/* ---- look-ups ---- */

struct version_table *version_set_table(const struct version_set *s, uint64_t number)
{
    const struct version_file *f = umap_get(&s->files, number);

    return f != NULL ? f->current : NULL;
}

uint64_t version_set_new_number(struct version_set *s)
{
    return s->next_file_number++;
}

void version_set_note_number(struct version_set *s, uint64_t number)
{
    s->next_file_number = MAX(s->next_file_number, number + 1);
}

uint64_t version_set_applied(const struct version_set *s, uint64_t range_id)
{
    return (uintptr_t)umap_get(&s->applied, range_id);
}

size_t version_seek(const struct version *v, unsigned level, slice key)
{
    const struct version_level *l = &v->levels[level];
    size_t                      low = 0, high = l->count;

    ASSERT(level > 0 && level < LSM_LEVELS);
    while (low < high) {
        size_t                   middle = low + (high - low) / 2;
        const struct table_meta *t = &l->tables[middle]->meta;
        int                      c = slice_cmp(t->greatest, key);

        if (c < 0 || (c == 0 && t->greatest_open))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct version_table *version_find(const struct version *v, unsigned level, slice key)
{
    size_t i = version_seek(v, level, key);

    if (i == v->levels[level].count || slice_cmp(v->levels[level].tables[i]->meta.least, key) > 0)
        return NULL;
    return v->levels[level].tables[i];
}

size_t version_overlaps(const struct version *v, unsigned level, slice start, slice end,
                        size_t *first)
{
    const struct version_level *l = &v->levels[level];
    size_t                      from = level > 0 ? version_seek(v, level, start) : 0, n;

    *first = from;
    if (level == 0)
        return l->count;
    LOWER_BOUND(n, l->count - from, key_is_below(l->tables[from + n]->meta.least, end));
    return n;
}

bool version_any_overlap(const struct version *v, unsigned level, slice start, slice end)
{
    size_t first;

    if (level == 0)
        for (size_t i = 0; i < v->levels[0].count; i++)
            if (table_meta_overlaps(&v->levels[0].tables[i]->meta, start, end))
                return true;
    for (level = MAX(level, 1); level < LSM_LEVELS; level++)
        if (version_overlaps(v, level, start, end, &first) > 0)
            return true;
    return false;
}

bool version_has(const struct version *v, unsigned level, uint64_t number)
{
    if (v == v->set->current) {
        const struct version_table *t = version_set_table(v->set, number);

        return t != NULL && t->meta.level == level;
    }
    for (size_t i = 0; i < v->levels[level].count; i++)
        if (v->levels[level].tables[i]->meta.number == number)
            return true;
    return false;
}

size_t version_table_count(const struct version *v)
{
    size_t count = 0;

    for (unsigned level = 0; level < LSM_LEVELS; level++)
        count += v->levels[level].count;
    return count;
}

uint64_t version_size(const struct version *v)
{
    uint64_t size = 0;

    for (unsigned level = 0; level < LSM_LEVELS; level++)
        size += v->levels[level].size;
    return size;
}

void version_check(const struct version *v)
{
    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        const struct version_level *l = &v->levels[level];
        uint64_t                    size = 0, entries = 0;

        for (size_t i = 0; i < l->count; i++) {
            const struct table_meta *t = &l->tables[i]->meta;

            ASSERT(table_meta_is_valid(t));
            ASSERT(t->level == level);
            ASSERT(l->tables[i]->refs > 0);
            ASSERT(level == 0 || i == 0 || table_meta_is_before(&l->tables[i - 1]->meta, t));
            ASSERT(v != v->set->current || l->tables[i]->file->current == l->tables[i]);
            size += t->size;
            entries += t->entries;
        }
        ASSERT(size == l->size);
        ASSERT(entries == l->entries);
    }
}
