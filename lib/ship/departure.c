/* A large statement, or the first of many that came together, needs no hint (placement.c) to run
 * at its leaseholder. It is planned at home and fails before its first row. Then ship.c
 * sends its message to a twin. */
#include "base/assert.h"
#include "env/home.h"
#include "range/keys.h"
#include "ship/travel_internal.h"
#include "sql/bind/authorize.h"
#include "sql/catalog/catalog.h"
#include "sql/plan/node.h"

enum {
    COST_MIN = 2000, /* about 2,000 rows read or 500 written: far more than planning twice */
    MANY = 8,        /* statements in one query */
    ROWS_MAX = 1000, /* of a result that comes in few answers, and so survives a lost twin */
};

static bool is_worth_it(const struct sql_session *s, const struct plan *p, bool is_stored)
{
    bool needs_one_answer = placement_needs_one_answer(s);

    if (needs_one_answer && s->block == BLOCK_EXPLICIT)
        return false;
    /* A pipeline may be longer than what has arrived. */
    if (s->travel->leads_many && p->query->access->writes && !placement_has_hint(s) &&
        (!needs_one_answer || s->several))
        return true;
    if (plan_is_fed_by(p->root, PLAN_VALUES_SCAN)) /* its text costs more than its rows */
        return false;
    /* The planner does not know how many rows a function gives. */
    if (is_stored || p->query->access->writes)
        return p->root->total >= COST_MIN || plan_is_fed_by(p->root, PLAN_PROJECT_SET);
    /* A block that only reads would lose more with its twin than it gains. */
    return p->root->total >= COST_MIN && p->root->rows <= ROWS_MAX &&
           (s->block != BLOCK_EXPLICIT || p->query->lock_count > 0);
}

HOME_CALL(uint64_t, kv_leader_of_prefix, (struct kv *, kv), (slice, prefix));

/* The node that leads the table; for one with children, the one that leads the first and the last of
 * these. 0: there is none. Nothing is held: the answer is a hint. */
static uint64_t MAY_YIELD leader_of(struct sql_session *s, const struct table_desc *t)
{
    SCOPED(buf) struct buf prefix = {.heap = s->heap};
    uint64_t               leaders[2];

    for (size_t end = 0; end < 2; end++) {
        const struct table_desc *at = t;

        while (at != NULL && at->hierarchy.child_count > 0)
            at = catalog_peek_table(s->view,
                                    at->hierarchy.children[end * (at->hierarchy.child_count - 1)]);
        if (at == NULL)
            return 0;
        buf_reset(&prefix);
        key_append_table(&prefix, at->storage_id);
        leaders[end] =
            HERE_OR_HOME(kv_leader_of_prefix)(sql_server_kv(s->server), buf_slice(&prefix));
        if (t->hierarchy.child_count == 0)
            return leaders[0];
    }
    return leaders[0] == leaders[1] ? leaders[0] : 0;
}

/* *out: the other node that leads all tables of the plan; 0: there is none. */
static status MAY_YIELD find_leader(struct sql_session *s, const struct planned *p, uint64_t *out)
{
    uint64_t leader = 0;

    for (size_t i = 0; i < p->table_count; i++) {
        const struct table_desc *t;
        uint64_t                 node;

        TRY_RETURN(catalog_hold_by_oid(s->view, p->table_oids[i], HOLD_READ, &t));
        if (t == NULL || t->virtual_table != NULL)
            return STATUS_OK;
        if (t->kind != RELATION_TABLE)
            continue;
        if (t->regions != NULL && strchr(t->regions, ',') != NULL)
            return STATUS_OK; /* each region leads its own rows, and asking would take long */
        node = leader_of(s, t);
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

    ASSERT(s->place.may_depart);
    s->place.may_depart = false;
    if (!is_worth_it(s, p->plan, is_stored))
        return STATUS_OK;
    TRY_RETURN(find_leader(s, p, &node));
    if (node == 0 || s->interrupt != INTERRUPT_NONE || !placement_allows_departure(s))
        return STATUS_OK;
    s->place.departs_for = node;
    s->is_final = true;
    return status_new(ST_WRONG_STATE, "the statement is to run on another node");
}

static bool is_prelude(const PgQuery__Node *node)
{
    if (node == NULL)
        return false;
    return node->node_case == PG_QUERY__NODE__NODE_VARIABLE_SET_STMT ||
           (node->node_case == PG_QUERY__NODE__NODE_TRANSACTION_STMT &&
            (node->transaction_stmt->kind == PG_QUERY__TRANSACTION_STMT_KIND__TRANS_STMT_BEGIN ||
             node->transaction_stmt->kind == PG_QUERY__TRANSACTION_STMT_KIND__TRANS_STMT_START));
}

/* Whether the statement may bind the session to its twin. One without a tree is like an earlier one. */
static bool may_bind(const struct parse_statement *stmt)
{
    const PgQuery__Node *node = stmt->node;

    if (node != NULL && strcasestr(stmt->text.data, "advisory_lock") != NULL)
        return true;
    return node != NULL && !statement_is_plannable(node) &&
           node->node_case != PG_QUERY__NODE__NODE_TRANSACTION_STMT &&
           node->node_case != PG_QUERY__NODE__NODE_VARIABLE_SET_STMT;
}

size_t departure_find_first(struct sql_session *s, const struct parse_result *parsed)
{
    size_t at = 0;

    while (at < MIN(parsed->count, (size_t)PRELUDE_MAX) && is_prelude(parsed->statements[at].node))
        at++;
    if (at > 0 && session_audit_classes(s) != 0) /* the log would have them twice */
        return SIZE_MAX;
    for (size_t i = at; i < parsed->count; i++)
        if (may_bind(&parsed->statements[i]))
            return SIZE_MAX;
    s->travel->leads_many = parsed->count >= MANY;
    return at;
}

void travel_expect_many(struct sql_session *s)
{
    s->travel->leads_many = true;
}

/* Return to the state before the message: no transaction, or a block with BEGIN alone. */
static status MAY_YIELD start_over(struct sql_session *s)
{
    bool           is_block = s->travel->was_in_block;
    int64_t        start_us = s->context.txn_start_us;
    struct opening opening = transaction_opening(s);

    transaction_rollback(s);
    replay_reset(s);
    if (!is_block)
        return STATUS_OK;
    TRY_RETURN(transaction_open_block(s, &opening));
    s->context.txn_start_us = start_us;
    replay_note_opening(s, &opening);
    return STATUS_OK;
}

uint64_t travel_depart(struct sql_session *s)
{
    uint64_t node_id = s->place.departs_for;
    status   st;

    s->place.departs_for = 0;
    st = start_over(s); /* or the twin might wait behind DDL that waits for this session */
    if (st_ok(st)) {
        placement_note_departure(s, node_id);
        return node_id;
    }
    st_clear(st);
    transaction_rollback(s);
    travel_be_away(s, 'T', 0);
    travel_lose_twin(s, SLICE_EMPTY, 0);
    return 0;
}
