/* Parameter values that come from files or prompts instead of the command line. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "admin.h"
#include "base/text_file.h"

enum { INPUT_MAX = 64 << 10 };

/* `shown` describes the file in the error if it cannot be opened. */
static status read_file(struct arena *a, const char *path, const char *shown, char **out)
{
    FILE  *f = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    size_t size;
    int    error;

    if (f == NULL)
        return status_new(ST_UNDEFINED_FILE, "could not open %s: %s", shown, strerror(errno));
    *out = arena_zalloc(a, INPUT_MAX + 2, 1);
    size = fread(*out, 1, INPUT_MAX + 1, f);
    error = ferror(f) ? errno : 0;
    if (f != stdin)
        fclose(f);
    if (error != 0)
        return status_new(ST_IO_ERROR, "could not read \"%s\": %s", path, strerror(error));
    if (size > INPUT_MAX || strlen(*out) != size || !utf8_is_valid(slice_make(*out, size), NULL))
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "\"%s\" must be a text file of at most %d bytes, in UTF-8", path,
                          INPUT_MAX);
    *out += size - text_file_body(slice_make(*out, size)).size;
    return STATUS_OK;
}

status read_input(struct arena *a, const char *path, char **out)
{
    return read_file(a, path, arena_printf(a, "\"%s\"", path), out);
}

static status prompt_twice(struct arena *a, const char *name, char **out)
{
    const char *again;

    if (!isatty(STDIN_FILENO))
        return status_new(ST_SYNTAX_ERROR,
                          "cannot prompt for the %s without a terminal; use --%s-file", name, name);
    *out = arena_strdup(a, getpass(arena_printf(a, "Enter the %s: ", name)));
    again = getpass("Enter it again: ");
    if (*out == NULL || again == NULL || strcmp(*out, again) != 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "the two entries do not match");
    return STATUS_OK;
}

status read_secret(struct arena *a, const char *name, const char *path, char **out)
{
    /* `path` may be the secret itself, by mistake. */
    TRY_RETURN(path != NULL ? read_file(a, path, arena_printf(a, "the %s file", name), out)
                            : prompt_twice(a, name, out));
    (*out)[strcspn(*out, "\r\n")] = '\0';
    if (**out == '\0')
        return status_new(ST_INVALID_PARAMETER_VALUE, "the %s is empty", name);
    return STATUS_OK;
}
