#include "kv/request.h"

struct kv_scan deletions_of_key(struct arena *a, slice key, hlc_ts after)
{
    char *end = arena_cstr(a, key);

    end[key.size] = 1;
    return (struct kv_scan){.start = slice_make(end, key.size),
                            .end = slice_make(end, key.size + 1),
                            .with_ts = true,
                            .rows_max = 1,
                            .deleted_after = after,
                            .arena = a};
}
