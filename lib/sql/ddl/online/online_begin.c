/* Decides which statements become jobs, and builds the first descriptor version that such a
 * statement commits. */
#include <stdlib.h>

#include "range/keys.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "sql/catalog/cache/recovery.h"
#include "sql/catalog/statistics.h"
#include "sql/ddl/index.h"
#include "sql/ddl/online/online.h"
#include "sql/ddl/shards.h"
#include "sql/knobs.h"
#include "sql/types/datetime/timezone.h"
#include "sql/parse/own_syntax.h"
#include "sql/statement/kind.h"

/* A smaller table is changed within the transaction, which is faster than a job's commits. */
/* Each step rewrites the statement's text as part of the job record. */
enum { TEXT_SIZE_MAX = 64 << 10 };

/* ---- choosing ---- */

/* Writers search the index of such a constraint, so it must be complete before they use it. */
static bool is_searched(const PgQuery__Constraint *k)
{
    return k->contype == PG_QUERY__CONSTR_TYPE__CONSTR_EXCLUSION ||
           (k->contype == PG_QUERY__CONSTR_TYPE__CONSTR_UNIQUE && k->deferrable);
}

static bool command_suits(const PgQuery__AlterTableCmd *cmd)
{
    switch (cmd->subtype) {
    case PG_QUERY__ALTER_TABLE_TYPE__AT_AddConstraint:
        return cmd->def->constraint->contype != PG_QUERY__CONSTR_TYPE__CONSTR_PRIMARY &&
               !is_searched(cmd->def->constraint) && !cmd->def->constraint->skip_validation &&
               !given(cmd->def->constraint->indexname);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ValidateConstraint:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetNotNull:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_AlterColumnType:
        return true;
    default:
        return shards_is_command(cmd);
    }
}

/* The table of a statement that may become a job; else NULL. */
static const PgQuery__RangeVar *candidate(const PgQuery__Node *n)
{
    if (own_syntax_is(n, OWN_PURGE)) /* the old storage must be retired by the same commit */
        return NULL;
    if (n->node_case == PG_QUERY__NODE__NODE_INDEX_STMT)
        return n->index_stmt->relation;
    if (n->node_case == PG_QUERY__NODE__NODE_ALTER_TABLE_STMT && n->alter_table_stmt->n_cmds == 1 &&
        n->alter_table_stmt->objtype != PG_QUERY__OBJECT_TYPE__OBJECT_TYPE &&
        command_suits(n->alter_table_stmt->cmds[0]->alter_table_cmd))
        return n->alter_table_stmt->relation;
    return NULL;
}

static status find_table(const struct ddl *d, const PgQuery__Node *n, const struct table_desc **out)
{
    const char *schema;
    size_t      position;

    TRY_RETURN(ddl_schema_name(d, candidate(n), &schema));
    if (n->node_case == PG_QUERY__NODE__NODE_ALTER_TABLE_STMT &&
        n->alter_table_stmt->objtype == PG_QUERY__OBJECT_TYPE__OBJECT_INDEX)
        return catalog_index_by_name(d->v, schema, candidate(n)->relname, out, &position);
    return catalog_lock_by_name(d->v, schema, candidate(n)->relname, TABLE_LOCK_READ, out);
}

static status check_needs_job(const struct ddl *d, const PgQuery__Node *n)
{
    const struct table_desc *t;
    uint64_t                 size;
    slice                    prefix;

    TRY_RETURN(find_table(d, n, &t));
    if (t == NULL || t->kind != RELATION_TABLE || t->virtual_table != NULL ||
        table_is_partitioned(t) || t->hierarchy.child_count > 0)
        return STATUS_NO_DATA;
    if (statement_is(n, STATEMENT_CREATE_INDEX_CONCURRENTLY))
        return STATUS_OK;
    if (d->hooks->events != NULL || d->hooks->tiny_jobs)
        return d->hooks->events != NULL ? STATUS_NO_DATA : STATUS_OK;
    prefix = online_prefix(d->a, t->storage_id, 0);
    TRY_RETURN(
        txn_system_span_size(catalog_view_txns(d->v), prefix, key_prefix_end(d->a, prefix), &size));
    return KNOB_REACHED(size, ONLINE_CHANGE_SIZE_MIN) ? STATUS_OK : STATUS_NO_DATA;
}

bool online_may_start_job(const struct ddl *d)
{
    return d->hooks != NULL && d->hooks->job_text.size > 0 &&
           d->hooks->job_text.size <= TEXT_SIZE_MAX && !txn_is_read_only(d->c->txn);
}

/* PostgreSQL refuses the other forms. */
static bool drops_concurrently(const struct ddl *d, const PgQuery__Node *n)
{
    return statement_is(n, STATEMENT_DROP_INDEX_CONCURRENTLY) && n->drop_stmt->n_objects == 1 &&
           n->drop_stmt->behavior != PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE &&
           !own_syntax_is(n, OWN_PURGE) && online_may_start_job(d);
}

static status new_job(struct ddl *d)
{
    return job_new(d->c->env, catalog_view_txns(d->v), d->a, DDL_JOB_KIND, d->hooks->job_text,
                   &d->job);
}

static status run_for_job(const struct ddl *d, const PgQuery__Node *node,
                          status (*run)(const struct ddl *, const PgQuery__Node *))
{
    struct ddl online = *d;
    status     st;

    TRY_RETURN(new_job(&online));
    catalog_view_act_for(d->v, online.job->id, true);
    st = run(&online, node);
    catalog_view_act_for(d->v, 0, false);
    return st;
}

status online_try(const struct ddl *d, const PgQuery__Node *node,
                  status (*run)(const struct ddl *, const PgQuery__Node *))
{
    struct txn      *txn = d->c->txn;
    txn_savepoint_id start;
    status           st;

    if (!online_may_start_job(d) || (candidate(node) == NULL && !drops_concurrently(d, node)))
        return STATUS_NO_DATA;
    /* Casts to text count as immutable, but these settings affect them, and a job runs with the
     * defaults. */
    if (node->node_case == PG_QUERY__NODE__NODE_ALTER_TABLE_STMT &&
        (d->c->settings.bytea_output_escape || d->c->settings.extra_float_digits < 1))
        return STATUS_NO_DATA;
    TRY_RETURN(txn_savepoint(txn, &start));
    st = candidate(node) != NULL ? check_needs_job(d, node) : STATUS_OK;
    if (st_ok(st)) {
        TRY_RETURN(txn_rollback_to(txn, start)); /* keep no locks while another job has the table */
        st = run_for_job(d, node, run);
    }
    TRY_RETURN(st == STATUS_NO_DATA ? txn_rollback_to(txn, start) : st);
    TRY_RETURN(txn_release(txn, start));
    return st;
}

/* ---- beginning ---- */

static online_change empty_change(void)
{
    online_change change;

    linera__online__change__init(&change);
    return change;
}

/* The job has no session. */
static status note_helpers(const struct ddl *d, online_change *change)
{
    const char *value = NULL;

    if (d->c->setting_get != NULL)
        TRY_RETURN(
            d->c->setting_get(d->c, slice_cstr("max_parallel_maintenance_workers"), d->a, &value));
    change->helpers_max = value != NULL ? (uint32_t)atoi(value) : 0;
    change->forces_helpers = d->c->settings.forces_parallel;
    return STATUS_OK;
}

static status begin(const struct ddl *d, struct table_desc *t, online_change *change)
{
    const struct table_statistics *statistics = catalog_statistics(d->v, t->oid);
    job_record                    *j = d->job;

    t->job = j->id;
    if (change->stage == STAGE_FILL)
        TRY_RETURN(catalog_new_key_id(d->v, t, &t->log_key_id));
    TRY_RETURN(catalog_put_table(d->v, t));
    change->must_list_writers = true;
    change->has_small_chunks = d->c->settings.no_large_chunks;
    TRY_RETURN(note_helpers(d, change));
    if (d->c->settings.time_zone != NULL)
        change->time_zone = arena_strdup(d->a, time_zone_name(d->c->settings.time_zone));
    change->has_tiny_chunks = d->hooks->tiny_jobs;
    j->checkpoint = pb_bytes(message_pack(&change->base, d->a));
    j->phase = arena_strdup(d->a, "initializing");
    j->total = statistics != NULL ? (uint64_t)statistics->rows : 0;
    j->database_oid = t->database_oid;
    j->table_oid = t->oid;
    j->process_id = d->c->process_id;
    d->result->job = j->id;
    if (change->stage == STAGE_FILL && change->rebuilt_oid == 0)
        d->result->table_grown_by_job = t->oid;
    return job_write(d->c->env, d->c->txn, d->a, j);
}

status online_begin_index(const struct ddl *d, const struct table_desc *now)
{
    struct table_desc *t = table_desc_copy(d->a, now, 0);
    struct index_desc *x = &t->indexes[t->index_count - 1];
    online_change      change = empty_change();

    x->state = INDEX_LOGGED;
    d->job->index_oid = x->oid;
    for (size_t i = 0; i < t->constraint_count; i++) {
        if (t->constraints[i].index_oid != x->oid)
            continue;
        change.constraint_oid = t->constraints[i].oid;
        t->constraints[i].is_unfinished = true;
    }
    change.stage = STAGE_FILL;
    return begin(d, t, &change);
}

status online_begin_drop(const struct ddl *d, struct table_desc *t, size_t position)
{
    online_change change = empty_change();

    if (t->is_temporary)
        return STATUS_NO_DATA;
    t->indexes[position].state = INDEX_WRITE_ONLY;
    d->job->index_oid = t->indexes[position].oid;
    change.stage = STAGE_ABANDON;
    return begin(d, t, &change);
}

/* The job builds a second index, which is named as in PostgreSQL. */
status online_begin_rebuild(const struct ddl *d, struct table_desc *t, size_t position)
{
    struct index_desc x = t->indexes[position];
    struct ddl        online = *d;
    online_change     change = empty_change();
    uint32_t          taken = 0;

    TRY_RETURN(new_job(&online));
    TRY_RETURN(index_renew(d, t, &x));
    change.rebuilt_oid = x.oid;
    change.stage = STAGE_FILL;
    const char *name = x.name;

    for (unsigned i = 0; i == 0 || taken != 0; i++) {
        x.name =
            object_name_make(d->a, name, NULL, i > 0 ? arena_printf(d->a, "ccnew%u", i) : "ccnew");
        TRY_RETURN(catalog_claim_name(d->v, OBJECT_TABLE, t->schema_oid, x.name, &taken));
    }
    TRY_RETURN(catalog_new_oid(d->v, &x.oid));
    TRY_RETURN(catalog_new_key_id(d->v, t, &x.key_id));
    x.state = INDEX_LOGGED;
    x.parent_oid = 0;
    x.comment = NULL;
    *draft_add_index(d, t) = x;
    online.job->index_oid = x.oid;
    return begin(&online, t, &change);
}

/* A job does not have the settings of the session, so nothing that it computes may depend on
 * them. */
static status check_immutable(const struct ddl *d, const struct table_desc *t,
                              const struct constraint_desc *k)
{
    struct expr *e;

    if (k->kind != CONSTRAINT_CHECK)
        return STATUS_OK;
    TRY_RETURN(bind_expression_text(d->c, d->a, k->check_text, t, OID_BOOL, -1, &e));
    return expr_volatility(e) == VOLATILITY_IMMUTABLE ? STATUS_OK : STATUS_NO_DATA;
}

static status claim_referenced(const struct ddl *d, const struct table_desc *t,
                               const struct constraint_desc *k, online_change *change)
{
    const struct table_desc *ref;
    struct table_desc       *claimed;

    TRY_RETURN(catalog_lock_by_oid(d->v, k->ref_table_oid, TABLE_LOCK_EXTEND, &ref));
    if (ref == NULL || table_is_partitioned(ref))
        return STATUS_NO_DATA;
    for (size_t i = 0; i < k->column_count; i++)
        if ((t->columns[k->columns[i] - 1].type == OID_TIMESTAMPTZ) !=
            (ref->columns[k->ref_columns[i] - 1].type == OID_TIMESTAMPTZ))
            return STATUS_NO_DATA; /* the comparison depends on the time zone */
    if (ref->oid == t->oid)
        return STATUS_OK;
    claimed = table_desc_copy(d->a, ref, 0);
    claimed->job = d->job->id;
    change->referenced_oid = ref->oid;
    return catalog_put_table(d->v, claimed);
}

static status begin_constraint(const struct ddl *d, struct table_desc *t, uint32_t oid)
{
    struct constraint_desc *k = &t->constraints[table_constraint_by_oid(t, oid) - t->constraints];
    online_change           change = empty_change();

    change.keeps_constraint = table_constraint_by_oid(d->alteration->before, oid) != NULL;
    TRY_RETURN(check_immutable(d, t, k));
    if (k->kind == CONSTRAINT_FOREIGN)
        TRY_RETURN(claim_referenced(d, t, k, &change));
    k->validated = false;
    k->is_unfinished = !change.keeps_constraint;
    change.constraint_oid = oid;
    change.stage = STAGE_VALIDATE;
    return begin(d, t, &change);
}

static status begin_not_null(const struct ddl *d, struct table_desc *t, struct column_desc *c)
{
    online_change change = empty_change();

    c->not_null = false;
    c->refuses_null = true;
    change.column = c->number;
    change.stage = STAGE_VALIDATE;
    return begin(d, t, &change);
}

/* Whether the unique indexes and foreign keys are valid for the copy because they are valid for the
 * table. */
static status check_keys_carry_over(const struct ddl *d, int16_t column, bool keeps_values)
{
    const struct table_desc *t = d->alteration->before;
    bool                    *computed = ARENA_ARRAY(d->a, bool, COLUMNS_MAX);
    bool                     is_key = d->alteration->check_count > 0;

    for (size_t i = 0; i < t->index_count; i++) {
        const struct index_desc *x = &t->indexes[i];
        bool                     constrains = x->unique || x->enforces != 0;

        if (constrains && x->predicate_text != NULL)
            TRY_RETURN(text_columns(d, t, x->predicate_text, computed));
        for (size_t k = 0; constrains && k < x->part_count; k++) {
            is_key |= x->parts[k].column == column;
            if (x->parts[k].column == 0)
                TRY_RETURN(text_columns(d, t, x->parts[k].expression_text, computed));
        }
    }
    return computed[column - 1] || (is_key && !keeps_values) ? STATUS_NO_DATA : STATUS_OK;
}

static status begin_copy(const struct ddl *d, struct table_desc *copy, online_change change)
{
    struct table_desc     *t = table_desc_copy(d->a, d->alteration->before, 0);
    SCOPED(buf) struct buf stored = {0};

    for (size_t i = 0; i < copy->constraint_count; i++)
        TRY_RETURN(check_immutable(d, copy, &copy->constraints[i]));
    for (size_t i = 0; i < copy->column_count; i++)
        copy->columns[i].missing_text = NULL; /* every row is written with all its columns */
    object_encode(OBJECT_TABLE, copy->oid, copy->version, copy, &stored);
    change.copy = pb_bytes(buf_slice(&stored));
    change.stage = STAGE_FILL;
    t->is_being_copied = true;
    return begin(d, t, &change);
}

static status begin_retyping(const struct ddl *d, struct table_desc *copy,
                             const struct column_desc *c, bool has_using)
{
    const struct table_desc *t = d->alteration->before;
    struct expr             *e = d->alteration->computed[c->number - 1];
    online_change            change = empty_change();
    SCOPED(buf) struct buf   text = {0};

    if (expr_volatility(e) != VOLATILITY_IMMUTABLE)
        return STATUS_NO_DATA;
    TRY_RETURN(check_keys_carry_over(d, c->number,
                                     !has_using && is_integer_type(c->type) &&
                                         is_integer_type(t->columns[c->number - 1].type)));
    TRY_RETURN(deparse_expr(d->c, d->a, e, t, DEPARSE_STORED, &text));
    change.column = c->number;
    change.conversion = arena_strdup(d->a, buf_cstr(&text));
    return begin_copy(d, copy, change);
}

status online_begin_alteration(const struct ddl *d, const struct table_desc *now)
{
    const struct alteration      *al = d->alteration;
    const PgQuery__AlterTableCmd *cmd = al->steps[0].command;
    struct table_desc            *t = table_desc_copy(d->a, now, 0);

    if (cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_AlterColumnType)
        return t->storage_id == al->before->storage_id
                   ? STATUS_NO_DATA
                   : begin_retyping(d, t, draft_column(t, cmd->name),
                                    cmd->def->column_def->raw_default != NULL);
    if (shards_is_command(cmd))
        return t->storage_id == al->before->storage_id ? STATUS_NO_DATA
                                                       : begin_copy(d, t, empty_change());
    if (cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetNotNull)
        return al->null_check ? begin_not_null(d, t, draft_column(t, cmd->name)) : STATUS_NO_DATA;
    if (al->new_index_count == 1)
        return online_begin_index(d, t);
    return al->check_count == 1 ? begin_constraint(d, t, al->checks[0].constraint) : STATUS_NO_DATA;
}
