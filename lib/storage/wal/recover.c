/* Crash recovery: loads the engine's own files, then replays every later batch in the log
 * (log_scan.h).
 *
 * Records that are not proved durable may exist only in the page cache, after a failed sync. They
 * are written again and synced before they are trusted. */
#include <inttypes.h>

#include "base/assert.h"
#include "base/log.h"
#include "storage/wal/durable_internal.h"
#include "storage/wal/log_end.h"
#include "storage/wal/log_scan.h"

struct recovery {
    struct durable *d;
    struct log_scan scan;
    uint64_t        batches;
};

/* ---- replay ---- */

static status apply_raft(struct recovery *r, uint64_t segment, struct log_location place, slice ops)
{
    status st = raft_log_apply(&r->d->raft, ops, place);

    if (!st_ok(st)) {
        st_clear(st);
        return log_scan_corrupt(&r->scan, segment, "changes to Raft logs contradict each other");
    }
    raft_cache_put(&r->d->raft, place.sequence, ops);
    return STATUS_OK;
}

static status apply_batch(void *ctx, const struct log_record *last, struct log_location place,
                          slice encoded)
{
    struct recovery *r = ctx;

    if (last->content == LOG_RAFT)
        return apply_raft(r, last->segment, place, encoded);
    if (last->sequence < r->scan.start) /* already in the engine's base state */
        return STATUS_OK;
    if (!batch_is_valid(encoded))
        return log_scan_corrupt(&r->scan, last->segment, "a batch is malformed");
    r->d->owner->apply(r->d->e, encoded, APPLY_SYNCED);
    r->batches++;
    return STATUS_OK;
}

/* Checks that all segments that Raft logs need exist, according to the headers or to a START
 * record. */
static status check_begin(struct recovery *r)
{
    struct raft_log *l = &r->d->raft;
    uint64_t         first = r->scan.chain[0]->number;
    status           st;

    /* The first Raft write may have been torn after the segment header. That header still claims
     * the earlier segments, which may be freed only after the log has recorded that. */
    for (size_t i = 0; i < r->scan.chain_count; i++)
        l->is_used = l->is_used || r->scan.chain[i]->header.kept > 0;
    if (first > MAX(l->start_segment, r->scan.needed))
        return log_scan_corrupt(&r->scan, first, "the segment before it is missing or damaged");
    st = raft_log_check_whole(l);
    return st_ok(st) ? st : status_hint(st, "Restore the store from a backup.");
}

/* ---- the end of the log ---- */

/* Rewrites and syncs the valid records of the last segment that are not proved durable. */
static status make_durable(struct recovery *r, const struct log_segment *last)
{
    slice                 bytes = buf_slice(&r->scan.bytes);
    slice                 at = slice_from(bytes, segment_header_size(last->header.is_encrypted));
    uint64_t              from = 0, sequence = last->header.first_sequence;
    struct log_generation g = log_generation(last->header.incarnation, last->number);
    struct log_record     rec;
    struct env_file      *file = NULL;
    char                 *path;
    status                st;

    for (; sequence < r->scan.end; sequence++) {
        /* The header was written together with the first record. */
        if (sequence < r->scan.proved)
            from = bytes.size - at.size;
        if (!log_record_take(&at, &g, sequence, &rec))
            break;
    }
    /* A segment is started only when all earlier ones are durable, so only its own records are in
     * doubt. */
    if (r->scan.end <= r->scan.proved || r->scan.end <= last->header.first_sequence)
        return STATUS_OK;
    path = durable_segment_path(r->d, last->number);
    TRY(st, env_file_open(r->d->env, path, ENV_WRITE, &file), out);
    TRY(st,
        env_file_write_at(file, bytes.data + from, bytes.size - at.size - from, from, ENV_POOL_IO),
        out);
    st = env_file_sync(file, ENV_POOL_LOG_SYNC);
out:
    env_file_close(file);
    heap_free(path);
    return st;
}

/* A store without any segment would appear to have lost its log. */
static bool may_delete(const struct recovery *r)
{
    return r->d->ready_count > 0 || r->d->old_count > 0 || r->scan.start > 1;
}

static status delete_segment(struct recovery *r, uint64_t number)
{
    char  *path = durable_segment_path(r->d, number);
    status st = env_unlink(r->d->env, path);

    heap_free(path);
    return st;
}

/* Deletes the segments past the end of the log, newest first, so that a crash cannot bring one back
 * without its predecessor. They are not overwritten, because a copy of the store may share them. */
static status delete_cut_off(struct recovery *r)
{
    for (size_t i = r->scan.chain_count; i-- > 0 && !r->scan.chain[i]->counts;) {
        TRY_RETURN(delete_segment(r, r->scan.chain[i]->number));
        TRY_RETURN(env_sync_dir(r->d->env, r->d->path, ENV_POOL_LOG_SYNC));
    }
    return STATUS_OK;
}

/* Deletes the other segments that no recovery needs: freed ones and unstarted ones. */
static void delete_rest(struct recovery *r)
{
    uint64_t begin = r->scan.chain_count > 0 ? r->scan.chain[0]->number : 0;
    uint64_t needed = r->d->raft.start_segment;

    for (size_t i = 0; i < r->scan.count; i++) {
        const struct log_segment *s = &r->scan.segments[i];

        if (!s->counts && !(s->is_begun && s->number >= needed && s->number < begin))
            st_clear(delete_segment(r, s->number)); /* the next start tries again */
    }
}

/* Returns the first segment that the next recovery may require. This recovery may have learned from
 * the header of a discarded segment that it needs less, but the next one will not see that
 * header. */
static uint64_t first_needed(const struct recovery *r)
{
    uint64_t first = r->d->raft.start_segment;

    for (size_t i = 0; i < r->scan.chain_count; i++) {
        const struct log_segment *s = r->scan.chain[i];

        if (s->counts)
            first = MAX(first, s->number - MIN(s->number, s->header.kept));
    }
    return first;
}

/* Continues at the end of the log. The next segment links to the last one that has valid records,
 * because a discarded segment may or may not exist after a crash. */
static void take_over(struct recovery *r)
{
    struct durable *d = r->d;

    for (size_t i = 0; i < r->scan.chain_count; i++) {
        struct log_segment *s = r->scan.chain[i];

        s->counts = s->header.first_sequence < r->scan.end;
        if (!s->counts)
            continue;
        log_note_old(d, (struct old_segment){s->number, s->header.first_sequence, s->size, false});
        d->previous_segment = s->number;
        if (d->keyring != NULL && s->header.seal.key_id < keyring_newest(d->keyring).id)
            d->stale_below = d->new_key_from = s->number + 1;
    }
    /* SSTables may contain records that the log has lost, but never the reverse. */
    d->sequence = MAX(r->scan.end, r->scan.start);
    d->applied = d->synced = d->sequence;
    d->raft.engine_start = r->scan.start;
    d->crc = d->sequence == r->scan.end ? r->scan.end_crc : 0;
    d->raft.start_segment = first_needed(r);
    d->number_next = r->scan.count > 0 ? r->scan.segments[r->scan.count - 1].number + 1 : 1;
}

/* Truncation between two records leaves no trace but the file size. A copy of a store looks the
 * same, so this is only a warning. */
static void warn_of_unproved_end(const struct recovery *r)
{
    const struct log_scan *s = &r->scan;

    if (s->rest.size < RECORD_HEADER_SIZE && s->bytes.size < r->d->segment_size &&
        log_end_read(s->env, s->dir, STORE_FILE_END, s->incarnation).sequence < s->end)
        log_warn(env_log(s->env),
                 "the last log segment is short, and the file \"end\" does not confirm its end; if "
                 "it was cut, commits are missing; this is expected once after an upgrade from "
                 "0.1.0, which does not write that file",
                 kv_str("store", s->dir), kv_u64("segment", s->chain[s->chain_count - 1]->number));
}

/* Earlier starts on a full disk may have used up the reserve. */
static status make_ready(struct recovery *r)
{
    const struct log_scan *s = &r->scan;

    TRY_RETURN(durable_make_ready(r->d));
    if (r->d->ready_count > 0 || s->chain_count == 0)
        return STATUS_OK;
    return log_reuse_tail(r->d, s->chain[s->chain_count - 1]->number, s->bytes.size - s->rest.size);
}

static status recover(struct recovery *r)
{
    const struct log_visitor visitor = {.ctx = r, .batch = apply_batch};
    uint64_t                 start = 1;

    TRY_RETURN(log_scan_list(&r->scan));
    TRY_RETURN(r->d->owner->recover_base(r->d->e, r->d, &start));
    if (r->scan.count == 0 && start == 1)
        return status_new(ST_CORRUPT, "the store has lost its log");
    TRY_RETURN(log_scan_chain(&r->scan, start));
    TRY_RETURN(log_scan_read(&r->scan, &visitor));
    r->d->log_bytes += r->scan.size;
    if (r->scan.chain_count > 0) {
        TRY_RETURN(check_begin(r));
        warn_of_unproved_end(r);
    }
    /* Nothing has been modified up to here, so a damaged store can still be repaired. */
    TRY_RETURN(r->d->owner->recover_end(r->d->e));
    if (r->scan.chain_count > 0)
        TRY_RETURN(make_durable(r, r->scan.chain[r->scan.chain_count - 1]));
    take_over(r);
    ballast_adopt(r->d);
    for (size_t i = 0; i < r->scan.count; i++) {
        if (!r->scan.segments[i].counts && !r->scan.segments[i].is_begun)
            r->d->spare_segment = r->scan.segments[i].number;
    }
    TRY_RETURN(make_ready(r));
    r->d->spare_segment = 0; /* it is deleted below */
    if (!may_delete(r))
        return STATUS_OK;
    TRY_RETURN(delete_cut_off(r));
    delete_rest(r);
    return STATUS_OK;
}

status durable_recover(struct durable *d)
{
    struct recovery r = {.d = d};
    uint64_t        start_us = env_mono_us(d->env), took_us;
    status          st;

    log_scan_init(&r.scan, d->env, d->path, d->e->identity.incarnation, d->keyring);
    st = recover(&r);
    took_us = env_mono_us(d->env) - start_us;
    if (st_ok(st) && !d->e->identity.is_new)
        log_info(env_log(d->env), "store recovered", kv_u64("batches", r.batches),
                 kv_bytes("log_bytes", d->log_bytes), kv_u64("took_us", took_us));
    log_scan_deinit(&r.scan);
    return st;
}
