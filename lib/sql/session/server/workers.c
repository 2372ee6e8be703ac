#include "base/heap_retention.h"
#include "env/store_thread.h"
#include "sql/catalog/temporary.h"
#include "sql/session/server/parallel.h"
#include "sql/session/monitor/timing.h"
#include "sql/session/server/workers_internal.h"
#include "sql/statement/result_cache.h"

static struct process_ids ids_of(const struct server_workers *w, unsigned number)
{
    uint32_t count = w->all_ids.count / (w->count + 1);

    return (struct process_ids){w->all_ids.first + number * count, count};
}

static void share_limits(struct sql_server *s)
{
    s->shares_limits = true;
    s->account.reclaim = node_memory_give_back;
}

void sql_server_expect_workers(struct sql_server *root, unsigned count)
{
    struct server_workers *w = heap_must_alloc(root->heap, 1, sizeof *w + count * sizeof *w->slots);

    ASSERT(root->session_count == 0);
    if (root->account.limit != 0)
        heap_limit_retention(count, root->account.limit);
    w->all_ids = root->process_ids;
    w->count = count;
    env_cond_init(&w->answered);
    root->workers = w;
    server_start_worker_pool(root, count);
    root->process_ids = ids_of(w, 0);
    root->process_id_next %= root->process_ids.count;
    share_limits(root);
}

bool sql_server_has_workers(const struct sql_server *s)
{
    return s->root != NULL || s->workers != NULL;
}

struct sql_server *sql_server_of_node(struct sql_server *s)
{
    return s->root != NULL ? s->root : s;
}

static struct worker_slot *slot_of(const struct sql_server *worker)
{
    return &worker->root->workers->slots[worker_number(worker->env) - 1];
}

/* ---- the statement guard, which is set only while some statement is rejected ---- */

static status guard_text(const struct sql_server *root, slice text)
{
    return root->guard.refuses != NULL ? root->guard.refuses(root->guard.ctx, text) : STATUS_OK;
}

static status guard_shape(const struct sql_server *root, const struct crash_shape *shape)
{
    return root->guard.refuses_shape != NULL ? root->guard.refuses_shape(root->guard.ctx, shape)
                                             : STATUS_OK;
}

STORE_THREAD_CALL_SYNC(status, guard_text, (const struct sql_server *, root), (slice, text));
STORE_THREAD_CALL_SYNC(status, guard_shape, (const struct sql_server *, root),
                       (const struct crash_shape *, shape));

static status ask_about_text(void *root, slice text)
{
    return guard_text_on_store_thread(root, text);
}

static status ask_about_shape(void *root, const struct crash_shape *shape)
{
    return guard_shape_on_store_thread(root, shape);
}

/* ---- from the root server to a worker ---- */

struct root_state {
    bool is_draining, guards_texts, guards_shapes;
};

static struct root_state state_of(const struct sql_server *root)
{
    return (struct root_state){root->draining, root->guard.refuses != NULL,
                               root->guard.refuses_shape != NULL};
}

static void take_state(struct sql_server *s, struct root_state state)
{
    s->draining = state.is_draining;
    s->guard = (struct statement_guard){state.guards_texts ? ask_about_text : NULL,
                                        state.guards_shapes ? ask_about_shape : NULL, s->root};
}

static void on_state(void *server, slice data)
{
    struct root_state state;

    memcpy(&state, data.data, sizeof state);
    take_state(server, state);
}

void workers_tell_state(const struct sql_server *root)
{
    struct root_state state = state_of(root);

    for (unsigned i = 0; root->workers != NULL && i < root->workers->count; i++) {
        const struct worker_slot *p = &root->workers->slots[i];

        if (p->server != NULL)
            env_notify(p->env, on_state, p->server, slice_make(&state, sizeof state));
    }
}

/* ---- from a worker to the root server ---- */

static void on_report(void *worker, slice data)
{
    struct sql_server *s = worker;

    memcpy(&slot_of(s)->report, data.data, sizeof(struct worker_report));
    node_memory_share(s->root);
}

void sql_server_report(struct sql_server *s)
{
    struct worker_report r = {.oldest_transaction_us = sql_server_oldest_transaction_us(s)};
    slice                text = SLICE_EMPTY;

    sql_server_counters(s, &r.counters);
    r.longest_slice = env_longest_slice(s->env);
    r.heaviest_bytes = sql_server_heaviest(s, &text);
    if (text.size > 0)
        memcpy(r.heaviest, text.data, text.size);
    result_cache_expire(s->results);
    node_memory_review(s);
    st_clear(mem_account_check(&s->account)); /* evicts plans if others need the memory */
    env_notify(s->root->env, on_report, s, slice_make(&r, sizeof r));
}

void workers_add_counters(const struct sql_server *root, struct sql_counters *sum)
{
    for (unsigned i = 0; root->workers != NULL && i < root->workers->count; i++) {
        const struct sql_counters *c = &root->workers->slots[i].report.counters;

        sum->sessions += c->sessions;
        sum->forwarded += c->forwarded;
        sum->forwarded_lost += c->forwarded_lost;
        sum->hosted += c->hosted;
        sum->statements += c->statements;
        sum->errors += c->errors;
        sum->rows += c->rows;
        sum->memory_bytes += c->memory_bytes;
        sum->replays_attempted += c->replays_attempted;
        sum->replays_succeeded += c->replays_succeeded;
        sum->replays_diverged += c->replays_diverged;
    }
}

uint64_t workers_oldest_transaction_us(const struct sql_server *root)
{
    uint64_t us = 0;

    for (unsigned i = 0; root->workers != NULL && i < root->workers->count; i++)
        us = MAX(us, root->workers->slots[i].report.oldest_transaction_us);
    return us;
}

void workers_heaviest(const struct sql_server *root, size_t *bytes, slice *text)
{
    for (unsigned i = 0; root->workers != NULL && i < root->workers->count; i++) {
        const struct worker_report *r = &root->workers->slots[i].report;

        if (r->heaviest_bytes > *bytes) {
            *bytes = r->heaviest_bytes;
            *text = slice_cstr(r->heaviest);
        }
    }
}

struct env_slice sql_server_longest_slice(const struct sql_server *root)
{
    struct env_slice longest = env_longest_slice(root->env);

    for (unsigned i = 0; root->workers != NULL && i < root->workers->count; i++)
        if (root->workers->slots[i].report.longest_slice.us > longest.us)
            longest = root->workers->slots[i].report.longest_slice;
    return longest;
}

static void wake_sweeper(void *sweeper, UNUSED slice data)
{
    temp_sweeper_wake(sweeper);
}

void server_take_temp(struct sql_server *s, struct temp_space *space)
{
    if (!catalog_close_temp(s->catalog, space))
        return;
    if (s->root != NULL)
        env_notify(s->root->env, wake_sweeper, s->root->temp_sweeper, SLICE_EMPTY);
    else
        temp_sweeper_wake(s->temp_sweeper);
}

/* ---- lifecycle ---- */

static struct root_state claim_slot(struct sql_server *worker)
{
    *slot_of(worker) = (struct worker_slot){.server = worker, .env = worker->env};
    list_init(&slot_of(worker)->steps);
    return state_of(worker->root);
}

STORE_THREAD_CALL_SYNC(struct root_state, claim_slot, (struct sql_server *, worker));

void worker_join_root(struct sql_server *s)
{
    s->process_ids = ids_of(s->root->workers, worker_number(s->env));
    s->process_id_next %= s->process_ids.count;
    share_limits(s);
    take_state(s, claim_slot_on_store_thread(s));
}

static void release_slot(const struct sql_server *worker)
{
    struct worker_slot *p = slot_of(worker);

    p->server = NULL;
    workers_cancel_steps(p);
    while (p->questions > 0 || !list_empty(&p->steps))
        env_wait_uncancelled(worker->root->env, &worker->root->workers->answered);
}

STORE_THREAD_CALL_VOID(release_slot, (const struct sql_server *, worker));

void worker_leave_root(struct sql_server *s)
{
    release_slot_on_store_thread(s);
}
