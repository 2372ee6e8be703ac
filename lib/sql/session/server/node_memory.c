/* Enforces --sql-memory across the workers of a node (docs/design/02-environment.md).
 *
 * Each server's pool counts the usage of the other servers as its own. A statement that reaches the
 * limit sends one *reclaim request*: the other servers evict their caches, and fail a larger
 * statement. A memory check cannot wait for that, so the statement overdraws until it reaches a
 * point where it can wait. A node has one request at a time, so it never uses more than twice its
 * limit. */
#include "base/account_pool.h"
#include "sql/exec/parallel/gather.h"
#include "sql/exec/parallel/worker_pool.h"
#include "sql/session/server/workers_internal.h"

enum {
    PUBLISH_DELTA_MIN = 64 << 10, /* so that short statements do not write shared cache lines */
    RECLAIM_US = 1000 * 1000,     /* a blocked worker does not respond */
    CHECK_US = 1000,
};

struct reclaim_request {
    const struct sql_server *from;
    size_t                   size;     /* of the statement, including its request */
    size_t                   used_max; /* node usage at which the request fits */
};

size_t node_memory_own(const struct sql_server *s)
{
    return s->account.used - s->memory.foreign;
}

static void publish_usage(struct sql_server *s, size_t asked, size_t change_min)
{
    struct node_memory *m = &s->memory;
    size_t              own = node_memory_own(s) + asked;

    if (MAX(own, m->published) - MIN(own, m->published) < change_min &&
        (own != 0 || m->published == 0))
        return;
    atomic_fetch_add_explicit(&sql_server_of_node(s)->memory.used, own - m->published,
                              memory_order_relaxed);
    m->published = own;
}

static void count_foreign(struct sql_server *s, size_t foreign)
{
    s->account.used = node_memory_own(s) + foreign;
    s->memory.foreign = foreign;
}

static size_t used_by_others(struct sql_server *s)
{
    return atomic_load_explicit(&sql_server_of_node(s)->memory.used, memory_order_relaxed) -
           s->memory.published;
}

/* During a reclaim request the other servers ignore the overdraft, which would otherwise fail small
 * statements. */
static void share(struct sql_server *s, size_t asked)
{
    struct node_memory *node = &sql_server_of_node(s)->memory, *own = &s->memory;
    size_t              foreign, overdraft;

    publish_usage(s, asked, PUBLISH_DELTA_MIN);
    foreign = used_by_others(s);
    if (LIKELY(node->answers_due == 0) || env_mono_us(s->env) >= node->reclaim_end_us) {
        count_foreign(s, foreign);
    } else if (node->requester == s) {
        node->overdraft = own->published - MIN(own->published, own->published_before);
        count_foreign(s, 0);
    } else {
        overdraft = node->overdraft;
        count_foreign(s, foreign - MIN(foreign, overdraft));
    }
}

void node_memory_share(struct sql_server *s)
{
    share(s, 0);
}

/* Both are only caches, but plans are cheaper to lose. */
static void give_back_here(struct sql_server *s, const struct mem_account *full, size_t used_max)
{
    plan_eviction_run(&s->account, full, used_max);
    gathers_reclaim(s->background.worker_pool, full, used_max);
}

/* ---- answering a reclaim request ---- */

static void answer(struct sql_server *s)
{
    publish_usage(s, 0, 1);
    sql_server_of_node(s)->memory.answers_due--;
}

/* NULL: no statement runs that may be chosen to fail. */
static struct sql_session *largest_running(const struct sql_server *s)
{
    struct sql_session *largest = NULL;

    LIST_FOR_EACH (it, &s->sessions) {
        struct sql_session *x = CONTAINER_OF(it, struct sql_session, link);

        if (x->account.busy && !mem_member_is_spared(&s->account, &x->account, 0) &&
            (largest == NULL || x->account.used > largest->account.used))
            largest = x;
    }
    return largest;
}

static void on_reclaim_request(void *server, slice data)
{
    struct sql_server     *s = server;
    struct sql_session    *largest = largest_running(s);
    struct reclaim_request a;
    size_t                 before = s->memory.foreign;
    bool                   is_short;

    memcpy(&a, data.data, sizeof a);
    count_foreign(s, used_by_others(s));
    give_back_here(s, &s->account, a.used_max);
    is_short = s->account.used > a.used_max;
    count_foreign(s, before);
    if (s->root == NULL || !is_short || largest == NULL || largest->account.used <= a.size) {
        answer(s);
        return;
    }
    s->memory.owes_answer = true;
    if (largest->account.failed)
        return;
    largest->account.failed = true;
    s->account.on_chosen(&largest->account);
}

void node_memory_review(struct sql_server *s)
{
    const struct sql_session *largest = s->memory.owes_answer ? largest_running(s) : NULL;

    node_memory_share(s);
    if (!s->memory.owes_answer || (largest != NULL && largest->account.failed))
        return;
    s->memory.owes_answer = false;
    answer(s);
}

/* ---- sending a reclaim request ---- */

static void broadcast_reclaim(void *server, slice data)
{
    struct sql_server     *root = server;
    struct reclaim_request a;

    memcpy(&a, data.data, sizeof a);
    if (a.from != root)
        on_reclaim_request(root, data);
    for (unsigned i = 0; i < root->workers->count; i++) {
        const struct worker_slot *p = &root->workers->slots[i];

        if (p->server == NULL)
            root->memory.answers_due--;
        else if (p->server != a.from)
            env_notify(p->env, on_reclaim_request, p->server, data);
    }
}

/* NULL: the running fiber is not executing a statement. */
static struct sql_session *session_at_work(const struct sql_server *s)
{
    LIST_FOR_EACH (it, &s->sessions) {
        struct sql_session *x = CONTAINER_OF(it, struct sql_session, link);

        if (x->running && x->fiber == fiber_self(s->env))
            return x;
    }
    return NULL;
}

/* The true usage. A reclaim request hides part of it from each pool, and an overdraft can outlast
 * its request. Parallel helpers are charged to their statements only between batches. */
static size_t most_used_by_others(struct sql_server *s)
{
    const struct pool_member *m = s->background.worker_pool;

    return used_by_others(s) +
           (m != NULL ? atomic_load_explicit(worker_pool_memory(m), memory_order_relaxed) : 0);
}

static bool is_exhausted(struct sql_server *s, size_t asked)
{
    size_t                    used = node_memory_own(s) + most_used_by_others(s);
    const struct sql_session *asker = used + asked > s->account.limit ? session_at_work(s) : NULL;

    return asker != NULL && mem_pool_is_exhausted(&s->account, used, &asker->account, asked);
}

static void request_reclaim(struct sql_server *s, size_t used_max)
{
    struct sql_server     *root = sql_server_of_node(s);
    struct sql_session    *asker = session_at_work(s);
    unsigned               none = 0;
    struct reclaim_request a = {s, 0, used_max};

    if (asker == NULL || asker->requested_reclaim ||
        !atomic_compare_exchange_strong(&root->memory.answers_due, &none, root->workers->count))
        return;
    asker->requested_reclaim = true;
    root->memory.requester = s;
    root->memory.overdraft = 0;
    root->memory.reclaim_end_us = env_deadline(s->env, RECLAIM_US);
    a.size = asker->account.used + (s->account.limit - used_max);
    publish_usage(s, 0, 1);
    s->memory.published_before = s->memory.published;
    count_foreign(s, 0);
    if (s == root)
        broadcast_reclaim(root, slice_make(&a, sizeof a));
    else
        env_notify(root->env, broadcast_reclaim, root, slice_make(&a, sizeof a));
}

status node_memory_settle(struct sql_session *s)
{
    struct sql_server        *server = s->server;
    const struct node_memory *node = &sql_server_of_node(server)->memory;

    while (node->requester == server && node->answers_due > 0 &&
           env_mono_us(server->env) < node->reclaim_end_us)
        TRY_RETURN(env_sleep_us(server->env, CHECK_US));
    node_memory_share(server);
    return mem_account_check(&s->account);
}

/* Publish the allocation before reading the others' usage, or all workers could take the same free
 * bytes. */
static void reclaim_in_pool(struct sql_server *s, size_t used_max)
{
    const struct mem_account *pool = &s->account;
    size_t                    asked = mem_pool_asked(pool, used_max);

    share(s, asked);
    if (UNLIKELY(pool->used > used_max))
        give_back_here(s, pool, used_max);
    if (UNLIKELY(is_exhausted(s, asked)))
        count_foreign(s, most_used_by_others(s));
    else if (pool->used > used_max && node_memory_own(s) <= used_max)
        request_reclaim(s, used_max);
    publish_usage(s, pool->used <= used_max ? asked : 0, PUBLISH_DELTA_MIN);
}

void node_memory_give_back(struct mem_account *pool, const struct mem_account *full,
                           size_t used_max)
{
    struct sql_server *s = CONTAINER_OF(pool, struct sql_server, account);

    if (full == pool) {
        reclaim_in_pool(s, used_max);
        return;
    }
    limits_share_account(s, full);
    give_back_here(s, full, used_max);
}
