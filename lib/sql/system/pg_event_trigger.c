/* Event triggers in pg_event_trigger. */
#include "sql/catalog/named/event_trigger.h"
#include "sql/system/rows.h"

#define AT(column) COLUMN_AT(pg_event_trigger, column)

status scan_pg_event_trigger(struct rows *r)
{
    const struct named_desc **all;
    size_t                    count;

    TRY_RETURN(catalog_list_named(r->v, r->a, OBJECT_EVENT_TRIGGER, &all, &count));
    for (size_t i = 0; i < count; i++) {
        const struct named_desc *n = all[i];
        slice                    rest = n->data;
        datum                   *tags = ARENA_ARRAY(r->a, datum, rest.size + 1);
        size_t                   tag_count = 0;

        for (const char *tag; (tag = event_trigger_next_tag(&rest)) != NULL;)
            tags[tag_count++].s = slice_cstr(tag);
        row_begin(r);
        row_int(r, AT(oid), n->oid);
        row_text(r, AT(evtname), n->name);
        row_text(r, AT(evtevent), ddl_event_name(event_trigger_event(n)));
        row_int(r, AT(evtowner), n->owner_oid);
        row_int(r, AT(evtfoid), n->needs[0].oid);
        row_char(r, AT(evtenabled), (char)event_trigger_firing(n));
        if (tag_count > 0)
            TRY_RETURN(row_array(r, AT(evttags), OID_TEXT, tags, tag_count));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}
