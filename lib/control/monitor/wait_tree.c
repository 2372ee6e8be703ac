#include "control/monitor/wait_tree.h"

#include "base/hmap.h"
#include "kv/advisory.h"
#include "sql/catalog/internal.h"

struct vertex {
    struct waiter  self;
    struct vertex *parent, *first_child, *last_child, *next_sibling;
    size_t         position; /* in the result, from 1; 0: it is not there yet */
    size_t         climb;    /* the last search for a root that has passed it */
};

struct forest {
    struct arena          *arena;
    const struct activity *all;
    struct umap            by_process, by_txn;
    struct waiter         *list;
    size_t                 count;
};

static struct vertex *vertex_of(struct forest *f, const struct lock_fact *l)
{
    struct umap   *map = l->process_id != 0 ? &f->by_process : &f->by_txn;
    uint64_t       key = l->process_id != 0 ? l->process_id : l->txn_id;
    struct vertex *v = umap_get(map, key);

    if (v == NULL) {
        v = ARENA_NEW(f->arena, struct vertex);
        v->self = (struct waiter){.process_id = l->process_id,
                                  .session = activity_session(f->all, l->process_id)};
        umap_put(map, key, v);
    }
    return v;
}

static void add_wait(struct forest *f, const struct lock_waiting *w)
{
    struct vertex *v = vertex_of(f, w->lock), *parent;

    if (v->self.wait != NULL) /* the nodes responded at different times */
        return;
    v->self.wait = w;
    if (w->blocker_count == 0)
        return;
    v->parent = parent = vertex_of(f, w->blockers[0]);
    *(parent->last_child != NULL ? &parent->last_child->next_sibling : &parent->first_child) = v;
    parent->last_child = v;
}

/* In a deadlock that has not been broken yet, any member of the cycle. */
static struct vertex *root_of(struct vertex *v, size_t climb)
{
    for (; v->parent != NULL && v->climb != climb; v = v->parent)
        v->climb = climb;
    return v;
}

static struct vertex *first_unlisted(struct vertex *v)
{
    while (v != NULL && v->position != 0)
        v = v->next_sibling;
    return v;
}

/* Without recursion: a chain may be as long as there are sessions. */
static void list_tree(struct forest *f, struct vertex *root)
{
    size_t depth = 0;

    for (struct vertex *v = root, *next;; v = next) {
        v->self.depth = depth++;
        f->list[f->count] = v->self;
        v->position = ++f->count;
        for (next = first_unlisted(v->first_child); next == NULL; v = v->parent) {
            f->list[v->position - 1].below = f->count - v->position;
            if (v == root)
                return;
            next = first_unlisted(v->next_sibling);
            depth--;
        }
    }
}

struct waiter *wait_tree(struct arena *a, const struct activity *all, size_t *count)
{
    size_t                     wait_count;
    const struct lock_waiting *waits = activity_waits(a, all, &wait_count);
    struct forest f = {a, all, .list = ARENA_ARRAY(a, struct waiter, 2 * wait_count + 1)};

    umap_init(&f.by_process, arena_heap(a));
    umap_init(&f.by_txn, arena_heap(a));
    for (size_t i = 0; i < wait_count; i++)
        add_wait(&f, &waits[i]);
    for (size_t i = 0; i < wait_count; i++) {
        struct vertex *v = vertex_of(&f, waits[i].lock);

        if (v->position == 0)
            list_tree(&f, root_of(v, i + 1));
    }
    umap_deinit(&f.by_process);
    umap_deinit(&f.by_txn);
    *count = f.count;
    return f.list;
}

bool lock_is_advisory(const struct lock_fact *l)
{
    return advisory_key_take(l->key_prefix, NULL);
}

const char *lock_object(const struct tables *t, struct arena *a, const struct lock_fact *l)
{
    const char      *name = tables_name_at(t, a, l->key_prefix);
    enum object_kind kind;
    uint32_t         oid;

    if (name != NULL)
        return arena_printf(a, "a row of %s", name);
    if (lock_is_advisory(l))
        return CULPRIT_ADVISORY_LOCK;
    if (!catalog_key_is_descriptor(l->key_prefix, &kind, &oid))
        return "a key of no known table";
    name = kind == OBJECT_TABLE ? tables_name_of(t, a, oid) : NULL;
    return name != NULL ? arena_printf(a, "table %s", name)
                        : arena_printf(a, "the object with OID %u", oid);
}
