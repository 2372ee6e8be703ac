/* The scrubber verifies all tables in the background, at a limited rate. It finds damage in rarely
 * read data while other replicas are still intact. */
#include <inttypes.h>

#include "base/log.h"
#include "base/sort.h"
#include "env/fiber_stop.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/lsm/sstable/table_walk.h"

enum {
    AHEAD_US = 10 * 1000, /* how far a walk may run ahead of its rate limit */
    PAUSE_US = 1000 * 1000,
};

struct scrub {
    struct lsm          *lsm;
    uint64_t             start_us, bytes; /* of this table */
    struct lsm_table    *table;
    struct version_file *file;
};

/* Sleeps until the bytes read so far are within the rate limit. */
static status keep_rate(struct scrub *s)
{
    uint64_t due = s->start_us + s->bytes * 1000000 / s->lsm->scrub_rate;

    if (due < env_mono_us(s->lsm->base.env) + AHEAD_US)
        return STATUS_OK;
    return env_sleep_us(s->lsm->base.env, due - env_mono_us(s->lsm->base.env));
}

static status note_block(void *ctx, const struct table_block *b)
{
    struct scrub *s = ctx;

    s->bytes += b->handle.size;
    metric_add(&s->lsm->metrics.scrubbed_bytes, b->handle.size);
    if (s->lsm->is_closing)
        return status_new(ST_CANCELLED, "the store is being closed");
    return keep_rate(s);
}

static status note_fault(void *ctx, const struct table_fault *f)
{
    struct scrub *s = ctx;

    atomic_store(&s->file->is_suspect, true);
    metric_add(&s->lsm->metrics.scrub_faults, 1);
    log_error(env_log(s->lsm->base.env), "a table is damaged",
              kv_str("file", lsm_table_file_path(s->table)), kv_u64("offset", f->offset),
              kv_key("least_key", f->least), kv_key("greatest_key", f->greatest),
              kv_status(f->error));
    return STATUS_OK;
}

static status walk(struct scrub *s, struct version_table *t)
{
    struct table_walk o = {.ctx = s, .fault = note_fault, .block = note_block};
    status            st = lsm_table_of(s->lsm, t, &s->table);

    s->start_us = env_mono_us(s->lsm->base.env);
    s->bytes = 0;
    s->file = t->file;
    if (st_ok(st))
        st = lsm_table_walk(s->table, &o);
    if (status_code(st) != ST_CORRUPT)
        return st;
    /* It cannot even be opened. */
    metric_add(&s->lsm->metrics.scrub_faults, 1);
    log_error(env_log(s->lsm->base.env), "a table is damaged", kv_status(st));
    st_clear(st);
    return STATUS_OK;
}

/* Scrubs every table that existed at the start of the round and still exists, oldest first. It pins
 * only one version at a time. */
static status scrub_round(struct scrub *s)
{
    struct version_set *set = &s->lsm->set;
    uint64_t *numbers = heap_must_alloc(set->heap, umap_count(&set->files) + 1, sizeof *numbers);
    size_t    count = 0;
    void     *file;
    status    st = STATUS_OK;

    for (size_t at = 0; umap_next(&set->files, &at, &numbers[count], &file);)
        count++;
    sort_stable(set->heap, numbers, count, sizeof *numbers, sort_compare_u64, NULL);
    for (size_t i = 0; i < count && st_ok(st); i++) {
        struct version       *v = version_ref(set->current);
        struct version_table *t = version_set_table(set, numbers[i]);

        if (t != NULL)
            st = walk(s, t);
        version_unref(v);
    }
    heap_free(numbers);
    if (st_ok(st))
        metric_add(&s->lsm->metrics.scrub_rounds, 1);
    return st;
}

static void scrub_fiber(struct env *env, void *arg)
{
    struct scrub s = {.lsm = arg};
    status       st = STATUS_OK;

    while (status_code(st) != ST_CANCELLED) {
        st_clear(st);
        st = env_sleep_us(env, s.lsm->scrub_interval_us);
        if (st_ok(st))
            st = scrub_round(&s);
        if (st_ok(st) || status_code(st) == ST_CANCELLED)
            continue;
        log_warn(env_log(env), "could not scrub the store", kv_status(st));
        st_clear(st);
        st = env_sleep_us(env, PAUSE_US);
    }
    st_clear(st);
}

status lsm_scrub_start(struct lsm *l)
{
    return l->scrub_rate > 0 ? env_spawn(l->base.env, "scrub", scrub_fiber, l, &l->scrubber)
                             : STATUS_OK;
}

void lsm_scrub_stop(struct lsm *l)
{
    fiber_stop(l->scrubber);
    l->scrubber = NULL;
}
