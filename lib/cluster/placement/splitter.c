#include "cluster/placement/splitter.h"

#include "base/assert.h"
#include "range/keys.h"
#include "range/shard.h"
#include "range/system_keys.h"

enum {
    SAMPLES_MIN = 32,
    CANDIDATES = 32,
    SIDE_PERCENT_MIN = 10,  /* of the work, on the smaller side */
    BOUND_POINTS = 15,      /* bonus for the start of an index or a shard; doubled for a table */
    INDEX_PERCENT_MIN = 25, /* of the work, for an index to be called ascending */
    BULK_READ_US = 100,     /* a costlier read is not part of a transaction on one value */
    OWNED_PERCENT_MIN = 60, /* of the samples, in values that have their clients at one node */
    DISORDER_PARTS = 10,    /* one in so many of its writes may be out of order */
};

static slice key_of(const struct load_sample *s)
{
    return load_key_slice(&s->key);
}

slice splitter_table_of(slice key)
{
    slice    rest;
    uint64_t id;

    if (key.size == 0 || key.data[0] != KEY_SPACE_TABLE)
        return SLICE_EMPTY;
    rest = slice_from(key, 1);
    return key_take_ordered_u64(&rest, &id) ? slice_make(key.data, key.size - rest.size)
                                            : SLICE_EMPTY;
}

static unsigned percent(uint64_t part, uint64_t all)
{
    return all > 0 ? (unsigned)(100 * part / all) : 0;
}

static size_t end_of_index(const struct load_sample *samples, size_t count, size_t from)
{
    slice  index = key_group(key_of(&samples[from]));
    size_t to = from + 1;

    while (to < count && slice_eq(key_group(key_of(&samples[to])), index))
        to++;
    return to;
}

/* Samples below this age are the newer ones. */
static uint64_t mean_age_us(const struct load_sample *samples, size_t count)
{
    uint64_t sum_us = 0;

    for (size_t i = 0; i < count; i++)
        sum_us += samples[i].age_us;
    return count > 0 ? sum_us / count : 0;
}

/* Older and newer samples are evaluated separately. Otherwise a finished bulk load would hide the
 * transactions that have started since. */
static unsigned straddling_percent(const struct load_sample *samples, size_t count, slice key,
                                   uint64_t middle_us)
{
    uint64_t all_us[4] = {0}, both_us[4] = {0};
    unsigned most = 0;

    for (const struct load_sample *s = samples; s < samples + count; s++) {
        bool   is_left = slice_cmp(key_of(s), key) < 0;
        size_t part = 2 * (size_t)(s->age_us < middle_us) + is_left;

        all_us[part] += s->weight_us;
        if (is_left ? slice_cmp(load_key_slice(&s->high), key) >= 0
                    : slice_cmp(load_key_slice(&s->low), key) < 0)
            both_us[part] += s->weight_us;
    }
    for (size_t i = 0; i < ARRAY_LEN(all_us); i++)
        most = MAX(most, percent(both_us[i], all_us[i]));
    return most;
}

/* The table at the split key is also evaluated alone, because other tables on its side would hide
 * the cost to its transactions. */
unsigned splitter_straddle_percent(const struct load_sample *samples, size_t count, slice key)
{
    slice    table = splitter_table_of(key);
    uint64_t middle_us = mean_age_us(samples, count);
    size_t   from = 0, to;

    while (from < count && slice_cmp(key_of(&samples[from]), table) < 0)
        from++;
    for (to = from; to < count && slice_eq(splitter_table_of(key_of(&samples[to])), table);)
        to++;
    return MAX(straddling_percent(samples, count, key, middle_us),
               straddling_percent(samples + from, to - from, key, middle_us));
}

/* The smaller side's share of the work if `at` is the first sample on the right. Older and newer
 * samples are evaluated separately: with ascending keys, the middle key halves their sum but
 * neither of them. */
static unsigned side_percent(const struct load_sample *samples, size_t count, size_t at)
{
    uint64_t middle_us = mean_age_us(samples, count), left_us[2] = {0}, all_us[2] = {0};
    unsigned least = 50;

    for (size_t i = 0; i < count; i++) {
        bool is_newer = samples[i].age_us < middle_us;

        all_us[is_newer] += samples[i].weight_us;
        left_us[is_newer] += i < at ? samples[i].weight_us : 0;
    }
    for (size_t i = 0; i < 2; i++)
        least = MIN(least, percent(MIN(left_us[i], all_us[i] - left_us[i]), all_us[i]));
    return least;
}

/* The shortest prefix of `key` that is above `before` and begins a table, an index or a shard; else
 * `key`. */
static slice bound_between(slice before, slice key)
{
    slice bounds[] = {splitter_table_of(key), key_group(key), shard_start(key)};

    for (size_t i = 0; i < ARRAY_LEN(bounds); i++) {
        if (bounds[i].size > 0 && slice_cmp(bounds[i], before) > 0)
            return bounds[i];
    }
    return key;
}

static bool is_round(const struct load_sample *samples, size_t at)
{
    slice key = key_of(&samples[at]);

    return bound_between(key_of(&samples[at - 1]), key).size < key.size;
}

/* Whether a cut before the sample `at` divides the work of its own index or shard. Among ascending
 * keys it does not, even if other work makes the two sides even. */
static bool divides_index(const struct load_sample *samples, size_t count, size_t at)
{
    size_t from = at - 1, to = at + 1;

    while (from > 0 && !is_round(samples, from))
        from--;
    while (to < count && !is_round(samples, to))
        to++;
    return side_percent(samples + from, to - from, at - from) >= SIDE_PERCENT_MIN;
}

/* Whether `key` is the row itself, or the adjacent key of a token lock (txn/commit_token.h). */
static bool belongs_to(slice key, slice row)
{
    return slice_starts_with(key, row) && (key.size == row.size || key.data[row.size] == 0);
}

/* The catalog stays with the first busy table, whose writers lock a descriptor in it. */
enum split_result splitter_choose(const struct load_sample *samples, size_t count, slice start,
                                  unsigned straddle_percent, slice *key)
{
    enum split_result result = SPLIT_ONE_PLACE;
    size_t            due = 0;
    int               best = 0;
    slice             row = count > 0 ? key_of(samples) : SLICE_EMPTY;

    if (count < SAMPLES_MIN)
        return SPLIT_FEW_SAMPLES;
    for (size_t i = 1; i < count; i++) {
        slice    before = key_of(&samples[i - 1]), at = key_of(&samples[i]);
        bool     is_system = splitter_table_of(before).size == 0;
        slice    bound = is_system ? system_load_boundary(before, at) : bound_between(before, at);
        bool     is_bound = is_system || bound.size < at.size;
        unsigned side, both;
        int      score;

        if (belongs_to(at, row))
            continue;
        row = at;
        if ((i < due && !is_bound) || slice_cmp(bound, start) <= 0)
            continue;
        due = i + count / CANDIDATES;
        side = side_percent(samples, count, i);
        if (side < SIDE_PERCENT_MIN || (!is_bound && !divides_index(samples, count, i)))
            continue;
        both = shard_start(bound).size == bound.size
                   ? 0
                   : splitter_straddle_percent(samples, count, bound);
        score = (int)side - (int)both / 2 +
                BOUND_POINTS * (is_bound + slice_eq(bound, splitter_table_of(at)));
        if (both > straddle_percent) {
            if (result != SPLIT_FOUND)
                result = SPLIT_STRADDLED;
        } else if (result != SPLIT_FOUND || score > best) {
            result = SPLIT_FOUND;
            best = score;
            *key = bound;
        }
    }
    return result;
}

enum split_result splitter_choose_across_reads(struct load_sample *samples, size_t count,
                                               slice start, unsigned straddle_percent, slice *key)
{
    uint64_t all_us = 0, commits_us = 0;

    for (struct load_sample *s = samples; s < samples + count; s++) {
        all_us += s->weight_us;
        if (s->bytes > 0)
            commits_us += s->weight_us;
        else
            s->low = s->high = s->key;
    }
    return splitter_choose(samples, count, start,
                           straddle_percent * percent(commits_us, all_us) / 100, key);
}

bool splitter_parts_commits(const struct load_sample *samples, size_t count, slice key)
{
    uint64_t all_us[2] = {0}, commits_us[2] = {0};

    for (const struct load_sample *s = samples; s < samples + count; s++) {
        bool is_left = slice_cmp(key_of(s), key) < 0;

        if (splitter_table_of(key_of(s)).size == 0)
            continue;
        all_us[is_left] += s->weight_us;
        commits_us[is_left] += s->bytes > 0 ? s->weight_us : 0;
    }
    return 2 * commits_us[0] > all_us[0] && 2 * commits_us[1] > all_us[1];
}

/* ---- the values of a family ---- */

unsigned splitter_mixed_percent(const struct load_sample *samples, size_t count)
{
    uint64_t all_us = 0, mixed_us = 0;

    for (const struct load_sample *s = samples; s < samples + count; s++) {
        if (s->bytes == 0 && s->cost_us > BULK_READ_US)
            continue;
        all_us += s->weight_us;
        mixed_us += (s->coaccess & LOAD_OTHER_VALUE) != 0 ? s->weight_us : 0;
    }
    return percent(mixed_us, all_us);
}

static size_t end_of_value(const struct load_sample *samples, size_t count, size_t from)
{
    size_t to = from + 1;

    while (to < count && slice_eq(key_of(&samples[to]), key_of(&samples[from])))
        to++;
    return to;
}

static size_t count_client(const struct load_sample *samples, size_t count, uint64_t client)
{
    size_t found = 0;

    for (size_t i = 0; i < count; i++)
        found += samples[i].client == client && client != 0;
    return found;
}

/* Samples are counted and not weighed, so that one large request decides nothing. */
static uint64_t main_client(const struct load_sample *samples, size_t count)
{
    uint64_t best = 0;
    size_t   most = 0;

    for (size_t i = 0; i < count; i += count / CANDIDATES + 1) {
        size_t found = count_client(samples, count, samples[i].client);

        if (found > most) {
            best = samples[i].client;
            most = found;
        }
    }
    return best;
}

/* The end of the consecutive values that have the same main client as the first. */
static size_t end_of_run(const struct load_sample *samples, size_t count, size_t from,
                         uint64_t *client)
{
    size_t to = end_of_value(samples, count, from);

    *client = main_client(samples + from, to - from);
    while (to < count) {
        size_t next = end_of_value(samples, count, to);

        if (main_client(samples + to, next - to) != *client)
            break;
        to = next;
    }
    return to;
}

size_t splitter_cut_by_clients(const struct load_sample *samples, size_t count,
                               unsigned client_percent, slice *cuts)
{
    uint64_t client, before = 0;
    size_t   cut_count = 0, owned = 0;

    for (size_t from = 0, to; from < count; from = to) {
        to = end_of_run(samples, count, from, &client);
        if (to - from < SPLITTER_CLIENT_SAMPLES ||
            percent(count_client(samples + from, to - from, client), to - from) < client_percent)
            continue;
        owned += to - from;
        if (before != 0 && before != client)
            cuts[cut_count++] = key_of(&samples[from]);
        before = client;
    }
    return percent(owned, count) >= OWNED_PERCENT_MIN ? cut_count : 0;
}

bool splitter_halve_values(const struct load_sample *samples, size_t count, slice *cut)
{
    uint64_t all_us = 0, left_us = 0, most_us = 0;
    size_t   best = 0;

    for (size_t i = 0; i < count; i++)
        all_us += samples[i].weight_us;
    for (size_t i = 1; i < count; i++) {
        left_us += samples[i - 1].weight_us;
        if (MIN(left_us, all_us - left_us) > most_us &&
            !slice_eq(key_of(&samples[i - 1]), key_of(&samples[i]))) {
            best = i;
            most_us = MIN(left_us, all_us - left_us);
        }
    }
    if (count < SAMPLES_MIN || best == 0 || side_percent(samples, count, best) < SIDE_PERCENT_MIN)
        return false;
    *cut = key_of(&samples[best]);
    return true;
}

/* ---- ascending keys ---- */

/* Whether, in order of key, nearly all of the older writes come before the newer ones. */
static bool ascends(const struct load_sample *samples, size_t count)
{
    uint64_t middle_us = mean_age_us(samples, count);
    size_t   older = 0, newer = 0, seen = 0, misplaced = 0, distinct = 0;

    for (size_t i = 0; i < count; i++) {
        if (samples[i].bytes > 0)
            ++*(samples[i].age_us < middle_us ? &newer : &older);
        distinct += i > 0 && !slice_eq(key_of(&samples[i - 1]), key_of(&samples[i]));
    }
    for (size_t i = 0; i < count && seen < older; i++) {
        seen += samples[i].bytes > 0;
        misplaced += samples[i].bytes > 0 && samples[i].age_us < middle_us;
    }
    return MIN(older, newer) >= SAMPLES_MIN / 2 && distinct > count / 2 &&
           misplaced <= newer / DISORDER_PARTS;
}

slice splitter_find_ascending(const struct load_sample *samples, size_t count)
{
    uint64_t all_us = 0;

    for (size_t i = 0; i < count; i++)
        all_us += samples[i].weight_us;
    for (size_t from = 0, to; from < count; from = to) {
        slice    index = key_group(key_of(&samples[from]));
        uint64_t work_us = 0;

        to = end_of_index(samples, count, from);
        for (size_t i = from; i < to; i++)
            work_us += samples[i].weight_us;
        if (percent(work_us, all_us) >= INDEX_PERCENT_MIN && splitter_table_of(index).size > 0 &&
            shard_start(key_of(&samples[to - 1])).size == 0 && ascends(samples + from, to - from))
            return key_of(&samples[to - 1]);
    }
    return SLICE_EMPTY;
}
