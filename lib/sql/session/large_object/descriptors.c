#include "sql/session/large_object/descriptors.h"

struct lo_descriptors {
    struct arena         *arena; /* has everything here */
    struct lo_descriptor *items;
    size_t                count, capacity, first_free; /* none is closed before first_free */
    uint64_t              serial;
    /* The changes since the outermost mark, oldest first. It owns the views of closed
     * descriptors. */
    struct lo_change {
        size_t               fd;
        struct lo_descriptor before;
        bool                 closes;
    } * log;
    size_t log_count, log_capacity;
};

static void forget_changes(struct lo_descriptors *all)
{
    for (size_t i = 0; i < all->log_count; i++)
        if (all->log[i].closes)
            txn_cursor_close(all->log[i].before.view);
    all->log_count = 0;
}

static void change(struct sql_session *s, size_t fd, struct lo_descriptor to)
{
    struct lo_descriptors *all = s->lo_descriptors;

    ARENA_GROW(all->arena, all->log, all->log_count, all->log_capacity);
    all->log[all->log_count++] = (struct lo_change){fd, all->items[fd], to.oid == 0};
    all->items[fd] = to;
    if (to.oid == 0)
        all->first_free = MIN(all->first_free, fd);
    if (s->undo.depth == 0)
        forget_changes(all);
}

status lo_descriptor_open(struct sql_session *s, uint32_t oid, struct txn_cursor *view, int64_t *fd)
{
    struct lo_descriptors *all = s->lo_descriptors;

    if (all == NULL) {
        struct arena *a = arena_new(s->heap, &s->account);

        all = s->lo_descriptors = ARENA_NEW(a, struct lo_descriptors);
        all->arena = a;
    }
    while (all->first_free < all->count && all->items[all->first_free].oid != 0)
        all->first_free++;
    if (all->first_free == all->count) {
        ARENA_GROW(all->arena, all->items, all->count, all->capacity);
        all->items[all->count++] = (struct lo_descriptor){0};
    }
    *fd = (int64_t)all->first_free;
    change(s, all->first_free,
           (struct lo_descriptor){.oid = oid, .view = view, .serial = ++all->serial});
    return arena_check(all->arena);
}

status lo_descriptor_get(struct sql_session *s, int64_t fd, struct lo_descriptor *out)
{
    const struct lo_descriptors *all = s->lo_descriptors;

    if (all == NULL || fd < 0 || (size_t)fd >= all->count || all->items[fd].oid == 0)
        return status_new(ST_UNDEFINED_OBJECT, "invalid large-object descriptor: %lld",
                          (long long)fd);
    *out = all->items[fd];
    return STATUS_OK;
}

void lo_descriptor_seek(struct sql_session *s, int64_t fd, int64_t position)
{
    struct lo_descriptor d = s->lo_descriptors->items[fd];

    d.position = position;
    change(s, (size_t)fd, d);
}

void lo_descriptor_close(struct sql_session *s, int64_t fd)
{
    change(s, (size_t)fd, (struct lo_descriptor){0});
}

void lo_descriptors_close_object(struct sql_session *s, uint32_t oid)
{
    for (size_t fd = 0; s->lo_descriptors != NULL && fd < s->lo_descriptors->count; fd++)
        if (s->lo_descriptors->items[fd].oid == oid)
            lo_descriptor_close(s, (int64_t)fd);
}

/* ---- rolling back ---- */

size_t lo_descriptors_mark_changes(struct sql_context *c)
{
    struct lo_descriptors *all = c->session->lo_descriptors;

    if (all != NULL && c->undo->depth == 1)
        forget_changes(all);
    return all != NULL ? all->log_count : 0;
}

void lo_descriptors_undo_changes(struct sql_context *c, size_t mark)
{
    struct lo_descriptors *all = c->session->lo_descriptors;

    while (all != NULL && all->log_count > mark) {
        const struct lo_change *x = &all->log[--all->log_count];

        if (x->before.oid == 0)
            txn_cursor_close(all->items[x->fd].view);
        all->items[x->fd] = x->before;
        all->first_free = MIN(all->first_free, x->fd);
    }
}

size_t lo_descriptors_mark_opens(struct sql_context *c)
{
    const struct lo_descriptors *all = c->session->lo_descriptors;

    return all != NULL ? all->serial : 0;
}

/* The log forgets their views, which must be closed before the writes are rolled back. A retry
 * would close these descriptors too. */
void lo_descriptors_undo_opens(struct sql_context *c, size_t mark)
{
    struct lo_descriptors *all = c->session->lo_descriptors;

    if (all == NULL)
        return;
    for (struct lo_change *x = all->log; x < all->log + all->log_count; x++) {
        if (x->before.serial <= mark)
            continue;
        if (x->closes)
            txn_cursor_close(x->before.view);
        x->before.view = NULL;
    }
    for (size_t fd = 0; fd < all->count; fd++) {
        if (all->items[fd].serial <= mark)
            continue;
        txn_cursor_close(all->items[fd].view);
        all->items[fd] = (struct lo_descriptor){0};
        all->first_free = MIN(all->first_free, fd);
    }
    if (mark == 0) {
        arena_free(all->arena);
        c->session->lo_descriptors = NULL;
    }
}
