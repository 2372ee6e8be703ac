#include "sql/catalog/named/routine_facts.h"

#include <string.h>

#include "base/ascii.h"
#include "base/hmap.h"
#include "base/sort.h"
#include "sql/catalog/named/routine.h"
#include "sql/parse/scan.h"

/* A long identifier is truncated at the end of a character, but keeps at least this many bytes. */
enum { WORD_SIZE_MAX = TOKEN_NAME_SIZE_MAX - 3 };

/* ---- words ---- */

enum word_kind { NO_WORD, WORD_OF_NAME, WORD_OF_OPERATOR };

/* The parser splits + and - off the end of an operator, so they belong to no word. */
static enum word_kind kind_of(char c)
{
    if (ascii_is_word(c) || (uint8_t)c > 0x7f)
        return WORD_OF_NAME;
    return c != '\0' && strchr("*/<>=~!@#%^&|`?", c) != NULL ? WORD_OF_OPERATOR : NO_WORD;
}

/* Remove the next word from *text. It is empty if there is none. */
static slice take_word(slice *text)
{
    size_t start = 0, end;
    slice  whole = *text;

    while (start < whole.size && kind_of(whole.data[start]) == NO_WORD)
        start++;
    for (end = start; end < whole.size && kind_of(whole.data[end]) == kind_of(whole.data[start]);)
        end++;
    *text = slice_from(whole, end);
    return slice_make(whole.data + start, end - start);
}

static uint64_t hash_word(slice word, bool is_called)
{
    char   folded[WORD_SIZE_MAX];
    size_t size = MIN(word.size, sizeof folded);

    for (size_t i = 0; i < size; i++)
        folded[i] = ascii_to_lower(word.data[i]);
    return hash_bytes(folded, size, is_called);
}

/* A name without any word may be anywhere. */
static bool has_word(const struct routine_facts *f, slice word, bool is_called)
{
    uint64_t hash = hash_word(word, is_called);
    size_t   at =
        sort_lower_bound(f->words, f->word_count, sizeof hash, &hash, sort_compare_u64, NULL);

    return word.size == 0 || (at < f->word_count && f->words[at] == hash);
}

bool routine_mentions(const struct routine_desc *d, const char *name)
{
    slice text = slice_cstr(name);

    return has_word(&d->facts, take_word(&text), false);
}

bool routine_mentions_call(const struct routine_desc *d, const char *name)
{
    slice text = slice_cstr(name), last = take_word(&text);

    for (slice word; (word = take_word(&text)).size > 0;)
        last = word;
    return routine_mentions(d, name) && has_word(&d->facts, last, true);
}

/* ---- reading a body ---- */

struct reading {
    struct routine_facts facts;
    struct arena        *a;
    size_t               capacity;
};

static void add_word(struct reading *r, slice word, bool is_called)
{
    ARENA_GROW(r->a, r->facts.words, r->facts.word_count, r->capacity);
    r->facts.words[r->facts.word_count++] = hash_word(word, is_called);
}

static void add_words(struct reading *r, const struct token *t)
{
    for (slice text = slice_make(t->start, t->size), word; (word = take_word(&text)).size > 0;) {
        const char *after = word.data + word.size;

        add_word(r, word, false);
        if (after[strspn(after, "\" \t\r\n")] == '(')
            add_word(r, word, true);
    }
}

static void read_text(struct reading *r, const char *text, bool has_standard_strings)
{
    struct sql_scanner s;
    struct token       before = {.kind = TOKEN_END}, t;
    int                depth = 0;

    sql_scanner_init(&s, slice_cstr(text), has_standard_strings);
    for (sql_scanner_next(&s, &t); t.kind != TOKEN_END; before = t, sql_scanner_next(&s, &t)) {
        depth += token_is_symbol(&t, '(') - token_is_symbol(&t, ')');
        add_words(r, &t);
        if (t.kind != TOKEN_WORD)
            continue;
        r->facts.sends_notices |=
            token_is_word(&before, "raise") && token_is_one_of(&t, "notice warning info ");
        r->facts.runs_dynamic_sql |= token_is_word(&t, "execute");
        /* FROM also occurs in IS DISTINCT FROM, and in the arguments of extract() and others. */
        r->facts.has_query |=
            token_is_one_of(&t, depth > 0 ? "select table " : "returning table ") ||
            (depth == 0 && token_is_word(&t, "from") && !token_is_word(&before, "distinct"));
    }
}

struct routine_facts routine_derive_facts(struct arena *a, const struct routine_desc *d)
{
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(a), NULL);
    struct reading              r = {.a = scratch};
    uint64_t                   *all;
    size_t                      count = 0;

    read_text(&r, d->body, true);
    if (strstr(d->body, "\\'") != NULL) /* the caller's settings decide where that string ends */
        read_text(&r, d->body, false);
    for (size_t i = 0; i < d->statement_count; i++)
        if (d->statements[i].text != NULL)
            read_text(&r, d->statements[i].text, true);
    all = r.facts.words;
    sort_stable(arena_heap(a), all, r.facts.word_count, sizeof *all, sort_compare_u64, NULL);
    for (size_t i = 0; i < r.facts.word_count; i++)
        if (count == 0 || all[i] != all[count - 1])
            all[count++] = all[i];
    r.facts.word_count = count;
    r.facts.words =
        count > 0 ? memcpy(ARENA_ARRAY(a, uint64_t, count), all, count * sizeof *all) : NULL;
    return r.facts;
}
