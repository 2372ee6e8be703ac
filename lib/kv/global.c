#include "kv/global.h"

#include "range/keys.h"

bool marks_have_key(struct global_marks m, slice key)
{
    uint64_t storage_id, index_id;

    if (LIKELY(m.count == 0) || !key_take_index(&key, &storage_id, &index_id))
        return false;
    for (size_t i = 0; i < m.count; i++) {
        if (m.ids[i] == storage_id)
            return true;
    }
    return false;
}
