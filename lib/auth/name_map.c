#include "auth/name_map.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "auth/hba_words.h"

enum { MATCH_STEPS_MAX = 10 * 1000 }; /* matching blocks the event loop */

/* NULL: *error says why. "$" must not match before a final line feed, which a name may contain. */
static pcre2_code *compile(const struct name_mapping *m, int *error)
{
    PCRE2_SIZE at;

    return pcre2_compile((PCRE2_SPTR)m->name + 1, PCRE2_ZERO_TERMINATED,
                         PCRE2_UTF | PCRE2_DOLLAR_ENDONLY, error, &at, NULL);
}

static status check_pattern(const struct name_mapping *m)
{
    int         error;
    uint32_t    groups = 0;
    pcre2_code *code = compile(m, &error);

    if (code == NULL) {
        PCRE2_UCHAR why[128];

        pcre2_get_error_message(error, why, sizeof why);
        return words_error(m->line, "invalid regular expression \"%s\": %s", m->name + 1, why);
    }
    pcre2_pattern_info(code, PCRE2_INFO_CAPTURECOUNT, &groups);
    pcre2_code_free(code);
    if (groups == 0 && strstr(m->role, "\\1") != NULL)
        return words_error(m->line, "the role uses \\1, but \"%s\" has no group", m->name + 1);
    return STATUS_OK;
}

status name_map_parse(struct arena *a, const char *text, struct name_map *out)
{
    struct word_line *lines;

    TRY_RETURN(words_split(a, text, &lines, &out->count));
    out->mappings = ARENA_ARRAY(a, struct name_mapping, out->count);
    for (size_t i = 0; i < out->count; i++) {
        const struct word_list *f = lines[i].fields;
        struct name_mapping    *m = &out->mappings[i];

        if (lines[i].count != 3 || f[0].count + f[1].count + f[2].count != 3)
            return words_error(lines[i].number,
                               "expected three words: map, name in the certificate, role");
        *m = (struct name_mapping){.line = lines[i].number,
                                   .map = f[0].words->text,
                                   .name = f[1].words->text,
                                   .role = f[2].words->text};
        if (m->name[0] == '/')
            TRY_RETURN(check_pattern(m));
    }
    return STATUS_OK;
}

/* group->data stays NULL if the first group did not participate. An error counts as no match. */
static bool match(const struct name_mapping *m, const char *name, slice *group)
{
    int               error, found = -1;
    pcre2_code       *code = compile(m, &error);
    pcre2_match_data *data = code != NULL ? pcre2_match_data_create_from_pattern(code, NULL) : NULL;
    pcre2_match_context *limits = pcre2_match_context_create(NULL);

    if (data != NULL && limits != NULL) {
        const PCRE2_SIZE *at = pcre2_get_ovector_pointer(data);

        pcre2_set_match_limit(limits, MATCH_STEPS_MAX);
        found = pcre2_match(code, (PCRE2_SPTR)name, strlen(name), 0, 0, data, limits);
        if (found > 1 && at[2] != PCRE2_UNSET)
            *group = slice_make(name + at[2], at[3] - at[2]);
    }
    pcre2_match_context_free(limits);
    pcre2_match_data_free(data);
    pcre2_code_free(code);
    return found > 0;
}

const char *name_mapping_apply(struct arena *a, const struct name_mapping *m, const char *name)
{
    const char *hole = strstr(m->role, "\\1");
    slice       group = SLICE_EMPTY;

    if (m->name[0] != '/')
        return strcmp(m->name, name) == 0 ? m->role : NULL;
    if (!match(m, name, &group))
        return NULL;
    if (hole == NULL)
        return m->role;
    if (group.data == NULL)
        return NULL;
    return arena_printf(a, "%.*s%.*s%s", (int)(hole - m->role), m->role, SLICE_FMT(group),
                        hole + 2);
}

bool name_map_allows(const struct name_map *m, const struct name_mapping *wanted)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);

    for (size_t i = 0; i < m->count; i++) {
        const struct name_mapping *x = &m->mappings[i];
        const char                *role =
            strcmp(x->map, wanted->map) == 0 ? name_mapping_apply(a, x, wanted->name) : NULL;

        if (role != NULL && strcmp(role, wanted->role) == 0)
            return true;
    }
    return false;
}
