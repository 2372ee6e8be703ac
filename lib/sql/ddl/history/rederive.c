#include "sql/ddl/history/rederive.h"

#include "jobs/runner.h"
#include "sql/bind/effects.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/fixed_context.h"
#include "sql/bind/partition_bound.h"
#include "sql/catalog/named/types.h"
#include "sql/copier/copier.h"
#include "sql/ddl/hierarchy/hierarchy.h"
#include "sql/ddl/index.h"
#include "sql/ddl/named/domain.h"
#include "sql/eval/eval.h"
#include "sql/search/objects.h"
#include "sql/table/disclose.h"
#include "sql/table/index_versions.h"
#include "sql/table/table_check.h"

enum { NAMED_ROWS_MAX = 5 };

struct rederiving {
    const struct ddl        *d;
    unsigned                 flags;
    const struct table_desc *table;
};

/* Whether an expression or a constraint has failed, rather than the cluster. */
static bool is_about_rows(status st)
{
    return !st_ok(st) && !job_error_is_transient(st) &&
           (status_code(st) == ST_WRONG_STATE || strchr("5X", status_sqlstate(st)[0]) == NULL);
}

/* A function refers to an object that is missing or forbidden, or needs a session. */
static bool cannot_run(status st)
{
    return is_about_rows(st) &&
           (strncmp(status_sqlstate(st), "42", 2) == 0 || status_code(st) == ST_UNDEFINED_SCHEMA ||
            status_code(st) == ST_FEATURE_NOT_SUPPORTED);
}

/* ---- which expressions are evaluated ---- */

struct usage {
    bool runs_code;     /* a routine, or a user's text search objects */
    bool has_user_type; /* whose labels, fields and casts can change */
    bool has_ids;
};

static bool note_usage(struct expr **place, void *usage)
{
    struct usage      *u = usage;
    const struct expr *e = *place;

    if (e->type == OID_REGCONFIG || e->type == OID_REGDICTIONARY)
        u->runs_code |= e->kind != EXPR_CONST || e->constant.value.i >= OID_FIRST_USER;
    u->runs_code |= (expr_own_effects(e) & EFFECT_ROUTINE) != 0;
    u->has_user_type |= type_oid_is_user(e->type);
    u->has_ids |= type_holds_ids(type_by_oid(e->type)) ||
                  (e->kind == EXPR_COLUMN && e->column.column == TABLE_OID_COLUMN);
    return expr_walk_children(*place, note_usage, u);
}

/* A routine may use any object by name, so nothing shows that its results are unchanged. `e` may be
 * NULL. */
static bool may_have_changed(struct expr *e, unsigned flags)
{
    struct usage u = {0};

    if (e == NULL)
        return false;
    (void)note_usage(&e, &u);
    return u.runs_code || (flags & REDERIVE_OTHER_COLLATION) ||
           (u.has_user_type && expr_effects(e, EFFECT_INPUT | EFFECT_OUTPUT | EFFECT_STABLE)) ||
           (u.has_ids && (flags & REDERIVE_NEW_IDS) && !expr_calls_volatile(e));
}

/* ---- constraints ---- */

/* A check that reads the clock, the session or tables holds only when a row is written. Its rows may
 * fail it today even if the table had never been away, so such a failure means nothing. */
static bool is_lasting(struct expr **place, UNUSED void *ctx)
{
    const struct function *fn = expr_function(*place);

    if (fn != NULL && fn->volatility != VOLATILITY_IMMUTABLE && (fn->effects & EFFECTS_IMPURE) != 0)
        return false;
    return expr_walk_children(*place, is_lasting, NULL);
}

static bool must_test(struct expr *e, unsigned flags)
{
    return is_lasting(&e, NULL) &&
           (may_have_changed(e, flags) || expr_depends_on(e, DEPENDS_QUOTING | DEPENDS_RESULTS));
}

struct validation {
    struct sql_context        *c;
    const struct table_layout *layout;
    table_row_fn              *check; /* fails with CHECK_VIOLATION */
    void                      *arg;
    uint64_t                   violations;
    struct buf                *detail;
    effect_set
         impure_effects;   /* if a failed evaluation has recorded one, the failure means nothing */
    bool may_need_session; /* by the declarations of its routines */
    bool is_impure;
};

static status validate_row(void *validation, const struct table_row *row, struct arena *a)
{
    struct validation *v = validation;
    effect_set         before = v->c->effects;

    v->c->effects = 0;
    status st = v->check(v->arg, row, a);

    v->is_impure = is_about_rows(st) && (v->c->effects & v->impure_effects) != 0;
    v->is_impure |= v->may_need_session && cannot_run(st);
    v->c->effects |= before;
    if (v->is_impure)
        return st;
    if (status_code(st) != ST_CHECK_VIOLATION)
        return is_about_rows(st) ? with_failing_row(st, v->c, v->layout, row, NULL) : st;
    if (v->violations++ < NAMED_ROWS_MAX) {
        st = with_failing_row(st, v->c, v->layout, row, NULL);
        if (status_fields(st) != NULL && status_fields(st)->detail != NULL)
            buf_printf(v->detail, "%s ", status_fields(st)->detail);
    }
    st_clear(st);
    return STATUS_OK;
}

/* What the functions of a check write is rolled back. */
static status validate_rows(const struct rederiving *r, const char *name, const struct expr *e,
                            table_row_fn *check, void *arg)
{
    const struct ddl      *d = r->d;
    SCOPED(buf) struct buf detail = {.heap = arena_heap(d->a)};
    struct validation      v = {
             d->c,
             .check = check,
             .arg = arg,
             .detail = &detail,
             .impure_effects = name != NULL ? EFFECTS_IMPURE : 0,
             .may_need_session = name != NULL && expr_effects(e, EFFECT_STABLE | EFFECT_VOLATILE) != 0};
    struct table    *table;
    txn_savepoint_id start;

    TRY_RETURN(txn_savepoint(d->c->txn, &start));
    TRY_RETURN(ddl_open_table(d, r->table, &table));
    v.layout = table_layout_of(table);
    status st = table_catch_up(table);

    if (st_ok(st))
        st = table_read_chunk(table, &(struct table_chunk){0}, NULL, validate_row, &v);
    table_close(table);
    if (v.is_impure)
        st_clear(st);
    else
        TRY_RETURN(st);
    TRY_RETURN(txn_rollback_to(d->c->txn, start));
    TRY_RETURN(txn_release(d->c->txn, start));
    if (v.violations == 0 || v.is_impure)
        return STATUS_OK;
    st = name != NULL ? status_new(ST_CHECK_VIOLATION,
                                   "check constraint \"%s\" is violated by rows of relation \"%s\"",
                                   name, r->table->name)
                      : status_new(ST_CHECK_VIOLATION,
                                   "partition constraint is violated by rows of relation \"%s\"",
                                   r->table->name);
    st = status_detail(st, "%sNumber of failing rows: %llu.", buf_cstr(&detail),
                       (unsigned long long)v.violations);
    return status_object_names(st, NULL, r->table->name, NULL, NULL, name);
}

static status check_condition(void *condition, const struct table_row *row, struct arena *a)
{
    datum holds;
    bool  is_unknown = false;

    TRY_RETURN(eval_one(condition, &(struct eval_row){.values = row->values, .nulls = row->nulls},
                        a, &holds, &is_unknown));
    return is_unknown || holds.b ? STATUS_OK : status_new(ST_CHECK_VIOLATION, "it is false");
}

/* `name` is NULL for the bound of a partition. `text` may be NULL. */
static status validate_condition(const struct rederiving *r, const char *name, const char *text,
                                 const char *context)
{
    const struct ddl   *d = r->d;
    struct eval_context ec = {.c = d->c, .arena = d->a, .batch_rows = 1};
    struct expr        *e = NULL;
    struct eval        *condition;

    if (text != NULL)
        TRY_RETURN(bind_derived_text(d->c, d->a, text, context, r->table, OID_BOOL, -1, &e));
    if (e == NULL || (name != NULL && !must_test(e, r->flags)))
        return STATUS_OK;
    TRY_RETURN(collate_expression(d->c, d->a, e));
    expr_over_row(d->a, r->table, &e);
    TRY_RETURN(eval_compile(&ec, e, &condition));
    status st = validate_rows(r, name, e, check_condition, condition);

    if (name == NULL || context == NULL || status_code(st) != ST_CHECK_VIOLATION ||
        expr_effects(e, EFFECT_STABLE | EFFECT_VOLATILE) == 0)
        return st;
    st_clear(st); /* writers have tested it under their own settings */
    return validate_condition(r, name, text, NULL);
}

static status validate_bounds(const struct rederiving *r)
{
    const struct ddl *d = r->d;

    for (const struct table_desc *t = r->table, *parent; t->hierarchy.is_partition; t = parent) {
        const char  *text = NULL;
        struct expr *e;

        if ((parent = hierarchy_pin(d->v, t->hierarchy.parents[0])) == NULL)
            break;
        for (size_t i = 0; text == NULL && i < parent->hierarchy.partitioning.part_count; i++) {
            TRY_RETURN(partition_key_expression(d->c, d->a, parent, i, parent, &e));
            if (e->kind != EXPR_COLUMN && may_have_changed(e, r->flags))
                TRY_RETURN(
                    partition_bound_condition(d->c, d->a, parent, t->hierarchy.bound, &text));
        }
        TRY_RETURN(validate_condition(r, NULL, text, parent->indexes[0].context));
    }
    return STATUS_OK;
}

static status validate_domain(const struct rederiving *r, const struct named_desc *domain)
{
    const struct ddl *d = r->d;

    for (size_t i = 0; i < domain->type.check_count; i++) {
        const struct domain_check *k = &domain->type.checks[i];
        struct expr               *e;
        table_row_fn              *check;
        void                      *arg;

        TRY_RETURN(bind_expression_text(d->c, d->a, k->text, domain_as_table(d->a, domain),
                                        OID_BOOL, -1, &e));
        if (!k->validated || !must_test(e, r->flags & REDERIVE_OTHER_COLLATION))
            continue;
        TRY_RETURN(domain_row_check(d, domain, k->text, r->table, &check, &arg));
        TRY_RETURN(validate_rows(r, k->name, e, check, arg));
    }
    return STATUS_OK;
}

static status validate_constraints(const struct rederiving *r)
{
    const struct table_desc  *t = r->table;
    const struct named_desc **types;
    size_t                    count = 0;
    bool                      has_user_type = false;

    TRY_RETURN(validate_bounds(r));
    for (const struct constraint_desc *k = t->constraints; k < t->constraints + t->constraint_count;
         k++)
        if (k->validated)
            TRY_RETURN(validate_condition(r, k->name, k->check_text,
                                          fixed_context_renew(r->d->c, r->d->a, k->context)));
    for (size_t i = 0; i < t->column_count; i++)
        has_user_type |= type_oid_is_user(t->columns[i].type);
    if (has_user_type)
        TRY_RETURN(catalog_list_named(r->d->v, r->d->a, OBJECT_TYPE, &types, &count));
    for (size_t i = 0; i < count; i++) {
        if (types[i]->type.check_count > 0 &&
            type_contains(r->d, t->oid + OID_ROW_TYPE_OFFSET, types[i]->oid))
            TRY_RETURN(validate_domain(r, types[i]));
        TRY_RETURN(sql_maybe_yield(r->d->c));
    }
    return STATUS_OK;
}

/* ---- indexes ---- */

/* The copier has translated the OIDs in entries, and the caller handles another collation. */
static bool index_may_have_changed(const struct index_layout *ix)
{
    for (size_t i = 0; i < ix->part_count; i++)
        if (may_have_changed(ix->parts[i].expression, 0))
            return true;
    return may_have_changed(ix->predicate, 0);
}

static status rebuild_if_different(const struct rederiving *r, size_t position)
{
    const struct ddl  *d = r->d;
    struct table_desc *t = table_desc_copy(d->a, catalog_pin_table(d->v, r->table->oid), 0);
    bool               is_right;

    TRY_RETURN(table_check_index(d->c, t, position, &is_right));
    if (is_right)
        return STATUS_OK;
    ddl_notice(d,
               status_new(ST_SUCCESS,
                          "rebuilding index \"%s\": its expressions now return different results",
                          t->indexes[position].name));
    return index_rebuild(d, t, position);
}

/* A function may read a table that is recovered next. Until then, its index is outdated. */
static status verify_index(const struct rederiving *r, size_t position)
{
    const struct ddl *d = r->d;
    txn_savepoint_id  start;

    TRY_RETURN(txn_savepoint(d->c->txn, &start));
    status st = rebuild_if_different(r, position);

    if (!cannot_run(st))
        return st_ok(st) ? txn_release(d->c->txn, start) : st;
    ddl_warning(d, status_new(ST_SUCCESS,
                              "index \"%s\" is outdated until you run REINDEX: a function that it "
                              "uses fails with SQLSTATE %s",
                              r->table->indexes[position].name, status_sqlstate(st)));
    st_clear(st);
    TRY_RETURN(txn_rollback_to(d->c->txn, start));
    TRY_RETURN(txn_release(d->c->txn, start));
    struct table_desc *t = table_desc_copy(d->a, catalog_pin_table(d->v, r->table->oid), 0);

    index_versions_distrust(d->a, &t->indexes[position]);
    return catalog_put_table(d->v, t);
}

/* ---- tables ---- */

static status rederive(const struct rederiving *r)
{
    const struct table_layout *l;

    TRY_RETURN(validate_constraints(r));
    TRY_RETURN(table_layout_new(r->d->c, r->d->a, r->table, &l));
    for (size_t i = 1; i < l->index_count; i++)
        if (!l->indexes[i].has_other_icu && index_may_have_changed(&l->indexes[i]))
            TRY_RETURN(verify_index(r, i));
    return STATUS_OK;
}

static status rederive_all(struct rederiving *r, const uint32_t *oids, size_t count)
{
    const struct ddl *d = r->d;

    for (size_t i = 0; i < count; i++) { /* an older release may have defined it */
        struct table_desc *t = table_desc_copy(d->a, catalog_pin_table(d->v, oids[i]), 0);
        bool               has_changed;

        TRY_RETURN(index_versions_adopt(d->c, d->a, t, &has_changed));
        if (has_changed)
            TRY_RETURN(catalog_put_table(d->v, t));
    }
    txn_step_within_statement(d->c->txn);
    for (size_t i = 0; i < count; i++) {
        r->table = catalog_pin_table(d->v, oids[i]);
        if (r->table->kind != RELATION_TABLE || table_is_partitioned(r->table))
            continue;
        struct actor user = ddl_act_for(d, r->table);
        status       st = rederive(r);

        ddl_act_again(d, user);
        TRY_RETURN(st);
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    return STATUS_OK;
}

status rederive_tables(const struct ddl *d, const uint32_t *oids, size_t count, unsigned flags)
{
    status st = rederive_all(&(struct rederiving){d, flags, NULL}, oids, count);

    if (!is_about_rows(st))
        return st;
    if (cannot_run(st))
        return status_hint(status_wrap(st, "cannot evaluate a function of the table"),
                           "Replace the function with one that can run here, or recover the whole "
                           "database under another name.");
    return status_hint(status_wrap(st, "the old rows do not fit the current definitions"),
                       "First restore the old definitions of the table's functions and types, "
                       "or recover the whole database under another name.");
}
