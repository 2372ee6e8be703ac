#include "sql/exec/spill.h"

#include <stdio.h>
#include <string.h>

#include <sodium.h>

#include "base/assert.h"
#include "base/budget.h"
#include "base/codec.h"
#include "base/list.h"
#include "env/file.h"
#include "sql/exec/flat_row.h"
#include "sql/knobs.h"
#include "storage/keyring.h"

enum { BLOCK_SIZE = SPILL_BLOCK_SIZE, BUFFERED_MIN = 64 << 10 };

struct spill_file {
    struct op          *op;
    struct sql_context *c;
    struct heap        *heap;
    struct env_file    *file;
    struct cipher      *cipher;    /* with an ephemeral key; NULL: not encrypted */
    uint64_t            nonce;     /* of the next block written */
    struct buf          encrypted; /* an encrypted block being written or read */
    struct buf          plain;
    struct list         tapes;
    uint64_t            block_count; /* of the file */
    uint64_t           *unused;      /* free blocks */
    size_t              unused_count, unused_capacity;
};

struct spill_tape {
    struct spill_file      *f;
    struct list             link;
    const struct row_shape *shape;
    uint64_t               *blocks; /* in order; the last may be partly filled */
    size_t                  block_count, block_capacity;
    uint64_t                rows, bytes;
    struct buf              row;      /* being written */
    datum                  *gathered; /* for spill_write_row(): values, then nulls */
    uint8_t                *buffer;   /* of the last block; NULL: finished */
    size_t                  used;
};

struct spill_reader {
    struct spill_tape *t;
    bool               once;
    uint8_t           *buffer;
    size_t             loaded; /* position of the block in the buffer, plus one */
    uint64_t           at;     /* in the tape's bytes */
};

/* ---- when and where ---- */

/* Whether the account, or one above it, has less than a quarter of its limit left. A hash table
 * that grows its buckets allocates about a fifth of its size in one step. */
static bool memory_is_low(const struct mem_account *a)
{
    for (; a != NULL; a = a->parent) {
        if (a->limit > 0 && a->used > a->limit - a->limit / 4)
            return true;
    }
    return false;
}

bool spill_wanted(const struct op *op, size_t buffered)
{
    const struct sql_context *c = op->x->c;

    if (c->temp.dir == NULL)
        return false;
    if ((c->settings.work_mem > 0 && buffered > c->settings.work_mem) || KNOB_CHANCE(SPILL_CHANCE))
        return true;
    return buffered > BUFFERED_MIN && memory_is_low(&op->x->account);
}

/* After a name collision, the next try picks another name. */
static status open_nameless(struct env *env, const char *dir, struct env_file **out)
{
    char path[4096];

    if ((size_t)snprintf(path, sizeof path, "%s/linera-spill-%016llx", dir,
                         (unsigned long long)env_rand64(env)) >= sizeof path)
        return status_new(ST_IO_ERROR, "the path of the directory for temporary files is too long");
    TRY_RETURN(env_file_open(env, path, ENV_READ | ENV_WRITE | ENV_CREATE | ENV_EXCLUSIVE, out));
    return env_unlink(env, path);
}

static void make_cipher(struct spill_file *f)
{
    uint8_t key[CIPHER_KEY_SIZE];

    env_random(f->c->env, key, sizeof key);
    f->cipher = cipher_new(f->heap, key);
    sodium_memzero(key, sizeof key);
}

status spill_open(struct op *op, struct spill_file **out)
{
    struct sql_context *c = op->x->c;
    struct heap        *heap = env_heap(c->env);
    struct spill_file  *f = heap_must_alloc(heap, 1, sizeof *f);
    status              st;

    *f = (struct spill_file){.op = op, .c = c, .heap = heap};
    list_init(&f->tapes);
    buf_init(&f->encrypted, heap);
    buf_init(&f->plain, heap);
    if (c->temp.is_encrypted)
        make_cipher(f);
    st = open_nameless(c->env, c->temp.dir, &f->file);
    if (status_code(st) == ST_UNDEFINED_FILE) { /* the directory is created on demand */
        st_clear(st);
        TRY(st, env_mkdir_all(c->env, c->temp.dir), fail);
        st = open_nameless(c->env, c->temp.dir, &f->file);
    }
    if (!st_ok(st))
        goto fail;
    *out = f;
    return STATUS_OK;

fail:
    spill_close(f);
    return st;
}

static void buffer_free(struct spill_file *f, uint8_t **buffer)
{
    if (*buffer == NULL)
        return;
    mem_account_release(&f->op->x->account, BLOCK_SIZE);
    heap_free(*buffer);
    *buffer = NULL;
}

static uint8_t *buffer_new(struct spill_file *f)
{
    mem_account_charge(&f->op->x->account, BLOCK_SIZE);
    return heap_must_alloc(f->heap, 1, BLOCK_SIZE);
}

static void tape_free(struct spill_tape *t)
{
    list_remove(&t->link);
    buffer_free(t->f, &t->buffer);
    buf_deinit(&t->row);
    heap_free(t->gathered);
    heap_free(t->blocks);
    heap_free(t);
}

void spill_close(struct spill_file *f)
{
    if (f == NULL)
        return;
    while (!list_empty(&f->tapes))
        tape_free(CONTAINER_OF(f->tapes.next, struct spill_tape, link));
    f->c->temp.used -= f->block_count * BLOCK_SIZE;
    env_file_close(f->file);
    cipher_free(f->cipher);
    buf_deinit(&f->encrypted);
    buf_deinit(&f->plain);
    heap_free(f->unused);
    heap_free(f);
}

/* ---- blocks ---- */

static void push_block(struct heap *heap, uint64_t **list, size_t *count, size_t *capacity,
                       uint64_t block)
{
    if (*count == *capacity) {
        size_t    more = MAX((size_t)16, *capacity * 2);
        uint64_t *grown = heap_must_alloc(heap, more, sizeof *grown);

        if (*count > 0)
            memcpy(grown, *list, *count * sizeof *grown);
        heap_free(*list);
        *list = grown;
        *capacity = more;
    }
    (*list)[(*count)++] = block;
}

static status block_new(struct spill_tape *t)
{
    struct spill_file *f = t->f;
    uint64_t           block = f->block_count;

    if (f->unused_count > 0) {
        block = f->unused[--f->unused_count];
    } else {
        uint64_t limit = f->c->temp.size_max;

        if (limit > 0 && f->c->temp.used + BLOCK_SIZE > limit)
            return budget_error(BUDGET_TEMP_FILES, NULL,
                                "temporary file size exceeds temp_file_limit (%llukB)",
                                (unsigned long long)(limit / 1024));
        f->block_count++;
        f->c->temp.used += BLOCK_SIZE;
        f->op->stats.disk_bytes = MAX(f->op->stats.disk_bytes, f->block_count * BLOCK_SIZE);
    }
    push_block(f->heap, &t->blocks, &t->block_count, &t->block_capacity, block);
    return STATUS_OK;
}

static void block_unused(struct spill_file *f, uint64_t block)
{
    push_block(f->heap, &f->unused, &f->unused_count, &f->unused_capacity, block);
}

/* ---- writing ---- */

struct spill_tape *spill_tape_new(struct spill_file *f, const struct row_shape *shape)
{
    struct spill_tape *t = heap_must_alloc(f->heap, 1, sizeof *t);

    *t = (struct spill_tape){.f = f, .shape = shape};
    buf_init(&t->row, f->heap);
    list_push_back(&f->tapes, &t->link);
    return t;
}

/* A block's authentication tag covers its position in the file. */
static slice bind_block(char bound[8], uint64_t block)
{
    put_u64le(bound, block);
    return slice_make(bound, 8);
}

static status write_block(struct spill_file *f, uint64_t block, slice content)
{
    /* On a fast disk, writing a block is cheaper than handing it to an I/O thread. */
    enum env_pool pool = env_disk_is_slow(f->c->env) ? ENV_POOL_IO : ENV_INLINE;
    char          nonce[CIPHER_NONCE_SIZE], bound[8];

    if (f->op != NULL)
        f->op->x->temp_written_bytes += content.size;
    if (f->cipher == NULL)
        return env_file_write_at(f->file, content.data, content.size, block * BLOCK_SIZE, pool);
    buf_reset(&f->encrypted);
    cipher_nonce(nonce, f->nonce++);
    seal_append(&f->encrypted, f->cipher, nonce, bind_block(bound, block), content);
    return env_file_write_at(f->file, f->encrypted.data, f->encrypted.size,
                             block * sealed_size(BLOCK_SIZE), pool);
}

static status flush(struct spill_tape *t)
{
    TRY_RETURN(block_new(t));
    TRY_RETURN(write_block(t->f, t->blocks[t->block_count - 1], slice_make(t->buffer, t->used)));
    t->used = 0;
    return STATUS_OK;
}

static status append(struct spill_tape *t, slice s)
{
    t->bytes += s.size;
    while (s.size > 0) {
        size_t n = MIN(s.size, BLOCK_SIZE - t->used);

        if (t->buffer == NULL)
            t->buffer = buffer_new(t->f);
        memcpy(t->buffer + t->used, s.data, n);
        t->used += n;
        s = slice_from(s, n);
        if (t->used == BLOCK_SIZE)
            TRY_RETURN(flush(t));
        if (s.size > 0)
            mem_account_yield(t->f->c->account);
    }
    return STATUS_OK;
}

/* A row that fits in the open block is written there directly. Others go through t->row. */
static bool fits_block(const struct spill_tape *t, size_t size)
{
    return t->buffer != NULL && size < BLOCK_SIZE - t->used;
}

char *spill_begin_row(struct spill_tape *t, size_t size)
{
    ASSERT(t->buffer != NULL || t->bytes % BLOCK_SIZE == 0); /* not finished */
    return fits_block(t, size) ? (char *)t->buffer + t->used : buf_reserve(&t->row, size);
}

status spill_end_row(struct spill_tape *t, size_t size)
{
    t->rows++;
    if (!fits_block(t, size))
        return append(t, slice_make(t->row.data, size));
    t->used += size;
    t->bytes += size;
    return STATUS_OK;
}

status spill_write(struct spill_tape *t, uint64_t tag, const datum *values, const bool *nulls)
{
    size_t size = flat_row_measure(t->shape, values, nulls);

    flat_row_write(t->shape, tag, values, nulls, t->f->c->account, spill_begin_row(t, size), size);
    return spill_end_row(t, size);
}

status spill_write_row(struct spill_tape *t, const struct column *columns, size_t row)
{
    size_t count = t->shape->count;
    bool  *nulls;

    if (t->gathered == NULL)
        t->gathered = heap_must_alloc(t->f->heap, count + 1, sizeof(datum) + sizeof(bool));
    nulls = (bool *)(t->gathered + count);
    for (size_t i = 0; i < count; i++) {
        t->gathered[i] = columns[i].values[row];
        nulls[i] = columns[i].nulls[row];
    }
    return spill_write(t, 0, t->gathered, nulls);
}

status spill_write_flat(struct spill_tape *t, slice rows)
{
    ASSERT(t->buffer != NULL || t->bytes % BLOCK_SIZE == 0); /* not finished */
    return append(t, rows);
}

status spill_finish(struct spill_tape *t)
{
    status st = t->used > 0 ? flush(t) : STATUS_OK;

    buffer_free(t->f, &t->buffer);
    buf_deinit(&t->row);
    buf_init(&t->row, t->f->heap);
    return st;
}

void spill_tape_drop(struct spill_tape *t)
{
    for (size_t i = 0; i < t->block_count; i++) {
        if (t->blocks[i] != UINT64_MAX)
            block_unused(t->f, t->blocks[i]);
    }
    tape_free(t);
}

uint64_t spill_tape_rows(const struct spill_tape *t)
{
    return t->rows;
}

/* ---- reading ---- */

status spill_read_open(struct spill_tape *t, bool once, struct spill_reader **out)
{
    struct spill_reader *r = heap_must_alloc(t->f->heap, 1, sizeof *r);

    ASSERT(!once || t->buffer == NULL);
    *r = (struct spill_reader){.t = t, .once = once};
    *out = r;
    return STATUS_OK;
}

void spill_read_close(struct spill_reader *r)
{
    if (r == NULL)
        return;
    buffer_free(r->t->f, &r->buffer);
    heap_free(r);
}

static status read_stored(struct spill_file *f, void *to, size_t size, uint64_t offset)
{
    size_t n;

    if (f->op != NULL)
        f->op->x->temp_read_bytes += size;
    TRY_RETURN(env_file_fetch_at(f->file, to, size, offset, &n));
    return n == size
               ? STATUS_OK
               : status_new(ST_IO_ERROR, "a temporary file is shorter than what was written to it");
}

static status read_block(struct spill_file *f, uint64_t block, uint8_t *to, size_t size)
{
    char bound[8];

    if (f->cipher == NULL)
        return read_stored(f, to, size, block * BLOCK_SIZE);
    buf_reset(&f->encrypted);
    TRY_RETURN(read_stored(f, buf_reserve(&f->encrypted, sealed_size(size)), sealed_size(size),
                           block * sealed_size(BLOCK_SIZE)));
    buf_advance(&f->encrypted, sealed_size(size));
    if (!seal_open(f->cipher, bind_block(bound, block), buf_slice(&f->encrypted), &f->plain))
        return status_new(ST_CORRUPT, "a temporary file is damaged");
    memcpy(to, f->plain.data, size);
    return STATUS_OK;
}

static status load_block(struct spill_reader *r, size_t at)
{
    struct spill_tape *t = r->t;
    uint64_t           block = t->blocks[at], start = (uint64_t)at * BLOCK_SIZE;
    size_t             wanted = (size_t)MIN(t->bytes - start, (uint64_t)BLOCK_SIZE);

    ASSERT(block != UINT64_MAX);
    if (r->buffer == NULL)
        r->buffer = buffer_new(t->f);
    TRY_RETURN(read_block(t->f, block, r->buffer, wanted));
    if (r->once) {
        block_unused(t->f, block);
        t->blocks[at] = UINT64_MAX;
    }
    r->loaded = at + 1;
    return STATUS_OK;
}

/* The end of a tape that still grows is in its writer's buffer. */
static status take(struct spill_reader *r, void *to, size_t size)
{
    char *out = to;

    while (size > 0) {
        size_t         block = r->at / BLOCK_SIZE, within = r->at % BLOCK_SIZE;
        size_t         n = MIN(size, BLOCK_SIZE - within);
        const uint8_t *from = r->t->buffer;

        if (block < r->t->block_count) {
            if (r->loaded != block + 1)
                TRY_RETURN(load_block(r, block));
            from = r->buffer;
        }
        memcpy(out, from + within, n);
        r->at += n;
        out += n;
        size -= n;
        if (size > 0)
            mem_account_yield(r->t->f->c->account);
    }
    return STATUS_OK;
}

/* Copy the next row into `a`, after `before` bytes that are reserved for the caller. */
static status take_row(struct spill_reader *r, struct arena *a, size_t before, char **out)
{
    char head[FLAT_SIZE_BYTES], *row;

    if (r->at == r->t->bytes)
        return STATUS_NO_DATA;
    TRY_RETURN(take(r, head, sizeof head));
    *out = arena_alloc(a, before + flat_row_size(head) + 1);
    row = memcpy(*out + before, head, sizeof head);
    return take(r, row + sizeof head, flat_row_size(head) - sizeof head);
}

status spill_read(struct spill_reader *r, struct arena *a, struct kept_row *out, uint64_t *tag)
{
    size_t count = r->t->shape->count, arrays = count * (sizeof(datum) + sizeof(bool));
    char  *space;

    TRY_RETURN(take_row(r, a, arrays, &space));
    out->values = (void *)space;
    out->nulls = (bool *)(out->values + count);
    flat_row_read(r->t->shape, space + arrays, *out);
    if (tag != NULL)
        *tag = flat_row_tag(space + arrays);
    return STATUS_OK;
}

status spill_read_flat(struct spill_reader *r, struct arena *scratch, slice *out)
{
    size_t within = r->at % BLOCK_SIZE;
    char  *row;

    if (r->loaded == r->at / BLOCK_SIZE + 1 && r->at < r->t->bytes &&
        within + FLAT_SIZE_BYTES <= BLOCK_SIZE) {
        row = (char *)r->buffer + within;
        *out = slice_make(row, flat_row_size(row));
        if (within + out->size <= BLOCK_SIZE) {
            r->at += out->size;
            return STATUS_OK;
        }
    }
    arena_reset(scratch);
    TRY_RETURN(take_row(r, scratch, 0, &row));
    *out = slice_make(row, flat_row_size(row));
    return STATUS_OK;
}

status spill_read_batch(struct spill_reader *r, struct arena *a, struct batch *b)
{
    size_t n = 0, max = r->t->f->op->x->eval.batch_rows;

    while (n < max) {
        struct kept_row row;
        status          st = spill_read(r, a, &row, NULL);

        if (st == STATUS_NO_DATA)
            break;
        TRY_RETURN(st);
        row_put(&row, r->t->shape->count, b->columns, n++);
    }
    b->rows = n;
    b->selected = NULL;
    return n > 0 ? STATUS_OK : STATUS_NO_DATA;
}
