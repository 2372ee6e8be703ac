/* The rows of types and other named objects in pg_constraint, pg_depend and pg_description. */
#include "sql/bind/bind.h"
#include "sql/extension/members.h"
#include "sql/system/pg_extensions.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/search.h"
#include "sql/system/pg_triggers.h"
#include "sql/system/type_rows.h"
#include "sql/bind/grouped_keys.h"
#include "sql/catalog/uses.h"

enum {
    CLASS_PG_TYPE = 1247,
    CLASS_PG_CLASS = 1259,
    CLASS_PG_ATTRDEF = 2604,
    CLASS_PG_CONSTRAINT = 2606,
    CLASS_PG_NAMESPACE = 2615,
    CLASS_PG_REWRITE = 2618,
    CLASS_PG_POLICY = 3256,
};

/* ---- the constraints of domains ---- */

status domain_text_print(struct sql_context *c, struct arena *a, const struct named_desc *domain,
                         const char *stored, bool pretty, const char **out)
{
    const struct table_desc *value = domain_as_table(a, domain);
    struct buf text          SCOPED(buf);
    struct expr             *e;

    *out = NULL;
    buf_init_in(&text, a);
    if (stored == NULL)
        return STATUS_OK;
    TRY_RETURN(bind_expression_text(c, a, stored, value, 0, -1, &e));
    TRY_RETURN(deparse_expr(c, a, e, value, pretty ? DEPARSE_PRETTY : DEPARSE_PLAIN, &text));
    *out = arena_cstr(a, buf_slice(&text));
    return STATUS_OK;
}

/* *check is NULL when no domain has it. */
static status find_check(struct catalog_view *v, uint32_t oid, const struct named_desc **domain,
                         const struct domain_check **check)
{
    TRY_RETURN(catalog_view_validate(v));
    *domain = catalog_domain_of_check(v, oid);
    *check = NULL;
    for (size_t i = 0; *domain != NULL && i < (*domain)->type.check_count; i++)
        if ((*domain)->type.checks[i].oid == oid)
            *check = &(*domain)->type.checks[i];
    return STATUS_OK;
}

status domain_check_print(struct sql_context *c, struct arena *a, uint32_t oid, bool pretty,
                          struct buf *out)
{
    const struct named_desc   *domain = NULL;
    const struct domain_check *check;
    const char                *text;

    TRY_RETURN(find_check(c->catalog, oid, &domain, &check));
    if (check == NULL)
        return STATUS_OK;
    TRY_RETURN(domain_text_print(c, a, domain, check->text, pretty, &text));
    buf_printf(out, "CHECK (%s)%s", text, check->validated ? "" : " NOT VALID");
    return STATUS_OK;
}

static status constraint_row(struct rows *r, const struct named_desc *n,
                             const struct domain_check *check)
{
    row_begin(r);
    for (size_t at = 0; at < r->table->column_count; at++)
        if (r->table->columns[at].not_null)
            row_int(r, at, 0);
    row_int(r, COLUMN_AT(pg_constraint, oid), check->oid);
    row_text(r, COLUMN_AT(pg_constraint, conname), check->name);
    row_int(r, COLUMN_AT(pg_constraint, connamespace), n->schema_oid);
    row_char(r, COLUMN_AT(pg_constraint, contype), CONSTRAINT_CHECK);
    row_bool(r, COLUMN_AT(pg_constraint, convalidated), check->validated);
    row_int(r, COLUMN_AT(pg_constraint, contypid), n->oid);
    row_char(r, COLUMN_AT(pg_constraint, confupdtype), ' ');
    row_char(r, COLUMN_AT(pg_constraint, confdeltype), ' ');
    row_char(r, COLUMN_AT(pg_constraint, confmatchtype), ' ');
    row_bool(r, COLUMN_AT(pg_constraint, conislocal), true);
    row_text(r, COLUMN_AT(pg_constraint, conbin), check->text);
    return row_end(r);
}

status domain_constraint_rows(struct rows *r)
{
    const struct named_desc **types;
    size_t                    count;

    if (!rows_want_int(r, COLUMN_AT(pg_constraint, conrelid), 0))
        return STATUS_OK;
    TRY_RETURN(catalog_list_named(r->v, r->a, OBJECT_TYPE, &types, &count));
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < types[i]->type.check_count; k++)
            TRY_RETURN(constraint_row(r, types[i], &types[i]->type.checks[k]));
    return STATUS_OK;
}

/* ---- pg_depend: pg_dump orders objects by it ---- */

struct address {
    uint32_t class, oid;
    int64_t part;
};

static struct address type_address(uint32_t oid)
{
    return (struct address){CLASS_PG_TYPE, oid, 0};
}

static struct address used_address(const struct rows *r, uint32_t oid)
{
    const struct named_desc *n = catalog_peek_named(r->v, oid);

    return (struct address){n != NULL ? named_class(n->kind) : CLASS_PG_TYPE, oid, 0};
}

static status depend(struct rows *r, struct address from, struct address on, char type)
{
    return depend_row(
        r, (struct depend){from.class, from.oid, from.part, on.class, on.oid, on.part, type});
}

static struct address user_address(struct address whole, const struct use *u)
{
    switch (u->part) {
    case USE_DEFAULT: /* not the column, so pg_dump can defer a default that reads the table */
        return (struct address){
            CLASS_PG_ATTRDEF,
            default_oid(whole.class == CLASS_PG_REWRITE ? whole.oid & ~OID_MADE_UP : whole.oid,
                        u->sub - 1),
            0};
    case USE_COLUMN:
        return (struct address){
            CLASS_PG_CLASS, whole.class == CLASS_PG_REWRITE ? whole.oid & ~OID_MADE_UP : whole.oid,
            u->sub};
    case USE_CONSTRAINT:
        return (struct address){CLASS_PG_CONSTRAINT, u->sub, 0};
    case USE_INDEX:
        return (struct address){CLASS_PG_CLASS, u->sub, 0};
    case USE_POLICY:
        return (struct address){CLASS_PG_POLICY, u->sub, 0};
    case USE_RULE:
        return (struct address){CLASS_PG_REWRITE, u->sub, 0};
    case USE_TRIGGER:
        return (struct address){CLASS_PG_TRIGGER, u->sub, 0};
    case USE_WHOLE:
        break;
    }
    return whole;
}

static status depends_of_uses(struct rows *r, struct address whole, struct uses uses)
{
    for (size_t i = 0; i < uses.count; i++) {
        const struct use *u = &uses.items[i];
        bool              is_repeated = false;

        for (size_t k = i; k-- > 0 && !is_repeated && uses.items[k].sub == u->sub;)
            is_repeated = uses.items[k].used == u->used;
        if (!is_repeated)
            TRY_RETURN(depend(r, user_address(whole, u), used_address(r, u->used), 'n'));
    }
    return STATUS_OK;
}

static bool names_before(const char *text, const char *end, uint32_t relation)
{
    uint32_t oid;

    for (const char *at = text; stored_text_next_reg(&at, &oid) && at < end;)
        if (oid == relation)
            return true;
    return false;
}

/* Add dependencies on the relations and indexes that a stored definition names as regclass
 * constants, such as the sequence in nextval('16400'::regclass). `listed` is an OID whose row is
 * added elsewhere, or 0. */
static status depends_of_text(struct rows *r, struct address from, const char *text,
                              uint32_t listed)
{
    const char *name;
    uint32_t    oid, schema;

    for (const char *at = text; stored_text_next_reg(&at, &oid);)
        if (strncmp(at, "regclass", strlen("regclass")) == 0 && oid >= OID_FIRST_USER &&
            oid != listed && !names_before(text, at, oid) &&
            catalog_relation_name(r->v, oid, &schema, &name))
            TRY_RETURN(depend(r, from, (struct address){CLASS_PG_CLASS, oid, 0}, 'n'));
    return STATUS_OK;
}

/* Views, policies and rules store their own lists of relations. */
static status depends_of_constants(struct rows *r, const struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++)
        if (!t->columns[i].dropped)
            TRY_RETURN(
                depends_of_text(r, (struct address){CLASS_PG_ATTRDEF, default_oid(t->oid, i), 0},
                                t->columns[i].default_text, t->columns[i].default_sequence_oid));
    for (const struct constraint_desc *k = t->constraints; k < t->constraints + t->constraint_count;
         k++)
        if (!k->is_unfinished)
            TRY_RETURN(depends_of_text(r, (struct address){CLASS_PG_CONSTRAINT, k->oid, 0},
                                       k->check_text, t->oid));
    for (const struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++) {
        struct address index = {CLASS_PG_CLASS, x->oid, 0};

        TRY_RETURN(depends_of_text(r, index, x->predicate_text, t->oid));
        for (size_t i = 0; i < x->part_count; i++)
            TRY_RETURN(depends_of_text(r, index, x->parts[i].expression_text, t->oid));
    }
    for (const struct trigger_desc *g = t->triggers; g < t->triggers + t->trigger_count; g++)
        TRY_RETURN(depends_of_text(r, (struct address){CLASS_PG_TRIGGER, g->oid, 0},
                                   g->condition.text, t->oid));
    for (size_t i = 0; i < t->hierarchy.partitioning.part_count; i++)
        TRY_RETURN(depends_of_text(r, (struct address){CLASS_PG_CLASS, t->oid, 0},
                                   t->hierarchy.partitioning.parts[i].expression_text, t->oid));
    return STATUS_OK;
}

static status depends_of_table(struct rows *r, const struct table_desc *t)
{
    struct address relation = {CLASS_PG_CLASS, t->oid, 0},
                   type = type_address(relation_row_type(t));
    struct address rule = {CLASS_PG_REWRITE, t->oid | OID_MADE_UP, 0};

    if (type.oid == 0 || t->oid < OID_FIRST_USER)
        return STATUS_OK;
    TRY_RETURN(t->kind == RELATION_COMPOSITE ? depend(r, relation, type, 'i')
                                             : depend(r, type, relation, 'i'));
    TRY_RETURN(depend(r, type_address(type.oid + OID_ARRAY_OFFSET), type, 'i'));
    TRY_RETURN(depends_of_constants(r, t));
    return depends_of_uses(r, t->view_text != NULL ? rule : relation, table_uses(r->v, r->a, t));
}

/* The scan holds no locks, so a table that the body uses may have been dropped or may be
 * changing. */
static status depends_on_keys(struct rows *r, struct address self, const struct named_desc *n)
{
    struct grouped_keys keys = {0};
    status              st = grouped_keys_of_routine(r->c, r->a, n, &keys);

    if (!st_ok(st) && strncmp(status_sqlstate(st), "42", 2) != 0)
        return st;
    st_clear(st);
    for (size_t i = 0; i < keys.count; i++)
        TRY_RETURN(depend(r, self, (struct address){CLASS_PG_CONSTRAINT, keys.oids[i], 0}, 'n'));
    return STATUS_OK;
}

static status depends_of_named(struct rows *r, const struct named_desc *n)
{
    struct address self = {named_class(n->kind), n->oid, 0};
    bool owns_schema = n->kind == OBJECT_EXTENSION && extension_at(n->number)->tables != NULL;

    if (n->kind == OBJECT_PUBLISHED_SCHEMA)
        TRY_RETURN(depend(r, self, (struct address){CLASS_PG_NAMESPACE, n->schema_oid, 0}, 'a'));
    else if (n->kind != OBJECT_CAST && !object_kind_is_global(n->kind) && !owns_schema)
        TRY_RETURN(depend(r, self, (struct address){CLASS_PG_NAMESPACE, n->schema_oid, 0}, 'n'));
    if (n->kind == OBJECT_TYPE)
        TRY_RETURN(depend(r, type_address(n->oid + OID_ARRAY_OFFSET), self, 'i'));
    for (size_t i = 0; i < n->need_count; i++) {
        const struct named_need *need = &n->needs[i];

        if (need->kind == OBJECT_TABLE)
            TRY_RETURN(depend(r, self, (struct address){CLASS_PG_CLASS, need->oid, need->column},
                              need->is_part ? 'a' : 'n'));
        else if (need->is_part)
            TRY_RETURN(depend(r, self, used_address(r, need->oid), n->member != NULL ? 'a' : 'i'));
    }
    for (size_t i = 0; i < n->type.check_count; i++) {
        struct address check = {CLASS_PG_CONSTRAINT, n->type.checks[i].oid, 0};

        TRY_RETURN(depend(r, check, self, 'a'));
        TRY_RETURN(depends_of_text(r, check, n->type.checks[i].text, 0));
    }
    TRY_RETURN(depends_of_text(r, self, n->type.default_text, 0));
    for (size_t i = 0; n->kind == OBJECT_ROUTINE && i < n->routine->arg_count; i++)
        TRY_RETURN(depends_of_text(r, self, n->routine->args[i].default_text, 0));
    TRY_RETURN(depends_on_keys(r, self, n));
    return depends_of_uses(r, self, named_uses(r->v, r->a, n));
}

status named_depend_rows(struct rows *r)
{
    const struct named_desc **named;
    const struct table_desc **tables;
    size_t                    count;

    TRY_RETURN(catalog_list_named(r->v, r->a, 0, &named, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(depends_of_named(r, named[i]));
    TRY_RETURN(catalog_list_tables(r->v, r->a, &tables, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(depends_of_table(r, tables[i]));
    return depends_of_extensions(r);
}

/* ---- comments ---- */

static const char *composite_comment(const struct table_desc *t)
{
    return t != NULL && t->kind == RELATION_COMPOSITE ? t->comment : NULL;
}

status named_description_rows(struct rows *r)
{
    const struct named_desc **named;
    const struct table_desc **tables;
    size_t                    count;

    TRY_RETURN(catalog_list_named(r->v, r->a, 0, &named, &count));
    for (size_t i = 0; i < count; i++) {
        const struct named_desc *n = named[i];

        TRY_RETURN(description_row(r, n->oid, named_class(n->kind), 0, n->comment));
        for (size_t k = 0; k < n->type.check_count; k++)
            TRY_RETURN(description_row(r, n->type.checks[k].oid, CLASS_PG_CONSTRAINT, 0,
                                       n->type.checks[k].comment));
    }
    TRY_RETURN(catalog_list_tables(r->v, r->a, &tables, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(description_row(r, relation_row_type(tables[i]), CLASS_PG_TYPE, 0,
                                   composite_comment(tables[i])));
    return STATUS_OK;
}

const char *named_comment(struct catalog_view *v, uint32_t oid)
{
    const struct named_desc   *n = catalog_pin_named(v, oid);
    const struct domain_check *check = NULL;

    if (n != NULL)
        return n->comment;
    if (oid < OID_FIRST_USER || oid >= OID_ARRAY_OFFSET)
        return user_type_element(oid) == oid
                   ? composite_comment(catalog_peek_table(v, row_type_relation(oid)))
                   : NULL;
    if (catalog_peek_table(v, oid) == NULL)
        st_clear(find_check(v, oid, &n, &check));
    return check != NULL ? check->comment : NULL;
}
