/* A node with workers appears as one node to its peers and its own sessions. The root server fans
 * out each request of sessions.proto to the workers, and merges their answers.
 *
 * A worker may be busy for a long time, and a cross-thread call cannot be abandoned. So each
 * request (struct question) has its own fiber and memory, and outlives a caller that has timed
 * out. */
#include "env/request.h"
#include "rpc/message.h"
#include "sql/session/monitor/activity.h"
#include "sql/session/server/workers_internal.h"
#include "txn/workers.h"

enum {
    REPLY_TIMEOUT_US = 500 * 1000, /* half of another node's timeout */
    QUESTIONS_MAX = 256,           /* pending for one worker */
};

struct question {
    struct server_workers *workers;
    struct worker_slot    *place;
    struct sql_server     *server;
    struct arena          *arena;   /* on the store thread; contains this struct */
    slice                  request; /* empty: only report */
    uint8_t               *answer;  /* packed, in the worker's heap; NULL after an error */
    size_t                 answer_size;
    status                 failure;
    bool                   has_returned, is_given_up;
};

static void question_free(struct question *q)
{
    heap_free(q->answer);
    st_clear(q->failure);
    arena_free(q->arena);
}

/* ---- on the worker ---- */

static status answer_question(struct env *env, struct question *q)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    ProtobufCMessage           *request;
    Sessions__Answer           *m;

    TRY_RETURN(
        message_from_row(&sessions__request__descriptor, q->request, "a request", a, &request));
    TRY_RETURN(peers_serve_here(q->server, (const Sessions__Request *)request, 0, a, &m));
    q->answer = heap_alloc(env_heap(env), sessions__answer__get_packed_size(m) + 1);
    if (q->answer == NULL)
        return STATUS_OOM;
    q->answer_size = sessions__answer__pack(m, q->answer);
    return STATUS_OK;
}

static void answer_main(struct env *env, void *arg)
{
    struct question *q = arg;

    if (q->request.size > 0) {
        q->failure = answer_question(env, q);
        return;
    }
    txn_system_report(q->server->txns);
    sql_server_report(q->server);
}

/* ---- on the store thread ---- */

static void question_main(struct env *env, void *arg)
{
    struct question *q = arg;

    env_call(q->place->env, answer_main, q);
    q->has_returned = true;
    q->place->questions--;
    env_broadcast(env, &q->workers->answered);
    if (q->is_given_up)
        question_free(q);
}

static status is_silent(const struct worker_slot *p)
{
    return status_new(ST_TIMED_OUT, "worker %u does not answer", worker_number(p->env));
}

static struct question *ask_worker(struct sql_server *root, struct worker_slot *p,
                                   const Sessions__Request *request)
{
    struct arena    *a = arena_new(root->heap, NULL);
    struct question *q = ARENA_NEW(a, struct question);

    *q = (struct question){.workers = root->workers,
                           .place = p,
                           .server = p->server,
                           .arena = a,
                           .request =
                               request != NULL ? message_pack(&request->base, a) : SLICE_EMPTY};
    q->failure = p->questions < QUESTIONS_MAX
                     ? env_spawn_service(root->env, "request to a worker", question_main, q, NULL)
                     : is_silent(p);
    q->has_returned = !st_ok(q->failure);
    p->questions += !q->has_returned;
    return q;
}

/* Wait for the answer. The caller must not use `q` afterwards. */
static status take_answer(struct env *env, struct question *q, uint64_t deadline_us,
                          struct arena *a, ProtobufCMessage **out)
{
    status st = STATUS_OK;

    while (!q->has_returned && st_ok(st))
        st = env_wait(env, &q->workers->answered, deadline_us);
    if (!q->has_returned) {
        q->is_given_up = true;
        if (status_code(st) != ST_TIMED_OUT)
            return st;
        st_clear(st);
        return is_silent(q->place);
    }
    st_clear(st);
    st = st_ok(q->failure) ? message_from_row(&sessions__answer__descriptor,
                                              slice_make(q->answer, q->answer_size),
                                              "the answer of a worker", a, out)
                           : status_copy(q->failure);
    question_free(q);
    return st;
}

/* Both arrays have elements of `size` bytes. */
static void *append(struct arena *a, const void *first, size_t *count, const void *second,
                    size_t more, size_t size)
{
    char *all = arena_alloc(a, (*count + more) * size);

    if (*count > 0)
        memcpy(all, first, *count * size);
    if (more > 0)
        memcpy(all + *count * size, second, more * size);
    *count += more;
    return all;
}

/* Only the root server reports locks and waits. */
static void join_answer(struct arena *a, Sessions__Answer *sum, const Sessions__Answer *m)
{
#define APPEND(field)                                                                              \
    sum->field = append(a, sum->field, &sum->n_##field, m->field, m->n_##field, sizeof *m->field)
    APPEND(sessions);
    APPEND(snapshots);
    APPEND(counters);
    APPEND(statements);
    APPEND(suspects);
    APPEND(groups);
    APPEND(times);
    APPEND(errors);
#undef APPEND
    sum->statements_evicted += m->statements_evicted;
    sum->log_position = MAX(sum->log_position, m->log_position);
    sum->found |= m->found;
}

static bool concerns(const struct worker_slot *p, const Sessions__Request *q)
{
    const Sessions__Query *m = q->query;
    uint32_t               id = q->signal != NULL     ? q->signal->process_id
                                : q->snapshot != NULL ? q->snapshot->process_id
                                                      : 0;

    if (p->server == NULL)
        return false;
    if (m != NULL)
        return m->sessions || m->snapshots || m->counters || m->statements || m->groups ||
               m->errors || m->times != NULL || m->log_position != 0;
    return q->reset != NULL || q->reset_counters != NULL || q->evidence.len > 0 ||
           id - p->server->process_ids.first < p->server->process_ids.count;
}

status workers_serve(struct sql_server *root, const Sessions__Request *q, size_t locks_max,
                     struct arena *a, Sessions__Answer **out)
{
    struct question *questions[WORKERS_MAX];
    uint64_t         deadline_us = env_deadline(root->env, REPLY_TIMEOUT_US);
    size_t           count = 0;
    status           first_failure = STATUS_OK;

    TRY_RETURN(peers_serve_here(root, q, locks_max, a, out));
    for (unsigned i = 0; i < root->workers->count; i++)
        if (concerns(&root->workers->slots[i], q))
            questions[count++] = ask_worker(root, &root->workers->slots[i], q);
    for (size_t i = 0; i < count; i++) {
        ProtobufCMessage *m = NULL;
        status            st = take_answer(root->env, questions[i], deadline_us, a, &m);

        if (st_ok(st))
            join_answer(a, *out, (const Sessions__Answer *)m);
        else if (st_ok(first_failure))
            first_failure = st;
        else
            st_clear(st);
    }
    return first_failure;
}

status sql_server_node_sessions(struct sql_server *root, struct arena *a, struct session_info **out,
                                size_t *count)
{
    Sessions__Query   m = SESSIONS__QUERY__INIT;
    Sessions__Request q = SESSIONS__REQUEST__INIT;
    Sessions__Answer *answer;
    struct activity   all;

    if (root->workers == NULL) {
        *out = sql_server_sessions(root, a, count);
        return STATUS_OK;
    }
    m.sessions = true;
    q.query = &m;
    TRY_RETURN(workers_serve(root, &q, 0, a, &answer));
    activity_merge(a, &answer, 1, &all);
    *out = all.sessions;
    *count = all.session_count;
    return STATUS_OK;
}

status sql_server_node_statements(struct sql_server *root, struct arena *a,
                                  const struct statement_page *page, struct statement_list *out)
{
    Sessions__Query   m = SESSIONS__QUERY__INIT;
    Sessions__Request q = SESSIONS__REQUEST__INIT;
    Sessions__Answer *answer;
    struct activity   all;
    size_t            first = 0, rest;

    if (root->workers == NULL) {
        out->infos = statement_stats_list(root->stats, a, page, &out->count, &out->has_more);
        out->evicted = statement_stats_evicted(root->stats);
        return STATUS_OK;
    }
    m.statements = true;
    q.query = &m;
    TRY_RETURN(workers_serve(root, &q, 0, a, &answer));
    activity_merge(a, &answer, 1, &all);
    statement_infos_sort(root->heap, all.statements, all.statement_count, page->order);
    while (first < all.statement_count && !statement_is_on_page(&all.statements[first], page))
        first++;
    rest = all.statement_count - first;
    *out = (struct statement_list){rest > 0 ? &all.statements[first] : NULL, MIN(rest, page->limit),
                                   rest > page->limit, all.statements_evicted};
    return STATUS_OK;
}

void sql_server_collect_reports(struct sql_server *root)
{
    SCOPED(arena) struct arena *a = arena_new(root->heap, NULL);
    struct question            *questions[WORKERS_MAX];
    uint64_t                    deadline_us = env_deadline(root->env, REPLY_TIMEOUT_US);
    size_t                      count = 0;
    ProtobufCMessage           *empty;

    for (unsigned i = 0; root->workers != NULL && i < root->workers->count; i++)
        if (root->workers->slots[i].server != NULL)
            questions[count++] = ask_worker(root, &root->workers->slots[i], NULL);
    for (size_t i = 0; i < count; i++)
        st_clear(take_answer(root->env, questions[i], deadline_us, a, &empty));
}
