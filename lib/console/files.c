#include "console/files.h"

#include <string.h>

#include "base/compiler.h"

const struct console_file *console_find_file(const char *name)
{
    for (const struct console_file *f = console_files; f->name != NULL; f++)
        if (strcmp(f->name, name) == 0)
            return f;
    return NULL;
}

const char *console_content_type(const struct console_file *f)
{
    static const struct {
        const char *ending, *type;
    } types[] = {
        {".html", "text/html; charset=utf-8"},
        {".css", "text/css; charset=utf-8"},
        {".js", "text/javascript; charset=utf-8"},
        {".svg", "image/svg+xml"},
        {".yaml", "application/yaml"},
    };
    const char *ending = strrchr(f->name, '.');

    for (size_t i = 0; ending != NULL && i < ARRAY_LEN(types); i++)
        if (strcmp(ending, types[i].ending) == 0)
            return types[i].type;
    return "text/plain; charset=utf-8";
}
