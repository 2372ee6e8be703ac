/* Writes the log: segments, records and segment rotation. log_format.h has the format, and
 * recover.c reads it.
 *
 * A commit group is encoded into one buffer. If it fits the segment, it is written with one O_DSYNC
 * write, which takes 95 us compared with 144 us for write and fdatasync. Larger groups are written
 * in chunks and synced once per segment. Every write runs on the log's thread, because even a fast
 * disk can stall without warning. */
#include "base/assert.h"
#include "base/budget.h"
#include "base/log.h"
#include "base/search.h"

#include "env/confined.h"
#include "env/request.h"
#include "storage/wal/durable_internal.h"
#include "storage/wal/log_end.h"
#include "storage/store_files.h"

enum {
    CHUNK_SIZE = 4 << 20,    /* bytes per write of a large group */
    RECORD_SIZE_LEAST = 128, /* a smaller remainder of a segment stays unused */
    /* Larger writes create larger page cache folios. Each commit into such a folio walks all its
     * buffers, which costs about 1 us. */
    ZERO_SIZE = 32 << 10,
    FILL_SYNC_US = 50 * 1000,
    TAIL_FRACTION = 16,        /* of a segment is reserved for batches that free space */
    SMALL_FRACTION = 64,       /* of the segment size, when a full segment does not fit */
    FOLIO_SIZE = 32 << 10,     /* of the page cache, given ZERO_SIZE */
    BLOCK_SIZE = 4 << 10,      /* the allocation unit of file systems */
    WRITE_BACK_SIZE = 1 << 20, /* else a switch syncs a whole segment */
    RESERVE_FRACTION = 4,      /* of the segment size, for the reserve file */
    RETRY_US = 1000 * 1000,    /* after a failure to prepare a segment in the background */
};

static void close_segment(struct open_segment *s)
{
    env_file_close(s->file);
    env_file_close(s->dsync);
    cipher_free(s->sealer.cipher);
    *s = (struct open_segment){0};
}

static status open_segment(struct durable *d, const char *path, enum env_pool pool,
                           struct open_segment *s)
{
    unsigned flags = ENV_READ | ENV_WRITE | ENV_CREATE;
    status   st;

    TRY(st, env_file_open_on(d->env, path, flags, pool, &s->file), fail);
    TRY(st, env_file_open(d->env, path, ENV_WRITE | ENV_DSYNC, &s->dsync), fail);
    return STATUS_OK;
fail:
    close_segment(s);
    return st;
}

/* Fills a segment with zeros, so that later writes allocate no blocks. That halves the cost of a
 * synced write (130 us instead of 269 us). It runs only in the background: on a slow disk it takes
 * minutes, and commits would wait for the segment. */
static status fill_with_zeros(struct durable *d, struct env_file *file)
{
    char  *zeros = heap_zalloc(env_heap(d->env), ZERO_SIZE);
    status st = zeros != NULL ? STATUS_OK : STATUS_OOM;

    for (uint64_t at = 0;
         st_ok(st) && at < d->segment_size && env_disk_sync_us(d->env) < FILL_SYNC_US;
         at += ZERO_SIZE)
        st = env_file_write_at(file, zeros, (size_t)MIN(ZERO_SIZE, d->segment_size - at), at,
                               ENV_POOL_WRITE);
    heap_free(zeros);
    return st;
}

/* Options for preparing a segment. */
struct segment_options {
    uint64_t      size;
    bool          fill; /* with zeros */
    enum env_pool pool; /* for its syncs */
};

/* Creates a new file. On error it is removed. */
static status make_segment(struct durable *d, const char *path, const struct segment_options *how,
                           struct open_segment *s)
{
    status st = open_segment(d, path, how->pool, s);

    if (!st_ok(st))
        return st;
    TRY(st, env_file_allocate_on(s->file, 0, s->size, how->pool), fail);
    if (how->fill)
        TRY(st, fill_with_zeros(d, s->file), fail);
    TRY(st, env_file_sync(s->file, how->pool), fail);
    return STATUS_OK;

fail:
    close_segment(s);
    st_clear(env_unlink(d->env, path));
    return st;
}

static status reuse_segment(struct durable *d, const char *path, enum env_pool pool,
                            struct open_segment *s)
{
    char  *old = durable_segment_path(d, d->recycled[--d->recycled_count]);
    status st = env_rename_on(d->env, old, path, pool);

    heap_free(old);
    return st_ok(st) ? open_segment(d, path, pool, s) : st;
}

/* Prepares a segment, syncs its directory entry, and adds it to the ready list. */
static status add_segment(struct durable *d, const struct segment_options *how)
{
    struct open_segment s = {.number = d->number_next++, .size = how->size};
    char               *path = durable_segment_path(d, s.number);
    status              st;

    ASSERT(d->ready_count < READY_MAX);
    st = d->recycled_count > 0 && how->size == d->segment_size
             ? reuse_segment(d, path, how->pool, &s)
             : make_segment(d, path, how, &s);
    if (st_ok(st))
        st = env_sync_dir(d->env, d->path, how->pool);
    heap_free(path);
    if (!st_ok(st)) {
        close_segment(&s);
        return st;
    }
    d->ready[d->ready_count++] = s;
    return STATUS_OK;
}

/* Any batch may use a full-size segment, so the ballast is filled first. */
static status add_whole(struct durable *d, const struct segment_options *how)
{
    TRY_RETURN(durable_fill_ballast(d, how->pool));
    return add_segment(d, how);
}

/* Prepares a segment synchronously, because a commit is waiting for it. */
static status add_ready(struct durable *d)
{
    return add_whole(d,
                     &(struct segment_options){.size = d->segment_size, .pool = ENV_POOL_LOG_SYNC});
}

status log_make_ready(struct durable *d)
{
    bool is_ready = d->ready_count > 0 && d->ready[d->ready_count - 1].size == d->segment_size;

    return is_ready ? STATUS_OK : add_ready(d);
}

/* ---- reserves for a full disk ---- */

/* A file reserves space for a store that starts on a full disk: deletes and TRUNCATE must work, or
 * the disk would stay full. Half of the file is renamed to a segment, so that no other program can
 * take its space; the other half is freed for a manifest and small tables. */
static uint64_t reserve_size(const struct durable *d)
{
    return MAX(d->segment_size / RESERVE_FRACTION, (uint64_t)2 * SEGMENT_SIZE_LEAST);
}

void log_keep_reserve(struct durable *d)
{
    char            *path = store_file_path(env_heap(d->env), d->path, STORE_FILE_RESERVE, 0);
    struct env_file *file = NULL;
    status           st = STATUS_OK;

    if (!env_file_exists(d->env, path)) {
        st = env_file_open(d->env, path, ENV_WRITE | ENV_CREATE, &file);
        if (st_ok(st))
            st = env_file_allocate(file, 0, reserve_size(d));
        env_file_close(file);
        if (!st_ok(st))
            st_clear(env_unlink(d->env, path)); /* the next opening tries again */
    }
    st_clear(st);
    heap_free(path);
}

static status use_reserve(struct durable *d)
{
    struct open_segment s = {.number = d->number_next};
    uint64_t            size;
    char               *reserve = d->spare_segment != 0
                                      ? durable_segment_path(d, d->spare_segment)
                                      : store_file_path(env_heap(d->env), d->path, STORE_FILE_RESERVE, 0);
    char               *path = durable_segment_path(d, s.number);
    status              st = STATUS_OK;

    if (!env_file_exists(d->env, reserve)) {
        st = budget_error(BUDGET_DISK, NULL, "the disk is full");
        goto out;
    }
    d->number_next++;
    d->spare_segment = 0;
    TRY(st, env_rename_on(d->env, reserve, path, ENV_POOL_LOG_SYNC), out);
    TRY(st, open_segment(d, path, ENV_POOL_LOG_SYNC, &s), out);
    TRY(st, env_file_size(s.file, &size), out);
    if (size < SEGMENT_SIZE_LEAST) { /* a power failure took its space */
        st = budget_error(BUDGET_DISK, NULL, "the disk is full");
        goto out;
    }
    s.size = MIN(size, reserve_size(d) / 2);
    TRY(st, env_file_truncate(s.file, s.size), out);
    TRY(st, env_file_sync(s.file, ENV_POOL_LOG_SYNC), out);
    TRY(st, env_sync_dir(d->env, d->path, ENV_POOL_LOG_SYNC), out);
    ASSERT(d->ready_count < READY_MAX);
    d->ready[d->ready_count++] = s;
out:
    if (!st_ok(st))
        close_segment(&s);
    heap_free(path);
    heap_free(reserve);
    return st;
}

/* Returns the size of a small segment that holds `bytes`, if that is possible. */
static uint64_t small_size(const struct durable *d, uint64_t bytes)
{
    uint64_t least = MAX(d->segment_size / SMALL_FRACTION, (uint64_t)SEGMENT_SIZE_LEAST);

    bytes += SEGMENT_HEADER_SIZE_MAX + 2 * RECORD_SIZE_LEAST;
    return MIN(MAX((bytes + BLOCK_SIZE - 1) / BLOCK_SIZE * BLOCK_SIZE, least), d->segment_size);
}

static status add_small(struct durable *d, uint64_t size)
{
    return add_segment(d, &(struct segment_options){.size = size, .pool = ENV_POOL_LOG_SYNC});
}

/* Commits may use half a segment of the ballast. The rest is needed to reclaim what they have
 * deleted. */
static status add_small_from_ballast(struct durable *d, uint64_t size, bool frees_log)
{
    status st;

    durable_begin_ballast_use(d);
    for (st = add_small(d, size);
         frees_log || d->ballast.used_by_commits + size <= d->segment_size / 2;
         st = add_small(d, size)) {
        if (!ballast_spend(d, &st, size, frees_log))
            break;
        d->ballast.used_by_commits += frees_log ? 0 : size;
    }
    durable_end_ballast_use(d);
    return st;
}

status log_make_small_ready(struct durable *d)
{
    status st;

    if (d->ready_count > 0)
        return STATUS_OK;
    st = add_small(d, small_size(d, 0));
    if (status_code(st) != ST_DISK_FULL)
        return st;
    st_clear(st);
    return use_reserve(d);
}

/* No files have these ids, so a copy stays one when it has written files of its own. */
#define IDS_OF_COPY UINT64_MAX

static uint64_t file_id(struct durable *d, enum store_file_kind kind, uint64_t number)
{
    char                *path = store_file_path(env_heap(d->env), d->path, kind, number);
    struct env_file_info info = {.id = 0};

    st_clear(env_file_info(d->env, path, &info));
    heap_free(path);
    return info.id;
}

/* A tool that replaces only the files that differ from their copies replaces one of these two. 0:
 * unknown. */
static uint64_t file_ids(struct durable *d, uint64_t segment)
{
    uint64_t of_end = file_id(d, STORE_FILE_END, 0),
             of_segment = file_id(d, STORE_FILE_LOG, segment);

    return of_end != 0 && of_segment != 0 ? 3 * of_end + of_segment : 0;
}

void log_detect_copy(struct durable *d)
{
    struct log_end end = log_end_read(d->env, d->path, STORE_FILE_END, d->e->identity.incarnation);
    uint64_t       ids = end.file_ids != 0 ? file_ids(d, end.segment) : 0;

    d->is_copy = end.file_ids == IDS_OF_COPY || (ids != 0 && ids != end.file_ids);
}

status log_record_end(struct durable *d, uint64_t segment_size)
{
    struct log_end end = {.sequence = d->synced,
                          .segment = d->old_count > 0 ? d->old[d->old_count - 1].number : 0,
                          .segment_size = segment_size};

    memcpy(end.incarnation, d->e->identity.incarnation, sizeof end.incarnation);
    end.file_ids = d->is_copy ? IDS_OF_COPY : file_ids(d, end.segment);
    TRY_RETURN(log_end_write(d->env, d->path, STORE_FILE_END, &end, ENV_POOL_LOG_SYNC));
    if (end.file_ids != 0 || (end.file_ids = file_ids(d, end.segment)) == 0)
        return STATUS_OK;
    /* The file has just been created. */
    return log_end_write(d->env, d->path, STORE_FILE_END, &end, ENV_POOL_LOG_SYNC);
}

status log_reuse_tail(struct durable *d, uint64_t number, uint64_t used)
{
    char            *path = durable_segment_path(d, number);
    uint64_t         kept = ((used + RECORD_SIZE_LEAST) / BLOCK_SIZE + 1) * BLOCK_SIZE, size;
    struct env_file *file = NULL;
    status           st;

    TRY(st, env_file_open(d->env, path, ENV_WRITE, &file), out);
    TRY(st, env_file_size(file, &size), out);
    if (size < kept + SEGMENT_SIZE_LEAST)
        goto out;
    /* Erase a torn record first: in a shorter file it would look like a log that was cut. */
    TRY(st,
        env_file_write_at(file, (char[RECORD_HEADER_SIZE]){0}, RECORD_HEADER_SIZE, used,
                          ENV_POOL_LOG_SYNC),
        out);
    TRY(st, env_file_sync(file, ENV_POOL_LOG_SYNC), out);
    if (log_end_read(d->env, d->path, STORE_FILE_END, d->e->identity.incarnation).segment == number)
        TRY(st, log_record_end(d, 0), out);
    TRY(st, env_file_truncate(file, kept), out);
    TRY(st, env_file_sync(file, ENV_POOL_LOG_SYNC), out);
    st = add_segment(d, &(struct segment_options){.size = MIN(size - kept, d->segment_size),
                                                  .pool = ENV_POOL_LOG_SYNC});
out:
    env_file_close(file);
    heap_free(path);
    if (status_code(st) != ST_DISK_FULL)
        return st;
    st_clear(st);
    return STATUS_OK;
}

static void prepare_fiber(struct env *env, void *arg)
{
    struct durable        *d = arg;
    struct segment_options how = {
        .size = d->segment_size, .fill = d->has_synced, .pool = ENV_POOL_WRITE};
    status st = add_whole(d, &how);

    d->has_synced = false;
    if (!st_ok(st)) {
        d->prepare_at_us = env_mono_us(env) + RETRY_US;
        if (status_code(st) != ST_DISK_FULL)
            log_warn(env_log(env), "could not prepare a log segment", kv_status(st));
    }
    /* The commit that needs the segment will retry and report the error. That holds for a failed
     * sync too: the file was still empty, and has been deleted. */
    st_clear(st);
    d->is_preparing = false;
    env_broadcast(env, &d->idle);
}

void log_prepare_next(struct durable *d)
{
    if (d->ready_count > 0 || d->is_preparing || d->is_closing || !d->has_current ||
        d->offset < d->current.size / 2 || env_mono_us(d->env) < d->prepare_at_us)
        return;
    d->is_preparing = true;
    status st = env_spawn_service(d->env, "log prepare", prepare_fiber, d, NULL);
    if (!st_ok(st)) {
        d->is_preparing = false;
        st_clear(st);
    }
}

static void write_back_fiber(struct env *env, void *arg)
{
    struct durable *d = arg;
    uint64_t        from = d->written_back, end = d->offset / FOLIO_SIZE * FOLIO_SIZE;

    /* Writeback runs concurrently with commits, because it blocks while the disk is busy. It
     * excludes the page that the next commit writes to. */
    d->written_back = end;
    env_file_write_back(d->current.file, from, (size_t)(end - from), ENV_POOL_WRITE);
    d->is_writing_back = false;
    env_broadcast(env, &d->idle);
}

void log_write_back(struct durable *d)
{
    status st;

    if (d->is_writing_back || d->is_closing || !d->has_current ||
        d->offset < d->written_back + WRITE_BACK_SIZE)
        return;
    d->is_writing_back = true;
    st = env_spawn_service(d->env, "log write-back", write_back_fiber, d, NULL);
    if (!st_ok(st)) {
        d->is_writing_back = false;
        st_clear(st);
    }
}

void log_note_old(struct durable *d, struct old_segment s)
{
    HEAP_GROW(env_heap(d->env), d->old, d->old_count, d->old_capacity);
    d->old[d->old_count++] = s;
}

uint64_t log_size(const struct durable *d)
{
    uint64_t size = 0;

    for (size_t i = 0; i < d->old_count; i++)
        size += d->old[i].size;
    return size;
}

const struct old_segment *log_segment_of(const struct durable *d, uint64_t sequence)
{
    size_t at;

    LOWER_BOUND(at, d->old_count, d->old[at].first_sequence <= sequence);
    return at > 0 ? &d->old[at - 1] : NULL;
}

static void unlink_segment(struct durable *d, uint64_t number)
{
    char *path = durable_segment_path(d, number);

    st_clear(env_unlink(d->env, path)); /* the next start tries again */
    durable_note_deletion(d);
    heap_free(path);
}

/* Recycling pays only with synced commits, for which a new segment would have to be zero-filled. */
void log_free_before(struct durable *d, uint64_t sequence)
{
    size_t freed = 0;

    ASSERT(sequence <= d->synced); /* both these records and their replacement are durable */
    /* A segment ends where the next one begins. The newest is never freed: it is being written, or
     * it was recovered last and the next one must be chained to its end. */
    for (; freed + 1 < d->old_count; freed++) {
        struct old_segment *s = &d->old[freed];

        if (d->old[freed + 1].first_sequence > sequence)
            break;
        if (s->is_ours && s->number >= d->stale_below && d->recycles &&
            d->recycled_count < RECYCLED_MAX) {
            d->recycled[d->recycled_count++] = s->number;
        } else {
            unlink_segment(d, s->number);
        }
    }
    d->recycles = d->recycles && freed == 0;
    if (freed > 0) {
        d->ballast.used_by_commits = 0;
        d->ballast.is_starved = false;
    }
    d->old_count -= freed;
    if (d->old_count > 0)
        memmove(d->old, d->old + freed, d->old_count * sizeof d->old[0]);
}

bool log_drop_one_recycled(struct durable *d)
{
    if (d->recycled_count == 0)
        return false;
    unlink_segment(d, d->recycled[--d->recycled_count]);
    return true;
}

void log_drop_recycled(struct durable *d)
{
    while (log_drop_one_recycled(d))
        ;
}

/* The rest of the segment may have been reserved (durable_reserve()), so a new segment must provide
 * that space. */
status log_end_segment(struct durable *d)
{
    if (!d->has_current || d->is_ended)
        return STATUS_OK;
    if (d->ready_count < READY_MAX)
        TRY_RETURN(add_ready(d));
    d->is_ended = true;
    return STATUS_OK;
}

/* ---- writing ---- */

static uint64_t segment_space(const struct durable *d)
{
    return d->has_current && !d->is_ended ? d->current.size - d->offset : 0;
}

/* Returns the bytes that batches may use in an empty segment. */
static uint64_t usable(const struct open_segment *s)
{
    return s->size - SEGMENT_HEADER_SIZE_MAX - 2 * RECORD_SIZE_LEAST;
}

/* Returns the bytes that can be written without preparing another segment. */
static uint64_t total_space(const struct durable *d)
{
    uint64_t bytes =
        segment_space(d) > RECORD_SIZE_LEAST ? segment_space(d) - RECORD_SIZE_LEAST : 0;

    for (size_t i = 0; i < d->ready_count; i++)
        bytes += usable(&d->ready[i]);
    return bytes;
}

/* Returns whether the changes are only bookkeeping, such as votes and truncations. */
static bool raft_ops_may_use_reserve(slice ops)
{
    struct raft_op op;

    while (raft_op_take(&ops, &op)) {
        if (op.kind == RAFT_ENTRY || op.kind == RAFT_MOVED)
            return false;
    }
    return true;
}

static bool all_may_use_reserve(const struct log_batch *batches, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct log_batch *b = &batches[i];

        if (!b->may_use_reserve && (b->content == LOG_BATCH ? !batch_may_use_reserve(b->bytes)
                                                            : !raft_ops_may_use_reserve(b->bytes)))
            return false;
    }
    return true;
}

/* Ensures that the ready segments hold `bytes` in the worst case, without using the reserved
 * tail. */
static status reserve(struct durable *d, uint64_t bytes)
{
    uint64_t wanted = bytes + d->segment_size / TAIL_FRACTION;
    status   st = STATUS_OK;

    while (st_ok(st) && total_space(d) < wanted)
        st = add_ready(d);
    return st;
}

/* Handles the DISK_FULL error `full`: uses the reserve, and as little additional space as
 * possible. */
static status reserve_on_full_disk(struct durable *d, uint64_t bytes, bool frees_log, status full)
{
    uint64_t size = small_size(d, bytes - MIN(bytes, total_space(d)));

    if (total_space(d) < bytes && size < d->segment_size && d->ready_count < READY_MAX - 1) {
        st_clear(full);
        full = add_small_from_ballast(d, size, frees_log);
    }
    if (total_space(d) < bytes && d->ready_count == 0) {
        st_clear(full);
        full = log_make_small_ready(d);
    }
    if (total_space(d) < bytes) {
        d->ballast.is_starved = true;
        return st_ok(full) ? budget_error(BUDGET_DISK, NULL, "the disk is full") : full;
    }
    st_clear(full);
    return STATUS_OK;
}

/* Returns the largest possible reservation. */
static uint64_t reserve_max(const struct durable *d)
{
    uint64_t whole = d->segment_size - SEGMENT_HEADER_SIZE_MAX - 2 * RECORD_SIZE_LEAST;

    return (READY_MAX - 1) * whole - d->segment_size / TAIL_FRACTION - 1;
}

/* Reserves space, so that a full disk is detected before anything is written. */
static status reserve_for(struct durable *d, const struct log_batch *batches, size_t count,
                          uint64_t bytes)
{
    status st;

    if (bytes > reserve_max(d))
        return status_hint(status_too_large("write to the log", bytes, reserve_max(d)),
                           "Split the change into smaller transactions.");
    while (d->is_preparing && !log_has_space(d, bytes))
        env_wait_uncancelled(d->env, &d->idle);
    st = reserve(d, bytes);
    if (status_code(st) != ST_DISK_FULL || !all_may_use_reserve(batches, count))
        return st;
    return reserve_on_full_disk(d, bytes, count == 1 && batches[0].frees_log, st);
}

bool log_has_space(const struct durable *d, uint64_t bytes)
{
    return total_space(d) >= MIN(bytes, reserve_max(d)) + d->segment_size / TAIL_FRACTION;
}

status log_ensure_space(struct durable *d, uint64_t bytes, bool may_use_reserve)
{
    status st;

    bytes = MIN(bytes, reserve_max(d));
    st = reserve(d, bytes);
    if (status_code(st) != ST_DISK_FULL || !may_use_reserve)
        return st;
    return reserve_on_full_disk(d, bytes, false, st);
}

/* Classifies a failed write of the encoded records. DISK_FULL means that the group can be rolled
 * back. Any other error is fatal.
 *
 * With O_DSYNC one call writes and syncs, and ENOSPC may come from either step. Repeating the write
 * without the sync tells them apart: if it succeeds, there is space, so the sync has failed. */
static status classify_failure(struct durable *d, bool dsync, status st)
{
    status again, judged;

    if (status_code(st) == ST_DISK_FULL) {
        if (!dsync)
            return st;
        again = env_file_write_at(d->current.file, d->encoded.data, d->encoded.size, d->offset,
                                  ENV_POOL_LOG_SYNC);
        if (status_code(again) == ST_DISK_FULL) {
            st_clear(again);
            return st;
        }
        st_clear(again);
    }
    judged = status_new(ST_IO_ERROR, "%s", status_message(st));
    st_clear(st);
    return judged;
}

/* Returns the number of zeros that complete the last block, if this write is the first to reach it.
 * Otherwise the kernel would read the rest of that block from disk, unless it is still cached. */
static size_t padding_size(const struct durable *d)
{
    uint64_t end = d->offset + d->encoded.size;
    uint64_t block = (end - 1) / BLOCK_SIZE * BLOCK_SIZE;

    return block >= d->offset ? (size_t)(MIN(block + BLOCK_SIZE, d->current.size) - end) : 0;
}

/* Writes the encoded records at their offset. */
static status flush(struct durable *d, bool dsync)
{
    size_t           size = d->encoded.size, padding = padding_size(d);
    struct env_file *file = dsync ? d->current.dsync : d->current.file;
    status           st;

    memset(buf_reserve(&d->encoded, padding), 0, padding);
    st = env_file_write_at(file, d->encoded.data, size + padding, d->offset, ENV_POOL_LOG_SYNC);
    if (!st_ok(st))
        return classify_failure(d, dsync, st);
    metric_add(&d->e->metrics.log_bytes, size);
    d->offset += size;
    d->log_bytes += size;
    buf_reset(&d->encoded);
    return STATUS_OK;
}

static uint64_t space_after_encoded(const struct durable *d)
{
    return d->has_current ? d->current.size - d->offset - d->encoded.size : 0;
}

/* Syncs and finishes the current segment, if there is one. The next segment's header records where
 * it ends. */
static status finish_current(struct durable *d)
{
    if (!d->has_current)
        return STATUS_OK;
    if (d->encoded.size > 0)
        TRY_RETURN(flush(d, false));
    while (d->is_writing_back) /* writeback uses its file */
        env_wait_uncancelled(d->env, &d->idle);
    TRY_RETURN(env_file_sync(d->current.file, ENV_POOL_LOG_SYNC));
    d->previous_segment = d->current.number;
    close_segment(&d->current);
    d->has_current = false;
    return STATUS_OK;
}

/* Returns the distance from `segment` back to the oldest segment with live Raft data. The records
 * of the group in flight are not applied yet, and may be such data too. */
static uint32_t kept_before(struct durable *d, uint64_t segment)
{
    const struct old_segment *s;

    if (!d->raft.is_used)
        return 0;
    s = log_segment_of(d, MIN(raft_log_oldest(&d->raft), d->applied));
    return s != NULL ? (uint32_t)MIN(segment - s->number, UINT32_MAX) : 0;
}

/* Encodes the header at the start of the current segment, and derives the segment's key. */
static status put_segment_header(struct durable *d, struct segment_header *h)
{
    ASSERT(d->encoded.size == 0);
    h->is_encrypted = d->keyring != NULL;
    if (h->is_encrypted)
        h->seal = keyring_new_seal(d->keyring, d->env);
    segment_header_put(&d->encoded, h);
    return h->is_encrypted ? keyring_cipher(d->keyring, env_heap(d->env), &h->seal,
                                            segment_header_bound(buf_slice(&d->encoded)),
                                            &d->current.sealer.cipher)
                           : STATUS_OK;
}

static status begin_next(struct durable *d)
{
    struct segment_header h = {.first_sequence = d->sequence, .previous_crc = d->crc};

    TRY_RETURN(finish_current(d));
    ASSERT(d->ready_count > 0);
    d->current = d->ready[0];
    d->ready_count--;
    memmove(d->ready, d->ready + 1, d->ready_count * sizeof d->ready[0]);
    d->has_current = true;
    d->is_ended = false;
    d->current.generation = log_generation(d->e->identity.incarnation, d->current.number);
    d->offset = d->written_back = 0;
    h.segment = d->current.number;
    h.previous_segment = d->previous_segment;
    h.kept = kept_before(d, h.segment);
    memcpy(h.incarnation, d->e->identity.incarnation, sizeof h.incarnation);
    TRY_RETURN(put_segment_header(d, &h));
    log_note_old(d, (struct old_segment){h.segment, h.first_sequence, d->current.size,
                                         d->current.size == d->segment_size});
    return STATUS_OK;
}

static void put_record(struct durable *d, enum record_type type, enum log_content content,
                       slice payload)
{
    struct log_record r = {.type = type,
                           .content = content,
                           .sequence = d->sequence++,
                           .synced = d->synced,
                           .previous = d->crc,
                           .payload = payload};

    log_record_put(&d->encoded, &r, &d->current.generation, &d->current.sealer);
    d->crc = r.crc;
}

static enum record_type type_of(bool is_first, bool is_last)
{
    if (is_first)
        return is_last ? RECORD_WHOLE : RECORD_FIRST;
    return is_last ? RECORD_LAST : RECORD_MIDDLE;
}

/* Writes a batch as one record, or as fragments that fit a chunk and the segment. */
static status write_batch(struct durable *d, struct log_batch *batch)
{
    slice rest = batch->bytes;

    do {
        uint64_t fits;
        slice    part;

        if (space_after_encoded(d) < RECORD_SIZE_LEAST)
            TRY_RETURN(begin_next(d));
        fits = space_after_encoded(d) - RECORD_HEADER_SIZE - RECORD_SEAL_SIZE - RECORD_ALIGN;
        part = slice_make(rest.data, MIN(rest.size, MIN(fits, CHUNK_SIZE)));
        if (rest.data == batch->bytes.data)
            batch->place = (struct log_location){d->sequence, d->offset + d->encoded.size};
        put_record(d, type_of(rest.size == batch->bytes.size, part.size == rest.size),
                   batch->content, part);
        rest = slice_from(rest, part.size);
        if (d->encoded.size >= CHUNK_SIZE)
            TRY_RETURN(flush(d, false));
    } while (rest.size > 0);
    return STATUS_OK;
}

/* The state to restore when a group hits a full disk. */
struct write_position {
    uint64_t segment, offset, sequence;
    uint32_t crc;
};

static struct write_position current_position(const struct durable *d)
{
    return (struct write_position){.segment = d->has_current ? d->current.number : 0,
                                   .offset = d->offset,
                                   .sequence = d->sequence,
                                   .crc = d->crc};
}

/* Rolls back a group that hit a full disk in the middle of a segment, so that recovery does not
 * find its first record. Returns false if that fails too, or if the group spanned several
 * segments. */
static bool roll_back_group(struct durable *d, const struct write_position *before)
{
    static const char zeros[RECORD_HEADER_SIZE];
    status            st;

    if (!d->has_current || d->current.number != before->segment)
        return false;
    st =
        env_file_write_at(d->current.dsync, zeros, sizeof zeros, before->offset, ENV_POOL_LOG_SYNC);
    if (!st_ok(st)) {
        st_clear(st);
        return false;
    }
    d->offset = before->offset;
    d->sequence = before->sequence;
    d->crc = before->crc;
    return true;
}

static uint64_t bytes_for(const struct log_batch *batches, size_t count)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < count; i++)
        bytes += log_record_size(batches[i].bytes.size + RECORD_SEAL_SIZE) +
                 batches[i].bytes.size / CHUNK_SIZE *
                     (RECORD_HEADER_SIZE + RECORD_SEAL_SIZE + RECORD_ALIGN);
    return bytes;
}

static status write_records(struct durable *d, struct log_batch *batches, size_t count,
                            uint64_t bytes, bool sync)
{
    bool one_write;

    if (count > 0 && segment_space(d) < RECORD_SIZE_LEAST)
        TRY_RETURN(begin_next(d));
    /* O_DSYNC syncs only the range that it writes, not earlier unsynced bytes. */
    one_write = sync && d->synced == d->sequence && bytes < CHUNK_SIZE &&
                bytes + RECORD_SIZE_LEAST <= space_after_encoded(d);
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(write_batch(d, &batches[i]));
    if (d->encoded.size > 0)
        TRY_RETURN(flush(d, one_write));
    if (sync && d->synced != d->sequence && !one_write)
        TRY_RETURN(env_file_sync(d->current.file, ENV_POOL_LOG_SYNC));
    if (sync) {
        d->written_back = d->offset;
        d->synced = d->sequence;
    }
    return STATUS_OK;
}

/* No other segment proves that the newest one exists, so "end" must do so before a commit in it is
 * acknowledged. If the process lacks a resource for that, the next sync tries again. */
static status record_segment(struct durable *d)
{
    status st;

    if (!d->has_current || d->recorded_segment == d->current.number)
        return STATUS_OK;
    st = log_record_end(d, d->current.size);
    if (status_code(st) == ST_IO_ERROR)
        return st;
    d->recorded_segment = st_ok(st) ? d->current.number : 0;
    st_clear(st);
    return STATUS_OK;
}

status log_write_group(struct durable *d, struct log_batch *batches, size_t count, bool sync)
{
    uint64_t              bytes = bytes_for(batches, count), start_us = env_mono_us(d->env);
    struct write_position before;
    status                st;

    ASSERT(d->busy);
    TRY_RETURN(reserve_for(d, batches, count, bytes));
    before = current_position(d);
    st = write_records(d, batches, count, bytes, sync);
    if (!st_ok(st)) {
        buf_reset(&d->encoded);
        if (status_code(st) != ST_DISK_FULL || roll_back_group(d, &before))
            return st;
        st_clear(st);
        return status_new(ST_IO_ERROR, "could not roll back a log write on a full disk");
    }
    if (d->encoded.capacity > 2 * CHUNK_SIZE)
        buf_deinit(&d->encoded);
    metric_add(&d->e->metrics.log_writes, 1);
    metric_observe(&d->e->metrics.group_size, count);
    if (sync)
        metric_observe(&d->e->metrics.sync_us, env_mono_us(d->env) - start_us);
    return sync ? record_segment(d) : STATUS_OK;
}

status log_write_mark(struct durable *d)
{
    if (!d->has_current)
        return STATUS_OK;
    if (d->synced != d->sequence)
        TRY_RETURN(env_file_sync(d->current.file, ENV_POOL_LOG_SYNC));
    d->synced = d->sequence;
    if (segment_space(d) < RECORD_SIZE_LEAST) {
        if (d->ready_count == 0)
            return STATUS_OK; /* durable, but without a record to prove it */
        TRY_RETURN(begin_next(d));
    }
    put_record(d, RECORD_MARK, LOG_BATCH, SLICE_EMPTY);
    TRY_RETURN(flush(d, true));
    d->synced = d->sequence;
    return STATUS_OK;
}

/* Recovery creates a new segment and deletes unstarted ones, so their space is better released
 * while the store is closed. If no segment was started, one is kept, because a store without any
 * has lost its log. */
void log_trim(struct durable *d)
{
    size_t keep = d->old_count > 0 ? 0 : 1;

    if (d->e->state == ENGINE_READ_ONLY) /* keep the space that the next start needs */
        return;
    while (d->ready_count > keep) {
        struct open_segment *s = &d->ready[--d->ready_count];

        unlink_segment(d, s->number);
        close_segment(s);
    }
    log_drop_recycled(d);
    if (d->has_current)
        st_clear(env_file_truncate(d->current.file, d->offset));
}

void log_close(struct durable *d)
{
    if (d->has_current)
        close_segment(&d->current);
    for (size_t i = 0; i < d->ready_count; i++)
        close_segment(&d->ready[i]);
    d->has_current = false;
    d->ready_count = 0;
    heap_free(d->ready);
    heap_free(d->old);
    buf_deinit(&d->encoded);
}
