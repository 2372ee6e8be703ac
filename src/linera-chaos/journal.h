/* src/linera-chaos/journal.h: the journal of a soak test, with one line per completed lap
 * (man/linera-chaos.1, "Soak test files"). All counts and reports are derived from it. Its
 * clock advances only while clients work under faults. */
#ifndef LINERA_CHAOS_JOURNAL_H
#define LINERA_CHAOS_JOURNAL_H

#include <cjson/cJSON.h>

#include "base/arena.h"

/* From best to worst. Failed means that something did not work, or could not be checked. */
enum result { RESULT_PASSED, RESULT_FAILED, RESULT_VIOLATED };

struct lap_check {
    const char *name, *text;
    enum result result;
};

/* One kind of fault or chore; a row of the timeline. */
struct track {
    const char *name;
    bool        is_fault;
    uint64_t    count; /* completed events */
};

struct event {
    uint64_t    from_ms, to_ms;
    size_t      track;
    const char *text;
    bool        is_done; /* false: a fault disrupted this chore */
};

/* Statistics of the operations that ended in one period. */
struct sample {
    uint64_t from_ms, to_ms;
    uint32_t ok, p50_us, p99_us;
};

struct lap_record {
    uint64_t          from_ms, to_ms, faults, operations, recovery_ms;
    const char       *started, *build;
    enum result       result;
    struct lap_check *checks;
    size_t            check_count;
};

struct journal {
    struct arena      *arena;
    const char        *path;
    int                fd;
    struct lap_record *laps;
    struct track      *tracks;
    struct event      *events;
    struct sample     *samples;
    size_t             lap_count, track_count, event_count, sample_count;
    size_t             lap_capacity, track_capacity, event_capacity, sample_capacity;
    /* Totals over all laps. */
    uint64_t           duration_ms, faults, operations, range_changes, recovery_ms;
    uint64_t           replayed; /* rounds replayed from a schedule */
    enum result        result;
};

const char *result_name(enum result r);

/* Create or read the file, and lock it. An incomplete last line is dropped. OBJECT_IN_USE: another
 * soak test has locked it. INVALID_TEXT reports the bad line. Call journal_close() even after an
 * error. */
status journal_open(struct journal *j, const char *path) MUST_CHECK;
void   journal_close(struct journal *j);
/* Durably append a lap. */
status journal_add(struct journal *j, const cJSON *lap) MUST_CHECK;

#endif
