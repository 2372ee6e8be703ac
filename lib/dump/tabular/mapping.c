#include "dump/tabular/mapping.h"

#include <stdio.h>

#include "base/hmap.h"
#include "dump/tabular/field.h"
#include "dump/tabular/text.h"

struct source {
    struct field   field;
    slice          written; /* the name in the file */
    const char    *name;    /* a valid column name: nonempty, short enough, unique */
    bool           is_renamed, is_ignored, is_ambiguous;
    uint64_t       row;  /* the last row that contained it */
    struct source *same; /* JSON: the next spelling of the same column */
};

struct mapping {
    const struct import_options *options;
    struct heading               heading; /* without its names */
    struct arena                *arena, *scratch;
    const char                 **target_keys;

    struct source *sources[RECORD_CELLS_MAX];
    size_t         source_count;
    struct hmap    by_written, by_name;
    struct source *last_at[RECORD_CELLS_MAX]; /* JSON: members usually keep their order */
    uint64_t       row;
    bool           has_news;

    struct target  columns[RECORD_CELLS_MAX];
    struct source *firsts[RECORD_CELLS_MAX]; /* of each column */
    size_t         column_count;
    struct field  *used[RECORD_CELLS_MAX];
    size_t         used_count;
};

/* ---- names ---- */

static bool is_taken(const struct mapping *m, slice name)
{
    static const char *const system[] = {"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"};

    for (size_t i = 0; i < ARRAY_LEN(system); i++)
        if (slice_eq_cstr(name, system[i]))
            return true;
    return hmap_get(&m->by_name, name) != NULL;
}

/* A generated name must not collide with a later cell of the header. */
static void choose_name(struct mapping *m, struct source *s, size_t position)
{
    slice base = s->written.size > 0
                     ? s->written
                     : slice_cstr(arena_printf(m->arena, "column%zu", position + 1));
    slice name = text_cut(base, NAME_SIZE_MAX);

    s->is_renamed = s->written.size == 0;
    for (unsigned n = 2;
         is_taken(m, name) || (s->is_renamed && hmap_get(&m->by_written, name) != NULL); n++) {
        char suffix[16];
        int  size = snprintf(suffix, sizeof suffix, "_%u", n);

        arena_reset(m->scratch);
        name = text_cut(base, NAME_SIZE_MAX - (size_t)size);
        name = slice_cstr(arena_printf(m->scratch, "%.*s%s", SLICE_FMT(name), suffix));
        s->is_renamed = true;
    }
    s->name = arena_cstr(m->arena, name);
    hmap_put(&m->by_name, name, s);
}

/* Prefer an exact match, then a case-insensitive one, then any other spelling. */
static const struct target *find_target(const struct mapping *m, struct source *s)
{
    const char          *key = name_key(m->scratch, slice_cstr(s->name));
    const struct target *found = NULL;
    int                  best = 0;

    for (size_t i = 0; i < m->options->target_count; i++) {
        const struct target *t = &m->options->targets[i];
        int                  rank = strcmp(t->name, s->name) == 0 ? 3
                                    : strcasecmp(t->name, s->name) == 0
                                        ? 2
                                        : !s->is_renamed && strcmp(m->target_keys[i], key) == 0;

        if (rank == 0 || rank < best)
            continue;
        s->is_ambiguous = rank == best;
        best = rank;
        found = t;
    }
    return found;
}

static bool is_named_by(const struct mapping *m, const struct source *s, const char *word)
{
    return hmap_get(&m->by_name, slice_cstr(word)) != NULL
               ? strcmp(word, s->name) == 0
               : strcmp(name_key(m->scratch, slice_cstr(word)),
                        name_key(m->scratch, slice_cstr(s->name))) == 0;
}

static void place_source(struct mapping *m, struct source *s)
{
    arena_reset(m->scratch);
    s->field = (struct field){.options = m->options,
                              .arena = m->arena,
                              .name = text_shown(m->arena, slice_cstr(s->name))};
    for (size_t i = 0; i < m->options->ignored.count; i++)
        s->is_ignored |= is_named_by(m, s, m->options->ignored.items[i]);
    if (m->heading.has_names || !m->options->table_exists)
        s->field.given = find_target(m, s);
    m->has_news = true;
}

static struct source *add_source(struct mapping *m, slice written)
{
    struct source *s = m->sources[m->source_count++] = ARENA_NEW(m->arena, struct source);

    s->written = arena_copy(m->arena, written);
    hmap_put(&m->by_written, written, s);
    return s;
}

/* As in COPY, match the columns in order. Generated columns are skipped unless the file has all
 * columns. */
static void match_by_position(struct mapping *m)
{
    const struct target *t = m->options->targets;
    size_t               count = 0, plain = 0;

    for (size_t i = 0; i < m->source_count; i++)
        count += !m->sources[i]->is_ignored;
    for (size_t i = 0; i < m->options->target_count; i++)
        plain += !t[i].is_generated;
    if (count != plain && count != m->options->target_count)
        return;
    for (size_t i = 0; i < m->source_count; i++) {
        if (m->sources[i]->is_ignored)
            continue;
        while (count == plain && t->is_generated)
            t++;
        m->sources[i]->field.name = text_shown(m->arena, slice_cstr(t->name));
        m->sources[i]->field.given = t++;
    }
}

struct mapping *mapping_new(const struct import_options *o, const struct heading *h)
{
    struct mapping *m = heap_must_alloc(NULL, 1, sizeof *m);

    m->options = o;
    m->heading = *h;
    m->heading.names = NULL;
    m->arena = arena_new(NULL, NULL);
    m->scratch = arena_new(NULL, NULL);
    m->has_news = true;
    hmap_init(&m->by_written, NULL);
    hmap_init(&m->by_name, NULL);
    m->target_keys = ARENA_ARRAY(m->arena, const char *, o->target_count);
    for (size_t i = 0; i < o->target_count; i++)
        m->target_keys[i] = name_key(m->arena, slice_cstr(o->targets[i].name));
    for (size_t i = 0; i < h->width; i++)
        add_source(m, h->names[i].size > 0 ? h->names[i] : SLICE_LIT(""));
    for (size_t i = 0; i < h->width; i++)
        choose_name(m, m->sources[i], i);
    for (size_t i = 0; i < h->width; i++)
        place_source(m, m->sources[i]);
    if (o->table_exists && !h->has_names)
        match_by_position(m);
    return m;
}

void mapping_free(struct mapping *m)
{
    if (m == NULL)
        return;
    hmap_deinit(&m->by_written);
    hmap_deinit(&m->by_name);
    arena_free(m->arena);
    arena_free(m->scratch);
    heap_free(m);
}

/* ---- observing ---- */

enum { MEMBER_NAME_SIZE_MAX = 4096 };

/* Returns NULL if the name exceeds the limits on number or size. */
static struct source *find_member(struct mapping *m, size_t position, slice name)
{
    struct source *s = m->last_at[position];

    if (s == NULL || !slice_eq(s->written, name))
        s = hmap_get(&m->by_written, name);
    if (s == NULL && m->source_count < RECORD_CELLS_MAX && name.size <= MEMBER_NAME_SIZE_MAX) {
        s = add_source(m, name);
        choose_name(m, s, m->source_count - 1);
        place_source(m, s);
    }
    return m->last_at[position] = s;
}

const char *mapping_observe(struct mapping *m, const struct record *r)
{
    m->row++;
    arena_reset(m->scratch);
    for (size_t i = 0; i < r->count; i++) {
        struct source *s = m->heading.is_json ? find_member(m, i, r->cells[i].name) : m->sources[i];

        if (s == NULL)
            return "the objects have more than 1600 distinct member names, or a name longer than "
                   "4096 bytes";
        if (s->row == m->row)
            return arena_printf(m->scratch, "member %s appears twice in the object", s->field.name);
        s->row = m->row;
        if (!s->is_ignored)
            m->has_news |= field_observe(&s->field, &r->cells[i], r->line);
    }
    return NULL;
}

/* ---- deciding ---- */

static bool is_used(const struct mapping *m, const struct source *s)
{
    const struct field *f = &s->field;

    if (s->is_ignored || (f->given != NULL && f->given->is_generated))
        return false;
    /* A trailing separator on each line creates a field without a name or values. */
    return f->given != NULL || s->written.size > 0 || !m->heading.has_names ||
           (f->facts & BIT(FACT_FILLED)) != 0;
}

static status check_source(const struct mapping *m, const struct source *s)
{
    const char *name = s->field.name;

    if (s->is_ambiguous)
        return status_hint(status_new(ST_AMBIGUOUS_COLUMN, "%s matches more than one column", name),
                           "use the exact name of one of them");
    if (s->field.given != NULL || !m->options->table_exists)
        return STATUS_OK;
    if (!m->heading.has_names)
        return status_hint(
            status_new(ST_UNDEFINED_COLUMN,
                       "the file has %zu columns and no header, but the table has %zu",
                       m->source_count, m->options->target_count),
            "add a header, or skip columns with --ignore columnN");
    status st =
        s->written.size == 0 ? status_new(ST_UNDEFINED_COLUMN, "%s has values, but no name", name)
        : s->is_renamed      ? status_new(ST_UNDEFINED_COLUMN,
                                          "column name %s appears twice in the file, or is reserved",
                                          text_shown(m->scratch, s->written))
                             : status_new(ST_UNDEFINED_COLUMN, "the table has no column %s", name);
    return status_hint(
        st, "use --ignore %s to skip it%s", text_as_argument(m->scratch, slice_cstr(s->name)),
        s == m->sources[0] && !m->heading.is_json ? ", or --no-header to read the first row as data"
                                                  : "");
}

static status add_column(struct mapping *m, struct source *s)
{
    s->same = NULL;
    m->used[m->used_count++] = &s->field;
    for (size_t i = 0; s->field.given != NULL && m->options->table_exists && i < m->column_count;
         i++) {
        struct source *first = m->firsts[i];

        if (first->field.given != s->field.given)
            continue;
        if (!m->heading.is_json)
            return status_hint(status_new(ST_DUPLICATE_COLUMN,
                                          "both %s and %s refer to the same column",
                                          first->field.name, s->field.name),
                               "use --ignore to skip one of them");
        s->same = first->same;
        first->same = s;
        return STATUS_OK;
    }
    m->firsts[m->column_count++] = s;
    return STATUS_OK;
}

status mapping_decide(struct mapping *m, bool *changed)
{
    size_t count_before = m->column_count;

    *changed = false;
    if (!m->has_news)
        return STATUS_OK;
    m->column_count = m->used_count = 0;
    for (size_t i = 0; i < m->source_count; i++) {
        if (!is_used(m, m->sources[i]))
            continue;
        TRY_RETURN(check_source(m, m->sources[i]));
        TRY_RETURN(add_column(m, m->sources[i]));
    }
    if (m->column_count == 0 && (m->row > 0 || !m->options->table_exists))
        return status_new(ST_DATA_EXCEPTION, "the file has no columns to import");
    TRY_RETURN(fields_decide(m->used, m->used_count, m->heading.usual_mark, changed));
    *changed |= m->column_count != count_before;
    for (size_t i = 0; i < m->column_count; i++) {
        m->columns[i] = *m->firsts[i]->field.type;
        if (!m->options->table_exists)
            m->columns[i].name = m->firsts[i]->name;
    }
    m->has_news = false;
    return STATUS_OK;
}

const struct target *mapping_columns(const struct mapping *m, size_t *count)
{
    *count = m->column_count;
    return m->columns;
}

static status missing(const struct mapping *m, const char *name, const char *option)
{
    return status_new(ST_UNDEFINED_COLUMN, "the file has no column %s, which %s refers to",
                      text_shown(m->scratch, slice_cstr(name)), option);
}

static bool is_given(const struct mapping *m, const struct target *t)
{
    for (size_t i = 0; i < m->source_count; i++)
        if (m->sources[i]->field.given == t && !m->sources[i]->is_ignored)
            return true;
    return false;
}

status mapping_check_options(const struct mapping *m)
{
    const struct import_options *o = m->options;

    for (size_t i = 0; !o->table_exists && i < o->target_count; i++)
        if (!is_given(m, &o->targets[i]))
            return missing(m, o->targets[i].name, "--type");
    for (size_t i = 0; m->source_count > 0 && i < o->ignored.count; i++) {
        bool is_found = false;

        for (size_t j = 0; j < m->source_count; j++)
            is_found |=
                m->sources[j]->is_ignored && is_named_by(m, m->sources[j], o->ignored.items[i]);
        if (!is_found)
            return missing(m, o->ignored.items[i], "--ignore");
    }
    return STATUS_OK;
}

/* ---- writing ---- */

void mapping_begin_load(struct mapping *m)
{
    for (size_t i = 0; i < m->source_count; i++)
        field_clear_remarks(&m->sources[i]->field);
}

static const char *write_column(struct mapping *m, struct source *first, struct buf *out)
{
    struct source *present = NULL;

    for (struct source *s = first; s != NULL; s = s->same) {
        if (s->row == m->row && present != NULL)
            return arena_printf(m->scratch, "both %s and %s refer to the same column",
                                present->field.name, s->field.name);
        if (s->row == m->row)
            present = s;
    }
    if (present != NULL)
        return field_write(&present->field, m->scratch, out);
    buf_append_cstr(out, "\\N");
    return NULL;
}

const char *mapping_write(struct mapping *m, struct buf *out)
{
    for (size_t i = 0; i < m->column_count; i++) {
        const char *fault = write_column(m, m->firsts[i], out);

        if (fault != NULL)
            return fault;
        buf_put_u8(out, i + 1 < m->column_count ? '\t' : '\n');
    }
    return NULL;
}

/* ---- notes for the user ---- */

static void report_source(const struct mapping *m, const struct source *s, struct buf *notes)
{
    const struct target *t = m->options->table_exists ? s->field.given : NULL;

    if (t != NULL && t->is_generated && !s->is_ignored)
        buf_printf(notes, "column %s is skipped because it is a generated column\n", s->field.name);
    if (!is_used(m, s))
        return;
    const char *name = t != NULL ? t->name : s->name;
    if (s->written.size > 0 && (s->written.size != strlen(name) ||
                                strncasecmp(s->written.data, name, s->written.size) != 0))
        buf_printf(notes, "%s in the file is mapped to column %s\n",
                   text_shown(m->scratch, s->written), text_shown(m->scratch, slice_cstr(name)));
    if (t != NULL && t->has_sequence)
        buf_printf(notes,
                   "column %s has a sequence that may be behind the imported values; use setval() "
                   "to advance it\n",
                   s->field.name);
    field_report(&s->field, notes);
}

void mapping_report(const struct mapping *m, struct buf *notes)
{
    const struct import_options *o = m->options;
    size_t                       count = 0;

    for (size_t i = 0; i < m->source_count; i++)
        report_source(m, m->sources[i], notes);
    for (size_t i = 0; o->table_exists && m->row > 0 && i < o->target_count; i++) {
        if (o->targets[i].is_generated || is_given(m, &o->targets[i]))
            continue;
        buf_append_cstr(notes,
                        count++ == 0 ? "columns missing from the file get their defaults: " : ", ");
        buf_append_cstr(notes, text_shown(m->scratch, slice_cstr(o->targets[i].name)));
    }
    if (count > 0)
        buf_put_u8(notes, '\n');
}
