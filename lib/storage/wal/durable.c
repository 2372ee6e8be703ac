/* A store's directory: lock file, identity, group commit and background work. */
#include "storage/wal/durable.h"

#include <inttypes.h>

#include "base/assert.h"
#include "base/log.h"
#include "env/request.h"
#include "env/spans.h"
#include "storage/wal/durable_internal.h"
#include "storage/store_files.h"

enum {
    SEGMENT_SIZE_DEFAULT = 8 << 20,
    RAFT_CACHE_DEFAULT = 64 << 20,
    GROUP_BYTES_MAX = 8 << 20,
    SEGMENTS_OPENED = 3,          /* more segments than this at startup trigger a flush */
    SPACE_CHECK_US = 1000 * 1000, /* between checks for space on a full disk */
};

char *durable_segment_path(struct durable *d, uint64_t number)
{
    return store_file_path(env_heap(d->env), d->path, STORE_FILE_LOG, number);
}

static char *named_path(struct durable *d, const char *name)
{
    struct buf b;

    buf_init(&b, env_heap(d->env));
    buf_printf(&b, "%s/%s", d->path, name);
    buf_cstr(&b);
    return b.data;
}

status durable_sync_dir(struct durable *d)
{
    return env_sync_dir(d->env, d->path, ENV_POOL_LOG_SYNC);
}

/* The only place that stops a store. */
void durable_stop(struct durable *d, status reason)
{
    if (d->e->state != ENGINE_STOPPED) {
        d->e->state = ENGINE_STOPPED;
        log_error(env_log(d->env), "the store stopped", kv_str("store", d->path),
                  kv_status(reason));
        if (d->on_stop != NULL)
            d->on_stop(d->on_stop_ctx, reason);
    }
    st_clear(reason);
}

/* ---- group commit ---- */

/* A fiber waiting in durable_commit(). Lives on that fiber's stack. */
struct committer {
    struct list      link;
    struct log_batch batch;
    bool             sync, is_done;
    status           st;
};

static void take_group(struct durable *d, struct commit_group *g)
{
    /* On a full disk, a batch that frees space must not fail together with one that does not. */
    size_t count_max = d->e->state == ENGINE_READ_ONLY ? 1 : GROUP_BATCHES_MAX;
    size_t bytes = 0;

    g->count = g->batch_count = 0;
    g->sync = false;
    while (!list_empty(&d->queue) && g->count < count_max &&
           (g->count == 0 || bytes < GROUP_BYTES_MAX)) {
        struct committer *c = CONTAINER_OF(list_pop_front(&d->queue), struct committer, link);

        g->members[g->count++] = c;
        g->sync = g->sync || c->sync;
        bytes += c->batch.bytes.size;
        if (c->batch.bytes.size > 0)
            g->batches[g->batch_count++] = c->batch;
    }
}

static void note_space(struct durable *d, bool has_space)
{
    struct engine *e = d->e;

    if (!has_space)
        metric_add(&e->metrics.disk_full, 1);
    if (e->state == (has_space ? ENGINE_READ_ONLY : ENGINE_RUNNING)) {
        e->state = has_space ? ENGINE_RUNNING : ENGINE_READ_ONLY;
        if (has_space)
            log_info(env_log(d->env), "the store accepts writes again", kv_str("store", d->path));
        else
            log_error(env_log(d->env), "the disk is full, the store refuses writes",
                      kv_str("store", d->path));
    }
}

/* A full disk does not prevent opening the store. */
status durable_make_ready(struct durable *d)
{
    status st = log_make_ready(d);

    if (status_code(st) != ST_DISK_FULL)
        return st;
    st_clear(st);
    note_space(d, false);
    st = log_make_small_ready(d);
    if (status_code(st) != ST_DISK_FULL)
        return st;
    st_clear(st);
    return STATUS_OK;
}

/* Returns the error for each member of a group that could not be written. */
static status failure_of(struct durable *d, status st)
{
    enum status_code code = status_code(st);

    if (code == ST_DISK_FULL || code == ST_LIMIT_EXCEEDED || code == ST_OUT_OF_MEMORY)
        return status_copy(st);
    return status_new(ST_OUTCOME_UNKNOWN, "could not sync the log of store \"%s\": %s", d->path,
                      status_message(st));
}

static void apply_batch(struct durable *d, const struct log_batch *b, bool sync)
{
    status st;

    if (b->content == LOG_BATCH) {
        d->owner->apply(d->e, b->bytes, sync ? APPLY_SYNCED : APPLY_UNSYNCED);
        return;
    }
    st = raft_log_apply(&d->raft, b->bytes, b->place);
    ASSERT(st_ok(st)); /* it was checked before it was written */
    DCHECK(raft_log_check_changed(&d->raft, b->bytes));
    raft_cache_put(&d->raft, b->place.sequence, b->bytes);
}

/* Applies the group in log order. A yield in between would expose a partial group. */
static void apply_group(struct durable *d, const struct commit_group *g)
{
    for (size_t i = 0; i < g->batch_count; i++)
        apply_batch(d, &g->batches[i], g->sync);
    d->applied = d->sequence;
    if (g->sync && d->has_unsynced)
        d->owner->note_durable(d->e);
    d->has_unsynced = !g->sync;
    d->owner->group_applied(d->e);
}

static void finish_group(struct durable *d, struct commit_group *g, status st)
{
    enum status_code code = status_code(st);

    if (st_ok(st))
        apply_group(d, g);
    for (size_t i = 0; i < g->count; i++) {
        g->members[i]->st = st_ok(st) ? STATUS_OK : failure_of(d, st);
        g->members[i]->is_done = true;
    }
    if (code == ST_DISK_FULL)
        note_space(d,
                   false); /* only space_check_fiber() undoes this: a small batch proves nothing */
    if (st_ok(st) || code == ST_DISK_FULL || code == ST_LIMIT_EXCEEDED || code == ST_OUT_OF_MEMORY)
        st_clear(st);
    else
        durable_stop(d, st);
    DCHECK(durable_check(d));
}

/* Only one fiber at a time creates segments. */
static void preparing_begin(struct durable *d)
{
    while (d->busy || d->is_preparing)
        env_wait_uncancelled(d->env, d->busy ? &d->done : &d->idle);
    d->is_preparing = true;
}

static void preparing_end(struct durable *d)
{
    d->is_preparing = false;
    env_broadcast(d->env, &d->idle);
}

/* If a full segment can be prepared, there is space again for the writes that were refused. */
static bool find_space(struct durable *d)
{
    status st;
    bool   found;

    (void)ballast_collect(d);
    preparing_begin(d);
    st = log_make_ready(d);
    preparing_end(d);
    found = st_ok(st);
    st_clear(st); /* the next check or commit will see the error again */
    return found;
}

static void space_check_fiber(struct env *env, void *arg)
{
    struct durable *d = arg;
    bool            found = find_space(d);

    if (!found && !d->is_closing) { /* for the next check */
        d->owner->on_disk_full(d->e);
        if (d->raft.is_used)
            raft_log_free_before(&d->raft, d->raft.engine_start);
    }
    if (found && d->e->state == ENGINE_READ_ONLY) {
        log_keep_reserve(d);
        note_space(d, true);
    }
    d->space_check_at_us = env_mono_us(env) + SPACE_CHECK_US;
    d->is_checking_space = false;
    env_broadcast(env, &d->idle);
}

static void start_space_check(struct durable *d)
{
    if (d->is_checking_space || d->is_closing || env_mono_us(d->env) < d->space_check_at_us)
        return;
    d->is_checking_space = true;
    status st = env_spawn_service(d->env, "space check", space_check_fiber, d, NULL);
    if (!st_ok(st)) {
        d->is_checking_space = false;
        st_clear(st);
    }
}

static void start_background(struct durable *d)
{
    if (d->e->state == ENGINE_READ_ONLY) {
        start_space_check(d);
        return;
    }
    log_prepare_next(d);
    log_write_back(d);
    if (d->current.number != d->noted_segment) {
        d->noted_segment = d->current.number;
        raft_log_note_segment(&d->raft);
    }
}

/* As the group leader, writes one group for the queued committers. */
static void lead(struct durable *d)
{
    struct commit_group *g = &d->group;
    status               st;

    d->busy = true;
    /* Let fibers that are ready to commit join the group. Running them costs less than a separate
     * sync. */
    env_yield(d->env);
    take_group(d, g);
    if (d->e->state == ENGINE_STOPPED)
        st = status_new(ST_IO_ERROR, "the store has stopped");
    else
        st = log_write_group(d, g->batches, g->batch_count, g->sync);
    finish_group(d, g, st);
    d->busy = false;
    env_broadcast(d->env, &d->done);
    if (d->e->state != ENGINE_STOPPED)
        start_background(d);
}

/* Not inlined, so that the compiler does not warn about a local variable that escapes into the
 * list. */
static NOINLINE void enqueue(struct durable *d, struct committer *c)
{
    list_push_back(&d->queue, &c->link);
}

status durable_write(struct durable *d, const struct log_batch *b, bool sync)
{
    struct committer  c = {.batch = *b, .sync = sync};
    struct span_timer timer;

    if (b->bytes.size == 0 && !sync)
        return STATUS_OK;
    if (b->content == LOG_RAFT)
        d->raft.is_used = true;
    if (b->bytes.size > 0 && sync) /* ignores the empty syncs of flushes */
        d->has_synced = d->recycles = true;
    span_begin(d->env, &timer, SPAN_LOG_WRITE);
    enqueue(d, &c);
    while (!c.is_done) {
        if (d->busy || d->pauses > 0) {
            env_wait_uncancelled(d->env, &d->done);
            continue;
        }
        lead(d);
    }
    return span_end_with(d->env, &timer, c.st);
}

status durable_commit(struct durable *d, slice encoded, bool sync)
{
    return durable_write(d, &(struct log_batch){.bytes = encoded, .content = LOG_BATCH}, sync);
}

/* `pauses` blocks the next group. Otherwise a steady stream of commits could starve this fiber. */
void durable_pause(struct durable *d)
{
    d->pauses++;
    while (d->busy)
        env_wait_uncancelled(d->env, &d->done);
    d->pauses--;
    d->busy = true;
}

void durable_resume(struct durable *d)
{
    ASSERT(d->busy);
    d->busy = false;
    env_broadcast(d->env, &d->done);
}

/* The part of durable_write_raft() that excludes other writers. */
static status write_alone(struct durable *d, const struct buf *ops, bool sync)
{
    struct commit_group *g = &d->group;
    status               st, told;

    g->count = 0;
    g->batch_count = 1;
    g->batches[0] = (struct log_batch){
        .bytes = buf_slice(ops), .content = LOG_RAFT, .may_use_reserve = true, .frees_log = true};
    g->sync = sync;
    st = log_write_group(d, g->batches, 1, sync);
    told = st_ok(st) ? STATUS_OK : failure_of(d, st);
    finish_group(d, g, st);
    return told;
}

status durable_write_raft(struct durable *d, void (*compose)(void *ctx, struct buf *ops), void *ctx,
                          bool sync)
{
    struct buf ops;
    status     st = STATUS_OK;

    buf_init(&ops, env_heap(d->env));
    durable_pause(d);
    if (d->e->state == ENGINE_STOPPED)
        st = status_new(ST_IO_ERROR, "the store has stopped");
    else
        compose(ctx, &ops);
    if (ops.size > 0)
        st = write_alone(d, &ops, sync);
    durable_resume(d);
    buf_deinit(&ops);
    return st;
}

status durable_end_segment(struct durable *d)
{
    status st = STATUS_OK;

    durable_pause(d);
    while (d->is_preparing)
        env_wait_uncancelled(d->env, &d->idle);
    d->is_preparing = true;
    if (d->e->state == ENGINE_RUNNING)
        st = log_end_segment(d);
    preparing_end(d);
    durable_resume(d);
    return st;
}

status durable_reserve(struct durable *d, uint64_t bytes, bool may_use_reserve)
{
    status st = STATUS_OK;

    if (LIKELY(log_has_space(d, bytes)))
        return STATUS_OK;
    preparing_begin(d);
    if (!log_has_space(d, bytes) && !d->is_closing && d->e->state != ENGINE_STOPPED)
        st = log_ensure_space(d, bytes, may_use_reserve);
    preparing_end(d);
    if (status_code(st) == ST_DISK_FULL) {
        note_space(d, false);
        start_space_check(d);
    }
    return st;
}

void durable_stats(const struct durable *d, struct engine_stats *out)
{
    out->log_size = d->log_bytes;
    out->disk_size = (d->old_count + d->ready_count + d->recycled_count) * d->segment_size;
}

/* ---- opening and closing ---- */

static bool is_zero(const uint8_t id[16])
{
    static const uint8_t zero[16];

    return memcmp(id, zero, sizeof zero) == 0;
}

static status check_identity(struct durable *d, const struct engine_options *o,
                             const struct identity *found)
{
    if (!is_zero(o->cluster_id) && memcmp(o->cluster_id, found->cluster_id, 16) != 0)
        return status_new(ST_CONFIG_ERROR, "store \"%s\" belongs to another cluster", d->path);
    if (o->node_id != 0 && o->node_id != found->node_id)
        return status_new(ST_CONFIG_ERROR, "store \"%s\" belongs to node %" PRIu64 ", not %" PRIu64,
                          d->path, found->node_id, o->node_id);
    if (o->store_id != 0 && o->store_id != found->store_id)
        return status_new(ST_CONFIG_ERROR, "store \"%s\" is store %" PRIu64 ", not %" PRIu64,
                          d->path, found->store_id, o->store_id);
    return STATUS_OK;
}

static status read_identity(struct durable *d, const struct engine_options *o, const char *path)
{
    struct engine_identity *id = &d->e->identity;
    struct arena           *arena = arena_new(env_heap(d->env), NULL);
    struct identity         found;
    slice                   bytes;
    status                  st;

    TRY(st, env_file_read_all(d->env, path, 4096, arena, &bytes), out);
    if (!identity_take(bytes, &found)) {
        st = status_hint(status_new(ST_CORRUPT, "file \"%s\" is damaged", path),
                         "\"linera-dump store %s --rebuild\" recreates it from the other files.",
                         d->path);
        goto out;
    }
    TRY(st, identity_check_version(&found, d->path), out);
    TRY(st, check_identity(d, o, &found), out);
    memcpy(id->cluster_id, found.cluster_id, sizeof id->cluster_id);
    memcpy(id->incarnation, found.incarnation, sizeof id->incarnation);
    id->node_id = found.node_id;
    id->store_id = found.store_id;
    id->is_new = false;
    d->version = found.version;
out:
    arena_free(arena);
    return st;
}

/* Returns whether this kind of file is created only after the identity is durable. */
static bool is_of_whole_store(enum store_file_kind kind)
{
    return kind == STORE_FILE_TABLE || kind == STORE_FILE_MANIFEST || kind == STORE_FILE_CURRENT;
}

/* A directory without an identity file holds no store files, or a store whose creation was
 * interrupted, which has at most log segments. An interrupted copy shares its files with another
 * store. */
static status remove_half_made(struct durable *d)
{
    struct arena *arena = arena_new(env_heap(d->env), NULL);
    const char  **names;
    size_t        count;
    uint64_t      number;
    status        st;

    TRY(st, env_list_dir(d->env, d->path, arena, &names, &count), out);
    for (size_t i = 0; i < count && st_ok(st); i++) {
        if (is_of_whole_store(store_file_kind(names[i], &number)))
            st = status_new(ST_CORRUPT,
                            "store \"%s\" has lost its identity file, or is an unfinished copy",
                            d->path);
    }
    for (size_t i = 0; i < count && st_ok(st); i++) {
        char *path = named_path(d, names[i]);

        if (store_file_kind(names[i], &number) == STORE_FILE_LOG)
            st = env_unlink(d->env, path);
        heap_free(path);
    }
out:
    arena_free(arena);
    return st;
}

/* Truncates a path to its parent directory. Returns false if there is none. */
static bool cut_name(char *path)
{
    char *slash = strrchr(path, '/');

    if (slash == NULL) {
        if (strcmp(path, ".") == 0)
            return false;
        memcpy(path, ".", 2);
        return true;
    }
    if (slash == path && slash[1] == '\0')
        return false;
    slash[slash == path ? 1 : 0] = '\0';
    return true;
}

status durable_sync_parent(struct durable *d, const char *path)
{
    char  *parent = heap_strdup(env_heap(d->env), path);
    status st;

    ASSERT(parent[0] != '\0');
    (void)cut_name(parent);
    st = env_sync_dir(d->env, parent, ENV_POOL_LOG_SYNC);
    heap_free(parent);
    return st;
}

/* Makes the directory entries of the store and of its ancestors durable, because a killed process
 * may have created them without a sync. Errors further up are ignored, because this process may not
 * be allowed to open those directories. */
static status sync_names_above(struct durable *d)
{
    char  *path = heap_strdup(env_heap(d->env), d->path);
    status st = durable_sync_parent(d, path);

    (void)cut_name(path);
    while (st_ok(st) && cut_name(path))
        st_clear(env_sync_dir(d->env, path, ENV_POOL_LOG_SYNC));
    heap_free(path);
    return st;
}

/* Creates the keys and the first segment before the identity. So an identity without a log always
 * means data loss, and an encrypted store always has keys. */
static status write_identity(struct durable *d, const struct engine_options *o)
{
    const struct engine_identity *id = &d->e->identity;

    TRY_RETURN(sync_names_above(d));
    TRY_RETURN(remove_half_made(d));
    if (o->store_key != NULL)
        TRY_RETURN(keyring_create(d->env, d->path, id->incarnation, o->store_key, &d->keyring));
    d->number_next = 1;
    TRY_RETURN(log_make_ready(d));
    d->version = IDENTITY_VERSION_OLDEST;
    return durable_write_identity(d, d->path, d->version);
}

/* Opens the keyring of an existing store. */
static status open_keys(struct durable *d, const struct engine_options *o)
{
    if (!keyring_exists(d->env, d->path)) {
        if (o->store_key == NULL)
            return STATUS_OK;
        return status_hint(
            status_new(ST_CONFIG_ERROR, "store \"%s\" is not encrypted, but a key was given",
                       d->path),
            "Encryption is chosen when a store is created: dump it into a new one. If this store "
            "was encrypted, its file \"keys\" is gone.");
    }
    if (o->store_key == NULL)
        return status_hint(status_new(ST_CONFIG_ERROR, "store \"%s\" is encrypted", d->path),
                           "Give its key.");
    return keyring_open(d->env, d->path, d->e->identity.incarnation, o->store_key, o->old_store_key,
                        &d->keyring);
}

static status open_identity(struct durable *d, const struct engine_options *o)
{
    char  *path = named_path(d, "identity");
    status st;

    if (env_file_exists(d->env, path)) {
        st = read_identity(d, o, path);
        if (st_ok(st))
            st = open_keys(d, o);
    } else if (o->must_exist) {
        st = status_new(ST_UNDEFINED_FILE, "there is no store in \"%s\"", d->path);
    } else {
        st = write_identity(d, o);
    }
    heap_free(path);
    return st;
}

/* The file "lock" may be deleted while a process uses the store. Not every file system can lock a
 * directory, so only a conflict is an error. */
static status lock_directory(struct durable *d)
{
    status st = env_lock_file(d->env, d->path, &d->directory_lock);

    if (status_code(st) == ST_STORE_LOCKED)
        return st;
    st_clear(st);
    return STATUS_OK;
}

static status open_directory(struct durable *d, const struct engine_options *o)
{
    char  *path;
    status st;

    if (!env_file_exists(d->env, d->path)) {
        if (o->must_exist)
            return status_new(ST_UNDEFINED_FILE, "there is no store in \"%s\"", d->path);
        TRY_RETURN(env_mkdir_all(d->env, d->path));
    }
    path = named_path(d, "lock");
    st = env_lock_file(d->env, path, &d->lock);
    heap_free(path);
    return st_ok(st) ? lock_directory(d) : st;
}

static struct durable *durable_new(struct engine *e, const struct log_owner *owner,
                                   const struct engine_options *o)
{
    struct heap    *heap = env_heap(e->env);
    struct durable *d = heap_must_alloc(heap, 1, sizeof *d);
    size_t          length;

    d->e = e;
    d->owner = owner;
    d->env = e->env;
    d->path = heap_strdup(heap, o->path);
    for (length = strlen(d->path); length > 1 && d->path[length - 1] == '/'; length--)
        d->path[length - 1] = '\0';
    d->segment_size = o->log_segment_size != 0 ? o->log_segment_size : SEGMENT_SIZE_DEFAULT;
    d->segment_size = MAX(d->segment_size, SEGMENT_SIZE_LEAST);
    d->on_stop = o->on_stop;
    d->on_stop_ctx = o->on_stop_ctx;
    d->ready = heap_must_alloc(heap, READY_MAX, sizeof *d->ready);
    list_init(&d->queue);
    env_cond_init(&d->done);
    env_cond_init(&d->idle);
    env_mutex_init(&d->ballast.lock);
    buf_init(&d->encoded, heap);
    raft_log_init(&d->raft, d, heap);
    d->raft.cache_size_max = o->raft_cache_size != 0 ? o->raft_cache_size : RAFT_CACHE_DEFAULT;
    return d;
}

static void durable_free(struct durable *d)
{
    log_close(d);
    raft_log_deinit(&d->raft);
    keyring_free(d->keyring);
    env_file_close(d->directory_lock);
    env_file_close(d->lock);
    env_cond_deinit(&d->done);
    env_cond_deinit(&d->idle);
    env_mutex_deinit(&d->ballast.lock);
    heap_free(d->path);
    heap_free(d);
}

status durable_open(struct engine *e, const struct log_owner *owner,
                    const struct engine_options *options, struct durable **out)
{
    struct durable *d = durable_new(e, owner, options);
    status          st;

    d->sequence = d->applied = d->synced = 1;
    TRY(st, open_directory(d, options), fail);
    TRY(st, open_identity(d, options), fail);
    log_detect_copy(d);
    if (!e->identity.is_new)
        TRY(st, durable_recover(d), fail);
    TRY(st, durable_make_ready(d), fail);
    if (e->state == ENGINE_RUNNING)
        log_keep_reserve(d);
    e->raft_log = &d->raft;
    *out = d;
    return STATUS_OK;

fail:
    durable_free(d);
    return st;
}

void durable_close(struct durable *d)
{
    status st;

    if (d == NULL)
        return;
    d->is_closing = true;
    while (d->busy || !list_empty(&d->queue))
        env_wait_uncancelled(d->env, &d->done);
    while (d->is_preparing || d->is_writing_back || d->is_checking_space || d->raft.is_gc_running)
        env_wait_uncancelled(d->env, &d->idle);
    if (d->e->state != ENGINE_STOPPED) {
        st = log_write_mark(d);
        if (st_ok(st) && d->has_current)
            st = log_record_end(d, 0); /* the segment is about to shrink */
        if (st_ok(st))
            log_trim(d);
        else
            log_warn(env_log(d->env), "could not mark the end of the log", kv_status(st));
        st_clear(st);
    }
    durable_free(d);
}

const struct keyring *durable_keyring(const struct durable *d)
{
    return d->keyring;
}

uint64_t durable_applied(const struct durable *d)
{
    return d->applied;
}

void durable_free_before(struct durable *d, uint64_t sequence)
{
    raft_log_free_before(&d->raft, sequence);
    d->log_bytes = d->old_count * d->segment_size;
}

/* Each restart starts a new segment, because recovered segments are never written again. */
void durable_note_opened(struct durable *d)
{
    if (d->old_count > SEGMENTS_OPENED)
        d->owner->shorten_log(d->e);
}
