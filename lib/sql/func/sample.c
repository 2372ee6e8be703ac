/* A row is in the sample if the hash of its key and the seed is small enough. So REPEATABLE returns
 * the same rows on every node and through every index. Tables have no pages, so SYSTEM samples rows
 * too. */
#include "sql/func/sample.h"

#include <string.h>

#include "env/env.h"
#include "sql/types/type.h"
#include "sql/value_log.h"

/* The last step of SplitMix64 (Steele, Lea and Flood 2014). */
static uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9u;
    x = (x ^ x >> 27) * 0x94d049bb133111ebu;
    return x ^ x >> 31;
}

/* Without REPEATABLE each call site has one seed for the statement. */
static uint64_t random_seed(struct fn_call *call)
{
    if (call->state == NULL) {
        sql_record_effects(call->context, EFFECT_RANDOM);
        call->state = ARENA_NEW(call->call_arena, uint64_t);
        *(uint64_t *)call->state =
            value_log_exchange(call->context, SOURCE_SAMPLE, env_rand64(call->context->env));
    }
    return *(const uint64_t *)call->state;
}

static uint64_t hash_of_row(uint64_t seed, slice key)
{
    for (size_t i = 0; i < key.size; i++)
        seed = mix(seed + (uint8_t)key.data[i] + 1);
    return seed;
}

static status null_argument(void)
{
    return status_new(ST_INVALID_SAMPLE_ARGUMENT, "TABLESAMPLE parameter cannot be null");
}

static status is_in_sample(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                           bool *null)
{
    bool     is_repeatable = call->arg_count == 3;
    slice    key = args[call->arg_count - 1].s;
    uint64_t hash;

    (void)null;
    if (nulls[0])
        return null_argument();
    if (is_repeatable && nulls[1])
        return status_new(ST_INVALID_SAMPLE_REPEAT,
                          "TABLESAMPLE REPEATABLE parameter cannot be null");
    if (!(args[0].f >= 0 && args[0].f <= 100))
        return status_new(ST_INVALID_SAMPLE_ARGUMENT,
                          "sample percentage must be between 0 and 100");
    hash = hash_of_row(is_repeatable ? type_by_oid(OID_FLOAT8)->hash(args[1]) : random_seed(call),
                       key);
    out->b = (double)(hash >> 11) * 0x1p-53 * 100 < args[0].f;
    return STATUS_OK;
}

#define METHOD(method)                                                                             \
    {                                                                                              \
        .name = (method), .kind = FUNCTION_SCALAR, .volatility = VOLATILITY_STABLE,                \
        .result_type = OID_BOOL, .scalar = is_in_sample                                            \
    }

const struct function *sample_method(const char *name)
{
    static const struct function methods[] = {METHOD("bernoulli"), METHOD("system")};

    for (size_t i = 0; i < ARRAY_LEN(methods); i++)
        if (strcmp(methods[i].name, name) == 0)
            return &methods[i];
    return NULL;
}

/* ---- system_rows ---- */

static status sample_size(UNUSED struct fn_call *call, const datum *args, const bool *nulls,
                          datum *out, UNUSED bool *null)
{
    if (nulls[0])
        return null_argument();
    if (args[0].i < 0)
        return status_new(ST_INVALID_SAMPLE_ARGUMENT, "sample size must not be negative");
    *out = args[0];
    return STATUS_OK;
}

static status sample_rank(struct fn_call *call, const datum *args, UNUSED const bool *nulls,
                          datum *out, UNUSED bool *null)
{
    out->i = (int64_t)hash_of_row(random_seed(call), args[0].s);
    return STATUS_OK;
}

const struct function sample_size_function = {.name = "sample_size",
                                              .volatility = VOLATILITY_STABLE,
                                              .result_type = OID_INT8,
                                              .scalar = sample_size};
const struct function sample_rank_function = {.name = "sample_rank",
                                              .volatility = VOLATILITY_STABLE,
                                              .strict = true,
                                              .result_type = OID_INT8,
                                              .scalar = sample_rank};
