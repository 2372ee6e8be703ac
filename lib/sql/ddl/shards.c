#include "sql/ddl/shards.h"

#include <stdlib.h>

#include "cluster/setting_read.h"
#include "cluster/settings.h"
#include "sql/catalog/cache/recovery.h"
#include "sql/ddl/alter/alter.h"

#define NAME "shards"

/* The value in "name=value,...", which options.c has checked; 0: there is none. */
static uint32_t written_count(const char *text)
{
    const char *at = text != NULL ? strstr(text, NAME "=") : NULL;

    return at != NULL ? (uint32_t)strtod(at + strlen(NAME "="), NULL) : 0;
}

/* The position of the parameter in the list; `count` if it is not there. */
static size_t find_parameter(PgQuery__Node *const *options, size_t count)
{
    size_t at = 0;

    while (at < count && (given(options[at]->def_elem->defnamespace) ||
                          !ddl_equal(options[at]->def_elem->defname, NAME)))
        at++;
    return at;
}

status shards_settle(struct index_desc *x)
{
    uint32_t count = written_count(x->options_text);

    x->shard_count = count > 1 ? count : 0;
    if (x->shard_count != 0 && x->enforces == CONSTRAINT_EXCLUSION)
        return ddl_unsupported("exclusion constraints with shards are not supported");
    return STATUS_OK;
}

/* The number becomes an option of the index, as if it had been written: dumps keep it. */
static status take_default(const struct ddl *d, const struct table_desc *t, struct index_desc *x)
{
    const char *count;

    const struct schema_desc *schema = catalog_peek_schema(d->v, t->schema_oid);

    /* The pages of a large object are read as one span. */
    if (t->is_temporary || (schema != NULL && schema_is_internal(schema)))
        return STATUS_OK;
    TRY_RETURN(cluster_setting_read(d->c->txn, d->a, SHARDS_SETTING, &count));
    if (strtoul(count, NULL, 10) < 2)
        return STATUS_OK;
    x->options_text = x->options_text != NULL
                          ? arena_printf(d->a, "%s," NAME "=%s", x->options_text, count)
                          : arena_printf(d->a, NAME "=%s", count);
    return shards_settle(x);
}

status shards_of_new_table(const struct ddl *d, struct table_desc *t, PgQuery__Node *const *options,
                           size_t count)
{
    struct index_desc *x = &t->indexes[0];
    size_t             at = find_parameter(options, count);
    uint32_t           own = written_count(x->options_text);

    if (at == count)
        return own == 0 ? take_default(d, t, x) : STATUS_OK;
    TRY_RETURN(options_set(d, &options[at], 1, OPTIONS_OF_TABLE, &x->options_text));
    if (own != 0 && own != written_count(x->options_text))
        return status_new(ST_INVALID_TABLE_DEFINITION,
                          "table \"%s\" and its primary key have different numbers of shards",
                          t->name);
    return shards_settle(x);
}

void shards_inherit(const struct ddl *d, const struct index_desc *row_ids, struct index_desc *key)
{
    const char *own = key->options_text;

    if (row_ids->shard_count == 0 || written_count(own) != 0)
        return;
    key->shard_count = row_ids->shard_count;
    key->options_text = own != NULL ? arena_printf(d->a, "%s,%s", own, row_ids->options_text)
                                    : row_ids->options_text;
}

bool shards_is_command(const PgQuery__AlterTableCmd *cmd)
{
    return (cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetRelOptions ||
            cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_ResetRelOptions) &&
           cmd->def->list->n_items == 1 && find_parameter(cmd->def->list->items, 1) == 0;
}

status shards_alter_table(const struct ddl *d, const struct table_desc *t,
                          const PgQuery__AlterTableCmd *cmd)
{
    const PgQuery__List *list = cmd->def->list;
    size_t               at = find_parameter(list->items, list->n_items);
    struct table_desc   *changed;
    const char         **text;

    if (at == list->n_items)
        return STATUS_OK;
    changed = table_desc_copy(d->a, t, 0);
    text = &changed->indexes[0].options_text;
    TRY_RETURN(cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetRelOptions
                   ? options_set(d, &list->items[at], 1, OPTIONS_OF_TABLE, text)
                   : options_reset(d, &list->items[at], 1, text));
    return shards_alter_index(d, changed, 0);
}

status shards_alter_index(const struct ddl *d, struct table_desc *t, size_t position)
{
    struct index_desc *x = &t->indexes[position];
    uint32_t           before = x->shard_count;

    TRY_RETURN(shards_settle(x));
    if (x->shard_count == before)
        return catalog_put_table(d->v, t);
    TRY_RETURN(ddl_refuse_in_use(d, t, "ALTER INDEX"));
    /* All index entries contain the row keys. Also, a job can only swap in a whole copy. */
    if (position == 0 || d->job != NULL) {
        TRY_RETURN(alter_new_storage(d, t));
        return catalog_put_table(d->v, t);
    }
    TRY_RETURN(table_wipe(d->c, t, position));
    TRY_RETURN(catalog_new_key_id(d->v, t, &x->key_id));
    return alter_put_constraint(d, t, &(struct constraint_added){.index_oid = x->oid});
}
