#include "sql/catalog/mentions.h"

#include <stdlib.h>

#include "sql/catalog/history/catalog_snapshot.h"
#include "sql/catalog/named/operator.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/named/routine.h"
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

bool stored_text_next_reg(const char *start, const char **text, uint32_t *oid)
{
    for (const char *end; *text != NULL && (end = strstr(*text, "'::")) != NULL;) {
        const char *digits = end;

        *text = end + strlen("'::");
        if (strncmp(*text, "pg_catalog.", strlen("pg_catalog.")) == 0)
            *text += strlen("pg_catalog.");
        if (strncmp(*text, "reg", strlen("reg")) != 0)
            continue;
        while (digits > start && digits[-1] >= '0' && digits[-1] <= '9')
            digits--;
        *oid = digits > start && digits[-1] == '\'' ? (uint32_t)strtoul(digits, NULL, 10) : 0;
        return true;
    }
    return false;
}

bool stored_text_holds_names(const char *text)
{
    uint32_t oid;

    for (const char *at = text; stored_text_next_reg(text, &at, &oid);)
        if (oid == 0)
            return true;
    return false;
}

bool view_text_is_old(const struct table_desc *view)
{
    if (view->source_count > 0)
        return false;
    for (size_t i = 0; i < view->depends_count; i++)
        if (view->depends[i].table_oid >= OID_FIRST_USER)
            return true;
    return stored_text_holds_names(view->view_text);
}

/* ---- the terms of a descriptor ---- */

static void add(struct mention_list *l, uint64_t term)
{
    if (l->count > 0 && l->items[l->count - 1].term == term)
        return;
    HEAP_GROW(l->heap, l->items, l->count, l->capacity);
    l->items[l->count++] = (struct mention){.term = term, .object = l->object};
}

static void add_use(struct mention_list *l, uint32_t oid)
{
    if (type_oid_is_user(oid)) /* arrays and row types map to their element or relation */
        add(l, mention_term(MENTION_USE, oid % OID_ARRAY_OFFSET));
}

static void add_text(struct mention_list *l, const char *text)
{
    uint32_t oid;

    for (const char *at = text; (oid = stored_text_next_object(&at)) != 0;)
        add_use(l, oid);
    for (const char *at = text; stored_text_next_reg(text, &at, &oid);) {
        add_use(l, oid);
        if (oid == 0 && strncmp(at, "regclass", strlen("regclass")) == 0)
            add(l, mention_term(MENTION_USE, 0));
    }
}

static void add_expression(struct mention_list *l, const char *text)
{
    add_text(l, text);
    if (stored_text_holds_names(text))
        add(l, mention_term(MENTION_OLD_TEXT, 0));
}

static void add_query(struct mention_list *l, const struct stored_query *q)
{
    add_text(l, q->text);
    for (size_t i = 0; i < q->depends_count; i++)
        add_use(l, q->depends[i].table_oid);
}

static void add_trigger(struct mention_list *l, const struct table_desc *t,
                        const struct trigger_desc *g)
{
    add(l, mention_term(MENTION_PART, g->oid));
    add_use(l, g->function_oid);
    add_use(l, g->from_table_oid);
    add_query(l, &g->condition);
    if (g->constraint_oid == 0)
        return;
    add(l, mention_term(MENTION_PART, g->constraint_oid));
    add(l, mention_of_name(MENTION_CONSTRAINT, t->schema_oid, g->name));
}

static void add_index(struct mention_list *l, const struct table_desc *t,
                      const struct index_desc *x)
{
    add(l, mention_term(MENTION_INDEX, x->oid));
    add(l, mention_of_name(MENTION_NAME, t->schema_oid, x->name));
    add_text(l, x->predicate_text);
    for (size_t i = 0; i < x->part_count; i++) {
        add_use(l, x->parts[i].type);
        add_use(l, x->parts[i].collation);
        add_text(l, x->parts[i].expression_text);
    }
}

static void add_table(struct mention_list *l, const struct table_desc *t)
{
    add_query(l, &(struct stored_query){.text = t->view_text,
                                        .depends = t->depends,
                                        .depends_count = t->depends_count});
    if (view_text_is_old(t))
        add(l, mention_term(MENTION_OLD_TEXT, 0));
    if (t->kind == RELATION_TABLE)
        add(l, mention_term(MENTION_STORAGE, t->storage_id));
    for (size_t i = 0; i < t->hierarchy.partitioning.part_count; i++) {
        add_use(l, t->hierarchy.partitioning.parts[i].collation);
        add_text(l, t->hierarchy.partitioning.parts[i].expression_text);
    }
    add_use(l, t->of_type);
    add_use(l, t->sequence.owner_table_oid);
    for (size_t i = 0; i < t->column_count; i++) {
        add_use(l, t->columns[i].type);
        add_use(l, t->columns[i].collation);
        add_use(l, t->columns[i].default_sequence_oid);
        add_expression(l, t->columns[i].default_text);
    }
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].oid != 0)
            add_index(l, t, &t->indexes[i]);
    for (size_t i = 0; i < t->constraint_count; i++) {
        add(l, mention_term(MENTION_PART, t->constraints[i].oid));
        add(l, mention_of_name(MENTION_CONSTRAINT, t->schema_oid, t->constraints[i].name));
        add_expression(l, t->constraints[i].check_text);
    }
    for (size_t i = 0; i < t->policy_count; i++) {
        add(l, mention_term(MENTION_PART, t->policies[i].oid));
        for (int k = 0; k < POLICY_CLAUSES; k++)
            add_query(l, &t->policies[i].clauses[k]);
    }
    for (size_t i = 0; i < t->rule_count; i++) {
        add(l, mention_term(MENTION_PART, t->rules[i].oid));
        add_query(l, &t->rules[i].definition);
    }
    for (size_t i = 0; i < t->trigger_count; i++)
        add_trigger(l, t, &t->triggers[i]);
}

static void add_routine(struct mention_list *l, const struct named_desc *n)
{
    const struct routine_desc *r = n->routine;

    add(l, mention_of_name(MENTION_NAME, n->schema_oid, r->key));
    add(l, mention_of_name(MENTION_NAME, 0, n->name));
    add_use(l, r->result_type);
    add_use(l, r->aggregate.transition);
    add_use(l, r->aggregate.final);
    add_use(l, r->aggregate.state_type);
    for (size_t i = 0; i < r->arg_count; i++) {
        add_use(l, r->args[i].type);
        add_text(l, r->args[i].default_text);
    }
    for (size_t i = 0; i < r->statement_count; i++)
        add_query(l, &r->statements[i]);
}

static void add_operator_or_cast(struct mention_list *l, const struct named_desc *n)
{
    struct operand_needs needs = operand_needs_of(n);

    add(l, mention_of_name(MENTION_NAME, named_parent(n), named_key(n)));
    if (n->kind == OBJECT_OPERATOR)
        add(l, mention_of_name(MENTION_NAME, 0, n->name));
    for (size_t i = 0; i < ARRAY_LEN(needs.types); i++)
        add_use(l, needs.types[i]);
    add_use(l, needs.function);
}

static void add_member(struct mention_list *l, const struct named_desc *n)
{
    add(l, mention_of_name(MENTION_NAME, named_parent(n), named_key(n)));
    add(l, mention_term(MENTION_PUBLISHED, n->member->target));
    add_text(l, n->member->filter);
    if (n->kind == OBJECT_PUBLISHED_SCHEMA)
        add(l, mention_term(MENTION_PARENT, n->schema_oid));
}

static void add_named(struct mention_list *l, const struct named_desc *n)
{
    if (n->kind == OBJECT_ROUTINE)
        add_routine(l, n);
    if (n->kind == OBJECT_OPERATOR || n->kind == OBJECT_CAST)
        add_operator_or_cast(l, n);
    if (n->member != NULL)
        add_member(l, n);
    if (n->kind == OBJECT_PUBLICATION && (n->number & PUBLICATION_ALL_TABLES) != 0)
        add(l, mention_term(MENTION_PUBLISHED, n->database_oid));
    if (n->kind == OBJECT_EXTENSION) {
        add(l, mention_of_extension(n->database_oid, n->number));
        add(l, mention_term(MENTION_PARENT, n->schema_oid)); /* it is dropped with its schema */
    }
    for (size_t i = 0; i < n->need_count; i++)
        add_use(l, n->needs[i].oid);
    add_use(l, n->type.over);
    add_use(l, n->type.collation);
    add_use(l, n->type.difference);
    add_text(l, n->type.default_text);
    for (size_t i = 0; i < n->type.check_count; i++) {
        add(l, mention_term(MENTION_PART, n->type.checks[i].oid));
        add_text(l, n->type.checks[i].text);
    }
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
        if (!umap_has(hidden, object_key(o->kind, o->oid)))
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
