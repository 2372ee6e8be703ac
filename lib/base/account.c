#include "base/account.h"

#include <string.h>

#include "base/account_pool.h"
#include "base/assert.h"
#include "base/budget.h"
#include "base/heap.h"
#include "base/planted.h"

void mem_account_init(struct mem_account *a, struct mem_account *parent, const char *name,
                      size_t limit)
{
    *a = (struct mem_account){.parent = parent, .name = name, .limit = limit};
    list_init(&a->members);
    list_init(&a->link);
}

void mem_account_charge(struct mem_account *a, size_t size)
{
    for (; a != NULL; a = a->parent) {
        a->used += size;
        a->peak = MAX(a->peak, a->used);
    }
}

void mem_account_release(struct mem_account *a, size_t size)
{
    for (; a != NULL; a = a->parent) {
        ASSERT(a->used >= size);
        a->used -= size;
    }
}

void mem_account_fail(struct mem_account *a)
{
    if (a != NULL)
        a->failed = true;
}

void mem_account_yield(struct mem_account *a)
{
    while (a != NULL && a->parent != NULL)
        a = a->parent;
    if (a != NULL && a->yield != NULL)
        a->yield(a);
}

/* Test builds also yield before copying a value that is much smaller than a chunk. This exposes
 * sources that do not survive a yield, without needing values of many megabytes. */
void mem_account_copy(struct mem_account *a, void *to, const void *from, size_t size)
{
    enum { TESTS_PAUSE_ABOVE = 64 << 10 };

    if (PLANTED(size > TESTS_PAUSE_ABOVE))
        mem_account_yield(a);
    for (size_t at = 0, n; at < size; at += n) {
        n = a != NULL ? MIN(size - at, (size_t)MEM_CHUNK_SIZE) : size;
        memcpy((char *)to + at, (const char *)from + at, n);
        if (n >= MEM_CHUNK_SIZE / 16)
            mem_account_yield(a);
    }
}

static status past_limit(const struct mem_account *a)
{
    return status_hint(budget_error(a->holder != NULL ? BUDGET_ROLE_MEMORY : BUDGET_NODE_MEMORY,
                                    a->holder, "the memory limit of the %s is reached: %zu bytes",
                                    a->name, a->limit),
                       "Reduce the amount of data the statement keeps, or raise --sql-memory.");
}

static status has_failed(void)
{
    return status_hint(
        budget_error(BUDGET_NODE_MEMORY, NULL, "the statement needs more memory than there is"),
        "Reduce the amount of data the statement keeps, or raise --sql-memory.");
}

static bool fits(size_t used, size_t more, size_t limit)
{
    return used <= limit && more <= limit - used;
}

/* ---- the pool ---- */

static size_t reserve_of(const struct mem_account *a)
{
    return a->parent == NULL ? MIN(a->limit / 8, (size_t)MEM_RESERVE_MAX) : 0;
}

bool mem_member_is_spared(const struct mem_account *pool, const struct mem_account *member,
                          size_t more)
{
    return member->parent != pool && fits(member->used, more, MEM_MEMBER_SMALL) &&
           fits(member->parent->used, more, reserve_of(pool));
}

/* Choose the busy member that holds the most memory, counting the request for `asks`. The memory of
 * members that were chosen earlier is added to *ending, because their statements are about to
 * end. */
static struct mem_account *choose(struct mem_account *pool, struct mem_account *asks, size_t more,
                                  size_t *ending)
{
    struct mem_account *most = asks;
    size_t              used = asks->used + more;

    *ending = 0;
    LIST_FOR_EACH (it, &pool->members) {
        struct mem_account *m = CONTAINER_OF(it, struct mem_account, link);

        if (m == asks || !m->busy)
            continue;
        if (m->failed) {
            *ending += m->used;
        } else if (m->used > used && !mem_member_is_spared(pool, m, 0)) {
            most = m;
            used = m->used;
        }
    }
    return most;
}

size_t mem_pool_asked(const struct mem_account *pool, size_t used_max)
{
    return pool->limit - reserve_of(pool) - used_max;
}

bool mem_pool_is_exhausted(const struct mem_account *pool, size_t used,
                           const struct mem_account *asks, size_t more)
{
    return !fits(used / 2, more / 2, pool->limit - reserve_of(pool)) &&
           !fits(asks->used, more, reserve_of(pool));
}

/* The pool is also notified of larger requests that seem to fit, because other threads may share
 * its limit and one batch can allocate any amount. */
enum { HEARD_FROM = 1024 };

/* Evict caches before any statement fails. */
static void reclaim_caches(struct mem_account *a, size_t more)
{
    size_t              limit = a->limit - reserve_of(a);
    struct mem_account *pool = a;

    if ((fits(a->used, more, limit) && more < HEARD_FROM) || more > limit)
        return;
    while (pool->parent != NULL)
        pool = pool->parent;
    if (pool->reclaim != NULL)
        pool->reclaim(pool, a, limit - more);
}

static status check_pool(struct mem_account *pool, struct mem_account *asks, size_t more)
{
    size_t              reserve = reserve_of(pool), ending;
    struct mem_account *most;
    bool                is_short = heap_is_short(); /* regardless of the limit */

    if (!is_short && fits(pool->used, more, pool->limit - reserve))
        return STATUS_OK;
    if (asks == NULL || !asks->is_member)
        return fits(pool->used, more, pool->limit) ? STATUS_OK : past_limit(pool);
    if (fits(asks->used, more, MEM_MEMBER_SMALL) && fits(pool->used, more, pool->limit))
        return STATUS_OK;
    if (mem_pool_is_exhausted(pool, pool->used, asks, more))
        return past_limit(pool);
    most = choose(pool, asks, more, &ending);
    if ((!is_short || ending > 0) && fits(pool->used - ending, more, pool->limit - reserve))
        return STATUS_OK;
    if (most == asks && !is_short && mem_member_is_spared(pool, asks, more) &&
        fits(pool->used / 2, more / 2, pool->limit))
        return STATUS_OK;
    if (most == asks)
        return is_short ? has_failed() : past_limit(pool);
    most->failed = true;
    if (pool->on_chosen != NULL)
        pool->on_chosen(most);
    return STATUS_OK;
}

void mem_member_join(struct mem_account *member)
{
    ASSERT(member->parent != NULL && !member->is_member);
    member->is_member = true;
    list_push_back(&member->parent->members, &member->link);
}

void mem_member_leave(struct mem_account *member)
{
    if (member->is_member)
        list_remove(&member->link);
    member->is_member = false;
}

void mem_member_begin(struct mem_account *member)
{
    member->failed = false;
    member->busy = true;
}

void mem_member_end(struct mem_account *member)
{
    member->failed = false;
    member->busy = false;
    if (UNLIKELY(heap_is_short()))
        heap_keep_ballast();
}

/* ---- checks ---- */

/* An account between a member and its pool is shared by a group of members. Like the pool, it still
 * serves those that hold little. */
static status check_group(const struct mem_account *group, const struct mem_account *asks,
                          size_t more)
{
    if (fits(group->used, more, group->limit) || fits(asks->used, more, MEM_MEMBER_SMALL))
        return STATUS_OK;
    return status_hint(past_limit(group), "Reduce the amount of data the statement keeps, or ask "
                                          "an administrator to raise the limit.");
}

static NOINLINE status check_each(struct mem_account *a, size_t more)
{
    struct mem_account *member = NULL;

    for (; a != NULL; member = a->is_member ? a : member, a = a->parent) {
        if (a->failed || PLANTED(more > 0 && a->requests_left > 0 && --a->requests_left == 0))
            return has_failed();
        if (a->limit == 0)
            continue;
        reclaim_caches(a, more);
        if (a->parent == NULL)
            return a->failed ? has_failed() : check_pool(a, member, more);
        if (member != NULL)
            TRY_RETURN(check_group(a, member, more));
        else if (!fits(a->used, more, a->limit))
            return past_limit(a);
    }
    return STATUS_OK;
}

/* Most requests are small, and far from every limit. */
status mem_account_check_more(struct mem_account *a, size_t more)
{
    if (more >= HEARD_FROM || heap_is_short())
        return check_each(a, more);
    for (const struct mem_account *each = a; each != NULL; each = each->parent)
        if (each->failed || PLANTED(each->requests_left > 0) ||
            (each->limit > 0 && each->used + more > each->limit - each->limit / 8))
            return check_each(a, more);
    return STATUS_OK;
}

status mem_account_check(struct mem_account *a)
{
    return mem_account_check_more(a, 0);
}
