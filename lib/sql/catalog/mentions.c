#include "sql/catalog/mentions.h"

#include "sql/catalog/dependencies/edges.h"
#include "sql/catalog/history/catalog_snapshot.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/tenant.h"
#include "sql/catalog/trigger.h"
#include "sql/catalog/search.h"
#include "sql/types/user.h"

struct mention_list {
    struct heap    *heap;
    struct object  *object;
    struct mention *items;
    size_t          count, capacity;
    bool            is_limited;
};

/* ---- stored texts ---- */

bool view_text_is_old(const struct table_desc *view)
{
    if (view->source_count > 0)
        return false;
    for (size_t i = 0; i < view->depends_count; i++)
        if (view->depends[i].table_oid >= OID_FIRST_USER)
            return true;
    return stored_text_holds_names(view->view_text);
}

bool rule_lacks_constraints(const struct rule_desc *r)
{
    return !rule_has_constraint(r, 0) && stored_text_has_words(r->definition.text, "ON CONSTRAINT");
}

/* ---- the terms of a descriptor ---- */

static void add(struct mention_list *l, uint64_t term)
{
    if (l->count > 0 && l->items[l->count - 1].term == term)
        return;
    HEAP_GROW(l->heap, l->items, l->count, l->capacity);
    l->items[l->count++] = (struct mention){.term = term, .object = l->object};
}

static void add_edge(void *list, const struct edge *e)
{
    struct mention_list *l = list;

    if (type_oid_is_user(e->target)) /* arrays and row types map to their element or relation */
        add(l, mention_term(MENTION_USE, e->target % OID_ARRAY_OFFSET));
    if (e->target != 0)
        return;
    if (strncmp(e->reg_type, "regclass", strlen("regclass")) == 0)
        add(l, mention_term(MENTION_USE, 0));
    if (l->object->kind == OBJECT_TABLE &&
        (e->part == USE_COLUMN || e->part == USE_DEFAULT || e->part == USE_CONSTRAINT))
        add(l, mention_term(MENTION_OLD_TEXT, 0));
}

static void add_constraint(struct mention_list *l, uint32_t oid, const char *name)
{
    add(l, mention_term(MENTION_PART, oid));
    add(l, mention_of_name(MENTION_CONSTRAINT, l->object->table->schema_oid, name));
}

static void add_table(struct mention_list *l, const struct table_desc *t)
{
    if (view_text_is_old(t))
        add(l, mention_term(MENTION_OLD_TEXT, 0));
    if (t->kind == RELATION_TABLE)
        add(l, mention_term(MENTION_STORAGE, t->storage_id));
    for (size_t i = 0; i < t->index_count; i++) {
        if (t->indexes[i].oid == 0)
            continue;
        add(l, mention_term(MENTION_INDEX, t->indexes[i].oid));
        add(l, mention_of_name(MENTION_NAME, t->schema_oid, t->indexes[i].name));
    }
    for (size_t i = 0; i < t->constraint_count; i++)
        add_constraint(l, t->constraints[i].oid, t->constraints[i].name);
    for (size_t i = 0; i < t->policy_count; i++)
        add(l, mention_term(MENTION_PART, t->policies[i].oid));
    for (size_t i = 0; i < t->rule_count; i++) {
        add(l, mention_term(MENTION_PART, t->rules[i].oid));
        if (rule_lacks_constraints(&t->rules[i]))
            add(l, mention_term(MENTION_OLD_TEXT, 0));
    }
    for (size_t i = 0; i < t->trigger_count; i++) {
        add(l, mention_term(MENTION_PART, t->triggers[i].oid));
        if (t->triggers[i].constraint_oid != 0)
            add_constraint(l, t->triggers[i].constraint_oid, t->triggers[i].name);
    }
}

static void add_named(struct mention_list *l, const struct named_desc *n)
{
    bool is_overloaded = n->kind == OBJECT_ROUTINE || n->kind == OBJECT_OPERATOR;

    if (is_overloaded || n->kind == OBJECT_CAST || n->member != NULL)
        add(l, mention_of_name(MENTION_NAME, named_parent(n), named_key(n)));
    if (is_overloaded)
        add(l, mention_of_name(MENTION_NAME, 0, n->name));
    if (n->member != NULL)
        add(l, mention_term(MENTION_PUBLISHED, n->member->target));
    if (n->kind == OBJECT_PUBLICATION && (n->number & PUBLICATION_ALL_TABLES) != 0)
        add(l, mention_term(MENTION_PUBLISHED, n->database_oid));
    if (n->kind == OBJECT_EXTENSION)
        add(l, mention_of_extension(n->database_oid, n->number));
    if (n->kind == OBJECT_EXTENSION || n->kind == OBJECT_PUBLISHED_SCHEMA)
        add(l, mention_term(MENTION_PARENT, n->schema_oid)); /* it is dropped with its schema */
    for (size_t i = 0; i < n->type.check_count; i++)
        add(l, mention_term(MENTION_PART, n->type.checks[i].oid));
}

static struct mention_list *list_new(struct heap *heap, struct object *o)
{
    struct mention_list *l = heap_must_alloc(heap, 1, sizeof *l);

    *l = (struct mention_list){.heap = heap,
                               .object = o,
                               .is_limited = o->kind == OBJECT_ROLE && role_is_limited(o->role)};
    add(l, mention_term(MENTION_KIND, o->kind));
    add(l, mention_term(MENTION_PARENT, object_parent(o)));
    add(l, mention_of_name(MENTION_NAME, object_parent(o), object_name(o)));
    if (o->kind == OBJECT_TABLE && !object_is_builtin(o))
        add_table(l, o->table);
    if (object_kind_is_named(o->kind))
        add_named(l, o->named);
    if (!object_is_builtin(o))
        descriptor_edges(descriptor_of(o), EDGES_TO_OBJECTS, add_edge, l);
    return l;
}

static void list_free(struct mention_list *l)
{
    if (l != NULL)
        heap_free(l->items);
    heap_free(l);
}

/* ---- the index ---- */

void mentions_init(struct mentions *m, struct heap *heap)
{
    umap_init(&m->first, heap);
    umap_init(&m->lists, heap);
    m->limited_count = 0;
}

void mentions_deinit(struct mentions *m)
{
    struct heap *heap = m->lists.heap;
    uint64_t     key;
    void        *list;

    for (size_t pos = 0; umap_next(&m->lists, &pos, &key, &list);)
        list_free(list);
    umap_deinit(&m->first);
    umap_deinit(&m->lists);
    mentions_init(m, heap);
}

static void link_mention(struct mentions *m, struct mention *x)
{
    x->next = umap_put(&m->first, x->term, x);
    if (x->next != NULL)
        x->next->previous = x;
}

static void unlink_mention(struct mentions *m, const struct mention *x)
{
    if (x->next != NULL)
        x->next->previous = x->previous;
    if (x->previous != NULL)
        x->previous->next = x->next;
    else if (x->next != NULL)
        umap_put(&m->first, x->term, x->next);
    else
        umap_remove(&m->first, x->term);
}

void mentions_set(struct mentions *m, uint64_t key, struct object *o)
{
    struct mention_list *now = o != NULL ? list_new(m->lists.heap, o) : NULL;
    struct mention_list *before =
        now != NULL ? umap_put(&m->lists, key, now) : umap_remove(&m->lists, key);

    for (size_t i = 0; now != NULL && i < now->count; i++)
        link_mention(m, &now->items[i]);
    for (size_t i = 0; before != NULL && i < before->count; i++)
        unlink_mention(m, &before->items[i]);
    m->limited_count += now != NULL && now->is_limited;
    m->limited_count -= before != NULL && before->is_limited;
    list_free(before);
}

/* ---- reading ---- */

struct mention_cursor mentions_open(const struct catalog_view *v, uint64_t term)
{
    const struct mentions *own = v->past != NULL ? &v->past->mentions : &v->mentions;

    return (struct mention_cursor){v, umap_get(&own->first, term),
                                   umap_get(&v->catalog->mentions.first, term)};
}

struct object *mentions_next_unconfined(struct mention_cursor *c)
{
    const struct umap *hidden = c->v->past != NULL ? &c->v->past->objects : &c->v->overlay;
    struct object     *o;

    if (c->own != NULL) {
        o = c->own->object;
        c->own = c->own->next;
        return o;
    }
    while (c->committed != NULL) {
        o = c->committed->object;
        c->committed = c->committed->next;
        if (UNLIKELY(o->oid < OID_FIRST_USER) && o->kind == OBJECT_TABLE)
            o = virtual_in_dialect(c->v, o, false);
        if (o != NULL && !umap_has(hidden, object_key(o->kind, o->oid)))
            return o;
    }
    return NULL;
}

struct object *mentions_next(struct mention_cursor *c)
{
    struct object *o;

    do
        o = mentions_next_unconfined(c);
    while (o != NULL && catalog_has_limits(c->v) && view_hides(c->v, o));
    return o;
}
