#include "sql/func/aggregate/aggregate_split.h"

#include "sql/func/aggregate/aggregate_states.h"
#include "sql/types/type.h"

extern const struct aggregate agg_bool_and, agg_bool_or, agg_bit_and, agg_bit_or, agg_bit_xor;

/* The maximum of the maxima is the maximum. */
static bool is_own_final_stage(const struct aggregate *g)
{
    static const struct aggregate *const all[] = {&agg_sum_int,  &agg_min,     &agg_max,
                                                  &agg_bool_and, &agg_bool_or, &agg_bit_and,
                                                  &agg_bit_or,   &agg_bit_xor};

    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (all[i] == g)
            return true;
    return false;
}

uint32_t aggregate_partial_type(const struct function *whole, uint32_t result_type)
{
    if (whole->user != NULL || whole->aggregate == NULL)
        return 0;
    if (whole->aggregate->pack != NULL)
        return OID_BYTEA;
    return whole->aggregate == &agg_count || is_own_final_stage(whole->aggregate) ? result_type : 0;
}

struct stage {
    struct function  fn;
    struct aggregate aggregate;
};

static struct stage *stage_of(struct arena *a, const struct function *whole)
{
    struct stage *h = ARENA_NEW(a, struct stage);

    *h = (struct stage){*whole, *whole->aggregate};
    h->fn.aggregate = &h->aggregate;
    return h;
}

const struct function *aggregate_partial_stage(struct arena *a, const struct function *whole)
{
    struct stage *h;

    if (whole->aggregate->pack == NULL)
        return whole;
    h = stage_of(a, whole);
    h->aggregate.finish = whole->aggregate->pack;
    return &h->fn;
}

/* Partial counts are added up by sum(), whose state begins with the same field. */
const struct function *aggregate_final_stage(struct arena *a, const struct function *whole)
{
    struct stage *h;

    if (is_own_final_stage(whole->aggregate))
        return whole;
    h = stage_of(a, whole);
    h->fn.strict = true;
    if (whole->aggregate == &agg_count) {
        h->aggregate = agg_sum_int;
        h->aggregate.finish = agg_count.finish;
    } else {
        h->aggregate.update = whole->aggregate->merge;
    }
    return &h->fn;
}
