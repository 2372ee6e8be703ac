/* Compares dumps of both sides, so that a property that the migration does not know cannot pass.
 *
 * The statements of a dump are grouped under *names*, such as "CREATE POLICY p ON public.t". Two
 * servers may spell one object differently. A difference is therefore *recorded* with the texts of
 * both sides, and counts again as soon as one of them changes. */
#include "base/hmap.h"
#include "base/sort.h"
#include "client/lexer.h"
#include "client/table.h"
#include "dump/schema/diff.h"
#include "dump/schema/script.h"
#include "migrate/migrate_internal.h"

#define OWN_NAME  " linera_migrate"
#define ALL_ROLES "ALTER ROLE ALL "
#define NO_TEXT   "\n" /* of an object that has only a name */

/* ---- names ---- */

/* The statement that a generator of a dump returns, without the name of the database. */
static const char *generated_by(struct arena *a, const char *sql)
{
    SCOPED(buf) struct buf out = {0};

    for (struct token t; lexer_token(&sql, &t) && !slice_eq_cstr(t.text, "WHERE");) {
        if (t.kind != TOKEN_STRING)
            continue;
        const char *text = t.text.data;
        bool        has_escapes = text[0] != '\'';
        size_t      at = 1 + (size_t)has_escapes;

        for (at += out.size > 0 && text[at] == ' '; at < t.text.size - 1; at++) {
            at += text[at] == '\'' || (has_escapes && text[at] == '\\');
            buf_append(&out, text + at, 1);
        }
    }
    return arena_printf(a, "%s;\n", buf_cstr(&out));
}

static bool is_one_of(struct token t, const char *const *words)
{
    while (*words != NULL && !slice_eq_cstr(t.text, *words))
        words++;
    return *words != NULL;
}

/* The text before the first literal, or before one of these tokens. */
static const char *cut_at(struct arena *a, const char *sql, const char *const *stops)
{
    const char  *at = sql, *end = sql;
    struct token t;

    while (lexer_token(&at, &t) && t.kind != TOKEN_STRING && !is_one_of(t, stops))
        end = at;
    return arena_cstr(a, ascii_trim(slice_make(sql, (size_t)(end - sql))));
}

/* The text from the first such word on, or NULL. */
static const char *find_word(const char *sql, const char *const *words)
{
    for (struct token t; lexer_token(&sql, &t);)
        if (is_one_of(t, words))
            return t.text.data;
    return NULL;
}

/* The privileges are no part of the name, because the servers may have different ones. */
static const char *name_of_grant(struct arena *a, const char *sql)
{
    const char *head = cut_at(a, sql, STEP("WITH", ";"));
    const char *on = find_word(head, STEP("ON")), *verb = find_word(head, STEP("GRANT", "REVOKE"));

    if (on == NULL || verb == NULL)
        return head;
    return arena_printf(a, "%.*s %s", (int)(verb + strcspn(verb, " ") - head), head, on);
}

/* A setting of a role may have been confined to the database. */
static const char *name_of_setting(struct arena *a, const char *sql)
{
    const char *role = cut_at(a, sql, STEP("IN", "SET")), *set = find_word(sql, STEP("SET"));

    return arena_printf(a, "%s %s", role, cut_at(a, set != NULL ? set : "", STEP("TO")));
}

static const char *name_of(struct arena *a, const char *sql)
{
    if (begins_with(sql, "SET ROLE "))
        sql = find_word(sql, STEP(";")) + strlen("; ");
    if (begins_with(sql, "GRANT ") || begins_with(sql, "REVOKE ") ||
        begins_with(sql, "ALTER DEFAULT "))
        return name_of_grant(a, sql);
    if (begins_with(sql, "ALTER ROLE "))
        return name_of_setting(a, sql);
    if (begins_with(sql, "CREATE ROLE "))
        return arena_printf(a, "CREATE ROLE %s",
                            cut_at(a, sql + strlen("CREATE ROLE "), STEP(" ", ";")));
    if (begins_with(sql, "DO "))
        return "ALTER DATABASE DIALECT";
    return cut_at(a, sql,
                  STEP("(", "\n", ";", "AS", "FOR", "IS", "TO", "USING", "WITH", "DEFAULT"));
}

/* Whether it names an object of the migration itself. */
static bool is_own(const char *name)
{
    for (const char *at = name; (at = strstr(at, OWN_NAME)) != NULL; at++)
        if (strchr(" .", at[strlen(OWN_NAME)]) != NULL)
            return true;
    return false;
}

/* ---- reading one side ---- */

static void add(struct arena *a, struct named_texts *list, const char *name, const char *text)
{
    if (is_own(name))
        return;
    ARENA_GROW(a, list->items, list->count, list->capacity);
    list->items[list->count++] = (struct named_text){name, text};
}

static void add_statement(struct arena *a, struct named_texts *list, const char *sql)
{
    if (begins_with(sql, "SELECT "))
        sql = generated_by(a, sql);
    if (!begins_with(sql, "REFRESH "))
        add(a, list, name_of(a, sql), sql);
}

/* The target confines it to its database, whose own setting has precedence. */
static void add_setting_of_all(struct arena *a, struct named_texts *list, const char *sql)
{
    sql = arena_printf(a, "ALTER DATABASE %s", sql + strlen(ALL_ROLES));
    const char *name = name_of(a, sql);

    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->items[i].name, name) == 0)
            return;
    add(a, list, name, sql);
}

/* The objects that a dump omits or refuses differ at least by their existence. */
static void add_remarks(struct arena *a, struct named_texts *list, struct buf *lines)
{
    for (char *rest = arena_strdup(a, buf_cstr(lines)); *rest != '\0';) {
        const char *line = strsep(&rest, "\n");

        if (!begins_with(line, "left out for PostgreSQL"))
            add(a, list, line, NO_TEXT);
    }
}

static status add_dump(struct arena *a, struct named_texts *list, struct schema *schema)
{
    SCOPED(buf) struct buf text = {0};
    struct definitions     statements;

    buf_printf(&text, SCRIPT_HEADER "\n%s%s" SCRIPT_TRAILER "\n", buf_cstr(&schema->before),
               buf_cstr(&schema->after));
    FILE *file = fmemopen(text.data, text.size, "r");

    if (file == NULL)
        return STATUS_OOM;
    status st = definitions_read_in_order(a, file, &statements);

    fclose(file);
    TRY_RETURN(st);
    for (size_t i = 0; i < statements.count; i++)
        if (!begins_with(statements.items[i], ALL_ROLES))
            add_statement(a, list, statements.items[i]);
    for (size_t i = 0; i < statements.count; i++)
        if (begins_with(statements.items[i], ALL_ROLES))
            add_setting_of_all(a, list, statements.items[i]);
    add_remarks(a, list, &schema->notes);
    add_remarks(a, list, &schema->refusals);
    return STATUS_OK;
}

static status run_for_schema(void *side, const char *sql, PGresult **out)
{
    struct migration_side *s = side;
    status                 st = side_query(s, sql);

    *out = s->result;
    s->result = NULL;
    return st;
}

/* PostgreSQL's functions that print definitions ignore the snapshot. */
status explain_concurrent_change(status st)
{
    return !st_ok(st) && has_state(st, "XX000 42P01")
               ? status_hint(st, "the schema may have changed while it was read: " REPEAT)
               : st;
}

status definitions_add(struct migration_side *s, const char *tables, struct named_texts *out)
{
    struct migration     *m = s->migration;
    bool                  needs_snapshot = PQtransactionStatus(s->conn) == PQTRANS_IDLE;
    struct schema         schema;
    struct schema_request request = {m->follows_schema ? "{}" : tables,
                                     .with_roles = tables == NULL,
                                     .for_postgresql = s->is_linera && !m->source.is_linera,
                                     .without_passwords = true,
                                     .without_grantors =
                                         true, /* each side has its own administrators */
                                     .lists_refusals = true,
                                     .run = run_for_schema,
                                     .context = s};

    if (needs_snapshot)
        TRY_RETURN(RUN(s, "snapshot"));
    TRY_RETURN(choice_read_omissions(s, &request.omissions));
    status st = schema_read(s->conn, m->arena, &request, &schema);

    if (st_ok(st))
        st = add_dump(m->arena, out, &schema);
    schema_deinit(&schema);
    if (needs_snapshot && side_is_open(s))
        st_clear(side_query(s, "ROLLBACK"));
    return status_wrap(explain_concurrent_change(st), "could not compare the definitions");
}

static status add_ignored_settings(struct migration_side *s, struct named_texts *out)
{
    struct arena *a = s->migration->arena;

    TRY_RETURN(RUN(s, "setting_findings"));
    for (int i = 0; i < PQntuples(s->result); i++)
        add(a, out, arena_strdup(a, PQgetvalue(s->result, i, 1)),
            arena_printf(a, "%s\n", PQgetvalue(s->result, i, 2)));
    return STATUS_OK;
}

status definitions_of_source(struct migration *m, struct named_texts *out)
{
    struct migration_side *target = &m->target;
    const char            *settings;

    *out = (struct named_texts){0};
    if (m->follows_schema)
        return definitions_add(&m->source, NULL, out);
    TRY_RETURN(schema_read_server_settings(&m->source, false, &settings));
    TRY_RETURN(RUN(target, "carry_settings", settings));
    for (int i = 0; i < PQntuples(target->result); i++)
        add_statement(
            m->arena, out,
            arena_printf(m->arena, "ALTER DATABASE %s;\n", PQgetvalue(target->result, i, 1)));
    if (!m->source.is_linera)
        TRY_RETURN(add_ignored_settings(&m->source, out));
    return definitions_add(&m->source, NULL, out);
}

/* Any role can read what is recorded, so nothing of a password becomes part of a text. */
static status add_passwords(struct migration *m, struct difference **list)
{
    struct migration_side *target = &m->target;
    const char            *passwords;

    TRY_RETURN(side_read_passwords(&m->source, &passwords));
    TRY_RETURN(RUN(target, "other_passwords", passwords));
    while (*list != NULL)
        list = &(*list)->next;
    for (int i = 0; i < PQntuples(target->result); i++, list = &(*list)->next) {
        *list = ARENA_NEW(m->arena, struct difference);
        **list = (struct difference){arena_strdup(m->arena, PQgetvalue(target->result, i, 0)),
                                     NO_TEXT, .target = NO_TEXT};
    }
    return STATUS_OK;
}

/* ---- differences ---- */

static int compare_texts(const void *a, const void *b, UNUSED void *ctx)
{
    const struct named_text *x = a, *y = b;
    int                      order = strcmp(x->name, y->name);

    return order != 0 ? order : strcmp(x->text, y->text);
}

/* Take the texts that have this name. */
static const char *take_group(struct arena *a, const struct named_texts *list, size_t *at,
                              const char *name)
{
    SCOPED(buf) struct buf text = {0};

    for (; *at < list->count && strcmp(list->items[*at].name, name) == 0; ++*at)
        buf_append_cstr(&text, list->items[*at].text);
    return arena_cstr(a, buf_slice(&text));
}

struct difference *differences_between(struct arena *a, struct named_texts *source,
                                       struct named_texts *target)
{
    struct difference *first = NULL, **end = &first;

    sort_stable(NULL, source->items, source->count, sizeof *source->items, compare_texts, NULL);
    sort_stable(NULL, target->items, target->count, sizeof *target->items, compare_texts, NULL);
    for (size_t i = 0, k = 0; i < source->count || k < target->count;) {
        bool at_source =
            k == target->count ||
            (i < source->count && strcmp(source->items[i].name, target->items[k].name) < 0);
        struct difference d = {.name = at_source ? source->items[i].name : target->items[k].name};

        d.source = take_group(a, source, &i, d.name);
        d.target = take_group(a, target, &k, d.name);
        if (strcmp(d.source, d.target) == 0)
            continue;
        *end = ARENA_NEW(a, struct difference);
        **end = d;
        end = &(*end)->next;
    }
    return first;
}

struct difference *difference_push(struct arena *a, struct difference *list, const char *name)
{
    struct difference *d = ARENA_NEW(a, struct difference);

    *d = (struct difference){arena_strdup(a, name), "", "", list};
    return d;
}

void differences_remove(struct difference **list, const char *name)
{
    while (*list != NULL && strcmp((*list)->name, name) != 0)
        list = &(*list)->next;
    if (*list != NULL)
        *list = (*list)->next;
}

void differences_keep_shared(struct difference **list)
{
    while (*list != NULL)
        if ((*list)->source[0] == '\0' || (*list)->target[0] == '\0')
            *list = (*list)->next;
        else
            list = &(*list)->next;
}

static const char *fingerprint(struct arena *a, const struct difference *d)
{
    const char *const parts[] = {d->name, d->source, d->target};
    uint64_t          hash = 0;

    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        hash = hash_bytes(parts[i], strlen(parts[i]), hash);
    return arena_printf(a, "%016llx", (unsigned long long)hash);
}

const char *difference_text(struct arena *a, const struct difference *d)
{
    return arena_printf(a, "%s: %s",
                        d->target[0] == '\0'   ? "only at the source"
                        : d->source[0] == '\0' ? "only at the target"
                                               : "differs",
                        d->name);
}

status differences_record(struct migration *m, const struct difference *list)
{
    SCOPED(buf) struct buf text = {0};

    for (const struct difference *d = list; d != NULL; d = d->next)
        buf_printf(&text, " %s", fingerprint(m->arena, d));
    if (list == NULL)
        return STATUS_OK;
    TRY_RETURN(GENERATE(&m->target, "add_to_state", "recorded"));
    return RUN(&m->target, "record", buf_cstr(&text));
}

status differences_remove_recorded(struct migration *m, struct difference **list)
{
    struct hmap recorded;

    TRY_RETURN(RUN(&m->target, "from_state", "recorded"));
    hmap_init(&recorded, NULL);
    for (char *rest = arena_strdup(m->arena, side_cell(&m->target, 0)); rest != NULL;)
        hmap_put(&recorded, slice_cstr(strsep(&rest, " ")), m);
    while (*list != NULL)
        if (hmap_get(&recorded, slice_cstr(fingerprint(m->arena, *list))) != NULL)
            *list = (*list)->next;
        else
            list = &(*list)->next;
    hmap_deinit(&recorded);
    return STATUS_OK;
}

bool migration_accepts(const struct migration *m, const char *name)
{
    const cJSON *each;

    cJSON_ArrayForEach(each, m->accepted) if (strcmp(each->valuestring, name) == 0) return true;
    return false;
}

static bool is_only_at_replica(const struct migration *m, const struct difference *d)
{
    return (m->primary == &m->source ? d->source : d->target)[0] == '\0';
}

/* A standby's cluster may have roles of its own, unless they are members of the primary's. */
static bool concerns_own_roles(struct arena *a, const struct hmap *roles, const char *name)
{
    const char *role = rewrite(a, name, "GRANT % TO %", "$1"),
               *other = rewrite(a, name, "* TO %", "$2");

    if (role == NULL)
        other = role = rewrite(a, name, "* ROLE %*", "$2");
    return role != NULL && hmap_get(roles, slice_cstr(role)) != NULL &&
           hmap_get(roles, slice_cstr(other)) != NULL;
}

static status record_accepted(struct migration *m, const struct hmap *own_roles,
                              struct difference **list)
{
    struct difference *accepted = NULL;

    for (struct difference *d; (d = *list) != NULL;) {
        if (!migration_accepts(m, d->name) && !concerns_own_roles(m->arena, own_roles, d->name)) {
            list = &d->next;
            continue;
        }
        *list = d->next;
        d->next = accepted;
        accepted = d;
    }
    return m->is_dry_run ? STATUS_OK : differences_record(m, accepted);
}

status definitions_of(struct migration_side *s, struct named_texts *out)
{
    *out = (struct named_texts){0};
    return s == &s->migration->source ? definitions_of_source(s->migration, out)
                                      : definitions_add(s, NULL, out);
}

static status read_side(struct migration_side *s, struct named_texts *out)
{
    struct migration *m = s->migration;

    if (s == m->replica && s->definitions != NULL) {
        *out = *s->definitions;
        return STATUS_OK;
    }
    TRY_RETURN(definitions_of(s, out));
    s->definitions = ARENA_NEW(m->arena, struct named_texts);
    *s->definitions = *out;
    return STATUS_OK;
}

static void remove_cron_extension(struct difference **list)
{
    while (*list != NULL)
        if ((*list)->source[0] == '\0' && strstr((*list)->name, "EXTENSION ") != NULL &&
            find_word((*list)->name, STEP("pg_cron")) != NULL)
            *list = (*list)->next;
        else
            list = &(*list)->next;
}

static status compare_once(struct migration *m, struct difference **out)
{
    struct named_texts source, target;
    struct hmap        own_roles;

    TRY_RETURN(read_side(&m->source, &source));
    TRY_RETURN(read_side(&m->target, &target));
    *out = differences_between(m->arena, &source, &target);
    if (!m->source.is_linera) /* there it may be in another database (schedules.c) */
        remove_cron_extension(out);
    hmap_init(&own_roles, arena_heap(m->arena));
    for (const struct difference *d = *out; d != NULL && m->follows_schema; d = d->next)
        if (matches(d->name, "CREATE ROLE %") && is_only_at_replica(m, d))
            hmap_put(&own_roles, slice_cstr(d->name + strlen("CREATE ROLE ")), m);
    status st = add_passwords(m, out);

    if (st_ok(st))
        st = differences_remove_recorded(m, out);
    if (st_ok(st))
        st = record_accepted(m, &own_roles, out);
    hmap_deinit(&own_roles);
    return st;
}

status definitions_compare(struct migration *m, struct difference **out)
{
    TRY_RETURN(compare_once(m, out));
    if (*out == NULL || !m->follows_schema)
        return STATUS_OK;
    const struct difference *first = *out, *d;

    TRY_RETURN(migration_drain(m)); /* a change may have been in transit */
    m->replica->definitions = NULL;
    TRY_RETURN(compare_once(m, out));
    while (*out != NULL) {
        for (d = first; d != NULL && strcmp(d->name, (*out)->name) != 0;)
            d = d->next;
        if (d == NULL)
            *out = (*out)->next;
        else
            out = &(*out)->next;
    }
    return STATUS_OK;
}

/* What the replica needs. */
static void print_difference(const struct migration *m, const struct difference *d)
{
    SCOPED(buf) struct buf text = {0};
    const char            *from = m->replica == &m->target ? d->target : d->source;
    const char            *to = m->replica == &m->target ? d->source : d->target;

    buf_printf(&text, "%s\n", difference_text(m->arena, d));
    if (strcmp(from, NO_TEXT) != 0 && strcmp(to, NO_TEXT) != 0)
        definitions_diff(&(struct definitions){&from, .count = from[0] != '\0'},
                         &(struct definitions){&to, .count = to[0] != '\0'}, &text);
    text_put(stderr, text.data, text.size, true);
}

void differences_print(const struct migration *m, const struct difference *list)
{
    for (; list != NULL; list = list->next)
        print_difference(m, list);
}

status definitions_need_equal(struct migration *m)
{
    struct difference *list;

    TRY_RETURN(definitions_compare(m, &list));
    if (list == NULL)
        return STATUS_OK;
    differences_print(m, list);
    return status_hint(
        status_new(ST_WRONG_STATE, "the definitions of the two databases differ (%s%s)",
                   difference_text(m->arena, list), list->next != NULL ? ", and more" : ""),
        "%s, or give each name to --accept", m->follows_schema ? REPEAT_AT_STANDBY : OFFER_SYNC);
}

/* ---- a new target ---- */

/* The cluster has roles of its own, and may have had some of the source's. Other findings cover
 * those. PostgreSQL does not mark the privileges of information_schema as initial ones. */
static bool is_expected(const struct difference *d)
{
    const char *name = d->name;

    if (begins_with(name, "GRANT "))
        return find_word(name, STEP("ON")) != NULL ? strstr(name, " information_schema") != NULL
                                                   : d->source[0] == '\0';
    return begins_with(name, "CREATE ROLE ") || begins_with(name, "COMMENT ON ROLE ") ||
           begins_with(name, "ALTER ROLE ") || begins_with(name, "setting ");
}

static void add_finding(struct migration *m, const struct difference *d)
{
    if (d->target[0] == '\0' &&
        (begins_with(d->name, "CREATE ") || begins_with(d->name, "ALTER TABLE ")))
        finding_add(m, "change", d->name, "the target does not keep it; drop it at the source");
    else
        finding_add(m, "warning", "schema", difference_text(m->arena, d));
}

status definitions_check_copy(struct migration *m, struct named_texts *before,
                              struct difference **out)
{
    struct named_texts source, target = {0};

    TRY_RETURN(definitions_of_source(m, &source));
    const struct difference *change = differences_between(m->arena, before, &source);

    if (change != NULL) {
        finding_add(m, "error", change->name,
                    "it has changed while the schema was copied; " REPEAT);
        return STATUS_OK;
    }
    TRY_RETURN(definitions_add(&m->target, NULL, &target));
    *out = differences_between(m->arena, &source, &target);
    if (m->source.is_superuser) /* or else the operator has yet to set them */
        TRY_RETURN(add_passwords(m, out));
    for (const struct difference *d = *out; d != NULL; d = d->next)
        if (!m->follows_schema && !is_expected(d))
            add_finding(m, d);
    return STATUS_OK;
}
