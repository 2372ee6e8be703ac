/* SQL functions that report properties of indexes and access methods. They return the values of
 * PostgreSQL's access method of the same name. */
#include <strings.h>

#include "sql/access/access.h"
#include "sql/catalog/builtin/index_class.h"
#include "sql/system/rows.h"
#include "sql/func/implement.h"

bool catalog_peek_index(struct catalog_view *v, uint32_t oid, const struct table_desc **t,
                        const struct index_desc **x)
{
    uint32_t owner = v == NULL ? 0 : view_table_of_index(v, oid);
    size_t   position;

    if (owner == 0)
        return false;
    *t = view_peek(v, OBJECT_TABLE, owner)->table;
    position = table_index_position(*t, oid);
    *x = &(*t)->indexes[position];
    return position < (*t)->index_count;
}

/* ---- the operator classes of extensions ---- */

status extension_class_rows(struct rows *r)
{
    const struct index_class *k;

    for (size_t i = 0; (k = index_class_at(i)) != NULL; i++) {
        if (k->oid < OID_FIRST_EXTENSION || index_class_schema(r->v, k) == 0)
            continue;
        row_begin(r);
        row_int(r, COLUMN_AT(pg_opclass, oid), k->oid);
        row_int(r, COLUMN_AT(pg_opclass, opcmethod), k->method_oid);
        row_text(r, COLUMN_AT(pg_opclass, opcname), k->name);
        row_int(r, COLUMN_AT(pg_opclass, opcnamespace), index_class_schema(r->v, k));
        row_int(r, COLUMN_AT(pg_opclass, opcowner), OID_ROLE_BOOTSTRAP);
        row_int(r, COLUMN_AT(pg_opclass, opcfamily), k->family);
        row_int(r, COLUMN_AT(pg_opclass, opcintype), k->type);
        row_bool(r, COLUMN_AT(pg_opclass, opcdefault), k->is_default);
        row_int(r, COLUMN_AT(pg_opclass, opckeytype), 0);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status extension_family_rows(struct rows *r)
{
    const struct index_class *k;

    for (size_t i = 0; (k = index_class_at(i)) != NULL; i++) {
        if (k->oid < OID_FIRST_EXTENSION || index_class_schema(r->v, k) == 0)
            continue;
        row_begin(r);
        row_int(r, COLUMN_AT(pg_opfamily, oid), k->family);
        row_int(r, COLUMN_AT(pg_opfamily, opfmethod), k->method_oid);
        row_text(r, COLUMN_AT(pg_opfamily, opfname), k->name);
        row_int(r, COLUMN_AT(pg_opfamily, opfnamespace), index_class_schema(r->v, k));
        row_int(r, COLUMN_AT(pg_opfamily, opfowner), OID_ROLE_BOOTSTRAP);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

/* ---- properties ---- */

struct property {
    const char *name;
    bool        value;
};

/* Returns null for an unknown property name. */
static status answer(const struct property *list, size_t count, slice name, datum *out, bool *null)
{
    *null = true;
    for (size_t i = 0; i < count; i++) {
        if (name.size == strlen(list[i].name) &&
            strncasecmp(name.data, list[i].name, name.size) == 0) {
            out->b = list[i].value;
            *null = false;
        }
    }
    return STATUS_OK;
}

FN(pg_indexam_has_property)
{
    for (enum index_method method = METHOD_BTREE; method < METHOD_COUNT; method++) {
        const struct method_def *m = index_method_def(method);
        const struct property    list[] = {{"can_order", m->can_order},
                                           {"can_unique", m->can_order},
                                           {"can_multi_col", m->can_multi_column},
                                           {"can_exclude", m->can_exclude},
                                           {"can_include", m->can_include}};

        if (m->oid == args[0].i)
            return answer(list, ARRAY_LEN(list), args[1].s, out, null);
    }
    *null = true;
    return STATUS_OK;
}

FN(pg_index_has_property)
{
    const struct table_desc *t;
    const struct index_desc *x;

    *null = !catalog_peek_index(call->context->catalog, (uint32_t)args[0].i, &t, &x);
    if (*null)
        return STATUS_OK;
    const struct property list[] = {
        {"clusterable", index_method_def(x->method)->can_cluster},
        {"index_scan", index_method_def(x->method)->can_exclude || index_is_vector(x)},
        {"bitmap_scan", !index_is_vector(x)},
        {"backward_scan", x->method == METHOD_BTREE || x->method == METHOD_HASH}};

    return answer(list, ARRAY_LEN(list), args[1].s, out, null);
}

/* Included (non-key) columns have no order. */
FN(pg_index_column_has_property)
{
    const struct table_desc *t;
    const struct index_desc *x;
    int64_t                  column = args[1].i;

    *null = !catalog_peek_index(call->context->catalog, (uint32_t)args[0].i, &t, &x) ||
            column < 1 || (size_t)column > x->part_count + x->include_count;
    if (*null)
        return STATUS_OK;
    bool                     is_key = (size_t)column <= x->part_count;
    bool                     orders = is_key && x->method == METHOD_BTREE;
    const struct index_part *part = &x->parts[is_key ? column - 1 : 0];
    const struct property    list[] = {{"asc", orders && !part->descending},
                                       {"desc", orders && part->descending},
                                       {"nulls_first", orders && part->nulls_first},
                                       {"nulls_last", orders && !part->nulls_first},
                                       {"orderable", orders},
                                       {"search_array", orders},
                                       {"search_nulls", is_key && x->method != METHOD_HASH &&
                                                            x->method != METHOD_GIN &&
                                                            !index_is_vector(x)},
                                       {"returnable", !index_is_inverted(x)},
                                       {"distance_orderable", index_is_vector(x)}};

    return answer(list, ARRAY_LEN(list), args[2].s, out, null);
}

/* ---- maintenance: no index has pending work ---- */

static status nothing_to_do(struct fn_call *call, uint32_t oid, enum index_method method,
                            datum *out)
{
    const struct table_desc *t;
    const struct index_desc *x;
    const char              *name = "";
    uint32_t                 schema;

    out->i = 0;
    if (!catalog_peek_index(call->context->catalog, oid, &t, &x)) {
        if (call->context->catalog == NULL ||
            !catalog_relation_name(call->context->catalog, oid, &schema, &name))
            return status_new(ST_UNDEFINED_TABLE, "relation with OID %u does not exist", oid);
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not an index", name);
    }
    if (x->method != method)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a %s index", x->name,
                          method == METHOD_GIN ? "GIN" : "BRIN");
    if (!access_has_role(call->context->catalog, call->context->user_oid, t->owner_oid))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of index %s", x->name);
    return STATUS_OK;
}

FN(gin_clean_pending_list)
{
    return nothing_to_do(call, (uint32_t)args[0].i, METHOD_GIN, out);
}

FN(brin_summarize)
{
    if (call->arg_count > 1 && (args[1].i < 0 || args[1].i > UINT32_MAX))
        return status_new(ST_NUMERIC_OUT_OF_RANGE, "block number out of range: %lld",
                          (long long)args[1].i);
    return nothing_to_do(call, (uint32_t)args[0].i, METHOD_BRIN, out);
}
