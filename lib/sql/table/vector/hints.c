#include "sql/table/vector/hints.h"

#include "base/hmap.h"
#include "base/planted.h"
#include "env/env.h"

enum { HINTS_MAX = 1 << 16, DELAY_US = 20000, DOUBLINGS_MAX = 8 };

struct leaf_hints {
    struct env     *env;
    struct hmap     by_key;
    struct list     due, delayed;
    struct env_cond has_due;
    uint32_t        bugs;
};

struct leaf_hints *leaf_hints_new(struct env *env)
{
    struct leaf_hints *q = heap_must_alloc(env_heap(env), 1, sizeof *q);

    q->env = env;
    hmap_init(&q->by_key, env_heap(env));
    list_init(&q->due);
    list_init(&q->delayed);
    env_cond_init(&q->has_due);
    return q;
}

void leaf_hints_free(struct leaf_hints *q)
{
    slice key;
    void *hint;

    for (size_t at = 0; hmap_next(&q->by_key, &at, &key, &hint);) {
        ASSERT(((struct leaf_hint *)hint)->users == 0);
        heap_free(hint);
    }
    hmap_deinit(&q->by_key);
    env_cond_deinit(&q->has_due);
    heap_free(q);
}

void leaf_hints_plant(struct leaf_hints *q, uint32_t bugs)
{
    q->bugs = bugs;
}

bool leaf_hints_have_bug(const struct leaf_hints *q, uint32_t bug)
{
    return PLANTED(q != NULL && (q->bugs & bug) != 0);
}

static void enqueue(struct leaf_hint *h, struct list *list)
{
    if (h->is_queued)
        return;
    h->is_queued = true;
    list_push_back(list, &h->link);
    env_signal(h->queue->env, &h->queue->has_due);
}

static void release(struct leaf_hint *h)
{
    ASSERT(h->users > 0);
    if (--h->users > 0 || h->is_queued)
        return;
    (void)hmap_remove(&h->queue->by_key, h->key);
    heap_free(h);
}

static void on_end(void *hint, enum txn_event event, UNUSED txn_savepoint_id savepoint)
{
    struct leaf_hint *h = hint;

    if (event == TXN_EVENT_COMMITTED)
        enqueue(h, &h->queue->due);
    if (event != TXN_EVENT_ROLLED_BACK_TO)
        release(h);
}

status leaf_hints_add(struct leaf_hints *q, const struct table_desc *t, slice key,
                      struct txn *writer)
{
    struct leaf_hint *h;
    status            st;

    if (q == NULL || t->is_temporary)
        return STATUS_OK;
    h = hmap_get(&q->by_key, key);
    if (h == NULL && hmap_count(&q->by_key) == HINTS_MAX)
        return STATUS_OK;
    if (h == NULL) {
        h = heap_must_alloc(env_heap(q->env), 1, sizeof *h + key.size);
        *h = (struct leaf_hint){.database_oid = t->database_oid,
                                .table_oid = t->oid,
                                .key = slice_make(memcpy(h + 1, key.data, key.size), key.size),
                                .queue = q};
        (void)hmap_put(&q->by_key, key, h);
    }
    if (writer == NULL)
        enqueue(h, &q->due);
    if (writer == NULL || h->last_txn == txn_id(writer))
        return STATUS_OK;
    h->users++;
    h->last_txn = txn_id(writer);
    st = txn_add_hook(writer, on_end, h);
    if (!st_ok(st))
        release(h);
    return st;
}

/* Move the delayed hints whose time has come. Returns the time of the next one; 0: none. */
static uint64_t end_delays(struct leaf_hints *q)
{
    uint64_t    now = env_mono_us(q->env), next = 0;
    struct list all, *link;

    list_init(&all);
    list_splice(&all, &q->delayed);
    while ((link = list_pop_front(&all)) != NULL) {
        uint64_t due_us = CONTAINER_OF(link, struct leaf_hint, link)->due_us;

        list_push_back(due_us <= now ? &q->due : &q->delayed, link);
        next = due_us > now && (next == 0 || due_us < next) ? due_us : next;
    }
    return next;
}

struct leaf_hint *leaf_hints_take(struct leaf_hints *q, uint64_t deadline_us)
{
    uint64_t next = list_empty(&q->due) ? end_delays(q) : 0;

    if (next != 0 && (deadline_us == 0 || next < deadline_us))
        deadline_us = next;
    if (list_empty(&q->due))
        st_clear(env_wait(q->env, &q->has_due, deadline_us));
    if (list_empty(&q->due) || env_cancelled(q->env))
        return NULL;
    struct leaf_hint *h = CONTAINER_OF(list_pop_front(&q->due), struct leaf_hint, link);

    ASSERT(h->is_queued);
    h->is_queued = false;
    h->users++;
    return h;
}

void leaf_hints_finish(struct leaf_hint *h, enum hint_outcome outcome)
{
    h->due_us = env_mono_us(h->queue->env) + ((uint64_t)DELAY_US << h->delays);
    h->delays = outcome == HINT_LATER ? MIN(h->delays + 1, (unsigned)DOUBLINGS_MAX) : 0;
    if (outcome != HINT_DONE)
        enqueue(h, outcome == HINT_AGAIN ? &h->queue->due : &h->queue->delayed);
    release(h);
}
