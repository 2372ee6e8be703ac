/* A disk that is full or read-only, for any program and without rights to mount one (LD_PRELOAD):
 *
 * - BAD_DISK_FULL=FILE: while FILE exists, no file grows beyond the number of bytes it holds.
 * - BAD_DISK_SIZE=FILE: the same limit for the total of a directory, so deletions free space.
 * - BAD_DISK_LEFT=BYTES or FILE: what it says to have left; FILE, while it exists, holds the number.
 * - BAD_DISK_READ_ONLY=DIR: nothing below DIR is made or opened for writing.
 * - BAD_DISK_SYNC=FILE: once FILE exists, the next sync, or write that syncs, of a log removes it and
 *   fails: no space left.
 * - BAD_DISK_KILL=N: the process is killed at its Nth sync, or write that syncs, of any file.
 * - BAD_DISK_UNMOUNT=DIR: once DIR.away is an empty directory, the next lookup of DIR/backups moves
 *   DIR there and finds nothing.
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

/* -1: there is no such file. */
static long long number_in(const char *path)
{
    FILE     *f = path != NULL ? fopen(path, "r") : NULL;
    long long bytes = 0;

    if (f == NULL)
        return -1;
    if (fscanf(f, "%lld", &bytes) != 1)
        bytes = 0;
    fclose(f);
    return bytes;
}

/* Returns the length of the file's path, or -1. */
static ssize_t path_of(int fd, char *path, size_t size)
{
    char link[64];

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, size - 1);
}

/* The total size of the files in this file's directory. */
static long long directory_size(int fd)
{
    char        path[4096] = {0};
    long long   bytes = 0;
    struct stat s;
    DIR        *dir;

    if (path_of(fd, path, sizeof path) < 0 || (dir = opendir(dirname(path))) == NULL)
        return 0;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;)
        bytes += fstatat(dirfd(dir), e->d_name, &s, 0) == 0 && S_ISREG(s.st_mode) ? s.st_size : 0;
    closedir(dir);
    return bytes;
}

static int has_room(int fd, long long end)
{
    long long   max = number_in(getenv("BAD_DISK_FULL")), size = number_in(getenv("BAD_DISK_SIZE"));
    struct stat s;

    if ((max < 0 && size < 0) || fstat(fd, &s) != 0 || end <= s.st_size)
        return 1;
    return (max < 0 || end <= max) && (size < 0 || directory_size(fd) + end - s.st_size <= size);
}

static int is_read_only(const char *path)
{
    const char *dir = getenv("BAD_DISK_READ_ONLY");

    return dir != NULL && strncmp(path, dir, strlen(dir)) == 0;
}

/* Whether this is the lookup that fails. The node opens a path one component at a time. */
static int unmounts(int parent, const char *name)
{
    const char *dir = getenv("BAD_DISK_UNMOUNT");
    char        away[4096];
    struct stat opened, mounted;

    if (dir == NULL || strcmp(name, "backups") != 0 || fstat(parent, &opened) != 0 ||
        stat(dir, &mounted) != 0 || opened.st_ino != mounted.st_ino)
        return 0;
    snprintf(away, sizeof away, "%s.away", dir);
    return rmdir(away) == 0 && rename(dir, away) == 0;
}

static void count_sync(void)
{
    static atomic_int count;
    const char       *last = getenv("BAD_DISK_KILL");

    if (last != NULL && ++count >= atoi(last))
        kill(getpid(), SIGKILL);
}

/* Whether this is the sync that fails. A write that syncs does its work before it does. */
static int sync_fails(int fd)
{
    const char *path = getenv("BAD_DISK_SYNC");
    char        name[4096];
    ssize_t     n;

    count_sync();
    n = path != NULL ? path_of(fd, name, sizeof name) : -1;
    if (n < 4 || strncmp(name + n - 4, ".log", 4) != 0 || unlink(path) != 0)
        return 0;
    errno = ENOSPC;
    return 1;
}

int fdatasync(int fd)
{
    __extension__ int (*real)(int) = dlsym(RTLD_NEXT, "fdatasync");

    return sync_fails(fd) ? -1 : real(fd);
}

int fsync(int fd)
{
    __extension__ int (*real)(int) = dlsym(RTLD_NEXT, "fsync");

    count_sync();
    return real(fd);
}

int posix_fallocate(int fd, off_t offset, off_t size)
{
    __extension__ int (*real)(int, off_t, off_t) = dlsym(RTLD_NEXT, "posix_fallocate");

    return has_room(fd, (long long)offset + size) ? real(fd, offset, size) : ENOSPC;
}

ssize_t pwrite(int fd, const void *bytes, size_t size, off_t offset)
{
    __extension__ ssize_t (*real)(int, const void *, size_t, off_t) = dlsym(RTLD_NEXT, "pwrite");

    if ((fcntl(fd, F_GETFL) & O_DSYNC) != 0 && sync_fails(fd)) {
        (void)!real(fd, bytes, size, offset);
        errno = ENOSPC;
        return -1;
    }
    if (has_room(fd, (long long)offset + (long long)size))
        return real(fd, bytes, size, offset);
    errno = ENOSPC;
    return -1;
}

ssize_t pwritev(int fd, const struct iovec *parts, int count, off_t offset)
{
    __extension__ ssize_t (*real)(int, const struct iovec *, int, off_t) =
        dlsym(RTLD_NEXT, "pwritev");
    long long end = offset;

    for (int i = 0; i < count; i++)
        end += (long long)parts[i].iov_len;
    if (has_room(fd, end))
        return real(fd, parts, count, offset);
    errno = ENOSPC;
    return -1;
}

int statvfs(const char *path, struct statvfs *out)
{
    __extension__ int (*real)(const char *, struct statvfs *) = dlsym(RTLD_NEXT, "statvfs");
    const char *left = getenv("BAD_DISK_LEFT");
    long long   bytes = left != NULL && left[0] != '/' ? atoll(left) : number_in(left);
    int         result = real(path, out);

    if (result == 0 && bytes >= 0)
        out->f_bavail = (unsigned long long)bytes / out->f_frsize;
    return result;
}

int openat(int dir, const char *path, int flags, ...)
{
    __extension__ int (*real)(int, const char *, int, ...) = dlsym(RTLD_NEXT, "openat");
    mode_t  mode = 0;
    va_list args;

    va_start(args, flags);
    if (flags & O_CREAT)
        mode = va_arg(args, mode_t);
    va_end(args);
    if (unmounts(dir, path)) {
        errno = ENOENT;
        return -1;
    }
    if ((flags & (O_CREAT | O_WRONLY | O_RDWR)) != 0 && is_read_only(path)) {
        errno = EROFS;
        return -1;
    }
    return real(dir, path, flags, mode);
}

int open(const char *path, int flags, ...)
{
    mode_t  mode = 0;
    va_list args;

    va_start(args, flags);
    if (flags & O_CREAT)
        mode = va_arg(args, mode_t);
    va_end(args);
    return openat(AT_FDCWD, path, flags, mode);
}

int mkdirat(int dir, const char *path, mode_t mode)
{
    __extension__ int (*real)(int, const char *, mode_t) = dlsym(RTLD_NEXT, "mkdirat");

    if (!is_read_only(path))
        return real(dir, path, mode);
    errno = EROFS;
    return -1;
}
