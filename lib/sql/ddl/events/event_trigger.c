/* CREATE and ALTER EVENT TRIGGER. */
#include "base/ascii.h"
#include "sql/ddl/events/internal.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/named/publication.h"
#include "sql/ddl/trigger.h"

static status read_event(const char *name, enum ddl_event *out)
{
    for (*out = 0; *out < EVENT_COUNT; ++*out)
        if (ddl_equal(name, ddl_event_name(*out)))
            return STATUS_OK;
    return ddl_equal(name, "login")
               ? ddl_unsupported("event triggers on login are not supported")
               : status_new(ST_SYNTAX_ERROR, "unrecognized event name \"%s\"", name);
}

static status read_tags(const struct ddl *d, const PgQuery__CreateEventTrigStmt *s,
                        enum ddl_event event, slice *out)
{
    SCOPED(buf) struct buf tags = {.heap = arena_heap(d->a)};

    for (size_t i = 0; i < s->n_whenclause; i++) {
        const char *variable = s->whenclause[i]->def_elem->defname;

        if (!ddl_equal(variable, "tag"))
            return status_new(ST_SYNTAX_ERROR, "unrecognized filter variable \"%s\"", variable);
        if (i > 0)
            return status_new(ST_SYNTAX_ERROR, "filter variable \"%s\" specified more than once",
                              variable);
    }
    const PgQuery__List *list = s->n_whenclause > 0 ? s->whenclause[0]->def_elem->arg->list : NULL;

    for (size_t i = 0; list != NULL && i < list->n_items; i++) {
        const char *written = ddl_node_string(list->items[i]);
        char       *tag = arena_strdup(d->a, written);

        for (char *at = tag; *at != '\0'; at++)
            *at = ascii_to_upper(*at);
        TRY_RETURN(event_check_tag(d->c, event, tag, written));
        buf_append(&tags, tag, strlen(tag) + 1);
    }
    *out = arena_copy(d->a, buf_slice(&tags));
    return STATUS_OK;
}

status ddl_create_event_trigger(const struct ddl *d, const PgQuery__CreateEventTrigStmt *s)
{
    struct named_need  function = {.kind = OBJECT_ROUTINE};
    struct named_desc *n;
    enum ddl_event     event;
    slice              tags;

    if (!access_is_superuser(d->v, d->c->user_oid))
        return status_hint(status_new(ST_INSUFFICIENT_PRIVILEGE,
                                      "permission denied to create event trigger \"%s\"",
                                      s->trigname),
                           "Must be superuser to create an event trigger.");
    TRY_RETURN(read_event(s->eventname, &event));
    TRY_RETURN(read_tags(d, s, event, &tags));
    TRY_RETURN(global_object_begin(d, OBJECT_EVENT_TRIGGER, s->trigname, &n));
    TRY_RETURN(
        trigger_find_function(d, s->funcname, s->n_funcname, OID_EVENT_TRIGGER, &function.oid));
    n->number = event_trigger_number(event, RULE_AT_ORIGIN);
    n->data = tags;
    n->needs = &function;
    n->need_count = 1;
    return catalog_put_named(d->v, n);
}

status ddl_alter_event_trigger(const struct ddl *d, const PgQuery__AlterEventTrigStmt *s)
{
    struct named_desc *n;

    TRY_RETURN(named_for_change(d, OBJECT_EVENT_TRIGGER, (struct written_name){NULL, s->trigname},
                                false, &n));
    n->number = event_trigger_number(event_trigger_event(n), (enum rule_firing)s->tgenabled[0]);
    return catalog_put_named(d->v, n);
}
