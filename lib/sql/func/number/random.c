/* random(min, max) and random_normal(). Every draw is a call of random(), so that seeds, replays
 * and forwarded transactions treat all random functions alike. */
#include "sql/func/number/random.h"

#include <math.h>

#include "base/ascii.h"
#include "sql/func/implement.h"
#include "sql/types/number/numeric.h"

status fn_drandom(FN_ARGS);

/* Uniform in [0, 1). */
static status draw(struct fn_call *call, double *out)
{
    datum v;

    TRY_RETURN(fn_drandom(call, NULL, NULL, &v, &(bool){false}));
    *out = v.f;
    return fn_work(call, 8);
}

status random_up_to(struct fn_call *call, uint64_t max, uint64_t *out)
{
    uint64_t mask = max == 0 ? 0 : UINT64_MAX >> __builtin_clzll(max);

    do {
        double high = 0, low;

        if (max > UINT32_MAX)
            TRY_RETURN(draw(call, &high));
        TRY_RETURN(draw(call, &low));
        *out = ((uint64_t)(high * 0x1p32) << 32 | (uint64_t)(low * 0x1p32)) & mask;
    } while (*out > max);
    return STATUS_OK;
}

static status bounds_reversed(void)
{
    return status_new(ST_INVALID_PARAMETER_VALUE,
                      "lower bound must be less than or equal to upper bound");
}

FN(int8random)
{
    uint64_t offset;

    if (args[0].i > args[1].i)
        return bounds_reversed();
    TRY_RETURN(random_up_to(call, (uint64_t)args[1].i - (uint64_t)args[0].i, &offset));
    out->i = (int64_t)((uint64_t)args[0].i + offset);
    return STATUS_OK;
}

static status check_bound(slice v, const char *which)
{
    if (numeric_class(v) <= NUMERIC_NEGATIVE)
        return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE, "%s bound cannot be %s", which,
                      numeric_class(v) == NUMERIC_NAN ? "NaN" : "infinity");
}

/* Write a random decimal of the same shape as `max`, and at most as large. Its first significant
 * digit is bounded, so an attempt succeeds with a probability of at least one half. */
static status draw_digits(struct fn_call *call, slice max, char *out)
{
    size_t first = 0;

    while (first < max.size && (max.data[first] == '0' || max.data[first] == '.'))
        first++;
    do {
        for (size_t i = first; i < max.size; i++) {
            uint64_t digit;

            if (!ascii_is_digit(max.data[i]))
                continue;
            TRY_RETURN(random_up_to(call, i == first ? (uint64_t)(max.data[i] - '0') : 9, &digit));
            out[i] = (char)('0' + digit);
        }
    } while (memcmp(out, max.data, max.size) > 0);
    return STATUS_OK;
}

/* The result has the larger scale of the two bounds, like their difference. */
FN(numeric_random)
{
    struct buf text SCOPED(buf);
    slice           width, offset;
    char           *digits;

    buf_init_in(&text, call->arena);
    TRY_RETURN(check_bound(args[0].s, "lower"));
    TRY_RETURN(check_bound(args[1].s, "upper"));
    TRY_RETURN(numeric_sub(call->arena, args[1].s, args[0].s, &width));
    if (numeric_class(width) == NUMERIC_NEGATIVE)
        return bounds_reversed();
    numeric_format(width, &text);
    TRY_RETURN(arena_check(call->arena));
    digits = arena_cstr(call->arena, buf_slice(&text));
    TRY_RETURN(draw_digits(call, buf_slice(&text), digits));
    TRY_RETURN(numeric_parse(call->arena, slice_cstr(digits), &offset));
    return numeric_add(call->arena, args[0].s, offset, &out->s);
}

/* The Box-Muller transform. */
FN(drandom_normal)
{
    double u, v;

    TRY_RETURN(draw(call, &u));
    TRY_RETURN(draw(call, &v));
    out->f = args[0].f + args[1].f * sqrt(-2 * log(1 - u)) * sin(2 * M_PI * v);
    return STATUS_OK;
}
