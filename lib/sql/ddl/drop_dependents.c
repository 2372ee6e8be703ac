/* DROP: the search for dependent objects.
 *
 * The order is PostgreSQL's: an object, then its dependents by OID, each followed by its own
 * dependents. Objects that are mere parts of another (an owned sequence, an index on a dropped
 * column) are dropped silently; the rest require CASCADE. */
#include "sql/ddl/drop_dependents.h"

#include "base/hmap.h"
#include "sql/bind/grouped_keys.h"
#include "sql/bind/rewrite/policy.h"
#include "sql/bind/rewrite/rule.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/uses.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/rule.h"
#include "sql/ddl/hierarchy/hierarchy.h"

/* The search yields, and other transactions may commit meanwhile. It keeps using the first version
 * that it saw. */
struct seen {
    const struct table_desc *table;
    const struct named_desc *named;
};

static const struct seen *see(struct drop *p, uint32_t oid)
{
    struct seen *s = umap_get(&p->seen, oid);

    if (s == NULL) {
        s = ARENA_NEW(p->d->a, struct seen);
        *s = (struct seen){catalog_pin_table(p->d->v, oid), catalog_pin_named(p->d->v, oid)};
        umap_put(&p->seen, oid, s);
    }
    return s;
}

const struct table_desc *drop_find_table(struct drop *p, uint32_t oid)
{
    return see(p, oid)->table;
}

const struct named_desc *drop_find_named(struct drop *p, uint32_t oid)
{
    return see(p, oid)->named;
}

/* The same list, with the versions that the search first saw. */
static struct descriptors as_seen(struct drop *p, struct descriptors found)
{
    struct descriptors kept = {.tables = found.tables, .named = found.named};

    for (size_t i = 0; i < found.table_count; i++)
        if ((kept.tables[kept.table_count] = drop_find_table(p, found.tables[i]->oid)) != NULL &&
            kept.tables[kept.table_count]->database_oid == catalog_view_database(p->d->v))
            kept.table_count++;
    for (size_t i = 0; i < found.named_count; i++)
        if ((kept.named[kept.named_count] = drop_find_named(p, found.named[i]->oid)) != NULL)
            kept.named_count++;
    return kept;
}

static struct descriptors users_of(struct drop *p, uint32_t oid)
{
    return as_seen(p, catalog_users_of(p->d->v, p->d->a, oid));
}

/* NULL: it is not listed. */
static struct entry *find_entry(const struct drop *p, struct drop_item item)
{
    uintptr_t found = (uintptr_t)hmap_get(&p->positions, slice_make(&item, sizeof item));

    return found != 0 ? &p->entries[found - 1] : NULL;
}

static size_t add_entry(struct drop *p, struct entry e)
{
    ARENA_GROW(p->d->a, p->entries, p->count, p->capacity);
    p->entries[p->count++] = e;
    hmap_put(&p->positions, slice_make(&e.item, sizeof e.item), (void *)(uintptr_t)p->count);
    return p->count - 1;
}

/* ---- dependents ---- */

static status visit(struct drop *p, const struct drop_item *item, bool silent, size_t cause);

static status add_item(struct drop *p, enum drop_kind kind, uint32_t oid, uint32_t sub, bool silent,
                       size_t cause)
{
    struct drop_item item = {.kind = kind, .oid = oid, .sub = sub};

    return visit(p, &item, silent, cause);
}

static bool view_reads(const struct table_desc *view, uint32_t table, int16_t column)
{
    for (size_t i = 0; i < view->depends_count; i++)
        if (view->depends[i].table_oid == table &&
            (column == 0 || view->depends[i].column == column))
            return true;
    return false;
}

/* A constraint trigger is dropped silently with the table in its FROM clause. */
static status add_triggers(struct drop *p, const struct table_desc *t, uint32_t table, size_t cause)
{
    for (size_t i = 0; i < t->trigger_count; i++) {
        const struct trigger_desc *g = &t->triggers[i];
        bool                       reads = false;

        for (size_t k = 0; k < g->condition.depends_count; k++)
            reads |= g->condition.depends[k].table_oid == table;
        if (reads || g->from_table_oid == table)
            TRY_RETURN(
                add_item(p, DROP_TRIGGER, t->oid, g->oid, g->from_table_oid == table, cause));
    }
    return STATUS_OK;
}

/* Views, policies, rules and triggers. */
static status add_readers(struct drop *p, const struct descriptors *users, uint32_t table,
                          int16_t column, size_t cause)
{
    for (size_t i = 0; i < users->table_count; i++) {
        const struct table_desc *t = users->tables[i];

        if (t->view_text != NULL && view_reads(t, table, column))
            TRY_RETURN(add_item(p, DROP_RELATION, t->oid, 0, false, cause));
        for (size_t k = 0; k < t->policy_count; k++)
            if (policy_reads(&t->policies[k], table, column))
                TRY_RETURN(add_item(p, DROP_POLICY, t->oid, t->policies[k].oid, false, cause));
        for (size_t k = 0; k < t->rule_count; k++)
            if (rule_reads(&t->rules[k], table, column))
                TRY_RETURN(add_item(p, DROP_RULE, t->oid, t->rules[k].oid, false, cause));
        if (column == 0)
            TRY_RETURN(add_triggers(p, t, table, cause));
    }
    return STATUS_OK;
}

/* Foreign keys that rely on an index of `t` (0: any index). Those of a dropped table are dropped
 * with it. */
static status add_references(struct drop *p, const struct table_desc *t, uint32_t index_oid,
                             size_t cause)
{
    for (size_t i = 0; i < t->inbound_count; i++) {
        const struct table_desc      *from = drop_find_table(p, t->inbound[i].table_oid);
        const struct constraint_desc *c =
            from == NULL ? NULL : table_constraint_by_oid(from, t->inbound[i].constraint_oid);

        if (c == NULL || (index_oid != 0 && c->index_oid != index_oid))
            continue;
        TRY_RETURN(add_item(p, DROP_CONSTRAINT, from->oid, c->oid, false, cause));
    }
    return STATUS_OK;
}

static status add_if_keyed(struct drop *p, const struct grouped_keys *keys, uint32_t table,
                           struct drop_item item, size_t cause)
{
    const struct table_desc *t = catalog_peek_table(p->d->v, table);

    for (size_t i = 0; t != NULL && i < keys->count; i++)
        if (table_constraint_by_oid(t, keys->oids[i]) != NULL)
            return visit(p, &item, false, cause);
    return STATUS_OK;
}

static status add_if_grouping(struct drop *p, struct query *q, uint32_t table,
                              struct drop_item item, size_t cause)
{
    struct grouped_keys keys = {0};

    grouped_keys_of_query(p->d->a, q, &keys);
    return add_if_keyed(p, &keys, table, item, cause);
}

static status add_grouping_policy(struct drop *p, const struct table_desc *of,
                                  const struct policy_desc *policy, uint32_t table, size_t cause)
{
    struct query *q;

    for (int k = 0; k < POLICY_CLAUSES && policy_reads(policy, table, 0); k++) {
        if (policy->clauses[k].text == NULL)
            continue;
        TRY_RETURN(bind_policy_text(p->d->c, p->d->a, &policy->clauses[k], &q));
        TRY_RETURN(add_if_grouping(p, q, table,
                                   (struct drop_item){DROP_POLICY, of->oid, policy->oid}, cause));
    }
    return STATUS_OK;
}

static status add_grouping_routine(struct drop *p, const struct named_desc *n, uint32_t table,
                                   size_t cause)
{
    struct drop_item    item = {DROP_NAMED, n->oid, 0};
    struct grouped_keys keys = {0};

    TRY_RETURN(grouped_keys_of_routine(p->d->c, p->d->a, n, &keys));
    return add_if_keyed(p, &keys, table, item, cause);
}

/* Views, policies, rules and routines that group by the table's primary key, and use its other
 * columns. */
static status add_grouping(struct drop *p, uint32_t table, size_t cause)
{
    struct descriptors users = users_of(p, table);
    struct query      *q;

    for (size_t i = 0; i < users.table_count; i++) {
        const struct table_desc *t = users.tables[i];

        if (t->view_text != NULL && view_reads(t, table, 0)) {
            TRY_RETURN(bind_view_text(p->d->c, p->d->a, t, &q));
            TRY_RETURN(
                add_if_grouping(p, q, table, (struct drop_item){DROP_RELATION, t->oid, 0}, cause));
        }
        for (size_t k = 0; k < t->policy_count; k++)
            TRY_RETURN(add_grouping_policy(p, t, &t->policies[k], table, cause));
        for (size_t k = 0; k < t->rule_count; k++) {
            if (!rule_reads(&t->rules[k], table, 0))
                continue;
            TRY_RETURN(bind_rule_text(p->d->c, p->d->a, t, &t->rules[k], &q));
            TRY_RETURN(add_if_grouping(
                p, q, table, (struct drop_item){DROP_RULE, t->oid, t->rules[k].oid}, cause));
        }
    }
    for (size_t i = 0; i < users.named_count; i++)
        TRY_RETURN(add_grouping_routine(p, users.named[i], table, cause));
    return STATUS_OK;
}

/* Rules with ON CONFLICT ON CONSTRAINT. */
static status add_arbitrated(struct drop *p, uint32_t table, uint32_t constraint, size_t cause)
{
    struct descriptors users = users_of(p, table);

    for (size_t i = 0; i < users.table_count; i++) {
        const struct table_desc *t = users.tables[i];

        for (const struct rule_desc *r = t->rules; r < t->rules + t->rule_count; r++)
            if (rule_reads(r, table, 0) && rule_has_constraint(r, constraint))
                TRY_RETURN(add_item(p, DROP_RULE, t->oid, r->oid, false, cause));
    }
    return STATUS_OK;
}

/* Defaults that name the relation: nextval('a'), 'a'::regclass. */
static status add_defaults(struct drop *p, const struct descriptors *users, uint32_t relation,
                           size_t cause)
{
    for (size_t i = 0; i < users->table_count; i++) {
        const struct table_desc *t = users->tables[i];

        for (size_t j = 0; j < t->column_count; j++) {
            const struct column_desc *c = &t->columns[j];
            bool                      reads;

            if (c->dropped || c->default_text == NULL)
                continue;
            TRY_RETURN(text_names_relation(p->d, t, c->default_text, relation, &reads));
            if (reads && c->generated_stored)
                TRY_RETURN(add_item(p, DROP_COLUMN, t->oid, (uint32_t)j + 1, false, cause));
            else if (reads || c->default_sequence_oid == relation)
                TRY_RETURN(add_item(p, DROP_DEFAULT, t->oid, (uint32_t)j + 1, false, cause));
        }
    }
    return STATUS_OK;
}

/* Checks that name the relation. */
static status add_checks(struct drop *p, const struct descriptors *users, uint32_t relation,
                         size_t cause)
{
    for (size_t i = 0; i < users->table_count; i++) {
        const struct table_desc *t = users->tables[i];

        for (size_t j = 0; j < t->constraint_count; j++) {
            bool reads;

            TRY_RETURN(
                text_names_relation(p->d, t, t->constraints[j].check_text, relation, &reads));
            if (reads)
                TRY_RETURN(
                    add_item(p, DROP_CONSTRAINT, t->oid, t->constraints[j].oid, false, cause));
        }
    }
    return STATUS_OK;
}

/* ---- users of types and other named objects ---- */

/* The part of a relation that must be dropped. A view's only separate parts are its defaults. */
static struct drop_item user_in_table(const struct table_desc *t, const struct use *u)
{
    static const enum drop_kind kinds[] = {
        [USE_WHOLE] = DROP_RELATION,  [USE_COLUMN] = DROP_COLUMN,
        [USE_DEFAULT] = DROP_DEFAULT, [USE_CONSTRAINT] = DROP_CONSTRAINT,
        [USE_INDEX] = DROP_INDEX,     [USE_POLICY] = DROP_POLICY,
        [USE_RULE] = DROP_RULE,       [USE_TRIGGER] = DROP_TRIGGER};

    if (u->part == USE_COLUMN && t->view_text != NULL)
        return (struct drop_item){DROP_RELATION, t->oid, 0};
    for (size_t i = 0; u->part == USE_INDEX && i < t->constraint_count; i++)
        if (t->constraints[i].index_oid == u->sub && t->constraints[i].kind != CONSTRAINT_FOREIGN)
            return (struct drop_item){DROP_CONSTRAINT, t->oid, t->constraints[i].oid};
    return (struct drop_item){kinds[u->part], t->oid, u->sub};
}

/* The users of a named object or a row type. If `field` is not 0, only those that select this
 * field. */
static status add_users(struct drop *p, const struct descriptors *users, uint32_t used,
                        int16_t field, size_t cause)
{
    for (size_t i = 0; i < users->table_count + users->named_count; i++) {
        struct uses uses = i < users->table_count
                               ? table_uses(p->d->v, p->d->a, users->tables[i])
                               : named_uses(p->d->v, p->d->a, users->named[i - users->table_count]);

        for (size_t k = 0; k < uses.count; k++) {
            const struct use *u = &uses.items[k];
            struct drop_item  item;

            if (u->used != used || (field != 0 && u->field != field))
                continue;
            item = i < users->table_count
                       ? user_in_table(users->tables[i], u)
                       : (struct drop_item){u->part == USE_WHOLE ? DROP_NAMED : DROP_DOMAIN_CHECK,
                                            users->named[i - users->table_count]->oid, u->sub};
            TRY_RETURN(visit(p, &item, false, cause));
        }
    }
    return STATUS_OK;
}

/* Indexes whose expressions or predicate name the relation. */
static status add_indexes(struct drop *p, const struct descriptors *users, uint32_t relation,
                          size_t cause)
{
    for (size_t i = 0; i < users->table_count; i++) {
        const struct table_desc *t = users->tables[i];

        for (const struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++) {
            struct drop_item item =
                user_in_table(t, &(struct use){.part = USE_INDEX, .sub = x->oid});
            bool reads;

            TRY_RETURN(text_names_relation(p->d, t, x->predicate_text, relation, &reads));
            for (size_t k = 0; !reads && k < x->part_count; k++)
                TRY_RETURN(
                    text_names_relation(p->d, t, x->parts[k].expression_text, relation, &reads));
            if (reads)
                TRY_RETURN(visit(p, &item, false, cause));
        }
    }
    return STATUS_OK;
}

/* Named objects that depend on it. `column` 0 means that the whole object is dropped. */
static status add_needing(struct drop *p, const struct descriptors *users, uint32_t oid,
                          int16_t column, size_t cause)
{
    for (size_t i = 0; i < users->named_count; i++) {
        for (size_t k = 0; k < users->named[i]->need_count; k++) {
            const struct named_need *need = &users->named[i]->needs[k];

            if (need->oid == oid && (column == 0 || need->column == column))
                TRY_RETURN(add_item(p, DROP_NAMED, users->named[i]->oid, 0, need->is_part, cause));
        }
    }
    return STATUS_OK;
}

/* Domains whose default or checks name the relation: nextval('a'). */
static status add_domains(struct drop *p, const struct descriptors *users, uint32_t relation,
                          size_t cause)
{
    for (size_t i = 0; i < users->named_count; i++) {
        const struct named_desc *n = users->named[i];
        bool                     reads;

        TRY_RETURN(text_names_relation(p->d, NULL, n->type.default_text, relation, &reads));
        if (reads)
            TRY_RETURN(add_item(p, DROP_NAMED, n->oid, 0, false, cause));
        for (size_t k = 0; k < n->type.check_count; k++) {
            TRY_RETURN(text_names_relation(p->d, domain_as_table(p->d->a, n),
                                           n->type.checks[k].text, relation, &reads));
            if (reads)
                TRY_RETURN(
                    add_item(p, DROP_DOMAIN_CHECK, n->oid, n->type.checks[k].oid, false, cause));
        }
    }
    return STATUS_OK;
}

/* Routines that name the relation in the default of a parameter. */
static status add_routines(struct drop *p, const struct descriptors *users, uint32_t relation,
                           size_t cause)
{
    for (size_t i = 0; i < users->named_count; i++) {
        const struct named_desc *n = users->named[i];
        bool                     reads = false;

        for (size_t k = 0; n->kind == OBJECT_ROUTINE && !reads && k < n->routine->arg_count; k++)
            TRY_RETURN(text_names_relation(p->d, NULL, n->routine->args[k].default_text, relation,
                                           &reads));
        if (reads)
            TRY_RETURN(add_item(p, DROP_NAMED, n->oid, 0, false, cause));
    }
    return STATUS_OK;
}

/* ---- dependents of each kind of item ---- */

static status refuse_identity_sequence(struct drop *p, const struct table_desc *sequence)
{
    const struct sequence_desc *q = &sequence->sequence;
    const struct table_desc    *owner = drop_find_table(p, q->owner_table_oid);
    const char                 *column;

    if (!catalog_is_identity_sequence(p->d->v, sequence))
        return STATUS_OK;
    column = owner->columns[q->owner_column - 1].name;
    return status_hint(
        status_new(ST_DEPENDENT_OBJECTS,
                   "cannot drop sequence %s because column %s of table %s requires it",
                   ddl_relation_name(p->d, sequence), column, ddl_relation_name(p->d, owner)),
        "You can drop column %s of table %s instead.", column, ddl_relation_name(p->d, owner));
}

/* The objects that contain the name of a relation or an index as a constant. */
static status add_naming(struct drop *p, uint32_t oid, size_t at)
{
    struct descriptors users = users_of(p, oid);

    TRY_RETURN(add_defaults(p, &users, oid, at));
    TRY_RETURN(add_checks(p, &users, oid, at));
    TRY_RETURN(add_indexes(p, &users, oid, at));
    TRY_RETURN(add_routines(p, &users, oid, at));
    return add_domains(p, &users, oid, at);
}

static status add_index_users(struct drop *p, uint32_t index, size_t at)
{
    struct descriptors users = users_of(p, index);

    TRY_RETURN(add_readers(p, &users, index, 0, at));
    TRY_RETURN(add_needing(p, &users, index, 0, at));
    return add_naming(p, index, at);
}

static status add_sequences(struct drop *p, uint32_t table, int16_t column, size_t at)
{
    struct descriptors owned = catalog_owned_sequences(p->d->v, p->d->a, table, column);

    for (size_t i = 0; i < owned.table_count; i++)
        TRY_RETURN(add_item(p, DROP_RELATION, owned.tables[i]->oid, 0, true, at));
    return STATUS_OK;
}

/* Partitions are dropped silently. A foreign key that references their parent depends on each of
 * them. */
static status add_relatives(struct drop *p, const struct table_desc *t, size_t at)
{
    for (size_t i = 0; i < t->hierarchy.child_count; i++)
        TRY_RETURN(
            add_item(p, DROP_RELATION, t->hierarchy.children[i], 0, table_is_partitioned(t), at));
    while (t->hierarchy.is_partition && (t = drop_find_table(p, t->hierarchy.parents[0])) != NULL)
        TRY_RETURN(add_references(p, t, 0, at));
    return STATUS_OK;
}

/* The copies that partitions have of an index, a foreign key or a trigger. */
static status add_copies(struct drop *p, const struct table_desc *t, enum drop_kind kind,
                         uint32_t oid, size_t at)
{
    for (size_t i = 0; table_is_partitioned(t) && i < t->hierarchy.child_count; i++) {
        const struct table_desc *child = drop_find_table(p, t->hierarchy.children[i]);

        if (child == NULL)
            continue;
        const struct index_desc      *x = partition_index_copy(child, oid);
        const struct constraint_desc *k = partition_constraint_copy(child, oid);
        const struct trigger_desc    *g = partition_trigger_copy(child, oid);
        struct drop_item item = {kind, child->oid, k != NULL ? k->oid : g != NULL ? g->oid : 0};

        if (x != NULL)
            item = user_in_table(child, &(struct use){.part = USE_INDEX, .sub = x->oid});
        if (item.sub != 0)
            TRY_RETURN(visit(p, &item, true, at));
    }
    return STATUS_OK;
}

static status relation_dependents(struct drop *p, const struct table_desc *t, size_t at)
{
    struct descriptors users = users_of(p, t->oid);

    TRY_RETURN(add_readers(p, &users, t->oid, 0, at));
    TRY_RETURN(add_references(p, t, 0, at));
    TRY_RETURN(add_naming(p, t->oid, at));
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].oid != 0)
            TRY_RETURN(add_index_users(p, t->indexes[i].oid, at));
    TRY_RETURN(add_needing(p, &users, t->oid, 0, at));
    TRY_RETURN(add_users(p, &users, relation_row_type(t), 0, at));
    TRY_RETURN(add_relatives(p, t, at));
    return add_sequences(p, t->oid, 0, at);
}

static status add_generated(struct drop *p, const struct table_desc *t, int16_t column, size_t at)
{
    for (size_t i = 0; i < t->column_count; i++) {
        if (t->columns[i].dropped || !t->columns[i].generated_stored)
            continue;
        bool *used = ARENA_ARRAY(p->d->a, bool, COLUMNS_MAX);

        TRY_RETURN(text_columns(p->d, t, t->columns[i].default_text, used));
        if (used[column - 1])
            TRY_RETURN(add_item(p, DROP_COLUMN, t->oid, (uint32_t)i + 1, false, at));
    }
    return STATUS_OK;
}

static status index_uses(const struct ddl *d, const struct table_desc *t,
                         const struct index_desc *x, int16_t column, bool *uses)
{
    bool *used = ARENA_ARRAY(d->a, bool, COLUMNS_MAX);

    for (size_t i = 0; i < x->part_count; i++) {
        if (x->parts[i].column != 0)
            used[x->parts[i].column - 1] = true;
        else
            TRY_RETURN(text_columns(d, t, x->parts[i].expression_text, used));
    }
    for (size_t i = 0; i < x->include_count; i++)
        used[x->include[i] - 1] = true;
    if (x->predicate_text != NULL)
        TRY_RETURN(text_columns(d, t, x->predicate_text, used));
    *uses = used[column - 1];
    return STATUS_OK;
}

static bool constraint_uses(const struct constraint_desc *c, int16_t column)
{
    for (size_t i = 0; i < c->column_count; i++)
        if (c->columns[i] == column)
            return true;
    return false;
}

/* The constraint that owns the index; 0: none. */
static uint32_t constraint_of_index(const struct table_desc *t, uint32_t index_oid)
{
    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].index_oid == index_oid &&
            constraint_owns_index(t->constraints[i].kind))
            return t->constraints[i].oid;
    return 0;
}

static status column_dependents(struct drop *p, const struct table_desc *t, int16_t column,
                                size_t at)
{
    struct descriptors users = users_of(p, t->oid);
    bool               uses;

    TRY_RETURN(partition_key_uses(p->d, t, column, &uses));
    if (uses)
        return add_item(p, DROP_RELATION, t->oid, 0, false, at);
    TRY_RETURN(add_readers(p, &users, t->oid, column, at));
    TRY_RETURN(add_needing(p, &users, t->oid, column, at));
    TRY_RETURN(add_users(p, &users, relation_row_type(t), column, at));
    for (size_t i = 0; i < t->trigger_count; i++)
        if (trigger_uses_column(t, &t->triggers[i], column))
            TRY_RETURN(add_item(p, DROP_TRIGGER, t->oid, t->triggers[i].oid, false, at));
    for (size_t i = 0; i < t->constraint_count; i++)
        if (constraint_uses(&t->constraints[i], column))
            TRY_RETURN(add_item(p, DROP_CONSTRAINT, t->oid, t->constraints[i].oid, true, at));
    for (size_t i = 0; i < t->index_count; i++) {
        uint32_t owner = constraint_of_index(t, t->indexes[i].oid);

        if (t->indexes[i].oid == 0)
            continue;
        TRY_RETURN(index_uses(p->d, t, &t->indexes[i], column, &uses));
        if (uses)
            TRY_RETURN(add_item(p, owner != 0 ? DROP_CONSTRAINT : DROP_INDEX, t->oid,
                                owner != 0 ? owner : t->indexes[i].oid, true, at));
    }
    TRY_RETURN(add_generated(p, t, column, at));
    return add_sequences(p, t->oid, column, at);
}

static status schema_dependents(struct drop *p, uint32_t schema, size_t at)
{
    struct descriptors in = as_seen(p, catalog_contents_of(p->d->v, p->d->a, schema));

    for (size_t i = 0, k = 0; i < in.table_count || k < in.named_count;) {
        bool is_table =
            k == in.named_count || (i < in.table_count && in.tables[i]->oid < in.named[k]->oid);
        bool     silent = !is_table && in.named[k]->kind == OBJECT_PUBLISHED_SCHEMA;
        uint32_t oid = is_table ? in.tables[i++]->oid : in.named[k++]->oid;

        TRY_RETURN(add_item(p, is_table ? DROP_RELATION : DROP_NAMED, oid, 0, silent, at));
    }
    return STATUS_OK;
}

/* Any descriptor may use a member of an extension without naming the extension. */
static status users_of_named(struct drop *p, const struct named_desc *n, struct descriptors *out)
{
    if (n->kind != OBJECT_EXTENSION) {
        *out = users_of(p, n->oid);
        return STATUS_OK;
    }
    TRY_RETURN(catalog_list_tables(p->d->v, p->d->a, &out->tables, &out->table_count));
    TRY_RETURN(catalog_list_named(p->d->v, p->d->a, 0, &out->named, &out->named_count));
    *out = as_seen(p, *out);
    return STATUS_OK;
}

/* If a multirange is reached through its schema or its owner, its range is dropped with it. */
static status named_dependents(struct drop *p, const struct named_desc *n, size_t at)
{
    struct descriptors users;

    TRY_RETURN(users_of_named(p, n, &users));
    if (n->type.kind == TYPE_MULTIRANGE)
        TRY_RETURN(add_item(p, DROP_NAMED, n->type.partner, 0, false, at));
    TRY_RETURN(add_needing(p, &users, n->oid, 0, at));
    return add_users(p, &users, n->oid, 0, at);
}

static status dependents(struct drop *p, const struct drop_item *item, size_t at)
{
    const struct table_desc      *t = drop_find_table(p, item->oid);
    const struct constraint_desc *c;

    TRY_RETURN(sql_maybe_yield(p->d->c));
    TRY_RETURN(sql_check_stack(p->d->c));
    if (t == NULL && item->kind != DROP_NAMED && item->kind != DROP_SCHEMA) /* dropped meanwhile */
        return STATUS_OK;
    switch (item->kind) {
    case DROP_NAMED:
        return named_dependents(p, drop_find_named(p, item->oid), at);
    case DROP_SCHEMA:
        return schema_dependents(p, item->oid, at);
    case DROP_RELATION:
        return relation_dependents(p, t, at);
    case DROP_COLUMN:
        return column_dependents(p, t, (int16_t)item->sub, at);
    case DROP_CONSTRAINT:
        c = table_constraint_by_oid(t, item->sub);
        if (c == NULL || c->kind == CONSTRAINT_CHECK)
            return STATUS_OK;
        if (c->kind == CONSTRAINT_FOREIGN)
            return add_copies(p, t, DROP_CONSTRAINT, c->oid, at);
        TRY_RETURN(add_copies(p, t, DROP_INDEX, c->index_oid, at));
        if (c->kind == CONSTRAINT_PRIMARY)
            TRY_RETURN(add_grouping(p, t->oid, at));
        TRY_RETURN(add_arbitrated(p, t->oid, c->oid, at));
        TRY_RETURN(add_index_users(p, c->index_oid, at));
        return add_references(p, t, c->index_oid, at);
    case DROP_TRIGGER:
        return add_copies(p, t, DROP_TRIGGER, item->sub, at);
    case DROP_INDEX:
        TRY_RETURN(add_copies(p, t, DROP_INDEX, item->sub, at));
        TRY_RETURN(add_index_users(p, item->sub, at));
        return add_references(p, t, item->sub, at);
    default:
        return STATUS_OK;
    }
}

bool drop_goes_with_whole(const struct drop *p, const struct drop_item *item)
{
    return item->sub != 0 && (find_entry(p, (struct drop_item){DROP_RELATION, item->oid, 0}) ||
                              find_entry(p, (struct drop_item){DROP_NAMED, item->oid, 0}));
}

static status visit(struct drop *p, const struct drop_item *item, bool silent, size_t cause)
{
    struct entry *listed = find_entry(p, *item);

    if (listed != NULL)
        listed->silent |= silent;
    if (listed != NULL || drop_goes_with_whole(p, item) ||
        (item->kind == DROP_DEFAULT &&
         find_entry(p, (struct drop_item){DROP_COLUMN, item->oid, item->sub}) != NULL))
        return STATUS_OK;
    if (item->kind != DROP_SCHEMA && drop_find_table(p, item->oid) == NULL &&
        drop_find_named(p, item->oid) == NULL)
        return STATUS_OK;
    return dependents(
        p, item, add_entry(p, (struct entry){.item = *item, .silent = silent, .cause = cause}));
}

/* ---- the search ---- */

const char *drop_index_name(const struct table_desc *t, uint32_t oid)
{
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].oid == oid)
            return t->indexes[i].name;
    return "?";
}

static status refuse_by_kind(struct drop *p, const struct drop_item *item)
{
    const struct table_desc *t = drop_find_table(p, item->oid);

    if (item->kind == DROP_RELATION && t != NULL && t->kind == RELATION_SEQUENCE)
        return refuse_identity_sequence(p, t);
    if (item->kind == DROP_INDEX && t != NULL && constraint_of_index(t, item->sub) != 0) {
        const char *name = drop_index_name(t, item->sub), *table = ddl_relation_name(p->d, t);

        return status_hint(
            status_new(ST_DEPENDENT_OBJECTS,
                       "cannot drop index %s because constraint %s on table %s requires it", name,
                       name, table),
            "You can drop constraint %s on table %s instead.", name, table);
    }
    return STATUS_OK;
}

/* The search binds stored SQL of any owner. */
static status find_dependents(struct drop *p)
{
    struct actor user = ddl_act_as(p->d, OID_ROLE_BOOTSTRAP);
    status       st = STATUS_OK;

    for (size_t i = 0; i < p->wanted_count && st_ok(st); i++) {
        struct drop_item item = p->entries[i].item;

        st = dependents(p, &item, i);
    }
    ddl_act_again(p->d, user);
    return st;
}

status drop_search(struct drop *p, const struct drop_item *items, size_t count)
{
    p->count = 0;
    hmap_reset(&p->positions);
    umap_reset(&p->seen);
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(refuse_by_kind(p, &items[i]));
        /* List these first, so that an item that also depends on another is not reported as
         * cascaded. */
        if (find_entry(p, items[i]) == NULL)
            add_entry(p, (struct entry){.item = items[i], .wanted = true, .cause = p->count});
    }
    p->wanted_count = p->count;
    return find_dependents(p);
}
