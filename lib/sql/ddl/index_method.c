/* USING, operator classes and the operators of exclusion constraints. */
#include "sql/ddl/index.h"

#include "sql/catalog/builtin/index_class.h"
#include "sql/types/text/keywords.h"

/* ---- methods ---- */

static const char *beyond_method(const struct method_def *m, const PgQuery__IndexStmt *s)
{
    if (s->unique && !m->can_order)
        return "unique indexes";
    if (s->n_index_including_params > 0 && !m->can_include)
        return "included columns";
    if (s->n_index_params > 1 && !m->can_multi_column)
        return "multicolumn indexes";
    if (s->n_exclude_op_names > 0 && !m->can_exclude)
        return "exclusion constraints";
    for (size_t i = 0; !m->can_order && i < s->n_index_params; i++) {
        const PgQuery__IndexElem *e = s->index_params[i]->index_elem;

        if (e->ordering != PG_QUERY__SORT_BY_DIR__SORTBY_DEFAULT)
            return "ASC/DESC options";
        if (e->nulls_ordering != PG_QUERY__SORT_BY_NULLS__SORTBY_NULLS_DEFAULT)
            return "NULLS FIRST/LAST options";
    }
    return NULL;
}

status index_choose_method(const struct ddl *d, const PgQuery__IndexStmt *s, struct index_desc *x)
{
    const char *name = given(s->access_method) ? s->access_method : "btree", *beyond;

    if (ddl_equal(name, "rtree")) {
        ddl_notice(d, status_new(ST_SUCCESS, "substituting access method \"gist\" for obsolete "
                                             "method \"rtree\""));
        name = "gist";
    }
    if (!index_method_find(d->v, name, &x->method))
        return status_new(ST_UNDEFINED_OBJECT, "access method \"%s\" does not exist", name);
    beyond = beyond_method(index_method_def(x->method), s);
    if (beyond != NULL)
        return ddl_unsupported("access method \"%s\" does not support %s", name, beyond);
    return STATUS_OK;
}

/* ---- classes ---- */

static status no_such_class(const char *name, enum index_method method)
{
    return status_new(ST_UNDEFINED_OBJECT,
                      "operator class \"%s\" does not exist for access method \"%s\"", name,
                      index_method_def(method)->name);
}

static status class_of(const struct ddl *d, enum index_method method, const struct index_part *p,
                       const struct index_class **out)
{
    const char *type = type_format(d->a, p->type, -1);

    *out = index_class_find(d->v, method, p->operator_class, p->type);
    if (*out == NULL && p->operator_class != NULL)
        return no_such_class(p->operator_class, method);
    if (*out == NULL)
        return status_hint(
            status_new(ST_UNDEFINED_OBJECT,
                       "data type %s has no default operator class for access method \"%s\"", type,
                       index_method_def(method)->name),
            "You must specify an operator class for the index or define a default operator class "
            "for the data type.");
    if (!index_class_accepts(*out, p->type))
        return status_new(ST_DATATYPE_MISMATCH,
                          "operator class \"%s\" does not accept data type %s", p->operator_class,
                          type);
    return STATUS_OK;
}

static status class_options(const struct ddl *d, const PgQuery__IndexElem *e,
                            const struct index_class *k, enum index_method method,
                            struct index_part *part)
{
    enum term_kind    terms = index_class_terms(k, part->type);
    enum option_owner owner = OPTIONS_OF_SIGNATURE;

    if (strstr(k->name, "_bloom_") != NULL)
        owner = OPTIONS_OF_BLOOM;
    else if (strstr(k->name, "_multi_") != NULL)
        owner = OPTIONS_OF_MINMAX;
    else if (method != METHOD_GIST || (terms != TERMS_TSVECTOR && terms != TERMS_TRIGRAM &&
                                       terms != TERMS_HSTORE && strstr(k->name, "_ltree_") == NULL))
        return status_new(ST_INVALID_PARAMETER_VALUE, "operator class %s has no options", k->name);
    return options_set(d, e->opclassopts, e->n_opclassopts, owner, &part->class_options);
}

/* The index records the name of a class only if it is not the type's default. */
status index_name_class(const struct ddl *d, const PgQuery__IndexElem *e, enum index_method method,
                        struct index_part *part)
{
    const struct index_class *k;

    if (e->n_opclass == 0)
        return STATUS_OK;
    part->operator_class = ddl_node_string(e->opclass[e->n_opclass - 1]);
    TRY_RETURN(class_of(d, method, part, &k));
    if (e->n_opclass > 1) {
        const char *schema = ddl_node_string(e->opclass[e->n_opclass - 2]);
        uint32_t    oid;

        TRY_RETURN(ddl_schema_oid(d, schema, &oid));
        if (oid != index_class_schema(d->v, k))
            return no_such_class(arena_printf(d->a, "%s.%s", schema, k->name), method);
    }
    if (k == index_class_find(d->v, method, NULL, part->type))
        part->operator_class = NULL;
    return e->n_opclassopts > 0 ? class_options(d, e, k, method, part) : STATUS_OK;
}

/* ---- exclusion operators ---- */

static status find_operator(const struct ddl *d, const struct table_desc *t,
                            const struct index_part *p, const char *schema, const char *name,
                            const struct operator_def **out)
{
    SCOPED(buf) struct buf side = {0}, op = {0};
    struct expr           *e;

    if (p->column != 0)
        reg_quote_identifier(slice_cstr(t->columns[p->column - 1].name), &side);
    else
        buf_printf(&side, "(%s)", p->expression_text);
    if (schema != NULL) {
        reg_quote_identifier(slice_cstr(schema), &op);
        buf_put_u8(&op, '.');
    }
    TRY_RETURN(bind_expression_text(d->c, d->a,
                                    arena_printf(d->a, "%s OPERATOR(%s%s) %s", buf_cstr(&side),
                                                 buf_cstr(&op), name, buf_cstr(&side)),
                                    t, 0, -1, &e));
    *out = e->kind == EXPR_CALL ? e->call.op : NULL;
    return *out != NULL ? STATUS_OK : ddl_unsupported("operator %s cannot exclude rows", name);
}

status index_set_exclusion(const struct ddl *d, const struct table_desc *t, struct index_desc *x,
                           size_t part, const char *schema, const char *name)
{
    struct index_part         *p = &x->parts[part];
    const struct operator_def *op;
    const struct index_class  *k;
    const char                *shown;

    TRY_RETURN(class_of(d, x->method, p, &k));
    TRY_RETURN(find_operator(d, t, p, schema, name, &op));
    shown = arena_printf(d->a, "%s(%s,%s)", op->name, type_format(d->a, op->left_type, -1),
                         type_format(d->a, op->right_type, -1));
    if (op->commutator != op->oid)
        return status_detail(
            status_new(ST_WRONG_OBJECT_TYPE, "operator %s is not commutative", shown),
            "Only commutative operators can be used in exclusion constraints.");
    if (!index_class_has_operator(k, op->oid))
        return status_detail(status_new(ST_WRONG_OBJECT_TYPE,
                                        "operator %s is not a member of operator family \"%s\"",
                                        shown, index_class_family_name(k)),
                             "The exclusion operator must be related to the index operator class "
                             "for the constraint.");
    p->exclusion_operator = op->oid;
    return STATUS_OK;
}

/* ---- entries ---- */

static status settle_part(const struct ddl *d, enum index_method method, struct index_part *p)
{
    const struct type        *t = type_base(type_by_oid(p->type));
    const struct index_class *k;

    if (method == METHOD_BTREE || t->kind == TYPE_PSEUDO)
        TRY_RETURN(index_refuse_unordered(d, p->type));
    if (method == METHOD_BTREE && p->operator_class == NULL)
        return STATUS_OK;
    TRY_RETURN(class_of(d, method, p, &k));
    p->terms = method == METHOD_BTREE ? TERMS_ORDERED : index_class_terms(k, p->type);
    return p->terms == TERMS_ARRAY ? index_refuse_unordered(d, t->element_oid) : STATUS_OK;
}

/* The options have no effect on the index, but pgvector's checks apply. */
static status settle_vector_index(const struct ddl *d, const struct table_desc *t,
                                  const struct index_desc *x)
{
    enum { M_DEFAULT = 16, EF_CONSTRUCTION_DEFAULT = 64 };

    TRY_RETURN(table_check_vector_part(d->c, d->a, t, x));
    if (index_option_number(x, "ef_construction", EF_CONSTRUCTION_DEFAULT) <
        2 * index_option_number(x, "m", M_DEFAULT))
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "ef_construction must be greater than or equal to 2 * m");
    return STATUS_OK;
}

status index_settle(const struct ddl *d, const struct table_desc *t, struct index_desc *x)
{
    /* Ordered keys are best for range scans. But a hash index must accept values of any size, and
     * GIN and BRIN must serve each of their columns independently. */
    bool is_ordered =
        x->method == METHOD_GIST ||
        (x->part_count == 1 && (x->method == METHOD_BRIN || x->method == METHOD_SPGIST));

    for (size_t i = 0; i < x->part_count; i++) {
        const struct operator_def *op = operator_by_oid(x->parts[i].exclusion_operator);

        TRY_RETURN(settle_part(d, x->method, &x->parts[i]));
        is_ordered &= x->parts[i].terms == TERMS_SCALAR;
        if (op != NULL)
            TRY_RETURN(index_set_exclusion(d, t, x, i, NULL, op->name));
    }
    for (size_t i = 0; is_ordered && i < x->part_count; i++)
        x->parts[i].terms = TERMS_ORDERED;
    return index_is_vector(x) ? settle_vector_index(d, t, x) : STATUS_OK;
}
