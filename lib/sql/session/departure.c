/* A large statement needs no hint (placement.c) to run at its leaseholder. It is planned at home,
 * fails before its first row, and the protocol layer sends its message to a twin instead. */
#include "base/assert.h"
#include "range/keys.h"
#include "sql/bind/authorize.h"
#include "sql/catalog/catalog.h"
#include "sql/plan/node.h"
#include "sql/session/session_internal.h"

enum {
    COST_MIN = 2000, /* about 2,000 rows read or 500 written: far more than planning twice */
    ROWS_MAX = 1000, /* of a result that comes in few answers, and so survives a lost twin */
};

/* The planner does not know how many rows a function gives. */
static bool projects_sets(const struct plan_node *n)
{
    while (n != NULL && n->kind != PLAN_PROJECT_SET)
        n = n->left;
    return n != NULL;
}

static bool is_worth_it(const struct sql_session *s, const struct plan *p, bool is_stored)
{
    if (is_stored || p->query->access->writes)
        return p->root->total >= COST_MIN || projects_sets(p->root);
    /* A block that only reads would lose more with its twin than it gains. */
    return p->root->total >= COST_MIN && p->root->rows <= ROWS_MAX &&
           (s->block != BLOCK_EXPLICIT || p->query->lock_count > 0);
}

/* *out: the other node that leads all tables of the plan; 0: there is none. */
static status MAY_YIELD find_leader(struct sql_session *s, const struct planned *p, uint64_t *out)
{
    SCOPED(buf) struct buf prefix = {.heap = s->heap};
    uint64_t               leader = 0;

    for (size_t i = 0; i < p->table_count; i++) {
        const struct table_desc *t;
        uint64_t                 node;

        TRY_RETURN(catalog_hold_by_oid(s->view, p->table_oids[i], HOLD_READ, &t));
        if (t == NULL || t->virtual_table != NULL)
            return STATUS_OK;
        if (t->kind != RELATION_TABLE)
            continue;
        buf_reset(&prefix);
        key_append_table(&prefix, t->storage_id);
        node = kv_leader_of_prefix(sql_server_kv(s->server), buf_slice(&prefix));
        if (node == 0 || (leader != 0 && node != leader))
            return STATUS_OK;
        leader = node;
    }
    *out = leader;
    return STATUS_OK;
}

status departure_consider(struct sql_session *s, const struct planned *p, bool is_stored)
{
    uint64_t node = 0;

    ASSERT(s->travel.may_depart);
    s->travel.may_depart = false;
    if (!is_worth_it(s, p->plan, is_stored))
        return STATUS_OK;
    TRY_RETURN(find_leader(s, p, &node));
    if (node == 0 || s->interrupt != INTERRUPT_NONE || !placement_allows_departure(s))
        return STATUS_OK;
    s->travel.departs_for = node;
    s->is_final = true;
    return status_new(ST_WRONG_STATE, "the statement is to run on another node");
}

status departure_consider_portal(struct sql_session *s, struct portal *x)
{
    if (x->run.planned == NULL)
        return STATUS_OK;
    TRY_RETURN(runner_suit_plan(&x->run));
    return departure_consider(s, x->run.statement->planned, false);
}

bool session_is_departing(const struct sql_session *s)
{
    return s->travel.departs_for != 0;
}

/* Give up the transaction, and begin its block again. */
static status MAY_YIELD start_over(struct sql_session *s)
{
    bool    is_block = s->block == BLOCK_EXPLICIT;
    int64_t start_us = s->context.txn_start_us;

    if (is_block)
        travel_note_opening(s);
    transaction_rollback(s);
    replay_reset(s);
    if (!is_block)
        return STATUS_OK;
    TRY_RETURN(travel_open_block(s));
    s->context.txn_start_us = start_us;
    replay_note_opening(s);
    return STATUS_OK;
}

uint64_t session_depart(struct sql_session *s)
{
    uint64_t node_id = s->travel.departs_for;
    status   st;

    s->travel.departs_for = 0;
    st = start_over(s); /* or the twin might wait behind DDL that waits for this session */
    if (st_ok(st)) {
        placement_note_departure(s, node_id);
        return node_id;
    }
    st_clear(st);
    transaction_rollback(s);
    session_be_away(s, 'T', 0);
    session_lose_twin(s, SLICE_EMPTY, 0);
    return 0;
}
