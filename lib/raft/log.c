/* The in-memory tail of the log, and term lookups for the whole log. */
#include "raft/raft_internal.h"

static struct raft_entry *tail_entry(const struct raft_tail *t, size_t position)
{
    return &t->items[t->head + position];
}

const struct raft_entry *raft_entry(const struct raft *r, uint64_t index)
{
    uint64_t first = raft_tail_first(r);

    return index >= first && index <= r->last ? tail_entry(&r->tail, index - first) : NULL;
}

bool raft_term_at(const struct raft *r, uint64_t index, uint64_t *term)
{
    const struct raft_entry *e = raft_entry(r, index);

    if (e != NULL) {
        *term = e->term;
        return true;
    }
    if (index == r->last) {
        *term = r->last_term;
        return true;
    }
    return index < r->last && r->driver->log_term(r->driver->ctx, index, term);
}

uint64_t raft_find_conflict_by_term(const struct raft *r, uint64_t index, uint64_t term)
{
    uint64_t low = r->driver->log_first(r->driver->ctx) - 1, high = MIN(index, r->last), t;

    if (high < low || !raft_term_at(r, low, &t) || t > term)
        return 0;
    while (low < high) { /* terms never fall, so `low` has an acceptable one */
        uint64_t middle = high - (high - low) / 2;

        if (raft_term_at(r, middle, &t) && t <= term)
            low = middle;
        else
            high = middle - 1;
    }
    return low;
}

static void tail_reserve(struct raft *r)
{
    struct raft_tail *t = &r->tail;

    if (t->head + t->count < t->capacity)
        return;
    if (t->head > t->capacity / 2) {
        memmove(t->items, t->items + t->head, t->count * sizeof *t->items);
    } else {
        size_t             capacity = t->capacity == 0 ? 4 : 2 * t->capacity;
        struct raft_entry *items = heap_must_alloc(r->heap, capacity, sizeof *items);

        if (t->count > 0)
            memcpy(items, t->items + t->head, t->count * sizeof *items);
        heap_free(t->items);
        t->items = items;
        t->capacity = capacity;
    }
    t->head = 0;
}

bool raft_tail_push(struct raft *r, const struct raft_entry *e)
{
    char *data = NULL;

    ASSERT(e->index == r->last + 1);
    ASSERT(e->term >= r->last_term);
    if (e->data.size > 0) {
        data = heap_alloc(r->heap, e->data.size);
        if (data == NULL)
            return false;
        memcpy(data, e->data.data, e->data.size);
    }
    tail_reserve(r);
    *tail_entry(&r->tail, r->tail.count++) = (struct raft_entry){
        .index = e->index,
        .term = e->term,
        .type = e->type,
        .data = slice_make(data, e->data.size),
    };
    r->tail.bytes += e->data.size;
    r->last = e->index;
    r->last_term = e->term;
    if (e->type == RAFT_ENTRY_CONF)
        r->conf_index = e->index;
    return true;
}

static void tail_free_data(struct raft_tail *t, struct raft_entry *e)
{
    ASSERT(t->bytes >= e->data.size);
    t->bytes -= e->data.size;
    heap_free_slice(e->data);
}

void raft_tail_clear(struct raft *r)
{
    for (size_t i = 0; i < r->tail.count; i++)
        tail_free_data(&r->tail, tail_entry(&r->tail, i));
    ASSERT(r->tail.bytes == 0);
    heap_free(r->tail.items);
    r->tail = (struct raft_tail){0};
}

void raft_tail_cut(struct raft *r, uint64_t first)
{
    uint64_t term = 0;
    bool     is_known = raft_term_at(r, first - 1, &term);

    ASSERT(is_known);
    ASSERT(r->role == RAFT_FOLLOWER); /* Raft §5.3: a leader only appends */
    ASSERT(first <= r->last);
    ASSERT(first > r->hard.commit);
    for (; r->tail.count > 0 && r->last >= first; r->last--)
        tail_free_data(&r->tail, tail_entry(&r->tail, --r->tail.count));
    r->last = first - 1;
    r->last_term = term;
    r->written = MIN(r->written, r->last);
    r->write_end = MIN(r->write_end, first);
    r->matched = MIN(r->matched, r->last);
    r->conf_index = MIN(r->conf_index, r->last);
}

/* Keep old entries for slow followers while there is memory; after that they are read from the
 * log. */
static bool is_wanted(const struct raft *r, const struct raft_entry *e)
{
    if (e->index > r->written)
        return true;
    if (e->index > r->applied)
        return e->index > r->hard.commit || r->tail.bytes <= r->inflight_max;
    if (r->role != RAFT_LEADER || r->tail.bytes > r->memory_max)
        return false;
    for (size_t i = 0; i < r->lead->peer_count; i++) {
        const struct progress *p = &r->lead->peers[i];

        if (p->id != r->id && p->match < e->index && p->state != PROGRESS_SNAPSHOT)
            return true;
    }
    return false;
}

void raft_tail_trim(struct raft *r)
{
    struct raft_tail *t = &r->tail;

    while (t->count > 0 && !is_wanted(r, tail_entry(t, 0))) {
        tail_free_data(t, tail_entry(t, 0));
        t->head++;
        t->count--;
    }
    if (t->count == 0)
        raft_tail_clear(r);
}
