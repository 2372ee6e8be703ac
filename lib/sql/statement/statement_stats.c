#include "sql/statement/statement_stats.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/assert.h"
#include "base/hmap.h"
#include "base/list.h"
#include "base/metrics.h"
#include "base/search.h"
#include "base/sort.h"
#include "sql/parse/fingerprint.h"

enum {
    FINGERPRINT_SIZE_MAX = 4096,
    PLAN_SIZE_MAX = 8192,
    PLAN_WORTH_US = 20 * 1000,
    PLAN_WORTH_RUNS = 10,
    PLAN_AGE_US = 60 * 1000 * 1000,
    PLAN_AGE_AFTER_DDL_US = 2 * 1000 * 1000,
    ERROR_LOG_INTERVAL_US = 10 * 1000 * 1000,
    ERROR_LINES_PER_S = 10,
    RETRY_WAIT_US = 5 * 1000 * 1000,
    WATCHES_MAX = 16,
    OPENING_SLOTS = 512,
    SERIAL_MASK = 0xffff,
};

struct statement_entry {
    struct list              link; /* least recently used first; unlinked after eviction */
    int                      references;
    bool                     listed;
    uint64_t                 id;
    char                    *key; /* database, user and fingerprint, zero-terminated; any group */
    size_t                   key_size;
    const char              *user, *text; /* within the key */
    uint64_t                 errors, rows, plans_reused, remote_calls, min_us, max_us;
    int64_t                  last_seen_us;
    double                   squares_us; /* the sum of the squares of the times */
    struct statement_history history;
    uint32_t                 tables[STATEMENT_TABLES_MAX];
    char *applications[STATEMENT_APPLICATIONS_MAX]; /* owned; the last is replaced */
    struct metric_histogram times_us;               /* its count is the calls, its sum the total */
};

/* A failed transaction that its client may retry. */
struct watch {
    struct statement_entry *entry; /* an owned reference */
    _Atomic uint64_t       *slot;  /* holds `token` until a retry clears it */
    uint64_t                token; /* the opening, with a serial number in its low bits */
    int64_t                 failed_us;
};

struct statement_stats {
    struct heap     *heap;
    struct hmap      by_key;
    struct list      by_use;
    size_t           count_max;
    uint64_t         evicted;
    int64_t          reset_us;
    struct buf       key; /* reused between lookups */
    int64_t          log_second;
    unsigned         log_lines;            /* in that second */
    struct watch     watches[WATCHES_MAX]; /* oldest first */
    size_t           watch_count;
    uint64_t         watch_serial;
    /* The tokens of all workers' watches, by opening. They order no other memory. */
    _Atomic uint64_t openings[OPENING_SLOTS];
};

struct statement_stats *statement_stats_new(struct heap *heap, size_t count_max)
{
    struct statement_stats *s = heap_must_alloc(heap, 1, sizeof *s);

    ASSERT(count_max > 0);
    s->heap = heap;
    s->count_max = count_max;
    hmap_init(&s->by_key, heap);
    list_init(&s->by_use);
    buf_init(&s->key, heap);
    return s;
}

void statement_entry_unref(struct statement_entry *e)
{
    if (e == NULL || --e->references > 0)
        return;
    for (size_t i = 0; i < STATEMENT_APPLICATIONS_MAX; i++)
        heap_free(e->applications[i]);
    heap_free(e->key);
    statement_history_deinit(&e->history);
    heap_free(e);
}

static void unlist(struct statement_stats *s, struct statement_entry *e)
{
    hmap_remove(&s->by_key, slice_make(e->key, e->key_size));
    list_remove(&e->link);
    e->listed = false;
    statement_entry_unref(e);
}

void statement_stats_free(struct statement_stats *s)
{
    if (s == NULL)
        return;
    while (!list_empty(&s->by_use))
        unlist(s, CONTAINER_OF(s->by_use.next, struct statement_entry, link));
    for (size_t i = 0; i < s->watch_count; i++)
        statement_entry_unref(s->watches[i].entry);
    hmap_deinit(&s->by_key);
    buf_deinit(&s->key);
    heap_free(s);
}

static struct statement_entry *add(struct statement_stats *s, slice key)
{
    struct statement_entry *e = heap_must_alloc(s->heap, 1, sizeof *e);

    while (hmap_count(&s->by_key) >= s->count_max) {
        unlist(s, CONTAINER_OF(s->by_use.next, struct statement_entry, link));
        s->evicted++;
    }
    e->references = 1;
    e->listed = true;
    e->id = hash_bytes(key.data, key.size, 0);
    e->key = heap_must_alloc(s->heap, 1, key.size);
    memcpy(e->key, key.data, key.size);
    e->key_size = key.size;
    e->user = e->key + strlen(e->key) + 1;
    e->text = e->user + strlen(e->user) + 1;
    e->min_us = UINT64_MAX;
    list_push_back(&s->by_use, &e->link);
    hmap_put(&s->by_key, slice_make(e->key, e->key_size), e);
    return e;
}

static struct statement_entry *find_or_add(struct statement_stats *s, slice key)
{
    struct statement_entry *e = hmap_get(&s->by_key, key);

    if (e == NULL)
        e = add(s, key);
    e->references++;
    return e;
}

static void begin_key(struct statement_stats *s, const char *database, const char *user)
{
    buf_reset(&s->key);
    buf_append(&s->key, database, strlen(database) + 1);
    buf_append(&s->key, user, strlen(user) + 1);
}

struct statement_entry *statement_stats_get(struct statement_stats *s, const char *database,
                                            const char *user, uint32_t group, slice text)
{
    begin_key(s, database, user);
    fingerprint(text, FINGERPRINT_SIZE_MAX, &s->key);
    buf_put_u8(&s->key, 0);
    if (group != 0)
        buf_put_u32be(&s->key, group);
    return find_or_add(s, buf_slice(&s->key));
}

static struct statement_entry *relist(struct statement_stats *s, struct statement_entry **held)
{
    struct statement_entry *e = *held;

    *held = find_or_add(s, slice_make(e->key, e->key_size));
    statement_entry_unref(e);
    return *held;
}

/* A run that ended shortly before the open step is counted in it. */
static void note_sample(struct statement_stats *s, struct statement_history *h,
                        const struct statement_run *run)
{
    int64_t end_us = (int64_t)((uint64_t)run->started_us + run->elapsed_us);

    if (UNLIKELY((uint64_t)end_us - (uint64_t)h->open.start_us + STATEMENT_FINE_US >=
                 2 * STATEMENT_FINE_US))
        statement_history_advance(h, s->heap, end_us);
    h->open.calls++;
    h->open.errors += run->failed;
    h->open.rows += run->rows;
    h->open.total_us += run->elapsed_us;
    h->open.max_us = MAX(h->open.max_us, run->elapsed_us);
}

static void note_application(struct statement_stats *s, struct statement_entry *e, const char *name)
{
    char **at = e->applications;

    for (; *at != NULL; at++) {
        if (strcmp(*at, name) == 0)
            return;
        if (at == &e->applications[STATEMENT_APPLICATIONS_MAX - 1])
            break;
    }
    heap_free(*at);
    *at = heap_strdup(s->heap, name);
}

void statement_stats_note(struct statement_stats *s, struct statement_entry **held,
                          const struct statement_run *run)
{
    struct statement_entry *e = LIKELY((*held)->listed) ? *held : relist(s, held);

    list_remove(&e->link);
    list_push_back(&s->by_use, &e->link);
    e->errors += run->failed;
    e->rows += run->rows;
    e->plans_reused += run->plan_reused;
    e->remote_calls += run->remote_calls;
    e->min_us = MIN(e->min_us, run->elapsed_us);
    e->max_us = MAX(e->max_us, run->elapsed_us);
    e->last_seen_us = run->started_us;
    e->squares_us += (double)run->elapsed_us * (double)run->elapsed_us;
    if (run->application != NULL && run->application[0] != '\0')
        note_application(s, e, run->application);
    note_sample(s, &e->history, run);
    metric_observe(&e->times_us, run->elapsed_us);
}

/* ---- plans ---- */

/* A plan that replaces a printed one is always worth printing. */
static bool is_worth_printing(const struct statement_entry *e)
{
    const struct kept_plan *p = e->history.plans;

    return p[0].printed_us != 0 || p[1].printed_us != 0 || p->shown.runs >= PLAN_WORTH_RUNS ||
           p->shown.total_us >= PLAN_WORTH_US ||
           atomic_load_explicit(&e->times_us.sum, memory_order_relaxed) >= PLAN_WORTH_US;
}

bool statement_stats_note_plan(struct statement_stats *s, struct statement_entry **held,
                               const struct plan_run *run, bool is_large_run)
{
    struct statement_entry *e = LIKELY((*held)->listed) ? *held : relist(s, held);
    struct kept_plan       *p = e->history.plans;

    if (UNLIKELY(p->shown.identity != run->identity))
        statement_history_switch_plan(&e->history, run);
    if (UNLIKELY(p->catalog_version != run->catalog_version)) {
        p->catalog_version = run->catalog_version;
        p->due_us = MIN(p->due_us, p->printed_us + PLAN_AGE_AFTER_DDL_US);
    }
    p->shown.last_seen_us = run->started_us;
    p->shown.runs++;
    p->shown.total_us += run->elapsed_us;
    p->shown.min_us = MIN(p->shown.min_us, run->elapsed_us);
    if (LIKELY(run->started_us < p->due_us) || !(is_large_run || is_worth_printing(e)))
        return false;
    p->printed_us = run->started_us;
    p->due_us = run->started_us + PLAN_AGE_US;
    return true;
}

void statement_stats_keep_plan(struct statement_stats *s, struct statement_entry *e,
                               const struct plan_description *plan)
{
    SCOPED(buf) struct buf text = {.heap = s->heap};
    size_t                 size = plan->text.size;

    if (size > PLAN_SIZE_MAX) { /* whole lines only */
        const char *end = memrchr(plan->text.data, '\n', PLAN_SIZE_MAX);

        size = end != NULL ? (size_t)(end - plan->text.data) + 1 : 0;
    }
    buf_append(&text, plan->text.data, size);
    buf_append_cstr(&text, size < plan->text.size ? "..." : "");
    statement_history_describe_plan(&e->history, s->heap, plan->identity, buf_cstr(&text),
                                    &plan->advice);
    for (size_t i = 0; i < STATEMENT_TABLES_MAX; i++)
        e->tables[i] = i < plan->table_count ? plan->tables[i] : 0;
}

/* ---- errors ---- */

bool statement_stats_note_error(struct statement_stats *s, struct statement_entry *e,
                                const char *sqlstate, int64_t now_us, uint64_t *held_back)
{
    struct kept_error *x = statement_history_note_error(&e->history, sqlstate, now_us);

    if (e->listed) {
        list_remove(&e->link);
        list_push_back(&s->by_use, &e->link);
    }
    if (s->log_second != now_us / 1000000) {
        s->log_second = now_us / 1000000;
        s->log_lines = 0;
    }
    if ((x->logged_us != 0 && (uint64_t)(now_us - x->logged_us) < ERROR_LOG_INTERVAL_US) ||
        s->log_lines == ERROR_LINES_PER_S) {
        x->held_back++;
        return false;
    }
    s->log_lines++;
    *held_back = x->held_back;
    x->held_back = 0;
    x->logged_us = now_us;
    return true;
}

uint64_t statement_entry_id(const struct statement_entry *e)
{
    return e->id;
}

/* ---- whether clients retry ---- */

static bool replace_token(_Atomic uint64_t *slot, uint64_t expected, uint64_t token)
{
    return atomic_compare_exchange_strong_explicit(slot, &expected, token, memory_order_relaxed,
                                                   memory_order_relaxed);
}

void statement_stats_note_opening(struct statement_stats *node, uint64_t opening)
{
    _Atomic uint64_t *slot = &node->openings[opening % OPENING_SLOTS];
    uint64_t          token = atomic_load_explicit(slot, memory_order_relaxed);

    if (UNLIKELY((token | SERIAL_MASK) == (opening | SERIAL_MASK)))
        (void)replace_token(slot, token, 0);
}

void statement_stats_count_retries(struct statement_stats *s, int64_t now_us)
{
    while (s->watch_count > 0 && (uint64_t)(now_us - s->watches->failed_us) >= RETRY_WAIT_US) {
        const struct watch *w = s->watches;

        statement_history_note_retry(&w->entry->history, !replace_token(w->slot, w->token, 0),
                                     w->failed_us);
        statement_entry_unref(w->entry);
        memmove(s->watches, s->watches + 1, --s->watch_count * sizeof *w);
    }
}

void statement_stats_await_retry(struct statement_stats *s, struct statement_stats *node,
                                 struct statement_entry *e, uint64_t opening, int64_t now_us)
{
    struct watch w = {.entry = e,
                      .slot = &node->openings[opening % OPENING_SLOTS],
                      .token = (opening | SERIAL_MASK) - s->watch_serial++ % SERIAL_MASK,
                      .failed_us = now_us};

    statement_stats_count_retries(s, now_us);
    if (s->watch_count == WATCHES_MAX || !replace_token(w.slot, 0, w.token))
        return;
    e->references++;
    s->watches[s->watch_count++] = w;
}

/* ---- lists ---- */

static uint64_t rank_of(const struct statement_info *x, enum statement_order order)
{
    switch (order) {
    case STATEMENTS_BY_TOTAL_TIME:
        return x->total_us;
    case STATEMENTS_BY_MEAN_TIME:
        return x->calls > 0 ? x->total_us / x->calls : 0;
    case STATEMENTS_BY_CALLS:
        return x->calls;
    case STATEMENTS_BY_LAST_SEEN:
        return (uint64_t)MAX(x->last_seen_us, 0);
    }
    UNREACHABLE();
}

static bool is_before(uint64_t rank, uint64_t id, uint64_t other_rank, uint64_t other_id)
{
    return rank != other_rank ? rank > other_rank : id < other_id;
}

static int compare_ranks(const void *a, const void *b, void *ctx)
{
    const struct statement_info *x = a, *y = b;

    (void)ctx;
    return is_before(x->rank, x->id, y->rank, y->id) ? -1
                                                     : is_before(y->rank, y->id, x->rank, x->id);
}

void statement_infos_sort(struct heap *heap, struct statement_info *infos, size_t count,
                          enum statement_order order)
{
    for (size_t i = 0; i < count; i++)
        infos[i].rank = rank_of(&infos[i], order);
    sort_stable(heap, infos, count, sizeof *infos, compare_ranks, NULL);
}

/* A bucket's bounds may lie outside the observed range. */
static uint64_t quantile(const struct statement_info *x, double q)
{
    return MAX(x->min_us, MIN(x->max_us, metric_quantile(x->times_us, q)));
}

void statement_info_derive(struct statement_info *x)
{
    double calls = (double)MAX(x->calls, (uint64_t)1), mean_us = (double)x->total_us / calls;

    x->p50_us = quantile(x, 0.5);
    x->p99_us = quantile(x, 0.99);
    x->deviation_us = sqrt(fmax(x->squares_us / calls - mean_us * mean_us, 0));
}

/* Borrows the entry's texts. */
static struct statement_info describe(const struct statement_entry *e)
{
    const char           *rest = e->text + strlen(e->text) + 1;
    struct statement_info x = {
        .id = e->id,
        .group = rest + 4 == e->key + e->key_size ? get_u32be((const uint8_t *)rest) : 0,
        .database = e->key,
        .user = e->user,
        .text = e->text,
        .calls = atomic_load_explicit(&e->times_us.count, memory_order_relaxed),
        .errors = e->errors,
        .rows = e->rows,
        .plans_reused = e->plans_reused,
        .remote_calls = e->remote_calls,
        .total_us = atomic_load_explicit(&e->times_us.sum, memory_order_relaxed),
        .min_us = e->min_us,
        .max_us = e->max_us,
        .last_seen_us = e->last_seen_us,
        .plan = e->history.plans[0].shown.text,
        .squares_us = e->squares_us,
        .times_us = &e->times_us,
    };

    memcpy(x.tables, e->tables, sizeof x.tables);
    memcpy(x.applications, e->applications, sizeof x.applications);
    return x;
}

const char *statement_stats_text(const struct statement_stats *s, uint64_t id)
{
    LIST_FOR_EACH (it, &s->by_use)
        if (CONTAINER_OF(it, struct statement_entry, link)->id == id)
            return CONTAINER_OF(it, struct statement_entry, link)->text;
    return NULL;
}

static bool is_selected(const struct statement_info *x, const struct statement_page *page)
{
    return (page->id_count == 0 || u64s_contain(page->ids, page->id_count, x->id)) &&
           (!page->has_after ||
            is_before(page->after_rank, page->after_id, rank_of(x, page->order), x->id));
}

bool statement_is_on_page(const struct statement_info *x, const struct statement_page *page)
{
    return x->calls > 0 && is_selected(x, page);
}

/* An entry has no calls while its statement runs for the first time, if it only ran for another
 * node, or if its text could not be parsed. */
static bool has_plan_or_error(const struct statement_entry *e)
{
    return e->history.plans[0].shown.identity != 0 || e->history.errors[0].shown.count > 0;
}

static void copy_strings(struct arena *a, const struct statement_page *page,
                         struct statement_info *x)
{
    x->database = arena_strdup(a, x->database);
    x->user = arena_strdup(a, x->user);
    x->text = arena_strdup(a, x->text);
    for (size_t i = 0; i < STATEMENT_APPLICATIONS_MAX && x->applications[i] != NULL; i++)
        x->applications[i] = arena_strdup(a, x->applications[i]);
    x->plan = page->id_count > 0 && x->plan != NULL ? arena_strdup(a, x->plan) : NULL;
}

struct statement_info *statement_stats_list(const struct statement_stats *s, struct arena *a,
                                            const struct statement_page *page, size_t *count,
                                            bool *more)
{
    struct statement_info *infos =
        ARENA_ARRAY(a, struct statement_info, hmap_count(&s->by_key) + 1);
    size_t n = 0;

    LIST_FOR_EACH (it, &s->by_use) {
        const struct statement_entry *e = CONTAINER_OF(it, struct statement_entry, link);
        struct statement_info         x = describe(e);

        if ((x.calls == 0 && !(page->with_plans && has_plan_or_error(e))) || !is_selected(&x, page))
            continue;
        if (page->history.since_us != 0)
            x.past = statement_history_copy(&e->history, a, &page->history, page->now_us,
                                            page->id_count > 0);
        infos[n++] = x;
    }
    statement_infos_sort(s->heap, infos, n, page->order);
    *count = MIN(n, page->limit);
    *more = n > page->limit;
    for (struct statement_info *x = infos; x < infos + *count; x++) {
        copy_strings(a, page, x);
        statement_info_derive(x);
    }
    return infos;
}

uint64_t statement_stats_evicted(const struct statement_stats *s)
{
    return s->evicted;
}

/* ---- resetting ---- */

void statement_stats_reset(struct statement_stats *s, const char *database, const char *user,
                           uint64_t id, int64_t now_us)
{
    for (struct list *it = s->by_use.next; it != &s->by_use;) {
        struct statement_entry *e = CONTAINER_OF(it, struct statement_entry, link);

        it = it->next;
        if ((database[0] == '\0' || strcmp(database, e->key) == 0) &&
            (user[0] == '\0' || strcmp(user, e->user) == 0) && (id == 0 || id == e->id))
            unlist(s, e);
    }
    if (database[0] == '\0' && user[0] == '\0' && id == 0)
        s->reset_us = now_us;
}

int64_t statement_stats_reset_us(const struct statement_stats *s)
{
    return s->reset_us;
}
