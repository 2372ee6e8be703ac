/* The change of a join. A table is *preserved* if no outer join can replace its row with nulls, so
 * each row of the join has one row of it. A row of the join is the same at both moments unless one
 * of its preserved rows is affected. So for each preserved table, the query runs at both moments with
 * that table replaced by its affected rows. */
#include "sql/bind/walk.h"
#include "sql/ddl/refresh/internal.h"
#include "sql/plan/cost/relation_rows.h"
#include "sql/plan/planner_internal.h"
#include "sql/statement/storage_diff.h"
#include "txn/historical.h"
#include "txn/versions.h"

/* A full refresh is faster beyond this share of a table's rows. */
enum { CHANGES_ALWAYS_FEW = 1000, ROWS_PER_CHANGE_MIN = 20 };

/* Positions in query->tables. */
struct positions {
    int   *items;
    size_t count, capacity;
};

/* ---- running ---- */

struct delivery {
    signed_row_fn *fn;
    void          *arg;
    int            sign;
    datum         *values;
    bool          *nulls;
};

static status deliver(const struct delivery *to, const struct batch *b)
{
    for (size_t i = 0; i < batch_live_count(b); i++) {
        batch_read_row(b, i, to->values, to->nulls);
        TRY_RETURN(to->fn(to->arg, to->sign, to->values, to->nulls));
    }
    return STATUS_OK;
}

static status plan_and_run(struct increment *x, struct query *q, struct inner_params params,
                           const struct delivery *to)
{
    struct execution   *run;
    struct plan        *plan;
    const struct batch *b;
    status              st;

    TRY_RETURN(plan_query_for(
        x->c, x->a, q, &(struct plan_values){params.values, params.nulls, params.count}, &plan));
    TRY_RETURN(execution_open(x->c, plan, params.values, params.nulls, params.count, x->c->account,
                              false, &run));
    do {
        st = execution_next(run, 0, &b);
    } while (st_ok(st) && st_ok(st = deliver(to, b)));
    execution_close(run);
    return st == STATUS_NO_DATA && x->obstacle == NULL ? STATUS_OK : st;
}

/* The tables' descriptors are the same at both moments, so today's catalog serves. */
status deltas_run(struct increment *x, enum moment when, struct query *q,
                  struct inner_params params, signed_row_fn *fn, void *arg)
{
    struct delivery to = {fn, arg, when == BEFORE ? -1 : 1,
                          ARENA_ARRAY(x->a, datum, q->target_count),
                          ARENA_ARRAY(x->a, bool, q->target_count)};
    struct txn     *own = x->c->txn;

    q->sort_count = 0;
    x->c->txn = x->at[when];
    status st = plan_and_run(x, q, params, &to);

    x->c->txn = own;
    return st;
}

/* ---- affected rows ---- */

struct marking {
    struct increment *x;
    struct source    *source;
    uint32_t          member;
    size_t            prefix_size, count_max;
};

static slice affected_key(struct buf *out, uint32_t member, slice row_key)
{
    buf_put_u32le(out, member);
    buf_append_slice(out, row_key);
    return buf_slice(out);
}

static status mark(const struct marking *m, uint32_t member, slice row_key)
{
    SCOPED(buf) struct buf key = {0};

    if (hmap_count(&m->source->affected) > m->count_max)
        return give_up(m->x, TOO_MANY_CHANGES);
    return increment_put(m->x, &m->source->affected, affected_key(&key, member, row_key), 1);
}

static struct marking marking_of(struct increment *x, struct source *s)
{
    double rows = 0;

    for (size_t i = 0; i < s->members.count; i++)
        rows += table_rows(x->d->v, s->members.items[i]->oid);
    return (struct marking){.x = x,
                            .source = s,
                            .count_max = CHANGES_ALWAYS_FEW + (size_t)(rows / ROWS_PER_CHANGE_MIN)};
}

static status mark_version(void *marking, const struct kv_version *v)
{
    const struct marking *m = marking;

    TRY_RETURN(sql_maybe_yield(m->x->c));
    return mark(m, m->member, slice_from(v->key, m->prefix_size));
}

status deltas_find_changes(struct increment *x)
{
    for (struct source *s = x->sources; s < x->sources + x->query->table_count; s++) {
        struct marking m = marking_of(x, s);

        for (size_t i = 0; i < s->members.count; i++) {
            struct kv_span rows = rows_span(x->a, s->members.items[i]);

            m.member = s->members.items[i]->oid;
            m.prefix_size = rows.start.size;
            TRY_RETURN(txn_scan_versions(x->at[BEFORE], &rows, 1, txn_as_of(x->at[AFTER]),
                                         mark_version, &m));
            if (x->obstacle != NULL)
                return STATUS_NO_DATA;
        }
    }
    return STATUS_OK;
}

struct loading {
    struct row_spool *rows;
    const bool       *is_read;
    const int16_t    *numbers; /* the member's column for each of the set's */
    datum            *values;
    bool             *nulls;
};

static status load_row(void *loading, const struct table_row *row)
{
    const struct loading *l = loading;

    for (size_t i = 0; i < l->rows->column_count; i++) {
        l->nulls[i] = !l->is_read[i] || row->nulls[l->numbers[i] - 1];
        if (!l->nulls[i])
            l->values[i] = row->values[l->numbers[i] - 1];
    }
    return row_spool_add(l->rows, l->values, l->nulls);
}

static status load_member(struct increment *x, enum moment when, const struct source *s,
                          const struct table_desc *member, struct loading *l)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(x->a), x->c->account);
    struct sql_context          then = *x->c;
    const struct table_layout  *layout;
    struct table               *t;
    slice                      *keys = NULL, key;
    size_t                      count = 0, capacity = 0;
    void                       *unused;

    for (size_t pos = 0; hmap_next(&s->affected, &pos, &key, &unused);) {
        if (get_u32le(key.data) != member->oid)
            continue;
        ARENA_GROW(a, keys, count, capacity);
        keys[count++] = slice_from(key, sizeof member->oid);
    }
    if (count == 0)
        return STATUS_OK;
    bool *wanted = ARENA_ARRAY(a, bool, member->column_count + 1);

    l->numbers = hierarchy_column_map(a, s->members.items[0], member);
    for (size_t i = 0; i < l->rows->column_count; i++)
        if (s->is_read[i])
            wanted[l->numbers[i] - 1] = true;
    then.txn = x->at[when];
    TRY_RETURN(rows_layout_new(&then, a, member, &layout));
    TRY_RETURN(table_open(&then, a, layout, &t));
    status st = fetch_rows(x, t, keys, count, wanted, load_row, l);

    table_close(t);
    return st;
}

/* Run a copy of `q` in which one table has only its affected rows, as of each moment. */
static status run_for_affected(struct increment *x, const struct query *q, int position,
                               signed_row_fn *fn, void *arg)
{
    const struct table_ref *ref = q->tables[position];
    const struct source    *s = &x->sources[position];
    struct loading          l = {.rows = row_spool_new(x->a, ref->alias, ref->column_count),
                                 .is_read = s->is_read,
                                 .values = ARENA_ARRAY(x->a, datum, ref->column_count + 1),
                                 .nulls = ARENA_ARRAY(x->a, bool, ref->column_count + 1)};

    for (size_t i = 0; i < ref->column_count; i++)
        row_spool_add_column(l.rows, ref->column_names[i],
                             s->is_read[i] ? ref->column_types[i] : OID_BOOL,
                             s->is_read[i] ? ref->column_collations[i] : 0);
    for (enum moment when = BEFORE; when < MOMENTS && hmap_count(&s->affected) > 0; when++) {
        SCOPED(arena) struct arena *owner = arena_new(arena_heap(x->a), x->c->account);
        struct query               *copy = query_copy(x->a, q);

        row_spool_begin(l.rows, x->c, owner);
        for (size_t i = 0; i < s->members.count; i++)
            TRY_RETURN(load_member(x, when, s, s->members.items[i], &l));
        copy->tables[position] = row_spool_ref(x->a, l.rows);
        if (l.rows->count > 0)
            TRY_RETURN(deltas_run(x, when, copy, (struct inner_params){0}, fn, arg));
    }
    return STATUS_OK;
}

/* ---- query trees ---- */

static void list_preserved(struct arena *a, const struct from_node *f, struct positions *out)
{
    if (f->kind == FROM_TABLE) {
        ARENA_GROW(a, out->items, out->count, out->capacity);
        out->items[out->count++] = f->table;
        return;
    }
    if (f->join != JOIN_RIGHT)
        list_preserved(a, f->left, out);
    if (f->join != JOIN_LEFT)
        list_preserved(a, f->right, out);
}

static struct target system_column(struct arena *a, int position, int16_t column, uint32_t type)
{
    struct expr *e = expr_new(a, EXPR_COLUMN, type, -1, -1);

    e->column.table = position;
    e->column.column = column;
    return (struct target){.expr = e, .name = "key"};
}

/* Append the two targets that identify a row of the table. */
static void add_identity(struct arena *a, struct query *q, int position)
{
    const struct table_ref *t = q->tables[position];
    struct target          *all = ARENA_ARRAY(a, struct target, q->target_count + 2);

    for (size_t i = 0; i < q->target_count; i++)
        all[i] = q->targets[i];
    all[q->target_count] = system_column(a, position, TABLE_OID_COLUMN, OID_OID);
    if (!t->has_members)
        all[q->target_count].expr = expr_const(a, OID_OID, (datum){.i = t->table->oid}, -1);
    all[q->target_count + 1] = system_column(a, position, ROW_KEY_COLUMN, OID_BYTEA);
    q->targets = all;
    q->target_capacity = q->target_count += 2;
}

/* ---- outer joins ---- */

static status mark_partner(void *marking, UNUSED int sign, const datum *values,
                           UNUSED const bool *nulls)
{
    return mark(marking, (uint32_t)values[0].i, values[1].s);
}

static bool lacks_table(struct expr **column, void *position)
{
    return (*column)->column.table != *(int *)position;
}

/* Any preserved table would do. One that the condition names has the fewest rows to spare. */
static int choose_anchor(struct arena *a, struct from_node *join, const struct from_node *side)
{
    struct positions p = {0};

    list_preserved(a, side, &p);
    for (size_t i = 0; i < p.count; i++)
        if (!expr_walk_columns(&join->on, lacks_table, &p.items[i]))
            return p.items[i];
    return p.items[0];
}

/* From the inside out, mark the preserved rows that join with affected rows of a nullable side. */
static status mark_partners(struct increment *x, const struct query *q, struct from_node *f)
{
    if (f->kind == FROM_TABLE)
        return STATUS_OK;
    TRY_RETURN(mark_partners(x, q, f->left));
    TRY_RETURN(mark_partners(x, q, f->right));
    if (f->join != JOIN_LEFT && f->join != JOIN_RIGHT)
        return STATUS_OK;
    int              anchor = choose_anchor(x->a, f, f->join == JOIN_LEFT ? f->left : f->right);
    struct marking   m = marking_of(x, &x->sources[anchor]);
    struct from_node inner = *f;
    struct query     partners = *q;
    struct positions nullable = {0};

    inner.join = JOIN_INNER;
    partners.from = &inner;
    partners.where = NULL;
    partners.target_count = 0;
    partners.has_set_calls = false;
    add_identity(x->a, &partners, anchor);
    list_preserved(x->a, f->join == JOIN_LEFT ? f->right : f->left, &nullable);
    for (size_t i = 0; i < nullable.count; i++)
        TRY_RETURN(run_for_affected(x, &partners, nullable.items[i], mark_partner, &m));
    return STATUS_OK;
}

/* ---- the whole join ---- */

/* Drops the rows that the query of an earlier table has returned. */
struct filter {
    struct increment *x;
    struct positions  earlier;
    size_t            first; /* the target at which their identities begin */
    signed_row_fn    *fn;
    void             *arg;
};

static status pass_if_new(void *filter, int sign, const datum *values, const bool *nulls)
{
    const struct filter *f = filter;

    for (size_t i = 0; i < f->earlier.count; i++) {
        SCOPED(buf) struct buf key = {0};
        const datum           *identity = &values[f->first + 2 * i];

        if (hmap_get(&f->x->sources[f->earlier.items[i]].affected,
                     affected_key(&key, (uint32_t)identity[0].i, identity[1].s)) != NULL)
            return STATUS_OK;
    }
    return f->fn(f->arg, sign, values, nulls);
}

static struct from_node *find_full_join(struct from_node *f)
{
    if (f->kind == FROM_TABLE || f->join == JOIN_FULL)
        return f->kind == FROM_TABLE ? NULL : f;
    struct from_node *found = find_full_join(f->left);

    return found != NULL ? found : find_full_join(f->right);
}

static status diff_join(struct increment *x, struct query *q, signed_row_fn *fn, void *arg)
{
    struct filter    f = {x, {0}, q->target_count, fn, arg};
    struct positions preserved = {0};

    TRY_RETURN(sql_check_stack(x->c));
    /* A FULL JOIN is a LEFT JOIN, and the unmatched rows of a RIGHT JOIN. */
    if (find_full_join(q->from) != NULL) {
        struct query     *other = query_copy(x->a, q);
        struct from_node *full = find_full_join(other->from);
        struct expr      *is_unmatched = expr_new(x->a, EXPR_NULL_TEST, OID_BOOL, -1, -1);

        find_full_join(q->from)->join = JOIN_LEFT;
        full->join = JOIN_RIGHT;
        is_unmatched->unary.arg = from_presence(x->a, full->left);
        other->where = expr_and(x->a, other->where, is_unmatched);
        TRY_RETURN(diff_join(x, q, fn, arg));
        return diff_join(x, other, fn, arg);
    }
    TRY_RETURN(mark_partners(x, q, q->from));
    list_preserved(x->a, q->from, &preserved);
    for (const int *p = preserved.items; p < preserved.items + preserved.count; p++) {
        if (hmap_count(&x->sources[*p].affected) == 0)
            continue;
        TRY_RETURN(run_for_affected(x, q, *p, pass_if_new, &f));
        ARENA_GROW(x->a, f.earlier.items, f.earlier.count, f.earlier.capacity);
        f.earlier.items[f.earlier.count++] = *p;
        add_identity(x->a, q, *p);
    }
    return STATUS_OK;
}

status deltas_of_join(struct increment *x, struct target *targets, size_t count, signed_row_fn *fn,
                      void *arg)
{
    struct query join = *x->query;

    join.targets = targets;
    join.target_count = join.target_capacity = count;
    join.group_count = join.group_written_count = join.sort_count = 0;
    join.has_group = join.has_aggregates = join.distinct = false;
    join.having = NULL;
    return diff_join(x, query_copy(x->a, &join), fn, arg);
}
