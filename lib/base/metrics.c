#include "base/metrics.h"

#include <inttypes.h>
#include <pthread.h>
#include <string.h>

#include "base/assert.h"

struct group {
    const struct metric_desc *descs;
    size_t                    count;
    const char               *base;
    char                     *labels;
};

struct metrics {
    struct heap_foreign foreign; /* the groups, and their labels */
    struct group       *groups;
    size_t              count, capacity;
    pthread_mutex_t     lock; /* guards the list of groups, not the numbers */
};

/* Values below 2^SUB_BITS have one bucket each. For larger values, the highest set bit and the next
 * SUB_BITS bits select the bucket. */
static size_t bucket_of(uint64_t v)
{
    unsigned top;

    if (v < BIT(METRIC_SUB_BITS))
        return (size_t)v;
    top = 63u - (unsigned)__builtin_clzll(v);
    return (size_t)((top - METRIC_SUB_BITS + 1) << METRIC_SUB_BITS) +
           (size_t)((v >> (top - METRIC_SUB_BITS)) & (BIT(METRIC_SUB_BITS) - 1));
}

/* The largest value of a bucket. */
static uint64_t bucket_max(size_t bucket)
{
    size_t   octave = bucket >> METRIC_SUB_BITS;
    uint64_t sub = bucket & (BIT(METRIC_SUB_BITS) - 1);

    if (octave == 0)
        return bucket;
    return ((BIT(METRIC_SUB_BITS) + sub + 1) << (octave - 1)) - 1;
}

void metric_observe(struct metric_histogram *h, uint64_t v)
{
    atomic_fetch_add_explicit(&h->buckets[bucket_of(v)], 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&h->sum, v, memory_order_relaxed);
    atomic_fetch_add_explicit(&h->count, 1, memory_order_relaxed);
}

static uint64_t bucket_get(const struct metric_histogram *h, size_t bucket)
{
    return atomic_load_explicit(&h->buckets[bucket], memory_order_relaxed);
}

uint64_t metric_quantile(const struct metric_histogram *h, double q)
{
    uint64_t total = 0, seen = 0;

    for (size_t i = 0; i < METRIC_BUCKETS; i++)
        total += bucket_get(h, i);
    for (size_t i = 0; i < METRIC_BUCKETS; i++) {
        seen += bucket_get(h, i);
        if (seen > 0 && (double)seen >= q * (double)total)
            return bucket_max(i);
    }
    return 0;
}

static void close_groups(struct heap_foreign *f)
{
    struct metrics *m = CONTAINER_OF(f, struct metrics, foreign);

    for (size_t i = 0; i < m->count; i++)
        heap_free(m->groups[i].labels);
    heap_free(m->groups);
    pthread_mutex_destroy(&m->lock);
}

struct metrics *metrics_new(struct heap *heap)
{
    struct metrics *m = heap_must_alloc(heap, 1, sizeof *m);

    pthread_mutex_init(&m->lock, NULL);
    m->foreign.close = close_groups;
    heap_attach(heap, &m->foreign);
    return m;
}

void metrics_free(struct metrics *m)
{
    if (m == NULL)
        return;
    heap_foreign_close(&m->foreign);
    heap_free(m);
}

void metrics_add(struct metrics *m, const struct metric_desc *descs, size_t count, const void *base,
                 const char *labels)
{
    pthread_mutex_lock(&m->lock);
    /* Workers register too, and only its owner may allocate from a heap, so this uses malloc. */
    HEAP_GROW(NULL, m->groups, m->count, m->capacity);
    m->groups[m->count++] =
        (struct group){.descs = descs,
                       .count = count,
                       .base = base,
                       .labels = heap_strdup(NULL, labels != NULL ? labels : "")};
    pthread_mutex_unlock(&m->lock);
}

void metrics_remove(struct metrics *m, const void *base)
{
    size_t kept = 0;

    pthread_mutex_lock(&m->lock);
    for (size_t i = 0; i < m->count; i++) {
        if (m->groups[i].base == base)
            heap_free(m->groups[i].labels);
        else
            m->groups[kept++] = m->groups[i];
    }
    m->count = kept;
    pthread_mutex_unlock(&m->lock);
}

/* ---- text ---- */

enum {
    US_PER_S = 1000 * 1000,
    BUCKET_LAST = (28 << METRIC_SUB_BITS) - 1, /* last printed bucket: 2^29 us, 9 minutes */
};

/* One metric under one of its names. */
/* This many buckets are printed as one. Two per power of two keep Prometheus's interpolated
 * quantiles accurate. */
enum { BUCKET_STEP = BIT(METRIC_SUB_BITS) / 2 };

struct family {
    const struct metric_desc *desc;
    struct buf                name;
    bool                      in_seconds;
};

/* The position of `word` in `text` if only `tail` or the end follows it; otherwise NULL. */
static const char *find_last_word(const char *text, const char *word, const char *tail)
{
    for (const char *at = strstr(text, word); at != NULL; at = strstr(at + 1, word)) {
        if (at[strlen(word)] == '\0' || strcmp(at + strlen(word), tail) == 0)
            return at;
    }
    return NULL;
}

static void name_family(struct family *f)
{
    const char *name = f->desc->name, *unit = find_last_word(name, "_us", "_total");

    f->in_seconds = unit != NULL;
    if (f->in_seconds)
        buf_printf(&f->name, "%.*s_seconds%s", (int)(unit - name), name, unit + strlen("_us"));
    else
        buf_append_cstr(&f->name, name);
}

static void print_heading(struct buf *out, struct family *f)
{
    static const char *const kinds[] = {"counter", "gauge", "histogram"};
    const char              *help = f->desc->help, *name = buf_cstr(&f->name);
    const char *unit = f->in_seconds ? find_last_word(help, "microseconds", ".") : NULL;

    if (unit != NULL)
        buf_printf(out, "# HELP %s %.*sseconds.\n", name, (int)(unit - help), help);
    else
        buf_printf(out, "# HELP %s %s\n", name, help);
    buf_printf(out, "# TYPE %s %s\n", name, kinds[f->desc->kind]);
}

/* In the family's unit. */
static void print_amount(struct buf *out, const struct family *f, uint64_t v)
{
    if (f->in_seconds)
        buf_printf(out, "%" PRIu64 ".%06" PRIu64, v / US_PER_S, v % US_PER_S);
    else
        buf_printf(out, "%" PRIu64, v);
}

static void print_name(struct buf *out, struct family *f, const char *suffix, const char *labels)
{
    buf_printf(out, "%s%s", buf_cstr(&f->name), suffix);
    if (*labels != '\0')
        buf_printf(out, "{%s}", labels);
    buf_put_u8(out, ' ');
}

/* The sum of a metric over all workers that have it with the same labels. Each bucket is read once,
 * so the cumulative counts never decrease from line to line. */
struct total {
    uint64_t value; /* of a histogram: its sum. A gauge wraps around */
    uint64_t buckets[METRIC_BUCKETS];
};

static void add_to_total(struct total *t, const struct metric_desc *desc, const struct group *g)
{
    const void                    *at = g->base + desc->offset;
    const struct metric_histogram *h = at;

    switch (desc->kind) {
    case METRIC_COUNTER:
        t->value += metric_get(at);
        break;
    case METRIC_GAUGE:
        t->value += (uint64_t)metric_gauge_get(at);
        break;
    case METRIC_HISTOGRAM:
        for (size_t i = 0; i < METRIC_BUCKETS; i++)
            t->buckets[i] += bucket_get(h, i);
        t->value += atomic_load_explicit(&h->sum, memory_order_relaxed);
        break;
    }
}

static void print_histogram(struct buf *out, struct family *f, const char *labels,
                            const struct total *t)
{
    uint64_t seen = 0;

    for (size_t i = 0; i < METRIC_BUCKETS; i++) {
        bool is_infinite = i + 1 == METRIC_BUCKETS;

        seen += t->buckets[i];
        if (!is_infinite && (i > BUCKET_LAST || (i + 1) % BUCKET_STEP != 0))
            continue;
        buf_printf(out, "%s_bucket{%s%sle=\"", buf_cstr(&f->name), labels,
                   *labels != '\0' ? "," : "");
        if (is_infinite)
            buf_append_cstr(out, "+Inf");
        else /* times are rounded down: 7 us stands for anything up to 8 us */
            print_amount(out, f, bucket_max(i) + f->in_seconds);
        buf_printf(out, "\"} %" PRIu64 "\n", seen);
    }
    print_name(out, f, "_sum", labels);
    print_amount(out, f, t->value);
    buf_put_u8(out, '\n');
    print_name(out, f, "_count", labels);
    buf_printf(out, "%" PRIu64, seen);
}

static void print_sample(struct buf *out, struct family *f, const char *labels,
                         const struct total *t)
{
    bool is_negative = f->desc->kind == METRIC_GAUGE && t->value > INT64_MAX;

    if (f->desc->kind == METRIC_HISTOGRAM) {
        print_histogram(out, f, labels, t);
    } else {
        print_name(out, f, "", labels);
        buf_append_cstr(out, is_negative ? "-" : "");
        print_amount(out, f, is_negative ? 0 - t->value : t->value);
    }
    buf_put_u8(out, '\n');
}

static bool are_one_series(const struct group *a, const struct group *b)
{
    return a->descs == b->descs && strcmp(a->labels, b->labels) == 0;
}

/* The first group of a series prints the sum of all. */
static void print_series(const struct metrics *m, size_t group, struct family *f, struct buf *out)
{
    struct total t = {0};

    for (size_t i = 0; i < m->count; i++) {
        if (!are_one_series(&m->groups[i], &m->groups[group]))
            continue;
        if (i < group)
            return;
        add_to_total(&t, f->desc, &m->groups[i]);
    }
    print_sample(out, f, m->groups[group].labels, &t);
}

static bool is_first_of_its_kind(const struct metrics *m, size_t group)
{
    for (size_t i = 0; i < group; i++)
        if (m->groups[i].descs == m->groups[group].descs)
            return false;
    return true;
}

/* The format requires all samples of a name to be adjacent, so groups with the same description are
 * printed together. */
static void print_groups_like(const struct metrics *m, size_t first, struct buf *out)
{
    for (size_t d = 0; d < m->groups[first].count; d++) {
        struct family f = {.desc = &m->groups[first].descs[d]};

        name_family(&f);
        print_heading(out, &f);
        for (size_t i = first; i < m->count; i++)
            if (m->groups[i].descs == m->groups[first].descs)
                print_series(m, i, &f, out);
        buf_deinit(&f.name);
    }
}

void metrics_print(struct metrics *m, struct buf *out)
{
    pthread_mutex_lock(&m->lock);
    for (size_t i = 0; i < m->count; i++)
        if (is_first_of_its_kind(m, i))
            print_groups_like(m, i, out);
    pthread_mutex_unlock(&m->lock);
}
