/* lib/sql/ddl/events/internal.h: what the files of this folder share. */
#ifndef LINERA_SQL_DDL_EVENTS_INTERNAL_H
#define LINERA_SQL_DDL_EVENTS_INTERNAL_H

#include "base/hmap.h"
#include "sql/catalog/history/adopt.h"
#include "sql/catalog/named/event_trigger.h"
#include "sql/ddl/internal.h"

/* An object as pg_identify_object() and pg_identify_object_as_address() describe it. */
struct address {
    uint32_t class, oid;
    int16_t      column;
    const char  *type, *schema, *name, *identity; /* the middle two may be NULL */
    bool         is_temporary;
    const char  *names[3]; /* up to the first NULL */
    const char **args;
    size_t       arg_count;
};

/* A row of pg_event_trigger_ddl_commands() or of pg_event_trigger_dropped_objects(). */
struct event_row {
    struct address address; /* for GRANT and similar, only the type */
    const char    *tag;
    bool           is_original, is_normal;
};

struct event_rows {
    struct event_row *items;
    size_t            count, capacity;
};

struct ddl_events {
    struct sql_context  *c;
    struct arena        *a;
    struct catalog_view *v;
    const PgQuery__Node *node;
    const char          *tag;
    size_t               mark;     /* of the catalog, after ddl_command_start */
    uint32_t             relation; /* that the statement names, before it runs; 0: none */
    struct hmap          drops;    /* struct drop_item -> 1: by CASCADE, 2: named */
    struct event_rewrite {
        uint32_t table, reasons;
    } * rewrites;
    size_t rewrite_count, rewrite_capacity;

    /* After the statement. */
    struct descriptor_change   *changes;
    size_t                      change_count;
    struct umap                 removed; /* OID -> const struct descriptor * */
    struct event_rows           commands, dropped;
    const struct event_rewrite *rewrite; /* while table_rewrite fires */
};

static inline void event_rows_add(struct ddl_events *e, struct event_rows *rows,
                                  struct event_row row)
{
    ARENA_GROW(e->a, rows->items, rows->count, rows->capacity);
    rows->items[rows->count++] = row;
}

/* ---- tags.c ---- */

/* The command tag under which the statement fires triggers, in `a`; NULL: it fires none. */
const char *event_tag_of(const struct sql_context *c, struct arena *a, const PgQuery__Node *node);
/* Whether WHEN may list `tag`, which is `written` in upper case. */
status      event_check_tag(const struct sql_context *c, enum ddl_event event, const char *tag,
                            const char *written) MUST_CHECK;

/* ---- address.c: these also name what the statement has dropped ---- */

enum table_part { PART_CONSTRAINT, PART_TRIGGER, PART_RULE, PART_POLICY, PART_COUNT };

/* The OID and name of a table's part at `position`. False after the last one. */
bool table_part_at(const struct table_desc *t, enum table_part kind, size_t position, uint32_t *oid,
                   const char **name);

/* Of a schema, a relation or a named object. */
struct address address_of(struct ddl_events *e, struct descriptor x);
struct address address_of_type(struct ddl_events *e, uint32_t type);
struct address address_of_index(struct ddl_events *e, const struct table_desc *t,
                                const struct index_desc *x);
struct address address_of_column(struct ddl_events *e, const struct table_desc *t, size_t position);
struct address address_of_default(struct ddl_events *e, const struct table_desc *t,
                                  size_t position);
struct address address_of_part(struct ddl_events *e, const struct table_desc *t,
                               enum table_part kind, uint32_t oid, const char *name);
struct address address_of_domain_check(struct ddl_events *e, const struct named_desc *domain,
                                       const struct domain_check *check);

/* ---- commands.c, dropped.c ---- */

/* Before the statement: the relation that it names; 0: none. */
uint32_t MAY_YIELD event_find_relation(struct ddl_events *e);
status MAY_YIELD   event_list_commands(struct ddl_events *e) MUST_CHECK;
status MAY_YIELD   event_list_dropped(struct ddl_events *e) MUST_CHECK;

#endif
