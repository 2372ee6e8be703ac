#include "sql/table/disclose.h"

#include "sql/access/access.h"
#include "sql/table/table_internal.h"

bool may_disclose(const struct sql_context *c, const struct table_desc *t, const int16_t *columns,
                  size_t count)
{
    if (c->catalog == NULL)
        return true;
    /* A job runs as the bootstrap role, but its error goes to the table's owner. */
    if (c->session == NULL && t->row_security && t->forces_row_security)
        return false;
    if (policies_apply(c->catalog, c->user_oid, t))
        return false;
    if (access_has_relation(c->catalog, c->user_oid, t, ACL_SELECT))
        return true;
    for (size_t i = 0; i < count; i++)
        if (columns[i] == 0 ||
            !access_has_column(c->catalog, c->user_oid, t, columns[i], ACL_SELECT))
            return false;
    return true;
}

bool may_disclose_key(const struct sql_context *c, const struct table_layout *l,
                      const struct index_layout *ix)
{
    int16_t columns[INDEX_KEY_PARTS_MAX] = {0};

    for (size_t i = 0; i < ix->part_count; i++)
        columns[i] = ix->parts[i].column;
    return may_disclose(c, l->desc, columns, ix->part_count);
}

status with_index_key(status st, struct sql_context *c, const struct table_layout *l,
                      const struct index_layout *ix, const datum *parts, const bool *nulls,
                      const char *problem)
{
    SCOPED(buf) struct buf text = {0};

    if (!may_disclose_key(c, l, ix))
        return st;
    buf_init(&text, NULL);
    table_describe_key(c, l, ix, parts, nulls, &text);
    return status_detail(st, "Key %s %s.", buf_cstr(&text), problem);
}

bool describe_stored_key(struct sql_context *c, struct arena *a, const struct table_desc *t,
                         size_t index, slice key, struct buf *out)
{
    const struct table_layout *l = NULL;
    const struct index_layout *ix;
    struct entry               e;
    status                     st = table_layout_new(c, a, t, &l);
    bool                       is_shown;

    ix = st_ok(st) ? &l->indexes[index] : NULL;
    is_shown = ix != NULL && ix->part_count > 0 && !index_is_inverted(ix->desc) &&
               may_disclose_key(c, l, ix) && st_ok(st = entry_of_key(l, ix, a, key, &e));
    st_clear(st);
    if (is_shown)
        table_describe_key(c, l, ix, e.values, e.nulls, out);
    return is_shown;
}

status with_failing_row(status st, struct sql_context *c, const struct table_layout *l,
                        const struct table_row *row, const uint8_t *given)
{
    SCOPED(buf) struct buf names = {0}, values = {0};
    size_t                 shown = 0;

    if (!may_disclose(c, l->desc, NULL, 0))
        return st;
    buf_init(&names, NULL);
    buf_init(&values, NULL);
    for (size_t i = 0; i < l->column_count; i++) {
        const struct column_desc *column = &l->desc->columns[i];
        const char               *comma = shown > 0 ? ", " : "";
        bool is_given = given != NULL && (given[i + 1] & (ACL_INSERT | ACL_UPDATE)) != 0;

        /* SET generated = DEFAULT supplies nothing: the value comes from other columns. */
        if (column->dropped || !((is_given && !column->generated_stored) ||
                                 may_disclose(c, l->desc, &column->number, 1)))
            continue;
        buf_printf(&names, "%s%s", comma, column->name);
        buf_append_cstr(&values, comma);
        table_describe_value(c, l->types[i], row->values[i], row->nulls[i], 64, &values);
        shown++;
    }
    if (may_disclose(c, l->desc, &(int16_t){0}, 1))
        return status_detail(st, "Failing row contains (%s).", buf_cstr(&values));
    if (shown == 0)
        return st;
    return status_detail(st, "Failing row contains (%s) = (%s).", buf_cstr(&names),
                         buf_cstr(&values));
}
