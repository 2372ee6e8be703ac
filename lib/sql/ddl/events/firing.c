#include "sql/ddl/events/firing.h"

#include "base/sort.h"
#include "sql/ddl/events/notes.h"
#include "sql/ddl/events/internal.h"
#include "sql/routine_calls.h"

static bool applies(const struct ddl_events *e, const struct named_desc *n)
{
    enum rule_firing firing = event_trigger_firing(n);
    slice            tags = n->data;
    bool             is_replica = e->c->settings.skips_foreign_keys, matches = tags.size == 0;

    for (const char *tag; (tag = event_trigger_next_tag(&tags)) != NULL;)
        matches |= ddl_equal(tag, e->tag);
    return matches &&
           (firing == RULE_ALWAYS || firing == (is_replica ? RULE_AT_REPLICA : RULE_AT_ORIGIN));
}

static int compare_names(const void *x, const void *y, UNUSED void *ctx)
{
    return strcmp((*(const struct named_desc *const *)x)->name,
                  (*(const struct named_desc *const *)y)->name);
}

/* The triggers that apply to the statement, in the order of firing. */
static status list_triggers(struct ddl_events *e, const struct named_desc ***out, size_t *count)
{
    size_t total;

    TRY_RETURN(catalog_list_named(e->c->catalog, e->a, OBJECT_EVENT_TRIGGER, out, &total));
    *count = 0;
    for (size_t i = 0; i < total; i++)
        if (applies(e, (*out)[i]))
            (*out)[(*count)++] = (*out)[i];
    if (*count > 1)
        sort_stable(arena_heap(e->a), *out, *count, sizeof(struct named_desc *), compare_names,
                    NULL);
    return STATUS_OK;
}

static status fire(struct ddl_events *e, enum ddl_event event)
{
    struct sql_context       *c = e->c;
    const struct event_call  *outer = c->event;
    struct event_call         call = {event, e->tag, e};
    const struct named_desc **triggers;
    size_t                    count;
    status                    st = list_triggers(e, &triggers, &count);

    /* cppcheck-suppress autoVariables ; it is set back below */
    c->event = &call;
    for (size_t i = 0; st_ok(st) && i < count; i++)
        if (event_trigger_event(triggers[i]) == event)
            st = c->routines->call_trigger(c, triggers[i]->needs[0].oid, 0, NULL, e->a, &(datum){0},
                                           &(bool){false});
    c->event = outer;
    return st;
}

static void free_maps(void *events)
{
    struct ddl_events *e = events;

    hmap_deinit(&e->drops);
    umap_deinit(&e->removed);
}

status ddl_events_begin(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                        struct ddl_events **out)
{
    const struct named_desc **triggers;
    size_t                    count;
    bool                      awaits_more = false;

    *out = NULL;
    TRY_RETURN(catalog_list_named(c->catalog, a, OBJECT_EVENT_TRIGGER, &triggers, &count));
    const char *tag = count > 0 ? event_tag_of(c, a, node) : NULL;

    if (tag == NULL)
        return STATUS_OK;
    struct ddl_events *e = ARENA_NEW(a, struct ddl_events);

    *e = (struct ddl_events){.c = c, .a = a, .v = c->catalog, .node = node, .tag = tag};
    TRY_RETURN(fire(e, EVENT_START));
    txn_step(c->txn); /* the statement sees what the triggers have written */
    TRY_RETURN(list_triggers(e, &triggers, &count));
    for (size_t i = 0; i < count; i++)
        awaits_more |= event_trigger_event(triggers[i]) != EVENT_START;
    if (!awaits_more)
        return STATUS_OK;
    hmap_init(&e->drops, arena_heap(a));
    umap_init(&e->removed, arena_heap(a));
    arena_on_end(a, free_maps, e);
    e->relation = event_find_relation(e);
    e->mark = catalog_change_mark(e->v);
    *out = e;
    return STATUS_OK;
}

void ddl_events_note_rewrite(const struct ddl *d, const struct table_desc *t,
                             enum rewrite_reason reason)
{
    struct ddl_events *e = d->hooks != NULL ? d->hooks->events : NULL;

    if (e == NULL || t->kind != RELATION_TABLE || table_is_partitioned(t))
        return;
    for (size_t i = 0; i < e->rewrite_count; i++)
        if (e->rewrites[i].table == t->oid) {
            e->rewrites[i].reasons |= reason;
            return;
        }
    ARENA_GROW(e->a, e->rewrites, e->rewrite_count, e->rewrite_capacity);
    e->rewrites[e->rewrite_count++] = (struct event_rewrite){t->oid, reason};
}

static void copy_texts(struct arena *a, const char **texts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (texts[i] != NULL)
            texts[i] = arena_strdup(a, texts[i]);
}

/* The rows borrow names from descriptors, which end with the transaction. */
static void copy_names(struct arena *a, const struct event_rows *rows)
{
    for (size_t i = 0; i < rows->count; i++) {
        struct address *x = &rows->items[i].address;

        copy_texts(a, &x->schema, 1);
        copy_texts(a, &x->name, 1);
        copy_texts(a, &x->identity, 1);
        copy_texts(a, x->names, ARRAY_LEN(x->names));
        copy_texts(a, x->args, x->arg_count);
    }
}

status ddl_events_collect(struct ddl_events *e)
{
    if (e == NULL)
        return STATUS_OK;
    e->changes = catalog_changes_since(e->v, e->a, e->mark, &e->change_count);
    for (struct descriptor_change *x = e->changes; x < e->changes + e->change_count; x++)
        if (x->after.any == NULL && x->before.kind != OBJECT_STATISTICS)
            umap_put(&e->removed, x->before.oid, &x->before);
    TRY_RETURN(event_list_commands(e));
    TRY_RETURN(event_list_dropped(e));
    copy_names(e->a, &e->commands);
    copy_names(e->a, &e->dropped);
    return STATUS_OK;
}

status ddl_events_end(struct ddl_events *e)
{
    if (e == NULL)
        return STATUS_OK;
    for (size_t i = 0; i < e->rewrite_count; i++) {
        e->rewrite = &e->rewrites[i];
        TRY_RETURN(fire(e, EVENT_REWRITE));
    }
    if (e->dropped.count > 0)
        TRY_RETURN(fire(e, EVENT_DROP));
    return fire(e, EVENT_END);
}
