#include "sql/bind/partition_bound.h"

#include "sql/bind/fixed_context.h"
#include "sql/catalog/named/collation.h"
#include "sql/func/text/icu_record.h"
#include "sql/types/text/keywords.h"

/* State for printing the condition of one bound. */
struct condition {
    struct sql_context      *c;
    struct arena            *a;
    const struct table_desc *parent;
    struct partition_order   order;
    const char              *keys[INDEX_KEY_PARTS_MAX];
    struct buf              *out;
};

static const char *key_text(struct arena *a, const struct table_desc *parent, size_t part)
{
    const struct index_part *p = &parent->hierarchy.partitioning.parts[part];
    SCOPED(buf) struct buf   text = {0};

    if (p->column == 0)
        return arena_printf(a, "(%s)", p->expression_text);
    reg_quote_identifier(slice_cstr(parent->columns[p->column - 1].name), &text);
    return arena_strdup(a, buf_cstr(&text));
}

status partition_key_expression(struct sql_context *c, struct arena *a,
                                const struct table_desc *parent, size_t part,
                                const struct table_desc *over, struct expr **out)
{
    const struct index_desc *x = parent->indexes;

    TRY_RETURN(bind_derived_text(c, a, key_text(a, parent, part), x->context, over, 0, -1, out));
    if (versions_have_failed(x->versions)) /* rows may be in other partitions, so prune none */
        expr_uncast(*out, KEEPS_VALUE)->matches_no_query = true;
    return STATUS_OK;
}

static status put_constant(const struct condition *k, size_t part, datum value)
{
    struct expr *e = expr_const(k->a, k->order.parts[part].type->oid, value, -1);

    return deparse_expr(k->c, k->a, e, k->parent, DEPARSE_STORED, k->out);
}

/* Print the key part as an operand, with the key's collation if that differs from its own. */
static void put_key(const struct condition *k, size_t part)
{
    const struct index_part *p = &k->order.of->parts[part];

    buf_append_cstr(k->out, k->keys[part]);
    if (p->collation == 0 ||
        (k->order.parts[part].locale == NULL &&
         collation_default_locale(k->c->catalog, k->a) == NULL &&
         (p->column == 0 || !collation_may_be_icu(k->parent->columns[p->column - 1].collation))))
        return;
    buf_append_cstr(k->out, " COLLATE ");
    collation_put_name(k->c->catalog, k->a, p->collation, true, k->out);
}

static status put_comparison(const struct condition *k, size_t part, const char *op, datum value)
{
    put_key(k, part);
    buf_printf(k->out, " %s ", op);
    return put_constant(k, part, value);
}

static void put_not_null(const struct condition *k)
{
    /* IS NOT NULL would look into the fields of a row. */
    for (size_t i = 0; i < k->order.count; i++)
        buf_printf(k->out, "%s%s %s", i > 0 ? " AND " : "", k->keys[i],
                   type_is_record(k->order.parts[i].type->oid) ? "IS DISTINCT FROM NULL"
                                                               : "IS NOT NULL");
}

/* ---- lists ---- */

static status put_members(const struct condition *k, const struct bound_value *values, size_t count,
                          size_t not_null_count)
{
    bool is_array = not_null_count > 1 && k->order.parts[0].type->element_oid == 0;

    buf_append_cstr(k->out, "(");
    if (is_array) {
        put_key(k, 0);
        buf_append_cstr(k->out, " = ANY (ARRAY[");
    }
    for (size_t i = 0, done = 0; i < count; i++) {
        if (values[i].kind == BOUND_NULL)
            continue;
        if (done++ > 0)
            buf_append_cstr(k->out, is_array ? ", " : " OR ");
        TRY_RETURN(is_array ? put_constant(k, 0, values[i].value)
                            : put_comparison(k, 0, "=", values[i].value));
    }
    buf_append_cstr(k->out, is_array ? "]))" : ")");
    return STATUS_OK;
}

static status put_list(const struct condition *k, const struct bound_value *values, size_t count)
{
    size_t not_null_count = 0;

    for (size_t i = 0; i < count; i++)
        not_null_count += values[i].kind != BOUND_NULL;
    if (not_null_count == count) {
        put_not_null(k);
        buf_append_cstr(k->out, " AND ");
        return put_members(k, values, count, count);
    }
    buf_printf(k->out, "(%s %s", k->keys[0],
               type_is_record(k->order.parts[0].type->oid) ? "IS NOT DISTINCT FROM NULL"
                                                           : "IS NULL");
    if (not_null_count > 0) {
        buf_append_cstr(k->out, " OR ");
        TRY_RETURN(put_members(k, values, count, not_null_count));
    }
    buf_append_cstr(k->out, ")");
    return STATUS_OK;
}

/* ---- ranges ---- */

/* (a, b) >= (1, 2) as a > 1 OR (a = 1 AND b >= 2), from part `first` on. */
static status put_end(const struct condition *k, const struct bound_value *end, size_t first,
                      bool is_lower)
{
    buf_append_cstr(k->out, "(");
    for (size_t last = first; last < k->order.count && end[last].kind == BOUND_VALUE; last++) {
        bool is_final = last + 1 == k->order.count;
        bool includes = is_lower ? is_final || end[last + 1].kind == BOUND_MIN
                                 : !is_final && end[last + 1].kind == BOUND_MAX;

        buf_append_cstr(k->out, last > first ? " OR " : "");
        for (size_t i = first; i < last; i++) {
            TRY_RETURN(put_comparison(k, i, "=", end[i].value));
            buf_append_cstr(k->out, " AND ");
        }
        TRY_RETURN(put_comparison(k, last,
                                  is_lower   ? (includes ? ">=" : ">")
                                  : includes ? "<="
                                             : "<",
                                  end[last].value));
    }
    buf_append_cstr(k->out, ")");
    return STATUS_OK;
}

/* `joint` goes before the first term. */
static status put_range(const struct condition *k, const struct bound_value *lower,
                        const char *joint)
{
    const struct bound_value *upper = lower + k->order.count;
    size_t                    first = 0;

    for (; first + 1 < k->order.count && lower[first].kind == BOUND_VALUE; first++) {
        int order;

        TRY_RETURN(bound_compare(&k->order, lower, upper, first + 1, &order));
        if (order != 0)
            break;
        buf_append_cstr(k->out, joint);
        TRY_RETURN(put_comparison(k, first, "=", lower[first].value));
        joint = " AND ";
    }
    for (const struct bound_value *end = lower; end <= upper; end += k->order.count) {
        if (end[first].kind != BOUND_VALUE)
            continue;
        buf_append_cstr(k->out, joint);
        TRY_RETURN(put_end(k, end, first, end == lower));
        joint = " AND ";
    }
    if (joint[0] == '\0')
        buf_append_cstr(k->out, "true");
    return STATUS_OK;
}

/* ---- whole conditions ---- */

static status put_default(const struct condition *k)
{
    size_t              count = k->order.of->entry_count;
    struct bound_value *values =
        ARENA_ARRAY(k->a, struct bound_value, count + BOUND_ENTRY_VALUES_MAX);

    buf_append_cstr(k->out, "NOT (");
    if (k->order.of->strategy == PARTITION_LIST) {
        for (size_t i = 0; i < count; i++)
            TRY_RETURN(partition_entry(&k->order, i, &values[i]));
        TRY_RETURN(put_list(k, values, count));
        buf_append_cstr(k->out, ")");
        return STATUS_OK;
    }
    put_not_null(k);
    for (size_t i = 0; i < count; i++) {
        buf_append_cstr(k->out, i > 0 ? ") OR (" : " AND ((");
        TRY_RETURN(partition_entry(&k->order, i, values));
        TRY_RETURN(put_range(k, values, ""));
    }
    buf_append_cstr(k->out, ")))");
    return STATUS_OK;
}

static void put_hash(const struct condition *k, const struct bound_value *values)
{
    buf_printf(k->out, "pg_catalog.satisfies_hash_partition('%u'::pg_catalog.oid, %d, %d",
               k->parent->oid, (int)values[0].value.i, (int)values[1].value.i);
    for (size_t i = 0; i < k->order.of->part_count; i++)
        buf_printf(k->out, ", %s", k->keys[i]);
    buf_append_cstr(k->out, ")");
}

/* Preceded by " AND " if `out` already has a condition. */
static status put_condition(struct sql_context *c, struct arena *a, const struct table_desc *parent,
                            slice bound, struct buf *out)
{
    struct condition    k = {.c = c, .a = a, .parent = parent, .out = out};
    struct bound_value *values;
    size_t              count;

    partition_order_init(c->catalog, a, parent, &k.order);
    for (size_t i = 0; i < k.order.of->part_count; i++)
        k.keys[i] = key_text(a, parent, i);
    TRY_RETURN(bound_read(&k.order, a, bound, &values, &count));
    if (count == 0 && k.order.of->entry_count == 0)
        return STATUS_OK;
    buf_append_cstr(out, out->size > 0 ? " AND " : "");
    if (count == 0)
        return put_default(&k);
    if (k.order.of->strategy == PARTITION_LIST)
        return put_list(&k, values, count);
    if (k.order.of->strategy == PARTITION_HASH) {
        put_hash(&k, values);
        return STATUS_OK;
    }
    put_not_null(&k);
    return put_range(&k, values, " AND ");
}

static status put_conditions(struct sql_context *c, struct arena *a,
                             const struct table_desc *parent, slice bound, struct buf *out)
{
    const struct table_desc *above = partition_parent(c->catalog, parent);

    if (above != NULL)
        TRY_RETURN(put_conditions(c, a, above, parent->hierarchy.bound, out));
    return put_condition(c, a, parent, bound, out);
}

status partition_bound_condition(struct sql_context *c, struct arena *a,
                                 const struct table_desc *parent, slice bound, const char **out)
{
    SCOPED(buf) struct buf text = {0};

    TRY_RETURN(put_condition(c, a, parent, bound, &text));
    *out = text.size > 0 ? arena_strdup(a, buf_cstr(&text)) : NULL;
    return STATUS_OK;
}

status partition_constraint_text(struct sql_context *c, struct arena *a,
                                 const struct table_desc *parent, slice bound, const char **out)
{
    SCOPED(buf) struct buf text = {0};

    TRY_RETURN(put_conditions(c, a, parent, bound, &text));
    *out = text.size > 0 ? arena_strdup(a, buf_cstr(&text)) : NULL;
    return STATUS_OK;
}

status partition_constraint(struct sql_context *c, struct arena *a, const struct table_desc *t,
                            struct expr **out)
{
    const struct table_desc *parent = partition_parent(c->catalog, t);
    const char              *text = NULL;

    *out = NULL;
    if (parent != NULL)
        TRY_RETURN(partition_constraint_text(c, a, parent, t->hierarchy.bound, &text));
    return text != NULL ? bind_expression_text(c, a, text, t, OID_BOOL, -1, out) : STATUS_OK;
}

/* ---- FOR VALUES ---- */

static status print_value(struct sql_context *c, const struct type *type, datum value,
                          struct buf *out)
{
    SCOPED(buf) struct buf text = {0};

    if (type->oid == OID_BOOL) {
        buf_append_cstr(out, value.b ? "true" : "false");
        return STATUS_OK;
    }
    TRY_RETURN(type->output(c, type, value, &text));
    const char *p = buf_cstr(&text);
    bool        is_bare = p[0] >= '0' && p[0] <= '9' &&
                   (type->oid == OID_INT4 || (type->oid == OID_NUMERIC && strchr(p, '.') != NULL));

    buf_append_cstr(out, is_bare ? "" : "'");
    for (; *p != '\0'; p++)
        buf_append(out, *p == '\'' ? "''" : p, *p == '\'' ? 2 : 1);
    buf_append_cstr(out, is_bare ? "" : "'");
    return STATUS_OK;
}

status partition_values_print(struct sql_context *c, const struct partition_order *o,
                              const struct bound_value *values, size_t count, struct buf *out)
{
    static const char *const words[] = {[BOUND_MIN] = "MINVALUE",
                                        [BOUND_VALUE] = "",
                                        [BOUND_MAX] = "MAXVALUE",
                                        [BOUND_NULL] = "NULL"};

    for (size_t i = 0; i < count; i++) {
        buf_printf(out, "%s%s", i > 0 ? ", " : "(", words[values[i].kind]);
        if (values[i].kind == BOUND_VALUE)
            TRY_RETURN(print_value(c, o->parts[i % o->count].type, values[i].value, out));
    }
    buf_append_cstr(out, ")");
    return STATUS_OK;
}

status partition_bound_print(struct sql_context *c, struct arena *a,
                             const struct table_desc *parent, slice bound, struct buf *out)
{
    struct partition_order order;
    struct bound_value    *values;
    size_t                 count;

    partition_order_init(c->catalog, a, parent, &order);
    TRY_RETURN(bound_read(&order, a, bound, &values, &count));
    if (count == 0) {
        buf_append_cstr(out, "DEFAULT");
        return STATUS_OK;
    }
    if (order.of->strategy == PARTITION_HASH) {
        buf_printf(out, "FOR VALUES WITH (modulus %d, remainder %d)", (int)values[0].value.i,
                   (int)values[1].value.i);
        return STATUS_OK;
    }
    buf_append_cstr(out,
                    order.of->strategy == PARTITION_LIST ? "FOR VALUES IN " : "FOR VALUES FROM ");
    if (order.of->strategy == PARTITION_LIST)
        return partition_values_print(c, &order, values, count, out);
    TRY_RETURN(partition_values_print(c, &order, values, order.count, out));
    buf_append_cstr(out, " TO ");
    return partition_values_print(c, &order, values + order.count, order.count, out);
}
