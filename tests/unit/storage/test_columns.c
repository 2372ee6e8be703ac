/* Column blocks against the entries they were built from. */
#include "storage/column_loops.h"

#include "base/prng.h"
#include "storage/lsm/sstable/column_builder.h"
#include "tests/common/test.h"

enum { FIELDS_MAX = 12, SEEDS = 300 };

/* ---- random tables ---- */

enum kind { INTEGER, DECIMAL, WORD, TEXT, DOUBLE, UUID, KINDS };

static const enum field_syntax syntaxes[KINDS] = {FIELD_VARINT, FIELD_SIZED, FIELD_SIZED,
                                                  FIELD_SIZED,  FIELD_EIGHT, FIELD_SIXTEEN};

struct field {
    enum kind kind;
    unsigned  bits, nulls_percent;
    int64_t   base;
};

struct table {
    struct prng            prng;
    size_t                 field_count, count;
    unsigned               field_zero_percent;
    struct field           fields[FIELDS_MAX];
    struct column_builder *builder;
    struct buf             block;
};

static int64_t random_number(struct table *t, const struct field *f)
{
    return (int64_t)((uint64_t)f->base + (f->bits > 0 ? prng_next(&t->prng) >> (64 - f->bits) : 0));
}

static void put_random_field(struct table *t, const struct field *f, struct buf *out)
{
    static const char *const words[] = {"AIR", "RAIL", "", "SHIP and more"};
    char                     scratch[40];
    size_t                   size = f->kind == UUID ? 16 : prng_below(&t->prng, sizeof scratch);

    prng_bytes(&t->prng, scratch, sizeof scratch);
    if (f->kind == INTEGER)
        buf_put_varint(out, zigzag(random_number(t, f)));
    else if (f->kind == DECIMAL)
        buf_put_sized(out, column_decimal(&(struct stored_column){.scale = 2},
                                          random_number(t, f) / 2, scratch));
    else if (f->kind == WORD)
        buf_put_sized(out, slice_cstr(words[size % ARRAY_LEN(words)]));
    else if (f->kind == TEXT)
        buf_put_sized(out, slice_make(scratch, size));
    else
        buf_append(out, scratch, f->kind == UUID ? 16 : 8);
}

static void put_random_value(struct table *t, struct buf *out)
{
    size_t last = 0;

    buf_put_u8(out, (uint8_t)t->field_count);
    if (prng_below(&t->prng, 100) == 0) { /* padded */
        out->data[0] |= (char)0x80;
        buf_put_u8(out, 0);
    }
    if (prng_below(&t->prng, 100) < t->field_zero_percent) {
        buf_put_u8(out, 0);
        buf_put_u32le(out, (uint32_t)prng_next(&t->prng));
    }
    for (size_t i = 1; i <= t->field_count; i++) {
        if (prng_below(&t->prng, 100) < t->fields[i - 1].nulls_percent)
            continue;
        buf_put_varint(out, i - last);
        last = i;
        put_random_field(t, &t->fields[i - 1], out);
    }
}

/* With `damage`, so many values in a thousand get one other byte. */
static void make_table(struct table *t, uint64_t seed, size_t count_least, unsigned damage)
{
    SCOPED(buf) struct buf key = {0}, value = {0};
    uint64_t               number = 0, step;

    *t = (struct table){.builder = column_builder_new(32 << 10)};
    prng_init(&t->prng, seed);
    t->field_count = prng_below(&t->prng, FIELDS_MAX + 1);
    t->count = count_least + prng_below(&t->prng, 250 + 650 * (t->field_count < 4));
    t->field_zero_percent = 50 * (unsigned)prng_below(&t->prng, 3);
    step = UINT64_C(1) << prng_below(&t->prng, 40);
    for (size_t i = 0; i < t->field_count; i++)
        t->fields[i] =
            (struct field){.kind = (enum kind)prng_below(&t->prng, KINDS),
                           .bits = (unsigned)prng_below(&t->prng, 17) * 4,
                           .nulls_percent = prng_below(&t->prng, 3) == 0 ? 30 : 0,
                           .base = (int64_t)prng_next(&t->prng) >> prng_below(&t->prng, 64)};
    for (size_t row = 0; row < t->count; row++) {
        buf_set(&key, SLICE_LIT("\1table"));
        buf_put_u64be(&key, number += 1 + prng_below(&t->prng, step));
        buf_append(&key, "\0\0tail of a key", seed % 2 * prng_below(&t->prng, 12));
        buf_reset(&value);
        put_random_value(t, &value);
        if (prng_below(&t->prng, 1000) < damage)
            value.data[prng_below(&t->prng, value.size)] = (char)prng_next(&t->prng);
        column_builder_add(t->builder,
                           &(struct lsm_entry){buf_slice(&key), prng_next(&t->prng) >> seed % 64,
                                               LSM_VALUE, buf_slice(&value)});
    }
}

/* NULL: the entries stay in rows. */
static const struct column_block *write_block(struct table *t)
{
    if (column_builder_write(t->builder, 0, t->count, &t->block) != COLUMNS_WRITTEN)
        return NULL;
    assert_st_ok(column_block_check(buf_slice(&t->block)));
    return (const void *)t->block.data;
}

static void free_table(struct table *t)
{
    column_builder_free(t->builder);
    buf_deinit(&t->block);
}

/* ---- checks ---- */

static void check_found(struct table *t, const struct column_block *b, slice key, size_t pos,
                        bool is_there)
{
    bool is_equal;

    assert_int_equal(column_block_find(b, key, &is_equal), pos);
    assert_int_equal(is_equal, is_there);
    assert_int_equal(
        column_block_find_near(b, slice_from(key, 1), 1, prng_below(&t->prng, t->count), &is_equal),
        pos);
    assert_int_equal(is_equal, is_there);
}

static void check_entries(struct table *t, const struct column_block *b)
{
    SCOPED(buf) struct buf behind = {0};
    char                  *scratch = malloc(b->value_buffer_size);

    assert_int_equal(b->count, t->count);
    for (size_t pos = 0; pos < t->count; pos++) {
        struct lsm_entry e = column_builder_entry(t->builder, pos);

        assert_true(slice_eq(column_block_value(b, pos, scratch), e.value));
        assert_int_equal(column_block_ts(b, pos), e.ts);
        check_found(t, b, e.key, pos, true);
        buf_set(&behind, e.key);
        buf_put_u8(&behind, 0);
        check_found(t, b, buf_slice(&behind), pos + 1, false);
    }
    check_found(t, b, SLICE_LIT("\1tab"), 0, false);
    check_found(t, b, SLICE_LIT("\1u"), t->count, false);
    free(scratch);
}

static void exact_bytes(UNUSED void **state)
{
    unsigned long long seed, to;
    size_t             written = 0, tried = 0;

    for (test_seed_range(&seed, &to, SEEDS); test_at_seed(seed, to); seed++, tried++) {
        struct table               t;
        const struct column_block *b;

        make_table(&t, seed, 1, seed % 3 == 0 ? 10 : 0);
        b = write_block(&t);
        if (b != NULL)
            check_entries(&t, b);
        written += b != NULL;
        free_table(&t);
    }
    assert_true(written >= tried * 3 / 4);
}

static bool has_true_fields(const struct table *t, const struct column_block *b)
{
    size_t                      first = column_block_field_zero(b) != NULL;
    const struct stored_column *fields = b->fields + first;
    bool                        is_true = b->field_count == first + t->field_count;

    for (size_t i = 0; i < t->field_count && is_true; i++)
        is_true = fields[i].syntax == syntaxes[t->fields[i].kind] &&
                  (fields[i].encoding == COLUMN_DECIMALS) == (t->fields[i].kind == DECIMAL) &&
                  (fields[i].encoding == COLUMN_DICTIONARY) == (t->fields[i].kind == WORD);
    return is_true;
}

/* Some bytes have two readings: negative decimals of one size may be a number and eight bytes. */
static void true_syntax(UNUSED void **state)
{
    unsigned long long seed, to;
    size_t             wrong = 0, tried = 0;

    for (test_seed_range(&seed, &to, SEEDS); test_at_seed(seed, to); seed++, tried++) {
        struct table               t;
        const struct column_block *b;

        make_table(&t, seed, 64, 0);
        b = write_block(&t);
        assert_non_null(b);
        wrong += !has_true_fields(&t, b);
        free_table(&t);
    }
    assert_in_range(wrong, 0, 1 + tried / 50);
}

static void check_loops(struct table *t, const struct column_block *b,
                        const struct stored_column *c)
{
    int64_t         fast[COLUMN_BLOCK_ROWS_MAX], plain[COLUMN_BLOCK_ROWS_MAX];
    uint16_t        rows[COLUMN_BLOCK_ROWS_MAX];
    struct row_mask masks[2];
    size_t          from = prng_below(&t->prng, t->count), count = 0;
    size_t          to = from + 1 + prng_below(&t->prng, t->count - from), selected;
    int64_t         x = column_number(b, c, from), y = column_number(b, c, to - 1);

    column_unpack(b, c, from, to - from, fast);
    column_unpack_plain(b, c, from, to - from, plain);
    memset(masks, 0xff, sizeof masks);
    column_select(b, c, MIN(x, y), MAX(x, y), &masks[0]);
    column_select_plain(b, c, MIN(x, y), MAX(x, y), &masks[1]);
    assert_int_equal(row_mask_count(&masks[0], t->count), row_mask_count(&masks[1], t->count));
    selected = row_mask_positions(&masks[0], from, to, rows);
    for (size_t pos = from; pos < to; pos++) {
        int64_t n = column_number(b, c, pos);
        bool    is_inside = n >= MIN(x, y) && n <= MAX(x, y);

        assert_true(fast[pos - from] == n && plain[pos - from] == n);
        assert_int_equal(masks[1].words[pos / 32] >> pos % 32 & 1, is_inside);
        if (is_inside)
            assert_int_equal(rows[count++], pos);
    }
    assert_int_equal(selected, count);
}

static void loops(UNUSED void **state)
{
    unsigned long long seed, to;

    for (test_seed_range(&seed, &to, SEEDS); test_at_seed(seed, to); seed++) {
        struct table               t;
        const struct column_block *b;

        make_table(&t, seed, 64, 0);
        b = write_block(&t);
        for (size_t i = 0; i < b->field_count; i++) {
            if (b->fields[i].encoding != COLUMN_STRINGS)
                check_loops(&t, b, &b->fields[i]);
        }
        free_table(&t);
    }
}

static enum column_outcome outcome_of(slice first, slice second, size_t *seam)
{
    struct column_builder *b = column_builder_new(32 << 10);
    SCOPED(buf) struct buf out = {0};
    enum column_outcome    outcome;

    for (size_t i = 0; i < 40; i++) {
        const char key[] = {LSM_SPACE_DATA, i < 25 ? 'a' : 'b', (char)i};

        column_builder_add(b, &(struct lsm_entry){slice_make(key, sizeof key), 1, LSM_VALUE,
                                                  i < 25 ? first : second});
    }
    outcome = column_builder_write(b, 0, 40, &out);
    *seam = column_builder_seam(b, 0, 40);
    column_builder_free(b);
    return outcome;
}

static void foreign_values(UNUSED void **state)
{
    slice  number = SLICE_LIT("\1\1\5");
    size_t seam;

    assert_int_equal(outcome_of(number, number, &seam), COLUMNS_WRITTEN);
    assert_int_equal(outcome_of(number, SLICE_LIT("\1\1\2ab"), &seam), COLUMNS_MIXED);
    assert_int_equal(seam, 25);
    assert_int_equal(outcome_of(number, SLICE_LIT("\1\1\x85\0"), &seam), COLUMNS_MIXED);
    assert_int_equal(outcome_of(number, SLICE_LIT("\1\2\5"), &seam), COLUMNS_MIXED);
    assert_int_equal(outcome_of(number, SLICE_LIT("\x81\x80\0\1\5"), &seam), COLUMNS_MIXED);
}

/* The digit of such a string looks like a step to a later field. */
static void digits_in_wide_rows(UNUSED void **state)
{
    enum { FIELDS = 120, ROWS = 40 };
    struct column_builder *b = column_builder_new(32 << 10);
    SCOPED(buf) struct buf out = {0}, value = {0};

    for (size_t row = 0; row < ROWS; row++) {
        const char key[] = {LSM_SPACE_DATA, (char)row};

        buf_set(&value, slice_make((char[]){FIELDS, 1, 1, (char)('0' + row % 10)}, 4));
        for (size_t i = 1; i < FIELDS; i++)
            buf_append(&value, (char[]){1, (char)((row + i) % 2 * 2)}, 2);
        column_builder_add(
            b, &(struct lsm_entry){slice_make(key, sizeof key), 1, LSM_VALUE, buf_slice(&value)});
    }
    assert_int_equal(column_builder_write(b, 0, ROWS, &out), COLUMNS_WRITTEN);
    assert_int_equal(((struct column_block *)(void *)out.data)->field_count, FIELDS);
    column_builder_free(b);
}

static void false_bounds(UNUSED void **state)
{
    struct table         t;
    struct column_block *b;
    status               st;

    make_table(&t, 1, 64, 0);
    assert_non_null(write_block(&t));
    b = (void *)t.block.data;
    b->times.greatest--;
    st = column_block_check(buf_slice(&t.block));
    assert_int_equal(status_code(st), ST_CORRUPT);
    st_clear(st);
    free_table(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a block gives back the exact bytes, and finds every key and gap", exact_bytes),
        T("the fields of nearly all tables are found without a schema", true_syntax),
        T("vector instructions unpack and select as plain loops do", loops),
        T("values of no common form stay in rows, and the seam of two tables is found",
          foreign_values),
        T("a string's characters are not taken for steps in a row of many columns",
          digits_in_wide_rows),
        T("a block with a number outside its bounds is refused", false_bounds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
