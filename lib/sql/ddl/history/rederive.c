#include "sql/ddl/history/rederive.h"

#include "jobs/runner.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/partition_bound.h"
#include "sql/catalog/placement/storage_ids.h"
#include "sql/catalog/named/types.h"
#include "sql/copier/copier.h"
#include "sql/ddl/named/domain.h"
#include "sql/ddl/history/drift.h"
#include "sql/ddl/hierarchy/hierarchy.h"
#include "sql/ddl/index.h"
#include "sql/eval/eval.h"
#include "sql/table/table_check.h"

struct rederiving {
    const struct ddl        *d;
    struct drift_survey      survey;
    struct catalog_lookups   lookups; /* of the current step */
    bool                     has_new_ids, has_other_collation, distrusts_indexes;
    /* Of the current table. */
    const struct table_desc *superseded;
    bool                     holds_ids;
};

/* ---- steps: each evaluates one part of a table, under a savepoint ---- */

/* Whether an expression or a constraint has failed, rather than the cluster. */
static bool is_about_rows(status st)
{
    return !st_ok(st) && !job_error_is_transient(st) &&
           (status_code(st) == ST_WRONG_STATE || strchr("5X", status_sqlstate(st)[0]) == NULL);
}

/* A function refers to an object that was dropped, or that the table's owner cannot find or use. */
static bool is_unresolved_name(status st)
{
    return status_code(st) == ST_UNDEFINED_FUNCTION || status_code(st) == ST_UNDEFINED_TABLE ||
           status_code(st) == ST_UNDEFINED_OBJECT || status_code(st) == ST_UNDEFINED_SCHEMA ||
           status_code(st) == ST_INSUFFICIENT_PRIVILEGE;
}

struct step {
    enum drift       drift;
    bool             writes;  /* otherwise the effects of its functions are rolled back */
    const char      *outcome; /* the beginning of the warning if it is skipped */
    txn_savepoint_id start;
    effect_set       outer;
    /* Results. */
    bool             differs; /* set by the evaluation */
    effect_set       effects;
    bool             is_skipped;
};

/* Recording invalidates the plans of routines, whose folded constants would also hide effects. */
static status step_begin(struct rederiving *r, struct step *s)
{
    const struct ddl *d = r->d;

    TRY_RETURN(txn_savepoint(d->c->txn, &s->start));
    s->outer = d->c->effects;
    d->c->effects = 0;
    umap_reset(&r->lookups.terms);
    umap_reset(&r->lookups.objects);
    catalog_record_lookups(d->v, &r->lookups);
    return STATUS_OK;
}

static bool is_impure(const struct step *s)
{
    return (s->effects & EFFECTS_IMPURE) != 0;
}

/* Whether only a change of the catalog can explain a result that differs from the old one. */
static bool is_conclusive(const struct step *s)
{
    return !is_impure(s) && s->drift >= DRIFT_USED;
}

/* A function that cannot run says nothing about the rows, and must not prevent their recovery: it
 * may read a table that is restored next. A check that reads the clock must not prevent it
 * either. */
static bool refuses_rows(const struct step *s, status st)
{
    if (status_code(st) == ST_UNIQUE_VIOLATION || status_code(st) == ST_EXCLUSION_VIOLATION)
        return true;
    return !is_unresolved_name(st) &&
           (s->drift == DRIFT_FOUND ||
            (is_conclusive(s) && status_code(st) != ST_FEATURE_NOT_SUPPORTED));
}

static const char *doubt_of(const struct step *s)
{
    return is_impure(s)
               ? "a function that it uses is not immutable"
               : "a function that it uses may have been replaced before the rows were lost";
}

/* Takes ownership of `st`, the step's result. */
static status step_end(struct rederiving *r, struct step *s, status st)
{
    const struct ddl *d = r->d;

    catalog_record_lookups(d->v, NULL);
    s->effects = d->c->effects;
    d->c->effects |= s->outer;
    if ((s->differs || is_about_rows(st)) && s->drift > DRIFT_NONE) {
        status traced = drift_of_lookups(&r->survey, &r->lookups, s->effects, &s->drift);

        if (!st_ok(traced)) {
            st_clear(st);
            return traced;
        }
        if (r->holds_ids &&
            (s->effects & EFFECT_CATALOG) != 0) /* a value may name another object */
            s->drift = MAX(s->drift, DRIFT_USED);
    }
    s->is_skipped = is_about_rows(st) && !refuses_rows(s, st);
    if (!s->is_skipped)
        TRY_RETURN(st);
    else if (strncmp(status_sqlstate(st), "23", 2) == 0)
        ddl_warning(d, status_new(ST_SUCCESS, "%s: a row violates a constraint, but %s", s->outcome,
                                  doubt_of(s)));
    else
        ddl_warning(d, status_new(ST_SUCCESS, "%s: a function that it uses fails with SQLSTATE %s",
                                  s->outcome, status_sqlstate(st)));
    st_clear(st);
    if (s->is_skipped || !s->writes)
        TRY_RETURN(txn_rollback_to(d->c->txn, s->start));
    return txn_release(d->c->txn, s->start);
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
        *drift = MAX(*drift, DRIFT_USED);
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

/* ---- evaluating an expression on the rows ---- */

struct evaluation {
    struct sql_context       *c;
    const struct column_desc *stored; /* the column that has the results */
    struct eval              *eval;
    struct buf                old, new;
    uint64_t                  differences;
};

static status evaluate_row(void *arg, const struct table_row *row, struct arena *a)
{
    struct evaluation *x = arg;
    datum              value = {0};
    bool               null = false;

    /* Further calls would tell nothing new, and may have side effects. */
    if ((x->c->effects & EFFECTS_IMPURE) != 0 && x->differences > 0)
        return STATUS_NO_DATA;
    TRY_RETURN(eval_one(x->eval, &(struct eval_row){.values = row->values, .nulls = row->nulls}, a,
                        &value, &null));
    size_t at = (size_t)x->stored->number - 1;

    buf_reset(&x->old);
    buf_reset(&x->new);
    if (!null && !row->nulls[at]) {
        type_value_encode(type_by_oid(x->stored->type), row->values[at], &x->old);
        type_value_encode(type_by_oid(x->stored->type), value, &x->new);
    }
    x->differences += null != row->nulls[at] || !slice_eq(buf_slice(&x->old), buf_slice(&x->new));
    return STATUS_OK;
}

/* Count the rows in which a generated column does not have the value of its expression. */
static status evaluate(const struct ddl *d, const struct table_desc *t,
                       const struct column_desc *stored, uint64_t *differences)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(d->a), d->c->account);
    struct eval_context         context = {.c = d->c, .arena = a, .batch_rows = 1};
    struct evaluation x = {d->c, stored, .old.heap = arena_heap(a), .new.heap = arena_heap(a)};
    struct expr      *e;
    struct table     *table;

    TRY_RETURN(
        bind_expression_text(d->c, a, stored->default_text, t, stored->type, stored->typmod, &e));
    TRY_RETURN(collate_expression(d->c, a, e));
    expr_over_row(a, t, &e);
    TRY_RETURN(eval_compile(&context, e, &x.eval));
    TRY_RETURN(ddl_open_table(d, t, &table));
    status st = table_catch_up(table);

    if (st_ok(st))
        st = table_read_chunk(table, &(struct table_chunk){0}, NULL, evaluate_row, &x);
    table_close(table);
    buf_deinit(&x.old);
    buf_deinit(&x.new);
    *differences = x.differences;
    return st;
}

/* ---- generated columns ---- */

/* Runs no checks, because each needs a step of its own. */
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
    t = table_desc_copy(d->a, t, 0);
    for (size_t i = 0; i < t->constraint_count; i++)
        t->constraints[i].validated &= t->constraints[i].kind != CONSTRAINT_CHECK;
    TRY_RETURN(rewrite_table(d, before, t, computed));
    for (size_t i = 1; i < t->index_count; i++)
        TRY_RETURN(index_verify(d, t, i));
    return STATUS_OK;
}

static const char *keeps_values(const struct ddl *d, const struct table_desc *t, const char *column)
{
    return arena_printf(
        d->a,
        "column \"%s\" of table \"%s\" keeps its old generated values until you UPDATE its rows",
        column, t->name);
}

/* *stale is the number of values that must be replaced. */
static status verify_column(struct rederiving *r, const struct table_desc *t,
                            const struct column_desc *c, enum drift *drift, uint64_t *stale)
{
    const struct ddl *d = r->d;
    struct step       s = {0};
    uint64_t          differences = 0;

    TRY_RETURN(drift_of_expression(r, t, c->default_text, &s.drift));
    if (s.drift <= DRIFT_NONE)
        return STATUS_OK;
    s.outcome = keeps_values(d, t, c->name);
    TRY_RETURN(step_begin(r, &s));
    status st = evaluate(d, t, c, &differences);

    s.differs = differences > 0;
    TRY_RETURN(step_end(r, &s, st));
    if (s.is_skipped || differences == 0)
        return STATUS_OK;
    if (!is_conclusive(&s)) {
        ddl_warning(d, status_new(ST_SUCCESS,
                                  "%s: its expression now returns different results, but %s",
                                  s.outcome, doubt_of(&s)));
        return STATUS_OK;
    }
    *stale = differences;
    *drift = MAX(s.drift, DRIFT_USED);
    return STATUS_OK;
}

static void warn_of_settings(const struct ddl *d, const struct table_desc *t, const struct step *s)
{
    if ((s->effects & (EFFECT_SETTINGS | EFFECT_ANY_SETTING)) != 0)
        ddl_warning(
            d,
            status_new(
                ST_SUCCESS,
                "a rebuilt index of table \"%s\" depends on settings such as the time zone: if its "
                "writers use other values, run REINDEX with those",
                t->name));
}

/* drifts[i] becomes the drift of column i if its values must be replaced. */
static status recompute_columns(struct rederiving *r, const struct table_desc *t,
                                enum drift *drifts, bool *is_rewritten)
{
    const struct ddl      *d = r->d;
    struct expr          **computed = ARENA_ARRAY(d->a, struct expr *, t->column_count + 1);
    uint64_t              *stale = ARENA_ARRAY(d->a, uint64_t, t->column_count + 1);
    struct step            s = {.writes = true};
    SCOPED(buf) struct buf outcomes = {.heap = arena_heap(d->a)};

    for (size_t i = 0; i < t->column_count; i++) {
        const struct column_desc *c = &t->columns[i];

        if (c->generated_stored && !c->dropped)
            TRY_RETURN(verify_column(r, t, c, &drifts[i], &stale[i]));
        s.drift = MAX(s.drift, drifts[i]);
        if (stale[i] == 0)
            continue;
        buf_printf(&outcomes, "%s%s", outcomes.size > 0 ? "; " : "", keeps_values(d, t, c->name));
        TRY_RETURN(
            bind_expression_text(d->c, d->a, c->default_text, t, c->type, c->typmod, &computed[i]));
    }
    if (outcomes.size == 0)
        return STATUS_OK;
    s.outcome = buf_cstr(&outcomes);
    TRY_RETURN(step_begin(r, &s));
    TRY_RETURN(step_end(r, &s, rewrite(d, t, computed)));
    *is_rewritten = !s.is_skipped;
    if (*is_rewritten)
        warn_of_settings(d, t, &s);
    for (size_t i = 0; *is_rewritten && i < t->column_count; i++)
        if (stale[i] > 0)
            ddl_warning(
                d, status_new(ST_SUCCESS,
                              "recomputing column \"%s\" of table \"%s\" has changed %llu "
                              "of its values: the current definitions return different results",
                              t->columns[i].name, t->name, (unsigned long long)stale[i]));
    return STATUS_OK;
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

/* A function that reads tables may return different results under an unchanged catalog. */
static status index_may_read_tables(const struct ddl *d, const struct index_desc *x, bool *may_read)
{
    for (size_t i = 0; i < x->part_count; i++)
        TRY_RETURN(text_may_read_tables(d, x->parts[i].expression_text, may_read));
    return text_may_read_tables(d, x->predicate_text, may_read);
}

/* Entries that differ may be right for their writers, whose time zone or search path need not be
 * ours. So a rebuild needs evidence. An index that was since rebuilt or replaced is such
 * evidence. */
static bool must_rebuild(const struct rederiving *r, const struct index_desc *x,
                         const struct step *s)
{
    bool is_replaced = r->superseded != NULL;

    for (size_t i = 0; is_replaced && i < r->superseded->index_count; i++)
        is_replaced = r->superseded->indexes[i].key_id != x->key_id;
    return s->drift >= DRIFT_USED || (s->effects & EFFECT_TABLES) != 0 || is_replaced ||
           (r->distrusts_indexes && r->superseded == NULL && !is_impure(s));
}

static status rebuild_index(struct rederiving *r, const struct table_desc *t, size_t position)
{
    const struct ddl        *d = r->d;
    const struct index_desc *x = &t->indexes[position];
    struct step              s = {0};
    bool                     is_right = true, is_in_doubt = r->distrusts_indexes;

    TRY_RETURN(drift_of_parts(r, t, x->parts, x->part_count, &s.drift));
    TRY_RETURN(drift_of_expression(r, t, x->predicate_text, &s.drift));
    if (s.drift == DRIFT_NONE && !is_in_doubt)
        TRY_RETURN(index_may_read_tables(d, x, &is_in_doubt));
    if (s.drift == DRIFT_IMPOSSIBLE || (s.drift == DRIFT_NONE && !is_in_doubt))
        return STATUS_OK;
    s.outcome =
        arena_printf(d->a, "index \"%s\" keeps its old entries until you run REINDEX", x->name);
    TRY_RETURN(step_begin(r, &s));
    status st = table_check_index(d->c, t, position, &is_right);

    s.differs = !is_right;
    TRY_RETURN(step_end(r, &s, st));
    if (is_right || s.is_skipped)
        return STATUS_OK;
    if (!must_rebuild(r, x, &s)) {
        ddl_warning(
            d,
            status_new(
                ST_SUCCESS,
                "index \"%s\" keeps its old entries, although its expressions return different "
                "results here: if its writers have the same time zone and search path, run REINDEX",
                x->name));
        return STATUS_OK;
    }
    ddl_notice(d,
               status_new(ST_SUCCESS,
                          "rebuilding index \"%s\": its expressions now return different results",
                          x->name));
    warn_of_settings(d, t, &s);
    s.writes = true;
    TRY_RETURN(step_begin(r, &s));
    return step_end(
        r, &s,
        index_rebuild(d, table_desc_copy(d->a, catalog_pin_table(d->v, t->oid), 0), position));
}

/* ---- conditions ---- */

static status validation_begin(struct rederiving *r, struct step *s, const char *noun,
                               const char *name)
{
    s->outcome =
        arena_printf(r->d->a, "the old rows were not validated against %s \"%s\"", noun, name);
    return step_begin(r, s);
}

static status drift_of_check(struct rederiving *r, const struct table_desc *t, const char *text,
                             const enum drift *replaced, enum drift *drift)
{
    if (replaced != NULL) {
        bool *is_read = ARENA_ARRAY(r->d->a, bool, COLUMNS_MAX);

        TRY_RETURN(text_columns(r->d, t, text, is_read));
        for (size_t i = 0; i < t->column_count; i++)
            if (is_read[i])
                *drift = MAX(*drift, replaced[i]);
    }
    return drift_of_expression(r, t, text, drift);
}

/* `replaced` has the drift of each recomputed column, or is NULL. */
static status validate_checks(struct rederiving *r, const struct table_desc *t,
                              const enum drift *replaced)
{
    for (size_t i = 0; i < t->constraint_count; i++) {
        const struct constraint_desc *k = &t->constraints[i];
        struct step                   s = {0};

        if (k->kind == CONSTRAINT_CHECK && k->validated)
            TRY_RETURN(drift_of_check(r, t, k->check_text, replaced, &s.drift));
        if (s.drift <= DRIFT_NONE)
            continue;
        TRY_RETURN(validation_begin(r, &s, "constraint", k->name));
        TRY_RETURN(step_end(r, &s, verify_constraint(r->d, t, k, NULL)));
    }
    return STATUS_OK;
}

/* A valid check on a parent also applies to its children's rows, so mark the parents too. */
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

static bool may_use_ids(const char *text)
{
    const char *at = text;
    uint32_t    oid;

    return stored_text_next_reg(&at, &oid) || stored_text_has_words(text, "tableoid") ||
           stored_text_has_words(text, "regclass") || stored_text_has_words(text, "regtype");
}

/* A copy translates 't'::regclass, but not the plain number that a check may compare it with. */
static status validate_checks_of_ids(struct rederiving *r, const struct table_desc *t)
{
    const struct ddl *d = r->d;

    for (const struct constraint_desc *k = t->constraints; k < t->constraints + t->constraint_count;
         k++) {
        struct step s = {.writes = true};

        if (k->kind != CONSTRAINT_CHECK || !k->validated || !may_use_ids(k->check_text))
            continue;
        TRY_RETURN(validation_begin(r, &s, "constraint", k->name));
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
        TRY_RETURN(step_end(r, &s, st));
    }
    return STATUS_OK;
}

static status validate_domain(struct rederiving *r, const struct table_desc *t,
                              const struct named_desc *domain)
{
    const struct ddl *d = r->d;

    for (size_t i = 0; i < domain->type.check_count; i++) {
        const struct domain_check *k = &domain->type.checks[i];
        struct step                s = {0};

        if (k->validated)
            TRY_RETURN(drift_of_expression(r, domain_as_table(d->a, domain), k->text, &s.drift));
        if (s.drift <= DRIFT_NONE)
            continue;
        TRY_RETURN(validation_begin(r, &s, "constraint", k->name));
        TRY_RETURN(step_end(r, &s, domain_validate_table(d, domain, k->text, t)));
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
    if (drift <= DRIFT_NONE && !r->has_other_collation)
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

static status verify_bound(const struct ddl *d, const struct table_desc *parent,
                           const struct table_desc *t, const char *condition)
{
    const struct table_desc *offender = NULL;

    TRY_RETURN(verify_condition(d, parent, t, condition, false, &offender));
    return offender == NULL
               ? STATUS_OK
               : status_new(ST_CHECK_VIOLATION,
                            "partition constraint of relation \"%s\" is violated by some old row",
                            t->name);
}

static status validate_bounds(struct rederiving *r, const struct table_desc *t)
{
    const struct ddl *d = r->d;

    for (const struct table_desc *below = t, *p; (p = pin_parent(d, below)) != NULL; below = p) {
        const struct partitioning *key = &p->hierarchy.partitioning;
        const char                *text = NULL;
        struct step                s = {0};

        TRY_RETURN(drift_of_parts(r, p, key->parts, key->part_count, &s.drift));
        if (s.drift > DRIFT_NONE)
            TRY_RETURN(partition_bound_condition(d->c, d->a, p, below->hierarchy.bound, &text));
        if (text == NULL)
            continue;
        TRY_RETURN(validation_begin(r, &s, "the partition key of", p->name));
        TRY_RETURN(step_end(r, &s, verify_bound(d, p, t, text)));
    }
    return STATUS_OK;
}

/* ---- tables ---- */

static status rederive(struct rederiving *r, const struct table_desc *t, bool *is_rewritten)
{
    enum drift *replaced = ARENA_ARRAY(r->d->a, enum drift, t->column_count + 1);

    TRY_RETURN(validate_bounds(r, t));
    TRY_RETURN(validate_domains(r, t));
    TRY_RETURN(recompute_columns(r, t, replaced, is_rewritten));
    if (*is_rewritten) /* that has filled all indexes */
        return validate_checks(r, catalog_pin_table(r->d->v, t->oid), replaced);
    TRY_RETURN(validate_checks(r, t, NULL));
    for (size_t i = 1; i < t->index_count; i++)
        TRY_RETURN(rebuild_index(r, t, i));
    return STATUS_OK;
}

static status rederive_all(struct rederiving *r, const uint32_t *oids,
                           const struct table_desc *const *superseded, size_t count)
{
    const struct ddl *d = r->d;
    bool             *is_rewritten = ARENA_ARRAY(d->a, bool, count + 1);

    txn_step_within_statement(d->c->txn);
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = catalog_pin_table(d->v, oids[i]);

        if (t->kind != RELATION_TABLE || table_is_partitioned(t))
            continue;
        r->superseded = superseded != NULL ? superseded[i] : NULL;
        r->holds_ids = table_holds_ids(t);
        struct actor user = ddl_act_for(d, t);
        status       st = rederive(r, t, &is_rewritten[i]);

        if (st_ok(st) && r->has_new_ids)
            st = validate_checks_of_ids(r, catalog_pin_table(d->v, oids[i]));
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
                       const struct table_desc *const *superseded, size_t count, unsigned flags)
{
    struct rederiving r = {.d = d,
                           .survey = {.d = d, .old = old},
                           .has_new_ids = (flags & REDERIVE_NEW_IDS) != 0,
                           .has_other_collation = (flags & REDERIVE_OTHER_COLLATION) != 0,
                           .distrusts_indexes = (flags & REDERIVE_DISTRUST_INDEXES) != 0};

    umap_init(&r.survey.unchanged, arena_heap(d->a));
    umap_init(&r.survey.renamed, arena_heap(d->a));
    umap_init(&r.survey.other_paths, arena_heap(d->a));
    umap_init(&r.survey.findings, arena_heap(d->a));
    umap_init(&r.lookups.terms, arena_heap(d->a));
    umap_init(&r.lookups.objects, arena_heap(d->a));
    /* Casts to text count as immutable, but these settings affect them. */
    int  float_digits = d->c->settings.extra_float_digits;
    bool escapes_bytes = d->c->settings.bytea_output_escape;

    d->c->settings.extra_float_digits = 1;
    d->c->settings.bytea_output_escape = false;
    status st = rederive_all(&r, oids, superseded, count);

    d->c->settings.extra_float_digits = float_digits;
    d->c->settings.bytea_output_escape = escapes_bytes;

    umap_deinit(&r.survey.unchanged);
    umap_deinit(&r.survey.renamed);
    umap_deinit(&r.survey.other_paths);
    umap_deinit(&r.survey.findings);
    umap_deinit(&r.lookups.terms);
    umap_deinit(&r.lookups.objects);
    if (!is_about_rows(st))
        return st;
    if (status_code(st) == ST_FEATURE_NOT_SUPPORTED && d->c->host == NULL)
        return status_hint(
            status_wrap(
                st, "cannot evaluate a function of the table again after a change of definitions"),
            "Give the function its old definition first, or one that a job can run. Or bring "
            "back the whole database under another name.");
    return status_hint(status_wrap(st, "the old rows do not fit the current definitions"),
                       "First restore the old definitions of the table's functions and types, "
                       "or recover the whole database under another name.");
}
