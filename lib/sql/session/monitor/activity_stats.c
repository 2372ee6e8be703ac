#include "sql/session/monitor/activity_stats.h"

#include "base/sort.h"
#include "kv/kv.h"
#include "sql/catalog/counters.h"
#include "sql/session/monitor/activity_history.h"
#include "sql/session/session_internal.h"

/* ---- this node ---- */

static void describe_counters(struct arena *a, struct sql_server *server, Sessions__Answer *m)
{
    SCOPED(arena) struct arena *scratch = arena_new(server->heap, NULL);
    const struct counters      *list = counters_list(server->catalog, scratch, &m->n_counters);

    m->counters = ARENA_ARRAY(a, Sessions__Counters *, m->n_counters);
    for (size_t i = 0; i < m->n_counters; i++) {
        Sessions__Counters *x = m->counters[i] = ARENA_NEW(a, Sessions__Counters);

        sessions__counters__init(x);
        x->oid = list[i].of.oid;
        x->table_oid = list[i].of.table_oid;
        x->database_oid = list[i].of.database_oid;
        x->n_n = COUNTER_COUNT;
        x->n = memcpy(arena_alloc(a, sizeof list[i].n), list[i].n, sizeof list[i].n);
    }
}

static void encode_times(struct arena *a, const struct metric_histogram *h, Sessions__Statement *m)
{
    size_t first = 0, end = METRIC_BUCKETS;

    while (first < end && atomic_load_explicit(&h->buckets[first], memory_order_relaxed) == 0)
        first++;
    while (first < end && atomic_load_explicit(&h->buckets[end - 1], memory_order_relaxed) == 0)
        end--;
    m->first_bucket = (uint32_t)first;
    m->buckets = ARENA_ARRAY(a, uint64_t, end - first + 1);
    while (first < end)
        m->buckets[m->n_buckets++] =
            atomic_load_explicit(&h->buckets[first++], memory_order_relaxed);
}

static Sessions__Statement *encode_statement(struct arena *a, const Sessions__Query *q,
                                             const struct statement_info *x)
{
    Sessions__Statement *m = ARENA_NEW(a, Sessions__Statement);

    sessions__statement__init(m);
    m->id = x->id;
    m->database = arena_strdup(a, x->database);
    m->user = arena_strdup(a, x->user);
    m->text = arena_strdup(a, q->without_text ? "" : x->text);
    m->plan = arena_strdup(a, x->plan != NULL ? x->plan : "");
    m->calls = x->calls;
    m->errors = x->errors;
    m->rows = x->rows;
    m->group = x->group;
    m->plans_reused = x->plans_reused;
    m->remote_calls = x->remote_calls;
    m->total_us = x->total_us;
    m->min_us = x->min_us;
    m->max_us = x->max_us;
    m->squares_us = x->squares_us;
    m->last_seen_us = x->last_seen_us;
    m->tables = memcpy(arena_alloc(a, sizeof x->tables), x->tables, sizeof x->tables);
    m->n_tables = x->tables[0] != 0 ? STATEMENT_TABLES_MAX : 0;
    m->applications = ARENA_ARRAY(a, char *, STATEMENT_APPLICATIONS_MAX);
    for (size_t i = 0; i < STATEMENT_APPLICATIONS_MAX && x->applications[i] != NULL; i++)
        m->applications[m->n_applications++] = arena_strdup(a, x->applications[i]);
    m->history = q->history_since_us != 0 ? activity_history_encode(a, &x->past) : NULL;
    return m;
}

static const struct statement_info *list_statements(struct arena *a, struct sql_server *server,
                                                    const Sessions__Query *q, size_t *count)
{
    struct statement_page page = {
        .limit = SIZE_MAX,
        .ids = q->statement_ids,
        .id_count = q->n_statement_ids,
        .with_plans = true,
        .history = {q->history_since_us, q->history_step_us, q->history_is_summed},
        .now_us = sql_now_us(server->env)};
    bool more;

    statement_stats_count_retries(server->stats, page.now_us);
    return statement_stats_list(server->stats, a, &page, count, &more);
}

/* An allocation in `a` may yield, and entries may then be evicted. So copy their histograms
 * first. */
static void describe_statements(struct arena *a, struct sql_server *server,
                                const Sessions__Query *q, Sessions__Answer *m)
{
    SCOPED(arena) struct arena  *scratch = arena_new(server->heap, NULL);
    const struct statement_info *list = list_statements(scratch, server, q, &m->n_statements);
    Sessions__Statement *times = ARENA_ARRAY(scratch, Sessions__Statement, m->n_statements + 1);

    for (size_t i = 0; i < m->n_statements && !q->without_text; i++)
        encode_times(scratch, list[i].times_us, &times[i]);
    m->statements = ARENA_ARRAY(a, Sessions__Statement *, m->n_statements);
    for (size_t i = 0; i < m->n_statements; i++) {
        Sessions__Statement *x = m->statements[i] = encode_statement(a, q, &list[i]);
        size_t               size = times[i].n_buckets * sizeof *x->buckets;

        x->first_bucket = times[i].first_bucket;
        x->n_buckets = times[i].n_buckets;
        x->buckets = size > 0 ? memcpy(arena_alloc(a, size), times[i].buckets, size) : NULL;
    }
    m->statements_evicted = statement_stats_evicted(server->stats);
}

void activity_stats_describe(struct arena *a, struct sql_server *server, const Sessions__Query *q,
                             Sessions__Answer *m)
{
    if (q->counters || q->statements)
        m->node_id = kv_node_id(txn_system_kv(server->txns));
    if (q->counters)
        describe_counters(a, server, m);
    if (q->statements)
        describe_statements(a, server, q, m);
}

/* ---- all nodes ---- */

static uint64_t key_of(const struct counters *x)
{
    return counted_key(x->of.oid, x->of.table_oid == 0);
}

static int compare_counters(const void *a, const void *b, void *ctx)
{
    (void)ctx;
    return (key_of(a) > key_of(b)) - (key_of(a) < key_of(b));
}

static void merge_counters(struct arena *a, Sessions__Answer *const *answers, size_t count,
                           struct activity *out)
{
    size_t           all = 0;
    struct counters *list;

    for (size_t k = 0; k < count; k++)
        all += answers[k]->n_counters;
    if (all == 0)
        return;
    out->counters = list = ARENA_ARRAY(a, struct counters, all);
    for (size_t k = 0; k < count; k++) {
        for (size_t i = 0; i < answers[k]->n_counters; i++, list++) {
            const Sessions__Counters *m = answers[k]->counters[i];

            list->of = (struct counted){NULL, m->oid, m->table_oid, m->database_oid};
            counters_add(list, m->n, m->n_n);
        }
    }
    list = out->counters;
    sort_stable(arena_heap(a), list, all, sizeof *list, compare_counters, NULL);
    out->counter_count = 1;
    for (size_t i = 1; i < all; i++) {
        struct counters *last = &list[out->counter_count - 1];

        if (key_of(last) == key_of(&list[i]))
            counters_add(last, list[i].n, COUNTER_COUNT);
        else
            list[out->counter_count++] = list[i];
    }
}

/* One node's report on one statement. */
struct part {
    const Sessions__Statement *m;
    uint64_t                   node_id;
};

static int compare_parts(const void *a, const void *b, void *ctx)
{
    const struct part *x = a, *y = b;

    (void)ctx;
    if (x->m->id != y->m->id)
        return x->m->id < y->m->id ? -1 : 1;
    return (x->node_id > y->node_id) - (x->node_id < y->node_id);
}

static void add_application(struct statement_info *x, const char *name)
{
    for (const char **at = x->applications; at < x->applications + STATEMENT_APPLICATIONS_MAX;
         at++) {
        if (*at == NULL)
            *at = name;
        if (strcmp(*at, name) == 0)
            return;
    }
}

static void add_part(struct statement_info *x, struct metric_histogram *times,
                     const Sessions__Statement *m)
{
    x->calls += m->calls;
    x->errors += m->errors;
    x->rows += m->rows;
    x->group = m->group;
    x->plans_reused += m->plans_reused;
    x->remote_calls += m->remote_calls;
    x->total_us += m->total_us;
    x->squares_us += m->squares_us;
    x->min_us = MIN(x->min_us, m->min_us);
    x->max_us = MAX(x->max_us, m->max_us);
    x->last_seen_us = MAX(x->last_seen_us, m->last_seen_us);
    for (size_t i = 0; i < m->n_buckets && m->first_bucket + i < METRIC_BUCKETS; i++)
        atomic_fetch_add_explicit(&times->buckets[m->first_bucket + i], m->buckets[i],
                                  memory_order_relaxed);
    for (size_t i = 0; i < MIN(m->n_tables, (size_t)STATEMENT_TABLES_MAX); i++)
        x->tables[i] = m->tables[i];
    for (size_t i = 0; i < m->n_applications; i++)
        add_application(x, m->applications[i]);
    if (m->plan[0] != '\0')
        x->plan = m->plan;
}

static struct statement_past sum_histories(struct arena *a, const struct part *parts, size_t count)
{
    const Sessions__History **known = ARENA_ARRAY(a, const Sessions__History *, count);
    size_t                    known_count = 0;

    for (size_t i = 0; i < count; i++)
        if (parts[i].m->history != NULL)
            known[known_count++] = parts[i].m->history;
    return known_count > 0 ? activity_history_sum(a, known, known_count)
                           : (struct statement_past){0};
}

static struct statement_info sum_parts(struct arena *a, const struct part *parts, size_t count)
{
    const Sessions__Statement *m = parts->m;
    struct metric_histogram    times = {0};
    uint64_t                  *nodes = ARENA_ARRAY(a, uint64_t, count);
    struct statement_info      x = {.id = m->id,
                                    .database = m->database,
                                    .user = m->user,
                                    .text = m->text,
                                    .min_us = UINT64_MAX,
                                    .times_us = &times,
                                    .nodes = nodes};

    for (size_t i = 0; i < count; i++) {
        add_part(&x, &times, parts[i].m);
        /* A node has one part for each of its workers. */
        if (parts[i].m->calls > 0 &&
            (x.node_count == 0 || nodes[x.node_count - 1] != parts[i].node_id))
            nodes[x.node_count++] = parts[i].node_id;
    }
    x.past = sum_histories(a, parts, count);
    if (x.past.plan_count > 0)
        x.plan = x.past.plans[0].text;
    statement_info_derive(&x);
    x.times_us = NULL;
    return x;
}

static void merge_statements(struct arena *a, Sessions__Answer *const *answers, size_t count,
                             struct activity *out)
{
    struct part *parts = NULL;
    size_t       all = 0, capacity = 0;

    for (size_t k = 0; k < count; k++) {
        out->statements_evicted += answers[k]->statements_evicted;
        for (size_t i = 0; i < answers[k]->n_statements; i++) {
            ARENA_GROW(a, parts, all, capacity);
            parts[all++] = (struct part){answers[k]->statements[i], answers[k]->node_id};
        }
    }
    if (all == 0)
        return;
    sort_stable(arena_heap(a), parts, all, sizeof *parts, compare_parts, NULL);
    out->statements = ARENA_ARRAY(a, struct statement_info, all);
    for (size_t first = 0, end = 0; first < all; first = end) {
        while (end < all && parts[end].m->id == parts[first].m->id)
            end++;
        struct statement_info x = sum_parts(a, &parts[first], end - first);

        if (x.calls > 0 || x.past.error_count > 0)
            out->statements[out->statement_count++] = x;
    }
}

void activity_stats_merge(struct arena *a, Sessions__Answer *const *answers, size_t count,
                          struct activity *out)
{
    merge_counters(a, answers, count, out);
    merge_statements(a, answers, count, out);
}
