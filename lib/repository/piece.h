/* lib/repository/piece.h: what one writer has written. For this folder only.
 *
 * A piece is a row of sealed *blocks*, which lie in files or in the piece's own description. An
 * *extent* is the part of a section that lies in one block. The extents are the index: a scan finds
 * its block in the manifest, and gets only that. */
#ifndef LINERA_REPOSITORY_PIECE_H
#define LINERA_REPOSITORY_PIECE_H

#include "env/file.h"
#include "repository/seal.h"
#include "repository/writer.h"

enum {
    PIECE_KEY_SIZE_MAX = 16 << 10,
    PIECE_VALUE_SIZE_MAX = 96 << 20,
    PIECE_BLOCK_SIZE_MAX = 100 << 20,
    PIECE_DESCRIPTION_SIZE_MAX = 1 << 30,
};

struct block {
    const struct piece  *piece;
    uint32_t             file, size;
    uint64_t             offset;
    struct loaded_block *loaded; /* blocks.c */
};

struct extent {
    /* An image: its part of the section, [start, end). Changes: the first and the last key. */
    slice         start, end;
    hlc_ts        from, to;
    struct block *block; /* NULL: it is empty */
    uint32_t      offset, size;
    uint64_t      raw_size; /* of keys and values */
    bool          is_image;
};

struct piece {
    uint64_t         link, id;
    struct seal_key  key;
    const char      *manifest;      /* its name, for errors */
    slice            inline_blocks; /* not empty: there are no files */
    struct env_file *temp;          /* not NULL: it has all blocks */
    uint64_t        *file_sizes;
    struct block    *blocks;
    struct extent   *extents;
    size_t           file_count, block_count, extent_count;
    uint64_t         stored_size, raw_size;
};

/* Fill in all but link, key, manifest and temp. *p borrows `description`, and must not move.
 * CORRUPT. */
status MAY_YIELD piece_parse(struct env *env, slice description, struct arena *a, struct piece *p)
    MUST_CHECK;
/* Whether the files of these pieces of one link are there with their sizes. */
status MAY_YIELD piece_check_files(struct env *env, struct objstore *store,
                                   const struct piece *pieces, size_t count) MUST_CHECK;
/* Add to an error which object has the block. */
status           piece_blame(status st, const struct block *b) MUST_CHECK;

/* A writer for a reader's own use: all goes to `temp`, or with NULL into the description. */
struct piece_writer *piece_writer_new_temp(struct env *env, struct env_file *temp,
                                           const struct seal_key *key);
/* As piece_finish(), but the result is not sealed. */
status MAY_YIELD     piece_describe(struct piece_writer *w, struct arena *a, slice *description)
    MUST_CHECK;

/* ---- the entries of an extent ---- */

struct entries {
    const struct extent *extent;
    slice                rest;
    bool                 has_begun;
    slice                key, value;
    hlc_ts               ts;
    bool                 is_tombstone;
    char                 key_bytes[PIECE_KEY_SIZE_MAX];
};

/* `raw` is the content of the extent's block; borrowed. CORRUPT. */
status entries_open(struct entries *e, const struct extent *x, slice raw) MUST_CHECK;
/* Move to the first or the next one. Keys are checked to be in order and within the extent.
 * NO_DATA, CORRUPT. */
status entries_next(struct entries *e) MUST_CHECK;

#endif
