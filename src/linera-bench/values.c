#include "values.h"

bool values_accept(const struct options *o)
{
    if (o->keys == 0) {
        cli_usage_error(PROGRAM, "--keys must be at least 1");
        return false;
    }
    if (o->value_size == 0 || o->value_size > VALUE_SIZE_MAX) {
        cli_usage_error(PROGRAM, "--value-size must be from 1B to 1MiB");
        return false;
    }
    return true;
}

void values_init(struct values *v, const struct options *o)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-";

    v->size = o->value_size;
    prng_init(&v->prng, o->seed);
    for (size_t i = 0; i < sizeof v->pool; i++)
        v->pool[i] = letters[prng_next(&v->prng) % 64];
}

slice values_next(struct values *v)
{
    return slice_make(v->pool + prng_below(&v->prng, VALUE_SIZE_MAX), v->size);
}
