/* Predicting a key from the values of a statement. */
#include "forward/key_pattern.h"
#include "range/keys.h"
#include "tests/common/test.h"

struct lab {
    struct heap       *heap;
    struct buf         values, key, predicted;
    struct key_pattern pattern;
};

static void lab_open(struct lab *l)
{
    *l = (struct lab){.heap = heap_new()};
    l->values.heap = l->key.heap = l->predicted.heap = l->heap;
}

static void lab_close(struct lab *l)
{
    buf_deinit(&l->values);
    buf_deinit(&l->key);
    buf_deinit(&l->predicted);
    heap_destroy(l->heap);
}

/* Begin the expected key, whose first column the caller appends. */
static struct buf *key_in(struct lab *l, uint64_t storage_id)
{
    buf_reset(&l->key);
    key_append_index(&l->key, storage_id, 1);
    return &l->key;
}

static void set_text(struct lab *l, const char *text)
{
    buf_reset(&l->values);
    key_values_of_text(slice_cstr(text), &l->values);
}

static void set_bind(struct lab *l, slice bind)
{
    buf_reset(&l->values);
    key_values_of_bind(bind, &l->values);
}

static void learn(struct lab *l)
{
    keyenc_put_int64(&l->key, 77, KEY_ASC); /* a second column */
    key_pattern_learn(&l->pattern, l->heap, buf_slice(&l->values), buf_slice(&l->key));
}

static bool predicts_key(struct lab *l)
{
    buf_reset(&l->predicted);
    return key_pattern_apply(&l->pattern, buf_slice(&l->values), &l->predicted) &&
           slice_eq(buf_slice(&l->predicted), buf_slice(&l->key));
}

static void literals(UNUSED void **state)
{
    struct lab l;

    lab_open(&l);
    set_text(&l, "call pay2('a 3', 3, 3)");
    keyenc_put_int64(key_in(&l, 50), 3, KEY_ASC);
    assert_false(predicts_key(&l));
    learn(&l);
    set_text(&l, "call pay2('b', 3, 400)");
    keyenc_put_int64(key_in(&l, 50), 400, KEY_ASC);
    assert_false(predicts_key(&l));
    learn(&l);
    set_text(&l, "call pay2('c', 9, -12)");
    keyenc_put_int64(key_in(&l, 50), -12, KEY_ASC);
    assert_true(predicts_key(&l));

    set_text(&l, "call pay2($1, $2, $3)");
    assert_int_equal(l.values.size, 0);

    set_text(&l, "call pay2('c', 9, -12)");
    keyenc_put_int64(key_in(&l, 51), -12, KEY_ASC); /* another table */
    learn(&l);
    assert_false(l.pattern.is_confirmed);
    lab_close(&l);
}

static void strings_and_uuids(UNUSED void **state)
{
    static const char uuid[] = "\x01\x23\x45\x67\x89\xab\xcd\xef\x01\x23\x45\x67\x89\xab\xcd\xef";
    struct lab        l;

    lab_open(&l);
    set_text(&l, "select f('acme', '01234567-89ab-CDEF-0123-456789abcdef', 'unfinished");
    for (int i = 0; i < 2; i++) {
        keyenc_put_raw16(key_in(&l, 50), uuid, KEY_ASC);
        learn(&l);
    }
    keyenc_put_raw16(key_in(&l, 50), uuid, KEY_ASC);
    assert_true(predicts_key(&l));
    for (int i = 0; i < 2; i++) {
        keyenc_put_bytes(key_in(&l, 50), SLICE_LIT("acme"), KEY_ASC);
        learn(&l);
    }
    set_text(&l, "select f('other', null)");
    keyenc_put_bytes(key_in(&l, 50), SLICE_LIT("other"), KEY_ASC);
    assert_true(predicts_key(&l));
    lab_close(&l);
}

static void parameters(UNUSED void **state)
{
    /* A null and an int4 in binary; then a null and a number as text. */
    const slice binary = SLICE_LIT("\0\1\0\1\0\2\xff\xff\xff\xff\0\0\0\4\0\0\1\0");
    const slice text = SLICE_LIT("\0\0\0\2\xff\xff\xff\xff\0\0\0\00242");
    struct lab  l;

    lab_open(&l);
    for (int i = 0; i < 2; i++) {
        set_bind(&l, binary);
        keyenc_put_int64(key_in(&l, 50), 256, KEY_ASC);
        learn(&l);
    }
    keyenc_put_int64(key_in(&l, 50), 42, KEY_ASC);
    for (size_t size = 0; size <= text.size; size++) {
        set_bind(&l, slice_make(text.data, size));
        assert_int_equal(predicts_key(&l), size == text.size);
    }
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("two transactions show which literal becomes the key", literals),
        T("strings and UUIDs are recognized", strings_and_uuids),
        T("parameters may be text or binary, and a truncated Bind predicts nothing", parameters),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
