/* Prints references to columns and whole rows. */
#include "sql/bind/deparse/deparse.h"
#include "sql/bind/system_column.h"
#include "sql/catalog/named/types.h"

static const struct deparse_level *level_up(const struct deparse *d, int levels)
{
    const struct deparse_level *l = d->level;

    while (levels-- > 0 && l != NULL)
        l = l->parent;
    return l;
}

/* How many query levels out the inputs of a merged column or of a join's row are. */
static int levels_of(const struct expr *e)
{
    while (e->kind != EXPR_COLUMN)
        e = e->kind == EXPR_COALESCE || e->kind == EXPR_ROW ? e->list.args[0]
            : e->kind == EXPR_CASE                          ? e->case_when.conditions[0]
            : e->kind == EXPR_CAST                          ? e->cast.arg
                                                            : e->call.args[0];
    return e->column.levels_up;
}

struct printed_column {
    const struct printed_table *table; /* NULL: in a standalone expression */
    const struct table_ref     *ref;
    const char                 *name; /* NULL: the whole row */
};

/* A dump must print tableoid, because the restored table has a different OID. */
static bool find_tableoid(const struct deparse *d, const struct expr *e, struct printed_column *out)
{
    if (d->planned || e->constant.oid_of == 0)
        return false;
    const struct deparse_level *l = level_up(d, e->constant.levels_up);

    out->name = "tableoid";
    out->table = l != NULL ? &l->tables[e->constant.oid_of - 1] : NULL;
    out->ref = l != NULL ? l->q->tables[e->constant.oid_of - 1] : NULL;
    return true;
}

/* Whether `e` prints as a column. That is a join's column if it was written as one. */
static bool find_column(const struct deparse *d, const struct expr *e, struct printed_column *out)
{
    bool                        joined = e->join_table != 0 && !d->planned && d->level != NULL;
    const struct deparse_level *l;
    int                         table, column;

    *out = (struct printed_column){0};
    if (e->kind == EXPR_CONST)
        return find_tableoid(d, e, out);
    if (!joined && system_column_name(e) != NULL && e->call.args[0]->kind == EXPR_COLUMN) {
        (void)find_column(d, e->call.args[0], out);
        out->name = system_column_name(e);
        return true;
    }
    if (!joined && e->kind != EXPR_COLUMN)
        return false;
    l = level_up(d, levels_of(e));
    table = joined ? e->join_table - 1 : e->column.table;
    column = joined ? e->join_column : e->column.column;
    out->name = column == TABLE_OID_COLUMN ? "tableoid" : NULL;
    if (l == NULL) {
        out->name = d->table != NULL && column > 0 ? d->table->columns[column - 1].name : out->name;
        return true;
    }
    out->table = &l->tables[table];
    out->ref = l->q->tables[table];
    out->name = column > 0 ? out->table->columns[column - 1] : out->name;
    return true;
}

const char *deparse_column_name(const struct deparse *d, const struct expr *e)
{
    struct printed_column c;

    return find_column(d, e, &c) ? c.name : NULL;
}

static void put_column(struct deparse *d, const struct printed_column *c)
{
    bool        is_bare = d->level == d->bare && c->name != NULL;
    const char *table = is_bare            ? NULL
                        : c->table != NULL ? c->table->alias
                        : c->name != NULL  ? NULL
                        : d->table != NULL ? d->table->name
                                           : NULL;

    if (c->ref != NULL && c->ref->is_using_alias)
        table = c->ref->alias;
    if (table != NULL) {
        deparse_put_name(d, table);
        buf_append_cstr(d->out, ".");
    }
    if (table_is_domain(d->table))
        buf_append_cstr(d->out, "VALUE");
    else if (c->name != NULL)
        deparse_put_name(d, c->name);
    else
        buf_append_cstr(d->out, "*");
}

bool deparse_is_column(const struct deparse *d, const struct expr *e)
{
    return find_column(d, e, &(struct printed_column){0});
}

void deparse_put_column(struct deparse *d, const struct expr *e)
{
    struct printed_column c;

    if (find_column(d, e, &c))
        put_column(d, &c);
}

void deparse_put_entry(struct deparse *d, const struct expr *e, bool implicit)
{
    struct printed_column c;

    if (!find_column(d, e, &c) || c.name != NULL || c.ref == NULL) {
        deparse_put_shown(d, e, implicit);
        return;
    }
    put_column(d, &c);
    buf_append_cstr(d->out, "::");
    deparse_put_type(d, d->qualify ? OID_RECORD : e->type, -1);
}
