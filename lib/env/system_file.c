#include "env/system_file.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static _Thread_local int open_error;

bool system_file_lacked_descriptor(void)
{
    return open_error == EMFILE || open_error == ENFILE;
}

bool system_file_read(const char *path, size_t size_max, struct arena *arena, slice *out)
{
    FILE  *f = fopen(path, "re");
    char  *data;
    size_t n;
    bool   ok;

    open_error = f == NULL ? errno : 0;
    if (f == NULL)
        return false;
    data = arena_alloc(arena, size_max + 1);
    n = fread(data, 1, size_max + 1, f);
    ok = !ferror(f) && n <= size_max;
    fclose(f);
    if (!ok)
        return false;
    data[n] = '\0';
    *out = slice_make(data, n);
    return true;
}

bool system_dir_find(const char *dir, slice name, char *out, size_t out_size)
{
    DIR           *d = opendir(dir);
    struct dirent *entry;
    bool           found = false;

    open_error = d == NULL ? errno : 0;
    if (d == NULL)
        return false;
    while (!found && (entry = readdir(d)) != NULL) {
        size_t n = strlen(entry->d_name);

        found = entry->d_name[0] != '.' && n == name.size && n < out_size &&
                strncasecmp(entry->d_name, name.data, n) == 0;
        if (found)
            memcpy(out, entry->d_name, n + 1);
    }
    closedir(d);
    return found;
}

static int keep_visible(const struct dirent *entry)
{
    return entry->d_name[0] != '.';
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name); /* alphasort() follows the locale */
}

void system_dir_each(const char *dir, void (*fn)(void *arg, const char *name), void *arg)
{
    struct dirent **entries;
    int             n = scandir(dir, &entries, keep_visible, by_name);

    for (int i = 0; i < n; i++) {
        fn(arg, entries[i]->d_name);
        free(entries[i]);
    }
    if (n >= 0)
        free(entries);
}

const char *system_variable(const char *name)
{
    const char *value = getenv(name);

    return cstr_or_null(value);
}

const char *system_root_certificates(void)
{
    const char *path = system_variable("SSL_CERT_FILE");

    return path != NULL ? path : "/etc/ssl/certs/ca-certificates.crt";
}
