/* Messages, calls and notifications between the store thread and its workers, in both backends.
 *
 * An inbox is a lock-free stack, so a preempted sender delays no other thread. The receiver takes
 * the whole stack in one exchange. The push releases, and the exchange acquires, everything that
 * the sender wrote. A sender pushes and then reads `is_asleep`; a receiver sets `is_asleep` and
 * then reads the inbox. All four operations are sequentially consistent, so at least one side sees
 * the other. */
#include "env/worker.h"

#include <stdio.h>

#include "base/arena_child.h"
#include "env/env_internal.h"
#include "env/store_thread.h"
#include "env/spans.h"

enum { NOTIFY_PENDING_MAX = 4096 }; /* beyond this, hints are dropped */

_Thread_local struct env *running_worker;

struct env *env_store_thread(const struct env *env)
{
    return env->store_thread;
}

unsigned worker_number(const struct env *env)
{
    return env->mailbox.number;
}

struct env *env_or_store_thread(struct env *env)
{
    return env->store_thread != NULL && running_worker != env ? env->store_thread : env;
}

/* ---- messages ---- */

/* The running thread, which is sending to `to`. */
static struct env *sender_to(const struct env *to)
{
    ASSERT(to->store_thread != NULL ? running_worker == NULL
                                    : running_worker != NULL && running_worker->store_thread == to);
    return to->store_thread != NULL ? to->store_thread : running_worker;
}

void mailbox_push(struct env *to, struct thread_message *l)
{
    l->next = atomic_load_explicit(&to->mailbox.inbox, memory_order_relaxed);
    while (!atomic_compare_exchange_weak(&to->mailbox.inbox, &l->next, l))
        ;
}

void env_send(struct env *to, struct thread_message *l)
{
    sender_to(to)->mailbox.to_wake |= UINT64_C(1)
                                      << (to->store_thread != NULL ? to->mailbox.number - 1 : 0);
    mailbox_push(to, l);
}

void env_send_now(struct env *to, struct thread_message *l)
{
    mailbox_push(to, l);
    if (atomic_load(&to->mailbox.is_asleep))
        to->ops->wake_up(to);
}

/* A simulated worker never sleeps, and shares the caller's thread. */
bool worker_is_idle(const struct env *env)
{
    return env->ops->wake_up != NULL
               ? atomic_load_explicit(&env->mailbox.is_asleep, memory_order_relaxed)
               : env_idle(env);
}

void mailbox_wake_peers(struct env *env)
{
    for (struct mailbox *m = &env->mailbox; m->to_wake != 0; m->to_wake &= m->to_wake - 1) {
        struct env *to = m->peers[__builtin_ctzll(m->to_wake)];

        if (atomic_load(&to->mailbox.is_asleep))
            to->ops->wake_up(to);
    }
}

void mailbox_deliver(struct env *env)
{
    struct thread_message *l = atomic_exchange(&env->mailbox.inbox, NULL), *oldest = NULL;

    ASSERT(env->running == NULL);
    for (struct thread_message *next; l != NULL; l = next) {
        next = l->next;
        l->next = oldest;
        oldest = l;
    }
    while ((l = oldest) != NULL) {
        oldest = l->next;
        l->handle(env, l);
    }
}

/* ---- calls ---- */

/* Stored on the caller's stack. Both messages return before the caller continues. */
struct call {
    struct thread_message  request, cancel;
    env_fn                *fn;
    void                  *arg;
    struct env            *from;
    struct request_context context;
    enum env_priority      priority;
    slice                  task;
    struct crash_shape     shape;
    bool                   is_uncancellable, is_sampled;
    _Atomic uint64_t      *shown_wait; /* of the caller's recording; NULL: it has none */
    uint64_t               wait;
    /* Owned by the caller. */
    unsigned               messages_pending;
    struct env_cond        returned;
    /* Owned by the callee. */
    struct fiber          *fiber; /* NULL: it has not begun, or has ended */
    bool                   is_cancelled;
    uint64_t               cross_region_waits;
    struct recording      *spans; /* NULL: there were none */
};

static void note_return(struct env *env, struct call *c)
{
    if (--c->messages_pending == 0)
        env_signal(env, &c->returned);
}

static void handle_answer(struct env *env, struct thread_message *l)
{
    note_return(env, CONTAINER_OF(l, struct call, request));
}

static void handle_cancelled(struct env *env, struct thread_message *l)
{
    note_return(env, CONTAINER_OF(l, struct call, cancel));
}

static void call_main(struct env *env, void *arg)
{
    struct call      *c = arg;
    struct recording *r = c->shown_wait != NULL ? recording_new(env) : NULL;

    if (r != NULL) {
        r->is_sampled = c->is_sampled;
        r->shown_wait = c->shown_wait;
        env_record(env, r);
        c->fiber->spans.wait = c->wait;
    }
    c->fn(env, c->arg);
    c->spans = r != NULL ? recording_copy(r) : NULL;
    recording_free(r);
    c->cross_region_waits = c->fiber->cross_region_waits;
    c->fiber->task = SLICE_EMPTY;
    c->fiber = NULL;
    c->request.handle = handle_answer;
    env_send(c->from, &c->request);
}

static void handle_request(struct env *env, struct thread_message *l)
{
    struct call *c = CONTAINER_OF(l, struct call, request);
    status st = env_spawn_request(env, "call of a worker", call_main, c, c->context, &c->fiber);

    if (!st_ok(st)) { /* no stack is available: retry in the next iteration */
        st_clear(st);
        mailbox_push(env, l);
        return;
    }
    c->fiber->detached = true;
    c->fiber->cancelled = c->is_cancelled;
    c->fiber->uncancellable = c->is_uncancellable;
    c->fiber->task = c->task;
    c->fiber->shape = c->shape;
    fiber_set_priority(c->fiber, c->priority);
}

static void handle_cancel(UNUSED struct env *env, struct thread_message *l)
{
    struct call *c = CONTAINER_OF(l, struct call, cancel);

    c->is_cancelled = true;
    if (c->fiber != NULL)
        fiber_cancel(c->fiber);
    l->handle = handle_cancelled;
    env_send(c->from, l);
}

void env_call(struct env *to, env_fn *fn, void *arg)
{
    struct env             *env = sender_to(to);
    struct fiber           *f = env->running;
    const struct recording *r = env_recording(env);
    struct call             c;
    bool                    may_cancel;

    ASSERT(f != NULL);
    c = (struct call){.request.handle = handle_request,
                      .cancel.handle = handle_cancel,
                      .fn = fn,
                      .arg = arg,
                      .from = env,
                      .context = f->request,
                      .priority = f->priority,
                      .task = f->task,
                      .shape = f->shape,
                      .is_uncancellable = f->uncancellable,
                      .shown_wait = r != NULL ? r->shown_wait : NULL,
                      .wait = f->spans.wait,
                      .is_sampled = r != NULL && r->is_sampled,
                      .messages_pending = 1,
                      .is_cancelled = f->cancelled};
    may_cancel = !f->cancelled;
    metric_add(&env->metrics.thread_calls, 1);
    env_cond_init(&c.returned);
    env_send(to, &c.request);
    if (UNLIKELY(f->slot_left_us > 0)) {
        (void)fiber_wait(env, &c.returned.waiters, groups_begin_call(f), may_cancel);
        groups_end_call(f);
    }
    while (c.messages_pending > 0) {
        if (fiber_wait(env, &c.returned.waiters, 0, may_cancel) != WAKE_CANCELLED ||
            c.messages_pending == 0)
            continue;
        may_cancel = false;
        c.messages_pending++;
        env_send(to, &c.cancel);
    }
    f->cross_region_waits += c.cross_region_waits;
    if (c.spans != NULL)
        recording_merge(env, c.spans);
}

void env_call_store_thread(env_fn *fn, void *arg)
{
    ASSERT(running_worker != NULL);
    env_call(running_worker->store_thread, fn, arg);
}

void env_call_store_thread_sync(env_fn *fn, void *arg)
{
    ASSERT(running_worker != NULL);
    metric_add(&running_worker->metrics.thread_calls, 1);
    running_worker->ops->call_sync(running_worker, fn, arg);
}

struct arena_attachment arena_attach_child(struct arena **place)
{
    struct arena_attachment attachment = {0};

    if (place != NULL && *place != NULL) {
        attachment = (struct arena_attachment){place, *place};
        *place = arena_new_child(attachment.own, running_worker->store_thread->heap);
    }
    return attachment;
}

void arena_attachment_scoped_end(struct arena_attachment *attachment)
{
    if (attachment->place == NULL)
        return;
    arena_merge_child(attachment->own, *attachment->place);
    *attachment->place = attachment->own;
}

/* ---- notifications ---- */

struct notification {
    struct thread_message message;
    env_notify_fn        *fn;
    void                 *ctx;
    size_t                size;
    _Alignas(16) char data[];
};

static void handle_notification(struct env *env, struct thread_message *l)
{
    struct notification *n = CONTAINER_OF(l, struct notification, message);

    atomic_fetch_sub_explicit(&env->mailbox.notify_pending, 1, memory_order_relaxed);
    n->fn(n->ctx, slice_make(n->data, n->size));
    heap_free(n);
}

void env_notify(struct env *to, env_notify_fn *fn, void *ctx, slice data)
{
    struct notification *n = heap_must_alloc(sender_to(to)->heap, 1, sizeof *n + data.size);

    n->message.handle = handle_notification;
    n->fn = fn;
    n->ctx = ctx;
    n->size = data.size;
    if (data.size > 0)
        memcpy(n->data, data.data, data.size);
    atomic_fetch_add_explicit(&to->mailbox.notify_pending, 1, memory_order_relaxed);
    env_send(to, &n->message);
}

/* ---- subscribers ---- */

STORE_THREAD_CALL_SYNC_VOID(list_push_back, (struct list *, head), (struct list *, link));
STORE_THREAD_CALL_VOID(list_remove, (struct list *, link));

void subscriber_add(struct worker_subscriber *f, struct list *list)
{
    f->env = running_worker;
    list_push_back_on_store_thread(list, &f->link);
}

/* Uses a call, because its response arrives after all notifications that are in flight. */
void subscriber_remove(struct worker_subscriber *f)
{
    list_remove_on_store_thread(&f->link);
}

static void notify_up_to(struct list *list, const struct worker_subscriber *skipped,
                         env_notify_fn *fn, slice data, uint32_t waiting_max)
{
    LIST_FOR_EACH (it, list) {
        struct worker_subscriber *f = CONTAINER_OF(it, struct worker_subscriber, link);

        if (f != skipped && atomic_load_explicit(&f->env->mailbox.notify_pending,
                                                 memory_order_relaxed) < waiting_max)
            env_notify(f->env, fn, f, data);
    }
}

void subscribers_notify(struct list *list, env_notify_fn *fn, slice data)
{
    notify_up_to(list, NULL, fn, data, UINT32_MAX);
}

void subscribers_hint(struct list *list, env_notify_fn *fn, slice data)
{
    notify_up_to(list, NULL, fn, data, NOTIFY_PENDING_MAX);
}

void subscribers_hint_others(struct list *list, const struct worker_subscriber *sender,
                             env_notify_fn *fn, slice data)
{
    notify_up_to(list, sender, fn, data, NOTIFY_PENDING_MAX);
}

/* ---- lifecycle ---- */

void worker_init(struct env *env, struct env *store_thread)
{
    env->store_thread = store_thread;
    env->log = store_thread->log;
    env->mailbox.number = store_thread->mailbox.peer_count + 1;
    env->mailbox.peers[env->mailbox.peer_count++] = store_thread;
}

status worker_start(struct env *store_thread, struct env **out)
{
    char name[16];

    ASSERT(store_thread->store_thread == NULL);
    ASSERT(store_thread->mailbox.peer_count < WORKERS_MAX);
    snprintf(name, sizeof name, "worker %u", store_thread->mailbox.peer_count + 1);
    TRY_RETURN(store_thread->ops->start_worker(store_thread, name, out));
    store_thread->mailbox.peers[store_thread->mailbox.peer_count++] = *out;
    return STATUS_OK;
}

static void do_nothing(UNUSED struct env *env, UNUSED void *arg)
{
}

void worker_stop(struct env *worker)
{
    struct mailbox *m = &worker->store_thread->mailbox;

    ASSERT(worker->mailbox.number == m->peer_count);
    env_call(worker, do_nothing, NULL); /* flushes earlier messages in both directions */
    m->to_wake &= ~(UINT64_C(1) << --m->peer_count);
    worker->ops->stop_worker(worker);
}

/* ---- connections ---- */

struct conn_handoff conn_release(struct conn *c)
{
    struct conn_handoff p = {.is_over_limit = c->is_over_limit};

    ASSERT(c->tls == NULL);
    c->env->ops->conn_release(c, &p);
    return p;
}

status conn_adopt(struct env *env, struct conn_handoff p, struct conn **out)
{
    int error = env->ops->conn_adopt(env, &p, out);

    if (error != 0)
        return errno_status(error, "could not take over a connection");
    (*out)->is_over_limit = p.is_over_limit;
    return STATUS_OK;
}
