/* ALTER ... RENAME and SET SCHEMA. */
#include "sql/ddl/named/publication.h"
#include "sql/ddl/trigger.h"
#include "sql/ddl/upkeep.h"
#include "sql/ddl/view.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/privileges/policy.h"
#include "sql/ddl/rule.h"
#include "sql/ddl/history/undo.h"
#include "sql/ddl/hierarchy/hierarchy.h"

/* ---- stored SQL ---- */

static status rename_in_key(const struct ddl *d, const struct table_desc *before,
                            struct table_desc *t)
{
    struct partitioning *p = &t->hierarchy.partitioning;
    struct index_part   *parts = ARENA_ARRAY(d->a, struct index_part, p->part_count + 1);

    for (size_t i = 0; i < p->part_count; i++) {
        parts[i] = p->parts[i];
        TRY_RETURN(text_rename(d, before, t, parts[i].expression_text, &parts[i].expression_text));
    }
    p->parts = parts;
    return STATUS_OK;
}

status rename_texts(const struct ddl *d, const struct table_desc *before, struct table_desc *t)
{
    TRY_RETURN(rename_in_key(d, before, t));
    for (size_t i = 0; i < t->column_count; i++)
        if (t->columns[i].generated_stored)
            TRY_RETURN(
                text_rename(d, before, t, t->columns[i].default_text, &t->columns[i].default_text));
    for (size_t i = 0; i < t->constraint_count; i++)
        TRY_RETURN(
            text_rename(d, before, t, t->constraints[i].check_text, &t->constraints[i].check_text));
    for (size_t i = 0; i < t->index_count; i++) {
        struct index_desc *x = &t->indexes[i];

        TRY_RETURN(text_rename(d, before, t, x->predicate_text, &x->predicate_text));
        for (size_t j = 0; j < x->part_count; j++)
            TRY_RETURN(text_rename(d, before, t, x->parts[j].expression_text,
                                   &x->parts[j].expression_text));
    }
    return STATUS_OK;
}

/* ---- relations ---- */

static status claim(const struct ddl *d, uint32_t schema_oid, const char *name)
{
    const struct schema_desc *schema;

    TRY_RETURN(catalog_schema_by_oid(d->v, schema_oid, &schema));
    return ddl_claim_relation(d, schema, name, NULL);
}

/* A table's own stored SQL contains its name only in whole-row references. */
static status rename_table(const struct ddl *d, uint32_t oid, const char *name)
{
    const struct table_desc *before;
    struct table_desc       *t;

    TRY_RETURN(catalog_table_by_oid_for_change(d->v, oid, &before));
    TRY_RETURN(claim(d, before->schema_oid, name));
    t = table_desc_copy(d->a, before, 0);
    t->name = name;
    if (t->kind == RELATION_TABLE)
        TRY_RETURN(rename_texts(d, before, t));
    return catalog_put_table(d->v, t);
}

status rename_index(const struct ddl *d, struct table_desc *t, struct index_desc *x,
                    const char *name)
{
    TRY_RETURN(claim(d, t->schema_oid, name));
    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].index_oid == x->oid && t->constraints[i].kind != CONSTRAINT_FOREIGN)
            t->constraints[i].name = name;
    x->name = name;
    return STATUS_OK;
}

static status rename_index_stmt(const struct ddl *d, const struct table_desc *before,
                                size_t position, const char *name)
{
    struct table_desc *t;

    TRY_RETURN(catalog_table_by_oid_for_change(d->v, before->oid, &before));
    t = table_desc_copy(d->a, before, 0);
    TRY_RETURN(rename_index(d, t, &t->indexes[position], name));
    return catalog_put_table(d->v, t);
}

static status rename_relation(const struct ddl *d, const PgQuery__RenameStmt *s)
{
    const struct table_desc *t;
    const char              *schema;
    size_t                   position;

    TRY_RETURN(ddl_schema_name(d, s->relation, &schema));
    TRY_RETURN(catalog_index_by_name_for_change(d->v, schema, s->relation->relname, &t, &position));
    if (t != NULL)
        return rename_index_stmt(d, t, position, s->newname);
    TRY_RETURN(ddl_relation(d, s->relation, ddl_wanted_kinds(s->rename_type), s->missing_ok, &t));
    return t == NULL ? STATUS_OK : rename_table(d, t->oid, s->newname);
}

/* ---- columns ---- */

/* The columns of an index keep the names that they had when it was created. */
static void keep_index_names(struct table_desc *t, int16_t column)
{
    for (size_t i = 0; i < t->index_count; i++)
        for (size_t j = 0; j < t->indexes[i].part_count; j++)
            if (t->indexes[i].parts[j].column == column && t->indexes[i].parts[j].name == NULL)
                t->indexes[i].parts[j].name = t->columns[column - 1].name;
}

status relation_rename_column(const struct ddl *d, uint32_t oid, const char *from, const char *to)
{
    const struct table_desc *before;
    struct table_desc       *t;
    struct column_desc      *c;

    TRY_RETURN(catalog_table_by_oid_for_change(d->v, oid, &before));
    t = table_desc_copy(d->a, before, 0);
    c = draft_column(t, from);
    if (column_is_system(from))
        return ddl_unsupported("cannot rename system column \"%s\"", from);
    if (c == NULL)
        return status_new(ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", from);
    if (draft_column(t, to) != NULL)
        return status_new(ST_DUPLICATE_COLUMN, "column \"%s\" of relation \"%s\" already exists",
                          to, t->name);
    TRY_RETURN(column_refuse_system_name(to));
    if (t->kind == RELATION_TABLE)
        keep_index_names(t, c->number);
    c->name = to;
    TRY_RETURN(upkeep_follow_column(d, t, from, to));
    if (t->kind == RELATION_TABLE)
        TRY_RETURN(rename_texts(d, before, t));
    TRY_RETURN(publications_follow_names(d, before, t));
    return catalog_put_table(d->v, t);
}

static status rename_column(const struct ddl *d, const PgQuery__RenameStmt *s)
{
    const struct table_desc *t;
    struct table_list        all;

    TRY_RETURN(ddl_relation(d, s->relation, WANT_TABLE | WANT_VIEW | WANT_MATERIALIZED,
                            s->missing_ok, &t));
    if (t != NULL && t->of_type != 0)
        return status_new(ST_WRONG_OBJECT_TYPE, "cannot rename column of typed table");
    if (t == NULL)
        return STATUS_OK;
    TRY_RETURN(hierarchy_for_rename(d, t, DROP_COLUMN, s->subname, s->relation->inh, &all));
    for (size_t i = 0; i < all.count; i++)
        TRY_RETURN(relation_rename_column(d, all.items[i]->oid, s->subname, s->newname));
    return STATUS_OK;
}

static status rename_one_constraint(const struct ddl *d, const struct table_desc *before,
                                    const PgQuery__RenameStmt *s)
{
    struct table_desc *t;
    int                at;

    t = table_desc_copy(d->a, catalog_peek_table(d->v, before->oid), 0);
    at = draft_constraint(t, s->subname);
    if (at < 0)
        return status_new(ST_UNDEFINED_OBJECT, "constraint \"%s\" for table \"%s\" does not exist",
                          s->subname, t->name);
    if (constraint_owns_index(t->constraints[at].kind)) {
        TRY_RETURN(claim(d, t->schema_oid, s->newname));
        draft_index_by_oid(t, t->constraints[at].index_oid)->name = s->newname;
    }
    if (draft_constraint(t, s->newname) >= 0)
        return status_new(ST_DUPLICATE_OBJECT,
                          "constraint \"%s\" for relation \"%s\" already exists", s->newname,
                          t->name);
    t->constraints[at].name = s->newname;
    return catalog_put_table(d->v, t);
}

static status rename_constraint(const struct ddl *d, const PgQuery__RenameStmt *s)
{
    const struct table_desc *t;
    struct table_list        all = {&t, 1, 1};

    TRY_RETURN(ddl_relation(d, s->relation, WANT_TABLE, s->missing_ok, &t));
    if (t == NULL)
        return STATUS_OK;
    int at = draft_constraint(t, s->subname);

    if (at >= 0 && t->constraints[at].kind == CONSTRAINT_CHECK && !t->constraints[at].no_inherit)
        TRY_RETURN(hierarchy_for_rename(d, t, DROP_CONSTRAINT, s->subname, s->relation->inh, &all));
    for (size_t i = 0; i < all.count; i++)
        TRY_RETURN(rename_one_constraint(d, all.items[i], s));
    return STATUS_OK;
}

static status rename_schema(const struct ddl *d, const PgQuery__RenameStmt *s)
{
    uint32_t oid;

    TRY_RETURN(ddl_schema_oid(d, s->subname, &oid));
    TRY_RETURN(ddl_check_owns(d, ACL_ON_SCHEMA, oid));
    return schema_rename(d, s->subname, s->newname);
}

status ddl_rename(const struct ddl *d, const PgQuery__RenameStmt *s)
{
    d->result->tag = "ALTER TABLE";
    switch (s->rename_type) {
    case PG_QUERY__OBJECT_TYPE__OBJECT_TABLE:
        return rename_relation(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_VIEW:
        d->result->tag = "ALTER VIEW";
        return rename_relation(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_MATVIEW:
        d->result->tag = "ALTER MATERIALIZED VIEW";
        return rename_relation(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_SEQUENCE:
        d->result->tag = "ALTER SEQUENCE";
        return rename_relation(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_INDEX:
        d->result->tag = "ALTER INDEX";
        return rename_relation(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_COLUMN:
        if (s->relation_type == PG_QUERY__OBJECT_TYPE__OBJECT_VIEW)
            d->result->tag = "ALTER VIEW";
        if (s->relation_type == PG_QUERY__OBJECT_TYPE__OBJECT_MATVIEW)
            d->result->tag = "ALTER MATERIALIZED VIEW";
        return rename_column(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_TABCONSTRAINT:
        return rename_constraint(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_ATTRIBUTE:
        return ddl_rename_attribute(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_DOMCONSTRAINT:
        return domain_rename_check(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_POLICY:
        return ddl_rename_policy(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_RULE:
        return ddl_rename_rule(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_TRIGGER:
        return ddl_rename_trigger(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_SCHEMA:
        d->result->tag = "ALTER SCHEMA";
        return rename_schema(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_DATABASE:
        d->result->tag = "ALTER DATABASE";
        return database_rename(d, s->subname, s->newname);
    case PG_QUERY__OBJECT_TYPE__OBJECT_ROLE:
        d->result->tag = "ALTER ROLE";
        return role_rename(d, s->subname, s->newname);
    default:
        return ddl_missing_object("RENAME", s->rename_type);
    }
}

/* ---- SET SCHEMA ---- */

static status move_relation(const struct ddl *d, const struct table_desc *before, uint32_t schema)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);

    TRY_RETURN(claim(d, schema, t->name));
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].oid != 0)
            TRY_RETURN(claim(d, schema, t->indexes[i].name));
    t->schema_oid = schema;
    TRY_RETURN(catalog_put_table(d->v, t));
    struct descriptors owned = catalog_owned_sequences(d->v, d->a, t->oid, 0);

    for (size_t i = 0; i < owned.table_count; i++) {
        const struct table_desc *sequence;

        TRY_RETURN(catalog_table_by_oid_for_change(d->v, owned.tables[i]->oid, &sequence));
        if (sequence != NULL && sequence->schema_oid != schema)
            TRY_RETURN(move_relation(d, sequence, schema));
    }
    return STATUS_OK;
}

status ddl_set_schema(const struct ddl *d, const PgQuery__AlterObjectSchemaStmt *s)
{
    const struct schema_desc *schema;
    const struct table_desc  *t;

    d->result->tag = "ALTER TABLE";
    if (s->relation == NULL)
        return ddl_missing_object("SET SCHEMA", s->object_type);
    if (s->object_type == PG_QUERY__OBJECT_TYPE__OBJECT_VIEW)
        d->result->tag = "ALTER VIEW";
    if (s->object_type == PG_QUERY__OBJECT_TYPE__OBJECT_MATVIEW)
        d->result->tag = "ALTER MATERIALIZED VIEW";
    if (s->object_type == PG_QUERY__OBJECT_TYPE__OBJECT_SEQUENCE)
        d->result->tag = "ALTER SEQUENCE";
    TRY_RETURN(ddl_relation(d, s->relation, ddl_wanted_kinds(s->object_type), s->missing_ok, &t));
    if (t == NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_schema_by_name(d->v, s->newschema, &schema));
    if (t->is_temporary || ddl_equal(s->newschema, "pg_temp") ||
        (schema != NULL && schema->is_temporary))
        return ddl_unsupported("cannot move objects into or out of temporary schemas");
    if (schema == NULL)
        return status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" does not exist", s->newschema);
    if (schema->database_oid == 0)
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied for schema %s",
                          schema->name);
    if (t->kind == RELATION_SEQUENCE && t->sequence.owner_table_oid != 0)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "cannot move an owned sequence into another schema");
    if (schema->oid == t->schema_oid)
        return STATUS_OK;
    TRY_RETURN(ddl_check(d, ACL_ON_SCHEMA, schema->oid, ACL_CREATE));
    TRY_RETURN(ddl_lock_schema(d, schema->oid, schema->name));
    TRY_RETURN(catalog_table_by_oid_for_change(d->v, t->oid, &t));
    return move_relation(d, t, schema->oid);
}
