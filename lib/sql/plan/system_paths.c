#include "sql/plan/system_paths.h"

#include <string.h>

#include "sql/system/scan.h"

/* ---- estimates ---- */

static double system_rows(const struct table_desc *t)
{
    static const struct {
        const char *relation;
        double      rows;
    } sizes[] = {
        {"columns", 5000},     {"pg_am", 10},        {"pg_attribute", 10000}, {"pg_class", 2000},
        {"pg_database", 10},   {"pg_depend", 10000}, {"pg_extension", 10},    {"pg_language", 10},
        {"pg_namespace", 10},  {"pg_proc", 3000},    {"pg_range", 10},        {"pg_roles", 50},
        {"pg_tablespace", 10}, {"pg_type", 2000},
    };

    for (size_t i = 0; t->kind != RELATION_SEQUENCE && i < ARRAY_LEN(sizes); i++)
        if (strcmp(sizes[i].relation, t->name) == 0)
            return sizes[i].rows;
    return ROWS_DEFAULT;
}

/* Most objects share their schema, their owner and their class with many others. */
static bool has_few_values(const struct column_desc *c)
{
    static const char *const words[] = {"catalog", "classid", "classoid", "namespace",
                                        "owner",   "relam",   "schema",   "_type"};

    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        if (strstr(c->name, words[i]) != NULL)
            return true;
    return c->type != OID_OID && c->type != OID_NAME && c->type != OID_TEXT;
}

double system_distinct_values(const struct table_desc *t, int16_t column)
{
    enum { FEW_VALUES = 4, ROWS_PER_VALUE = 5 };
    const struct column_desc *c = &t->columns[column - 1];

    if (strcmp(c->name, "oid") == 0)
        return system_rows(t);
    return has_few_values(c) ? FEW_VALUES : MAX(FEW_VALUES, system_rows(t) / ROWS_PER_VALUE);
}

bool plan_reads_system_tables(const struct plan *p)
{
    for (size_t i = 0; i < p->table_count; i++)
        if (p->table_oids[i] < OID_FIRST_USER)
            return true;
    return false;
}

/* ---- paths ---- */

#define SELECTIVITY_MIN 0.05 /* of a condition that is no key */

struct key {
    int16_t      column; /* attnum; 0: none */
    struct expr *value;
    double       distinct;
    bool         looks_up;
};

/* `value` is one value of `type`, or an array of them. */
static struct key key_of_sides(struct level *lv, const struct rel *r, struct expr *column,
                               struct expr *value, uint32_t type, uint64_t outer_rels)
{
    column = expr_uncast(column, KEEPS_ORDER);
    if (column->kind != EXPR_COLUMN || column->column.table != r->table ||
        column->column.levels_up != 0 || column->column.column <= 0 ||
        (expr_rels(lv, value) & ~outer_rels) != 0 || !expr_is_stable(value) ||
        expr_has_kind(value, EXPR_AGGREGATE) ||
        type_by_oid(column->type)->compare != type_by_oid(type)->compare)
        return (struct key){0};
    int16_t number = column->column.column;

    return (struct key){number, value, system_distinct_values(r->ref->table, number),
                        system_key_use(r->ref->table, number - 1) == KEY_LOOKS_UP};
}

/* column = ANY (OIDs), if the scan can look up each of them. */
static struct key key_of_list(struct level *lv, const struct rel *r, struct expr *e,
                              uint64_t outer_rels)
{
    enum { LIST_VALUES = 10 };
    struct key k;

    if (e->binary.all || e->binary.op->order != '=' ||
        e->binary.right->type != type_by_oid(OID_OID)->array_oid)
        return (struct key){0};
    k = key_of_sides(lv, r, e->binary.left, e->binary.right, OID_OID, outer_rels);
    k.distinct /= LIST_VALUES;
    return k.looks_up ? k : (struct key){0};
}

static struct key key_of_condition(struct level *lv, const struct rel *r, struct expr *e,
                                   uint64_t outer_rels);

/* An OR whose arms all look up OIDs in one column. Its value is a ROW of their values. These are
 * all computed, so none may be able to fail. */
static struct key key_of_arms(struct level *lv, const struct rel *r, const struct expr *e,
                              uint64_t outer_rels)
{
    struct exprs values = {0};
    struct key   k = {0};
    double       share = 0;

    for (size_t i = 0; i < e->list.count; i++) {
        struct exprs all = {0};
        int16_t      column = k.column;

        exprs_add_conjuncts(lv->p->a, &all, e->list.args[i]);
        k = (struct key){0};
        for (size_t at = 0; at < all.count && !k.looks_up; at++)
            k = key_of_condition(lv, r, all.items[at], outer_rels);
        if (!k.looks_up || (i > 0 && k.column != column) || !expr_is_leakproof(k.value))
            return (struct key){0};
        exprs_add(lv->p->a, &values, k.value);
        share += 1 / k.distinct;
    }
    k.value = expr_new(lv->p->a, EXPR_ROW, OID_RECORD, -1, -1);
    k.value->list.args = values.items;
    k.value->list.count = values.count;
    k.distinct = MAX(1, 1 / share);
    return k;
}

double system_or_selectivity(struct level *lv, const struct expr *e, uint64_t rels)
{
    for (uint64_t rest = rels; rest != 0; rest &= rest - 1) {
        const struct rel *r = &lv->rels[__builtin_ctzll(rest)];
        struct key        k = {0};

        if (rel_is_virtual(r))
            k = key_of_arms(lv, r, e, rels & ~(rest & -rest));
        if (k.column != 0)
            return 1 / k.distinct;
    }
    return 1;
}

static struct key key_of_condition(struct level *lv, const struct rel *r, struct expr *e,
                                   uint64_t outer_rels)
{
    struct expr *x, *y;
    struct key   k;

    if (e->kind == EXPR_OR)
        return key_of_arms(lv, r, e, outer_rels);
    if (e->kind == EXPR_ARRAY_OP)
        return key_of_list(lv, r, e, outer_rels);
    if (!is_equality(e, &x, &y))
        return (struct key){0};
    k = key_of_sides(lv, r, x, y, y->type, outer_rels);
    return k.column != 0 ? k : key_of_sides(lv, r, y, x, x->type, outer_rels);
}

static bool is_better_key(const struct key *x, const struct key *y)
{
    return x->looks_up != y->looks_up ? x->looks_up : x->distinct > y->distinct;
}

double system_setup_cost(const struct plan_node *n)
{
    if (n->kind != PLAN_VIRTUAL_SCAN ||
        system_key_use(n->virtual_scan.desc, n->virtual_scan.key_column) == KEY_LOOKS_UP)
        return 0;
    return system_rows(n->virtual_scan.desc) * COST_ROW;
}

struct plan_node *system_path(struct level *lv, const struct rel *r, const struct exprs *conds,
                              uint64_t outer_rels)
{
    double            all = system_rows(r->ref->table), rows = all;
    struct key        best = {0};
    struct plan_node *n;

    for (size_t i = 0; i < conds->count; i++) {
        struct key k = key_of_condition(lv, r, conds->items[i], outer_rels);
        double     share = k.column != 0 ? 1 / k.distinct : selectivity(lv, conds->items[i]);

        rows *= k.column != 0 ? share : MAX(share, SELECTIVITY_MIN);
        if (is_better_key(&k, &best) && (outer_rels == 0 || expr_rels(lv, k.value) != 0))
            best = k;
    }
    if (outer_rels != 0 && best.column == 0)
        return NULL;
    n = node_new(lv->p, PLAN_VIRTUAL_SCAN);
    n->rels = UINT64_C(1) << lv->rel_of_table[r->table];
    n->virtual_scan.table = r->table;
    n->virtual_scan.desc = r->ref->table;
    n->virtual_scan.alias = r->ref->alias;
    n->virtual_scan.key_column = best.column - 1;
    n->rows = MAX(1, rows);
    if (conds->count > 0)
        n->filter = plan_copy_expr(lv->p->a, exprs_and(lv->p->a, conds));
    if (best.column != 0) {
        n->virtual_scan.key = plan_copy_expr(lv->p->a, best.value);
        n->total = COST_SEEK + all / best.distinct * COST_ROW;
    }
    if (outer_rels == 0)
        n->total += system_setup_cost(n);
    return n;
}
