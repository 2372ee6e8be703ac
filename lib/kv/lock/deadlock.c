/* Deadlock detection: a breadth-first search from a request that begins to wait.
 *
 * An owner waits for the holders that its request conflicts with. Unless the key is a row, it
 * also waits for conflicting requests ahead of it in the queue. New edges appear when a wait
 * begins: from its owner, and to its owner if it enters the queue ahead of others, as an upgrade
 * or a retry does. A grant adds edges only to an owner that is not waiting. So every cycle
 * passes through the wait that closed it, and a search from there finds it. The search reports a
 * shortest cycle. The victim is the owner that began to wait. */
#include "base/arena.h"
#include "base/assert.h"
#include "kv/lock/evidence.h"
#include "kv/lock/lock_internal.h"

struct search {
    struct lock_table *table;
    struct lock_owner *start;
    struct lock_owner *first, *last; /* queue of owners to visit */
};

/* `from` waits for `to`. True when that closes a cycle. */
static bool visit(struct search *s, struct lock_owner *from, struct lock_owner *to)
{
    if (to == s->start) {
        s->start->found_by = from;
        return true;
    }
    if (to->mark == s->table->mark || to->waiting == NULL)
        return false;
    to->mark = s->table->mark;
    to->found_by = from;
    to->queue_next = NULL;
    s->last->queue_next = to;
    s->last = to;
    return false;
}

static bool visit_blockers(struct search *s, struct lock_owner *from)
{
    const struct lock_waiter *request = from->waiting;

    for (struct lock_hold *h = request->lock->holders; h != NULL; h = h->lock_next) {
        if (h->owner != from && lock_conflicts(h->strength, request->strength) &&
            visit(s, from, h->owner))
            return true;
    }
    if (!lock_is_fair(request->lock))
        return false;
    for (struct lock_waiter *w = request->lock->waiters; w != request; w = w->next) {
        if (lock_conflicts(w->strength, request->strength) && visit(s, from, w->owner))
            return true;
    }
    return false;
}

/* found_by leads from the start backwards through the cycle: each owner's predecessor waits for
 * it. */
static status report(struct search *s)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->table->env), NULL);
    const struct lock_owner    *to = s->start;
    struct lock_edge           *waits = NULL;
    size_t                      count = 0, capacity = 0;

    do {
        ARENA_GROW(a, waits, count, capacity);
        waits[count++] = lock_edge_of(to->found_by->waiting, to);
        to = to->found_by;
    } while (to != s->start);
    return deadlock_error(waits, count);
}

/* Wait-for edges leave a queue only through the holders of its key. */
static bool has_waiting_holder(const struct lock *l)
{
    for (const struct lock_hold *h = l->holders; h != NULL; h = h->lock_next) {
        if (h->owner->waiting != NULL)
            return true;
    }
    return false;
}

status lock_find_deadlock(struct lock_table *t, struct lock_owner *start)
{
    struct search s = {.table = t, .start = start, .first = start, .last = start};

    if (start->holds == NULL && start->waiting->next == NULL)
        return STATUS_OK; /* nobody can be waiting for it */
    if (!has_waiting_holder(start->waiting->lock))
        return STATUS_OK;
    t->mark++;
    start->mark = t->mark;
    start->queue_next = NULL;
    for (; s.first != NULL; s.first = s.first->queue_next) {
        if (visit_blockers(&s, s.first))
            return report(&s);
    }
    return STATUS_OK;
}
