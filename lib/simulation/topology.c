#include "simulation/topology.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/text_file.h"

enum { LINE_SIZE = 256, MS_MAX = 2000, LOSS_PERCENT_MAX = 20 };

#define BLANKS     " \t"
#define WRONG(...) status_new(ST_INVALID_PARAMETER_VALUE, __VA_ARGS__)

struct reader {
    struct topology *t;
    char            *rest; /* of the line */
    bool             has_link[TOPOLOGY_REGIONS_MAX][TOPOLOGY_REGIONS_MAX];
};

/* "" at the end of the line. */
static const char *next_word(struct reader *r)
{
    const char *word = strtok_r(NULL, BLANKS, &r->rest);

    return word != NULL ? word : "";
}

/* Whether the word is KEY=NUMBER with that unit, from 0 to `max`. */
static bool take_value(const char *word, const char *key, const char *unit, double max, double *out)
{
    size_t size = strlen(key);
    char  *end;
    double value;

    if (strncmp(word, key, size) != 0 || word[size] != '=')
        return false;
    value = strtod(word + size + 1, &end);
    if (end == word + size + 1 || strcmp(end, unit) != 0 || !(value >= 0 && value <= max))
        return false;
    *out = value;
    return true;
}

static size_t find_region(const struct topology *t, const char *name)
{
    size_t i = 0;

    while (i < t->region_count && strcmp(t->regions[i].name, name) != 0)
        i++;
    return i;
}

static status read_region(struct reader *r)
{
    struct topology *t = r->t;
    const char      *name = next_word(r), *word;
    double           nodes = 1;

    if (name[0] == '\0' || strlen(name) > TOPOLOGY_NAME_MAX || strpbrk(name, "=,") != NULL)
        return WRONG("a region needs a name of up to %d bytes, without \"=\" and \",\"",
                     TOPOLOGY_NAME_MAX);
    if (find_region(t, name) < t->region_count)
        return WRONG("region \"%s\" is there twice", name);
    while ((word = next_word(r))[0] != '\0') {
        if (!take_value(word, "nodes", "", TOPOLOGY_NODES_MAX, &nodes) || nodes < 1 ||
            nodes > (double)(size_t)nodes)
            return WRONG("expected nodes=1 to nodes=%d, not \"%s\"", TOPOLOGY_NODES_MAX, word);
    }
    if (t->region_count == TOPOLOGY_REGIONS_MAX ||
        topology_nodes(t) + (size_t)nodes > TOPOLOGY_NODES_MAX)
        return WRONG("maximum is %d regions and %d nodes", TOPOLOGY_REGIONS_MAX,
                     TOPOLOGY_NODES_MAX);
    snprintf(t->regions[t->region_count].name, sizeof t->regions[0].name, "%s", name);
    t->regions[t->region_count++].nodes = (size_t)nodes;
    return STATUS_OK;
}

static status read_link(struct reader *r)
{
    struct topology *t = r->t;
    size_t           a = find_region(t, next_word(r)), b = find_region(t, next_word(r));
    double           round_trip_ms = -1, jitter_ms = 0, loss_percent = 0;
    const char      *word;

    if (a == t->region_count || b == t->region_count || a == b)
        return WRONG("\"between\" needs two different regions of earlier lines");
    if (r->has_link[a][b])
        return WRONG("this pair of regions is there twice");
    while ((word = next_word(r))[0] != '\0') {
        if (!take_value(word, "round-trip", "ms", MS_MAX, &round_trip_ms) &&
            !take_value(word, "jitter", "ms", MS_MAX, &jitter_ms) &&
            !take_value(word, "loss", "%", LOSS_PERCENT_MAX, &loss_percent))
            return WRONG(
                "expected round-trip=Nms or jitter=Nms up to %dms, or loss=N%% up to %d%%, "
                "not \"%s\"",
                MS_MAX, LOSS_PERCENT_MAX, word);
    }
    if (round_trip_ms < 0)
        return WRONG("round-trip=Nms is missing");
    r->has_link[a][b] = r->has_link[b][a] = true;
    t->links[a][b] = t->links[b][a] =
        (struct topology_link){.round_trip_us = (uint64_t)(round_trip_ms * 1000),
                               .jitter_us = (uint64_t)(jitter_ms * 1000),
                               .loss_ppm = (uint32_t)(loss_percent * 10000)};
    return STATUS_OK;
}

static status read_line(struct reader *r, slice line)
{
    char        copy[LINE_SIZE];
    const char *comment = memchr(line.data, '#', line.size), *word;

    if (comment != NULL)
        line.size = (size_t)(comment - line.data);
    TRY_RETURN(text_file_check_word(line));
    if (line.size >= sizeof copy)
        return WRONG("expected text of less than %d bytes", LINE_SIZE);
    memcpy(copy, line.data, line.size);
    copy[line.size] = '\0';
    word = strtok_r(copy, BLANKS, &r->rest);
    if (word == NULL)
        return STATUS_OK;
    if (strcmp(word, "region") == 0)
        return read_region(r);
    if (strcmp(word, "between") == 0)
        return read_link(r);
    return WRONG("expected \"region\" or \"between\", not \"%s\"", word);
}

static status check_whole(const struct reader *r)
{
    const struct topology *t = r->t;

    if (t->region_count == 0)
        return WRONG("there is no region; write: region NAME nodes=N");
    for (size_t a = 0; a < t->region_count; a++) {
        for (size_t b = a + 1; b < t->region_count; b++) {
            if (!r->has_link[a][b])
                return WRONG("a line is missing: between %s %s round-trip=Nms", t->regions[a].name,
                             t->regions[b].name);
        }
    }
    return STATUS_OK;
}

status topology_parse(slice text, struct topology *out)
{
    struct reader r = {.t = out};

    *out = (struct topology){0};
    TRY_RETURN(text_file_check_narrow(text));
    text = text_file_body(text);
    for (size_t number = 1; text.size > 0; number++)
        TRY_RETURN(status_wrap(read_line(&r, text_file_take_line(&text)), "line %zu", number));
    return check_whole(&r);
}

struct topology topology_even(size_t regions, size_t nodes, struct topology_link link)
{
    struct topology t = {.region_count = regions};

    ASSERT(regions <= TOPOLOGY_REGIONS_MAX);
    for (size_t a = 0; a < regions; a++) {
        t.regions[a] = (struct topology_region){.name = {(char)('a' + a)}, .nodes = nodes};
        for (size_t b = 0; b < regions; b++)
            t.links[a][b] = a != b ? link : (struct topology_link){0};
    }
    return t;
}

size_t topology_nodes(const struct topology *t)
{
    size_t count = 0;

    for (size_t i = 0; i < t->region_count; i++)
        count += t->regions[i].nodes;
    return count;
}

size_t topology_region_of(const struct topology *t, size_t position)
{
    size_t count = topology_nodes(t);

    ASSERT(count > 0);
    position %= count;
    for (size_t turn = 0;; turn++) {
        for (size_t i = 0; i < t->region_count; i++) {
            if (turn < t->regions[i].nodes && position-- == 0)
                return i;
        }
    }
}
