/* lib/sql/catalog/named/event_trigger.h: an event trigger as a named object. Its one need is its
 * function. Its `data` has the command tags of WHEN, each followed by a zero byte. */
#ifndef LINERA_SQL_CATALOG_NAMED_EVENT_TRIGGER_H
#define LINERA_SQL_CATALOG_NAMED_EVENT_TRIGGER_H

#include "sql/catalog/named/named.h"
#include "sql/catalog/rule.h"

/* Stored. */
enum ddl_event { EVENT_START, EVENT_END, EVENT_DROP, EVENT_REWRITE, EVENT_COUNT };

static inline const char *ddl_event_name(enum ddl_event event)
{
    static const char *const names[EVENT_COUNT] = {"ddl_command_start", "ddl_command_end",
                                                   "sql_drop", "table_rewrite"};

    return names[event];
}

/* The object's `number`. */
static inline uint32_t event_trigger_number(enum ddl_event event, enum rule_firing firing)
{
    return (uint32_t)event | (uint32_t)firing << 8;
}

static inline enum ddl_event event_trigger_event(const struct named_desc *n)
{
    return (enum ddl_event)(n->number & 0xff);
}

static inline enum rule_firing event_trigger_firing(const struct named_desc *n)
{
    return (enum rule_firing)(n->number >> 8 & 0xff);
}

/* Consume the next tag of a copy of `data`. NULL at the end. */
static inline const char *event_trigger_next_tag(slice *tags)
{
    const char *tag = tags->size > 0 ? tags->data : NULL;

    if (tag != NULL)
        *tags = slice_from(*tags, strlen(tag) + 1);
    return tag;
}

static inline bool event_trigger_is_sound(const struct named_desc *n)
{
    return n->need_count == 1 && event_trigger_event(n) < EVENT_COUNT &&
           (n->data.size == 0 || n->data.data[n->data.size - 1] == '\0');
}

/* The event whose triggers are running: sql_context.event. */
struct event_call {
    enum ddl_event     event;
    const char        *tag;
    struct ddl_events *events; /* ddl/events/firing.h */
};

#endif
