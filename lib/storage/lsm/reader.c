/* A worker's reader (storage/reader.h) is a struct lsm without sources, so iterators and lookups
 * run on it as they do on the engine.
 *
 * A *clone* is the reader's shallow copy of an open table. It borrows the index, the cipher and the
 * file of the engine's table, which stay valid while any snapshot has that table. */
#include "base/assert.h"
#include "base/codec.h"
#include "env/store_thread.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/lsm/sstable/table_internal.h"

struct table_clone {
    struct lsm_table table;
    bool             clears_versions;
};

/* ---- table clones ---- */

static status copy_table(struct lsm *parent, const struct version_table *vt,
                         struct table_clone *out)
{
    struct lsm_table *t;

    TRY_RETURN(lsm_table_of(parent, vt, &t));
    out->clears_versions = lsm_clears_versions(parent, vt);
    out->table = *t;
    return STATUS_OK;
}

STORE_THREAD_CALL(status, copy_table, (struct lsm *, parent), (const struct version_table *, vt),
                  (struct table_clone *, out));

static struct table_clone *clone_new(struct lsm *l, const struct table_clone *copy)
{
    struct table_clone *table_clone = heap_must_alloc(l->heap, 1, sizeof *table_clone);
    struct lsm_table   *t = &table_clone->table;

    *table_clone = *copy;
    t->env = l->base.env;
    t->heap = l->heap;
    t->codec = l->codec;
    t->file = file_handle_share(t->env, &t->file);
    t->readers = 0;
    list_init(&t->loads);
    env_cond_init(&t->loaded);
    return table_clone;
}

static void clone_free(struct table_clone *table_clone)
{
    if (table_clone == NULL)
        return;
    ASSERT(table_clone->table.readers == 0);
    env_cond_deinit(&table_clone->table.loaded);
    file_handle_unshare(&table_clone->table.file);
    heap_free(table_clone);
}

static NOINLINE status add_clone(struct lsm *l, const struct version_table *vt)
{
    struct table_clone copy;

    TRY_RETURN(copy_table_on_store_thread(lsm_of(l->base.parent), vt, &copy));
    if (!umap_has(&l->table_clones, vt->meta.number)) /* else another fiber was faster */
        umap_put(&l->table_clones, vt->meta.number, clone_new(l, &copy));
    return STATUS_OK;
}

status lsm_table_clone_of(struct lsm *l, const struct version_table *vt, struct lsm_table **out)
{
    struct table_clone *table_clone;

    while (UNLIKELY((table_clone = umap_get(&l->table_clones, vt->meta.number)) == NULL))
        TRY_RETURN(add_clone(l, vt));
    *out = &table_clone->table;
    return STATUS_OK;
}

bool lsm_clone_clears_versions(struct lsm *l, const struct version_table *vt)
{
    struct lsm_table *t;
    status            st;

    if (vt->meta.cleared == 0)
        return false;
    st = lsm_table_clone_of(l, vt, &t);
    if (st_ok(st))
        return CONTAINER_OF(t, struct table_clone, table)->clears_versions;
    st_clear(st);
    return true;
}

static void forget_clone(void *follower, slice number)
{
    struct lsm *l = lsm_of(CONTAINER_OF(follower, struct engine, follower));

    clone_free(umap_remove(&l->table_clones, get_u64le(number.data)));
}

void lsm_forget_table_clones(struct lsm *l, uint64_t number)
{
    char bytes[8];

    put_u64le(bytes, number);
    subscribers_notify(&l->base.readers, forget_clone, slice_make(bytes, sizeof bytes));
}

/* ---- reports to the parent engine ---- */

struct scan_report {
    lsm_scan_note_fn *fn;
    uint64_t          first, second;
    size_t            start_size; /* both bounds follow */
};

static void on_scan_report(void *parent, slice data)
{
    struct scan_report n;
    slice              keys = slice_from(data, sizeof n);

    memcpy(&n, data.data, sizeof n);
    n.fn(parent,
         (struct lsm_span){slice_make(keys.data, n.start_size), slice_from(keys, n.start_size)},
         n.first, n.second);
}

void lsm_report_to_parent(struct lsm *l, lsm_scan_note_fn *fn, struct lsm_span s, uint64_t first,
                          uint64_t second)
{
    struct scan_report     n = {fn, first, second, s.start.size};
    SCOPED(buf) struct buf data = {.heap = l->heap};

    buf_append_slice(&data, slice_make(&n, sizeof n));
    buf_append_slice(&data, s.start);
    buf_append_slice(&data, s.end);
    env_notify(l->base.parent->env, on_scan_report, lsm_of(l->base.parent), buf_slice(&data));
}

/* ---- lifecycle ---- */

struct engine *lsm_reader_new(struct env *worker, struct engine *e)
{
    struct lsm *l = heap_must_alloc(env_heap(worker), 1, sizeof *l);

    l->heap = env_heap(worker);
    l->cache = lsm_of(e)->cache;
    l->codec = block_codec_new(l->heap);
    buf_init(&l->copy, l->heap);
    umap_init(&l->table_clones, l->heap);
    return &l->base;
}

void lsm_reader_free(struct engine *reader)
{
    struct lsm *l = lsm_of(reader);
    uint64_t    number;
    void       *table_clone;

    ASSERT(l->readers == 0);
    for (size_t at = 0; umap_next(&l->table_clones, &at, &number, &table_clone);)
        clone_free(table_clone);
    umap_deinit(&l->table_clones);
    cache_release(l->pinned);
    buf_deinit(&l->copy);
    block_codec_free(l->codec);
    heap_free(l);
}
