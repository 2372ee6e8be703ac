/* Audits of vector indexes: table_check(), and the sizes of their leaves. */
#include "range/keys.h"
#include "simulation/schema.h"
#include "sql/catalog/change.h"
#include "sql/table/table_check.h"
#include "sql/table/vector/store.h"

/* A split is allowed at leaf_entries_max(), but a hint may come later. */
enum { OVERSIZE_FACTOR = 2 };

struct shape {
    uint64_t leaf_count;
    bool     is_settled; /* no leaf is draining or far too large */
    uint64_t room;       /* for more entries in the leaf that is being read */
};

/* `key` lacks the index's prefix. */
static void add_key(struct shape *t, slice key, slice value)
{
    struct leaf leaf = {0};
    uint64_t    root, changes;
    slice       flags;

    if (key.data[0] == KEY_HEADER) {
        t->is_settled = take_u64le(&value, &root) && take_varint(&value, &changes) &&
                        take_varint(&value, &t->leaf_count) && value.size == 0;
    } else if (key.data[0] == KEY_LEAF && key.size == 1 + ID_SIZE) {
        t->is_settled &= take_bytes(&value, 1, &flags) && take_varint(&value, &leaf.entries_max);
        t->room = OVERSIZE_FACTOR * leaf_entries_max(&leaf);
    } else if (key.data[0] == KEY_LEAF) {
        t->is_settled &= t->room-- > 0;
    }
}

static status read_shape(struct txn *t, struct arena *a, slice prefix, struct shape *out)
{
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    *out = (struct shape){1, true, OVERSIZE_FACTOR * leaf_entries_max(&(struct leaf){0})};
    TRY_RETURN(txn_scan_open(
        t, &(struct txn_scan){.start = prefix, .end = key_prefix_end(a, prefix)}, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value)))
        add_key(out, slice_from(key, prefix.size), value);
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* Only the index of `own` is watched, because it is never rebuilt, restored or purged. Audits
 * overlap, so they may end in the wrong order. */
static void count_leaves(struct simulation *s, hlc_ts ts, uint64_t leaf_count)
{
    if (s->load_over || ts < s->audited.ts)
        return;
    if (s->audited.ts != 0 && leaf_count > s->audited.leaf_count)
        s->result->vectors.splits += leaf_count - s->audited.leaf_count;
    if (leaf_count < s->audited.leaf_count)
        s->result->vectors.merges += s->audited.leaf_count - leaf_count;
    s->audited.ts = ts;
    s->audited.leaf_count = leaf_count;
}

struct audit_run {
    struct simulation *s;
    struct node       *node;
    struct env        *env;
    struct arena      *arena;
    struct txn        *txn;
    bool               is_settled;
};

static status audit_index(struct audit_run *x, const struct table_desc *t,
                          const struct index_desc *index)
{
    struct table_check    *check = ARENA_NEW(x->arena, struct table_check);
    SCOPED(buf) struct buf prefix = {.heap = env_heap(x->env)};
    struct shape           shape;

    key_append_index(&prefix, t->storage_id, index->key_id);
    TRY_RETURN(read_shape(x->txn, x->arena, buf_slice(&prefix), &shape));
    x->is_settled &= shape.is_settled;
    if (strcmp(index->name, "own_v") == 0 && t->database_oid < OID_FIRST_USER)
        count_leaves(x->s, txn_read_ts(x->txn), shape.leaf_count);
    *check = (struct table_check){.env = x->env,
                                  .catalog = node_catalog(x->node),
                                  .txns = node_txns(x->node),
                                  .database_oid = t->database_oid,
                                  .table_oid = t->oid,
                                  .index_oid = index->oid};
    TRY_RETURN(table_check(x->arena, check));
    x->s->result->vectors.audits++;
    if (check->difference_count > 0)
        simulation_fail(x->s, "index %s has %zu differences; the first is of kind %d, at row %s",
                        index->name, check->difference_count, (int)check->differences->problem,
                        check->differences->row != NULL ? check->differences->row : "none");
    return STATUS_OK;
}

static status audit_tables(struct audit_run *x)
{
    const struct table_desc **tables;
    struct catalog_view      *v;
    size_t                    count = 0;
    status                    st;

    TRY_RETURN(catalog_view_open(node_catalog(x->node), x->txn, 0, &v));
    st = catalog_list_all_tables(v, x->arena, &tables, &count);
    for (size_t i = 0; st_ok(st) && i < count; i++)
        for (size_t k = 1; st_ok(st) && k < tables[i]->index_count; k++)
            if (index_is_vector(&tables[i]->indexes[k]))
                st = audit_index(x, tables[i], &tables[i]->indexes[k]);
    catalog_view_close(v);
    return st;
}

status vectors_audit_at(struct simulation *s, struct node *n, struct env *env, bool *is_settled)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct audit_run            x = {s, n, env, a, NULL, true};
    status                      st;

    TRY_RETURN(txn_begin(
        node_txns(n), &(struct txn_options){.isolation = TXN_SNAPSHOT, .read_only = true}, &x.txn));
    st = audit_tables(&x);
    txn_free(x.txn);
    *is_settled = x.is_settled;
    if (status_code(st) == ST_INDEX_CORRUPT)
        simulation_fail(s, "an audit fails: %s", status_message(st));
    return st;
}

static void audit_main(struct env *env, void *member)
{
    const struct member *m = member;
    bool                 is_settled;

    if (member_serves(m))
        st_clear(vectors_audit_at(m->s, m->node, env, &is_settled));
}

void vectors_audit(struct simulation *s)
{
    struct member *m = &s->members[sim_rand_below(s->sim, s->member_count)];

    if (member_serves(m))
        simulation_spawn(sim_node_env(m->machine), "audit", audit_main, m);
}
