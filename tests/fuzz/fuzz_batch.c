/* The items and results of batches come from other nodes: taking them never reads past the end, and
 * what was taken is put back as the same item. */
#include "base/assert.h"
#include "kv/batch_codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

const unsigned fuzz_seeds = 500;

static void check_item(const struct kv_item *item, uint32_t stage)
{
    SCOPED(buf) struct buf bytes = {0};
    struct kv_item         again;
    slice                  rest;

    batch_put_item(&bytes, item, &(uint32_t){stage});
    rest = buf_slice(&bytes);
    bool is_taken = batch_take_item(&rest, &stage, &again);

    ASSERT(is_taken && rest.size == 0);
    ASSERT(again.kind == item->kind && again.stage == item->stage);
    ASSERT(again.is_reverse == item->is_reverse);
    ASSERT(slice_eq(again.key, item->key) && slice_eq(again.end, item->end));
}

/* Each item is followed by its result. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    slice                       rest = slice_make(data, size);
    struct kv_item              item;
    uint64_t                    stamp;

    for (uint32_t stage = 0, before = 0; batch_take_item(&rest, &stage, &item); before = stage) {
        check_item(&item, before);
        if (!batch_take_result(&rest, a, &item, &stamp))
            break;
        ASSERT(item.outcome != KV_ITEM_OPEN);
    }
    return 0;
}
