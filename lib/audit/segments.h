/* lib/audit/segments.h: lines in numbered files, or in memory.
 *
 * A segment is named after its first entry. Each run of the node starts a new one, so nothing is
 * written behind a torn line. In an encrypted store the first line has the file's seal, and every
 * other line is a sealed record in base64 (storage/keyring.h). */
#ifndef LINERA_AUDIT_SEGMENTS_H
#define LINERA_AUDIT_SEGMENTS_H

#include "base/arena.h"
#include "env/env.h"

struct keyring;
struct segments;

/* `dir` is copied, and made when it is needed; NULL: in memory. `keyring` is borrowed; may be NULL. */
struct segments *segments_new(struct env *env, const char *dir, const struct keyring *keyring);
/* Does not sync. Accepts NULL. */
void             segments_free(struct segments *s);

/* Write the first of `lines`, which each end in a line feed and begin with entry `seq`, and as many
 * more as its segment takes: a new one if the last has `size_max` bytes. *written is their size.
 * After an error the same lines must come next. One call at a time. */
status MAY_YIELD segments_append(struct segments *s, uint64_t seq, slice lines, uint64_t size_max,
                                 size_t *written) MUST_CHECK;
/* How many segments have been started. */
uint64_t         segments_started(const struct segments *s);
/* Make what was appended before the call durable. One call at a time. */
status MAY_YIELD segments_sync(struct segments *s) MUST_CHECK;
/* The same for a file that an earlier life has left. */
status MAY_YIELD segments_sync_old(struct segments *s, uint64_t first) MUST_CHECK;

struct segment {
    uint64_t first, size;
};

/* Those that exist now, oldest first. */
status segments_list(struct segments *s, struct arena *a, struct segment **out, size_t *count)
    MUST_CHECK;
/* The complete lines of one, up to a zero byte; none if it is gone. A line that cannot be decrypted is empty. */
status MAY_YIELD segments_read(struct segments *s, struct arena *a, uint64_t first, slice **lines,
                               size_t *count) MUST_CHECK;
status MAY_YIELD segments_remove(struct segments *s, uint64_t first) MUST_CHECK;

#endif
