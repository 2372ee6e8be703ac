/* Opening the log, following its settings, and appending entries. */
#include "audit/audit.h"

#include <stdio.h>

#include "audit/audit_internal.h"
#include "auth/hba_words.h"
#include "base/assert.h"
#include "base/budget.h"
#include "cluster/settings.h"
#include "env/store_thread.h"

enum {
    WAITING_SIZE_MAX = 1 << 20,  /* beyond it, audited statements are refused */
    WAITING_SIZE_LOSS = 2 << 20, /* the rest is for running statements, and for superusers */
    SEGMENT_SIZE_MAX = 4 << 20,
    SEGMENTS_MIN = 8,
    IN_MEMORY_SIZE_MAX = 16 << 20,
    LOG_INTERVAL_US = 10 * 1000 * 1000,
};

#define X(...) METRIC_DESC(struct audit_metrics, __VA_ARGS__)
static const struct metric_desc metric_descs[] = {AUDIT_METRICS(X)};
#undef X

/* ---- appending ---- */

static void add_entry(struct audit *a, const struct audit_event *e)
{
    entry_put(&a->waiting, &a->head, cluster_self(a->options.cluster), env_wall_us(a->env), e);
    buf_put_u8(&a->waiting, '\n');
}

static void note_written(struct audit *a, slice line)
{
    struct digest previous;
    bool          is_entry = true;

    if (a->written.seq + 1 == a->head.seq)
        a->written = a->head;
    else
        is_entry = entry_check(line, &a->written, &previous);
    ASSERT(is_entry);
    metric_add(&a->metrics.entries, 1);
    metric_gauge_add(&a->metrics.unanchored, 1);
}

/* Write the entries that are buffered now. Those that arrive during a write are batched into the
 * next. */
static void write_waiting(struct audit *a)
{
    uint64_t segment_size = MIN(a->size_max / SEGMENTS_MIN, (uint64_t)SEGMENT_SIZE_MAX);
    uint64_t last = a->head.seq;
    status   st = STATUS_OK;

    while (st_ok(st) && a->written.seq < last) {
        SCOPED(buf) struct buf lines = {.heap = a->waiting.heap}; /* `waiting` may move */
        size_t                 size;
        slice                  line;

        buf_append_slice(&lines, buf_slice(&a->waiting));
        st = segments_append(a->segments, a->written.seq + 1, buf_slice(&lines), segment_size,
                             &size);
        for (slice done = slice_make(lines.data, size); words_take_until(&done, '\n', &line);)
            note_written(a, line);
        memmove(a->waiting.data, a->waiting.data + size, a->waiting.size - size);
        buf_cut(&a->waiting, a->waiting.size - size);
    }
    metric_set(&a->metrics.waiting, (int64_t)(a->head.seq - a->written.seq));
    if (!st_ok(st))
        log_error_limited(env_log(a->env), &a->write_limit,
                          "could not write the audit log; its entries wait in memory",
                          kv_status(st));
    st_clear(st);
}

static void record_loss(struct audit *a)
{
    char text[80];

    snprintf(text, sizeof text, "lost %llu entries while the log could not be written",
             (unsigned long long)a->lost);
    a->lost = 0;
    add_entry(a, &(struct audit_event){
                     .class = AUDIT_CLASS_AUDIT, .outcome = AUDIT_FAILED, .action = text});
    write_waiting(a);
}

void audit_flush(struct audit *a)
{
    uint64_t last = a->head.seq;

    while (a->is_writing && a->written.seq < last)
        env_wait_uncancelled(a->env, &a->write_ended);
    if (a->written.seq >= last)
        return;
    a->is_writing = true;
    write_waiting(a);
    if (UNLIKELY(a->lost > 0) && a->written.seq >= last)
        record_loss(a);
    a->is_writing = false;
    env_broadcast(a->env, &a->write_ended);
}

/* The sync fiber writes the entry, unless another fiber flushes sooner. */
static void enqueue(struct audit *a, const struct audit_event *e)
{
    if (a->waiting.size >= WAITING_SIZE_LOSS) {
        a->lost++;
        metric_add(&a->metrics.lost, 1);
        return;
    }
    add_entry(a, e);
    audit_writer_wake(a);
}

STORE_THREAD_CALL_VOID(audit_record, (struct audit *, a), (const struct audit_event *, e));

void audit_record(struct audit *a, const struct audit_event *e)
{
    if (on_worker()) {
        audit_record_on_store_thread(a, e);
        return;
    }
    if (a == NULL)
        return;
    enqueue(a, e);
    if (a->waiting.size < WAITING_SIZE_LOSS)
        audit_flush(a);
}

STORE_THREAD_CALL_SYNC(status, audit_check_space, (const struct audit *, a));

status audit_check_space(const struct audit *a)
{
    if (on_worker())
        return audit_check_space_on_store_thread(a);
    if (a == NULL || a->waiting.size < WAITING_SIZE_MAX)
        return STATUS_OK;
    return status_hint(
        budget_error(BUDGET_AUDIT_DISK, NULL,
                     "could not run the statement: the audit log cannot be written"),
        "An administrator must free disk space on this node; its log has the cause.");
}

/* ---- settings ---- */

unsigned audit_classes(const struct audit *a)
{
    return a != NULL ? a->classes : 0;
}

bool audit_is_wanted(unsigned classes, const struct audit_event *e)
{
    return (classes & BIT(e->class)) != 0 ||
           (e->outcome == AUDIT_REFUSED && (classes & BIT(AUDIT_CLASS_REFUSED)) != 0);
}

static void read_settings(struct audit *a)
{
    const struct cluster *c = a->options.cluster;
    uint64_t              size_max = cluster_setting_number(c, AUDIT_SIZE_SETTING) << 20;
    unsigned              classes = a->classes;

    /* A newer node may know more classes. */
    st_clear(audit_classes_parse(cluster_setting_text(c, AUDIT_CLASSES_SETTING), &classes));
    a->classes = classes;
    a->size_max = a->options.store != NULL ? size_max : MIN(size_max, (uint64_t)IN_MEMORY_SIZE_MAX);
}

/* Switching the log off is itself logged, which explains the gap. */
static void on_change(void *ctx, uint64_t node_id, const char *setting)
{
    struct audit *a = ctx;
    char          text[320];

    if (node_id != 0 || setting == NULL ||
        (strcmp(setting, AUDIT_CLASSES_SETTING) != 0 && strcmp(setting, AUDIT_SIZE_SETTING) != 0))
        return;
    read_settings(a);
    a->pruned_at = 0;
    snprintf(text, sizeof text, "set %s to \"%s\"", setting,
             cluster_setting_text(a->options.cluster, setting));
    enqueue(a,
            &(struct audit_event){.class = AUDIT_CLASS_AUDIT, .objects = setting, .action = text});
}

/* ---- open and close ---- */

static status find_last_in(struct audit *a, uint64_t first)
{
    SCOPED(arena) struct arena *arena = arena_new(env_heap(a->env), NULL);
    slice                      *lines;
    size_t                      count;

    TRY_RETURN(segments_read(a->segments, arena, first, &lines, &count));
    while (count > 0 && a->head.seq == 0) {
        struct chain_pos pos;
        struct digest    previous;

        if (entry_check(lines[--count], &pos, &previous))
            a->head = pos;
    }
    return STATUS_OK;
}

/* Damage does not keep the node from starting: the anchors of earlier incarnations will reveal
 * it. */
static status find_head(struct audit *a, struct arena *arena)
{
    struct segment *list;
    size_t          count;

    TRY_RETURN(segments_list(a->segments, arena, &list, &count));
    while (count > 0 && a->head.seq == 0)
        TRY_RETURN(find_last_in(a, list[--count].first));
    if (a->head.seq != 0) /* after a kill, the end of the chain may not be durable */
        TRY_RETURN(segments_sync_old(a->segments, list[count].first));
    a->written = a->synced = a->anchored = a->head;
    a->first = a->head.seq + 1;
    return STATUS_OK;
}

static void audit_free(struct audit *a)
{
    segments_free(a->segments);
    buf_deinit(&a->waiting);
    env_cond_deinit(&a->changed);
    env_cond_deinit(&a->write_ended);
    env_mutex_deinit(&a->pruning);
    heap_free(a);
}

status audit_open(struct env *env, const struct audit_options *options, struct audit **out)
{
    SCOPED(arena) struct arena *arena = arena_new(env_heap(env), NULL);
    struct audit               *a = heap_must_alloc(env_heap(env), 1, sizeof *a);
    const char                 *dir = NULL;
    status                      st;

    /* A store that replaces a damaged one may find the files of its former node. */
    if (options->store != NULL)
        dir = arena_printf(arena, "%s/audit/node-%llu", options->store,
                           (unsigned long long)cluster_self(options->cluster));
    a->env = env;
    a->options = *options;
    a->segments = segments_new(env, dir, options->keyring);
    a->started_us = env_wall_us(env);
    a->write_limit.interval_us = a->anchor_limit.interval_us = LOG_INTERVAL_US;
    buf_init(&a->waiting, env_heap(env));
    env_cond_init(&a->changed);
    env_cond_init(&a->write_ended);
    env_mutex_init(&a->pruning);
    st = find_head(a, arena);
    if (!st_ok(st)) {
        audit_free(a);
        return status_wrap(st, "could not open the audit log");
    }
    read_settings(a);
    cluster_on_change(options->cluster, on_change, a);
    audit_start_serving(a);
    if (options->metrics != NULL)
        metrics_add(options->metrics, metric_descs, ARRAY_LEN(metric_descs), &a->metrics, NULL);
    *out = a;
    return STATUS_OK;
}

void audit_close(struct audit *a)
{
    if (a == NULL)
        return;
    cluster_off_change(a->options.cluster, a);
    audit_stop_serving(a);
    audit_writer_stop(a);
    if (a->head.seq > a->written.seq)
        log_error(env_log(a->env), "entries of the audit log are lost: they could not be written",
                  kv_u64("entries", a->head.seq - a->written.seq + a->lost));
    if (a->options.metrics != NULL)
        metrics_remove(a->options.metrics, &a->metrics);
    audit_free(a);
}
