#include "raft/progress.h"

#include "base/assert.h"
#include "base/compiler.h"

static void window_clear(struct progress_window *w)
{
    heap_free(w->items);
    *w = (struct progress_window){0};
}

static void window_push(struct progress_window *w, struct heap *heap, struct progress_sent sent)
{
    if (w->count == w->capacity) {
        size_t                capacity = w->capacity == 0 ? 4 : 2 * w->capacity;
        struct progress_sent *items = heap_must_alloc(heap, capacity, sizeof *items);

        for (size_t i = 0; i < w->count; i++)
            items[i] = w->items[(w->head + i) % w->capacity];
        heap_free(w->items);
        w->items = items;
        w->capacity = capacity;
        w->head = 0;
    }
    w->items[(w->head + w->count++) % w->capacity] = sent;
    w->size += sent.size;
}

static void window_pop(struct progress_window *w, uint64_t index)
{
    while (w->count > 0 && w->items[w->head].last <= index) {
        ASSERT(w->size >= w->items[w->head].size);
        w->size -= w->items[w->head].size;
        w->head = (w->head + 1) % w->capacity;
        w->count--;
    }
    if (w->count == 0)
        window_clear(w);
}

void progress_deinit(struct progress *p)
{
    window_clear(&p->window);
}

void progress_probe(struct progress *p, uint64_t next)
{
    ASSERT(next > p->match);
    window_clear(&p->window);
    p->state = PROGRESS_PROBE;
    p->next = next;
    p->probed = next - 1;
    p->is_waiting = p->from_log = p->is_owed = false;
    p->commit_sent = p->commit;
    p->ticks = 0;
}

void progress_restart(struct progress *p)
{
    uint64_t known = p->state == PROGRESS_PROBE ? MAX(p->probed, p->match) : p->match;

    progress_probe(p, known + 1);
}

void progress_note_sent(struct progress *p, struct heap *heap, uint64_t last, size_t size)
{
    ASSERT(p->state != PROGRESS_SNAPSHOT);
    ASSERT(last >= p->next);
    p->next = last + 1;
    window_push(&p->window, heap, (struct progress_sent){.last = last, .size = size});
}

void progress_acked(struct progress *p, uint64_t index)
{
    bool is_answer = !p->from_log || index >= p->next;

    if (index > p->match) /* otherwise the messages in flight may still be lost */
        p->ticks = 0;
    p->match = MAX(p->match, index);
    p->next = MAX(p->next, p->match + 1);
    window_pop(&p->window, index);
    if (p->state == PROGRESS_SNAPSHOT || (p->state == PROGRESS_PROBE && !is_answer))
        return;
    p->state = PROGRESS_REPLICATE;
    p->is_waiting = p->from_log = false;
    p->is_owed = p->window.count > 0;
}

bool progress_refused(const struct progress *p, uint64_t index)
{
    if (index <= p->match || p->state == PROGRESS_SNAPSHOT)
        return false;
    return p->state == PROGRESS_REPLICATE || (p->is_waiting && index == p->probed);
}
