#include "base/knob.h"

#include <string.h>

#include "base/assert.h"
#include "base/hmap.h"
#include "base/prng.h"

enum { DEFAULT_ONE_IN = 4 }; /* a tiny value of one knob can hide the paths of another */

static struct knob *all_knobs;
static void (*report_hits)(const struct knob *k, uint64_t hits);

void knob_register(struct knob *k)
{
    ASSERT(k->least > 0 && k->least <= k->most);
    k->next = all_knobs;
    all_knobs = k;
}

struct knob *knobs_first(void)
{
    return all_knobs;
}

/* Each power of two in the range is equally likely, so small values are common. */
static size_t draw(const struct knob *k, struct prng *p)
{
    unsigned doublings = 0;
    size_t   low;

    while (k->least << (doublings + 1) <= k->most)
        doublings++;
    low = k->least << prng_below(p, doublings + 1);
    return low + prng_below(p, MIN(low, k->most - low + 1));
}

void knobs_randomize(uint64_t seed)
{
    for (struct knob *k = all_knobs; k != NULL; k = k->next) {
        struct prng p;

        prng_init(&p, hash_bytes(k->name, strlen(k->name), seed));
        k->value =
            seed == 0 || prng_below(&p, DEFAULT_ONE_IN) == 0 ? k->default_value : draw(k, &p);
        k->hits = 0;
        k->rolls = prng_next(&p);
    }
}

void knobs_on_hits(void (*fn)(const struct knob *k, uint64_t hits))
{
    report_hits = fn;
}

void knob_count_hit(struct knob *k)
{
    uint64_t hits = ++k->hits;

    if (report_hits != NULL && (hits & (hits - 1)) == 0)
        report_hits(k, hits);
}

bool knob_roll(struct knob *k)
{
    uint64_t state;

    if (k->value == 0)
        return false;
    state = k->rolls++;
    return knob_hit(k, prng_splitmix(&state) % k->value == 0);
}
