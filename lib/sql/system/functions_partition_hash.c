/* satisfies_hash_partition(): the bound of a hash partition, as a condition. */
#include "sql/catalog/partition.h"
#include "sql/func/hash.h"
#include "sql/func/implement.h"
#include "sql/types/container/array.h"

enum { FIRST_VALUE = 3 }; /* after the parent, the modulus and the remainder */

struct key_values {
    size_t       count;
    const datum *values;
    const bool  *nulls;
    uint32_t     element_type; /* of a VARIADIC array; 0: the arguments have their own */
};

static status values_of(struct fn_call *call, const datum *args, const bool *nulls,
                        struct key_values *out)
{
    struct array_view view = {0};
    datum            *values = NULL;
    bool             *are_null = NULL;

    *out = (struct key_values){call->arg_count - FIRST_VALUE, args + FIRST_VALUE,
                               nulls + FIRST_VALUE, 0};
    if (!call->variadic_array)
        return STATUS_OK;
    if (!nulls[FIRST_VALUE])
        TRY_RETURN(array_unpack(call->arena, args[FIRST_VALUE].s, &view, &values, &are_null));
    *out = (struct key_values){view.count, values, are_null,
                               type_element_oid(type_base_oid(call->arg_types[FIRST_VALUE]))};
    return STATUS_OK;
}

static status check_bound(int64_t modulus, int64_t remainder)
{
    const char *rule =
        modulus <= 0    ? "modulus for hash partition must be an integer value greater than zero"
        : remainder < 0 ? "remainder for hash partition must be an integer value greater than or "
                          "equal to zero"
        : remainder >= modulus ? "remainder for hash partition must be less than modulus"
                               : NULL;

    return rule == NULL ? STATUS_OK : status_new(ST_INVALID_PARAMETER_VALUE, "%s", rule);
}

static status check_type(struct arena *a, size_t part, uint32_t wanted, uint32_t given)
{
    const struct cast_def *cast = cast_find(type_base_oid(given), type_base_oid(wanted));

    if (type_base_oid(given) != type_base_oid(wanted) &&
        (cast == NULL || cast->method != CAST_RELABEL || cast->context != CAST_IMPLICIT))
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "column %zu of the partition key has type %s, but supplied value is of "
                          "type %s",
                          part + 1, type_format(a, wanted, -1), type_format(a, given, -1));
    if (!partition_can_hash(type_by_oid(wanted)))
        return status_new(ST_FEATURE_NOT_SUPPORTED, "hash partitions by type %s are not supported",
                          type_format(a, wanted, -1));
    return STATUS_OK;
}

FN(satisfies_hash_partition)
{
    const struct partitioning *p;
    const struct table_desc   *t = NULL;
    struct key_values          key;
    uint64_t                   hash = 0;

    out->b = false;
    if (nulls[0] || nulls[1] || nulls[2])
        return STATUS_OK;
    TRY_RETURN(check_bound(args[1].i, args[2].i));
    TRY_RETURN(values_of(call, args, nulls, &key));
    if (call->context->catalog != NULL)
        TRY_RETURN(
            catalog_lock_by_oid(call->context->catalog, (uint32_t)args[0].i, TABLE_LOCK_READ, &t));
    if (t == NULL)
        return status_new(ST_UNDEFINED_TABLE, "could not open relation with OID %u",
                          (uint32_t)args[0].i);
    p = &t->hierarchy.partitioning;
    if (p->strategy != PARTITION_HASH)
        return status_new(ST_INVALID_PARAMETER_VALUE, "\"%s\" is not a hash partitioned table",
                          t->name);
    if (key.count != p->part_count)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "number of partitioning columns (%zu) does not match number of partition "
                          "keys provided (%zu)",
                          p->part_count, key.count);
    for (size_t i = 0; i < key.count; i++) {
        TRY_RETURN(
            check_type(call->arena, i, p->parts[i].type,
                       call->variadic_array ? key.element_type : call->arg_types[FIRST_VALUE + i]));
        if (!key.nulls[i])
            hash = partition_hash_add(call->context, hash, type_by_oid(p->parts[i].type),
                                      key.values[i]);
    }
    out->b = hash % (uint64_t)args[1].i == (uint64_t)args[2].i;
    return STATUS_OK;
}
