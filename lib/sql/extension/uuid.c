/* uuid-ossp: the UUIDs of RFC 4122. */
#include <openssl/evp.h>

#include "env/env.h"
#include "sql/func/datetime/datetime.h"
#include "sql/func/implement.h"
#include "sql/func/sysinfo/clock.h"
#include "sql/func/text/text.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/value_log.h"

static void set_version(uint8_t *uuid, unsigned version)
{
    uuid[6] = (uint8_t)((uuid[6] & 0x0f) | version << 4);
    uuid[8] = (uint8_t)((uuid[8] & 0x3f) | 0x80);
}

FN(uuid_nil)
{
    memset(out->uuid, 0, sizeof out->uuid);
    return STATUS_OK;
}

/* RFC 4122, appendix C. */
#define NAME_SPACE(name, last_byte)                                                                \
    FN(uuid_ns_##name)                                                                             \
    {                                                                                              \
        put_u64be(out->uuid, 0x6ba7b8009dad11d1u | (uint64_t)(last_byte) << 32);                   \
        put_u64be(out->uuid + 8, 0x80b400c04fd430c8u);                                             \
        return STATUS_OK;                                                                          \
    }

NAME_SPACE(dns, 0x10)
NAME_SPACE(url, 0x11)
NAME_SPACE(oid, 0x12)
NAME_SPACE(x500, 0x14)

/* The clock sequence and the node field are random each time (RFC 4122 §4.5), so that nodes need no
 * coordination and no hardware address is exposed. */
FN(uuid_generate_v1)
{
    const uint64_t ticks_before_1970 = 122192928000000000u; /* of 100 ns, from 1582-10-15 */
    uint64_t       ticks =
        (uint64_t)(sql_clock_now(call->context) + UNIX_EPOCH_US) * 10 + ticks_before_1970;

    value_log_random(call->context, out->uuid, sizeof out->uuid);
    put_u32be(out->uuid, (uint32_t)ticks);
    put_u16be(out->uuid + 4, (uint16_t)(ticks >> 32));
    put_u16be(out->uuid + 6, (uint16_t)(ticks >> 48));
    out->uuid[10] |= 3; /* multicast, and locally administered */
    set_version(out->uuid, 1);
    return STATUS_OK;
}

static status from_name(struct fn_call *call, const datum *args, const EVP_MD *hash,
                        unsigned version, datum *out)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    slice   name, whole;

    TRY_RETURN(text_to_bytes(call->context, call->arena, args[1].s, &name));
    TRY_RETURN(text_join(call, slice_make(args[0].uuid, sizeof args[0].uuid), name, &whole));
    if (EVP_Digest(whole.data, whole.size, digest, NULL, hash, NULL) != 1)
        return status_new(ST_EXTERNAL_ROUTINE, "could not compute the hash of a UUID");
    memcpy(out->uuid, digest, sizeof out->uuid);
    set_version(out->uuid, version);
    return STATUS_OK;
}

FN(uuid_generate_v3)
{
    return from_name(call, args, EVP_md5(), 3, out);
}

FN(uuid_generate_v5)
{
    return from_name(call, args, EVP_sha1(), 5, out);
}
