/* Any bytes as the text, the binary form, the key and the stored form of vector, halfvec and
 * sparsevec. An accepted value is restored from each of its forms. The functions of the extension
 * accept any stored value that passes is_sound(). A number is read as strtof() reads it. */
#include <stdlib.h>

#include "base/assert.h"
#include "sql/extension/vector/vector.h"
#include "sql/func/function.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

extern const unsigned fuzz_seeds;
const unsigned        fuzz_seeds = 500;

static void check_forms(struct arena *a, const struct type *t, datum v)
{
    struct buf form SCOPED(buf);
    datum           back;
    bool            exact = true;

    buf_init_in(&form, a);
    ASSERT(type_value_is_sound(t, v));
    ASSERT(st_ok(t->output(NULL, t, v, &form)));
    ASSERT(st_ok(t->input(NULL, a, t, buf_slice(&form), -1, &back)) && slice_eq(v.s, back.s));
    buf_reset(&form);
    ASSERT(st_ok(t->send(NULL, t, v, &form)));
    ASSERT(st_ok(t->receive(NULL, a, t, buf_slice(&form), -1, &back)) && slice_eq(v.s, back.s));
    buf_reset(&form);
    t->key_encode(v, &form, &exact);
    slice key = buf_slice(&form);

    ASSERT(st_ok(t->key_decode(a, &key, &back)) && key.size == 0);
    ASSERT(t->compare(v, back) == 0 && t->hash(v) == t->hash(back));
    ASSERT(exact == slice_eq(v.s, back.s));
}

/* Call each function that takes only values of the type, integers and booleans. */
static void call_functions(struct arena *a, const struct type *t, datum v)
{
    struct sql_context     c = {0};
    const struct function *fn;

    for (uint32_t oid = OID_VECTOR + 100; (fn = function_by_oid(oid)) != NULL; oid++) {
        struct fn_call call = {.context = &c,
                               .fn = fn,
                               .arena = a,
                               .call_arena = a,
                               .arg_count = fn->arg_count,
                               .arg_types = fn->arg_types,
                               .result_type = fn->result_type};
        datum          args[3] = {v, {.i = -1}, {.i = 3}}, result;
        bool           null = false;

        if (fn->scalar == NULL || fn->arg_count == 0 || fn->arg_types[0] != t->oid)
            continue;
        if (fn->arg_count == 2)
            args[1] = v;
        st_clear(fn->scalar(&call, args, (const bool[3]){0}, &result, &null));
    }
}

static void check_first_number(struct arena *a, slice text, slice vector)
{
    float expected = strtof(strchr(arena_cstr(a, text), '[') + 1, NULL);

    ASSERT(float_to_bits(expected) == get_u32le(vector.data));
}

static void use_type(struct arena *a, const struct type *t, slice input)
{
    datum  v = {.s = input};
    status st;

    if (type_value_is_sound(t, v))
        call_functions(a, t, v);
    if (st_ok(st = t->input(NULL, a, t, input, -1, &v))) {
        check_forms(a, t, v);
        if (t->oid == OID_VECTOR)
            check_first_number(a, input, v.s);
    }
    st_clear(st);
    if (st_ok(st = t->receive(NULL, a, t, input, -1, &v)))
        check_forms(a, t, v);
    st_clear(st);
    if (st_ok(st = t->key_decode(a, &input, &v)))
        ASSERT(type_value_is_sound(t, v));
    st_clear(st);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint32_t types[] = {OID_VECTOR, OID_HALFVEC, OID_SPARSEVEC};
    struct heap          *heap = heap_new();
    struct arena         *a = arena_new(heap, NULL);

    for (size_t i = 0; i < ARRAY_LEN(types); i++)
        use_type(a, type_by_oid(types[i]), slice_make(data, size));
    arena_free(a);
    heap_destroy(heap);
    return 0;
}
