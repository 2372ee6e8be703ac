/* Evicts cached results and statements, and the plans of prepared statements, under memory pressure. This
 * happens before any statement fails for lack of memory (docs/design/02-environment.md). */
#include "sql/session/session_internal.h"
#include "sql/statement/result_cache.h"

void plan_eviction_track(struct sql_session *s)
{
    if (list_empty(&s->evictable_link))
        list_push_back(&s->server->evictable, &s->evictable_link);
}

void plan_eviction_untrack(struct sql_session *s)
{
    list_remove(&s->evictable_link);
    list_init(&s->evictable_link);
}

void plan_eviction_note_failure(struct sql_session *s, const struct prepared *p)
{
    enum { SMALL = 256 << 10 }; /* keep a small plan, even if it often hits a duplicate key */

    if (prepared_size(p) > SMALL)
        plan_cache_remove(s->plans, p);
}

static void drop_prepared_plans(struct sql_session *s)
{
    slice name;
    void *value;

    for (size_t at = 0; hmap_next(&s->statements, &at, &name, &value);) {
        struct prepared *p = value;

        if (p->references == 1) /* no portal has it */
            prepared_drop_plans(p);
    }
}

static bool is_charged_to(const struct mem_account *a, const struct mem_account *payer)
{
    while (a != NULL && a != payer)
        a = a->parent;
    return a != NULL;
}

void plan_eviction_run(struct mem_account *pool, const struct mem_account *full, size_t used_max)
{
    struct sql_server *server = CONTAINER_OF(pool, struct sql_server, account);
    struct list       *it = server->evictable.next;

    result_cache_reclaim(server->results, full, used_max);
    if (full == pool && full->used > used_max)
        shared_plans_evict(server->plans);
    while (it != &server->evictable && full->used > used_max) {
        struct sql_session *s = CONTAINER_OF(it, struct sql_session, evictable_link);

        it = it->next;
        if (!is_charged_to(&s->account, full))
            continue;
        plan_cache_clear(s->plans);
        /* A running session borrows from the plans of its prepared statements. */
        if (!s->running && s->fiber != fiber_self(server->env))
            drop_prepared_plans(s);
        plan_eviction_untrack(s);
    }
}
