/* lib/repository/writer.h: writing a link. Any nodes write its pieces; one finishes it. */
#ifndef LINERA_REPOSITORY_WRITER_H
#define LINERA_REPOSITORY_WRITER_H

#include "repository/link.h"

/* A part of one span's life. An image has the keys at `to`, which equals `from`, and replaces all
 * that was known of [start, end). Changes are the versions in (from, to]. A span may be given as
 * several sections, cut between two keys. An empty image must be given; empty changes need not.
 * `end` is a key, and never empty. */
struct link_section {
    slice  start, end;
    hlc_ts from, to;
    bool   is_image;
};

struct piece_writer;

/* Files get random names, so a piece that is written twice does no harm. Compression and encryption
 * run off the worker, and memory is bounded. `store` is borrowed. */
struct piece_writer *piece_writer_new(struct env *env, struct objstore *store, uint64_t link_id,
                                      const struct link_data_key *key);
/* Accepts NULL. */
void MAY_YIELD       piece_writer_free(struct piece_writer *w);

/* Sections come in any order, and small ones share a file. INTERNAL: the caller broke a rule of this
 * header. After any error the writer can only be freed. */
status MAY_YIELD piece_begin_section(struct piece_writer *w, const struct link_section *s)
    MUST_CHECK;
/* In order of key, and of one key the newest first. An image ignores `ts` and has no tombstones. */
status MAY_YIELD piece_add(struct piece_writer *w, slice key, hlc_ts ts, bool is_tombstone,
                           slice value) MUST_CHECK;
/* Let the open section end before `end`, which is above all its keys: the piece is large enough. */
void             piece_cut_section(struct piece_writer *w, slice end);
/* Bytes of keys and values so far. */
uint64_t         piece_size(const struct piece_writer *w);
/* Store what is left. *receipt, in `a`, describes the piece for link_finish(), and is small. */
status MAY_YIELD piece_finish(struct piece_writer *w, struct arena *a, slice *receipt) MUST_CHECK;

/* Check that the files of the receipts are there, and write the manifest. `extras` is the caller's
 * own, and is encrypted. If the link has a manifest already, that one stays and *header is its.
 * WRONG_STATE: the link is abandoned, or an increment's parent is gone or has another key. */
status MAY_YIELD link_finish(struct env *env, struct objstore *store, struct link_header *header,
                             const struct link_data_key *key, const slice *receipts,
                             size_t receipt_count, slice extras) MUST_CHECK;
/* Say that the link will never be finished, so that repository_prune() removes its files. */
status MAY_YIELD link_abandon(struct objstore *store, uint64_t link_id) MUST_CHECK;

/* Whether nodes see the same directory: one puts a marker, and the others look for it. */
status MAY_YIELD link_put_marker(struct objstore *store, uint64_t link_id) MUST_CHECK;
status MAY_YIELD link_find_marker(struct objstore *store, uint64_t link_id, bool *found) MUST_CHECK;

#endif
