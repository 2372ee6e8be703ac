#include "sql/types/datetime/timezone.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <xxhash.h>

#include "base/arena.h"
#include "base/ascii.h"
#include "base/assert.h"
#include "base/budget.h"
#include "base/hmap.h"
#include "base/search.h"
#include "env/env.h"
#include "env/job_pace.h"
#include "env/system_file.h"
#include "sql/types/datetime/calendar.h"
#include "sql/types/datetime/timezone_abbreviations.h"
#include "sql/types/datetime/zone_file.h"

#define DATABASE "/usr/share/zoneinfo"

enum {
    NAME_SIZE = 256,
    FILE_SIZE_MAX = 1 << 20,
    HOURS_MAX = 168,   /* a week */
    ZONES_MAX = 65536, /* users can invent any number of rules, and none is evicted */
};

/* Unix time at PostgreSQL's epoch. */
#define EPOCH_UNIX_S INT64_C(946684800)
/* 2100-01-01. Transitions up to this time are precomputed, because evaluating a rule is slower than
 * a search. */
#define TABLE_END_UNIX_S INT64_C(4102444800)

struct time_zone {
    struct time_zone *next;
    struct zone_data  data;
    const char       *abbreviation; /* set if the zone was found by an abbreviation */
    char              name[];
};

struct time_zones {
    struct heap      *heap;
    struct hmap       known; /* key: the kind's letter, then the requested name in lower case */
    struct time_zone *all;
    uint64_t          fingerprint; /* of the database; 0: not known yet */
    size_t            count;
    const char       *database;
    struct arena     *memory; /* for the links; NULL until they are needed */
    struct hmap       links;  /* struct zone_link, by the key of its name */
};

struct zone_link {
    const char *name, *target;
};

struct time_zones *time_zones_new(struct heap *heap)
{
    struct time_zones      *z = time_zones_new_at(heap, DATABASE);
    const struct time_zone *utc;

    /* Preload the default zone: logins need it even if a connection flood uses all file
     * descriptors. */
    st_clear(time_zone_find_named(z, SLICE_LIT("UTC"), &utc));
    return z;
}

struct time_zones *time_zones_new_at(struct heap *heap, const char *database)
{
    struct time_zones *z = heap_must_alloc(heap, 1, sizeof *z);

    *z = (struct time_zones){.heap = heap, .database = database};
    ASSERT(strlen(database) < NAME_SIZE);
    hmap_init(&z->links, heap);
    hmap_init(&z->known, heap);
    return z;
}

void time_zones_free(struct time_zones *z)
{
    if (z == NULL)
        return;
    while (z->all != NULL) {
        struct time_zone *tz = z->all;

        z->all = tz->next;
        zone_data_free(&tz->data);
        heap_free(tz);
    }
    hmap_deinit(&z->known);
    hmap_deinit(&z->links);
    arena_free(z->memory);
    heap_free(z);
}

static status unknown_zone(slice name)
{
    return status_new(ST_INVALID_PARAMETER_VALUE,
                      "invalid value for parameter \"TimeZone\": \"%.*s\"", SLICE_FMT(name));
}

/* ---- the zone cache ---- */

enum kind { BY_NAME = 'n', BY_ABBREVIATION = 'a' };

static slice key_of(enum kind kind, slice name, char key[NAME_SIZE + 1])
{
    key[0] = (char)kind;
    for (size_t i = 0; i < name.size; i++)
        key[i + 1] = ascii_to_lower(name.data[i]);
    return slice_make(key, name.size + 1);
}

/* Takes ownership of the contents of `data`. */
static status keep(struct time_zones *z, slice key, const char *name, struct zone_data *data,
                   const struct time_zone **out)
{
    size_t            size = strlen(name) + 1;
    struct time_zone *tz;

    if (z->count >= ZONES_MAX) {
        zone_data_free(data);
        return status_new(ST_LIMIT_EXCEEDED, "too many time zones are in use: maximum is %d",
                          ZONES_MAX);
    }
    tz = heap_must_alloc(z->heap, 1, sizeof *tz + size);
    *tz = (struct time_zone){.next = z->all, .data = *data};
    memcpy(tz->name, name, size);
    z->all = tz;
    z->count++;
    hmap_put(&z->known, key, tz);
    *out = tz;
    return STATUS_OK;
}

/* ---- the tz database ---- */

/* "europe/berlin" is the file Europe/Berlin: each part is looked up in its directory. */
static bool find_file(const struct time_zones *z, slice name, char path[NAME_SIZE * 2])
{
    size_t used = (size_t)snprintf(path, NAME_SIZE * 2, "%s", z->database);

    while (name.size > 0) {
        const char *slash = memchr(name.data, '/', name.size);
        size_t      n = slash != NULL ? (size_t)(slash - name.data) : name.size;

        path[used] = '\0';
        if (used + n + 2 > NAME_SIZE * 2 ||
            !system_dir_find(path, slice_make(name.data, n), path + used + 1,
                             NAME_SIZE * 2 - used - 1))
            return false;
        path[used] = '/';
        used += n + 1;
        name = slice_from(name, slash != NULL ? n + 1 : n);
        if (slash != NULL && name.size == 0)
            return false;
    }
    return true;
}

static bool read_zone(struct time_zones *z, const char *path, struct zone_data *out)
{
    struct arena *a = arena_new(z->heap, NULL);
    slice         file;
    bool          ok =
        system_file_read(path, FILE_SIZE_MAX, a, &file) && zone_file_parse(file, z->heap, out);

    arena_free(a);
    if (ok)
        zone_data_extend(out, z->heap, TABLE_END_UNIX_S);
    return ok;
}

/* Debian 13 moved the files of legacy names to a separate package, but tzdata.zi lists them all in
 * lines of the form "L TARGET NAME". */
static void read_links(struct time_zones *z)
{
    SCOPED(arena) struct arena *a = arena_new(z->heap, NULL);
    slice                       file;

    if (!system_file_read(arena_printf(a, "%s/tzdata.zi", z->database), FILE_SIZE_MAX, a, &file))
        return;
    z->memory = arena_new(z->heap, NULL);
    for (const char *line = file.data; (line = strstr(line, "\nL ")) != NULL; line++) {
        char              target[NAME_SIZE], name[NAME_SIZE], key[NAME_SIZE + 1];
        struct zone_link *link = ARENA_NEW(z->memory, struct zone_link);

        if (sscanf(line, " L %255s %255s", target, name) != 2)
            continue;
        *link = (struct zone_link){arena_strdup(z->memory, name), arena_strdup(z->memory, target)};
        hmap_put(&z->links, key_of(BY_NAME, slice_cstr(name), key), link);
    }
}

/* *spelling is the name as the database writes it, and may point into `path`. */
static bool find_zone(struct time_zones *z, slice name, char path[NAME_SIZE * 2],
                      const char **spelling)
{
    char                    key[NAME_SIZE + 1];
    const struct zone_link *link;

    *spelling = path + strlen(z->database) + 1;
    if (find_file(z, name, path))
        return true;
    if (system_file_lacked_descriptor())
        return false;
    if (z->memory == NULL)
        read_links(z);
    link = hmap_get(&z->links, key_of(BY_NAME, name, key));
    if (link == NULL)
        return false;
    *spelling = link->name;
    return find_file(z, slice_cstr(link->target), path);
}

/* ---- finding ---- */

static void data_of_rule(struct time_zones *z, const struct posix_rule *rule, struct zone_data *out)
{
    *out = (struct zone_data){.type_count = 1, .has_rule = true, .rule = *rule};
    out->types = heap_must_alloc(z->heap, 1, sizeof *out->types);
    out->types[0] = (struct zone_type){.east_s = rule->standard_s};
    memcpy(out->types[0].abbreviation, rule->standard, sizeof rule->standard);
}

status time_zone_find_named(struct time_zones *z, slice name, const struct time_zone **out)
{
    char              key_text[NAME_SIZE + 1], path[NAME_SIZE * 2], upper[NAME_SIZE];
    slice             key;
    struct posix_rule rule;
    struct zone_data  data;
    const char       *spelling;

    if (name.size == 0 || name.size >= NAME_SIZE || memchr(name.data, '\0', name.size) != NULL)
        return unknown_zone(name);
    key = key_of(BY_NAME, name, key_text);
    *out = hmap_get(&z->known, key);
    if (*out != NULL)
        return STATUS_OK;
    if (find_zone(z, name, path, &spelling) && read_zone(z, path, &data)) {
        if (!data.has_leap_seconds)
            return keep(z, key, spelling, &data, out);
        zone_data_free(&data);
        return status_detail(status_new(ST_INVALID_PARAMETER_VALUE,
                                        "time zone \"%.*s\" appears to use leap seconds",
                                        SLICE_FMT(name)),
                             "Leap seconds are not supported.");
    }
    if (system_file_lacked_descriptor())
        return status_hint(budget_error(BUDGET_DESCRIPTORS, NULL,
                                        "could not read time zone \"%.*s\": too many open files",
                                        SLICE_FMT(name)),
                           "Close some connections, or raise the node's limit of open files.");
    for (size_t i = 0; i < name.size; i++)
        upper[i] = (char)(name.data[i] >= 'a' && name.data[i] <= 'z' ? name.data[i] & ~0x20
                                                                     : name.data[i]);
    upper[name.size] = '\0';
    if (!posix_rule_parse(slice_make(upper, name.size), &rule))
        return hmap_count(&z->links) > 0
                   ? unknown_zone(name)
                   : status_hint(unknown_zone(name),
                                 "Old names of zones may need the package tzdata-legacy.");
    data_of_rule(z, &rule, &data);
    return keep(z, key, upper, &data, out);
}

status time_zone_find_offset(struct time_zones *z, int32_t east_s, const struct time_zone **out)
{
    int  away = abs(east_s), n;
    char offset[ZONE_ABBREVIATION_SIZE], name[NAME_SIZE];

    n = snprintf(offset, sizeof offset, "%02d", away / 3600);
    if (away % 3600 != 0)
        n += snprintf(offset + n, sizeof offset - (size_t)n, ":%02d", away / 60 % 60);
    if (away % 60 != 0)
        snprintf(offset + n, sizeof offset - (size_t)n, ":%02d", away % 60);
    snprintf(name, sizeof name, east_s < 0 ? "<-%s>+%s" : "<+%s>-%s", offset, offset);
    return time_zone_find_named(z, slice_cstr(name), out);
}

/* INTERVAL '-03:30', the form that SET TIME ZONE INTERVAL produces. */
static status find_interval(struct time_zones *z, slice name, const char *text,
                            const struct time_zone **out)
{
    struct interval i;
    const char *open = strchr(text, '\''), *close = open != NULL ? strchr(open + 1, '\'') : NULL;

    if (close == NULL || close[1] != '\0')
        return unknown_zone(name);
    TRY_RETURN(interval_parse(NULL, slice_make(open + 1, (size_t)(close - open) - 1),
                              INTERVAL_ALL_FIELDS, &i));
    if (i.months != 0)
        return status_detail(unknown_zone(name), "Cannot specify months in time zone interval.");
    if (i.days != 0)
        return status_detail(unknown_zone(name), "Cannot specify days in time zone interval.");
    if (llabs(i.us) >= HOURS_MAX * US_PER_HOUR)
        return status_detail(unknown_zone(name), "UTC timezone offset is out of range.");
    return time_zone_find_offset(z, (int32_t)(i.us / US_PER_SECOND), out);
}

status time_zone_find(struct time_zones *z, slice name, const struct time_zone **out)
{
    char   text[NAME_SIZE], *end;
    double hours;

    if (name.size == 0 || name.size >= sizeof text)
        return unknown_zone(name);
    memcpy(text, name.data, name.size);
    text[name.size] = '\0';
    if (strncasecmp(text, "interval", 8) == 0)
        return find_interval(z, name, text, out);
    hours = strtod(text, &end);
    if (end == text || *end != '\0')
        return time_zone_find_named(z, name, out);
    if (!(hours > -HOURS_MAX && hours < HOURS_MAX))
        return status_detail(unknown_zone(name), "UTC timezone offset is out of range.");
    return time_zone_find_offset(z, (int32_t)(hours * 3600), out);
}

#define ABBREVIATION(name, east_s, dst) {#name, east_s, dst, false},
#define CHANGING(name, zone)            {#name, zone},

static const struct time_abbreviation abbreviations[] = {TIME_ZONE_ABBREVIATIONS(ABBREVIATION)};
static const struct {
    const char *name, *zone;
} changing[] = {TIME_ZONE_ABBREVIATIONS_CHANGING(CHANGING)};

/* The zone that defines the history of an abbreviation, or NULL. */
static const char *zone_of_abbreviation(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(changing); i++) {
        if (strcmp(changing[i].name, name) == 0)
            return changing[i].zone;
    }
    return NULL;
}

bool time_abbreviation_at(size_t i, struct time_abbreviation *out)
{
    if (i >= ARRAY_LEN(abbreviations))
        return false;
    *out = abbreviations[i];
    out->changes = zone_of_abbreviation(out->name) != NULL;
    return true;
}

bool time_zone_abbreviation(slice word, struct time_abbreviation *out)
{
    for (size_t i = 0; i < ARRAY_LEN(abbreviations); i++) {
        if (strlen(abbreviations[i].name) == word.size &&
            strncasecmp(abbreviations[i].name, word.data, word.size) == 0)
            return time_abbreviation_at(i, out);
    }
    return false;
}

static status find_changing(struct time_zones *z, slice key, const struct time_abbreviation *a,
                            const struct time_zone **out)
{
    char              path[NAME_SIZE * 2];
    struct zone_data  data;
    struct time_zone *made;
    const char       *spelling;

    if (!find_zone(z, slice_cstr(zone_of_abbreviation(a->name)), path, &spelling) ||
        !read_zone(z, path, &data))
        return unknown_zone(slice_cstr(a->name));
    TRY_RETURN(keep(z, key, a->name, &data, out));
    made = z->all; /* keep() has put it there */
    made->abbreviation = a->name;
    return STATUS_OK;
}

status time_zone_find_abbreviated(struct time_zones *z, slice name, const struct time_zone **out)
{
    struct time_abbreviation a;
    struct zone_data         data;
    struct posix_rule        rule = {.has_daylight = false};
    char                     key_text[NAME_SIZE + 1];
    slice                    key;

    if (!time_zone_abbreviation(name, &a))
        return time_zone_find_named(z, name, out);
    key = key_of(BY_ABBREVIATION, name, key_text);
    *out = hmap_get(&z->known, key);
    if (*out != NULL)
        return STATUS_OK;
    if (a.changes)
        return find_changing(z, key, &a, out);
    rule.standard_s = a.east_s;
    snprintf(rule.standard, sizeof rule.standard, "%s", a.name);
    data_of_rule(z, &rule, &data);
    return keep(z, key, a.name, &data, out);
}

const char *time_zone_name(const struct time_zone *tz)
{
    return tz != NULL ? tz->name : "UTC";
}

bool time_zone_is_fixed(const struct time_zone *tz)
{
    const struct zone_data *d = tz != NULL ? &tz->data : NULL;

    if (d == NULL)
        return true;
    for (size_t i = 1; i < d->type_count; i++) {
        if (d->types[i].east_s != d->types[0].east_s)
            return false;
    }
    return !d->rule.has_daylight || d->rule.daylight_s == d->rule.standard_s;
}

/* ---- offsets ---- */

static int64_t to_unix_s(int64_t us)
{
    return floor_div(us, US_PER_SECOND) + EPOCH_UNIX_S;
}

/* How many changes lie at or before an instant. */
static size_t changes_before(const struct zone_data *d, int64_t unix_s)
{
    size_t at;

    LOWER_BOUND(at, d->change_count, d->change_s[at] <= unix_s);
    return at;
}

static int32_t offset_at(const struct zone_data *d, int64_t unix_s, const char **abbreviation)
{
    size_t                  n = changes_before(d, unix_s);
    const struct zone_type *t;

    if (n == d->change_count && d->has_rule) {
        bool daylight = posix_rule_is_daylight(&d->rule, unix_s);

        if (abbreviation != NULL)
            *abbreviation = daylight ? d->rule.daylight : d->rule.standard;
        return daylight ? d->rule.daylight_s : d->rule.standard_s;
    }
    t = &d->types[n > 0 ? d->change_type[n - 1] : 0];
    if (abbreviation != NULL)
        *abbreviation = t->abbreviation;
    return t->east_s;
}

/* Find the offset that an abbreviation had at the instant or most recently before it, or else first
 * had after it. */
static bool offset_by_abbreviation(const struct zone_data *d, const char *abbreviation,
                                   int64_t unix_s, int32_t *east_s)
{
    size_t n = changes_before(d, unix_s);

    for (size_t i = n; i-- > 0;) {
        if (strcmp(d->types[d->change_type[i]].abbreviation, abbreviation) == 0) {
            *east_s = d->types[d->change_type[i]].east_s;
            return true;
        }
    }
    for (size_t i = n; i < d->change_count; i++) {
        if (strcmp(d->types[d->change_type[i]].abbreviation, abbreviation) == 0) {
            *east_s = d->types[d->change_type[i]].east_s;
            return true;
        }
    }
    return false;
}

int32_t time_zone_offset_at(const struct time_zone *tz, int64_t utc_us, const char **abbreviation)
{
    int32_t east_s;

    if (tz == NULL) {
        if (abbreviation != NULL)
            *abbreviation = "UTC";
        return 0;
    }
    if (tz->abbreviation != NULL &&
        offset_by_abbreviation(&tz->data, tz->abbreviation, to_unix_s(utc_us), &east_s)) {
        if (abbreviation != NULL)
            *abbreviation = tz->abbreviation;
        return east_s;
    }
    return offset_at(&tz->data, to_unix_s(utc_us), abbreviation);
}

bool time_zone_is_daylight_at(const struct time_zone *tz, int64_t utc_us)
{
    const struct zone_data *d = tz != NULL ? &tz->data : NULL;
    int64_t                 unix_s = to_unix_s(utc_us);
    size_t                  n;

    if (d == NULL)
        return false;
    n = changes_before(d, unix_s);
    return n == d->change_count && d->has_rule
               ? posix_rule_is_daylight(&d->rule, unix_s)
               : d->types[n > 0 ? d->change_type[n - 1] : 0].is_daylight;
}

static bool next_change(const struct zone_data *d, int64_t unix_s, int64_t *change_s)
{
    size_t n = changes_before(d, unix_s);

    if (n < d->change_count) {
        *change_s = d->change_s[n];
        return true;
    }
    return d->has_rule && posix_rule_next_change(&d->rule, unix_s, change_s);
}

/* Examine the first transition after the previous day. If the local time is before it under both
 * the old and the new offset, the old offset applies; if after it under both, the new one.
 * Otherwise the time is in a gap or ambiguous. */
static int32_t offset_local(const struct zone_data *d, int64_t local_s)
{
    int64_t day_before = local_s - 86400, change, by_before, by_after;
    int32_t before = offset_at(d, day_before, NULL), after;

    if (!next_change(d, day_before, &change))
        return before;
    after = offset_at(d, change, NULL);
    by_before = local_s - before;
    by_after = local_s - after;
    if (by_before < change && by_after < change)
        return before;
    if (by_before > change && by_after >= change)
        return after;
    return by_before > by_after ? before : after;
}

int32_t time_zone_offset_local(const struct time_zone *tz, int64_t local_us)
{
    int64_t local_s = to_unix_s(local_us);
    int32_t east_s, by_abbreviation;

    if (tz == NULL)
        return 0;
    east_s = offset_local(&tz->data, local_s);
    if (tz->abbreviation != NULL &&
        offset_by_abbreviation(&tz->data, tz->abbreviation, local_s - east_s, &by_abbreviation))
        return by_abbreviation;
    return east_s;
}

/* ---- enumeration ---- */

struct walk {
    struct time_zones *zones;
    void (*fn)(void *arg, const struct time_zone *tz);
    void *arg;
    char  dir[NAME_SIZE];
};

/* Descends into directories. Skips files that are not zones, and the variants with leap seconds. */
static void visit(void *arg, const char *name)
{
    struct walk            *w = arg;
    const struct time_zone *tz;
    size_t                  used = strlen(w->dir);
    char                    path[NAME_SIZE * 2];
    status                  st;

    if (used + strlen(name) + 2 > sizeof w->dir || (used == 0 && strcmp(name, "right") == 0))
        return;
    snprintf(w->dir + used, sizeof w->dir - used, "%s%s", used > 0 ? "/" : "", name);
    st = time_zone_find_named(w->zones, slice_cstr(w->dir), &tz);
    if (st_ok(st) && strcmp(tz->name, w->dir) == 0) {
        w->fn(w->arg, tz);
    } else if (!st_ok(st)) {
        st_clear(st);
        snprintf(path, sizeof path, "%s/%s", w->zones->database, w->dir);
        system_dir_each(path, visit, w);
    }
    w->dir[used] = '\0';
}

void time_zones_each(struct time_zones *z, void (*fn)(void *arg, const struct time_zone *tz),
                     void              *arg)
{
    struct walk w = {.zones = z, .fn = fn, .arg = arg};

    system_dir_each(z->database, visit, &w);
}

/* ---- fingerprints ---- */

/* Indexes store the result. */
uint64_t time_zone_fingerprint(const struct time_zone *tz)
{
    const struct zone_data *d = &tz->data;
    int32_t                 east_s = d->types[0].east_s;
    uint64_t                hash = XXH3_64bits_withSeed("", 0, (uint32_t)east_s);

    for (size_t i = 0; i < d->change_count && d->change_s[i] < TABLE_END_UNIX_S; i++) {
        if (d->types[d->change_type[i]].east_s == east_s)
            continue;
        east_s = d->types[d->change_type[i]].east_s;
        hash = XXH3_64bits_withSeed("", 0, hash + (uint64_t)d->change_s[i]);
        hash = XXH3_64bits_withSeed("", 0, hash + (uint32_t)east_s);
    }
    return hash;
}

static void add_fingerprint(void *sum, const struct time_zone *tz)
{
    job_pace();
    /* These two depend on the machine's configuration, not on the release of the tz database. */
    if (strcmp(tz->name, "localtime") != 0 && strncmp(tz->name, "posix", strlen("posix")) != 0)
        *(uint64_t *)sum +=
            XXH3_64bits_withSeed(tz->name, strlen(tz->name), time_zone_fingerprint(tz));
}

static void read_fingerprint(void *sum)
{
    struct time_zones *own = time_zones_new(NULL);

    time_zones_each(own, add_fingerprint, sum);
    time_zones_free(own);
}

uint64_t time_zones_fingerprint(struct time_zones *z, struct env *env)
{
    uint64_t sum = 0;

    if (z->fingerprint == 0) {
        env_offload(env, ENV_POOL_CPU, read_fingerprint, &sum);
        z->fingerprint = sum;
    }
    return z->fingerprint;
}
