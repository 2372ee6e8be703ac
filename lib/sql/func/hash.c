/* hashtext() and its kin. Applications keep their results, as keys of advisory locks or numbers of
 * shards, so they are those of PostgreSQL on a little-endian machine: Bob Jenkins' lookup3 with
 * other start values. The server's own hash tables do not use them. */
#include <math.h>

#include "sql/func/implement.h"
#include "sql/types/calendar.h"
#include "sql/types/counter.h"
#include "sql/types/network.h"
#include "sql/types/string.h"
#include "sql/types/timetz.h"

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

/* The low `size` bytes of the number. */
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
    uint64_t bits = UINT64_C(0x7ff8) << 48; /* of every NaN */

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

static uint64_t hash_value(struct mem_account *account, uint32_t type, datum v, uint64_t seed)
{
    switch (type) {
    case OID_CHAR:
        return hash_integer((int8_t)v.i, seed);
    case OID_FLOAT4:
    case OID_FLOAT8:
        return hash_float(v.f, seed);
    case OID_BPCHAR:
        return hash_bytes(account, bpchar_trim(v.s), seed);
    case OID_UUID:
        return hash_bytes(account, slice_make(v.uuid, sizeof v.uuid), seed);
    case OID_INET:
        return hash_inet(inet_unpack(v), seed);
    case OID_PG_LSN:
        return hash_integer((int64_t)counter_value(v), seed);
    case OID_TIMETZ:
        return hash_integer(timetz_us(v), seed) ^ hash_integer(timetz_west_s(v), seed);
    case OID_INTERVAL:
        return hash_integer(
            (int64_t)((v.iv.months * (int128_t)30 + v.iv.days) * US_PER_DAY + v.iv.us), seed);
    default:
        return type_by_oid(type)->datum_kind == DATUM_INT ? hash_integer(v.i, seed)
                                                          : hash_bytes(account, v.s, seed);
    }
}

/* 32 bits; with a seed, 64. */
FN(hash_value)
{
    bool     is_extended = call->arg_count > 1;
    uint64_t h = hash_value(arena_account(call->arena), call->fn->arg_types[0], args[0],
                            is_extended ? (uint64_t)args[1].i : 0);

    out->i = is_extended ? (int64_t)h : (int32_t)h;
    return STATUS_OK;
}
