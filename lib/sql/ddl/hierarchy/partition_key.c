/* PARTITION BY, and the restrictions that a partition key imposes. */
#include "sql/ddl/hierarchy/hierarchy.h"

#include <strings.h>

#include "sql/bind/expressions/collate.h"
#include "sql/catalog/named/collation.h"
#include "sql/copier/copier.h"
#include "sql/ddl/index.h"
#include "sql/ddl/upkeep.h"
#include "sql/func/hash.h"

static status refuse_generated(const struct column_desc *c)
{
    return c->generated_stored
               ? status_detail(ddl_invalid_object("cannot use generated column in partition key"),
                               "Column \"%s\" is a generated column.", c->name)
               : STATUS_OK;
}

static status column_part(const struct table_desc *t, const char *name, struct index_part *part)
{
    const struct column_desc *c = table_column_by_name(t, name);

    if (c == NULL && column_is_system(name))
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "cannot use system column \"%s\" in partition key", name);
    if (c == NULL)
        return status_new(ST_UNDEFINED_COLUMN,
                          "column \"%s\" named in partition key does not exist", name);
    part->column = c->number;
    part->type = c->type;
    return refuse_generated(c);
}

static status check_expression(const struct ddl *d, const struct table_desc *t,
                               const struct expr *e, const char *text)
{
    bool *used = ARENA_ARRAY(d->a, bool, COLUMNS_MAX);
    bool  has_whole_row;

    TRY_RETURN(text_has_whole_row(d, t, text, &has_whole_row));
    if (has_whole_row)
        return ddl_unsupported("a partition key cannot use the whole row");
    if (type_by_oid(e->type)->kind == TYPE_PSEUDO)
        return status_new(ST_INVALID_TABLE_DEFINITION, "partition key has pseudo-type %s",
                          type_format(d->a, e->type, -1));
    if (expr_volatility(e) != VOLATILITY_IMMUTABLE)
        return ddl_invalid_object("functions in partition key expression must be marked IMMUTABLE");
    expression_columns(e, used);
    if (memchr(used, 1, t->column_count) == NULL)
        return ddl_invalid_object("cannot use constant expression as partition key");
    for (size_t i = 0; i < t->column_count; i++)
        if (used[i])
            TRY_RETURN(refuse_generated(&t->columns[i]));
    return STATUS_OK;
}

static status expression_part(const struct ddl *d, const struct table_desc *t,
                              const PgQuery__Node *node, struct index_part *part,
                              uint32_t *collation)
{
    struct expr *e;

    TRY_RETURN(
        ddl_expression(d, node, t, 0, -1, "partition key expression", &e, &part->expression_text));
    TRY_RETURN(check_expression(d, t, e, part->expression_text));
    part->type = e->type;
    *collation = e->collation;
    if (e->kind == EXPR_COLUMN) {
        part->column = e->column.column;
        part->expression_text = NULL;
    }
    return STATUS_OK;
}

/* A copy of the database changes the ids inside values, so it would have to sort or hash them
 * again. */
static status check_support(const struct ddl *d, enum partition_strategy strategy,
                            const struct index_part *part, uint32_t collation)
{
    const struct type *type = type_base(type_by_oid(part->type));
    struct collation   c;

    if ((type_holds_ids(type) && !type_names_code_or_grants(type->oid)) ||
        (strategy == PARTITION_HASH && !partition_can_hash(type)))
        return ddl_unsupported("a %spartition key of type %s is not supported",
                               strategy == PARTITION_HASH ? "hash " : "",
                               ddl_type_name(d, part->type));
    bool is_plain_text =
        part->operator_class == NULL &&
        (type->oid == OID_TEXT || type->oid == OID_VARCHAR || type->oid == OID_BPCHAR);

    if (strategy == PARTITION_RANGE && !is_plain_text &&
        collation_default_locale(d->v, d->a) != NULL &&
        collate_follows_default(d->c, d->a, part->type, collation))
        return status_hint(
            ddl_unsupported(
                "this range partition key is not supported with an ICU default collation"),
            "Use a key of type text, or COLLATE \"C\".");
    if (!collation_by_oid(d->v, d->a, collation, &c) || c.provider != PROVIDER_ICU ||
        (strategy == PARTITION_HASH ? c.is_deterministic : is_plain_text))
        return STATUS_OK;
    return ddl_unsupported("this partition key is not supported with collation \"%s\"", c.name);
}

static status define_part(const struct ddl *d, const struct table_desc *t,
                          enum partition_strategy strategy, const PgQuery__PartitionElem *e,
                          struct index_part *part)
{
    PgQuery__IndexElem     with_class = PG_QUERY__INDEX_ELEM__INIT;
    const PgQuery__Node   *node = e->expr;
    PgQuery__CollateClause clause = index_take_collation(e->collation, e->n_collation, &node);
    uint32_t               collation = 0, own;

    TRY_RETURN(given(e->name) ? ddl_at(d, column_part(t, e->name, part), e->location)
                              : expression_part(d, t, node, part, &collation));
    own = part->column != 0 ? t->columns[part->column - 1].collation
                            : type_by_oid(part->type)->collation;
    if (clause.n_collname > 0)
        TRY_RETURN(column_collation(d, &clause, part->type, &collation));
    part->collation = collation != own ? collation : 0;
    with_class.opclass = e->opclass;
    with_class.n_opclass = e->n_opclass;
    TRY_RETURN(index_refuse_unordered(d, part->type));
    TRY_RETURN(index_name_class(d, &with_class,
                                strategy == PARTITION_HASH ? METHOD_HASH : METHOD_BTREE, part));
    return check_support(d, strategy, part, part->collation != 0 ? part->collation : own);
}

status partition_key_define(const struct ddl *d, struct table_desc *t,
                            const PgQuery__PartitionSpec *s)
{
    struct partitioning *p = &t->hierarchy.partitioning;
    struct index_part   *parts = ARENA_ARRAY(d->a, struct index_part, s->n_part_params);

    TRY_RETURN(hierarchy_admit(t));
    p->strategy =
        s->strategy == PG_QUERY__PARTITION_STRATEGY__PARTITION_STRATEGY_RANGE  ? PARTITION_RANGE
        : s->strategy == PG_QUERY__PARTITION_STRATEGY__PARTITION_STRATEGY_LIST ? PARTITION_LIST
                                                                               : PARTITION_HASH;
    if (s->n_part_params > INDEX_KEY_PARTS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "cannot partition using more than %d columns",
                          INDEX_KEY_PARTS_MAX);
    if (p->strategy == PARTITION_LIST && s->n_part_params > 1)
        return ddl_invalid_object(
            "cannot use \"list\" partition strategy with more than one column");
    for (size_t i = 0; i < s->n_part_params; i++)
        TRY_RETURN(define_part(d, t, p->strategy, s->part_params[i]->partition_elem, &parts[i]));
    p->parts = parts;
    p->part_count = s->n_part_params;
    return STATUS_OK;
}

/* ---- restrictions ---- */

status partition_key_uses(const struct ddl *d, const struct table_desc *t, int16_t column,
                          bool *out)
{
    const struct partitioning *p = &t->hierarchy.partitioning;

    *out = false;
    for (size_t i = 0; i < p->part_count && !*out; i++) {
        *out = p->parts[i].column == column;
        if (p->parts[i].column != 0)
            continue;
        bool *used = ARENA_ARRAY(d->a, bool, COLUMNS_MAX);

        TRY_RETURN(text_columns(d, t, p->parts[i].expression_text, used));
        *out = used[column - 1];
    }
    return STATUS_OK;
}

static bool has_part(const struct index_desc *x, const struct index_part *key)
{
    for (size_t i = 0; i < x->part_count; i++)
        if (x->parts[i].column == key->column && x->parts[i].collation == key->collation)
            return true;
    return false;
}

status partition_key_suits(const struct table_desc *t, const struct index_desc *x)
{
    const struct partitioning *p = &t->hierarchy.partitioning;
    const char                *kind = index_is_primary_key(x) ? "PRIMARY KEY" : "UNIQUE";

    if (table_is_partitioned(t) && x->enforces == CONSTRAINT_EXCLUSION)
        return ddl_unsupported("exclusion constraints are not supported on partitioned tables");
    for (size_t i = 0; i < p->part_count && index_is_unique_key(x); i++) {
        if (p->parts[i].column == 0)
            return status_detail(
                ddl_unsupported("unsupported %s constraint with partition key definition", kind),
                "%s constraints cannot be used when partition keys include expressions.", kind);
        if (!has_part(x, &p->parts[i]))
            return status_detail(
                ddl_unsupported(
                    "unique constraint on partitioned table must include all partitioning columns"),
                "%s constraint on table \"%s\" lacks column \"%s\" which is part of the partition "
                "key.",
                kind, t->name, t->columns[p->parts[i].column - 1].name);
    }
    return STATUS_OK;
}

status partition_refuse_options(PgQuery__Node *const *options, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!is_upkeep_option(options[i]->def_elem->defname))
            return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                          "unrecognized parameter \"%s\"",
                                          options[i]->def_elem->defname),
                               "Set storage parameters on the partitions instead.");
    return STATUS_OK;
}
