/* CREATE DOMAIN and ALTER DOMAIN. eval/domain.c enforces the constraints. */
#include "sql/ddl/named/domain.h"

#include "base/sort.h"
#include "sql/bind/expressions/collate.h"
#include "sql/catalog/named/standard_domains.h"
#include "sql/eval/eval.h"
#include "sql/table/table.h"
#include "sql/types/container/array.h"
#include "sql/types/container/range.h"
#include "sql/types/container/record.h"

#define CONSTRAINT(kind) PG_QUERY__CONSTR_TYPE__CONSTR_##kind

/* Comparisons recurse through ranges and arrays, and cannot check the remaining stack. */
enum { TYPE_DEPTH_MAX = 100 };

status type_refuse_depth(const struct ddl *d, uint32_t type)
{
    const struct named_desc *n;

    for (int depth = 1; (n = catalog_peek_named(d->v, user_type_element(type))) != NULL; depth++) {
        if (depth == TYPE_DEPTH_MAX)
            return status_new(ST_LIMIT_EXCEEDED, "domains and ranges can be nested at most %d deep",
                              TYPE_DEPTH_MAX);
        type = n->type.over;
    }
    return STATUS_OK;
}

/* ---- checks ---- */

/* NULL: there is none. */
static int compare_check_name(const void *check, const void *name, UNUSED void *ctx)
{
    return strcmp(((const struct domain_check *)check)->name, name);
}

/* The checks are in the order of their names. */
static struct domain_check *check_named(const struct named_desc *n, const char *name)
{
    const struct type_desc *t = &n->type;
    size_t at = sort_lower_bound(t->checks, t->check_count, sizeof *t->checks, name,
                                 compare_check_name, NULL);

    return at < t->check_count && ddl_equal(t->checks[at].name, name) ? &t->checks[at] : NULL;
}

static status no_such_check(const struct ddl *d, const struct named_desc *n, const char *name)
{
    return status_new(ST_UNDEFINED_OBJECT, "constraint \"%s\" of domain \"%s\" does not exist",
                      name, ddl_type_name(d, n->oid));
}

static status insert_check(struct named_desc *n, struct domain_check check)
{
    struct type_desc *t = &n->type;
    size_t            at = t->check_count;

    if (check_named(n, check.name) != NULL)
        return status_new(ST_DUPLICATE_OBJECT, "constraint \"%s\" for domain \"%s\" already exists",
                          check.name, n->name);
    for (t->check_count++; at > 0 && strcmp(t->checks[at - 1].name, check.name) > 0; at--)
        t->checks[at] = t->checks[at - 1];
    t->checks[at] = check;
    return STATUS_OK;
}

static void remove_check(struct type_desc *t, struct domain_check *check)
{
    memmove(check, check + 1, (size_t)(t->checks + --t->check_count - check) * sizeof *check);
}

/* Names with a number below *number are known to be taken. */
static const char *free_check_name(const struct ddl *d, const struct named_desc *n,
                                   unsigned *number)
{
    for (;; ++*number) {
        const char *name = object_name_make(
            d->a, n->name, NULL, *number == 0 ? "check" : arena_printf(d->a, "check%u", *number));

        if (check_named(n, name) == NULL)
            return name;
    }
}

static status add_check(const struct ddl *d, struct named_desc *n, const PgQuery__Constraint *k,
                        unsigned *number, struct domain_check *out)
{
    *out = (struct domain_check){.name =
                                     given(k->conname) ? k->conname : free_check_name(d, n, number),
                                 .validated = !k->skip_validation};
    TRY_RETURN(sql_maybe_yield(d->c));
    if (k->is_no_inherit)
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "check constraints for domains cannot be marked NO INHERIT");
    TRY_RETURN(ddl_expression(d, k->raw_expr, domain_as_table(d->a, n), OID_BOOL, -1,
                              "check constraint", NULL, &out->text));
    TRY_RETURN(catalog_new_oid(d->v, &out->oid));
    return insert_check(n, *out);
}

static status refuse_constraint(const PgQuery__Constraint *k)
{
    const char *kind = k->contype == CONSTRAINT(UNIQUE)      ? "unique"
                       : k->contype == CONSTRAINT(PRIMARY)   ? "primary key"
                       : k->contype == CONSTRAINT(EXCLUSION) ? "exclusion"
                       : k->contype == CONSTRAINT(FOREIGN)   ? "foreign key"
                                                             : NULL;

    if (kind != NULL)
        return status_new(ST_SYNTAX_ERROR, "%s constraints not possible for domains", kind);
    if (k->contype == CONSTRAINT(IDENTITY) || k->contype == CONSTRAINT(GENERATED))
        return ddl_unsupported("specifying GENERATED not supported for domains");
    return ddl_unsupported("specifying constraint deferrability not supported for domains");
}

/* `expression` NULL: none. */
static status set_default(const struct ddl *d, struct named_desc *n,
                          const PgQuery__Node *expression)
{
    struct expr *e;

    n->type.default_text = NULL;
    if (expression == NULL)
        return STATUS_OK;
    TRY_RETURN(ddl_expression(d, expression, NULL, n->type.over, n->type.typmod,
                              "DEFAULT expression", &e, &n->type.default_text));
    if (e->kind == EXPR_CONST && e->constant.is_null)
        n->type.default_text = NULL;
    return STATUS_OK;
}

/* ---- CREATE DOMAIN ---- */

static status take_base(const struct ddl *d, const PgQuery__CreateDomainStmt *s,
                        struct type_desc *t)
{
    const struct named_desc *lower;
    status                   st = column_type(d, s->type_name, &t->over, &t->typmod);

    if (status_code(st) == ST_INVALID_TABLE_DEFINITION) {
        st_clear(st);
        return status_new(ST_DATATYPE_MISMATCH, "\"%s\" is not a valid base type for a domain",
                          type_format(d->a, t->over, -1));
    }
    TRY_RETURN(st);
    TRY_RETURN(type_refuse_depth(d, t->over));
    lower = catalog_pin_type(d->v, t->over);
    t->default_text = lower != NULL ? lower->type.default_text : NULL;
    return column_collation(d, s->coll_clause, t->over, &t->collation);
}

static status take_constraints(const struct ddl *d, const PgQuery__CreateDomainStmt *s,
                               struct named_desc *n)
{
    bool                has_default = false, has_nullability = false;
    struct domain_check check;
    unsigned            number = 0;

    n->type.checks = ARENA_ARRAY(d->a, struct domain_check, s->n_constraints + 1);
    for (size_t i = 0; i < s->n_constraints; i++) {
        const PgQuery__Constraint *k = s->constraints[i]->constraint;
        bool                       not_null = k->contype == CONSTRAINT(NOTNULL);

        if (k->contype == CONSTRAINT(CHECK)) {
            TRY_RETURN(add_check(d, n, k, &number, &check));
        } else if (k->contype == CONSTRAINT(DEFAULT)) {
            if (has_default)
                return status_new(ST_SYNTAX_ERROR, "multiple default expressions");
            has_default = true;
            TRY_RETURN(set_default(d, n, k->raw_expr));
        } else if (not_null || k->contype == PG_QUERY__CONSTR_TYPE__CONSTR_NULL) {
            if (has_nullability && n->type.not_null != not_null)
                return status_new(ST_SYNTAX_ERROR, "conflicting NULL/NOT NULL constraints");
            has_nullability = true;
            n->type.not_null = not_null;
        } else {
            return refuse_constraint(k);
        }
    }
    return STATUS_OK;
}

status ddl_create_domain(const struct ddl *d, const PgQuery__CreateDomainStmt *s)
{
    struct named_desc *n;

    TRY_RETURN(
        named_begin(d, OBJECT_TYPE, name_of_parts(s->domainname, s->n_domainname), false, &n));
    n->type.kind = TYPE_DOMAIN;
    TRY_RETURN(take_base(d, s, &n->type));
    TRY_RETURN(take_constraints(d, s, n));
    return catalog_put_named(d->v, n);
}

/* ---- validating stored values against a new constraint ---- */

struct validation {
    const struct ddl        *d;
    uint32_t                 domain;
    struct eval             *check; /* NULL: NOT NULL */
    const struct table_desc *table;
    bool                    *wanted; /* by column number - 1 */
    bool                     is_violated;
};

static bool is_domain_over(const struct ddl *d, uint32_t type, uint32_t domain)
{
    const struct named_desc *n;

    while (type != domain && (n = catalog_peek_named(d->v, type)) != NULL &&
           n->type.kind == TYPE_DOMAIN)
        type = n->type.over;
    return type == domain;
}

static status validate_parts(struct validation *v, struct arena *a, const struct type *t,
                             datum value);

static status validate_value(struct validation *v, struct arena *a, uint32_t type, datum value,
                             bool null)
{
    datum holds = {.b = !null};
    bool  is_unknown = false;

    TRY_RETURN(sql_maybe_yield(v->d->c));
    if (!is_domain_over(v->d, type, v->domain))
        return null || !type_oid_is_user(type)
                   ? STATUS_OK
                   : validate_parts(v, a, type_base(type_by_oid(type)), value);
    if (v->check != NULL)
        TRY_RETURN(eval_one(v->check, &(struct eval_row){.values = &value, .nulls = &null}, a,
                            &holds, &is_unknown));
    v->is_violated |= !is_unknown && !holds.b;
    return STATUS_OK;
}

static status validate_parts(struct validation *v, struct arena *a, const struct type *t,
                             datum value)
{
    datum part = {0};
    bool  null;

    TRY_RETURN(sql_check_stack(v->d->c));
    if (t->element_oid != 0) {
        struct array_view array;

        TRY_RETURN(array_open(value.s, &array));
        while (array_next(&array, &part, &null))
            TRY_RETURN(validate_value(v, a, t->element_oid, part, null));
    } else if (t->subtype_oid != 0) {
        struct range_span span;

        for (struct range_view range = range_open(value); range_next(&range, &span);) {
            if (cut_is_finite(&span.lower))
                TRY_RETURN(validate_value(v, a, t->subtype_oid, span.lower.value, false));
            if (cut_is_finite(&span.upper))
                TRY_RETURN(validate_value(v, a, t->subtype_oid, span.upper.value, false));
        }
    } else if (type_is_record(t->oid)) {
        const struct record_shape *shape;
        const struct type         *stored;
        struct record_view         record;

        TRY_RETURN(record_shape_of(v->d->c, a, t->oid, &shape));
        TRY_RETURN(record_open(value.s, &record));
        for (size_t i = 0; i < shape->count && record_next(&record, &stored, &part, &null); i++)
            if (type_base_oid(stored->oid) == type_base_oid(shape->types[i]))
                TRY_RETURN(validate_value(v, a, shape->types[i], part, null));
    }
    return STATUS_OK;
}

static status validate_row(void *arg, const struct table_row *row, struct arena *a)
{
    struct validation *v = arg;

    v->is_violated = false;
    for (size_t i = 0; i < v->table->column_count; i++) {
        const struct column_desc *c = &v->table->columns[i];

        if (v->wanted[i])
            TRY_RETURN(validate_value(v, a, c->type, row->values[i], row->nulls[i]));
        if (!v->is_violated)
            continue;
        return status_object_names(
            status_new(v->check != NULL ? ST_CHECK_VIOLATION : ST_NOT_NULL_VIOLATION,
                       "column \"%s\" of table \"%s\" contains %s", c->name, v->table->name,
                       v->check != NULL ? "values that violate the new constraint" : "null values"),
            NULL, v->table->name, c->name, NULL, NULL);
    }
    return STATUS_OK;
}

static status validate_rows(struct validation *v)
{
    struct table *table;

    TRY_RETURN(ddl_open_table(v->d, v->table, &table));
    status st = table_catch_up(table);

    if (st_ok(st))
        st = table_read_chunk(table, &(struct table_chunk){0}, v->wanted, validate_row, v);
    table_close(table);
    return st;
}

/* `check` NULL: NOT NULL. */
static status validation_init(struct validation *v, const struct ddl *d, const struct named_desc *n,
                              const char *check)
{
    const struct table_desc *value = domain_as_table(d->a, n);
    struct eval_context     *context = ARENA_NEW(d->a, struct eval_context);
    struct expr             *e;

    *v = (struct validation){.d = d, .domain = n->oid};
    if (check == NULL)
        return STATUS_OK;
    *context = (struct eval_context){.c = d->c, .arena = d->a, .batch_rows = 1};
    TRY_RETURN(bind_expression_text(d->c, d->a, check, value, OID_BOOL, -1, &e));
    TRY_RETURN(collate_expression(d->c, d->a, e));
    expr_over_row(d->a, value, &e);
    return eval_compile(context, e, &v->check);
}

status domain_row_check(const struct ddl *d, const struct named_desc *domain, const char *check,
                        const struct table_desc *t, table_row_fn **fn, void **arg)
{
    struct validation *v = *arg = ARENA_NEW(d->a, struct validation);

    TRY_RETURN(validation_init(v, d, domain, check));
    v->table = t;
    v->wanted = ARENA_ARRAY(d->a, bool, t->column_count);
    for (size_t i = 0; i < t->column_count; i++)
        v->wanted[i] = !t->columns[i].dropped && type_contains(d, t->columns[i].type, domain->oid);
    *fn = validate_row;
    return STATUS_OK;
}

/* v->wanted stays NULL if no column has the domain. As in PostgreSQL, values nested in other values
 * are not checked; they make the statement fail. */
static status find_columns(const struct ddl *d, const struct named_desc *n, struct validation *v)
{
    const struct table_desc *t = v->table;

    v->wanted = NULL;
    for (size_t i = 0; t != NULL && t->kind == RELATION_TABLE && i < t->column_count; i++) {
        const struct column_desc *c = &t->columns[i];

        if (c->dropped || !type_contains(d, c->type, n->oid))
            continue;
        if (!is_domain_over(d, c->type, n->oid))
            return ddl_unsupported("cannot alter type \"%s\" because column \"%s.%s\" uses it",
                                   n->name, t->name, c->name);
        if (v->wanted == NULL)
            v->wanted = ARENA_ARRAY(d->a, bool, t->column_count);
        v->wanted[i] = true;
    }
    return STATUS_OK;
}

/* Writers wait until the commit, and then see the new constraint. */
static status validate_table(const struct ddl *d, const struct named_desc *n, struct validation *v)
{
    TRY_RETURN(find_columns(d, n, v));
    if (v->wanted == NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_lock_by_oid(d->v, v->table->oid, TABLE_LOCK_EXTEND, &v->table));
    TRY_RETURN(find_columns(d, n, v));
    return v->wanted != NULL ? validate_rows(v) : STATUS_OK;
}

/* A new column may have a domain that is based on this one, and locks only that domain. So lock all
 * of them. */
static status lock_types_over(const struct ddl *d, uint32_t domain)
{
    struct descriptors users = catalog_all_users_of(d->v, d->a, domain);

    for (size_t i = 0; i < users.named_count; i++)
        if (users.named[i]->oid != domain && type_contains(d, users.named[i]->oid, domain))
            TRY_RETURN(catalog_lock(d->v, OBJECT_TYPE, users.named[i]->oid, true));
    return STATUS_OK;
}

/* `check` NULL: NOT NULL. */
static status validate(const struct ddl *d, const struct named_desc *n, const char *check)
{
    struct validation  v;
    struct descriptors users;

    TRY_RETURN(validation_init(&v, d, n, check));
    TRY_RETURN(lock_types_over(d, n->oid));
    users = catalog_all_users_of(d->v, d->a, n->oid);
    for (size_t i = 0; i < users.table_count; i++) {
        v.table = users.tables[i];
        TRY_RETURN(validate_table(d, n, &v));
    }
    return STATUS_OK;
}

/* ---- ALTER DOMAIN ---- */

static status domain_for_change(const struct ddl *d, struct written_name name,
                                struct named_desc **out)
{
    uint32_t oid;

    TRY_RETURN(type_find_own(d, name, &oid));
    if (type_by_oid(oid)->kind != TYPE_DOMAIN)
        return status_new(ST_WRONG_OBJECT_TYPE, "%s is not a domain", ddl_type_name(d, oid));
    if (type_is_builtin_domain(oid))
        return ddl_unsupported("cannot alter built-in type %s", ddl_type_name(d, oid));
    return named_lock_by_oid(d, oid, true, out);
}

static status set_not_null(const struct ddl *d, struct named_desc *n)
{
    if (!n->type.not_null)
        TRY_RETURN(validate(d, n, NULL));
    n->type.not_null = true;
    return STATUS_OK;
}

static status alter_add(const struct ddl *d, struct named_desc *n, const PgQuery__Constraint *k)
{
    struct domain_check check;
    unsigned            number = 0;

    if (k->contype == CONSTRAINT(NOTNULL) && dialect_has(d->c, SINCE_17_DDL_RULES))
        return set_not_null(d, n);
    if (k->contype != CONSTRAINT(CHECK))
        return refuse_constraint(k);
    TRY_RETURN(add_check(d, n, k, &number, &check));
    return check.validated ? validate(d, n, check.text) : STATUS_OK;
}

static status alter_check(const struct ddl *d, struct named_desc *n,
                          const PgQuery__AlterDomainStmt *s, bool drops)
{
    struct domain_check *check = check_named(n, s->name);

    if (check == NULL && !s->missing_ok)
        return no_such_check(d, n, s->name);
    if (check == NULL) {
        ddl_notice(d, status_new(ST_SUCCESS,
                                 "constraint \"%s\" of domain \"%s\" does not exist, skipping",
                                 s->name, ddl_type_name(d, n->oid)));
    } else if (drops) {
        remove_check(&n->type, check);
    } else {
        check->validated = true;
        return validate(d, n, check->text);
    }
    return STATUS_OK;
}

status ddl_alter_domain(const struct ddl *d, const PgQuery__AlterDomainStmt *s)
{
    struct named_desc *n;

    TRY_RETURN(domain_for_change(d, name_of_parts(s->type_name, s->n_type_name), &n));
    switch (s->subtype[0]) {
    case 'T':
        TRY_RETURN(set_default(d, n, s->def));
        break;
    case 'N':
        n->type.not_null = false;
        break;
    case 'O':
        TRY_RETURN(set_not_null(d, n));
        break;
    case 'C':
        TRY_RETURN(alter_add(d, n, s->def->constraint));
        break;
    default: /* DROP CONSTRAINT is 'X', VALIDATE CONSTRAINT 'V' */
        TRY_RETURN(alter_check(d, n, s, s->subtype[0] == 'X'));
    }
    return catalog_put_named(d->v, n);
}

status domain_rename_check(const struct ddl *d, const PgQuery__RenameStmt *s)
{
    struct named_desc   *n;
    struct domain_check *check, renamed;

    d->result->tag = "ALTER DOMAIN";
    TRY_RETURN(domain_for_change(d, name_of_node(s->object), &n));
    if ((check = check_named(n, s->subname)) == NULL)
        return no_such_check(d, n, s->subname);
    renamed = *check;
    renamed.name = s->newname;
    TRY_RETURN(insert_check(n, renamed));
    remove_check(&n->type, check_named(n, s->subname));
    return catalog_put_named(d->v, n);
}

status domain_comment_on_check(const struct ddl *d, const PgQuery__CommentStmt *s)
{
    const char          *name = ddl_node_string(s->object->list->items[1]);
    struct named_desc   *n;
    struct domain_check *check;

    TRY_RETURN(domain_for_change(d, name_of_node(s->object->list->items[0]), &n));
    if ((check = check_named(n, name)) == NULL)
        return no_such_check(d, n, name);
    check->comment = s->comment;
    return catalog_put_named(d->v, n);
}

status domain_drop_check(const struct ddl *d, uint32_t domain, uint32_t check)
{
    struct named_desc *n;

    TRY_RETURN(named_lock_any(d, domain, true, &n));
    for (size_t i = 0; i < n->type.check_count; i++)
        if (n->type.checks[i].oid == check)
            remove_check(&n->type, &n->type.checks[i]);
    return catalog_put_named(d->v, n);
}
