/* Validates a decoded descriptor against the assumptions of the code that uses it: positions are in
 * bounds, and enum values are known to this version. */
#include "cluster/zones/zone_rule.h"
#include "range/shard.h"
#include "sql/catalog/placement/row_regions.h"
#include "sql/catalog/object.h"
#include "sql/types/type.h"
#include "sql/catalog/policy.h"
#include "sql/catalog/trigger.h"

static status damaged(const struct table_desc *t, const char *what)
{
    return status_new(ST_CORRUPT, "descriptor %u (\"%s\") holds %s", t->oid, t->name, what);
}

static bool is_zone(const char *text)
{
    SCOPED(arena) struct arena *a = text != NULL ? arena_new(NULL, NULL) : NULL;
    struct zone_rule            rule;
    status                      st = text != NULL ? zone_rule_parse(a, text, &rule) : STATUS_OK;
    bool                        is_valid = st_ok(st);

    st_clear(st);
    return is_valid;
}

static bool is_region(const char *name)
{
    return name == NULL || locality_is_word(slice_cstr(name));
}

static bool is_column(const struct table_desc *t, int16_t number)
{
    return number >= 1 && (size_t)number <= t->column_count;
}

static bool are_columns(const struct table_desc *t, const int16_t *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!is_column(t, numbers[i]))
            return false;
    }
    return true;
}

/* The descriptor of a user-defined type may be read after the descriptors that use it. */
static bool may_be_type(uint32_t oid)
{
    return oid >= OID_FIRST_USER || type_by_oid(oid) != NULL;
}

static status check_columns(const struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++) {
        const struct column_desc *c = &t->columns[i];

        if (c->number != (int16_t)(i + 1) || c->name == NULL)
            return damaged(t, "a column without its number or name");
        if (c->identity != IDENTITY_NONE && c->identity != IDENTITY_ALWAYS &&
            c->identity != IDENTITY_BY_DEFAULT)
            return damaged(t, "an unknown kind of identity column");
        if (!c->dropped && !may_be_type(c->type))
            return damaged(t, "a column of an unknown type");
        if (c->generated_stored && c->default_text == NULL)
            return damaged(t, "a generated column without its expression");
    }
    return STATUS_OK;
}

static bool part_is_sound(const struct table_desc *t, const struct index_desc *ix,
                          const struct index_part *p)
{
    const struct type *type;

    if ((unsigned)p->terms >= TERMS_COUNT || (p->terms != TERMS_ORDERED) != index_is_inverted(ix) ||
        (p->exclusion_operator != 0) != (ix->enforces == CONSTRAINT_EXCLUSION))
        return false;
    if (p->column == 0)
        return !ix->primary && p->expression_text != NULL && may_be_type(p->type);
    if (!is_column(t, p->column))
        return false;
    if (t->columns[p->column - 1].type >= OID_FIRST_USER)
        return true;
    type = type_by_oid(t->columns[p->column - 1].type);
    return type != NULL &&
           (index_is_inverted(ix) || (type->key_encode != NULL && type->key_decode != NULL));
}

static status check_index(const struct table_desc *t, const struct index_desc *ix, bool holds_rows)
{
    if (ix->state != INDEX_PUBLIC && ix->state != INDEX_WRITE_ONLY && ix->state != INDEX_LOGGED)
        return damaged(t, "an index in an unknown state");
    if ((unsigned)ix->method >= METHOD_COUNT || (ix->unique && index_is_inverted(ix)) ||
        (ix->enforces != 0 && (ix->unique || holds_rows)) ||
        (index_is_vector(ix) && (ix->part_count != 1 || ix->enforces != 0 || holds_rows)))
        return damaged(t, "an index of an unknown kind");
    if (ix->shard_count == 1 || ix->shard_count > SHARDS_MAX ||
        (ix->shard_count > 0 && index_is_inverted(ix)))
        return damaged(t, "an index with an invalid number of shards");
    if (!is_zone(ix->zone))
        return damaged(t, "an index with an invalid zone rule");
    if (ix->name == NULL && !(holds_rows && t->has_row_id))
        return damaged(t, "an index without a name");
    for (size_t i = 0; i < ix->part_count; i++) {
        if (!part_is_sound(t, ix, &ix->parts[i]))
            return damaged(t, "an index of something that is not there");
    }
    if (!are_columns(t, ix->include, ix->include_count))
        return damaged(t, "an index with a column that is not there");
    return STATUS_OK;
}

/* The first index stores the rows. Its parts are columns; if it has none, the key is a row id. */
static status check_primary(const struct table_desc *t)
{
    const struct index_desc *ix = t->indexes;

    if (t->index_count == 0 || ix->primary == t->has_row_id ||
        (ix->part_count == 0) != t->has_row_id || ix->predicate_text != NULL)
        return damaged(t, "no index for its rows");
    for (size_t i = 1; i < t->index_count; i++) {
        if (t->indexes[i].primary)
            return damaged(t, "two primary keys");
    }
    return STATUS_OK;
}

static bool is_action(enum fk_action a)
{
    return a == FK_NO_ACTION || a == FK_RESTRICT || a == FK_CASCADE || a == FK_SET_NULL ||
           a == FK_SET_DEFAULT;
}

static status check_constraint(const struct table_desc *t, const struct constraint_desc *c)
{
    /* An exclusion constraint has 0 for each of its expressions. */
    for (size_t i = 0; i < c->column_count; i++)
        if (!is_column(t, c->columns[i]) && (c->columns[i] != 0 || c->kind != CONSTRAINT_EXCLUSION))
            return damaged(t, "a constraint on something that is not there");
    if (c->name == NULL || !are_columns(t, c->on_delete_set, c->on_delete_set_count))
        return damaged(t, "a constraint on something that is not there");
    if (constraint_owns_index(c->kind) && table_index_position(t, c->index_oid) == t->index_count &&
        (c->kind == CONSTRAINT_EXCLUSION || c->deferrable))
        return damaged(t, "a constraint without its index");
    switch (c->kind) {
    case CONSTRAINT_PRIMARY:
    case CONSTRAINT_UNIQUE:
    case CONSTRAINT_EXCLUSION:
        return STATUS_OK;
    case CONSTRAINT_CHECK:
        return c->check_text != NULL ? STATUS_OK : damaged(t, "a check without its expression");
    case CONSTRAINT_FOREIGN:
        if (is_action(c->on_delete) && is_action(c->on_update))
            return STATUS_OK;
        break;
    }
    return damaged(t, "a constraint of an unknown kind");
}

/* A sorted, comma-separated list of names. */
static bool are_regions(const char *text)
{
    slice last = SLICE_EMPTY;

    for (const char *p = text; p != NULL && *p != '\0'; p += last.size + (p[last.size] == ',')) {
        slice name = slice_make(p, strcspn(p, ","));

        if (!locality_is_word(name) || slice_cmp(last, name) >= 0)
            return false;
        last = name;
    }
    return true;
}

static bool region_column_is_sound(const struct table_desc *t)
{
    if (t->locality != LOCALITY_BY_ROW)
        return t->region_column == 0 && t->regions == NULL;
    return is_column(t, t->region_column) && t->regions != NULL && are_regions(t->regions) &&
           column_can_be_region(&t->columns[t->region_column - 1]);
}

static bool is_sound_trigger(const struct table_desc *t, const struct trigger_desc *g)
{
    bool has_transitions = g->old_table != NULL || g->new_table != NULL;

    for (size_t i = 0; i < g->column_count; i++)
        if (g->columns[i] < 1 || (size_t)g->columns[i] > t->column_count)
            return false;
    return g->name != NULL && g->function_oid != 0 &&
           (!has_transitions ||
            (g->constraint_oid == 0 && !g->deferrable &&
             (g->type & (TRIGGER_BEFORE | TRIGGER_INSTEAD | TRIGGER_TRUNCATE)) == 0));
}

static bool partitioning_is_sound(const struct table_desc *t, const struct partitioning *p)
{
    if (p->strategy == PARTITION_NONE)
        return p->part_count == 0 && p->entry_count == 0 && p->default_oid == 0;
    if ((p->strategy != PARTITION_HASH && p->strategy != PARTITION_RANGE &&
         (p->strategy != PARTITION_LIST || p->part_count != 1)) ||
        p->part_count == 0 || p->part_count > INDEX_KEY_PARTS_MAX)
        return false;
    for (const struct index_part *part = p->parts; part < p->parts + p->part_count; part++)
        if (!may_be_type(part->type) ||
            (part->column != 0 ? !is_column(t, part->column) : part->expression_text == NULL))
            return false;
    for (size_t i = 0; i < p->entry_count; i++)
        if (p->entry_ends[i] > p->entries.size ||
            (i > 0 && p->entry_ends[i] < p->entry_ends[i - 1]))
            return false;
    return true;
}

static bool hierarchy_is_sound(const struct table_desc *t)
{
    return (t->kind == RELATION_TABLE || !table_is_in_hierarchy(t)) &&
           (!t->hierarchy.is_partition || t->hierarchy.parent_count == 1) &&
           partitioning_is_sound(t, &t->hierarchy.partitioning);
}

status table_desc_check(const struct table_desc *t)
{
    if (t->name == NULL)
        return status_new(ST_CORRUPT, "descriptor %u has no name", t->oid);
    if (t->kind != RELATION_COMPOSITE && t->kind != RELATION_TABLE &&
        t->kind != RELATION_SEQUENCE && t->kind != RELATION_VIEW)
        return damaged(t, "an unknown kind of relation");
    if (t->kind == RELATION_VIEW && t->view_text == NULL)
        return damaged(t, "a view without its query");
    if ((unsigned)t->locality >= LOCALITY_COUNT || !is_region(t->home_region) ||
        !is_zone(t->zone) || !region_column_is_sound(t))
        return damaged(t, "an invalid locality or zone rule");
    if (!hierarchy_is_sound(t))
        return damaged(t, "an invalid partition key or parent");
    TRY_RETURN(check_columns(t));
    if (t->kind == RELATION_TABLE)
        TRY_RETURN(check_primary(t));
    for (size_t i = 0; i < t->index_count; i++)
        TRY_RETURN(check_index(t, &t->indexes[i], i == 0));
    for (size_t i = 0; i < t->constraint_count; i++)
        TRY_RETURN(check_constraint(t, &t->constraints[i]));
    for (size_t i = 0; i < t->policy_count; i++) {
        const struct policy_desc *p = &t->policies[i];

        if (p->name == NULL || p->role_count == 0 || policy_command_name(p->command) == NULL)
            return damaged(t, "a policy without its name, its roles or its command");
    }
    for (const struct rule_desc *r = t->rules; r != NULL && r < t->rules + t->rule_count; r++)
        if (r->name == NULL || r->definition.text == NULL || rule_event_name(r->event) == NULL)
            return damaged(t, "a rule without its name, its text or its event");
    for (size_t i = 0; i < t->trigger_count; i++)
        if (!is_sound_trigger(t, &t->triggers[i]))
            return damaged(t, "a trigger that does not fit its relation");
    return STATUS_OK;
}

status database_desc_check(const struct database_desc *d)
{
    bool is_valid = (d->primary_region == NULL) == (d->regions == NULL) &&
                    is_region(d->primary_region) && is_zone(d->zone) && are_regions(d->regions);

    return is_valid ? STATUS_OK
                    : status_new(ST_CORRUPT, "descriptor %u holds invalid regions or zone rules",
                                 d->oid);
}
