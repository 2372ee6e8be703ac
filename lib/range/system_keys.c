#include "range/system_keys.h"

#include "range/keys.h"

static slice start_of(unsigned section)
{
    static const char tables[] = {KEY_SPACE_TABLE};
    static const char starts[SYSTEM_SECTION_COUNT][2] = {
        [SECTION_SEQUENCES] = {KEY_SPACE_SYSTEM, 0x13},
        [SECTION_CATALOG_HEAD] = {KEY_SPACE_SYSTEM, 0x14},
        [SECTION_JOBS] = {KEY_SPACE_SYSTEM, 0x20},
        [SECTION_ADVISORY_LOCKS] = {KEY_SPACE_SYSTEM, 0x30},
        [SECTION_NOTIFICATIONS] = {KEY_SPACE_SYSTEM, 0x31},
        [SECTION_SETTINGS] = {KEY_SPACE_SYSTEM, 0x33},
    };

    if (section >= SYSTEM_SECTION_COUNT)
        return slice_make(tables, sizeof tables);
    return section > 0 ? slice_make(starts[section], sizeof starts[section]) : SLICE_EMPTY;
}

/* Table keys count as part of the last section. */
static unsigned section_of(slice key)
{
    unsigned section = SYSTEM_SECTION_COUNT - 1;

    while (slice_cmp(key, start_of(section)) < 0)
        section--;
    return section;
}

struct kv_span system_section_span(enum system_section s)
{
    return (struct kv_span){start_of(s), start_of(s + 1)};
}

bool system_key_is_boundary(slice key)
{
    return key.size > 0 && slice_eq(key, start_of(section_of(key)));
}

static bool splits_by_load(unsigned section)
{
    return section >= SECTION_JOBS && section <= SECTION_NOTIFICATIONS;
}

slice system_load_boundary(slice before, slice key)
{
    unsigned left = section_of(before), right = section_of(key);

    if (left >= right)
        return SLICE_EMPTY;
    if (splits_by_load(right))
        return start_of(right);
    return splits_by_load(left) ? start_of(left + 1) : SLICE_EMPTY;
}
