#include "sql/ddl/history/rederive.h"

#include "jobs/runner.h"
#include "sql/bind/partition_bound.h"
#include "sql/catalog/placement/storage_ids.h"
#include "sql/catalog/named/types.h"
#include "sql/ddl/named/domain.h"
#include "sql/ddl/history/drift.h"
#include "sql/ddl/hierarchy/hierarchy.h"
#include "sql/ddl/index.h"
#include "sql/ddl/history/undrop.h"

struct rederiving {
    const struct ddl   *d;
    struct drift_survey survey;
    bool                is_dry_run, has_new_ids, has_other_collation;
    enum drift          rebuilds_from;
};

/* ---- the old catalog in history ---- */

/* The committed version. as_of_get() would include the changes of the transaction that ran the
 * DROP. */
static status find_in_history(const struct ddl *d, void *as_of, struct descriptor now,
                              struct descriptor *out)
{
    return catalog_read(d->v, ((struct as_of_catalog *)as_of)->reader, now.kind, now.oid, out);
}

static const char *schema_name(const struct catalog_view *v, struct descriptor x)
{
    const struct schema_desc *schema = catalog_peek_schema(v, descriptor_schema(x));

    return schema != NULL ? schema->name : "";
}

static bool has_kept_name(const struct ddl *d, const struct catalog_view *past,
                          struct descriptor old)
{
    struct descriptor now = catalog_peek(d->v, old.kind, old.oid);

    return now.any != NULL && ddl_equal(drift_name(old), drift_name(now)) &&
           ddl_equal(schema_name(past, old), schema_name(d->v, now));
}

static status list_lost_in_history(const struct ddl *d, void *as_of, old_name_fn *fn, void *ctx)
{
    struct catalog_view *past;
    size_t               count;

    TRY_RETURN(catalog_view_open(catalog_view_catalog(d->v),
                                 ((struct as_of_catalog *)as_of)->reader,
                                 catalog_view_database(d->v), &past));
    const struct descriptor *all = drift_list_with_roles(past, d->a, &count);

    for (size_t i = 0; i < count; i++)
        if (drift_name(all[i]) != NULL && !has_kept_name(d, past, all[i]))
            fn(ctx, all[i]);
    catalog_view_close(past);
    return STATUS_OK;
}

struct old_catalog old_catalog_as_of(struct as_of_catalog *e)
{
    return (struct old_catalog){find_in_history, list_lost_in_history, e};
}

/* ---- functions that fail ---- */

/* Whether an expression or a constraint has failed, rather than the cluster. */
static bool is_about_rows(status st)
{
    return !st_ok(st) && !job_error_is_transient(st) &&
           (status_code(st) == ST_WRONG_STATE || strchr("5X", status_sqlstate(st)[0]) == NULL);
}

/* A body names something that is dropped, or that only its callers have on their search path. */
static bool is_unresolved_name(status st)
{
    return status_code(st) == ST_UNDEFINED_FUNCTION || status_code(st) == ST_UNDEFINED_TABLE ||
           status_code(st) == ST_UNDEFINED_OBJECT || status_code(st) == ST_UNDEFINED_SCHEMA;
}

/* End the savepoint `start` of a step whose result is `st`. A function that cannot run says nothing
 * about the rows, and must not prevent their recovery: it may read a table that is restored next.
 * So the step is undone with a warning, which begins with `outcome`. If no definition has changed,
 * this applies to any error of a function. */
static status end_step(const struct ddl *d, txn_savepoint_id start, status st, enum drift drift,
                       const char *outcome)
{
    if (drift == DRIFT_FOUND ? is_unresolved_name(st)
                             : is_about_rows(st) && status_code(st) != ST_UNIQUE_VIOLATION &&
                                   status_code(st) != ST_EXCLUSION_VIOLATION) {
        ddl_warning(d, status_new(ST_SUCCESS, "%s: a function that it uses fails with SQLSTATE %s",
                                  outcome, status_sqlstate(st)));
        st_clear(st);
        st = txn_rollback_to(d->c->txn, start);
    }
    return st_ok(st) ? txn_release(d->c->txn, start) : st;
}

/* ---- shared by the steps ---- */

/* Whether to recompute or revalidate. Suspected drift only causes a warning. */
static bool is_due(const struct rederiving *r, enum drift drift, const char *noun, const char *name)
{
    if (drift == DRIFT_SUSPECTED && !r->is_dry_run)
        ddl_warning(
            r->d,
            status_new(ST_SUCCESS,
                       "%s \"%s\" was not evaluated again, because its function is not immutable: "
                       "a definition that it uses may have changed, so check the rows",
                       noun, name));
    return drift == DRIFT_FOUND;
}

static const struct table_desc *pin_parent(const struct ddl *d, const struct table_desc *t)
{
    return t->hierarchy.is_partition ? hierarchy_pin(d->v, t->hierarchy.parents[0]) : NULL;
}

/* Any expression may depend on the default collation. */
static status drift_of_expression(struct rederiving *r, const struct table_desc *t,
                                  const char *text, enum drift *drift)
{
    if (text != NULL && r->has_other_collation)
        *drift = DRIFT_FOUND;
    return drift_of_text(&r->survey, t, text, drift);
}

static status drift_of_parts(struct rederiving *r, const struct table_desc *t,
                             const struct index_part *parts, size_t count, enum drift *drift)
{
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(drift_of_expression(r, t, parts[i].expression_text, drift));
        TRY_RETURN(drift_of_object(&r->survey, parts[i].exclusion_operator, drift));
    }
    return STATUS_OK;
}

/* ---- generated columns ---- */

static status rewrite(const struct ddl *d, const struct table_desc *before, struct expr **computed)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);
    uint32_t           storage;

    TRY_RETURN(catalog_new_oid(d->v, &storage));
    t->storage_id = storage;
    TRY_RETURN(storage_id_settle(d->v, t));
    for (size_t i = 0; i < t->column_count; i++)
        t->columns[i].missing_text = NULL;
    TRY_RETURN(catalog_put_table(d->v, t));
    TRY_RETURN(rewrite_table(d, before, t, computed));
    for (size_t i = 1; i < t->index_count; i++)
        TRY_RETURN(index_verify(d, t, i));
    return STATUS_OK;
}

static status recompute_columns(struct rederiving *r, const struct table_desc *t,
                                bool *is_rewritten)
{
    const struct ddl *d = r->d;
    struct expr     **computed = ARENA_ARRAY(d->a, struct expr *, t->column_count + 1);
    txn_savepoint_id  start;

    for (size_t i = 0; i < t->column_count; i++) {
        const struct column_desc *c = &t->columns[i];
        enum drift                drift = DRIFT_IMPOSSIBLE;

        if (c->generated_stored && !c->dropped)
            TRY_RETURN(drift_of_expression(r, t, c->default_text, &drift));
        if (!is_due(r, drift, "generated column", c->name))
            continue;
        ddl_notice(
            d,
            status_new(
                ST_SUCCESS,
                "recomputing column \"%s\" of table \"%s\": a definition that it uses may differ",
                c->name, t->name));
        TRY_RETURN(
            bind_expression_text(d->c, d->a, c->default_text, t, c->type, c->typmod, &computed[i]));
        *is_rewritten = !r->is_dry_run;
    }
    if (!*is_rewritten)
        return STATUS_OK;
    TRY_RETURN(txn_savepoint(d->c->txn, &start));
    status st = rewrite(d, t, computed);

    *is_rewritten = st_ok(st);
    return end_step(
        d, start, st, DRIFT_FOUND,
        arena_printf(d->a, "table \"%s\" keeps its old generated values until you UPDATE its rows",
                     t->name));
}

/* A generated column may be on either side of a key. */
static status verify_keys(const struct ddl *d, const struct table_desc *t)
{
    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].kind == CONSTRAINT_FOREIGN)
            TRY_RETURN(foreign_key_verify(d, t->oid, t->constraints[i].oid));
    for (; t != NULL; t = pin_parent(d, t))
        for (size_t i = 0; i < t->inbound_count; i++)
            TRY_RETURN(
                foreign_key_verify(d, t->inbound[i].table_oid, t->inbound[i].constraint_oid));
    return STATUS_OK;
}

/* ---- indexes ---- */

static status rebuild_indexes(struct rederiving *r, const struct table_desc *t)
{
    const struct ddl *d = r->d;

    for (size_t i = 1; i < t->index_count; i++) {
        const struct index_desc *x = &t->indexes[i];
        enum drift               drift = DRIFT_IMPOSSIBLE;

        TRY_RETURN(drift_of_parts(r, t, x->parts, x->part_count, &drift));
        TRY_RETURN(drift_of_expression(r, t, x->predicate_text, &drift));
        if (drift == DRIFT_FOUND)
            ddl_notice(d,
                       status_new(ST_SUCCESS,
                                  "rebuilding index \"%s\": a definition that it uses may differ",
                                  x->name));
        if (drift < r->rebuilds_from || r->is_dry_run)
            continue;
        struct table_desc *draft = table_desc_copy(d->a, catalog_pin_table(d->v, t->oid), 0);
        txn_savepoint_id   start;

        TRY_RETURN(txn_savepoint(d->c->txn, &start));
        status st = index_rebuild(d, draft, i);

        TRY_RETURN(
            end_step(d, start, st, drift,
                     arena_printf(d->a, "index \"%s\" keeps its old entries until you run REINDEX",
                                  x->name)));
    }
    return STATUS_OK;
}

/* ---- conditions ---- */

static status end_validation(const struct ddl *d, txn_savepoint_id start, status st,
                             const char *noun, const char *name)
{
    return end_step(
        d, start, st, DRIFT_FOUND,
        arena_printf(d->a, "the old rows were not validated against %s \"%s\"", noun, name));
}

static status validate_checks(struct rederiving *r, const struct table_desc *t)
{
    for (size_t i = 0; i < t->constraint_count; i++) {
        const struct constraint_desc *k = &t->constraints[i];
        enum drift                    drift = DRIFT_IMPOSSIBLE;
        txn_savepoint_id              start;

        if (k->kind == CONSTRAINT_CHECK && k->validated)
            TRY_RETURN(drift_of_expression(r, t, k->check_text, &drift));
        if (!is_due(r, drift, "constraint", k->name))
            continue;
        TRY_RETURN(txn_savepoint(r->d->c->txn, &start));
        TRY_RETURN(end_validation(r->d, start, verify_constraint(r->d, t, k, NULL), "constraint",
                                  k->name));
    }
    return STATUS_OK;
}

/* A valid check of a parent would vouch for the rows of its children. */
static status mark_not_valid(const struct ddl *d, uint32_t oid, const char *name)
{
    struct table_desc *t = table_desc_copy(d->a, catalog_pin_table(d->v, oid), 0);

    for (struct constraint_desc *k = t->constraints; k < t->constraints + t->constraint_count;
         k++) {
        if (!ddl_equal(k->name, name) || !k->validated)
            continue;
        k->validated = false;
        TRY_RETURN(catalog_put_table(d->v, t));
        for (size_t i = 0; k->inherit_count > 0 && i < t->hierarchy.parent_count; i++)
            TRY_RETURN(mark_not_valid(d, t->hierarchy.parents[i], name));
    }
    return STATUS_OK;
}

/* A copy translates 't'::regclass, but not the plain number that a check may compare it with. */
static status validate_checks_of_ids(const struct ddl *d, const struct table_desc *t)
{
    for (const struct constraint_desc *k = t->constraints; k < t->constraints + t->constraint_count;
         k++) {
        txn_savepoint_id start;

        if (k->kind != CONSTRAINT_CHECK || !k->validated ||
            (strstr(k->check_text, "'::regclass") == NULL &&
             strstr(k->check_text, "'::regtype") == NULL &&
             strstr(k->check_text, "tableoid") == NULL))
            continue;
        TRY_RETURN(txn_savepoint(d->c->txn, &start));
        status st = verify_constraint(d, t, k, NULL);

        if (status_code(st) == ST_CHECK_VIOLATION) {
            st_clear(st);
            ddl_warning(
                d, status_new(ST_SUCCESS,
                              "constraint \"%s\" of table \"%s\" is marked NOT VALID: it uses an "
                              "OID, and some restored row violates it",
                              k->name, t->name));
            st = mark_not_valid(d, t->oid, k->name);
        }
        TRY_RETURN(
            end_step(d, start, st, DRIFT_NONE,
                     arena_printf(d->a, "the old rows were not validated against constraint \"%s\"",
                                  k->name)));
    }
    return STATUS_OK;
}

static status validate_domain(struct rederiving *r, const struct table_desc *t,
                              const struct named_desc *domain)
{
    const struct ddl *d = r->d;

    for (size_t i = 0; i < domain->type.check_count; i++) {
        const struct domain_check *k = &domain->type.checks[i];
        enum drift                 drift = DRIFT_IMPOSSIBLE;
        txn_savepoint_id           start;

        if (k->validated)
            TRY_RETURN(drift_of_expression(r, domain_as_table(d->a, domain), k->text, &drift));
        if (!is_due(r, drift, "constraint", k->name))
            continue;
        TRY_RETURN(txn_savepoint(d->c->txn, &start));
        TRY_RETURN(end_validation(d, start, domain_validate_table(d, domain, k->text, t),
                                  "constraint", k->name));
    }
    return STATUS_OK;
}

static status validate_domains(struct rederiving *r, const struct table_desc *t)
{
    const struct ddl         *d = r->d;
    const struct named_desc **types;
    size_t                    count;
    enum drift                drift = DRIFT_IMPOSSIBLE;

    for (size_t i = 0; i < t->column_count; i++)
        if (!t->columns[i].dropped)
            TRY_RETURN(drift_of_object(&r->survey, t->columns[i].type, &drift));
    if (drift < DRIFT_SUSPECTED && !r->has_other_collation)
        return STATUS_OK;
    TRY_RETURN(catalog_list_named(d->v, d->a, OBJECT_TYPE, &types, &count));
    for (size_t i = 0; i < count; i++) {
        if (types[i]->type.check_count > 0 &&
            type_contains(d, t->oid + OID_ROW_TYPE_OFFSET, types[i]->oid))
            TRY_RETURN(validate_domain(r, t, types[i]));
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    return STATUS_OK;
}

static status validate_bounds(struct rederiving *r, const struct table_desc *t)
{
    const struct ddl *d = r->d;

    for (const struct table_desc *below = t, *p; (p = pin_parent(d, below)) != NULL; below = p) {
        const struct partitioning *key = &p->hierarchy.partitioning;
        const struct table_desc   *offender = NULL;
        const char                *text = NULL;
        enum drift                 drift = DRIFT_IMPOSSIBLE;
        txn_savepoint_id           start;

        TRY_RETURN(drift_of_parts(r, p, key->parts, key->part_count, &drift));
        if (is_due(r, drift, "the partition key of", p->name))
            TRY_RETURN(partition_bound_condition(d->c, d->a, p, below->hierarchy.bound, &text));
        if (text == NULL)
            continue;
        TRY_RETURN(txn_savepoint(d->c->txn, &start));
        TRY_RETURN(end_validation(d, start, verify_condition(d, p, t, text, false, &offender),
                                  "the partition key of", p->name));
        if (offender != NULL)
            return status_new(ST_CHECK_VIOLATION,
                              "partition constraint of relation \"%s\" is violated by some old row",
                              t->name);
    }
    return STATUS_OK;
}

/* ---- tables ---- */

static status rederive(struct rederiving *r, const struct table_desc *t, bool *is_rewritten)
{
    if (!r->is_dry_run) {
        TRY_RETURN(validate_bounds(r, t));
        TRY_RETURN(validate_domains(r, t));
    }
    TRY_RETURN(recompute_columns(r, t, is_rewritten));
    if (*is_rewritten) /* that has run all checks and filled all indexes */
        return STATUS_OK;
    if (!r->is_dry_run)
        TRY_RETURN(validate_checks(r, t));
    return rebuild_indexes(r, t);
}

static status rederive_all(struct rederiving *r, const uint32_t *oids, size_t count)
{
    const struct ddl *d = r->d;
    bool             *is_rewritten = ARENA_ARRAY(d->a, bool, count + 1);

    txn_step_within_statement(d->c->txn);
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = catalog_pin_table(d->v, oids[i]);

        if (t->kind != RELATION_TABLE || table_is_partitioned(t))
            continue;
        struct actor user = ddl_act_for(d, t);
        status       st = rederive(r, t, &is_rewritten[i]);

        if (st_ok(st) && r->has_new_ids && !r->is_dry_run)
            st = validate_checks_of_ids(d, catalog_pin_table(d->v, oids[i]));
        ddl_act_again(d, user);
        TRY_RETURN(st);
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    for (size_t i = 0; i < count; i++)
        if (is_rewritten[i])
            TRY_RETURN(verify_keys(d, catalog_pin_table(d->v, oids[i])));
    return STATUS_OK;
}

status rederive_tables(const struct ddl *d, struct old_catalog old, const uint32_t *oids,
                       size_t count, unsigned flags)
{
    struct rederiving r = {
        .d = d,
        .survey = {.d = d, .old = old},
        .is_dry_run = (flags & REDERIVE_DRY_RUN) != 0,
        .has_new_ids = (flags & REDERIVE_NEW_IDS) != 0,
        .has_other_collation = (flags & REDERIVE_OTHER_COLLATION) != 0,
        .rebuilds_from = (flags & REDERIVE_DISTRUST_INDEXES) != 0 ? DRIFT_NONE : DRIFT_UNKNOWN};

    umap_init(&r.survey.findings, arena_heap(d->a));
    status st = rederive_all(&r, oids, count);

    umap_deinit(&r.survey.findings);
    if (!is_about_rows(st))
        return st;
    if (status_code(st) == ST_FEATURE_NOT_SUPPORTED && d->c->host == NULL)
        return status_hint(
            status_wrap(
                st, "cannot evaluate a function of the table again after a change of definitions"),
            "Give the function its old definition first, or one that a job can run. Or bring "
            "back the whole database under another name.");
    return status_hint(status_wrap(st, "the old rows do not fit the current definitions"),
                       "Give the functions and types that the table uses their old definitions "
                       "first, or bring back the whole database under another name.");
}
