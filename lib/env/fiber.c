/* Stackful fibers on Boost.Context's C ABI. The scheduler runs on the thread's own stack. A fiber
 * always switches back to the scheduler, never directly to another fiber. That costs a few
 * nanoseconds, and keeps the switching logic in one place. Each switch is reported to
 * AddressSanitizer and ThreadSanitizer. */
#include <limits.h>
#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/assert.h"
#include "env/env_internal.h"
#include "env/stack_meter.h"
#include "env/fiber_stop.h"

#ifdef LINERA_ASAN
#include <sanitizer/asan_interface.h>
#endif
#ifdef LINERA_TSAN
#include <sanitizer/tsan_interface.h>
#endif

/* Boost.Context 1.74, boost/context/detail/fcontext.hpp, as C. */
struct transfer {
    void *from; /* the context that jumped here */
    void *data;
};
struct transfer jump_fcontext(void *to, void *data);
void           *make_fcontext(void *stack_top, size_t size, void (*fn)(struct transfer));

enum {
    STACK_ALLOWANCE = 64 << 10,
    BIG_STACK_SIZE = 256 << 20,
    BIG_STACK_KEEP = 1 << 20,  /* resident memory that a big stack may keep */
    BIG_STACK_TRIM_EVERY = 16, /* calls */
};

/* ---- jumps --------------------------------------------------------------------------------------
 * Always inlined: ThreadSanitizer notes each function's entry and exit on the current fiber's
 * shadow stack, so a function that switches in its middle would unbalance both. */

static ALWAYS_INLINE void leave_sched(struct fiber *f)
{
#ifdef LINERA_ASAN
    __sanitizer_start_switch_fiber(&f->env->sched_fake_stack, f->stack.low, f->stack.size);
#endif
#ifdef LINERA_TSAN
    if (f->env->tsan_sched == NULL)
        f->env->tsan_sched = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(f->tsan_fiber, 0);
#endif
    (void)f;
}

static ALWAYS_INLINE void enter_sched(struct env *env)
{
#ifdef LINERA_ASAN
    __sanitizer_finish_switch_fiber(env->sched_fake_stack, NULL, NULL);
#endif
    (void)env;
}

static ALWAYS_INLINE void leave_fiber(struct fiber *f)
{
    struct env *env = f->env;

#ifdef LINERA_ASAN
    /* NULL means that the fiber will not be resumed. */
    __sanitizer_start_switch_fiber(f->state == FIBER_DONE ? NULL : &f->fake_stack,
                                   env->sched_stack_low, env->sched_stack_size);
#endif
#ifdef LINERA_TSAN
    __tsan_switch_to_fiber(env->tsan_sched, 0);
#endif
    (void)env;
}

static ALWAYS_INLINE void enter_fiber(struct fiber *f)
{
#ifdef LINERA_ASAN
    __sanitizer_finish_switch_fiber(f->fake_stack, &f->env->sched_stack_low,
                                    &f->env->sched_stack_size);
#endif
    (void)f;
}

/* Frames that never returned leave their ASan red zones poisoned. That is the first frame of each
 * stack, and after a simulated crash every frame down to `context`, where the fiber stopped.
 * Nothing below is poisoned, and clearing the whole stack would touch megabytes of shadow
 * memory. */
static void stack_unpoison(const struct stack *s, const void *context)
{
#ifdef LINERA_ASAN
    __asan_unpoison_memory_region(context, (size_t)(s->low + s->size - (const char *)context));
#else
    (void)s, (void)context;
#endif
}

NORETURN static void fiber_main(struct transfer t)
{
    struct fiber *f = t.data;
    struct env   *env = f->env;

    enter_fiber(f);
    env->sched_context = t.from;
    f->fn(env, f->arg);
    ASSERT(env->no_yield == 0);
    fiber_record(f, NULL);
    f->state = FIBER_DONE;
    env_broadcast(env, &f->joined);
    leave_fiber(f);
    jump_fcontext(env->sched_context, NULL);
    UNREACHABLE();
}

#ifdef LINERA_TSAN
/* Creating a TSan fiber takes a millisecond, so it is cached with the stack. Each use leaves one
 * frame that never returns on TSan's call stack, and a dropped fiber leaves many. */
static void tsan_keep(const struct fiber *f, struct stack *stack)
{
    enum { USES_MAX = 1000 };
    bool keeps = f->state == FIBER_DONE && stack->tsan_uses < USES_MAX;

    if (!keeps)
        __tsan_destroy_fiber(f->tsan_fiber);
    stack->tsan_fiber = keeps ? f->tsan_fiber : NULL;
    stack->tsan_uses = keeps ? stack->tsan_uses + 1 : 0;
}

static void *tsan_take(const struct stack *stack)
{
    return stack->tsan_fiber != NULL ? stack->tsan_fiber : __tsan_create_fiber(0);
}
#endif

static void fiber_release(struct fiber *f)
{
    struct env  *env = f->env;
    struct stack stack = f->stack;

    list_remove(&f->all_link);
    env->fiber_count--;
#ifdef LINERA_TSAN
    tsan_keep(f, &stack);
#endif
    stack_unpoison(&stack, f->context);
    stack_pool_put(env->stacks, stack);
}

bool fiber_resume(struct fiber *f)
{
    struct env     *env = f->env;
    const char     *stack_low = env->stack_low;
    struct transfer t;

    DASSERT(env->running == NULL);
    DASSERT(f->state == FIBER_READY);
    f->state = FIBER_RUNNING;
    env->running = f;
    env->stack_low = f->stack.low;
    env->slice_start_us = 0;
    leave_sched(f);
    t = jump_fcontext(f->context, f);
    enter_sched(env);
    env->stack_low = stack_low;
    env->running = NULL;
    f->context = t.from;
    if (UNLIKELY(env->groups.running != NULL))
        groups_end_slice(f);
    if (f->state != FIBER_DONE)
        return true;
    if (f->detached)
        fiber_release(f);
    return false;
}

void fiber_suspend(struct env *env)
{
    struct fiber   *f = env->running;
    struct transfer t;

    ASSERT(f != NULL);
    ASSERT(env->no_yield == 0);
    leave_fiber(f);
    t = jump_fcontext(env->sched_context, NULL);
    enter_fiber(f);
    env->sched_context = t.from;
}

/* ---- lifecycle ---- */

static struct fiber *fiber_place(struct stack stack)
{
    uintptr_t top = (uintptr_t)stack.low + stack.size - sizeof(struct fiber);
    void     *at = stack.low + (top - (uintptr_t)stack.low) / 64 * 64;
    return memset(at, 0, sizeof(struct fiber));
}

status env_spawn_request(struct env *env, const char *name, env_fn *fn, void *arg,
                         struct request_context request, struct fiber **out)
{
    struct stack  stack;
    struct fiber *f;

    env_check_thread(env);
    TRY_RETURN(stack_pool_get(env->stacks, &stack));
    f = fiber_place(stack);
    f->env = env;
    f->name = name;
    f->fn = fn;
    f->arg = arg;
    f->request = request;
    if (request.trace != 0)
        fiber_inherit_recording(f);
    f->stack = stack;
    f->id = ++env->fiber_id_last;
    f->priority = env->running != NULL ? env->running->priority : ENV_PRIORITY_IO;
    f->detached = out == NULL;
    f->timer_position = TIMER_NONE;
    env_cond_init(&f->joined);
    list_init(&f->link);
    f->context = make_fcontext(f, (size_t)((char *)f - stack.low), fiber_main);
#ifdef LINERA_TSAN
    f->tsan_fiber = tsan_take(&stack);
#endif
    list_push_back(&env->fibers, &f->all_link);
    env->fiber_count++;
    sched_ready(f);
    if (out != NULL)
        *out = f;
    return STATUS_OK;
}

status env_spawn(struct env *env, const char *name, env_fn *fn, void *arg, struct fiber **out)
{
    return env_spawn_request(env, name, fn, arg, env_request(env), out);
}

void fiber_join(struct fiber *f)
{
    struct env *env = f->env;

    ASSERT(!f->detached);
    ASSERT(f != env->running);
    while (f->state != FIBER_DONE)
        env_wait_uncancelled(env, &f->joined);
    fiber_release(f);
}

void fibers_drop_all(struct env *env)
{
    ASSERT(env->running == NULL);
    LIST_FOR_EACH (it, &env->fibers) {
        fiber_release(CONTAINER_OF(it, struct fiber, all_link));
    }
    for (int p = 0; p < ENV_PRIORITY_COUNT; p++) {
        list_init(&env->ready[p]);
        env->ready_count[p] = 0;
    }
    groups_init(env); /* their memory goes with the heap */
    env->timer_count = 0;
    env->no_yield = 0;
}

void fiber_cancel(struct fiber *f)
{
    f->cancelled = true;
    if (f->state == FIBER_WAITING && f->wait_cancellable && !f->uncancellable)
        fiber_wake(f, WAKE_CANCELLED);
}

void fiber_stop(struct fiber *f)
{
    if (f == NULL)
        return;
    fiber_cancel(f);
    fiber_join(f);
}

bool env_cancelled(const struct env *env)
{
    const struct fiber *f = env->running;

    return f != NULL && f->cancelled && !f->uncancellable;
}

void env_cancel_clear(struct env *env)
{
    if (env->running != NULL)
        env->running->cancelled = false;
}

bool env_set_cancellable(struct env *env, bool cancellable)
{
    bool before;

    ASSERT(env->running != NULL);
    before = !env->running->uncancellable;
    env->running->uncancellable = !cancellable;
    return before;
}

struct fiber *fiber_self(const struct env *env)
{
    return env->running;
}

const char *fiber_name(const struct fiber *f)
{
    return f->name;
}

void fiber_set_describe(struct fiber *f, env_describe_fn *describe, void *ctx)
{
    f->describe = describe;
    f->described = ctx;
}

slice env_set_task(struct env *env, slice task)
{
    slice before = SLICE_EMPTY;

    if (env->running != NULL) {
        before = env->running->task;
        env->running->task = task;
        atomic_store_explicit(&env->task_count,
                              atomic_load_explicit(&env->task_count, memory_order_relaxed) +
                                  (task.size > 0) - (before.size > 0),
                              memory_order_relaxed);
        env->running->shape.form = 0;
    }
    return before;
}

void crash_note_shape(struct env *env, const struct crash_shape *shape)
{
    if (env->running != NULL)
        env->running->shape = *shape;
}

size_t env_fiber_count(const struct env *env)
{
    return env->fiber_count;
}

void env_no_yield_begin(struct env *env)
{
    env->no_yield++;
}

void env_no_yield_end(struct env *env)
{
    ASSERT(env->no_yield > 0);
    env->no_yield--;
}

/* ---- stack depth ---- */

/* The low end of the calling thread's own stack. */
static NOINLINE const char *thread_stack_low(void)
{
    pthread_attr_t attr;
    void          *low;
    size_t         size;

    if (pthread_getattr_np(pthread_self(), &attr) != 0)
        return NULL;
    if (pthread_attr_getstack(&attr, &low, &size) != 0)
        low = NULL;
    pthread_attr_destroy(&attr);
    return low;
}

static size_t depth_at(const struct fiber *f, const char *frame)
{
    return f->stack.size - (size_t)(frame - f->stack.low);
}

void env_meter_stack(struct env *env, struct mem_account *payer)
{
    struct fiber *f = env->running;

    if (f == NULL)
        return;
    if (UNLIKELY(f->stack_paid > 0)) {
        size_t in_use = depth_at(f, __builtin_frame_address(0)) + STACK_ALLOWANCE / 4;

        stack_trim(&f->stack, (in_use / STACK_ALLOWANCE + 1) * STACK_ALLOWANCE);
        mem_account_release(f->stack_payer, f->stack_paid);
        f->stack_paid = 0;
    }
    f->stack_payer = payer;
}

static void pay_for_stack(struct fiber *f, const char *frame)
{
    size_t due = depth_at(f, frame) / STACK_ALLOWANCE * STACK_ALLOWANCE;

    if (LIKELY(due <= f->stack_paid))
        return;
    mem_account_charge(f->stack_payer, due - f->stack_paid);
    f->stack_paid = due;
}

NOINLINE size_t env_stack_left(const struct env *env)
{
    const char   *here = __builtin_frame_address(0);
    const char   *low = env->stack_low != NULL ? env->stack_low : thread_stack_low();
    struct fiber *f = env->running;

    if (f != NULL && f->stack_payer != NULL && low == f->stack.low)
        pay_for_stack(f, here);
    return here > low ? (size_t)(here - low) : 0;
}

struct big_call {
    void (*fn)(void *arg);
    void *arg;
#ifdef LINERA_ASAN
    const void *from_low;
    size_t      from_size;
#endif
};

NORETURN static void big_main(struct transfer t)
{
    struct big_call *call = t.data;

#ifdef LINERA_ASAN
    __sanitizer_finish_switch_fiber(NULL, &call->from_low, &call->from_size);
#endif
    call->fn(call->arg);
#ifdef LINERA_ASAN
    __sanitizer_start_switch_fiber(NULL, call->from_low, call->from_size);
#endif
    jump_fcontext(t.from, NULL);
    UNREACHABLE();
}

static void big_jump(const struct stack *s, struct big_call *call)
{
    void           *context = make_fcontext(s->low + s->size, s->size, big_main);
    struct transfer t;
#ifdef LINERA_ASAN
    void *fake_stack;

    __sanitizer_start_switch_fiber(&fake_stack, s->low, s->size);
#endif
    /* ThreadSanitizer needs no annotation: the call is nested like any other. */
    t = jump_fcontext(context, call);
#ifdef LINERA_ASAN
    __sanitizer_finish_switch_fiber(fake_stack, NULL, NULL);
#endif
    stack_unpoison(s, t.from);
}

/* A deep recursion must have touched the page just below the part that is kept, because frames are
 * smaller than a page or are probed page by page. Checking that page takes a system call, so it is
 * not done on every call. */
static void big_stack_trim(struct env *env)
{
    const struct stack *s = &env->big_stack;
    size_t              page = (size_t)sysconf(_SC_PAGESIZE);
    unsigned char       resident = 0;

    if (++env->big_calls % BIG_STACK_TRIM_EVERY != 0)
        return;
    if (mincore(s->low + s->size - BIG_STACK_KEEP - page, page, &resident) == 0 && (resident & 1))
        stack_trim(s, BIG_STACK_KEEP);
}

status env_reserve_big_stack(struct env *env)
{
    return env->big_stack.low != NULL ? STATUS_OK : stack_map(BIG_STACK_SIZE, &env->big_stack);
}

void env_call_on_big_stack(struct env *env, void (*fn)(void *arg), void *arg)
{
    struct big_call call = {.fn = fn, .arg = arg};
    const char     *stack_low = env->stack_low;
    status          st;

    if (env->big_stack.low != NULL && stack_low == env->big_stack.low) {
        fn(arg); /* already on it */
        return;
    }
    st = env_reserve_big_stack(env);
    ASSERT(st_ok(st));
    env_no_yield_begin(env);
    env->stack_low = env->big_stack.low;
    big_jump(&env->big_stack, &call);
    env->stack_low = stack_low;
    env_no_yield_end(env);
    big_stack_trim(env);
}

struct deep_job {
    struct stack    stack;
    struct big_call call;
};

static void deep_main(void *arg)
{
    struct deep_job *job = arg;

    big_jump(&job->stack, &job->call);
}

status env_offload_deep(struct env *env, enum env_pool pool, env_job_fn *fn, void *arg)
{
    struct deep_job job = {.call = {.fn = fn, .arg = arg}};

    TRY_RETURN(stack_map(BIG_STACK_SIZE, &job.stack));
    env_offload(env, pool, deep_main, &job);
    stack_unmap(&job.stack);
    return STATUS_OK;
}
