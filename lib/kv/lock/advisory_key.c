#include "kv/lock/advisory_key.h"

#include "base/codec.h"
#include "range/keys.h"

enum { SYSTEM_ADVISORY = 0x30 };

void advisory_key_put(char key[ADVISORY_KEY_SIZE], const struct advisory_name *name)
{
    key[0] = KEY_SPACE_SYSTEM;
    key[1] = SYSTEM_ADVISORY;
    put_u32be(key + 2, name->database_oid);
    key[6] = (char)name->form;
    put_u64be(key + 7, name->number);
}

bool advisory_key_take(slice key, struct advisory_name *name)
{
    if (key.size != ADVISORY_KEY_SIZE || key.data[0] != KEY_SPACE_SYSTEM ||
        key.data[1] != SYSTEM_ADVISORY)
        return false;
    if (name != NULL)
        *name = (struct advisory_name){.database_oid = get_u32be(key.data + 2),
                                       .form = (uint8_t)key.data[6],
                                       .number = get_u64be(key.data + 7)};
    return true;
}
