#include "range/region_partition.h"

#include <string.h>

#include "range/keys.h"
#include "range/shard.h"

enum { REGION_LABEL_TAG = 0x7d };

void region_label_append(struct buf *key, slice name)
{
    buf_put_u8(key, REGION_LABEL_TAG);
    buf_append_slice(key, name);
    buf_put_u8(key, 0);
}

slice region_label_take(slice *rest)
{
    const char *end = rest->size > 0 && rest->data[0] == REGION_LABEL_TAG
                          ? memchr(rest->data, 0, rest->size)
                          : NULL;
    slice       label;

    if (end == NULL)
        return SLICE_EMPTY;
    label = slice_make(rest->data, (size_t)(end - rest->data) + 1);
    *rest = slice_from(*rest, label.size);
    return label;
}

slice region_partition_start(slice key)
{
    slice    rest = key;
    uint64_t storage_id, index_id;

    if (!key_take_index(&rest, &storage_id, &index_id) || region_label_take(&rest).size == 0)
        return SLICE_EMPTY;
    return slice_make(key.data, key.size - rest.size);
}

size_t key_head_size(slice key)
{
    slice rest = key;

    if (!key_take_index(&rest, &(uint64_t){0}, &(uint64_t){0}))
        return key.size;
    if (region_label_take(&rest).size == 0 && rest.size > 0 && rest.data[0] == REGION_LABEL_TAG)
        return key.size; /* the end of a region partition */
    (void)shard_take(&rest, &(unsigned){0});
    return key.size - rest.size;
}
