#include "kv/load.h"

#include "base/hmap.h"
#include "base/sort.h"
#include "env/request.h"
#include "kv/knobs.h"
#include "kv/load_links.h"
#include "kv/request.h"
#include "range/descriptor.h"

enum {
    /* Estimated costs, including the SQL work around a request. Only their ratios matter. */
    READ_US = 10,
    SYSTEM_READ_US = 4, /* the rest of its statement runs where the rows are */
    ROWS_PER_US = 2,
    COMMIT_US = 40,
    WRITE_US = 3, /* per key */
    BYTES_PER_US = 128,

    SAMPLES_PER_WINDOW = 2000,
    PERIOD_US_MIN = 2 * READ_US,
    BURST = 256,       /* this many samples between load_advance() calls double the period */
    THINNING = 16,     /* one in this many samples outlives its window */
    WATCHES = 64,      /* also the bits of client.txns */
    COACCESS_MAX = 4,  /* only a transaction's latest samples record its further requests */
    COMMIT_KEYS = 16,  /* keys of one commit that they record, at most */
    LINK_KEYS = 128,   /* keys of one commit in which links are sought, at most */
    WATCH_ALL = 256,   /* reads of a transaction that they record; after that, one in ... */
    WATCH_STRIDE = 31, /* a prime, to avoid aliasing with the reads per row */
    CLIENTS_MAX = 16,  /* that one sum distinguishes */
    LATEST_SAMPLES_MIN = 16,
    LATEST_PERCENT = 90,
    CLIENT_PARTS = 8, /* clients with less than this fraction of the work are not reported */
};

struct entry {
    struct load_sample sample;
    struct entry      *earlier; /* of the same watch */
    uint8_t            txn;     /* a hash below 64, to count transactions */
    bool               is_thinned;
    bool               is_latest; /* taken here, and added by the last load_advance() */
};

/* A transaction that has a new sample. Its further requests show which keys are accessed
 * together. */
struct watch {
    struct entry     *last;
    struct load_key   low, high;
    uint64_t          reads, rows;
    bool              writes_low;
    struct index_uses uses;
};

enum use { USE_READ, USE_WRITE, USE_ELSEWHERE };

struct entries {
    struct entry **at;
    size_t         count, capacity;
};

struct load {
    int64_t           countdown_us; /* of work until the next sample */
    uint64_t          total_us;     /* since load_advance() */
    uint64_t          watched[WATCHES];
    struct env       *env;
    uint64_t          node_id, period_us, window_us, advanced_us, draws;
    uint64_t          latest_us; /* between the last two calls of load_advance() */
    struct entries    fresh, sorted;
    struct watch      watches[WATCHES];
    struct load_links links;
};

void load_key_set(struct load_key *k, slice key)
{
    k->size = (uint8_t)MIN(key.size, sizeof k->data);
    if (k->size > 0)
        memcpy(k->data, key.data, k->size);
}

struct load *load_new(struct env *env, uint64_t node_id)
{
    struct load *l = heap_must_alloc(env_heap(env), 1, sizeof *l);

    l->env = env;
    l->node_id = node_id;
    l->countdown_us = INT64_MAX;
    return l;
}

static void entries_free(struct entries *e)
{
    for (size_t i = 0; i < e->count; i++)
        heap_free(e->at[i]);
    heap_free(e->at);
}

void load_free(struct load *l)
{
    if (l == NULL)
        return;
    entries_free(&l->fresh);
    entries_free(&l->sorted);
    heap_free(l);
}

static void entries_add(const struct load *l, struct entries *e, struct entry *entry)
{
    if (e->count == e->capacity)
        e->at = heap_double(env_heap(l->env), e->at, &e->capacity, sizeof(struct entry *));
    e->at[e->count++] = entry;
}

static uint64_t draw_below(struct load *l, uint64_t bound)
{
    return hash_u64(++l->draws) % bound;
}

/* ---- requests ---- */

static size_t watch_of(uint64_t txn_id)
{
    return (size_t)(txn_id * UINT64_C(0x9e3779b97f4a7c15) >> 32) % WATCHES;
}

static bool is_row(slice key)
{
    return key.size > 0 && key.data[0] == KEY_SPACE_TABLE;
}

static void end_watch(struct load *l, size_t at)
{
    struct watch *w = &l->watches[at];

    for (; w->last != NULL && w->high.size > 0; w->last = w->last->earlier) {
        if (KNOB_REACHED(w->rows, BULK_READ_ROWS) && w->last->sample.bytes == 0)
            w->last->sample.client = 0;
        if (is_row(load_key_slice(&w->last->sample.key))) {
            w->last->sample.low = w->low;
            w->last->sample.coaccess |= w->writes_low ? LOAD_WRITES_LOW : 0;
        }
        w->last->sample.high = w->high;
    }
    load_links_add(&l->links, &w->uses);
    w->last = NULL;
    w->reads = w->rows = 0;
    w->low.size = w->high.size = 0;
    l->watched[at] = 0;
}

static uint64_t storage_of(slice key)
{
    uint64_t storage_id, index_id;

    return key_take_index(&key, &storage_id, &index_id) ? storage_id : 0;
}

static void note_coaccess(struct entry *e, slice key)
{
    for (size_t i = 0; i < COACCESS_MAX && e != NULL; i++, e = e->earlier) {
        slice sampled = load_key_slice(&e->sample.key);

        if (storage_of(sampled) != storage_of(key)) {
            if (e->sample.next.size == 0)
                load_key_set(&e->sample.next, key);
        } else if (slice_eq(key_group(sampled), key_group(key)) &&
                   !slice_eq(key_first_value(sampled), key_first_value(key))) {
            e->sample.coaccess |= LOAD_OTHER_VALUE;
        }
    }
}

/* Extend the key bounds of a watched transaction. Every writer locks its table's descriptor. That
 * ties the system keys to the rows, but must not tie the rows to the system keys, or no table could
 * ever move. A row at another store may become the lower bound. As the upper bound it would hide
 * the local rows. */
static void widen(struct load *l, uint64_t txn_id, slice key, enum use use)
{
    size_t        at = watch_of(txn_id);
    struct watch *w = &l->watches[at];

    if (LIKELY(l->watched[at] != txn_id) || w->last == NULL || !is_row(key))
        return;
    if (use == USE_READ && ++w->reads > WATCH_ALL && w->reads % WATCH_STRIDE != 0)
        return;
    index_uses_add(&w->uses, key);
    if (use != USE_ELSEWHERE)
        note_coaccess(w->last, key);
    if (w->low.size == 0 || slice_cmp(key, load_key_slice(&w->low)) < 0) {
        load_key_set(&w->low, key);
        w->writes_low = false;
    }
    w->writes_low |=
        use != USE_READ && slice_eq(key_group(key), key_group(load_key_slice(&w->low)));
    if (use != USE_ELSEWHERE && slice_cmp(key, load_key_slice(&w->high)) > 0)
        load_key_set(&w->high, key);
}

static void watch(struct load *l, uint64_t txn_id, struct entry *e)
{
    size_t        at = watch_of(txn_id);
    struct watch *w = &l->watches[at];

    if (l->watched[at] != txn_id) {
        end_watch(l, at);
        l->watched[at] = txn_id;
    }
    e->earlier = w->last;
    w->last = e;
    widen(l, txn_id, load_key_slice(&e->sample.key), USE_READ);
}

/* Returns whether to sample the request. */
static bool charge(struct load *l, uint64_t cost_us)
{
    l->total_us += cost_us;
    l->countdown_us -= (int64_t)cost_us;
    return UNLIKELY(l->countdown_us <= 0);
}

/* The countdown has jitter, or it might always end at the same step of a transaction. */
static void take_sample(struct load *l, uint64_t client, uint64_t txn_id, slice key,
                        uint64_t cost_us, size_t bytes)
{
    struct entry       *e = heap_must_alloc(env_heap(l->env), 1, sizeof *e);
    struct load_sample *s = &e->sample;

    load_key_set(&s->key, key);
    s->low = s->high = s->key;
    s->client = client;
    s->weight_us = (1 + (uint64_t)-l->countdown_us / l->period_us) * l->period_us;
    s->cost_us = cost_us;
    s->bytes = bytes;
    e->txn = (uint8_t)watch_of(txn_id != 0 ? txn_id : l->fresh.count);
    e->is_latest = true;
    l->countdown_us += (int64_t)(s->weight_us + draw_below(l, l->period_us) - l->period_us / 2);
    if (txn_id != 0)
        watch(l, txn_id, e);
    entries_add(l, &l->fresh, e);
    if (l->fresh.count % BURST == 0)
        l->period_us *= 2;
}

static struct load_request request_for(const struct load *l, uint64_t txn_id, slice key)
{
    struct request_context context = env_request(l->env);

    return (struct load_request){.txn_id = txn_id,
                                 .client = context.client,
                                 .is_upkeep = request_is_background(&context),
                                 .key = key};
}

/* Every node polls or renews some system keys. If that counted as load, the lease of an idle range
 * would move from node to node. */
static bool is_ignored(const struct load_request *r)
{
    return r->is_upkeep && !is_row(r->key);
}

static uint64_t client_of(const struct load *l, const struct load_request *r)
{
    return r->client != 0 ? r->client : l->node_id;
}

void load_note_served(struct load *l, const struct load_request *r)
{
    uint64_t cost_us = (is_row(r->key) ? READ_US : SYSTEM_READ_US) + r->rows / ROWS_PER_US;

    if (l == NULL || is_ignored(r))
        return;
    if (charge(l, cost_us))
        take_sample(l, r->is_upkeep || KNOB_REACHED(r->rows, BULK_READ_ROWS) ? 0 : client_of(l, r),
                    r->txn_id, r->key, cost_us, 0);
    if (l->watched[watch_of(r->txn_id)] == r->txn_id)
        l->watches[watch_of(r->txn_id)].rows += MAX(r->rows, (size_t)1);
    widen(l, r->txn_id, r->key, USE_READ);
}

void load_note_read(struct load *l, uint64_t txn_id, slice key)
{
    struct load_request r;

    if (l == NULL)
        return;
    r = request_for(l, txn_id, key);
    load_note_served(l, &r);
}

void load_note_scan(struct load *l, uint64_t txn_id, const struct kv_scan *scan)
{
    size_t              rows = scan->row_count;
    struct load_request r;

    if (l == NULL)
        return;
    r = request_for(l, txn_id, rows > 0 ? scan->rows[draw_below(l, rows)].key : scan->start);
    r.rows = rows;
    load_note_served(l, &r);
    if (rows > 1) {
        widen(l, txn_id, scan->rows[0].key, USE_READ);
        widen(l, txn_id, scan->rows[rows - 1].key, USE_READ);
    }
}

static slice written_key(const struct latch *keys, size_t i)
{
    return keys->point_count > 0 ? keys->points[i].key : keys->spans[i].start;
}

void load_note_write(struct load *l, uint64_t txn_id, const struct latch *keys, size_t bytes)
{
    size_t              count = keys->point_count > 0 ? keys->point_count : keys->span_count;
    uint64_t            cost_us = COMMIT_US + count * WRITE_US + bytes / BYTES_PER_US;
    struct load_request r;

    if (l == NULL || count == 0)
        return;
    r = request_for(l, txn_id, written_key(keys, count - 1));
    if (is_ignored(&r))
        return;
    if (charge(l, cost_us))
        take_sample(l, client_of(l, &r), txn_id, written_key(keys, draw_below(l, count)), cost_us,
                    MAX(bytes, (size_t)1));
    if (LIKELY(l->watched[watch_of(txn_id)] != txn_id))
        return;
    for (size_t i = 0; i < count; i += count / LINK_KEYS + 1)
        index_uses_add(&l->watches[watch_of(txn_id)].uses, written_key(keys, i));
    for (size_t i = 0; i < count; i += count / COMMIT_KEYS + 1)
        widen(l, txn_id, written_key(keys, i), USE_WRITE);
    widen(l, txn_id, written_key(keys, count - 1), USE_WRITE);
}

void load_note_other_write(struct load *l, uint64_t txn_id, slice key)
{
    if (l != NULL)
        widen(l, txn_id, key, USE_ELSEWHERE);
}

/* ---- aging ---- */

static int compare_to_key(const void *element, const void *key, void *ctx)
{
    const struct entry *const *e = element;

    (void)ctx;
    return slice_cmp(load_key_slice(&(*e)->sample.key), *(const slice *)key);
}

static int compare_entries(const void *a, const void *b, void *ctx)
{
    const struct entry *const *other = b;
    slice                      key = load_key_slice(&(*other)->sample.key);

    return compare_to_key(a, &key, ctx);
}

/* Move all of `more` into l->sorted. */
static void take_in(struct load *l, struct entries *more)
{
    struct entries *all = &l->sorted;
    size_t          old = all->count;

    sort_stable(env_heap(l->env), more->at, more->count, sizeof(struct entry *), compare_entries,
                NULL);
    for (size_t i = 0; i < more->count; i++)
        entries_add(l, all, NULL);
    for (size_t to = all->count; more->count > 0;) {
        bool is_old =
            old > 0 && compare_entries(&all->at[old - 1], &more->at[more->count - 1], NULL) > 0;

        all->at[--to] = is_old ? all->at[--old] : more->at[--more->count];
    }
}

static bool survives(struct load *l, struct entry *e, uint64_t passed_us)
{
    e->sample.age_us += passed_us;
    e->is_latest = false;
    if (e->sample.age_us >= l->window_us && !e->is_thinned) {
        if (draw_below(l, THINNING) != 0)
            return false;
        e->is_thinned = true;
        e->sample.weight_us *= THINNING;
    }
    return e->sample.age_us < LOAD_WINDOWS * l->window_us;
}

uint64_t load_advance(struct load *l, uint64_t window_us)
{
    uint64_t now_us = env_mono_us(l->env), total_us = l->total_us;
    uint64_t passed_us = MAX(now_us - l->advanced_us, (uint64_t)1);
    size_t   kept = 0;

    l->window_us = window_us;
    for (size_t i = 0; i < l->sorted.count; i++) {
        if (survives(l, l->sorted.at[i], passed_us))
            l->sorted.at[kept++] = l->sorted.at[i];
        else
            heap_free(l->sorted.at[i]);
    }
    l->sorted.count = kept;
    for (size_t i = 0; i < WATCHES; i++)
        end_watch(l, i);
    for (size_t i = 0; i < l->fresh.count; i++)
        l->fresh.at[i]->sample.age_us = MIN(passed_us, window_us) / 2;
    take_in(l, &l->fresh);
    l->period_us =
        MAX(total_us * (window_us / SAMPLES_PER_WINDOW) / passed_us, (uint64_t)PERIOD_US_MIN);
    l->countdown_us = (int64_t)(1 + draw_below(l, l->period_us));
    l->advanced_us = now_us;
    l->latest_us = passed_us;
    l->total_us = 0;
    return total_us;
}

/* ---- sums ---- */

struct positions {
    size_t at, end;
};

static size_t position_of(const struct load *l, slice key)
{
    return sort_lower_bound(l->sorted.at, l->sorted.count, sizeof(struct entry *), &key,
                            compare_to_key, NULL);
}

static struct positions find_span(const struct load *l, slice start, slice end)
{
    size_t at = position_of(l, start);

    return (struct positions){at, end.size > 0 ? MAX(position_of(l, end), at) : l->sorted.count};
}

/* Iterates over the samples of a range. */
struct walk {
    const struct load *l;
    struct positions   spans[RANGE_SPANS_MAX], *at, *end;
};

static void walk_begin(struct walk *w, const struct load *l, const struct range_desc *d)
{
    w->l = l;
    w->at = w->end = w->spans;
    RANGE_FOR_EACH_SPAN (span, d)
        *w->end++ = find_span(l, span.start, span.end);
}

/* NULL after the last. */
static const struct entry *walk_next(struct walk *w)
{
    while (w->at < w->end && w->at->at == w->at->end)
        w->at++;
    return w->at < w->end ? w->l->sorted.at[w->at->at++] : NULL;
}

struct client {
    uint64_t node_id, recent_us, lasting_us, age_us;
    uint64_t txns; /* a bit for the hash of each recent one */
    uint64_t latest_samples, latest_us;
    double   latest_requests;
};

static double requests_of(const struct entry *e)
{
    return (double)e->sample.weight_us / (double)e->sample.cost_us;
}

/* A node that has most of the work is nearly always among the first CLIENTS_MAX seen. */
static void count_client(struct client *clients, const struct entry *e)
{
    const struct load_sample *s = &e->sample;

    for (struct client *c = clients; c < clients + CLIENTS_MAX; c++) {
        if (c->node_id != 0 && c->node_id != s->client)
            continue;
        c->node_id = s->client;
        c->recent_us += e->is_thinned ? 0 : s->weight_us;
        c->lasting_us += s->weight_us;
        c->txns |= e->is_thinned ? 0 : UINT64_C(1) << e->txn;
        c->age_us = MAX(c->age_us, s->age_us);
        c->latest_samples += e->is_latest;
        c->latest_us += e->is_latest ? s->weight_us : 0;
        c->latest_requests += e->is_latest ? requests_of(e) : 0;
        return;
    }
}

static uint64_t per_second(double amount, uint64_t us)
{
    return (uint64_t)(amount * 1e6 / (double)us + 0.5);
}

/* Requests are counted, so that a large scan does not outweigh other clients. The node needs most of
 * the work too, or the rules that weigh work would take the lease away again. */
static void find_latest_client(const struct load *l, const struct client *clients,
                               struct load_sum *out)
{
    const struct client *first = clients;
    double               all = 0;
    uint64_t             all_us = 0;

    for (const struct client *c = clients; c < clients + CLIENTS_MAX; c++) {
        all += c->latest_requests;
        all_us += c->latest_us;
        first = c->latest_requests > first->latest_requests ? c : first;
    }
    if (first->latest_samples < LATEST_SAMPLES_MIN || 2 * first->latest_us < all_us ||
        100 * first->latest_requests < LATEST_PERCENT * all)
        return;
    out->latest_client = first->node_id;
    out->latest_requests_us = per_second(first->latest_requests * READ_US, l->latest_us);
}

/* Recent and lasting work. */
struct work {
    uint64_t recent_us, lasting_us;
};

static void add_work(struct work *w, const struct entry *e)
{
    w->recent_us += e->is_thinned ? 0 : e->sample.weight_us;
    w->lasting_us += e->sample.weight_us;
}

/* A large query also makes some small requests. They must not pass for the range's clients. */
static void find_main_client(const struct client *clients, struct work all, struct work theirs,
                             struct load_sum *out)
{
    const struct client *first = clients;
    bool                 is_recent = theirs.recent_us * CLIENT_PARTS > all.recent_us;

    if (!is_recent && theirs.lasting_us * CLIENT_PARTS <= all.lasting_us)
        return;
    for (const struct client *c = clients; c < clients + CLIENTS_MAX; c++) {
        if (is_recent ? c->recent_us > first->recent_us : c->lasting_us > first->lasting_us)
            first = c;
    }
    out->client_txns = is_recent ? (unsigned)__builtin_popcountll(first->txns) : 0;
    out->client = first->node_id;
    out->lasting_percent = (unsigned)(100 * first->lasting_us / theirs.lasting_us);
    out->client_percent =
        is_recent ? (unsigned)(100 * first->recent_us / theirs.recent_us) : out->lasting_percent;
    out->client_us = first->age_us;
}

void load_sum(const struct load *l, const struct range_desc *d, struct load_sum *out)
{
    struct client clients[CLIENTS_MAX] = {0};
    struct work   all = {0}, of_clients = {0};
    double        reads = 0, writes = 0, bytes = 0;
    struct walk   w;

    *out = (struct load_sum){0};
    walk_begin(&w, l, d);
    for (const struct entry *e; (e = walk_next(&w)) != NULL;) {
        double requests = requests_of(e);

        if (e->sample.client != 0) {
            count_client(clients, e);
            add_work(&of_clients, e);
            out->young_samples += e->sample.age_us < l->window_us / 4;
        }
        add_work(&all, e);
        if (e->is_thinned)
            continue;
        out->samples++;
        *(e->sample.bytes > 0 ? &writes : &reads) += requests;
        bytes += requests * (double)e->sample.bytes;
    }
    if (all.lasting_us == 0)
        return;
    out->cpu_us = per_second((double)all.recent_us, l->window_us);
    out->reads = per_second(reads, l->window_us);
    out->writes = per_second(writes, l->window_us);
    out->bytes = per_second(bytes, l->window_us);
    out->lasting_cpu_us = per_second((double)all.lasting_us, LOAD_WINDOWS * l->window_us);
    find_main_client(clients, all, of_clients, out);
    find_latest_client(l, clients, out);
}

struct load_links *load_links_of(struct load *l)
{
    return &l->links;
}

const struct load_key *load_next_key(const struct load *l, slice from)
{
    for (size_t at = position_of(l, from); at < l->sorted.count; at++) {
        if (!l->sorted.at[at]->is_thinned)
            return &l->sorted.at[at]->sample.key;
    }
    return NULL;
}

/* One sample at every `step_us` of the running total of weights. */
size_t load_pick(const struct load *l, const struct range_desc *d, bool recent,
                 struct load_sample *out, size_t max)
{
    struct walk w;
    uint64_t    total_us = 0, step_us, ahead_us;
    size_t      count = 0;

    walk_begin(&w, l, d);
    for (const struct entry *e; (e = walk_next(&w)) != NULL;)
        total_us += e->is_thinned != recent ? e->sample.weight_us : 0;
    step_us = total_us / max + 1;
    ahead_us = step_us / 2;
    walk_begin(&w, l, d);
    for (const struct entry *e; count < max && (e = walk_next(&w)) != NULL;) {
        ahead_us += e->is_thinned != recent ? e->sample.weight_us : 0;
        if (ahead_us < step_us)
            continue;
        out[count] = e->sample;
        out[count++].weight_us = ahead_us - ahead_us % step_us;
        ahead_us %= step_us;
    }
    return count;
}

static void forget(struct load *l, struct positions span)
{
    for (size_t i = span.at; i < span.end; i++)
        heap_free(l->sorted.at[i]);
    while (span.end < l->sorted.count)
        l->sorted.at[span.at++] = l->sorted.at[span.end++];
    l->sorted.count = span.at;
}

void load_replace(struct load *l, const struct range_desc *d, const struct load_sample *samples,
                  size_t count)
{
    struct entries more = {0};

    if (d != NULL) {
        RANGE_FOR_EACH_SPAN (span, d)
            forget(l, find_span(l, span.start, span.end));
    }
    for (size_t i = 0; i < count && l->window_us != 0; i++) {
        struct entry *e = heap_must_alloc(env_heap(l->env), 1, sizeof *e);

        e->sample = samples[i];
        e->txn = (uint8_t)watch_of(i);
        e->is_thinned = e->sample.age_us >= l->window_us;
        entries_add(l, &more, e);
    }
    take_in(l, &more);
    entries_free(&more);
}
