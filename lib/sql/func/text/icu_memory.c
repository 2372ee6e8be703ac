/* Another thread cannot charge a memory account. So a budget is charged in advance, and doubled
 * until it suffices. */
#include "sql/func/text/icu_memory.h"

#include <malloc.h>
#include <stdlib.h>
#include <threads.h>
#include <unicode/uclean.h>

#include "base/assert.h"

enum {
    /* ICU caches its rules in smaller blocks, and would also cache a failure to allocate them. */
    COUNTED_SIZE_MIN = 256 << 10,
    FIRST_BUDGET_PER_BYTE = 2,
};

struct icu_call {
    env_job_fn *fn;
    void       *arg;
    size_t      budget, used;
    bool        is_over_budget;
};

/* A call does not yield, so a thread runs only one at a time. */
static _Thread_local struct icu_call *running;

static size_t counted(size_t size)
{
    return size >= COUNTED_SIZE_MIN ? size : 0;
}

static void release_block(void *p)
{
    if (running != NULL && p != NULL)
        running->used -= MIN(running->used, counted(malloc_usable_size(p)));
}

static void *resize_block(UNUSED const void *context, void *p, size_t size)
{
    if (running == NULL)
        return realloc(p, size);
    if (counted(size) > running->budget - running->used) {
        running->is_over_budget = true;
        return NULL;
    }
    release_block(p);
    running->used += counted(size);
    return realloc(p, size);
}

static void *new_block(const void *context, size_t size)
{
    return resize_block(context, NULL, size);
}

static void free_block(UNUSED const void *context, void *p)
{
    release_block(p);
    free(p);
}

/* ICU's default is malloc() too, so the blocks that it already has remain valid. */
static void install_allocator(void)
{
    UErrorCode error = U_ZERO_ERROR;

    u_setMemoryFunctions(NULL, new_block, resize_block, free_block, &error);
    ASSERT(U_SUCCESS(error));
}

static void run_call(void *arg)
{
    static once_flag installed = ONCE_FLAG_INIT;

    call_once(&installed, install_allocator);
    running = arg;
    running->fn(running->arg);
    running = NULL;
}

status icu_call_charged(struct env *env, struct mem_account *account, size_t text_size,
                        env_job_fn *fn, void *arg)
{
    for (size_t budget = COUNTED_SIZE_MIN + FIRST_BUDGET_PER_BYTE * text_size;; budget *= 2) {
        struct icu_call call = {.fn = fn, .arg = arg, .budget = budget};

        TRY_RETURN(mem_account_check_more(account, budget));
        mem_account_charge(account, budget);
        if (env != NULL)
            env_offload(env, ENV_POOL_CPU, run_call, &call);
        else
            run_call(&call);
        mem_account_release(account, budget);
        if (!call.is_over_budget)
            return STATUS_OK;
    }
}
