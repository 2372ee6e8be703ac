/* bool: comparison and the functions behind its casts and aggregates. */
#include "sql/func/comparisons.h"

FN_COMPARISONS_OF(bool, args[0].b, args[1].b)

FN(booltext)
{
    out->s = args[0].b ? SLICE_LIT("true") : SLICE_LIT("false");
    return STATUS_OK;
}

FN(booland_statefunc)
{
    out->b = args[0].b && args[1].b;
    return STATUS_OK;
}

FN(boolor_statefunc)
{
    out->b = args[0].b || args[1].b;
    return STATUS_OK;
}
