#include "storage/lsm/sstable/file_cache.h"

#include "base/assert.h"
#include "env/cpu.h"
#include "env/file_share.h"
#include "env/store_thread.h"
#include "storage/knobs.h"

enum { DESCRIPTORS_SHARE = 4 }; /* the rest is for connections, the log and new tables */

struct cached_file {
    struct env        *env;
    struct file_cache *cache;
    struct list        link;
    /* 0: closed. Otherwise 1 plus the number of pins. A pin acquires `file` and `generation`, and
     * an eviction acquires the end of all reads. */
    _Atomic uint32_t   refs;
    _Atomic bool       was_read; /* since the last eviction attempt; implies no ordering */
    struct env_file   *file;
    uint64_t           generation; /* how often it was opened */
    char               path[];
};

void file_cache_init(struct file_cache *c, const struct env *env, struct lsm_metrics *metrics)
{
    uint64_t share = env_descriptor_limit(env) / DESCRIPTORS_SHARE;

    *c = (struct file_cache){.capacity = (size_t)MIN(share, (uint64_t)KNOB(OPEN_TABLES_MAX)),
                             .metrics = metrics};
    list_init(&c->open);
}

/* ---- pins ---- */

static bool try_pin(struct cached_file *f)
{
    uint32_t refs = atomic_load_explicit(&f->refs, memory_order_relaxed);

    while (refs > 0 && !atomic_compare_exchange_weak(&f->refs, &refs, refs + 1)) {
    }
    return refs > 0;
}

static void unpin(struct cached_file *f)
{
    uint32_t refs = atomic_fetch_sub(&f->refs, 1);

    ASSERT(refs > 1);
}

/* ---- on the store thread ---- */

static void close_unless_pinned(struct cached_file *f)
{
    uint32_t unpinned = 1;

    if (!atomic_compare_exchange_strong(&f->refs, &unpinned, 0))
        return;
    if (f->cache != NULL) {
        list_remove(&f->link);
        metric_set(&f->cache->metrics->tables_open, (int64_t)--f->cache->count);
    }
    env_file_close(f->file);
}

/* The second round closes files even if they were read recently. */
static void evict(struct file_cache *c)
{
    size_t round = c->count;

    for (size_t i = 0; i < 2 * round && KNOB_HIT(OPEN_TABLES_MAX, c->count > c->capacity); i++) {
        struct cached_file *f = CONTAINER_OF(list_pop_front(&c->open), struct cached_file, link);

        list_push_back(&c->open, &f->link);
        if (!atomic_exchange_explicit(&f->was_read, false, memory_order_relaxed) || i >= round)
            close_unless_pinned(f);
    }
}

static status open_and_pin(struct cached_file *f)
{
    struct file_cache *c = f->cache;
    struct env_file   *file;

    TRY_RETURN(env_file_open(f->env, f->path, ENV_READ, &file));
    if (try_pin(f)) { /* another fiber was faster */
        env_file_close(file);
        return STATUS_OK;
    }
    f->file = file;
    f->generation++;
    atomic_store(&f->refs, 2);
    if (c != NULL) {
        list_push_back(&c->open, &f->link);
        metric_set(&c->metrics->tables_open, (int64_t)++c->count);
        metric_add(&c->metrics->table_reopens, f->generation > 1);
        evict(c);
    }
    return STATUS_OK;
}

STORE_THREAD_CALL(status, open_and_pin, (struct cached_file *, f));

status file_handle_open(struct env *env, struct file_cache *c, const char *path,
                        struct file_handle *out, uint64_t *size)
{
    size_t              path_size = strlen(path) + 1;
    struct cached_file *f = heap_must_alloc(env_heap(env), 1, sizeof *f + path_size);
    status              st;

    f->env = env;
    f->cache = c;
    memcpy(f->path, path, path_size);
    *out = (struct file_handle){.env = env, .file = f};
    TRY_RETURN(open_and_pin(f));
    st = env_file_size(f->file, size);
    unpin(f);
    return st;
}

void file_handle_close(struct file_handle *h)
{
    file_handle_unshare(h);
    close_unless_pinned(h->file);
    ASSERT(atomic_load(&h->file->refs) == 0);
    heap_free(h->file);
}

/* ---- on any worker ---- */

struct file_handle file_handle_share(struct env *worker, const struct file_handle *h)
{
    return (struct file_handle){.env = worker, .file = h->file};
}

void file_handle_unshare(struct file_handle *h)
{
    env_file_unshare(h->shared);
}

status file_handle_read(struct file_handle *h, void *buf, size_t size, uint64_t offset, size_t *n)
{
    struct cached_file *f = h->file;
    status              st;

    if (UNLIKELY(!try_pin(f)))
        TRY_RETURN(VIA_STORE_THREAD(open_and_pin)(f));
    atomic_store_explicit(&f->was_read, true, memory_order_relaxed);
    /* No other fiber uses an outdated handle: its pin would have kept the descriptor open. */
    if (UNLIKELY(h->generation != f->generation)) {
        env_file_unshare(h->shared);
        h->shared = env_file_share(h->env, f->file);
        h->generation = f->generation;
    }
    st = env_file_fetch_at(h->shared, buf, size, offset, n);
    unpin(f);
    return st;
}

const char *file_handle_path(const struct file_handle *h)
{
    return h->file->path;
}
