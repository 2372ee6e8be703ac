/* lib/storage/lsm/manifest_internal.h: reads a manifest and distinguishes a torn tail from damage.
 * Shared by manifest.c and manifest_scan.c. */
#ifndef LINERA_STORAGE_LSM_MANIFEST_INTERNAL_H
#define LINERA_STORAGE_LSM_MANIFEST_INTERNAL_H

#include "storage/lsm/manifest.h"

enum { MANIFEST_AHEAD_SIZE = 64 << 10 }; /* preallocated, so that edits succeed on a full disk */

/* "<dir>/<number>.manifest", or "<dir>/current" for 0; heap_free() it. */
char *manifest_path(struct heap *heap, const char *dir, uint64_t number);

struct manifest_scan {
    const char            *path;    /* for messages; borrowed */
    const struct keyring  *keyring; /* borrowed; NULL: the store is not encrypted */
    struct buf             bytes;   /* the file */
    struct cipher         *cipher;  /* its key; NULL: it is not encrypted */
    struct buf             plain;   /* of the last record */
    struct manifest_header header;
    uint64_t               end;      /* offset after the last valid record */
    uint64_t               proved;   /* offset up to which the file is proved durable */
    uint64_t               torn;     /* bytes of torn tail after `end`; 0: only zeros, or nothing */
    uint64_t               edit;     /* number of the next record */
    uint64_t               synced;   /* edits below this were durable, according to the records */
    uint32_t               crc;      /* of the last record */
    bool                   has_mark; /* the last record is a mark */
};

void             manifest_scan_init(struct manifest_scan *s, struct heap *heap);
void             manifest_scan_deinit(struct manifest_scan *s);
/* Fill s->bytes from the file. */
status MAY_YIELD manifest_scan_file(struct env_file *f, uint64_t size, struct manifest_scan *s)
    MUST_CHECK;
/* Parses s->bytes, passes the records to `visit`, and sets the remaining fields. An error from
 * `visit` is returned with the record's offset added. */
status manifest_scan(struct manifest_scan *s, manifest_visit_fn *visit, void *ctx) MUST_CHECK;

#endif
