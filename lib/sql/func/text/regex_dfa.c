/* An automaton starts as a list of instructions (Thompson's construction). A state is the list of
 * instructions that may run next, together with the side that the last character presents to
 * constraints. A state and its edges are computed when a text first needs them.
 *
 * A constraint looks at the next character, so the edge for that character also says whether a
 * match stops before it. An edge that depends on a lookaround leads to a question, which has an
 * edge for each answer.
 *
 * In the modes that find a match, the list has a section for each position at which a match may
 * have begun, in the order of the text. An instruction is only in the first section that reaches
 * it. A match in one section removes the later ones, and stops new sections from starting. */
#include "sql/func/text/regex_dfa.h"

#include <stdlib.h>

#include "base/utf8.h"

enum {
    CACHE_SIZE_MAX = 1 << 20, /* of the states of one automaton */
    WIDE_COLORS_MAX = 1024,   /* the edges of further colors are not cached */
    RECENT_COUNT = 128,
    SKIP_SIZE_MAX = 4096,
};

/* Characters have the same color if no set of the pattern separates them. */
enum {
    COLOR_DECODE, /* for the bytes of wide characters, if they have several colors; has no edges */
    COLOR_STAY,   /* otherwise for all but their first byte; its edges stay in the state */
    COLOR_EDGE,   /* of the text */
    COLOR_FIRST,
};

#define NO_CHARACTER   UINT32_MAX
#define NO_INSTRUCTION UINT32_MAX
#define SECTION_END    UINT32_MAX

struct regex_machine {
    struct arena              *a;
    const struct regex_syntax *syntax;
    uint8_t                    color_of[256]; /* by byte */
    uint32_t                   wide_color;    /* the first; the number of other colors */
    uint32_t                   edge_count;
    /* The color of a wide character follows from its place among the `borders` of all ranges, and
     * from the `classes` that contain it. */
    uint32_t                  *borders;
    size_t                     border_count;
    unsigned                   classes;
    struct recent {
        uint32_t character, color;
    } * recent;
    struct regex_dfa **lookarounds;
    uint32_t          *scratch; /* for a stack and two lists */
    size_t             scratch_count;
};

struct instruction {
    const struct regex_node *test; /* a set, a constraint or a lookaround; NULL: fork or accept */
    uint32_t                 next, other;
    uint64_t                 seen, listed; /* in the step with this number */
    uint64_t                 answer;       /* 2 * the number of the lookup + the answer */
};

enum { ACCEPT = 0 }; /* the first instruction */

/* The address of a state or a question, plus these bits. */
typedef uintptr_t edge;
enum { EDGE_UNKNOWN = 1, EDGE_MATCH = 2, EDGE_ASKS = 4, EDGE_ENDS = 8, EDGE_BITS = 15 };

struct question {
    edge     edges[2];
    uint32_t instruction;
};

struct threads {
    uint32_t *items;
    uint32_t  count;
    bool      starts; /* a new section starts at each position */
};

struct state {
    struct state   *next; /* in its bucket */
    struct threads  list;
    uint32_t        hash;
    enum regex_side side;
    /* SKIP_BYTES: all characters but the `exits` lead to the same list. */
    enum { SKIP_UNKNOWN, SKIP_NOTHING, SKIP_BYTES, SKIP_ALL } skip;
    bool    skips_matches;
    uint8_t exits[2];
    edge    edges[]; /* by color */
};

struct regex_dfa {
    struct state       *starts[REGEX_SIDES];
    enum regex_mode     mode;
    struct instruction *instructions;
    uint32_t            count, entry;
    uint64_t            steps, lookups;
    struct arena       *cache; /* the machine's arena, until the states first exceed their limit */
    size_t              cache_size;
    struct state      **buckets;
    size_t              state_count, bucket_count;
};

/* ---- colors ---- */

static int compare_numbers(const void *a, const void *b)
{
    return (*(const uint32_t *)a > *(const uint32_t *)b) -
           (*(const uint32_t *)a < *(const uint32_t *)b);
}

static void sort_numbers(uint32_t *items, size_t count)
{
    if (count > 16) {
        qsort(items, count, sizeof *items, compare_numbers);
        return;
    }
    for (size_t i = 1, k; i < count; i++) {
        uint32_t item = items[i];

        for (k = i; k > 0 && items[k - 1] > item; k--)
            items[k] = items[k - 1];
        items[k] = item;
    }
}

static void color_ascii(struct regex_machine *m)
{
    uint64_t members[REGEX_WIDE_FIRST][2];
    uint32_t count = 1;

    members[0][0] = members[0][1] = UINT64_MAX;
    for (const struct regex_set *s = m->syntax->sets; s != NULL; s = s->next) {
        /* The members of the first color are not written one by one, so let it be the largest. */
        uint64_t flip = (s->ascii[0] & 1) != 0 ? UINT64_MAX : 0;

        for (uint32_t i = count; i-- > 0;) {
            uint64_t low = members[i][0] & (s->ascii[0] ^ flip);
            uint64_t high = members[i][1] & (s->ascii[1] ^ flip);

            if ((low | high) == 0 || (low == members[i][0] && high == members[i][1]))
                continue;
            members[i][0] ^= members[count][0] = low;
            members[i][1] ^= members[count][1] = high;
            count++;
        }
    }
    memset(m->color_of, COLOR_FIRST, REGEX_WIDE_FIRST);
    for (uint32_t i = 1; i < count; i++)
        for (int word = 0; word < 2; word++)
            for (uint64_t left = members[i][word]; left != 0; left &= left - 1)
                m->color_of[word * 64 + __builtin_ctzll(left)] = (uint8_t)(COLOR_FIRST + i);
    m->wide_color = COLOR_FIRST + count;
}

static void color_wide(struct regex_machine *m)
{
    size_t count = 0, capacity = 0;

    for (const struct regex_set *s = m->syntax->sets; s != NULL; s = s->next) {
        m->classes |= s->classes | s->complements;
        for (size_t i = 0; i < 2 * s->range_count; i++) {
            ARENA_GROW(m->a, m->borders, count, capacity);
            m->borders[count] = i % 2 == 0 ? s->ranges[i / 2].first : s->ranges[i / 2].last + 1;
            count += m->borders[count] > REGEX_WIDE_FIRST && m->borders[count] <= REGEX_WIDE_LAST;
        }
    }
    sort_numbers(m->borders, count);
    for (size_t i = 0; i < count; i++)
        if (i == 0 || m->borders[i] != m->borders[m->border_count - 1])
            m->borders[m->border_count++] = m->borders[i];
    count = (m->border_count + 1) << __builtin_popcount(m->classes);
    m->edge_count = m->wide_color + (uint32_t)MIN(count, (size_t)WIDE_COLORS_MAX);
    if (count == 1) {
        memset(m->color_of + 0x80, COLOR_STAY, 0x40);
        memset(m->color_of + 0xc0, (int)m->wide_color, 0x40);
    }
}

struct regex_machine *regex_machine_new(struct arena *a, const struct regex_syntax *syntax)
{
    struct regex_machine *m = ARENA_NEW(a, struct regex_machine);

    m->a = a;
    m->syntax = syntax;
    m->lookarounds = ARENA_ARRAY(a, struct regex_dfa *, syntax->lookaround_count);
    color_ascii(m);
    color_wide(m);
    return m;
}

static uint32_t color_of_wide(struct regex_machine *m, uint32_t c)
{
    size_t         low = 0, high = m->border_count;
    struct recent *recent;

    if (m->recent == NULL)
        m->recent = ARENA_ARRAY(m->a, struct recent, RECENT_COUNT);
    recent = &m->recent[c % RECENT_COUNT];
    if (recent->character == c)
        return recent->color;
    while (low < high) {
        if (m->borders[(low + high) / 2] <= c)
            low = (low + high) / 2 + 1;
        else
            high = (low + high) / 2;
    }
    for (unsigned left = m->classes; left != 0; left &= left - 1)
        low = 2 * low + regex_class_has(m->syntax->flags, (enum regex_class)__builtin_ctz(left), c);
    *recent = (struct recent){c, m->wide_color + (uint32_t)low};
    return recent->color;
}

/* The character after or before a position; NO_CHARACTER at the edge of the text. */
static ALWAYS_INLINE uint32_t character_at(const struct regex_input *in, size_t at, bool is_before)
{
    uint32_t c;

    if (at == (is_before ? 0 : in->size))
        return NO_CHARACTER;
    if (in->text[at - is_before] < REGEX_WIDE_FIRST)
        return in->text[at - is_before];
    at = is_before ? regex_before(in, at) : at;
    c = in->text[at] & (in->text[at] < 0xe0 ? 0x1fu : in->text[at] < 0xf0 ? 0x0fu : 0x07u);
    while (regex_is_inside_character(in, ++at))
        c = c << 6 | (in->text[at] & 0x3fu);
    return c >= REGEX_WIDE_FIRST && c <= REGEX_WIDE_LAST ? c : REGEX_WIDE_LAST;
}

static enum regex_side side_of(const struct regex_syntax *syntax, uint32_t c)
{
    if (c == NO_CHARACTER)
        return REGEX_AT_EDGE;
    if (c == '\n' && syntax->flags.newline_ends)
        return REGEX_AT_NEWLINE;
    return syntax->word != NULL && regex_set_has(syntax->word, syntax->flags, c) ? REGEX_AT_WORD
                                                                                 : REGEX_AT_OTHER;
}

size_t regex_test(const struct regex_input *in, const struct regex_node *n, size_t at)
{
    const struct regex_syntax *syntax = in->machine->syntax;
    uint32_t                   c = character_at(in, at, false);

    if (n->kind == REGEX_CONSTRAINT)
        return n->pairs &
                       REGEX_PAIR(side_of(syntax, character_at(in, at, true)), side_of(syntax, c))
                   ? at
                   : REGEX_UNSET;
    if (c == NO_CHARACTER || !regex_set_has(n->set, syntax->flags, c))
        return REGEX_UNSET;
    return c < REGEX_WIDE_FIRST ? at + 1 : regex_after(in, at);
}

/* ---- instructions ---- */

struct builder {
    struct regex_input *in;
    struct regex_dfa   *d;
    unsigned            references; /* that enclose the current node */
    unsigned            depth;
};

static uint32_t emit(struct builder *b, const struct regex_node *test, uint32_t next,
                     uint32_t other)
{
    b->d->instructions[b->d->count] = (struct instruction){test, next, other, 0, 0, 0};
    return b->d->count++;
}

static uint32_t build(struct builder *b, const struct regex_node *n, uint32_t next);

static uint32_t build_repeat(struct builder *b, const struct regex_node *n, uint32_t next)
{
    uint32_t entry = next;
    unsigned copies = n->min;

    if (n->max == REGEX_UNBOUNDED) {
        uint32_t fork = emit(b, NULL, next, next), body = build(b, n->child, fork);

        b->d->instructions[fork].other = body;
        entry = copies > 0 ? body : fork;
        copies -= copies > 0;
    }
    for (unsigned i = n->min; n->max != REGEX_UNBOUNDED && i < n->max; i++)
        entry = emit(b, NULL, next, build(b, n->child, entry));
    for (; copies > 0; copies--)
        entry = build(b, n->child, entry);
    return entry;
}

static uint32_t build_inner(struct builder *b, const struct regex_node *n, uint32_t next)
{
    uint32_t entry = next;

    switch (n->kind) {
    case REGEX_REPEAT:
        return build_repeat(b, n, next);
    case REGEX_SEQUENCE:
        for (size_t i = 0; i < n->count; i++)
            entry = build(b, n->items[b->d->mode == REGEX_BACKWARD ? i : n->count - 1 - i], entry);
        return entry;
    case REGEX_ALTERNATIVES:
        entry = build(b, n->items[0], next);
        for (size_t i = 1; i < n->count; i++)
            entry = emit(b, NULL, entry, build(b, n->items[i], next));
        return entry;
    default:
        b->references += n->kind == REGEX_REFERENCE;
        entry = build(b, n->child, next);
        b->references -= n->kind == REGEX_REFERENCE;
        return entry;
    }
}

/* Returns the instruction that matches `n` and then continues at `next`. */
static uint32_t build(struct builder *b, const struct regex_node *n, uint32_t next)
{
    if (n->kind == REGEX_SET || n->kind == REGEX_CONSTRAINT || n->kind == REGEX_LOOKAROUND)
        return n->kind == REGEX_SET || b->references == 0 ? emit(b, n, next, 0) : next;
    if (++b->depth % 8 == 0 && st_ok(b->in->st))
        b->in->st = sql_check_stack(b->in->call->context);
    if (regex_work(b->in, 1 + n->count))
        next = build_inner(b, n, next);
    b->depth--;
    return next;
}

/* NULL after an error. */
static NOINLINE struct regex_dfa *dfa_new(struct regex_input *in, const struct regex_node *n,
                                          enum regex_mode mode)
{
    struct regex_machine *m = in->machine;
    struct builder        b = {.in = in, .d = ARENA_NEW(m->a, struct regex_dfa)};
    size_t                size = (size_t)n->size + 2;
    void                 *memory;

    /* A list has at most one item and one end of a section for each instruction. */
    if (size > m->scratch_count) {
        in->st = arena_try_alloc(m->a, 2 * size * 5 * sizeof *m->scratch, &memory);
        if (!st_ok(in->st))
            return NULL;
        m->scratch = memory;
        m->scratch_count = 2 * size;
    }
    in->st = arena_try_alloc(m->a, size * sizeof(struct instruction), &memory);
    if (!st_ok(in->st))
        return NULL;
    b.d->instructions = memory;
    b.d->mode = mode;
    b.d->cache = m->a;
    b.d->entry = build(&b, n, emit(&b, NULL, NO_INSTRUCTION, NO_INSTRUCTION));
    ASSERT(b.d->count < size);
    return st_ok(in->st) ? b.d : NULL;
}

/* ---- one step over a character ---- */

struct step {
    /* Given. */
    uint32_t       character;
    unsigned       pairs;         /* of sides that the position may have */
    bool           is_optimistic; /* a test with an unknown result holds */
    /* The results. The list still has its empty sections. */
    struct threads list;
    bool           matches;
    bool           has_guessed;
    bool           separates_wide; /* it has tested a set that may have only some wide characters */
    uint32_t       question;       /* the first lookaround without an answer */
    size_t         work;
};

static bool passes(const struct regex_dfa *d, uint32_t at, struct step *s)
{
    const struct instruction *i = &d->instructions[at];
    unsigned                  holding = i->test->pairs & s->pairs;

    if (i->test->kind == REGEX_CONSTRAINT && (holding == 0 || holding == s->pairs))
        return holding != 0;
    if (i->test->kind == REGEX_LOOKAROUND && i->answer / 2 == d->lookups)
        return i->answer % 2 != 0;
    if (!s->has_guessed)
        s->question = at;
    s->has_guessed = true;
    return s->is_optimistic;
}

static void consume(const struct regex_machine *m, struct regex_dfa *d, const struct instruction *i,
                    struct step *s)
{
    const struct regex_set *set = i->test->set;

    if (s->character >= REGEX_WIDE_FIRST) {
        if (s->character == NO_CHARACTER)
            return;
        s->work += set->range_count;
        s->separates_wide |= m->color_of[0x80] == COLOR_DECODE &&
                             (set->range_count > 0 || (set->classes | set->complements) != 0);
    }
    if (d->instructions[i->next].listed != d->steps &&
        regex_set_has(set, m->syntax->flags, s->character)) {
        d->instructions[i->next].listed = d->steps;
        s->list.items[s->list.count++] = i->next;
    }
}

/* Follow one instruction up to all the sets that it reaches. The stack holds the second exits of
 * forks. */
static void follow(const struct regex_machine *m, struct regex_dfa *d, uint32_t at, struct step *s)
{
    for (size_t depth = 0;; s->work++) {
        struct instruction *i = &d->instructions[at];
        bool                continues = i->seen != d->steps;

        i->seen = d->steps;
        if (at == ACCEPT) {
            s->matches = true;
            continues = false;
        } else if (continues && i->test == NULL) {
            m->scratch[depth++] = i->other;
        } else if (continues && i->test->kind == REGEX_SET) {
            consume(m, d, i, s);
            continues = false;
        } else if (continues) {
            continues = passes(d, at, s);
        }
        if (!continues && depth == 0)
            return;
        at = continues ? i->next : m->scratch[--depth];
    }
}

static void take_step(const struct regex_machine *m, struct regex_dfa *d, struct threads from,
                      struct step *s)
{
    uint32_t section = 0;

    d->steps++;
    s->list = (struct threads){.items = m->scratch + m->scratch_count * (s->is_optimistic ? 3 : 1)};
    for (uint32_t i = 0; i < from.count + from.starts; i++) {
        if (i == from.count || from.items[i] != SECTION_END)
            follow(m, d, i < from.count ? from.items[i] : d->entry, s);
        if (i < from.count && from.items[i] != SECTION_END)
            continue;
        if (s->matches && d->mode == REGEX_FIND_SHORTEST)
            s->list.count = section;
        sort_numbers(s->list.items + section, s->list.count - section);
        s->list.items[s->list.count++] = SECTION_END;
        section = s->list.count;
        if (s->matches)
            break;
    }
    s->list.starts = from.starts && !s->matches;
}

static bool lists_equal(struct threads a, struct threads b)
{
    return a.count == b.count && a.starts == b.starts &&
           memcmp(a.items, b.items, a.count * sizeof *a.items) == 0;
}

/* Returns false if the result depends on a test whose result is unknown. */
static bool decide_step(struct regex_input *in, struct regex_dfa *d, struct threads from,
                        struct step *s)
{
    uint32_t kept = 0;
    bool     is_certain = true;

    take_step(in->machine, d, from, s);
    if (s->has_guessed) {
        struct step best = {.character = s->character, .pairs = s->pairs, .is_optimistic = true};

        take_step(in->machine, d, from, &best);
        is_certain = best.matches == s->matches && lists_equal(best.list, s->list);
        s->separates_wide |= best.separates_wide;
        s->work += best.work;
    }
    for (uint32_t i = 0; i < s->list.count; i++)
        if (s->list.items[i] != SECTION_END || (kept > 0 && s->list.items[kept - 1] != SECTION_END))
            s->list.items[kept++] = s->list.items[i];
    s->list.count = kept;
    (void)regex_work(in, 4 * (s->work + from.count));
    return is_certain;
}

/* ---- states and edges ---- */

static void *cache_alloc(struct regex_dfa *d, size_t size)
{
    d->cache_size += size;
    return arena_alloc(d->cache, size);
}

static void grow_buckets(struct regex_dfa *d)
{
    size_t         count = MAX(4 * d->bucket_count, (size_t)8);
    struct state **buckets =
        memset(cache_alloc(d, count * sizeof *buckets), 0, count * sizeof *buckets);

    for (size_t i = 0; i < d->bucket_count; i++) {
        for (struct state *s = d->buckets[i], *next; s != NULL; s = next) {
            next = s->next;
            s->next = buckets[s->hash & (count - 1)];
            buckets[s->hash & (count - 1)] = s;
        }
    }
    d->buckets = buckets;
    d->bucket_count = count;
}

static struct state *state_of(const struct regex_machine *m, struct regex_dfa *d,
                              struct threads list, enum regex_side side)
{
    size_t        edges_size = m->edge_count * sizeof(edge);
    uint32_t      hash = side;
    struct state *s, **bucket;

    for (uint32_t i = 0; i < list.count; i++)
        hash = (hash + list.items[i]) * 0x9e3779b1u;
    hash ^= hash >> 15;
    if (d->state_count >= 2 * d->bucket_count)
        grow_buckets(d);
    bucket = &d->buckets[hash & (d->bucket_count - 1)];
    for (s = *bucket; s != NULL; s = s->next)
        if (s->hash == hash && s->side == side && lists_equal(s->list, list))
            return s;
    s = cache_alloc(d, sizeof *s + edges_size + list.count * sizeof *list.items);
    *s = (struct state){.next = *bucket, .list = list, .hash = hash, .side = side};
    s->list.items = memcpy(s->edges + m->edge_count, list.items, list.count * sizeof *list.items);
    memset(s->edges, EDGE_UNKNOWN, edges_size);
    s->edges[COLOR_STAY] = (edge)s;
    d->state_count++;
    return *bucket = s;
}

static NOINLINE struct state *start_state(const struct regex_machine *m, struct regex_dfa *d,
                                          enum regex_side side)
{
    bool finds = d->mode >= REGEX_FIND_LONGEST;

    return state_of(
        m, d, (struct threads){(uint32_t[]){d->entry, SECTION_END}, finds ? 0 : 2, finds}, side);
}

static void free_cache(void *arena)
{
    arena_free(arena);
}

/* Forget all states but `s`, and return its new address. */
static struct state *clear_cache(struct regex_machine *m, struct regex_dfa *d,
                                 const struct state *s)
{
    struct threads  list = s->list;
    enum regex_side side = s->side;

    list.items = memcpy(m->scratch, list.items, list.count * sizeof *list.items);
    if (d->cache == m->a) {
        d->cache = arena_new(arena_heap(m->a), arena_account(m->a));
        arena_on_end(m->a, free_cache, d->cache);
    }
    arena_reset(d->cache);
    memset(d->starts, 0, sizeof d->starts);
    d->cache_size = d->state_count = d->bucket_count = 0;
    return state_of(m, d, list, side);
}

static edge compute_edge(struct regex_input *in, struct regex_dfa *d, const struct state *from,
                         uint32_t c)
{
    enum regex_side side = side_of(in->machine->syntax, c);
    struct step     s = {.character = c,
                         .pairs = d->mode == REGEX_BACKWARD ? REGEX_PAIR(side, from->side)
                                                            : REGEX_PAIR(from->side, side)};

    if (!decide_step(in, d, from->list, &s)) {
        struct question *q = cache_alloc(d, sizeof *q);

        *q = (struct question){{EDGE_UNKNOWN, EDGE_UNKNOWN}, s.question};
        return (edge)q | EDGE_ASKS;
    }
    return (s.matches ? EDGE_MATCH : 0) |
           (c == NO_CHARACTER || (s.list.count == 0 && !s.list.starts)
                ? EDGE_ENDS
                : (edge)state_of(in->machine, d, s.list, side));
}

static bool lookaround_holds(struct regex_input *in, const struct regex_node *n, size_t at)
{
    struct regex_run run = {
        .from = at, .limit = n->is_behind ? 0 : in->size, .nearest = at, .wants_first = true};

    if (st_ok(in->st))
        in->st = sql_check_stack(in->call->context);
    return (regex_run(in, &in->machine->lookarounds[n->number], n->child,
                      n->is_behind ? REGEX_BACKWARD : REGEX_FORWARD, &run) != REGEX_UNSET) !=
           n->is_negative;
}

/* Compute what is missing, and answer the questions. Invalidates `s` and all other states. */
static NOINLINE edge resolve_edge(struct regex_input *in, struct regex_dfa *d, struct state *s,
                                  size_t at, uint32_t c, uint32_t color)
{
    edge uncached = EDGE_UNKNOWN, *e;

    if (d->cache_size > CACHE_SIZE_MAX)
        s = clear_cache(in->machine, d, s);
    e = color < in->machine->edge_count ? &s->edges[color] : &uncached;
    d->lookups++;
    while (st_ok(in->st)) {
        struct question    *q;
        struct instruction *i;
        bool                holds;

        if (*e & EDGE_UNKNOWN) {
            *e = compute_edge(in, d, s, c);
            in->st = st_ok(in->st) ? arena_check(d->cache) : in->st;
        }
        if (!(*e & EDGE_ASKS))
            return st_ok(in->st) ? *e : EDGE_ENDS;
        q = (struct question *)(*e - EDGE_ASKS);
        i = &d->instructions[q->instruction];
        holds = lookaround_holds(in, i->test, at);
        i->answer = 2 * d->lookups + holds;
        e = &q->edges[holds];
    }
    return EDGE_ENDS;
}

/* The edge for the next character. It is neither unknown nor a question. */
static ALWAYS_INLINE edge edge_at(struct regex_input *in, struct regex_dfa *d, struct state *s,
                                  size_t at, bool is_backward)
{
    struct regex_machine *m = in->machine;
    uint32_t              c = character_at(in, at, is_backward);
    uint32_t              color = c == NO_CHARACTER                   ? COLOR_EDGE
                                  : c < REGEX_WIDE_FIRST              ? m->color_of[c]
                                  : m->color_of[0x80] == COLOR_DECODE ? color_of_wide(m, c)
                                                                      : m->wide_color;

    return color < m->edge_count && (s->edges[color] & (EDGE_UNKNOWN | EDGE_ASKS)) == 0
               ? s->edges[color]
               : resolve_edge(in, d, s, at, c, color);
}

/* ---- skipping with memchr() ---- */

/* Whether a character inside the text leads to the same list, whatever surrounds it. */
static bool stays(struct regex_input *in, struct regex_dfa *d, struct state *from, uint32_t c)
{
    struct step s = {.character = c, .pairs = 0xffff & ~(REGEX_TEXT_BEGIN | REGEX_TEXT_END)};
    bool        is_certain = decide_step(in, d, from->list, &s);

    from->skips_matches = is_certain ? s.matches : from->skips_matches;
    return is_certain && !s.separates_wide && lists_equal(s.list, from->list);
}

static NOINLINE void find_exits(struct regex_input *in, struct regex_dfa *d, struct state *s)
{
    const struct regex_machine *m = in->machine;
    size_t                      count = 0;

    s->skip = SKIP_NOTHING;
    d->lookups++; /* no lookaround has an answer */
    if (!stays(in, d, s, REGEX_WIDE_FIRST))
        return;
    for (int color = COLOR_FIRST; color < (int)m->wide_color; color++) {
        const uint8_t *end = m->color_of + REGEX_WIDE_FIRST;
        const uint8_t *member = memchr(m->color_of, color, REGEX_WIDE_FIRST);

        if (!st_ok(in->st))
            return;
        if (stays(in, d, s, (uint32_t)(member - m->color_of)))
            continue;
        for (; member != NULL; member = memchr(member + 1, color, (size_t)(end - member - 1))) {
            if (count == ARRAY_LEN(s->exits))
                return;
            s->exits[1] = s->exits[count++] = (uint8_t)(member - m->color_of);
        }
    }
    s->skip = count > 0 ? SKIP_BYTES : SKIP_ALL;
}

/* The position of the first of two bytes in [from, to), or `to`. */
static size_t find_forward(const uint8_t *text, size_t from, size_t to, const uint8_t bytes[2])
{
    for (int i = 0; i < 1 + (bytes[0] != bytes[1]); i++) {
        const uint8_t *found = memchr(text + from, bytes[i], to - from);

        to = found != NULL ? (size_t)(found - text) : to;
    }
    return to;
}

/* The position after the last of them, or `from`. */
static size_t find_backward(const uint8_t *text, size_t from, size_t to, const uint8_t bytes[2])
{
    for (int i = 0; i < 1 + (bytes[0] != bytes[1]); i++) {
        const uint8_t *found = memrchr(text + from, bytes[i], to - from);

        from = found != NULL ? (size_t)(found - text) + 1 : from;
    }
    return from;
}

size_t regex_find_byte(struct regex_input *in, size_t from, const uint8_t bytes[2])
{
    while (from < in->size) {
        size_t to = MIN(in->size, from + SKIP_SIZE_MAX),
               found = find_forward(in->text, from, to, bytes);

        if (found < to)
            return found;
        if (!regex_work(in, SKIP_SIZE_MAX / 16))
            break;
        from = to;
    }
    return REGEX_UNSET;
}

static ALWAYS_INLINE void mark(struct regex_run *run, size_t at)
{
    run->marks[(at - run->marks_from) / 8] |= (uint8_t)BIT((at - run->marks_from) % 8);
    run->first_mark = MIN(run->first_mark, at);
}

static void mark_all(struct regex_run *run, size_t from, size_t to)
{
    while (from < to) {
        size_t bytes = (from - run->marks_from) % 8 == 0 ? (to - from) / 8 : 0;

        mark(run, from);
        memset(run->marks + (from - run->marks_from) / 8, 0xff, bytes);
        from += MAX(8 * bytes, (size_t)1);
    }
}

/* Faster than the loop of a run, because no load waits for the one before it. */
static size_t skip_loops(struct regex_input *in, const struct state *s, size_t from, size_t to)
{
    const uint8_t *color_of = in->machine->color_of;
    size_t         at = from;

    while (at < to && s->edges[color_of[in->text[at]]] == (edge)s)
        at++;
    (void)regex_work(in, at - from);
    return at;
}

/* Skip characters that do not change the list of `s`. The last of them is left to its edge, which
 * corrects the side of the state and reports a match. */
static size_t skip(struct regex_input *in, struct regex_dfa *d, struct state *s,
                   struct regex_run *run, size_t at)
{
    bool   is_backward = d->mode == REGEX_BACKWARD;
    size_t to = run->limit;

    if (s->skip == SKIP_UNKNOWN)
        find_exits(in, d, s);
    if (s->skip == SKIP_NOTHING)
        return is_backward ? at : skip_loops(in, s, at, MIN(to, at + SKIP_SIZE_MAX));
    while (regex_is_inside_character(in, at))
        at++;
    if (s->skips_matches && (run->wants_first || (is_backward && run->marks != NULL)))
        to = is_backward ? MIN(run->nearest, at) : MAX(run->nearest, at);
    if (is_backward) {
        if (s->skip == SKIP_BYTES)
            to = find_backward(in->text, at - MIN(at - to, (size_t)SKIP_SIZE_MAX), at, s->exits);
        return to < at ? regex_after(in, to) : at;
    }
    if (s->skip == SKIP_BYTES || run->marks != NULL)
        to = MIN(to, at + SKIP_SIZE_MAX);
    if (s->skip == SKIP_BYTES)
        to = find_forward(in->text, at, to, s->exits);
    to = to > at ? regex_before(in, to) : at;
    if (s->skips_matches && run->marks != NULL)
        mark_all(run, MAX(at, run->nearest), to);
    return to;
}

/* ---- runs ---- */

/* Returns whether a match that stops at `at` counts. */
static ALWAYS_INLINE bool counts(struct regex_run *run, size_t at, bool is_backward, bool has_marks)
{
    if (is_backward ? at > run->nearest : at < run->nearest)
        return false;
    if (has_marks && is_backward)
        return (run->marks[(at - run->marks_from) / 8] & BIT((at - run->marks_from) % 8)) != 0;
    if (has_marks)
        mark(run, at);
    return true;
}

/* The inner loop takes a byte at a time. So with COLOR_STAY, a backward run is inside a character
 * when it takes that character's edge. */
static ALWAYS_INLINE size_t run_as(struct regex_input *in, struct regex_dfa *d,
                                   struct regex_run *run, bool is_backward, bool has_marks)
{
    const uint8_t  *text = in->text, *color_of = in->machine->color_of;
    size_t          at = run->from, found = REGEX_UNSET, chunk = 32;
    enum regex_side side = side_of(in->machine->syntax, character_at(in, at, !is_backward));
    struct state   *s = d->starts[side];

    if (UNLIKELY(s == NULL))
        s = d->starts[side] = start_state(in->machine, d, side);
    for (size_t stop = is_backward ? at - MIN(chunk, at - run->limit) : MIN(at + chunk, run->limit);
         ;) {
        edge e = 0;

        while (is_backward ? at > stop : at < stop) {
            e = s->edges[color_of[text[at - is_backward]]];
            if (e & EDGE_BITS) {
                if ((e & EDGE_BITS) != EDGE_MATCH ||
                    (is_backward && text[at - 1] >= REGEX_WIDE_FIRST))
                    break;
                if (counts(run, at, is_backward, has_marks)) {
                    found = at;
                    if (run->wants_first)
                        return found;
                }
                e -= EDGE_MATCH;
            }
            s = (struct state *)e;
            at = is_backward ? at - 1 : at + 1;
        }
        if ((is_backward ? at <= stop : at >= stop) && at != run->limit) {
            if (!regex_work(in, chunk))
                return REGEX_UNSET;
            if ((is_backward ? at - run->limit : run->limit - at) > 16)
                at = skip(in, d, s, run, at);
            chunk = s->skip == SKIP_NOTHING ? 64 : 8;
            stop = is_backward ? at - MIN(chunk, at - run->limit) : MIN(at + chunk, run->limit);
            continue;
        }
        while (is_backward && at < run->from && regex_is_inside_character(in, at))
            at++;
        if (!(e & EDGE_ENDS) || (e & EDGE_UNKNOWN))
            e = edge_at(in, d, s, at, is_backward);
        if ((e & EDGE_MATCH) && counts(run, at, is_backward, has_marks))
            found = at;
        if (at == run->limit || (e & EDGE_ENDS) || (found == at && run->wants_first))
            return found;
        s = (struct state *)(e & ~(edge)EDGE_BITS);
        at = is_backward ? MAX(regex_before(in, at), run->limit)
                         : MIN(regex_after(in, at), run->limit);
    }
}

size_t regex_run(struct regex_input *in, struct regex_dfa **dfa, const struct regex_node *n,
                 enum regex_mode mode, struct regex_run *run)
{
    size_t found;

    if (!regex_work(in, 16) || (*dfa == NULL && (*dfa = dfa_new(in, n, mode)) == NULL))
        return REGEX_UNSET;
    if (mode == REGEX_BACKWARD)
        found = run_as(in, *dfa, run, true, run->marks != NULL);
    else if (run->marks != NULL)
        found = run_as(in, *dfa, run, false, true);
    else
        found = run_as(in, *dfa, run, false, false);
    return st_ok(in->st) ? found : REGEX_UNSET;
}
