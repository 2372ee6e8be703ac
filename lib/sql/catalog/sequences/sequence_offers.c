/* Reserved values that the store thread offers to the workers, which take them without a call.
 *
 * The table is direct-mapped by storage id. A slot is a sequence lock (seqlock) whose state word
 * also counts the values that are left. A worker reads the state and the offer, and then lowers the
 * count with a compare-and-swap. The store thread changes the state's serial before it writes
 * another offer, so the swap succeeds only if the worker has read a whole and current one. */
#include "base/assert.h"
#include "sql/catalog/sequences/sequence_internal.h"

enum {
    SLOTS = 128,
    WORD_SIZE = sizeof(uint64_t),
    OFFER_WORDS = sizeof(struct sequence_offer) / WORD_SIZE,
    LEFT_MASK = 0xffff, /* of a state; the other bits are its serial */
};

_Static_assert(sizeof(struct sequence_offer) % WORD_SIZE == 0, "an offer is copied in words");

struct offer_slot {
    _Atomic uint64_t state;
    _Atomic uint64_t words[OFFER_WORDS]; /* released and acquired one by one */
    uint64_t         storage_id;         /* of the offer; 0: none. Owned by the store thread */
};

struct sequence_offers {
    struct offer_slot slots[SLOTS];
};

static struct offer_slot *slot_of(struct sequence_offers *all, uint64_t storage_id)
{
    return &all->slots[hash_u64(storage_id) % SLOTS];
}

struct sequence_offers *sequence_offers_new(struct heap *heap)
{
    return heap_must_alloc(heap, 1, sizeof(struct sequence_offers));
}

uint64_t sequence_offers_occupant(struct sequence_offers *all, uint64_t storage_id)
{
    return slot_of(all, storage_id)->storage_id;
}

void sequence_offers_put(struct sequence_offers *all, const struct sequence_offer *offer)
{
    struct offer_slot *slot = slot_of(all, offer->storage_id);
    uint64_t           words[OFFER_WORDS];

    ASSERT(slot->storage_id == 0);
    ASSERT(offer->count <= LEFT_MASK);
    memcpy(words, offer, sizeof words);
    for (size_t i = 0; i < OFFER_WORDS; i++)
        atomic_store_explicit(&slot->words[i], words[i], memory_order_release);
    slot->storage_id = offer->storage_id;
    atomic_fetch_add(&slot->state, offer->count);
}

uint64_t sequence_offers_withdraw(struct sequence_offers *all, uint64_t storage_id)
{
    struct offer_slot *slot = slot_of(all, storage_id);

    ASSERT(slot->storage_id == storage_id);
    slot->storage_id = 0;
    return atomic_exchange(&slot->state, (atomic_load(&slot->state) | LEFT_MASK) + 1) & LEFT_MASK;
}

static void read_offer(const struct offer_slot *slot, struct sequence_offer *out)
{
    uint64_t words[OFFER_WORDS] = {0};

    for (size_t i = 0; i < OFFER_WORDS; i++)
        words[i] = atomic_load_explicit(&slot->words[i], memory_order_acquire);
    memcpy(out, words, sizeof words);
}

bool sequence_offers_take(struct sequence_offers *all, const struct table_desc *d, uint32_t takes,
                          uint64_t now_us, struct sequence_run *out)
{
    struct offer_slot *slot = slot_of(all, d->storage_id);
    uint64_t           state = atomic_load(&slot->state);

    while ((state & LEFT_MASK) >= takes) {
        uint64_t                 left = state & LEFT_MASK;
        struct sequence_offer    offer;
        struct sequence_position p;
        struct sequence_run      run;

        read_offer(slot, &offer);
        if (offer.storage_id != d->storage_id ||
            !sequence_steps_alike(&offer.definition, &d->sequence) ||
            !lease_token_is_valid(&offer.token, now_us))
            return false;
        (void)sequence_advance(&d->sequence, &offer.origin.position, offer.count - left);
        p = offer.origin.position;
        if (!sequence_take_runs(&d->sequence, &p, takes, &run) || run.count > left)
            return false;
        if (atomic_compare_exchange_strong(&slot->state, &state, state - run.count)) {
            *out = run;
            out->origin = offer.origin;
            return true;
        }
    }
    return false;
}
