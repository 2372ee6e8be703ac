/* Ways to crash the process or to deny it memory, for testing what follows. Test builds only. */
#include <stdlib.h>

#include "base/assert.h"
#include "env/env.h"
#include "sql/func/implement.h"

#ifdef LINERA_DEBUG

static int *volatile nowhere; /* the compiler cannot know that it stays NULL */

static void crash_here(void *arg)
{
    (void)arg;
    nowhere[2] = 1;
}

static NOINLINE size_t use_up_stack(const volatile char *end)
{
    volatile char frame[4096];

    frame[0] = *end;
    return frame[0] != 0 ? 0 : use_up_stack(end) + (size_t)frame[0]; /* no tail call */
}

static void crash_elsewhere(struct env *env, void *arg)
{
    (void)env;
    crash_here(arg);
}

static status keep_thread(struct env *env)
{
    enum { BLOCK_US = 5 * 1000 * 1000 };

    for (uint64_t until_us = env_deadline(env, BLOCK_US); env_mono_us(env) < until_us;)
        ;
    return status_new(ST_CANCELLED, "the worker was blocked");
}

FN(linera_crash)
{
    struct env *env = call->context->env;
    slice       how = args[0].s;

    (void)out;
    *null = false;
    if (slice_eq_cstr(how, "segv"))
        crash_here(NULL);
    if (slice_eq_cstr(how, "assert"))
        ASSERT(how.size == 0);
    if (slice_eq_cstr(how, "stack"))
        (void)use_up_stack("");
    if (slice_eq_cstr(how, "offload"))
        env_offload(env, ENV_POOL_CPU, crash_here, NULL);
    if (slice_eq_cstr(how, "block")) /* does not crash; blocks its thread */
        return keep_thread(env);
    if (slice_eq_cstr(how, "elsewhere")) { /* in a fiber that belongs to no session */
        TRY_RETURN(env_spawn(env, "planted crash", crash_elsewhere, NULL, NULL));
        return env_sleep_us(env, 10 * 1000 * 1000);
    }
    return status_new(ST_INVALID_PARAMETER_VALUE, "no such crash");
}

/* Refuse the session's nth request for memory from now on; 0: none. Returns what was left of the
 * previous number. */
FN(linera_refuse_memory)
{
    struct mem_account *a = call->context->account;

    while (!a->is_member)
        a = a->parent;
    out->i = (int64_t)a->requests_left;
    a->requests_left = (size_t)args[0].i;
    return STATUS_OK;
}

#endif
