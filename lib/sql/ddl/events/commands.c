/* The rows of pg_event_trigger_ddl_commands(): the object that a statement names, and those that it
 * has created implicitly. */
#include <stdlib.h>

#include "sql/catalog/builtin/index_class.h"
#include "sql/catalog/named/types.h"
#include "sql/ddl/events/internal.h"
#include "sql/ddl/named/named.h"
#include "sql/system/large_object/store.h"

#define NODE(name)   PG_QUERY__NODE__NODE_##name##_STMT
#define OBJECT(kind) PG_QUERY__OBJECT_TYPE__OBJECT_##kind

/* What a statement says about its object. */
struct subject {
    PgQuery__ObjectType  type;           /* unset where the relation or the changes tell */
    const char          *schema, *table; /* `table` NULL: it is not about a relation */
    const char          *part;           /* the name of a column or similar, after the statement */
    const PgQuery__Node *object;
};

static struct subject in_relation(const PgQuery__RangeVar *r, PgQuery__ObjectType type,
                                  const char *part)
{
    return (struct subject){type, r != NULL ? cstr_or_null(r->schemaname) : NULL,
                            r != NULL ? r->relname : NULL, part, NULL};
}

static int part_kind_of(PgQuery__ObjectType type)
{
    return type == OBJECT(TABCONSTRAINT) ? PART_CONSTRAINT
           : type == OBJECT(TRIGGER)     ? PART_TRIGGER
           : type == OBJECT(RULE)        ? PART_RULE
           : type == OBJECT(POLICY)      ? PART_POLICY
                                         : PART_COUNT;
}

static struct subject of_comment(const PgQuery__CommentStmt *s)
{
    struct subject x = {.type = s->objtype, .object = s->object};
    bool           has_part = x.type == OBJECT(COLUMN) || part_kind_of(x.type) != PART_COUNT;

    if (!has_part && x.type != OBJECT(TABLE) && x.type != OBJECT(VIEW) &&
        x.type != OBJECT(MATVIEW) && x.type != OBJECT(SEQUENCE) && x.type != OBJECT(INDEX))
        return x;
    PgQuery__Node *const *names = s->object->list->items;
    size_t                count = s->object->list->n_items;

    x.part = has_part ? ddl_node_string(names[--count]) : NULL;
    x.table = count > 0 ? ddl_node_string(names[count - 1]) : NULL;
    x.schema = count > 1 ? ddl_node_string(names[count - 2]) : NULL;
    return x;
}

static struct subject subject_of(const PgQuery__Node *n)
{
    switch (n->node_case) {
    case NODE(ALTER_TABLE):
        return in_relation(n->alter_table_stmt->relation, 0, NULL);
    case NODE(ALTER_SEQ):
        return in_relation(n->alter_seq_stmt->sequence, 0, NULL);
    case NODE(REFRESH_MAT_VIEW):
        return in_relation(n->refresh_mat_view_stmt->relation, 0, NULL);
    case NODE(ALTER_OBJECT_SCHEMA):
        return in_relation(n->alter_object_schema_stmt->relation, 0, NULL);
    case NODE(REINDEX):
        return in_relation(n->reindex_stmt->relation, 0, NULL);
    case NODE(RENAME):
        return in_relation(n->rename_stmt->relation, n->rename_stmt->rename_type,
                           n->rename_stmt->newname);
    case NODE(CREATE_TRIG):
        return in_relation(n->create_trig_stmt->relation, OBJECT(TRIGGER),
                           n->create_trig_stmt->trigname);
    case NODE(RULE):
        return in_relation(n->rule_stmt->relation, OBJECT(RULE), n->rule_stmt->rulename);
    case NODE(CREATE_POLICY):
        return in_relation(n->create_policy_stmt->table, OBJECT(POLICY),
                           n->create_policy_stmt->policy_name);
    case NODE(ALTER_POLICY):
        return in_relation(n->alter_policy_stmt->table, OBJECT(POLICY),
                           n->alter_policy_stmt->policy_name);
    case NODE(ALTER_OWNER):
        return (struct subject){.type = n->alter_owner_stmt->object_type,
                                .object = n->alter_owner_stmt->object};
    case NODE(COMMENT):
        return of_comment(n->comment_stmt);
    default:
        return (struct subject){0};
    }
}

uint32_t event_find_relation(struct ddl_events *e)
{
    struct subject x = subject_of(e->node);

    return x.table != NULL ? catalog_relation_oid(e->v, x.schema, x.table) : 0;
}

static void add(struct ddl_events *e, const char *tag, struct address address)
{
    event_rows_add(e, &e->commands, (struct event_row){.address = address, .tag = tag});
}

/* ---- statements that name a relation ---- */

static void add_reindexed(struct ddl_events *e, const struct table_desc *t)
{
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].oid != 0 && t->indexes[i].state == INDEX_PUBLIC)
            add(e, e->tag, address_of_index(e, t, &t->indexes[i]));
}

static void add_named_relation(struct ddl_events *e, struct subject x)
{
    const struct table_desc  *t = catalog_peek(e->v, OBJECT_TABLE, e->relation).table;
    const struct index_desc  *index;
    const struct column_desc *column;
    const char               *name;
    uint32_t                  oid;

    if (t == NULL) {
        if (catalog_peek_index(e->v, e->relation, &t, &index))
            add(e, e->tag, address_of_index(e, t, index));
    } else if (e->node->node_case == NODE(REINDEX)) {
        add_reindexed(e, t);
    } else if (part_kind_of(x.type) != PART_COUNT) {
        for (size_t i = 0; table_part_at(t, part_kind_of(x.type), i, &oid, &name); i++)
            if (ddl_equal(name, x.part))
                add(e, e->tag, address_of_part(e, t, part_kind_of(x.type), oid, name));
    } else if ((x.type == OBJECT(COLUMN) || x.type == OBJECT(ATTRIBUTE)) &&
               (column = table_column_by_name(t, x.part)) != NULL) {
        add(e, e->tag, address_of_column(e, t, (size_t)column->number - 1));
    } else {
        add(e, e->tag, address_of(e, (struct descriptor){OBJECT_TABLE, t->oid, {t}}));
    }
}

/* ---- what has changed ---- */

static bool is_table(const struct descriptor_change *x)
{
    return x->after.any != NULL && x->after.kind == OBJECT_TABLE && !x->after.table->is_internal;
}

/* The sequences of serial and identity columns. */
static void add_own_sequences(struct ddl_events *e, const char *tag)
{
    for (const struct descriptor_change *x = e->changes; x < e->changes + e->change_count; x++)
        if (is_table(x) && x->before.any == NULL && x->after.table->kind == RELATION_SEQUENCE &&
            x->after.table->sequence.owner_table_oid != 0)
            add(e, tag, address_of(e, x->after));
}

/* Those of partitions do not count. */
static void add_new_indexes(struct ddl_events *e, const struct descriptor_change *x)
{
    const struct table_desc *t = x->after.table, *before = x->before.table;

    for (const struct index_desc *i = t->indexes; i < t->indexes + t->index_count; i++)
        if (i->oid != 0 && i->parent_oid == 0 &&
            (before == NULL || table_index_position(before, i->oid) == before->index_count))
            add(e, "CREATE INDEX", address_of_index(e, t, i));
}

static bool has_foreign_key(const struct table_desc *t)
{
    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].kind == CONSTRAINT_FOREIGN && t->constraints[i].parent_oid == 0)
            return true;
    return false;
}

/* PostgreSQL runs the keys of a new table as commands of their own. */
static void add_new_relation(struct ddl_events *e, const struct descriptor_change *x)
{
    const struct table_desc *t = x->after.table;
    const char              *tag = e->node->node_case != NODE(CREATE_SCHEMA) ? e->tag
                                   : t->kind == RELATION_VIEW                ? "CREATE VIEW"
                                   : t->kind == RELATION_SEQUENCE            ? "CREATE SEQUENCE"
                                                                             : "CREATE TABLE";

    add(e, tag,
        t->kind == RELATION_COMPOSITE ? address_of_type(e, relation_row_type(t))
                                      : address_of(e, x->after));
    add_new_indexes(e, x);
    if (has_foreign_key(t))
        add(e, "ALTER TABLE", address_of(e, x->after));
}

static void add_new_relations(struct ddl_events *e)
{
    for (const struct descriptor_change *x = e->changes; x < e->changes + e->change_count; x++)
        if (is_table(x) && x->before.any == NULL &&
            (x->after.table->sequence.owner_table_oid == 0 ||
             e->node->node_case == NODE(CREATE_SEQ)))
            add_new_relation(e, x);
}

/* Other descriptors may have changed with it, such as the multirange of a range type. */
static void add_first_change(struct ddl_events *e)
{
    for (const struct descriptor_change *x = e->changes; x < e->changes + e->change_count; x++) {
        if (is_table(x)) {
            add(e, e->tag,
                x->after.table->kind == RELATION_COMPOSITE
                    ? address_of_type(e, relation_row_type(x->after.table))
                    : address_of(e, x->after));
            return;
        }
        if (x->after.any != NULL && x->after.kind == OBJECT_TYPE &&
            x->after.named->type.kind == TYPE_MULTIRANGE && e->change_count > 1)
            continue;
        if (x->after.any != NULL &&
            (object_kind_is_named(x->after.kind) ||
             (x->after.kind == OBJECT_SCHEMA && !x->after.schema->is_temporary))) {
            add(e, e->tag, address_of(e, x->after));
            return;
        }
    }
}

static void add_large_object(struct ddl_events *e, const PgQuery__Node *n)
{
    uint32_t oid = n->node_case == PG_QUERY__NODE__NODE_INTEGER
                       ? (uint32_t)n->integer->ival
                       : (uint32_t)strtoul(n->float_->fval, NULL, 10);

    add(e, e->tag,
        (struct address){CLASS_PG_LARGEOBJECT, oid, .type = "large object",
                         .identity = arena_printf(e->a, "%u", oid)});
}

static const char *plural_noun(struct ddl_events *e, PgQuery__ObjectType type)
{
    return arena_printf(e->a, "%sS", written_kind_of(type)->words);
}

static void add_members(struct ddl_events *e)
{
    for (const struct descriptor_change *x = e->changes; x < e->changes + e->change_count; x++)
        if (x->before.any == NULL && object_kind_is_published(x->after.kind))
            add(e, e->tag, address_of(e, x->after));
}

status event_list_commands(struct ddl_events *e)
{
    struct subject x = subject_of(e->node);

    switch (e->node->node_case) {
    case NODE(DROP):
    case NODE(DROP_OWNED):
        break;
    case NODE(GRANT):
        add(e, e->tag,
            (struct address){.type = written_kind_of(e->node->grant_stmt->objtype)->words});
        break;
    case NODE(ALTER_DEFAULT_PRIVILEGES):
        add(e, e->tag,
            (struct address){
                .type = plural_noun(e, e->node->alter_default_privileges_stmt->action->objtype)});
        break;
    case NODE(INDEX):
        for (size_t i = 0; i < e->change_count; i++)
            if (is_table(&e->changes[i]))
                add_new_indexes(e, &e->changes[i]);
        break;
    case NODE(CREATE_SCHEMA):
        add_first_change(e);
        FALLTHROUGH;
    case NODE(CREATE):
    case NODE(ALTER_TABLE):
        add_own_sequences(e, "CREATE SEQUENCE");
        add_new_relations(e);
        add_named_relation(e, x);
        add_own_sequences(e, "ALTER SEQUENCE");
        break;
    case NODE(CREATE_SEQ):
        add_new_relations(e);
        break;
    case NODE(CREATE_PUBLICATION):
        add_members(e);
        add_first_change(e);
        break;
    default:
        if (x.type == OBJECT(LARGEOBJECT))
            add_large_object(e, x.object);
        else if (x.table != NULL)
            add_named_relation(e, x);
        else
            add_first_change(e);
    }
    return sql_maybe_yield(e->c);
}
