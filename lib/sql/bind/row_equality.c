#include "sql/bind/row_equality.h"

#include "sql/bind/parts.h"

/* `fields` may be NULL. Types nest only so deep that the recursion is safe. */
static status require_of_type(struct binder *b, uint32_t type, const struct record_shape *fields,
                              int location)
{
    const struct operator_def *equal;

    TRY_RETURN(operator_equality(b, type, location, &equal));
    for (size_t i = 0; fields != NULL && i < fields->count; i++) {
        const struct record_shape *inner;

        TRY_RETURN(sql_check_interrupts(b->c));
        TRY_RETURN(record_shape_of(b->c, b->a, fields->types[i], &inner));
        if (inner != NULL || type_by_oid(fields->types[i])->compare == NULL)
            TRY_RETURN(require_of_type(b, fields->types[i], inner, location));
    }
    return STATUS_OK;
}

status require_equality(struct scope *s, const struct expr *key, int location)
{
    const struct record_shape *fields = NULL;

    if (type_is_record(key->type))
        TRY_RETURN(expr_fields(s, key, &fields));
    return require_of_type(s->b, key->type, fields, location);
}
