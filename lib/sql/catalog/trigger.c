#include "sql/catalog/trigger.h"

#include <string.h>

const struct trigger_desc *trigger_by_name(const struct table_desc *t, const char *name)
{
    for (size_t i = 0; i < t->trigger_count; i++)
        if (strcmp(t->triggers[i].name, name) == 0)
            return &t->triggers[i];
    return NULL;
}

const struct trigger_desc *trigger_by_oid(const struct table_desc *t, uint32_t oid)
{
    for (size_t i = 0; oid != 0 && i < t->trigger_count; i++)
        if (t->triggers[i].oid == oid || t->triggers[i].constraint_oid == oid)
            return &t->triggers[i];
    return NULL;
}

bool trigger_uses_column(const struct table_desc *t, const struct trigger_desc *g, int16_t column)
{
    for (size_t i = 0; i < g->column_count; i++)
        if (g->columns[i] == column)
            return true;
    for (size_t i = 0; i < g->condition.depends_count; i++)
        if (g->condition.depends[i].table_oid == t->oid && g->condition.depends[i].column == column)
            return true;
    return false;
}

bool triggers_exist(const struct table_desc *t, unsigned type)
{
    for (size_t i = 0; i < t->trigger_count; i++)
        if (trigger_is_for(&t->triggers[i], type))
            return true;
    return false;
}

bool trigger_is_enabled(const struct sql_context *c, const struct trigger_desc *g)
{
    bool is_replica = c->settings.skips_foreign_keys;

    return g->firing == RULE_ALWAYS || g->firing == (is_replica ? RULE_AT_REPLICA : RULE_AT_ORIGIN);
}

const char *trigger_timing_name(unsigned type)
{
    return type & TRIGGER_BEFORE ? "BEFORE" : type & TRIGGER_INSTEAD ? "INSTEAD OF" : "AFTER";
}

const char *trigger_level_name(unsigned type)
{
    return type & TRIGGER_ROW ? "ROW" : "STATEMENT";
}

const char *trigger_event_name(unsigned event)
{
    switch (event) {
    case TRIGGER_INSERT:
        return "INSERT";
    case TRIGGER_DELETE:
        return "DELETE";
    case TRIGGER_UPDATE:
        return "UPDATE";
    default:
        return "TRUNCATE";
    }
}
