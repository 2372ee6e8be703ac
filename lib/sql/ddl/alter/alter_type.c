/* ALTER TABLE ... ALTER COLUMN ... TYPE: builds the column's new value as an expression over the
 * old row, and updates everything else that is defined in terms of the column. */
#include "cluster/version.h"
#include "sql/bind/fixed_context.h"
#include "sql/catalog/named/collation.h"
#include "sql/ddl/alter/alter.h"
#include "sql/ddl/events/notes.h"
#include "sql/ddl/regional_by_row.h"

#include "sql/catalog/policy.h"
#include "sql/catalog/named/routine.h"
#include "sql/system/statistics_object.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/uses.h"
#include "sql/ddl/index.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/history/undo.h"
#include "sql/catalog/trigger.h"
#include "sql/table/index_versions.h"

/* ---- dependents that prevent the change ---- */

static status refuse_policies(const struct table_desc *of, const struct table_desc *t,
                              int16_t number)
{
    for (size_t i = 0; i < of->policy_count; i++)
        if (policy_reads(&of->policies[i], t->oid, number))
            return status_detail(
                status_new(ST_FEATURE_NOT_SUPPORTED,
                           "cannot alter type of a column used in a policy definition"),
                "policy %s on table %s depends on column \"%s\"", of->policies[i].name, of->name,
                t->columns[number - 1].name);
    return STATUS_OK;
}

static status refuse_rules(const struct table_desc *of, const struct table_desc *t, int16_t number)
{
    for (size_t i = 0; i < of->rule_count; i++)
        if (rule_reads(&of->rules[i], t->oid, number))
            return status_detail(status_new(ST_FEATURE_NOT_SUPPORTED,
                                            "cannot alter type of a column used by a view or rule"),
                                 "rule %s on %s %s depends on column \"%s\"", of->rules[i].name,
                                 of->view_text != NULL ? "view" : "table", of->name,
                                 t->columns[number - 1].name);
    return STATUS_OK;
}

static status refuse_named(const struct ddl *d, const struct named_desc *n,
                           const struct table_desc *t, int16_t number)
{
    for (size_t i = 0; (n->kind == OBJECT_ROUTINE || n->member != NULL) && i < n->need_count; i++)
        if (n->needs[i].oid == t->oid && n->needs[i].column == number)
            return status_detail(
                status_new(ST_FEATURE_NOT_SUPPORTED, "cannot alter type of a column used by a %s",
                           n->member != NULL ? "publication WHERE clause"
                                             : "function or procedure"),
                "%s depends on column \"%s\"", named_describe(d, n), t->columns[number - 1].name);
    return STATUS_OK;
}

status column_refuse_readers(const struct ddl *d, const struct table_desc *t, int16_t number)
{
    struct descriptors        users = catalog_users_of(d->v, d->a, t->oid);
    const struct table_desc **tables = users.tables;
    size_t                    count = users.table_count;

    for (size_t i = 0; i < t->trigger_count; i++)
        if (trigger_uses_column(t, &t->triggers[i], number))
            return status_detail(
                status_new(ST_FEATURE_NOT_SUPPORTED,
                           "cannot alter type of a column used in a trigger definition"),
                "trigger %s on table %s depends on column \"%s\"", t->triggers[i].name, t->name,
                t->columns[number - 1].name);
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(refuse_policies(tables[i], t, number));
        TRY_RETURN(refuse_rules(tables[i], t, number));
    }
    for (size_t i = 0; i < count; i++)
        for (size_t j = 0; j < tables[i]->depends_count; j++)
            if (tables[i]->depends[j].table_oid == t->oid && tables[i]->depends[j].column == number)
                return status_detail(
                    status_new(ST_FEATURE_NOT_SUPPORTED,
                               "cannot alter type of a column used by a view or rule"),
                    "rule _RETURN on view %s depends on column \"%s\"", tables[i]->name,
                    t->columns[number - 1].name);
    for (size_t i = 0; i < users.named_count; i++)
        TRY_RETURN(refuse_named(d, users.named[i], t, number));
    return STATUS_OK;
}

static status refuse_generated(const struct ddl *d, const struct table_desc *t, int16_t number)
{
    for (size_t i = 0; i < t->column_count; i++) {
        bool *used = ARENA_ARRAY(d->a, bool, COLUMNS_MAX);

        if (!t->columns[i].generated_stored || t->columns[i].dropped)
            continue;
        TRY_RETURN(text_columns(d, t, t->columns[i].default_text, used));
        if (used[number - 1])
            return status_detail(
                status_new(ST_FEATURE_NOT_SUPPORTED,
                           "cannot alter type of a column used by a generated column"),
                "Column \"%s\" is used by generated column \"%s\".", t->columns[number - 1].name,
                t->columns[i].name);
    }
    return STATUS_OK;
}

static status refuse_change(const struct ddl *d, const struct table_desc *t, int16_t number)
{
    if (d->alteration->retyped[number - 1])
        return status_new(ST_FEATURE_NOT_SUPPORTED, "cannot alter type of column \"%s\" twice",
                          t->columns[number - 1].name);
    TRY_RETURN(column_refuse_readers(d, t, number));
    TRY_RETURN(row_type_refuse_retyping(d, t, number));
    return refuse_generated(d, t, number);
}

/* ---- values ---- */

static status cannot_cast(const struct ddl *d, const struct column_desc *c, bool has_using)
{
    const char *type = catalog_type_format(d->v, d->a, c->type, c->typmod);

    if (has_using)
        return status_hint(status_new(ST_DATATYPE_MISMATCH,
                                      "result of USING clause for column \"%s\" cannot be "
                                      "cast automatically to type %s",
                                      c->name, type),
                           "You might need to add an explicit cast.");
    return status_hint(status_new(ST_DATATYPE_MISMATCH,
                                  "column \"%s\" cannot be cast automatically to type %s", c->name,
                                  type),
                       "You might need to specify \"USING %s::%s\".", c->name, type);
}

/* A bare literal takes the type of the column, as in an assignment. */
static bool is_literal(const PgQuery__Node *node)
{
    return node->node_case == PG_QUERY__NODE__NODE_A_CONST;
}

static status new_type(const struct ddl *d, const PgQuery__ColumnDef *def, struct column_desc *c)
{
    TRY_RETURN(column_type(d, def->type_name, &c->type, &c->typmod));
    return column_collation(d, def->coll_clause, c->type, &c->collation);
}

status alter_prepare_type(const struct ddl *d, int16_t number, const PgQuery__ColumnDef *def)
{
    const struct table_desc  *before = d->alteration->before;
    const struct column_desc *c = &before->columns[number - 1];
    struct column_desc        to = *c, *after = &to;
    const PgQuery__Node      *using_ = def->raw_default;
    struct expr              *e, **out = &d->alteration->computed[number - 1];
    status                    st;

    TRY_RETURN(by_row_keep_column(before, number, "alter the type of"));
    TRY_RETURN(new_type(d, def, after));
    if (d->job != NULL && after->type >= OID_FIRST_USER)
        return STATUS_NO_DATA; /* no job: nothing would lock the type while it runs */
    if (c->identity != IDENTITY_NONE)
        TRY_RETURN(column_refuse_identity_type(after));
    if (c->generated_stored && using_ != NULL)
        return status_detail(status_new(ST_INVALID_COLUMN_DEFINITION,
                                        "cannot specify USING when altering type of generated "
                                        "column"),
                             "Column \"%s\" is a generated column.", c->name);

    if (using_ != NULL && is_literal(using_))
        return bind_expression_node(d->c, d->a, using_, d->text, before, after->type, after->typmod,
                                    "transform expression", out);
    if (using_ != NULL) {
        TRY_RETURN(bind_expression_node(d->c, d->a, using_, d->text, before, 0, -1,
                                        "transform expression", &e));
    } else {
        e = expr_new(d->a, EXPR_COLUMN, c->type, c->typmod, -1);
        e->column.column = number;
        e->collation = c->collation;
    }
    st = bind_coerce_assignment(d->c, d->a, e, after->type, after->typmod, c->name, out);
    if (status_code(st) != ST_DATATYPE_MISMATCH)
        return st;
    st_clear(st);
    return cannot_cast(d, after, using_ != NULL);
}

/* Widening a text type does not change stored data. */
static bool is_relabel(const struct ddl *d, const struct column_desc *from,
                       const struct column_desc *to)
{
    bool strings = (from->type == OID_TEXT || from->type == OID_VARCHAR) &&
                   (to->type == OID_TEXT || to->type == OID_VARCHAR);

    if (from->collation != to->collation &&
        (MAX(from->collation, to->collation) >= OID_FIRST_USER ||
         collation_default_locale(d->v, d->a) != NULL))
        return false; /* indexes may store sort keys */
    if (from->type == to->type && from->typmod == to->typmod)
        return true;
    if (!strings)
        return false;
    return to->typmod < 0 || (from->typmod >= 0 && to->typmod >= from->typmod);
}

/* Whether USING only names the column, perhaps with casts that keep all its values. Migration tools
 * write that for every change of a type. */
static bool is_own_value(const struct expr *e, const struct column_desc *c)
{
    for (e = expr_uncast(e, KEEPS_VALUE); e->kind == EXPR_CALL && e->call.is_cast &&
                                          e->call.fn->user == NULL && c->type == OID_VARCHAR &&
                                          e->type == OID_VARCHAR && c->typmod >= 0 &&
                                          e->typmod >= c->typmod;)
        e = expr_uncast(e->call.args[0], KEEPS_VALUE);
    return e->kind == EXPR_COLUMN && e->column.column == c->number;
}

/* ---- defaults ---- */

static status convert_default(const struct ddl *d, const struct table_desc *t,
                              struct column_desc *c)
{
    struct expr           *e, *coerced;
    SCOPED(buf) struct buf text = {0};
    status                 st;

    if (c->default_text == NULL || c->identity != IDENTITY_NONE)
        return STATUS_OK;
    TRY_RETURN(bind_expression_text(d->c, d->a, c->default_text, c->generated_stored ? t : NULL, 0,
                                    -1, &e));
    st = bind_coerce_assignment(d->c, d->a, e, c->type, c->typmod, c->name, &coerced);
    if (status_code(st) == ST_DATATYPE_MISMATCH) {
        st_clear(st);
        return status_new(ST_DATATYPE_MISMATCH,
                          "%s for column \"%s\" cannot be cast automatically to type %s",
                          c->generated_stored ? "generation expression" : "default", c->name,
                          catalog_type_format(d->v, d->a, c->type, c->typmod));
    }
    TRY_RETURN(st);
    buf_init(&text, NULL);
    TRY_RETURN(
        deparse_expr(d->c, d->a, coerced, c->generated_stored ? t : NULL, DEPARSE_STORED, &text));
    c->default_text = arena_strdup(d->a, buf_cstr(&text));
    return c->generated_stored ? fixed_context_record(d->c, d->a, t, coerced, &c->context)
                               : STATUS_OK;
}

status retype_identity(const struct ddl *d, const struct column_desc *c)
{
    PgQuery__String          text = PG_QUERY__STRING__INIT;
    PgQuery__Node            word = PG_QUERY__NODE__INIT, *words[] = {&word};
    PgQuery__TypeName        type = PG_QUERY__TYPE_NAME__INIT;
    PgQuery__Node            arg = PG_QUERY__NODE__INIT, option = PG_QUERY__NODE__INIT;
    PgQuery__DefElem         as = PG_QUERY__DEF_ELEM__INIT;
    PgQuery__Node           *options[] = {&option};
    const struct table_desc *sequence;
    struct table_desc       *copy;
    char                     name[] = "as";

    if (c->identity == IDENTITY_NONE)
        return STATUS_OK;
    TRY_RETURN(catalog_table_by_oid_for_change(d->v, c->sequence_oid, &sequence));
    if (sequence == NULL)
        return STATUS_OK;
    text.sval = arena_strdup(d->a, type_by_oid(c->type)->name);
    word.node_case = PG_QUERY__NODE__NODE_STRING;
    word.string = &text;
    type.names = words;
    type.n_names = 1;
    type.typemod = type.location = -1;
    arg.node_case = PG_QUERY__NODE__NODE_TYPE_NAME;
    arg.type_name = &type;
    as.defname = name;
    as.arg = &arg;
    option.node_case = PG_QUERY__NODE__NODE_DEF_ELEM;
    option.def_elem = &as;
    copy = table_desc_copy(d->a, sequence, 0);
    TRY_RETURN(sequence_apply_options(d, copy, options, 1, false));
    return catalog_put_table(d->v, copy);
}

/* ---- the subcommand ---- */

status alter_type(const struct ddl *d, const struct table_desc *now, int16_t number,
                  const PgQuery__ColumnDef *def)
{
    struct table_desc        *t = table_desc_copy(d->a, now, 0);
    struct column_desc       *c = &t->columns[number - 1];
    const struct column_desc *old = &now->columns[number - 1];

    TRY_RETURN(new_type(d, def, c));
    TRY_RETURN(refuse_change(d, now, number));
    if (d->job == NULL)
        TRY_RETURN(retype_identity(d, c));
    TRY_RETURN(convert_default(d, now, c));
    c->storage = 0;
    d->alteration->retyped[number - 1] = true;
    if (!is_relabel(d, old, c) ||
        (def->raw_default != NULL && !is_own_value(d->alteration->computed[number - 1], old))) {
        c->conversion_count += gate_is_open(catalog_view_txns(d->v), GATE_PAIRED_TABLES);
        ddl_events_note_rewrite(d, t, REWRITE_FOR_TYPE);
        TRY_RETURN(alter_new_storage(d, t));
    }
    return catalog_put_table(d->v, t);
}

status alter_type_publish(const struct ddl *d, const struct table_desc *t, int16_t number)
{
    TRY_RETURN(column_refuse_readers(d, t, number)); /* may have appeared during the job */
    TRY_RETURN(row_type_refuse_retyping(d, t, number));
    TRY_RETURN(retype_identity(d, &t->columns[number - 1]));
    return catalog_put_table(d->v, t);
}

/* ---- stored SQL that uses the column ---- */

static status uses_retyped(const struct ddl *d, const char *text, bool *uses)
{
    const struct alteration *al = d->alteration;
    bool                    *used = ARENA_ARRAY(d->a, bool, COLUMNS_MAX);

    *uses = false;
    if (text == NULL)
        return STATUS_OK;
    TRY_RETURN(text_columns(d, al->before, text, used));
    for (size_t i = 0; i < al->before->column_count; i++)
        *uses |= used[i] && al->retyped[i];
    return STATUS_OK;
}

/* Bind the text to the new types, and store its new form. */
static status retype_text(const struct ddl *d, const struct table_desc *t, uint32_t type,
                          const char **text, struct expr **bound)
{
    SCOPED(buf) struct buf out = {0};
    bool                   uses;

    *bound = NULL;
    TRY_RETURN(uses_retyped(d, *text, &uses));
    if (!uses)
        return STATUS_OK;
    TRY_RETURN(bind_expression_text(d->c, d->a, *text, t, type, -1, bound));
    buf_init(&out, NULL);
    TRY_RETURN(deparse_expr(d->c, d->a, *bound, t, DEPARSE_STORED, &out));
    *text = arena_strdup(d->a, buf_cstr(&out));
    return STATUS_OK;
}

static status retype_index(const struct ddl *d, const struct table_desc *t, struct index_desc *x)
{
    struct expr *e;

    for (size_t i = 0; i < x->part_count; i++) {
        struct index_part *p = &x->parts[i];

        if (p->column != 0) {
            p->type = t->columns[p->column - 1].type;
            continue;
        }
        TRY_RETURN(retype_text(d, t, 0, &p->expression_text, &e));
        if (e == NULL)
            continue;
        TRY_RETURN(index_refuse_mutable(d, e, "expression"));
        p->type = e->type;
        if (e->kind == EXPR_COLUMN) { /* a::text, and a is text now */
            p->column = e->column.column;
            p->expression_text = NULL;
        }
    }
    TRY_RETURN(index_settle(d, t, x));
    TRY_RETURN(retype_text(d, t, OID_BOOL, &x->predicate_text, &e));
    return e == NULL ? STATUS_OK : index_refuse_mutable(d, e, "predicate");
}

static status bind_text(const struct ddl *d, const struct table_desc *t, const char *text)
{
    struct expr *e;

    return text != NULL ? bind_expression_text(d->c, d->a, text, t, 0, -1, &e) : STATUS_OK;
}

/* Bind the stored SQL of one use. A column's type has none. */
static status bind_use(const struct ddl *d, const struct table_desc *t, const struct use *u)
{
    struct query *q;

    if (u->part == USE_WHOLE && t->view_text != NULL)
        return bind_view_text(d->c, d->a, t, &q);
    if (u->part == USE_DEFAULT || u->part == USE_COLUMN)
        return bind_text(d, t, t->columns[u->sub - 1].default_text);
    return u->part == USE_CONSTRAINT
               ? bind_text(d, t, table_constraint_by_oid(t, u->sub)->check_text)
               : STATUS_OK;
}

/* Statistics objects on the table, and stored SQL that constructs its row type, must still bind. */
static status bind_users(const struct ddl *d, const struct table_desc *t)
{
    struct descriptors        users = catalog_users_of(d->v, d->a, t->oid);
    const struct named_desc **objects;
    struct statistics_object  ignored;
    size_t                    count;

    TRY_RETURN(statistics_objects_of(d->v, d->a, t->oid, &objects, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(statistics_object_read(d->c, d->a, objects[i], &ignored));
    for (size_t i = 0; i < users.table_count; i++) {
        const struct table_desc *user = users.tables[i];
        struct uses              uses = table_uses(d->v, d->a, user);

        for (size_t k = 0; k < uses.count; k++) {
            status st = uses.items[k].used == relation_row_type(t)
                            ? bind_use(d, user, &uses.items[k])
                            : STATUS_OK;

            if (!st_ok(st))
                return status_wrap(st, "%s \"%s\" uses the row type of \"%s\"", relation_noun(user),
                                   user->name, t->name);
        }
    }
    return STATUS_OK;
}

/* The SQL may belong to any owner. */
static status check_users(const struct ddl *d, const struct table_desc *t)
{
    struct actor user = ddl_act_as(d, OID_ROLE_BOOTSTRAP);
    status       st = bind_users(d, t);

    ddl_act_again(d, user);
    return st;
}

status alter_attribute_type(const struct ddl *d, const struct table_desc *t, int16_t number)
{
    TRY_RETURN(column_refuse_readers(d, t, number));
    TRY_RETURN(row_type_refuse_retyping(d, t, number));
    TRY_RETURN(catalog_put_table(d->v, t));
    return check_users(d, t);
}

status alter_retype_texts(const struct ddl *d)
{
    const struct table_desc *now;
    struct table_desc       *t;
    struct expr             *e;
    bool                     any = false;

    for (size_t i = 0; i < COLUMNS_MAX; i++)
        any |= d->alteration->retyped[i];
    if (!any)
        return STATUS_OK;
    TRY_RETURN(catalog_table_by_oid_for_change(d->v, d->alteration->table, &now));
    t = table_desc_copy(d->a, now, 0);
    for (size_t i = 0; i < t->index_count; i++) {
        TRY_RETURN(retype_index(d, t, &t->indexes[i]));
        TRY_RETURN(index_versions_extend(d->c, d->a, t, &t->indexes[i]));
    }
    for (size_t i = 0; i < t->constraint_count; i++)
        TRY_RETURN(retype_text(d, t, OID_BOOL, &t->constraints[i].check_text, &e));
    TRY_RETURN(catalog_put_table(d->v, t));
    return check_users(d, t);
}
