#include "sql/func/text/icu_record.h"

#include <inttypes.h>
#include <stdio.h>
#include <unicode/ucasemap.h>
#include <unicode/uchar.h>
#include <unicode/ucol.h>
#include <unicode/utf16.h>
#include <unicode/utf8.h>
#include <xxhash.h>

#include "base/assert.h"
#include "sql/func/text/collated.h"

enum {
    SAMPLE_END = 0x20000,  /* of the first two planes; the others have only rare ideographs */
    SAMPLE_RUN = 128,      /* characters in one text */
    CASE_UNICODE_MAX = 11, /* newer characters are left out, as are mappings to them */
    CACHE_SIZE = 128,
};

/* ---- sort keys ---- */

static uint64_t hash_sort_key(uint64_t hash, const UCollator *collator, const UChar *text,
                              int32_t length)
{
    uint8_t key[32 * SAMPLE_RUN];
    int32_t size = ucol_getSortKey(collator, text, length, key, sizeof key);

    ASSERT(size > 0);
    return XXH3_64bits_withSeed(key, MIN((size_t)size, sizeof key), hash);
}

/* Every character, and every pair of ASCII characters, which a language may sort as one letter. */
static uint64_t hash_sort_keys(const char *locale)
{
    UErrorCode error = U_ZERO_ERROR;
    UCollator *collator = ucol_open(locale, &error);
    UChar      text[2 * SAMPLE_RUN];
    uint64_t   hash = 0;

    if (U_FAILURE(error))
        return 0;
    for (UChar32 first = 0; first < SAMPLE_END; first += SAMPLE_RUN) {
        int32_t length = 0;

        for (UChar32 c = first; c < first + SAMPLE_RUN && !U_IS_SURROGATE(c); c++)
            U16_APPEND_UNSAFE(text, length, c);
        hash = hash_sort_key(hash, collator, text, length);
    }
    for (UChar first = ' '; first <= '~'; first++) {
        int32_t length = 0;

        for (UChar second = ' '; second <= '~'; second++) {
            text[length++] = first;
            text[length++] = second;
        }
        hash = hash_sort_key(hash, collator, text, length);
    }
    ucol_close(collator);
    return hash;
}

/* ---- case mappings: a release of Unicode that only adds characters keeps these hashes ---- */

static bool is_old(UChar32 c)
{
    UVersionInfo age;

    u_charAge(c, age);
    return age[0] != 0 && age[0] <= CASE_UNICODE_MAX;
}

static bool is_in_case_sample(UChar32 c)
{
    UChar32 lower = u_tolower(c), upper = u_toupper(c);

    return c < 0x100 || ((lower != c || upper != c) && is_old(c) && is_old(lower) && is_old(upper));
}

static uint64_t hash_simple_case(void)
{
    uint64_t hash = 0;

    for (UChar32 c = 1; c < SAMPLE_END; c++) {
        uint8_t mapped[8];

        if (!is_in_case_sample(c))
            continue;
        put_u32le(mapped, (uint32_t)u_tolower(c));
        put_u32le(mapped + 4, (uint32_t)u_toupper(c));
        hash = XXH3_64bits_withSeed(mapped, sizeof mapped, hash);
    }
    return hash;
}

static uint64_t hash_case(const char *locale)
{
    UErrorCode error = U_ZERO_ERROR;
    UCaseMap  *map = ucasemap_open(locale, 0, &error);
    uint64_t   hash = 0;

    for (UChar32 c = 1; U_SUCCESS(error) && c < SAMPLE_END; c++) {
        uint8_t     bytes[2 * U8_MAX_LENGTH];
        const char *text = (const char *)bytes;
        char        mapped[3 * 64];
        int32_t     size = 0, end = 0;

        if (!is_in_case_sample(c))
            continue;
        U8_APPEND_UNSAFE(bytes, size, c);
        U8_APPEND_UNSAFE(bytes, size, c); /* the end of a word may have its own rules */
        end += ucasemap_utf8ToLower(map, mapped + end, 64, text, size, &error);
        end += ucasemap_utf8ToUpper(map, mapped + end, 64, text, size, &error);
        end += ucasemap_utf8FoldCase(map, mapped + end, 64, text, size, &error);
        hash = XXH3_64bits_withSeed(mapped, (size_t)end, hash);
    }
    ucasemap_close(map);
    return hash;
}

/* ---- records ---- */

static uint64_t hash_of(slice name)
{
    bool  is_order = slice_starts_with(name, SLICE_LIT(ICU_SORT_KEYS));
    char  locale[LOCALE_SIZE_MAX + 1];
    slice rest;

    if (slice_eq_cstr(name, ICU_CASE))
        return hash_simple_case();
    rest = slice_from(name, is_order ? strlen(ICU_SORT_KEYS) : strlen(ICU_CASE_OF));
    (void)snprintf(locale, sizeof locale, "%.*s", SLICE_FMT(rest));
    return is_order ? hash_sort_keys(locale) : hash_case(locale);
}

/* The library cannot change while the process runs, so simulated nodes may share this cache. */
static uint64_t cached_hash_of(slice name)
{
    static _Thread_local struct {
        uint64_t name, hash;
    } cache[CACHE_SIZE];
    static _Thread_local size_t added;
    uint64_t                    wanted = XXH3_64bits(name.data, name.size);

    for (size_t i = 0; i < MIN(added, (size_t)CACHE_SIZE); i++)
        if (cache[i].name == wanted)
            return cache[i].hash;
    size_t at = added++ % CACHE_SIZE;

    cache[at].name = wanted;
    return cache[at].hash = hash_of(name);
}

bool icu_record_value(slice name, char out[ICU_VALUE_SIZE])
{
    UVersionInfo release;

    if (slice_eq_cstr(name, ICU_RELEASE)) {
        u_getVersion(release);
        (void)snprintf(out, ICU_VALUE_SIZE, "%d", release[0]);
        return true;
    }
    if (!slice_eq_cstr(name, ICU_CASE) && !slice_starts_with(name, SLICE_LIT(ICU_SORT_KEYS)) &&
        !slice_starts_with(name, SLICE_LIT(ICU_CASE_OF)))
        return false;
    (void)snprintf(out, ICU_VALUE_SIZE, "%016" PRIx64, cached_hash_of(name));
    return true;
}

bool versions_next(const char **versions, slice *name, slice *value)
{
    const char *line = *versions, *end = line != NULL ? strchr(line, '\n') : NULL;
    const char *sign = end != NULL ? memrchr(line, '=', (size_t)(end - line)) : NULL;

    if (end == NULL)
        return false;
    *name = slice_make(line, sign != NULL ? (size_t)(sign - line) : 0);
    *value = sign != NULL ? slice_make(sign + 1, (size_t)(end - sign - 1)) : SLICE_EMPTY;
    *versions = end + 1;
    return true;
}

bool versions_have_failed(const char *versions)
{
    slice name, verdict;

    while (versions_next(&versions, &name, &verdict))
        if (slice_eq_cstr(name, VERIFIED))
            return slice_eq_cstr(verdict, "no") || slice_eq_cstr(verdict, "stale");
    return false;
}

bool icu_record_differs(const char *versions)
{
    char  here[ICU_VALUE_SIZE];
    slice name, then;

    while (versions_next(&versions, &name, &then))
        if (slice_eq_cstr(name, VERIFIED)
                ? slice_eq_cstr(then, "no")
                : icu_record_value(name, here) && !slice_eq_cstr(then, here))
            return true;
    return false;
}
