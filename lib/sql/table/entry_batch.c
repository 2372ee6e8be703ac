/* A radix sort on eight bytes of the keys, which are stored next to the pointers. Runs of equal
 * bytes are sorted by the next eight; short runs are sorted by comparison. */
#include "sql/table/entry_batch.h"

#include "base/codec.h"
#include "base/sort.h"
#include "sql/knobs.h"

enum { RADIX_DEPTH_MAX = 8, OFFLOAD_FROM = 8192, PREFETCH_AHEAD = 16 };

struct batch_entry {
    uint32_t key_size, value_size;
    bool     is_unique;
    char     bytes[];
};

struct batch_item {
    uint64_t                  digits;
    const struct batch_entry *entry;
};

static slice key_of(const struct batch_item *item)
{
    return slice_make(item->entry->bytes, item->entry->key_size);
}

static uint64_t digits_at(slice key, size_t offset)
{
    char bytes[8] = {0};

    if (offset + sizeof bytes <= key.size)
        return get_u64be(key.data + offset);
    if (offset < key.size)
        memcpy(bytes, key.data + offset, key.size - offset);
    return get_u64be(bytes);
}

uint64_t entry_batch_lead(const struct entry_batch *b, slice key)
{
    return digits_at(key, b->prefix_size);
}

size_t entry_batch_add(struct entry_batch *b, slice key, slice value, bool is_unique)
{
    size_t              size = offsetof(struct batch_entry, bytes) + key.size + value.size;
    struct batch_entry *e = arena_alloc(b->arena, MAX(size, sizeof *e));

    e->key_size = (uint32_t)key.size;
    e->value_size = (uint32_t)value.size;
    e->is_unique = is_unique;
    memcpy(e->bytes, key.data, key.size);
    memcpy(e->bytes + key.size, value.data, value.size);
    ARENA_GROW(b->arena, b->items, b->count, b->capacity);
    b->items[b->count++] = (struct batch_item){digits_at(key, b->prefix_size), e};
    return size + 3 * sizeof *b->items; /* the array grows by doubling, and sorting needs another */
}

bool entry_batch_get(const struct entry_batch *b, size_t position, slice *key, slice *value)
{
    const struct batch_entry *e = b->items[position].entry;

    if (position + PREFETCH_AHEAD < b->count)
        PREFETCH(b->items[position + PREFETCH_AHEAD].entry);
    *key = key_of(&b->items[position]);
    *value = slice_make(e->bytes + e->key_size, e->value_size);
    return e->is_unique;
}

static int compare_items(const void *x, const void *y, void *ctx)
{
    (void)ctx;
    return slice_cmp(key_of(x), key_of(y));
}

static void sort_by_digits(struct batch_item *items, struct batch_item *spare, size_t count)
{
    struct batch_item *from = items, *to = spare, *swap;
    uint64_t           differing = 0;
    bool               is_sorted = true;

    for (size_t i = 1; i < count; i++) {
        differing |= items[i].digits ^ items[0].digits;
        is_sorted &= items[i - 1].digits <= items[i].digits;
    }
    for (unsigned shift = 0; !is_sorted && shift < 64; shift += 8) {
        size_t places[257] = {0};

        if ((differing >> shift & 0xff) == 0)
            continue;
        for (size_t i = 0; i < count; i++)
            places[(from[i].digits >> shift & 0xff) + 1]++;
        for (size_t i = 1; i < ARRAY_LEN(places); i++)
            places[i] += places[i - 1];
        for (size_t i = 0; i < count; i++)
            to[places[from[i].digits >> shift & 0xff]++] = from[i];
        swap = from, from = to, to = swap;
    }
    if (from != items)
        memcpy(items, from, count * sizeof *items);
}

/* The digits of the items are those at `offset`, and all bytes before are equal. */
static void sort_items(struct batch_item *items, struct batch_item *spare, size_t count,
                       size_t offset, int depth)
{
    sort_by_digits(items, spare, count);
    offset += sizeof items->digits;
    for (size_t first = 0, end; first < count; first = end) {
        for (end = first + 1; end < count && items[end].digits == items[first].digits;)
            end++;
        if (!KNOB_REACHED(end - first, INDEX_RADIX_ENTRIES_MIN) || depth == RADIX_DEPTH_MAX) {
            sort_stable(NULL, items + first, end - first, sizeof *items, compare_items, NULL);
            continue;
        }
        for (size_t i = first; i < end; i++)
            items[i].digits = digits_at(key_of(&items[i]), offset);
        sort_items(items + first, spare, end - first, offset, depth + 1);
    }
}

struct sorting {
    struct entry_batch *batch;
    struct batch_item  *spare;
};

static void sort_job(void *arg)
{
    struct sorting *s = arg;

    sort_items(s->batch->items, s->spare, s->batch->count, s->batch->prefix_size, 0);
}

void entry_batch_sort(struct entry_batch *b, struct env *env)
{
    struct sorting s = {b, arena_alloc(b->arena, (b->count + 1) * sizeof *b->items)};

    if (b->count < OFFLOAD_FROM)
        sort_job(&s);
    else
        env_offload(env, ENV_POOL_CPU, sort_job, &s);
}
