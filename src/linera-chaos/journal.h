/* src/linera-chaos/journal.h: what a soak has done so far, one line for each lap (docs/formats.md, "Soak"). All counts and reports come
 * from it. Its time passes only while clients work under faults. */
#ifndef LINERA_CHAOS_JOURNAL_H
#define LINERA_CHAOS_JOURNAL_H

#include <cjson/cJSON.h>

#include "base/arena.h"

/* From the best to the worst. Failed: something did not work, or could not be judged. */
enum result { RESULT_PASSED, RESULT_FAILED, RESULT_VIOLATED };

struct verdict {
    const char *name, *text;
    enum result result;
};

/* A kind of fault or of chore. */
struct lane {
    const char *name;
    bool        is_fault;
    uint64_t    count; /* that were done */
};

struct event {
    uint64_t    from_ms, to_ms;
    size_t      lane;
    const char *text;
    bool        is_done; /* false: a fault has disturbed this chore */
};

/* The operations that have ended in a period. */
struct sample {
    uint64_t from_ms, to_ms;
    uint32_t ok, p50_us, p99_us;
};

struct lap_record {
    uint64_t        from_ms, to_ms, faults, operations, recovery_ms;
    const char     *started, *build;
    enum result     result;
    struct verdict *verdicts;
    size_t          verdict_count;
};

struct journal {
    struct arena      *arena;
    const char        *path;
    int                fd;
    struct lap_record *laps;
    struct lane       *lanes;
    struct event      *events;
    struct sample     *samples;
    size_t             lap_count, lane_count, event_count, sample_count;
    size_t             lap_capacity, lane_capacity, event_capacity, sample_capacity;
    /* Of all laps. */
    uint64_t           duration_ms, faults, operations, range_changes, recovery_ms;
    uint64_t           replayed; /* rounds of a schedule */
    enum result        result;
};

const char *result_name(enum result r);

/* Make or read the file, and lock it. A last line that is not whole is dropped. OBJECT_IN_USE: another soak has it. INVALID_TEXT names a
 * line. journal_close() follows also after an error. */
status journal_open(struct journal *j, const char *path) MUST_CHECK;
void   journal_close(struct journal *j);
/* Count a lap, durably. */
status journal_add(struct journal *j, const cJSON *lap) MUST_CHECK;

#endif
