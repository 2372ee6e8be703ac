/* The input of an import. It is read more than once, so a pipe is spooled as it is read: the head
 * in memory, the tail in a temporary file. Most imports reread only the head. So low disk space
 * just stops the spooling, and is an error only if the tail is needed again. */
#include "transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* The disk may be shared with a node, which needs its space reserve. */
enum { HEAD_SIZE = 6 << 20, FREE_SPACE_MIN = 1 << 30, SPACE_CHECK_SIZE = 32 << 20 };

struct source {
    struct byte_source bytes;
    int                fd;
    struct stat        stat;
    off_t              start; /* of a regular file */

    struct buf head;
    int        tail;       /* -1: not opened yet */
    int        tail_error; /* errno if spooling has failed */
    uint64_t   position, size, next_check;
    bool       at_end;
};

static const char *temporary_directory(void)
{
    const char *directory = getenv("TMPDIR");

    return directory != NULL && *directory != '\0' ? directory : "/var/tmp";
}

bool has_extension(const char *path, const char *extension)
{
    const char *dot = strrchr(path, '.');

    return dot != NULL && strcmp(dot, extension) == 0;
}

int open_temporary(void)
{
    SCOPED(buf) struct buf path = {0};

    buf_printf(&path, "%s/" PROGRAM ".XXXXXX", temporary_directory());
    buf_cstr(&path);
    int fd = mkostemp(path.data, O_CLOEXEC);
    if (fd >= 0)
        unlink(path.data);
    return fd;
}

bool write_fully(int fd, slice data)
{
    while (data.size > 0) {
        ssize_t n = write(fd, data.data, data.size);

        if (n < 0 && errno != EINTR)
            return false;
        data = slice_from(data, (size_t)MAX(n, 0));
    }
    return true;
}

static status read_fully(int fd, char *to, size_t size, size_t *got)
{
    for (*got = 0; *got < size;) {
        ssize_t n = read(fd, to + *got, size - *got);

        if (n == 0)
            break;
        if (n < 0 && errno != EINTR)
            return status_new(ST_IO_ERROR, "could not read: %s", strerror(errno));
        *got += (size_t)MAX(n, 0);
    }
    return STATUS_OK;
}

/* ---- a regular file ---- */

static status read_file(struct byte_source *bytes, void *to, size_t size, size_t *got)
{
    return read_fully(CONTAINER_OF(bytes, struct source, bytes)->fd, to, size, got);
}

static status rewind_file(struct byte_source *bytes)
{
    const struct source *s = CONTAINER_OF(bytes, struct source, bytes);

    return lseek(s->fd, s->start, SEEK_SET) >= 0
               ? STATUS_OK
               : status_new(ST_IO_ERROR, "could not seek: %s", strerror(errno));
}

/* ---- a pipe ---- */

/* Returns 0 or errno. */
static int append_tail(struct source *s, slice data)
{
    struct statvfs disk;

    if (s->tail < 0 && (s->tail = open_temporary()) < 0)
        return errno;
    if (s->size >= s->next_check) {
        s->next_check = s->size + SPACE_CHECK_SIZE;
        if (s->size > SPACE_CHECK_SIZE && fstatvfs(s->tail, &disk) == 0 &&
            (uint64_t)disk.f_bavail * disk.f_frsize < FREE_SPACE_MIN)
            return ENOSPC;
    }
    return write_fully(s->tail, data) ? 0 : errno;
}

static void keep(struct source *s, slice data)
{
    size_t size = MIN(data.size, HEAD_SIZE - s->head.size);

    buf_append(&s->head, data.data, size);
    s->size += data.size;
    if (size == data.size || s->tail_error != 0)
        return;
    s->tail_error = append_tail(s, slice_from(data, size));
    if (s->tail_error != 0 && s->tail >= 0) {
        close(s->tail);
        s->tail = -1;
    }
}

static status read_pipe(struct byte_source *bytes, void *to, size_t size, size_t *got)
{
    struct source *s = CONTAINER_OF(bytes, struct source, bytes);
    size_t         n = 0;

    for (*got = 0; *got < size && !(s->at_end && s->position == s->size);
         *got += n, s->position += n) {
        char  *place = (char *)to + *got;
        size_t wanted = size - *got;

        if (s->position < s->head.size) {
            n = MIN(wanted, s->head.size - s->position);
            memcpy(place, s->head.data + s->position, n);
        } else if (s->position < s->size) {
            TRY_RETURN(read_fully(s->tail, place, MIN(wanted, s->size - s->position), &n));
            if (n == 0)
                return status_new(ST_IO_ERROR, "the temporary copy of the input is truncated");
        } else {
            TRY_RETURN(read_fully(s->fd, place, wanted, &n));
            s->at_end = n < wanted;
            keep(s, slice_make(place, n));
        }
    }
    return STATUS_OK;
}

static status rewind_pipe(struct byte_source *bytes)
{
    struct source *s = CONTAINER_OF(bytes, struct source, bytes);

    s->position = 0;
    if (s->tail >= 0 && lseek(s->tail, 0, SEEK_SET) < 0)
        s->tail_error = errno;
    if (s->tail_error == 0)
        return STATUS_OK;
    return status_hint(status_new(ST_IO_ERROR,
                                  "the input must be read again, but could not be saved in %s: %s",
                                  temporary_directory(), strerror(s->tail_error)),
                       "import it from a file, or set TMPDIR");
}

/* ---- both ---- */

status byte_source_open(const char *path, struct byte_source **out)
{
    struct source *s = heap_must_alloc(NULL, 1, sizeof *s);

    s->tail = -1;
    s->fd = strcmp(path, "-") == 0 ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    if (s->fd < 0 || fstat(s->fd, &s->stat) != 0) {
        status st = status_new(errno == EACCES ? ST_INSUFFICIENT_PRIVILEGE : ST_IO_ERROR, "%s",
                               strerror(errno));

        byte_source_close(&s->bytes);
        return st;
    }
    s->start = S_ISREG(s->stat.st_mode) ? lseek(s->fd, 0, SEEK_CUR) : -1;
    s->bytes = s->start >= 0 ? (struct byte_source){read_file, rewind_file}
                             : (struct byte_source){read_pipe, rewind_pipe};
    *out = &s->bytes;
    return STATUS_OK;
}

void byte_source_close(struct byte_source *source)
{
    if (source == NULL)
        return;
    struct source *s = CONTAINER_OF(source, struct source, bytes);
    if (s->fd > STDIN_FILENO)
        close(s->fd);
    if (s->tail >= 0)
        close(s->tail);
    buf_deinit(&s->head);
    heap_free(s);
}

bool byte_source_is_file(struct byte_source *source, int fd)
{
    const struct source *s = CONTAINER_OF(source, struct source, bytes);
    struct stat          other;

    return fstat(fd, &other) == 0 && S_ISREG(other.st_mode) && other.st_dev == s->stat.st_dev &&
           other.st_ino == s->stat.st_ino;
}
