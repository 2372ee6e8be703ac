/* Runs the actions that rules (CREATE RULE) add to a statement. Each sees the writes of those
 * before it. */
#include "sql/exec/op.h"

static status run_to_end(struct execution *x, const struct plan *p)
{
    const struct rule_reader *reader =
        query_writes(p->query) || p->query->channel != NULL ? NULL : x->rule_reader;
    struct execution   *own;
    const struct batch *rows;
    status              st = STATUS_OK;

    TRY_RETURN(execution_open(x->c, p, x->eval.params, x->eval.param_nulls, x->eval.param_count,
                              &x->account, false, &own));
    if (reader != NULL)
        st = reader->begin(x->c, p);
    while (st_ok(st) && st_ok(st = execution_next(own, 0, &rows)))
        if (reader != NULL)
            st = reader->rows(x->c, rows);
    execution_close(own);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

void execution_read_rules(struct execution *x, const struct rule_reader *reader)
{
    x->rule_reader = reader;
}

status execution_with_rule_actions(struct execution *x, status (*first_batch)(struct execution *x))
{
    const struct query *q = x->plan->query;
    status              st;

    x->has_run_rule_actions = true;
    for (size_t i = 0; i < q->rule_actions_before; i++) {
        TRY_RETURN(run_to_end(x, x->plan->rule_actions[i]));
        txn_step_within_statement(x->c->txn);
    }
    if (q->rule_actions_before > 0)
        TRY_RETURN(op_rewind(x->root));
    st = first_batch(x);
    if (!st_ok(st) && st != STATUS_NO_DATA)
        return st;
    for (size_t i = q->rule_actions_before; i < q->rule_action_count; i++) {
        txn_step_within_statement(x->c->txn);
        TRY_RETURN(run_to_end(x, x->plan->rule_actions[i]));
    }
    return st;
}
