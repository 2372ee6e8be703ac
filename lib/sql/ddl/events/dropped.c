/* The rows of pg_event_trigger_dropped_objects(): what the descriptors had before a statement, and
 * lack after it. */
#include "sql/catalog/named/types.h"
#include "sql/ddl/events/notes.h"
#include "sql/ddl/events/internal.h"
#include "sql/system/rows.h"

enum cause { WITH_ITS_WHOLE, BY_CASCADE, BY_NAME };

static slice key_of(const struct drop_item *item)
{
    return slice_make((const char *)item, sizeof *item);
}

void ddl_events_note_drop(struct ddl_events *e, const struct drop_item *item, bool is_named)
{
    if (e != NULL)
        hmap_put(&e->drops, key_of(item), (void *)(uintptr_t)(is_named ? BY_NAME : BY_CASCADE));
}

static enum cause cause_of(struct ddl_events *e, enum drop_kind kind, uint32_t oid, uint32_t sub)
{
    return (enum cause)(uintptr_t)hmap_get(&e->drops, key_of(&(struct drop_item){kind, oid, sub}));
}

static void add(struct ddl_events *e, struct address address, enum cause cause)
{
    /* As in PostgreSQL, only this function shows the schema of a trigger or a policy. */
    if (ddl_equal(address.type, "trigger") || ddl_equal(address.type, "policy"))
        address.schema = address.names[0];
    event_rows_add(e, &e->dropped,
                   (struct event_row){.address = address,
                                      .is_original = cause == BY_NAME,
                                      .is_normal = cause == BY_CASCADE});
}

/* DROP TRIGGER and similar statements search for no dependents, and so record nothing. */
static enum cause cause_of_part(struct ddl_events *e, const struct descriptor_change *x,
                                enum drop_kind kind, uint32_t sub)
{
    return x->after.any != NULL && hmap_count(&e->drops) == 0
               ? BY_NAME
               : cause_of(e, kind, x->before.oid, sub);
}

static bool has_part(const struct table_desc *t, enum table_part kind, uint32_t wanted)
{
    const char *name;
    uint32_t    oid;

    for (size_t i = 0; t != NULL && table_part_at(t, kind, i, &oid, &name); i++)
        if (oid == wanted)
            return true;
    return false;
}

/* DROP INDEX CONCURRENTLY first makes its index write-only. */
static bool has_index(const struct table_desc *t, const struct index_desc *x)
{
    size_t at = t != NULL ? table_index_position(t, x->oid) : 0;

    return t != NULL && at < t->index_count &&
           (x->state != INDEX_PUBLIC || t->indexes[at].state == INDEX_PUBLIC);
}

static void add_lost_parts(struct ddl_events *e, const struct descriptor_change *x)
{
    static const enum drop_kind kinds[PART_COUNT] = {DROP_CONSTRAINT, DROP_TRIGGER, DROP_RULE,
                                                     DROP_POLICY};
    const struct table_desc    *t = x->before.table, *now = x->after.table;
    const char                 *name;
    uint32_t                    oid;

    for (size_t i = 0; i < t->column_count; i++) {
        const struct column_desc *c = &t->columns[i];
        bool                      is_gone = now == NULL || now->columns[i].dropped;

        if (!c->dropped && now != NULL && is_gone)
            add(e, address_of_column(e, t, i),
                cause_of_part(e, x, DROP_COLUMN, (uint32_t)c->number));
        if (!c->dropped && c->default_text != NULL && c->identity == IDENTITY_NONE &&
            (is_gone || now->columns[i].default_text == NULL))
            add(e, address_of_default(e, t, i),
                cause_of_part(e, x, DROP_DEFAULT, (uint32_t)c->number));
    }
    for (enum table_part kind = 0; kind < PART_COUNT; kind++)
        for (size_t i = 0; table_part_at(t, kind, i, &oid, &name); i++)
            if (!has_part(now, kind, oid))
                add(e, address_of_part(e, t, kind, oid, name),
                    cause_of_part(e, x, kinds[kind], oid));
    for (const struct index_desc *i = t->indexes; i < t->indexes + t->index_count; i++)
        if (i->oid != 0 && !has_index(now, i))
            add(e, address_of_index(e, t, i), cause_of_part(e, x, DROP_INDEX, i->oid));
}

static void add_relation(struct ddl_events *e, struct descriptor x)
{
    enum cause cause = cause_of(e, DROP_RELATION, x.oid, 0);
    uint32_t   type = relation_row_type(x.table);
    bool       is_type = x.table->kind == RELATION_COMPOSITE;

    add(e, address_of(e, x), is_type ? WITH_ITS_WHOLE : cause);
    if (type != 0) {
        add(e, address_of_type(e, type), is_type ? cause : WITH_ITS_WHOLE);
        add(e, address_of_type(e, type + OID_ARRAY_OFFSET), WITH_ITS_WHOLE);
    }
    if (x.table->view_text != NULL)
        add(e, address_of_part(e, x.table, PART_RULE, x.oid | OID_MADE_UP, "_RETURN"),
            relation_is_materialized(x.table) ? WITH_ITS_WHOLE : BY_CASCADE);
}

static void add_lost_checks(struct ddl_events *e, const struct descriptor_change *x)
{
    const struct named_desc *n = x->before.named, *now = x->after.named;

    for (const struct domain_check *c = n->type.checks; c < n->type.checks + n->type.check_count;
         c++) {
        bool is_kept = false;

        for (size_t i = 0; now != NULL && i < now->type.check_count; i++)
            is_kept |= now->type.checks[i].oid == c->oid;
        if (!is_kept)
            add(e, address_of_domain_check(e, n, c),
                cause_of_part(e, x, DROP_DOMAIN_CHECK, c->oid));
    }
}

static void add_whole(struct ddl_events *e, struct descriptor x)
{
    if (x.kind == OBJECT_TABLE)
        add_relation(e, x);
    else if (x.kind == OBJECT_SCHEMA)
        add(e, address_of(e, x), cause_of(e, DROP_SCHEMA, x.oid, 0));
    else if (object_kind_is_named(x.kind) && !named_kinds[x.kind].fires_no_event)
        add(e, address_of(e, x),
            hmap_count(&e->drops) == 0 ? BY_NAME : cause_of(e, DROP_NAMED, x.oid, 0));
    if (x.kind == OBJECT_TYPE)
        add(e, address_of_type(e, x.oid + OID_ARRAY_OFFSET), WITH_ITS_WHOLE);
}

/* Parts are dropped before their wholes, but listed after them. */
status event_list_dropped(struct ddl_events *e)
{
    for (size_t i = e->change_count; i-- > 0;) {
        const struct descriptor_change *x = &e->changes[i];

        TRY_RETURN(sql_maybe_yield(e->c));
        if (x->before.any == NULL)
            continue;
        if (x->after.any == NULL)
            add_whole(e, x->before);
        if (x->before.kind == OBJECT_TABLE)
            add_lost_parts(e, x);
        else if (x->before.kind == OBJECT_TYPE)
            add_lost_checks(e, x);
    }
    return STATUS_OK;
}
