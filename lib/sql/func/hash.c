/* hashtext() and similar functions. Applications store their results as advisory lock keys or shard
 * numbers, so they must match PostgreSQL on a little-endian machine: Bob Jenkins' lookup3 with
 * different initial values. The server's own hash tables do not use them. */
#include "sql/func/hash.h"

#include <math.h>

#include "sql/func/implement.h"
#include "sql/types/container/array.h"
#include "sql/types/datetime/calendar.h"
#include "sql/types/number/counter.h"
#include "sql/types/network.h"
#include "sql/types/number/numeric.h"
#include "sql/types/container/range.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/types/text/string.h"
#include "sql/types/datetime/timetz.h"

enum { BLOCK_SIZE = 12 };

static uint32_t rotate(uint32_t x, unsigned by)
{
    return x << by | x >> (32 - by);
}

static void mix(uint32_t w[3])
{
    static const unsigned by[] = {4, 6, 8, 16, 19, 4};

    for (size_t i = 0; i < ARRAY_LEN(by); i++) {
        uint32_t *source = &w[(i + 2) % 3];

        w[i % 3] = (w[i % 3] - *source) ^ rotate(*source, by[i]);
        *source += w[(i + 1) % 3];
    }
}

static void finish(uint32_t w[3])
{
    static const unsigned by[] = {14, 11, 25, 16, 4, 14, 24};

    for (size_t i = 0; i < ARRAY_LEN(by); i++)
        w[(i + 2) % 3] = (w[(i + 2) % 3] ^ w[(i + 1) % 3]) - rotate(w[(i + 1) % 3], by[i]);
}

static uint64_t hash_bytes(struct mem_account *account, slice s, uint64_t seed)
{
    uint32_t start = 0x9e3779b9 + 3923095 + (uint32_t)s.size, w[] = {start, start, start};
    char     last[BLOCK_SIZE] = {0};

    if (seed != 0) {
        w[0] += (uint32_t)(seed >> 32);
        w[1] += (uint32_t)seed;
        mix(w);
    }
    for (size_t n = 0; s.size >= BLOCK_SIZE; s = slice_from(s, BLOCK_SIZE)) {
        for (size_t i = 0; i < 3; i++)
            w[i] += get_u32le(s.data + 4 * i);
        mix(w);
        mem_account_step(account, n++);
    }
    if (s.size > 0)
        memcpy(last, s.data, s.size);
    for (size_t i = 0; i < 3; i++)
        w[i] += get_u32le(last + 4 * i) << (i == 2 ? 8 : 0);
    finish(w);
    return (uint64_t)w[1] << 32 | w[2];
}

static uint64_t hash_text(const struct sql_context *c, struct mem_account *account, slice text,
                          uint64_t seed)
{
    if (!sql_ascii_is_on(c))
        return hash_bytes(account, text, seed);
    SCOPED(buf) struct buf bytes = {0};

    sql_ascii_narrow(text, &bytes);
    return hash_bytes(account, buf_slice(&bytes), seed);
}

/* Hash the low `size` bytes of the number. */
static uint64_t hash_number(uint64_t n, size_t size, uint64_t seed)
{
    char bytes[8];

    put_u64le(bytes, n);
    return hash_bytes(NULL, slice_make(bytes, size), seed);
}

/* A number that fits 32 bits has the same hash in all integer types. */
static uint64_t hash_integer(int64_t n, uint64_t seed)
{
    return hash_number((uint64_t)n ^ (uint64_t)(n < 0 ? ~n : n) >> 32, 4, seed);
}

static uint64_t hash_float(double f, uint64_t seed)
{
    uint64_t bits = UINT64_C(0x7ff8) << 48; /* the canonical NaN */

    if (!isnan(f))
        memcpy(&bits, &f, sizeof bits);
    return f == 0 ? seed : hash_number(bits, sizeof bits, seed);
}

static uint64_t hash_inet(struct inet n, uint64_t seed)
{
    uint8_t bytes[2 + INET_V6_SIZE] = {n.size == INET_V4_SIZE ? 2 : 3, (uint8_t)n.bits};

    memcpy(bytes + 2, n.address, n.size);
    return hash_bytes(NULL, slice_make(bytes, 2 + n.size), seed);
}

/* Hash the base-10,000 digits, without leading or trailing zeros, and the weight of the first
 * one. */
static uint64_t hash_numeric(struct mem_account *account, slice v, uint64_t seed)
{
    SCOPED(buf) struct buf text = {0}, digits = {0};
    int64_t                weight = 0, place;
    size_t                 size = 0;
    unsigned               digit = 0;
    const char            *at;

    if (numeric_class(v) > NUMERIC_NEGATIVE)
        return seed;
    if (numeric_is_zero(v))
        return seed - 1;
    numeric_format(v, &text);
    buf_append_cstr(&text, numeric_scale(v) > 0 ? "000" : "");
    at = buf_cstr(&text) + (numeric_class(v) == NUMERIC_NEGATIVE);
    for (place = (int64_t)strcspn(at, "."); *at != '\0'; at++) {
        if (*at == '.')
            continue;
        digit = digit * 10 + (unsigned)(*at - '0');
        if (--place % 4 != 0 || (digit == 0 && digits.size == 0))
            continue;
        weight = digits.size == 0 ? place / 4 : weight;
        buf_put_u8(&digits, (uint8_t)digit);
        buf_put_u8(&digits, (uint8_t)(digit >> 8));
        size = digit != 0 ? digits.size : size;
        digit = 0;
    }
    return hash_bytes(account, slice_make(digits.data, size), seed) ^ (uint64_t)weight;
}

static uint64_t hash_value(const struct sql_context *c, struct mem_account *account, uint32_t type,
                           datum v, uint64_t seed);

static uint64_t hash_array(const struct sql_context *c, struct mem_account *account, slice v,
                           uint64_t seed)
{
    struct array_view view = {0};
    uint64_t          hash = 1;
    datum             element;
    bool              null;

    st_clear(array_open(v, &view));
    while (array_next(&view, &element, &null))
        hash = hash * 31 + (null ? 0 : hash_value(c, account, view.element->oid, element, seed));
    return hash;
}

static uint64_t hash_range(const struct sql_context *c, struct mem_account *account, datum v,
                           uint64_t seed)
{
    enum { EMPTY = 1, HAS_LOWER = 2, HAS_UPPER = 4, LOWER_OPEN = 8, UPPER_OPEN = 16 };
    struct range_view view = range_open(v);
    struct range_span s = {.upper.place = CUT_AFTER_ALL};
    unsigned          flags = EMPTY;
    uint64_t          hash;

    if (range_next(&view, &s))
        flags = (s.lower.place == CUT_BEFORE ? HAS_LOWER : 0) |
                (s.upper.place == CUT_AFTER ? HAS_UPPER : 0) |
                (cut_is_finite(&s.lower) ? 0 : LOWER_OPEN) |
                (cut_is_finite(&s.upper) ? 0 : UPPER_OPEN);
    hash = hash_integer(flags, seed);
    if (cut_is_finite(&s.lower))
        hash ^= hash_value(c, account, view.subtype->oid, s.lower.value, seed);
    hash = (uint64_t)rotate((uint32_t)(hash >> 32), 1) << 32 | rotate((uint32_t)hash, 1);
    if (cut_is_finite(&s.upper))
        hash ^= hash_value(c, account, view.subtype->oid, s.upper.value, seed);
    return hash;
}

static uint64_t hash_value(const struct sql_context *c, struct mem_account *account, uint32_t type,
                           datum v, uint64_t seed)
{
    const struct type *t = type_base(type_by_oid(type));

    if (t->kind == TYPE_RANGE)
        return hash_range(c, account, v, seed);
    if (t->element_oid != 0 && t->category == 'A')
        return hash_array(c, account, v.s, seed);
    switch (t->oid) {
    case OID_BOOL:
        return hash_integer(v.b, seed);
    case OID_NUMERIC:
        return hash_numeric(account, v.s, seed);
    case OID_CHAR:
        return hash_integer((int8_t)v.i, seed);
    case OID_FLOAT4:
    case OID_FLOAT8:
        return hash_float(v.f, seed);
    case OID_BPCHAR:
        return hash_text(c, account, bpchar_trim(v.s), seed);
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_NAME:
        return hash_text(c, account, v.s, seed);
    case OID_UUID:
        return hash_bytes(account, slice_make(v.uuid, sizeof v.uuid), seed);
    case OID_INET:
    case OID_CIDR:
        return hash_inet(inet_unpack(v), seed);
    case OID_PG_LSN:
        return hash_integer((int64_t)counter_value(v), seed);
    case OID_TIMETZ:
        return hash_integer(timetz_us(v), seed) ^ hash_integer(timetz_west_s(v), seed);
    case OID_INTERVAL:
        return hash_integer(
            (int64_t)((v.iv.months * (int128_t)30 + v.iv.days) * US_PER_DAY + v.iv.us), seed);
    default:
        return t->datum_kind == DATUM_INT ? hash_integer(v.i, seed)
                                          : hash_bytes(account, v.s, seed);
    }
}

/* 32 bits; with a seed, 64. */
FN(hash_value)
{
    bool     is_extended = call->arg_count > 1;
    uint64_t h = hash_value(call->context, arena_account(call->arena), call->fn->arg_types[0],
                            args[0], is_extended ? (uint64_t)args[1].i : 0);

    out->i = is_extended ? (int64_t)h : (int32_t)h;
    return STATUS_OK;
}

/* ---- partitions ---- */

bool partition_can_hash(const struct type *t)
{
    static const uint32_t known[] = {
        OID_BOOL,    OID_BYTEA,   OID_CHAR, OID_NAME,      OID_INT2,        OID_INT4,
        OID_INT8,    OID_TEXT,    OID_OID,  OID_FLOAT4,    OID_FLOAT8,      OID_BPCHAR,
        OID_VARCHAR, OID_DATE,    OID_TIME, OID_TIMESTAMP, OID_TIMESTAMPTZ, OID_INTERVAL,
        OID_TIMETZ,  OID_NUMERIC, OID_UUID, OID_PG_LSN,    OID_INET,        OID_CIDR,
        OID_MACADDR, OID_MACADDR8};

    t = type_base(t);
    if (t->kind == TYPE_RANGE)
        return partition_can_hash(type_by_oid(t->subtype_oid));
    if (t->element_oid != 0 && t->category == 'A')
        return t->oid != OID_INT2VECTOR && t->oid != OID_OIDVECTOR &&
               partition_can_hash(type_by_oid(t->element_oid));
    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (known[i] == t->oid)
            return true;
    return false;
}

uint64_t partition_hash_add(const struct sql_context *c, uint64_t hash, const struct type *t,
                            datum v)
{
    uint64_t part = hash_value(c, NULL, t->oid, v, UINT64_C(0x7A5B22367996DCFD));

    return hash ^ (part + UINT64_C(0x49a0f4dd15e5a8e3) + (hash << 54) + (hash >> 7));
}
