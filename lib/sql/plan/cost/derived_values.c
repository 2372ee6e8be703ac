#include "sql/plan/cost/derived_values.h"

#include <math.h>

/* 0: unknown. */
static double values_of_field(slice name)
{
    static const struct {
        const char *name;
        double      values;
    } fields[] = {{"year", 10}, {"quarter", 4}, {"month", 12}, {"week", 53},   {"doy", 366},
                  {"day", 31},  {"dow", 7},     {"isodow", 7}, {"minute", 60}, {"hour", 24}};

    for (size_t i = 0; i < ARRAY_LEN(fields); i++)
        if (slice_eq(name, slice_cstr(fields[i].name)))
            return fields[i].values;
    return 0;
}

static bool is_known(struct level *lv, struct expr *e, datum *out)
{
    bool is_null, varies;

    return known_value(lv, e, out, &is_null, &varies) && !is_null;
}

/* `values op constant`, of integers or dates. */
static double after_operator(const char *op, double values, int64_t constant)
{
    double size = MAX(1, fabs((double)constant));

    if (strcmp(op, "%") == 0)
        return MIN(values, size);
    if (strcmp(op, "/") == 0)
        return fmax(values / size, fmin(values, 1));
    return strcmp(op, "+") == 0 || strcmp(op, "-") == 0 ? values : 0;
}

static bool extracts_field(const struct function *fn)
{
    return strcmp(fn->name, "extract") == 0 || strcmp(fn->name, "date_part") == 0;
}

double derived_values(struct level *lv, struct expr *e)
{
    struct expr *x, *y;
    datum        constant;

    e = expr_strip(e);
    if (e->kind != EXPR_CALL || e->call.fn->user != NULL || e->call.arg_count != 2)
        return distinct_values(lv, e);
    x = e->call.args[0];
    y = e->call.args[1];
    if (extracts_field(e->call.fn) && is_known(lv, x, &constant))
        return fmin(distinct_values(lv, y), values_of_field(constant.s));
    if (e->call.op != NULL && is_integer_type(e->type) &&
        (is_integer_type(y->type) || y->type == OID_DATE) && is_known(lv, y, &constant))
        return after_operator(e->call.op->name, derived_values(lv, x), constant.i);
    return distinct_values(lv, e);
}
