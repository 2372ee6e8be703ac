/* Typed vectors against the row path, on random expressions and values from the edges of their
 * types. LINERA_SEED replays a failure. */
#include <stdlib.h>

#include "base/prng.h"
#include "sql/eval/eval_internal.h"
#include "sql/eval/vector/loops.h"
#include "sql/eval/vector/simd.h"
#include "sql/eval/vector/vector_expr.h"
#include "tests/unit/sql/exec/fixture.h"

/* ---- loops ---- */

static int64_t random_int(struct prng *r)
{
    static const int64_t edges[] = {INT64_MIN, INT32_MIN, 0, INT32_MAX, INT64_MAX};

    return (int64_t)((uint64_t)edges[prng_below(r, ARRAY_LEN(edges))] + prng_below(r, 3) - 1);
}

static void check_selections(const uint16_t *x, size_t x_count, const uint16_t *y, size_t y_count)
{
    assert_int_equal(x_count, y_count);
    assert_memory_equal(x, y, x_count * sizeof *x);
}

static void same_loops(void **state)
{
    const struct simd_loops *both[2] = {&simd_plain, simd()};
    struct prng              r;

    (void)state;
    prng_init(&r, test_seed(1));
    for (int round = 0; round < 2000; round++) {
        enum { COUNT_MAX = 40 };
        size_t   count = prng_below(&r, COUNT_MAX + 1), found[2][3];
        int64_t  x[COUNT_MAX], y[COUNT_MAX], small[COUNT_MAX], out[2][5][COUNT_MAX] = {0};
        int64_t  p = random_int(&r), q = random_int(&r);
        uint16_t rows[2][3][COUNT_MAX];
        char     text[COUNT_MAX], part[4];
        bool     wanted = prng_below(&r, 2);
        slice    whole = slice_make(text, count), sought = slice_make(part, 1 + prng_below(&r, 4));

        for (size_t i = 0; i < COUNT_MAX; i++) {
            x[i] = random_int(&r);
            y[i] = random_int(&r);
            small[i] = (int32_t)(uint32_t)random_int(&r);
            part[i % sizeof part] = (char)('a' + prng_below(&r, 3));
            text[i] = (char)('a' + prng_below(&r, 3));
        }
        for (int k = 0; k < 2; k++) {
            both[k]->add(x, y, count, out[k][0]);
            both[k]->subtract(x, y, count, out[k][1]);
            both[k]->multiply_32(small, small + COUNT_MAX - count, count, out[k][2]);
            both[k]->fill(p, count, out[k][3]);
            both[k]->bounds(small, count, &out[k][4][0], &out[k][4][1]);
            out[k][4][2] = both[k]->sum(x, count);
            found[k][0] = both[k]->less(x, y, count, wanted, rows[k][0]);
            found[k][1] = both[k]->equal(x, y, count, wanted, rows[k][1]);
            found[k][2] = both[k]->between(x, count, MIN(p, q), MAX(p, q), wanted, rows[k][2]);
        }
        assert_memory_equal(out[0], out[1], sizeof out[0]);
        for (int i = 0; i < 3; i++)
            check_selections(rows[0][i], found[0][i], rows[1][i], found[1][i]);
        assert_ptr_equal(both[0]->find(whole, sought), both[1]->find(whole, sought));
    }
}

/* ---- random expressions ---- */

/* A kind of value: its letter in templates, and its literals. The first TAME ones rarely
 * overflow. */
enum { TAME = 4, VALUES_MAX = 14 };

static const struct kind {
    char        letter;
    uint32_t    type;
    const char *name;
    const char *values[VALUES_MAX];
} kinds[] = {
    {'s', OID_INT2, "int2", {"0", "1", "-3", "7", "32767", "-32768", "200"}},
    {'i', OID_INT4, "int4", {"0", "2", "-1", "7", "2147483647", "-2147483648", "46341", "4103"}},
    {'l',
     OID_INT8,
     "int8",
     {"0", "1", "-5", "100", "9223372036854775807", "-9223372036854775808", "3037000500",
      "9007199254740993", "4294967296"}},
    {'n',
     OID_NUMERIC,
     "numeric",
     {"0.00", "1.50", "-2.50", "7.00", "92233720368547758.07", "-92233720368547758.08",
      "21474836.48", "1.5", "7", "0.0000000000000000000001", "1.500000000000000000000000", "NaN",
      "-Infinity", "1e30"}},
    {'f',
     OID_FLOAT8,
     "float8",
     {"0", "1.5", "-0.1", "7", "-0", "NaN", "Infinity", "-Infinity", "1e308", "1e-300"}},
    {'d',
     OID_DATE,
     "date",
     {"2000-01-01", "1999-12-31", "1995-03-15", "2011-03-20", "infinity", "-infinity",
      "5874897-12-31", "4713-01-01 BC"}},
    {'m',
     OID_TIMESTAMP,
     "timestamp",
     {"2000-01-01", "1999-12-31 12:00", "1995-03-15 00:00:01", "1995-03-15", "infinity",
      "-infinity", "294276-12-31 23:00"}},
    {'z',
     OID_TIMESTAMPTZ,
     "timestamptz",
     {"2000-01-01", "1999-12-31 12:00", "1995-03-15", "2030-01-01", "infinity"}},
    {'t',
     OID_TEXT,
     "text",
     {"a", "ab", "@AZ[ and B", "`aZ{ long", "", "b", "a ", "éa", "aba",
      "a long text with ab in it, and b at its end: b", "a long text with ab in it", "12"}},
    {'c', OID_BPCHAR, "bpchar", {"a", "a  ", "ab ", " ", "", "b", "a\t"}},
    {'b', OID_BOOL, "bool", {"t", "f", "t", "f"}},
};

/* $ and a letter is an expression of that kind; # a literal; @ is the letter of the result. */
static const struct {
    const char *letters, *text;
} templates[] = {
    {"silnf", "$@ + $@"},
    {"silnf", "$@ - $@"},
    {"silnf", "$@ * $@"},
    {"silnf", "$@ / $@"},
    {"siln", "$@ % $@"},
    {"silnf", "- $@"},
    {"l", "$i * $l + $s"},
    {"n", "$n * (1 - $n) + $i"},
    {"n", "round($n)"},
    {"n", "round($n, #s)"},
    {"n", "extract(year from $d)"},
    {"n", "extract(second from $m)"},
    {"s", "$l::int2"},
    {"i", "$n::int4"},
    {"i", "$d - $d"},
    {"i", "length($t)"},
    {"l", "$n::int8"},
    {"f", "$n::float8"},
    {"f", "$l::float8"},
    {"d", "$d + $i"},
    {"d", "$d - $i"},
    {"t", "substring($t, 1, 2)"},
    {"t", "$t || $i"},
    {"t", "$c::text"},
    {"t", "$n::text"},
    {"silnfdtcb", "CASE WHEN $b THEN $@ ELSE $@ END"},
    {"ntb", "CASE WHEN $b THEN $@ WHEN $b THEN $@ END"},
    {"it", "CASE $i + $s WHEN 2 THEN $@ ELSE $@ END"},
    {"silnfdtb", "coalesce($@, $@, $@)"},
    {"nt", "nullif($@, $@)"},
    {"b", "$b AND $b AND $b"},
    {"b", "$b OR $b OR $b"},
    {"b", "NOT $b"},
    {"b", "$b IS TRUE"},
    {"b", "$b IS NOT FALSE"},
    {"b", "$b IS NOT UNKNOWN"},
    {"b", "$n IS NULL"},
    {"b", "$t IS NOT NULL"},
    {"b", "$i ? $l"},
    {"b", "$l ? #l"},
    {"b", "$n ? $n"},
    {"b", "$n ? #n"},
    {"b", "#n ? $i"},
    {"b", "$f ? $f"},
    {"b", "$d ? $m"},
    {"b", "$d ? #m"},
    {"b", "#d ? $m"},
    {"b", "$z ? #d"},
    {"b", "$d ? #z"},
    {"b", "$t ? $t"},
    {"b", "$c ? $c"},
    {"b", "$b ? $b"},
    {"b", "$n BETWEEN #n AND #n"},
    {"b", "$l IN (#l, #l, #l)"},
    {"b", "$i NOT IN (#i, #i)"},
    {"b", "$s = ANY ('{7,0,NULL,200,1,2,3,4,5,6}'::int8[])"},
    {"b", "$t IN (#t, #t, #t)"},
    {"b", "$c NOT IN (#c, #c)"},
    {"b", "$n IN (#n, #n)"},
    {"b", "$t LIKE 'a%'"},
    {"b", "$t NOT LIKE '%ab%b'"},
    {"b", "$t LIKE 'a%%a'"},
    {"b", "$t LIKE '_a%'"},
    {"b", "$c LIKE '% '"},
    {"b", "$t ILIKE '%B%'"},
    {"b", "$t NOT ILIKE '@az[%'"},
};

static const struct kind *kind_of(char letter, uint32_t type)
{
    const struct kind *k = kinds;

    while (k->letter != letter && k->type != type)
        k++;
    return k;
}

static size_t value_count(const struct kind *k)
{
    size_t count = 0;

    while (count < VALUES_MAX && k->values[count] != NULL)
        count++;
    return count;
}

static void put_literal(struct prng *r, const struct kind *k, size_t count, struct buf *out)
{
    if (prng_below(r, 12) == 0)
        buf_printf(out, "NULL::%s", k->name);
    else
        buf_printf(out, "'%s'::%s", k->values[prng_below(r, count)], k->name);
}

/* The columns of a kind are its letter with 0 and 1. */
static void put_expression(struct prng *r, char letter, int depth, struct buf *out)
{
    static const char *const comparisons[] = {"<", "<=", "=", "<>", ">=", ">"};
    const struct kind       *k = kind_of(letter, 0);
    size_t                   at;

    if (depth == 0 || letter == 'm' || letter == 'z') {
        if (prng_below(r, 5) == 0)
            put_literal(r, k, value_count(k), out);
        else
            buf_printf(out, "%c%d", letter, (int)prng_below(r, 2));
        return;
    }
    do
        at = prng_below(r, ARRAY_LEN(templates));
    while (strchr(templates[at].letters, letter) == NULL);
    buf_put_u8(out, '(');
    for (const char *p = templates[at].text; *p != '\0'; p++) {
        if (*p == '$') {
            p++;
            put_expression(r, *p == '@' ? letter : *p, (int)prng_below(r, (uint64_t)depth), out);
        } else if (*p == '#') {
            k = kind_of(*++p, 0);
            put_literal(r, k, value_count(k), out);
        } else if (*p == '?') {
            buf_append_cstr(out, comparisons[prng_below(r, ARRAY_LEN(comparisons))]);
        } else {
            buf_put_u8(out, (uint8_t)*p);
        }
    }
    buf_put_u8(out, ')');
}

static void create_table(struct sql_fixture *s)
{
    SCOPED(buf) struct buf sql = {0};

    buf_append_cstr(&sql, "CREATE TABLE v (id int PRIMARY KEY");
    for (size_t i = 0; i < 2 * ARRAY_LEN(kinds); i++)
        buf_printf(&sql, ", %c%zu %s", kinds[i / 2].letter, i % 2, kinds[i / 2].name);
    buf_append_cstr(&sql, ")");
    sql_run(s, buf_cstr(&sql));
}

/* ---- random batches ---- */

enum { BATCH_ROWS = 300 };

struct scenario {
    struct sql_fixture *s;
    struct prng        *r;
    struct arena       *a;
    struct eval_context context;
    const char         *sql;
    struct column      *columns; /* the same as the vectors */
    struct vector_batch batch;
};

struct late_column {
    struct vector_loader loader;
    struct vector        values;
    struct arena        *a;
};

/* Rows that were not asked for get values that must not be used. */
static status load_late(struct vector_loader *loader, struct live_rows live, struct vector *out)
{
    const struct late_column *c = CONTAINER_OF(loader, struct late_column, loader);
    datum                    *some = memset(VECTOR_ARRAY(c->a, datum, live), 0x77, live.size * 16);

    FOR_LIVE(live, row, {
        if (!vector_is_null(&c->values, row))
            some[row] = vector_value(&c->values, row, c->a);
    });
    *out = (struct vector){.nulls = c->values.nulls, .datums = some};
    return STATUS_OK;
}

static struct vector random_vector(struct scenario *t, uint32_t type, struct column *column)
{
    const struct kind *k = kind_of(0, type);
    const struct type *of = type_by_oid(type);
    struct live_rows   live = t->batch.live;
    struct dictionary *d = ARENA_NEW(t->a, struct dictionary);
    datum             *values = ARENA_ARRAY(t->a, datum, VALUES_MAX);
    uint32_t *codes = memset(VECTOR_ARRAY(t->a, uint32_t, live), 0x77, live.size * sizeof *codes);
    size_t    count = prng_below(t->r, 2) == 0 ? TAME : 1 + prng_below(t->r, value_count(k));
    bool      has_nulls = prng_below(t->r, 2) == 0;
    struct vector v;

    for (size_t i = 0; i < value_count(k); i++)
        assert_st_ok(of->input(&t->s->context, t->a, of, slice_cstr(k->values[i]), -1, &values[i]));
    *d = (struct dictionary){type, value_count(k), values};
    column_init(column, t->a, type, live.size);
    FOR_LIVE(live, row, {
        column->nulls[row] = has_nulls && prng_below(t->r, 5) == 0;
        if (column->nulls[row])
            continue;
        codes[row] = (uint32_t)prng_below(t->r, count);
        column->values[row] = values[codes[row]];
    });
    v = vector_of_column(column, live.size);
    switch (prng_below(t->r, 5)) {
    case 0:
        return (struct vector){
            .type = type, .form = VECTOR_CODES, .nulls = v.nulls, .codes = codes, .dictionary = d};
    case 1: {
        struct late_column *late = ARENA_NEW(t->a, struct late_column);

        *late = (struct late_column){{.load = load_late}, v, t->a};
        return (struct vector){.type = type, .form = VECTOR_LAZY, .loader = &late->loader};
    }
    case 2:
        return v;
    default:
        if (vector_to_ints(&v, live, t->a) && prng_below(t->r, 2) == 0)
            vector_find_bounds(&v, live);
        vector_to_floats(&v, live, t->a);
        v.datums = v.form == VECTOR_DATUMS ? v.datums : NULL;
        return v;
    }
}

static void random_batch(struct scenario *t, const struct plan_node *scan)
{
    struct live_rows live = all_rows(prng_below(t->r, 2) ? BATCH_ROWS : 1 + prng_below(t->r, 20));
    uint64_t         share = 1 + prng_below(t->r, 3) * prng_below(t->r, 4);

    SELECT_LIVE(live, live, t->a, row, row == 0 || prng_below(t->r, share) == 0);
    t->batch = (struct vector_batch){live, scan->raw_count,
                                     ARENA_ARRAY(t->a, struct vector, scan->raw_count)};
    t->columns = ARENA_ARRAY(t->a, struct column, scan->raw_count);
    for (size_t i = 0; i < scan->raw_count; i++)
        t->batch.columns[i] = random_vector(t, scan->raw_types[i], &t->columns[i]);
}

static struct vector_batch copy_of_batch(struct scenario *t, struct live_rows live)
{
    size_t size = t->batch.column_count * sizeof(struct vector);

    return (struct vector_batch){live, t->batch.column_count,
                                 memcpy(arena_alloc(t->a, size), t->batch.columns, size)};
}

static const char *text_of(struct scenario *t, uint32_t type, datum v, bool null)
{
    SCOPED(buf) struct buf text = {0};

    if (null)
        return "null";
    assert_st_ok(type_by_oid(type)->output(&t->s->context, type_by_oid(type), v, &text));
    return arena_strdup(t->a, buf_cstr(&text));
}

/* A batch fails if one of its rows does. Without those rows it has their values. */
static void check_batch(struct scenario *t, struct eval *by_rows, struct vector_expr *x)
{
    uint32_t            type = by_rows->expr->type;
    const char        **wanted = VECTOR_ARRAY(t->a, const char *, t->batch.live);
    struct vector_batch b = copy_of_batch(t, t->batch.live);
    struct live_rows    good, holding;
    struct vector       v;

    FOR_LIVE(b.live, row, {
        datum  value = {0};
        bool   null;
        status st = eval_one(by_rows, &(struct eval_row){.columns = t->columns, .row = row}, t->a,
                             &value, &null);

        wanted[row] = st_ok(st) ? text_of(t, type, value, null) : NULL;
        st_clear(st);
    });
    SELECT_LIVE(good, b.live, t->a, row, wanted[row] != NULL);
    if (good.count < b.live.count) {
        status st = vector_eval(x, &b, t->a, &v);

        if (!is_data_exception(st) && strcmp(status_sqlstate(st), "0A000") != 0)
            fail_msg("%s: a row fails, but not its batch", t->sql);
        st_clear(st);
    }
    b = copy_of_batch(t, good);
    assert_st_ok(vector_eval(x, &b, t->a, &v));
    FOR_LIVE(good, row, {
        bool        null = vector_is_null(&v, row);
        const char *got = text_of(t, type, null ? (datum){0} : vector_value(&v, row, t->a), null);

        if (strcmp(got, wanted[row]) != 0)
            fail_msg("%s: row %zu is %s, expected %s", t->sql, row, got, wanted[row]);
        if (!null && v.form == VECTOR_INTS && v.has_bounds)
            assert_true(v.low <= v.ints[row] && v.ints[row] <= v.high);
    });
    if (type != OID_BOOL)
        return;
    b = copy_of_batch(t, good);
    assert_st_ok(vector_filter(x, &b, t->a));
    SELECT_LIVE(holding, good, t->a, row, wanted[row][0] == 't');
    assert_int_equal(b.live.count, holding.count);
    for (size_t i = 0; i < holding.count; i++)
        assert_int_equal(live_row(b.live, i), live_row(holding, i));
}

/* False: the planner has met an error in a constant. */
static bool check_expression(struct sql_fixture *s, struct prng *r, const char *sql)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->f->env), NULL);
    struct scenario             t = {.s = s, .r = r, .a = a, .sql = sql};
    struct parse_result         parsed;
    struct query               *q;
    struct plan                *plan;
    struct eval                *by_rows, *typed;
    struct vector_expr         *x;
    status                      st;

    assert_st_ok(parse_statements(s->f->env, a, slice_cstr(sql), &parsed));
    st = bind_statement(&s->context, a, parsed.statements[0].node, sql, NULL, &q);
    st = st_ok(st) ? plan_query(&s->context, a, q, &plan) : st;
    if (!st_ok(st) && strncmp(status_sqlstate(st), "42", 2) == 0)
        fail_msg("%s: %s", sql, status_message(st));
    if (!st_ok(st)) {
        st_clear(st);
        return false;
    }
    assert_int_equal(plan->root->kind, PLAN_SCAN);
    t.context = (struct eval_context){
        .c = &s->context, .arena = a, .batch_rows = BATCH_ROWS, .batches = OID_NUMERIC};
    assert_st_ok(eval_compile(&t.context, plan->root->outputs[0], &by_rows));
    assert_st_ok(eval_compile(&t.context, plan->root->outputs[0], &typed));
    x = vector_expr_new(a, typed);
    for (int i = 0; i < 8; i++) { /* enough rows for a memo of integers */
        random_batch(&t, plan->root);
        check_batch(&t, by_rows, x);
    }
    return true;
}

SQL_TEST(same_values)
{
    struct prng r;
    int         checked = 0;

    prng_init(&r, test_seed(env_rand64(s->f->env) % 1000000));
    create_table(s);
    sql_begin(s, TXN_SERIALIZABLE);
    for (int round = 0; round < 1000; round++) {
        static const char      letters[] = "bbbbbbbbsilnnnfdt";
        SCOPED(buf) struct buf sql = {0};

        buf_append_cstr(&sql, "SELECT ");
        put_expression(&r, letters[prng_below(&r, sizeof letters - 1)], 1 + round % 3, &sql);
        buf_append_cstr(&sql, " FROM v");
        checked += check_expression(s, &r, buf_cstr(&sql));
    }
    assert_true(checked > 800);
}

/* ---- operators ---- */

static void fill_table(struct sql_fixture *s, struct prng *r, int rows)
{
    SCOPED(buf) struct buf sql = {0};

    buf_append_cstr(&sql, "INSERT INTO v VALUES ");
    for (int row = 0; row < rows; row++) {
        buf_printf(&sql, "%s(%d", row > 0 ? ", " : "", row);
        for (size_t i = 0; i < 2 * ARRAY_LEN(kinds); i++) {
            buf_append_cstr(&sql, ", ");
            put_literal(r, &kinds[i / 2], i % 2 == 0 ? TAME : value_count(&kinds[i / 2]), &sql);
        }
        buf_append_cstr(&sql, ")");
    }
    sql_run(s, buf_cstr(&sql));
}

static char *answer_or_error(struct sql_fixture *s, const char *sql, bool sorted)
{
    status st = sql_try(s, sql);
    char  *error;

    if (st_ok(st))
        return sorted ? sql_answer(s, sql, true) : strdup(buf_cstr(&s->out));
    if (!is_data_exception(st))
        fail_msg("%s: %s", sql, status_message(st));
    error = strdup(status_sqlstate(st));
    st_clear(st);
    return error;
}

/* Drop what equal values may differ in: trailing spaces, trailing zeros of a fraction, and the sign
 * of zero. Frees `rows`. */
static char *normalize_values(char *rows)
{
    SCOPED(buf) struct buf out = {0};

    for (const char *at = rows, *end; *at != '\0'; at = end + 1) {
        slice value = slice_make(at, strcspn(at, "|\n"));
        bool  has_fraction =
            strspn(at, "-0123456789.") == value.size && memchr(at, '.', value.size) != NULL;

        end = at + value.size;
        while (value.size > 0 && at[value.size - 1] == (has_fraction ? '0' : ' '))
            value.size--;
        value.size -= has_fraction && at[value.size - 1] == '.';
        buf_append_slice(&out, slice_eq(value, SLICE_LIT("-0")) ? SLICE_LIT("0") : value);
        buf_put_u8(&out, (uint8_t)*end);
    }
    free(rows);
    return sort_lines_of(buf_cstr(&out));
}

/* `plain` runs without vectors and in memory. The order of groups depends on what spills, and with
 * grouping sets on the size of batches. A ROLLUP reads its finer groups in that order, which
 * decides whether a key or a maximum is shown as 1.5 or as 1.50. */
static void check_queries(struct sql_fixture *s, struct prng *r, const char *plain, const char *sql)
{
    static const size_t batches[] = {3, 40, 0};
    bool                spills = prng_below(r, 4) == 0;
    bool                sorted = spills || strstr(sql, "ROLLUP") != NULL;
    char               *wanted, *got;

    s->batch_rows = s->context.settings.work_mem = 0;
    s->context.settings.vectors = USE_OFF;
    wanted = answer_or_error(s, plain, sorted);
    s->batch_rows = batches[prng_below(r, ARRAY_LEN(batches))];
    s->context.settings.vectors = USE_FORCED;
    s->context.settings.work_mem = spills;
    got = answer_or_error(s, sql, sorted);
    if (spills && strstr(sql, "ROLLUP") != NULL && strchr(wanted, '\n') != NULL &&
        strchr(got, '\n') != NULL) {
        wanted = normalize_values(wanted);
        got = normalize_values(got);
    }
    if (strcmp(got, wanted) != 0)
        fail_msg("%s\nwanted:\n%s\ngot:\n%s", sql, wanted, got);
    free(wanted);
    free(got);
}

static const char *const keys[] = {"s0",
                                   "i0",
                                   "i1",
                                   "l1",
                                   "n0",
                                   "n1",
                                   "f1",
                                   "d1",
                                   "t0",
                                   "t1",
                                   "c1",
                                   "b0",
                                   "id / 7",
                                   "id % 50",
                                   "upper(t1)",
                                   "extract(year from d0)",
                                   "'prefix of all ' || t1"};

#define ANY_OF(list) (list)[prng_below(&r, ARRAY_LEN(list))]

SQL_TEST(same_groups)
{
    static const char *const calls[] = {"count(*)",
                                        "count(t1)",
                                        "sum(s1)",
                                        "sum(i1)",
                                        "sum(l1)",
                                        "avg(l1)",
                                        "sum(n0)",
                                        "sum(n1)",
                                        "avg(n0 * n0)",
                                        "sum(CASE WHEN b0 THEN n0 ELSE 0 END)",
                                        "sum(f0)",
                                        "sum(f0 / 3)",
                                        "sum(f1 + 1)",
                                        "avg(f0)",
                                        "min(n0)",
                                        "max(n1)",
                                        "min(l1)",
                                        "max(d1)",
                                        "min(f1)",
                                        "max(t1)",
                                        "min(c1)",
                                        "bool_and(b1)",
                                        "stddev(n0)",
                                        "count(DISTINCT n1)",
                                        "count(DISTINCT c1)",
                                        "sum(DISTINCT id % 90)",
                                        "avg(DISTINCT n0)",
                                        "max(DISTINCT n1)",
                                        "string_agg(t0, '')",
                                        "array_agg(i0 ORDER BY t0)",
                                        "sum(7 / i0) FILTER (WHERE i0 <> 0)",
                                        "count(DISTINCT t1) FILTER (WHERE b0)",
                                        "sum(i1 + id)"};
    static const char *const shapes[] = {
        "SELECT %s, %s, %s FROM v WHERE s0 <> 1",
        "SELECT x, %s, %s, %s FROM (SELECT %s AS x, * FROM v) w GROUP BY x",
        "SELECT x, y, %s, %s, %s FROM (SELECT %s AS x, %s AS y, * FROM v) w WHERE b1 GROUP BY x, y",
        "SELECT x, %s, %s, %s FROM (SELECT %s AS x, * FROM v ORDER BY 1) w GROUP BY x ORDER BY x",
        "SELECT x, y, %s, %s, %s FROM (SELECT %s x, %s y, * FROM v) w GROUP BY ROLLUP (x, y)"};
    struct prng r;

    prng_init(&r, test_seed(env_rand64(s->f->env) % 1000000));
    s->context.temp.dir = "/tmp";
    create_table(s);
    fill_table(s, &r, 500);
    for (size_t round = 0; round < 150; round++) {
        const char            *words[] = {ANY_OF(calls), ANY_OF(calls), ANY_OF(calls), ANY_OF(keys),
                                          ANY_OF(keys)};
        SCOPED(buf) struct buf sql = {0};
        size_t                 at = 0;

        for (const char *p = shapes[round % ARRAY_LEN(shapes)]; *p != '\0'; p++) {
            if (*p == '%')
                buf_append_cstr(&sql, words[at++]);
            else
                buf_put_u8(&sql, (uint8_t)*p);
            p += *p == '%';
        }
        check_queries(s, &r, buf_cstr(&sql), buf_cstr(&sql));
    }
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) { /* sorting has no part in the hash table */
        const char *other = ANY_OF(keys);
        char        sorted[300], hashed[300];

        snprintf(sorted, sizeof sorted,
                 "SELECT id FROM (SELECT DISTINCT ON (x, y) id FROM (SELECT %s AS x, %s AS y, id "
                 "FROM v) w ORDER BY x, y, id) u ORDER BY id",
                 keys[i], other);
        snprintf(hashed, sizeof hashed, "SELECT min(id) FROM v GROUP BY %s, %s", keys[i], other);
        check_queries(s, &r, sorted, hashed);
    }
}

SQL_TEST(same_tops)
{
    static const char *const orders[] = {"", "DESC", "NULLS FIRST", "DESC NULLS LAST"};
    struct prng              r;

    prng_init(&r, test_seed(env_rand64(s->f->env) % 1000000));
    s->context.temp.dir = "/tmp";
    create_table(s);
    fill_table(s, &r, 500);
    for (int round = 0; round < 80; round++) {
        const char *first = ANY_OF(keys), *order = ANY_OF(orders);
        const char *second = round % 2 == 0 ? ANY_OF(keys) : NULL;
        int         top = round % 8 == 0 ? 500 : 1 + (int)prng_below(&r, 60);
        char        compared[400], limited[300];

        /* An array has no prefix, so its sort only compares. */
        snprintf(compared, sizeof compared,
                 "SELECT id FROM (SELECT id, row_number() OVER (ORDER BY CASE WHEN %s IS NOT NULL "
                 "THEN ARRAY[%s] END %s, %s) AS n FROM v) w WHERE n + 0 <= %d ORDER BY n",
                 first, first, order, second != NULL ? second : "id", top);
        snprintf(limited, sizeof limited, "SELECT id FROM v ORDER BY %s %s%s%s LIMIT %d", first,
                 order, second != NULL ? ", " : "", second != NULL ? second : "", top);
        check_queries(s, &r, compared, limited);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("loops with vector instructions give what the plain ones give", same_loops),
        T("expressions give on vectors of any form what they give row by row", same_values),
        T("aggregates give the same groups in the same order with and without kernels",
          same_groups),
        T("the first rows of a sort are those that comparisons give", same_tops),
    };

    return cmocka_run_group_tests_name("sql_exec vectors", tests, NULL, NULL);
}
