#include "sql/ddl/events/firing.h"

#include "base/sort.h"
#include "sql/ddl/events/internal.h"
#include "sql/routine_calls.h"

enum { REWRITE_FOR_DEFAULT = 2, REWRITE_FOR_TYPE = 4 };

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

    TRY_RETURN(catalog_list_named(e->v, e->a, OBJECT_EVENT_TRIGGER, out, &total));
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

/* The reasons for which PostgreSQL would have rewritten the table too. */
static uint32_t rewrite_reason(const struct descriptor_change *x)
{
    const struct table_desc *before = x->before.table, *t = x->after.table;
    uint32_t                 reason = 0;

    if (x->before.kind != OBJECT_TABLE || before == NULL || t == NULL ||
        t->kind != RELATION_TABLE || before->storage_id == t->storage_id || table_is_partitioned(t))
        return 0;
    for (size_t i = 0; i < t->column_count; i++) {
        const struct column_desc *c = &t->columns[i];

        if (i >= before->column_count)
            reason |=
                c->missing_text == NULL && (c->default_text != NULL || c->identity != IDENTITY_NONE)
                    ? REWRITE_FOR_DEFAULT
                    : 0;
        else if (!c->dropped &&
                 (c->type != before->columns[i].type || c->typmod != before->columns[i].typmod))
            reason |= REWRITE_FOR_TYPE;
        else if (c->generated_stored &&
                 !ddl_equal(c->default_text, before->columns[i].default_text))
            reason |= REWRITE_FOR_DEFAULT;
    }
    return reason;
}

status ddl_events_end(struct ddl_events *e)
{
    if (e == NULL)
        return STATUS_OK;
    e->changes = catalog_changes_since(e->v, e->a, e->mark, &e->change_count);
    for (struct descriptor_change *x = e->changes; x < e->changes + e->change_count; x++)
        if (x->after.any == NULL && x->before.kind != OBJECT_STATISTICS)
            umap_put(&e->removed, x->before.oid, &x->before);
    TRY_RETURN(event_list_commands(e));
    TRY_RETURN(event_list_dropped(e));
    for (size_t i = 0; i < e->change_count; i++) {
        e->rewritten = e->changes[i].after.oid;
        if ((e->rewrite_reason = rewrite_reason(&e->changes[i])) != 0)
            TRY_RETURN(fire(e, EVENT_REWRITE));
    }
    if (e->dropped.count > 0)
        TRY_RETURN(fire(e, EVENT_DROP));
    return fire(e, EVENT_END);
}
