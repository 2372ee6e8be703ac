/* Finds a match with automata, and then divides it among the parts of the pattern, from the top
 * down. The tree of parts and the order in which each part tries its divisions decide the groups,
 * so both follow PostgreSQL's exactly. Without back references, the first division always
 * succeeds. */
#include "sql/func/text/regex.h"

#include "base/buf.h"
#include "base/utf8.h"
#include "sql/func/text/regex_dfa.h"
#include "sql/types/fill.h"

/* The traits of a part. The lowest bits are its enum regex_preference. */
enum {
    PREFERENCE = REGEX_LONGEST | REGEX_SHORTEST,
    MIXES = 4, /* it contains both preferences */
    CAPTURES = 8,
    REFERS = 16,
    DIVIDES = MIXES | CAPTURES | REFERS, /* it cannot be merged with its neighbours */
};

enum part_kind { PART_PLAIN, PART_GROUP, PART_PAIR, PART_CHOICE, PART_LOOP, PART_REFERENCE };

struct part {
    enum part_kind           kind;
    unsigned                 traits;
    const struct regex_node *pattern;
    struct part             *first, *second; /* a CHOICE tries `first`, and then each `next` */
    struct part             *next;
    uint32_t                 number;                  /* GROUP, REFERENCE */
    uint32_t                 first_group, last_group; /* that it contains; 0: none */
    unsigned                 min, max;                /* LOOP, REFERENCE */
    struct regex_dfa        *forward, *backward;
};

/* The start of a pattern with back references, up to its first alternative or repeated group. */
struct outline {
    size_t count;
    bool   has_reference;
    struct outline_item {
        const struct regex_node *node; /* a group is there twice: for its begin, and for its end */
        unsigned                 min, max;
        size_t                   at;          /* GROUP: during a search */
        size_t                   open, close; /* REFERENCE: the items of its group */
    } items[24];
};

struct regex {
    struct arena         *a;
    struct regex_syntax   syntax;
    struct regex_machine *machine;
    struct part          *root;                          /* NULL: not needed yet */
    struct regex_dfa     *dfas[REGEX_FIND_SHORTEST + 1]; /* of the whole pattern, by mode */
    bool                  begins_text, ends_text;        /* every match does */
    bool                  requires_byte;                 /* every match has one of `required` */
    uint8_t               required[2];
    bool                  runs_backward; /* a search starts at the end of the text */
    struct outline       *outline;       /* NULL: none */
    struct regex_span    *spans;
    uint8_t              *marks;
    size_t                marks_size;
};

/* ---- compiling ---- */

/* Whether every match of `n` is at that edge of the text. Looks only `depth` levels down. */
static bool is_anchored(const struct regex_node *n, unsigned edge, int depth)
{
    if (depth == 0 || (n->kind == REGEX_SEQUENCE && n->count == 0))
        return false;
    if (n->kind == REGEX_GROUP)
        return is_anchored(n->child, edge, depth - 1);
    if (n->kind == REGEX_SEQUENCE)
        return is_anchored(n->items[edge == REGEX_TEXT_BEGIN ? 0 : n->count - 1], edge, depth - 1);
    for (size_t i = 0; n->kind == REGEX_ALTERNATIVES && i < n->count; i++)
        if (!is_anchored(n->items[i], edge, depth - 1))
            return false;
    return n->kind == REGEX_ALTERNATIVES || (n->kind == REGEX_CONSTRAINT && n->pairs == edge);
}

/* Whether the first item that consumes characters is .* or the like. */
static bool begins_with_anything(const struct regex_node *n)
{
    while (n->kind == REGEX_GROUP || (n->kind == REGEX_SEQUENCE && n->count > 0))
        n = n->kind == REGEX_GROUP ? n->child : n->items[n->count > 1 && n->items[0]->width == 0];
    return n->kind == REGEX_REPEAT && n->max == REGEX_UNBOUNDED && n->child->kind == REGEX_SET &&
           (n->child->set->ascii[0] & n->child->set->ascii[1]) == UINT64_MAX;
}

/* Find the last character that every match contains, in one of at most two forms. */
static bool find_required(const struct regex_node *n, int depth, uint8_t bytes[2])
{
    uint32_t members[2];
    size_t   count = n->kind == REGEX_SET ? regex_set_list(n->set, members, 2) : 0;

    if (count == 1 || count == 2) {
        for (size_t i = 0; i < 2; i++) { /* the last byte of its UTF-8 */
            uint32_t c = members[i % count];

            bytes[i] = (uint8_t)(c < REGEX_WIDE_FIRST ? c : 0x80 | (c & 0x3f));
        }
        return true;
    }
    if (depth > 0 && (n->kind == REGEX_GROUP || (n->kind == REGEX_REPEAT && n->min > 0)))
        return find_required(n->child, depth - 1, bytes);
    for (size_t i = n->count; depth > 0 && n->kind == REGEX_SEQUENCE && i-- > 0;)
        if (find_required(n->items[i], depth - 1, bytes))
            return true;
    return false;
}

/* Returns false where the outline ends. */
static bool add_to_outline(struct outline *o, const struct regex_node *n, int depth)
{
    struct outline_item item = {.node = n, .min = 1, .max = 1};

    for (size_t i = 0; n->kind == REGEX_SEQUENCE && i < n->count; i++)
        if (!add_to_outline(o, n->items[i], depth))
            return false;
    if (n->kind == REGEX_SEQUENCE || n->kind == REGEX_LOOKAROUND)
        return true;
    if (n->kind == REGEX_REPEAT)
        item = (struct outline_item){.node = n->child, .min = n->min, .max = n->max};
    if (o->count == ARRAY_LEN(o->items) || n->kind == REGEX_ALTERNATIVES ||
        (item.node->kind == REGEX_GROUP && (item.node != n || depth == 0)))
        return false;
    for (size_t i = 0; item.node->kind == REGEX_REFERENCE && i < o->count; i++) {
        if (o->items[i].node == item.node->child) {
            item.open = item.close;
            item.close = i;
            o->has_reference = true;
        }
    }
    o->items[o->count++] = item;
    if (n->kind != REGEX_GROUP)
        return true;
    if (!add_to_outline(o, n->child, depth - 1) || o->count == ARRAY_LEN(o->items))
        return false;
    o->items[o->count++] = item;
    return true;
}

status regex_compile(struct sql_context *c, struct arena *a, slice pattern,
                     struct regex_flags flags, struct regex **out)
{
    enum { DEPTH = 8 };
    struct regex *r = ARENA_NEW(a, struct regex);

    TRY_RETURN(regex_parse(c, a, pattern, flags, &r->syntax));
    r->a = a;
    r->machine = regex_machine_new(a, &r->syntax);
    r->spans = ARENA_ARRAY(a, struct regex_span, r->syntax.group_count + 1);
    r->begins_text = is_anchored(r->syntax.root, REGEX_TEXT_BEGIN, DEPTH);
    r->ends_text = is_anchored(r->syntax.root, REGEX_TEXT_END, DEPTH);
    r->runs_backward = r->ends_text && (!r->begins_text || begins_with_anything(r->syntax.root));
    r->requires_byte = find_required(r->syntax.root, DEPTH, r->required);
    if (r->syntax.has_references) {
        r->outline = ARENA_NEW(a, struct outline);
        (void)add_to_outline(r->outline, r->syntax.root, DEPTH);
        r->outline = r->outline->has_reference ? r->outline : NULL;
    }
    *out = r;
    return arena_check(a);
}

size_t regex_group_count(const struct regex *r)
{
    return r->syntax.group_count;
}

/* ---- the tree of parts (PostgreSQL 15, section 9.7.3.5) ---- */

struct search {
    struct regex_input in;
    struct regex      *r;
    unsigned           depth;
};

/* What the traits of some parts pass on to the part that contains them. */
static unsigned inherited(unsigned traits)
{
    return (traits & DIVIDES) | ((traits & PREFERENCE) == PREFERENCE ? MIXES : 0);
}

/* The first that has a preference decides. */
static unsigned combined(unsigned a, unsigned b)
{
    return inherited(a | b) | (((a & PREFERENCE) != 0 ? a : b) & PREFERENCE);
}

static void include_groups(struct part *p, const struct part *inner)
{
    if (inner == NULL || inner->first_group == 0)
        return;
    p->first_group = p->first_group != 0 ? p->first_group : inner->first_group;
    p->last_group = inner->last_group;
}

static struct part *part_new(struct regex *r, enum part_kind kind, unsigned traits,
                             const struct regex_node *pattern, struct part *first)
{
    struct part *p = arena_alloc(r->a, sizeof *p);

    *p = (struct part){.kind = kind, .traits = traits, .pattern = pattern, .first = first};
    include_groups(p, first);
    return p;
}

static struct part *pair_new(struct regex *r, unsigned traits, struct part *first,
                             struct part *second)
{
    const struct regex_node **both = ARENA_ARRAY(r->a, const struct regex_node *, 2);
    struct part              *p;

    both[0] = first->pattern;
    both[1] = second->pattern;
    p = part_new(r, PART_PAIR, traits, regex_sequence(r->a, both, 2), first);
    p->second = second;
    include_groups(p, second);
    return p;
}

/* `item` is the atom, or its repetition. */
static struct part *part_of_item(struct regex *r, const struct regex_node *item, struct part *atom)
{
    bool         repeats = item->kind == REGEX_REPEAT;
    unsigned     min = repeats ? item->min : 1, max = repeats ? item->max : 1;
    unsigned     own = atom->traits & (PREFERENCE | MIXES);
    unsigned     traits = combined(item->preference, atom->traits);
    struct part *p;

    if ((repeats ? item->child : item)->kind == REGEX_REFERENCE) {
        p = part_new(r, PART_REFERENCE, traits, item, NULL);
        p->number = atom->pattern->number;
    } else if (min == 1 && max == 1 &&
               (item->preference == 0 || own == 0 || item->preference == own)) {
        return atom;
    } else if ((traits & (CAPTURES | REFERS)) == 0) {
        return part_new(r, PART_PLAIN, traits, item, NULL);
    } else if (min > 0 && (traits & REFERS) == 0) { /* only the last iteration captures */
        const struct regex_node *others =
            regex_repeat(r->a, item->child, min - 1, max == REGEX_UNBOUNDED ? max : max - 1);

        return pair_new(r, traits, part_new(r, PART_PLAIN, traits & PREFERENCE, others, NULL),
                        atom);
    } else {
        p = part_new(r, PART_LOOP, traits, item, atom);
    }
    p->min = min;
    p->max = max;
    return p;
}

/* Call before each level of recursion, and decrement s->depth afterwards. */
static bool descend(struct search *s)
{
    if (++s->depth % 8 == 0 && st_ok(s->in.st))
        s->in.st = sql_check_stack(s->in.call->context);
    return regex_work(&s->in, 4);
}

static struct part *part_of(struct search *s, const struct regex_node *n);

/* A branch is a plain prefix, the first item that cannot be merged with it, and the rest. */
static struct part *part_of_branch(struct search *s, const struct regex_node *const *items,
                                   size_t count)
{
    struct regex *r = s->r;
    unsigned      before = 0, traits;

    for (size_t i = 0; i < count; i++) {
        const struct regex_node *item = items[i];
        const struct regex_node *n = item->kind == REGEX_REPEAT ? item->child : item;
        struct part             *atom, *p;

        if (item->kind == REGEX_REPEAT && item->max == 0)
            continue;
        atom = n->kind == REGEX_GROUP || n->kind == REGEX_REFERENCE ? part_of(s, n) : NULL;
        traits = before | item->preference | (atom != NULL ? atom->traits : 0);
        if (inherited(traits) == 0) {
            before = traits;
            continue;
        }
        atom = atom != NULL ? atom : part_of(s, n);
        p = part_of_item(r, item, atom);
        if (i + 1 < count) {
            struct regex_node rest = {
                .kind = REGEX_SEQUENCE, .items = items + i + 1, .count = count - i - 1};
            struct part *second = part_of(s, &rest);

            p = pair_new(r, combined(combined(item->preference, atom->traits), second->traits), p,
                         second);
        }
        if (i == 0)
            return p;
        return pair_new(r, combined(before, p->traits),
                        part_new(r, PART_PLAIN, before, regex_sequence(r->a, items, i), NULL), p);
    }
    return part_new(r, PART_PLAIN, before, regex_sequence(r->a, items, count), NULL);
}

/* After an error, the result is a placeholder. It never borrows a sequence `n` itself. */
static struct part *part_of(struct search *s, const struct regex_node *n)
{
    struct part *p;

    if (!descend(s)) {
        p = part_new(s->r, PART_PLAIN, 0, s->r->syntax.root, NULL);
    } else if (n->kind == REGEX_SEQUENCE) {
        p = part_of_branch(s, n->items, n->count);
    } else if (n->kind == REGEX_GROUP && n->number == 0) {
        p = part_of(s, n->child);
    } else if (n->kind == REGEX_GROUP) {
        p = part_of(s, n->child);
        p = part_new(s->r, PART_GROUP, p->traits | CAPTURES, n, p);
        p->number = p->first_group = n->number;
        p->last_group = MAX(p->last_group, n->number);
    } else if (n->kind == REGEX_ALTERNATIVES) {
        p = part_new(s->r, PART_CHOICE, REGEX_LONGEST, n, NULL);
        struct part **link = &p->first;

        for (size_t i = 0; i < n->count; i++, link = &(*link)->next) {
            *link = part_of(s, n->items[i]);
            p->traits |= inherited(p->traits | (*link)->traits);
            include_groups(p, *link);
        }
    } else {
        p = part_new(s->r, PART_PLAIN, n->kind == REGEX_REFERENCE ? REFERS : 0, n, NULL);
    }
    s->depth--;
    return p;
}

/* ---- dividing a match ---- */

static bool divide(struct search *s, struct part *p, size_t begin, size_t end);

static void unset_groups(struct search *s, uint32_t first, uint32_t last)
{
    for (uint32_t i = MAX(first, 1u); i <= last; i++)
        s->r->spans[i] = (struct regex_span){REGEX_UNSET, REGEX_UNSET};
}

/* The ends that remain to be tried, in the order of a preference. */
struct ends {
    size_t low, high;
    bool   is_shortest;
};

/* Remove `end` and the ends that come before it. Returns whether any remain. */
static bool pass(const struct search *s, struct ends *e, size_t end)
{
    if (end == (e->is_shortest ? e->high : e->low))
        return false;
    if (e->is_shortest)
        e->low = regex_after(&s->in, end);
    else
        e->high = regex_before(&s->in, end);
    return true;
}

/* The preferred end of a match of `p` from `begin`. */
static size_t find_end(struct search *s, struct part *p, size_t begin, struct ends e)
{
    struct regex_run run = {
        .from = begin, .limit = e.high, .nearest = e.low, .wants_first = e.is_shortest};

    return regex_run(&s->in, &p->forward, p->pattern, REGEX_FORWARD, &run);
}

static uint8_t *clear_marks(struct search *s, size_t positions)
{
    struct regex *r = s->r;
    size_t        size = positions / 8 + 1;

    if (size > r->marks_size) {
        void *marks;

        s->in.st = st_ok(s->in.st) ? arena_try_alloc(r->a, 2 * size, &marks) : s->in.st;
        if (!st_ok(s->in.st))
            return NULL;
        r->marks = marks;
        r->marks_size = 2 * size;
    }
    if (size > MEM_CHUNK_SIZE)
        fill_yielding(r->a, r->marks, 0, size);
    else
        memset(r->marks, 0, size);
    return r->marks;
}

/* The preferred position at which the first part of a pair can end and the second can begin. One
 * run in each direction finds it. */
static size_t find_middle(struct search *s, struct part *p, size_t begin, size_t end, struct ends e)
{
    struct regex_run run = {.from = begin,
                            .limit = e.high,
                            .nearest = e.low,
                            .marks = clear_marks(s, e.high - begin),
                            .marks_from = begin,
                            .first_mark = REGEX_UNSET};
    size_t last = regex_run(&s->in, &p->first->forward, p->first->pattern, REGEX_FORWARD, &run);

    if (last == REGEX_UNSET || (last == run.first_mark && e.low == begin && e.high == end))
        return last;
    if (!e.is_shortest && (p->traits & REFERS) == 0 && /* the usual case, which skips more */
        find_end(s, p->second, last, (struct ends){end, end, false}) == end)
        return last;
    run.from = end;
    run.limit = run.first_mark;
    run.nearest = last;
    run.wants_first = !e.is_shortest;
    return regex_run(&s->in, &p->second->backward, p->second->pattern, REGEX_BACKWARD, &run);
}

static size_t moved(struct search *s, size_t at, uint32_t characters, bool is_backward)
{
    (void)regex_work(&s->in, characters);
    for (; characters > 0; characters--)
        at = is_backward ? regex_before(&s->in, at) : regex_after(&s->in, at);
    return at;
}

static bool divide_at(struct search *s, struct part *p, size_t begin, size_t middle, size_t end)
{
    if (!divide(s, p->first, begin, middle))
        return false;
    if (divide(s, p->second, middle, end))
        return true;
    unset_groups(s, p->first->first_group, p->first->last_group);
    return false;
}

static bool divide_pair(struct search *s, struct part *p, size_t begin, size_t end)
{
    struct ends e = {begin, end, (p->first->traits & REGEX_SHORTEST) != 0};
    size_t      middle;

    if (p->first->pattern->width != REGEX_WIDTH_VARIES)
        return divide_at(s, p, begin, moved(s, begin, p->first->pattern->width, false), end);
    if (p->second->pattern->width != REGEX_WIDTH_VARIES)
        return divide_at(s, p, begin, moved(s, end, p->second->pattern->width, true), end);
    while ((middle = find_middle(s, p, begin, end, e)) != REGEX_UNSET) {
        if (divide_at(s, p, begin, middle, end))
            return true;
        if (!pass(s, &e, middle))
            break;
    }
    return false;
}

static bool divide_choice(struct search *s, struct part *p, size_t begin, size_t end)
{
    for (struct part *one = p->first; one != NULL; one = one->next)
        if (find_end(s, one, begin, (struct ends){end, end, false}) == end &&
            divide(s, one, begin, end))
            return true;
    return false;
}

/* The end of iteration `number` (from 1), which begins at `begin`, among the ends `e`. An iteration
 * is empty only at the end of the loop, or if the minimum cannot be reached otherwise. */
static size_t find_iteration(struct search *s, struct part *p, size_t number, size_t begin,
                             size_t end, struct ends e)
{
    size_t missing = number < p->min ? p->min - number : 0;

    if (e.low == begin && begin < end &&
        (end - begin > missing * UTF8_SIZE_MAX ||
         utf8_length(slice_make(s->in.text + begin, end - begin)) > missing))
        e.low = regex_after(&s->in, begin);
    if (number >= p->max && p->max != REGEX_UNBOUNDED)
        e.low = end;
    if (missing > 0 && e.high == end) {
        if (begin == end)
            return REGEX_UNSET;
        e.high = regex_before(&s->in, end);
    }
    return e.low <= e.high ? find_end(s, p->first, begin, e) : REGEX_UNSET;
}

/* Divide the iterations from *verified + 1 to `count`. Without back references, only the last one
 * matters. */
static bool verify_iterations(struct search *s, struct part *p, const size_t *ends, size_t count,
                              size_t *verified)
{
    if ((p->traits & REFERS) == 0)
        *verified = count - 1;
    for (; *verified < count; (*verified)++) {
        unset_groups(s, p->first_group, p->last_group);
        if (!divide(s, p->first, ends[*verified], ends[*verified + 1]))
            return false;
    }
    return true;
}

/* A depth-first search for the ends of the iterations. Their order is the preference of the
 * repeated part, and not that of the quantifier. */
static bool divide_iterations(struct search *s, struct part *p, size_t begin, size_t end)
{
    SCOPED(buf) struct buf stack; /* of size_t: `begin`, and the end of each iteration */
    struct ends            e = {begin, end, (p->first->traits & REGEX_SHORTEST) != 0};
    size_t                 count = 0, verified = 0;

    buf_init_in(&stack, s->in.call->arena);
    buf_append(&stack, &begin, sizeof begin);
    while (st_ok(s->in.st) && st_ok(s->in.st = arena_check(s->in.call->arena))) {
        const size_t *ends = (const size_t *)(void *)stack.data;
        size_t        found = find_iteration(s, p, count + 1, ends[count], end, e);

        if (found != REGEX_UNSET) {
            buf_cut(&stack, ++count * sizeof found);
            buf_append(&stack, &found, sizeof found);
            e = (struct ends){found, end, e.is_shortest};
            if (found < end || !st_ok(s->in.st = arena_check(s->in.call->arena)))
                continue;
            ends = (const size_t *)(void *)stack.data;
            if (verify_iterations(s, p, ends, count, &verified))
                return true;
            count = verified + 1;
        }
        do { /* take back the last iteration, and try its other ends */
            if (count-- == 0)
                return false;
            e = (struct ends){ends[count], end, e.is_shortest};
        } while (!pass(s, &e, ends[count + 1]));
        verified = MIN(verified, count);
    }
    return false;
}

static bool divide_loop(struct search *s, struct part *p, size_t begin, size_t end)
{
    uint32_t width = p->first->pattern->width;
    bool     may_skip = p->min == 0 && begin == end;

    if (may_skip && (p->first->traits & REGEX_SHORTEST) != 0)
        return true;
    if (width != REGEX_WIDTH_VARIES && width > 0 && (p->traits & REFERS) == 0)
        return may_skip || divide(s, p->first, moved(s, end, width, true), end);
    return divide_iterations(s, p, begin, end) || may_skip;
}

/* Consume one copy of `copy` from the front of *text. */
static bool take_copy(struct search *s, slice *text, slice copy)
{
    struct regex_flags flags = s->r->syntax.flags;
    uint32_t           a, b;

    if (slice_starts_with(*text, copy)) {
        *text = slice_from(*text, copy.size);
        return regex_work(&s->in, 1 + copy.size / 16);
    }
    while (flags.ignore_case && utf8_take(&copy, &a))
        if (!utf8_take(text, &b) || regex_to_lower(flags, a) != regex_to_lower(flags, b) ||
            !regex_work(&s->in, 1))
            return false;
    return copy.size == 0;
}

static slice text_of(const struct search *s, size_t begin, size_t end)
{
    return slice_make(s->in.text + begin, end - begin);
}

static bool is_repetition(struct search *s, const struct part *p, size_t begin, size_t end)
{
    struct regex_span group = s->r->spans[p->number];
    slice             rest = text_of(s, begin, end);
    size_t            count = 0;

    if (group.begin == REGEX_UNSET || group.begin == group.end)
        return group.begin != REGEX_UNSET && begin == end;
    for (; rest.size > 0; count++)
        if (!take_copy(s, &rest, text_of(s, group.begin, group.end)))
            return false;
    return count >= p->min && (count <= p->max || p->max == REGEX_UNBOUNDED);
}

static bool divide_part(struct search *s, struct part *p, size_t begin, size_t end)
{
    switch (p->kind) {
    case PART_GROUP:
        if (!divide(s, p->first, begin, end))
            return false;
        s->r->spans[p->number] = (struct regex_span){begin, end};
        return true;
    case PART_PAIR:
        return divide_pair(s, p, begin, end);
    case PART_CHOICE:
        return divide_choice(s, p, begin, end);
    case PART_LOOP:
        return divide_loop(s, p, begin, end);
    case PART_REFERENCE:
        return is_repetition(s, p, begin, end);
    case PART_PLAIN:
        break;
    }
    UNREACHABLE();
}

/* Set the groups of `p`, whose automaton matches [begin, end). Returns false if its back references
 * do not, or after an error. */
static bool divide(struct search *s, struct part *p, size_t begin, size_t end)
{
    bool is_done;

    if ((p->traits & (CAPTURES | REFERS)) == 0)
        return true;
    is_done = descend(s) && divide_part(s, p, begin, end);
    s->depth--;
    return is_done;
}

/* ---- finding a match ---- */

static size_t run_whole(struct search *s, enum regex_mode mode, size_t from, size_t limit,
                        bool wants_first)
{
    struct regex_run run = {
        .from = from, .limit = limit, .nearest = from, .wants_first = wants_first};

    return regex_run(&s->in, &s->r->dfas[mode], s->r->syntax.root, mode, &run);
}

static bool has_match(struct search *s, size_t from)
{
    if (s->r->runs_backward)
        return run_whole(s, REGEX_BACKWARD, s->in.size, from, true) != REGEX_UNSET;
    return run_whole(s, s->r->begins_text ? REGEX_FORWARD : REGEX_FIND_LONGEST, from, s->in.size,
                     true) != REGEX_UNSET;
}

/* The leftmost match of the automaton. Its begin is REGEX_UNSET if there is none. */
static struct regex_span find_leftmost(struct search *s, size_t from)
{
    const struct regex *r = s->r;
    bool                is_shortest = (r->root->traits & REGEX_SHORTEST) != 0;
    size_t              end = s->in.size;

    if (r->runs_backward)
        return (struct regex_span){run_whole(s, REGEX_BACKWARD, end, from, false), end};
    if (r->begins_text)
        end = run_whole(s, REGEX_FORWARD, from, end, is_shortest);
    else
        end =
            run_whole(s, is_shortest ? REGEX_FIND_SHORTEST : REGEX_FIND_LONGEST, from, end, false);
    if (end == REGEX_UNSET || r->begins_text)
        return (struct regex_span){end == REGEX_UNSET ? end : from, end};
    if (r->syntax.root->width != REGEX_WIDTH_VARIES)
        return (struct regex_span){moved(s, end, r->syntax.root->width, true), end};
    return (struct regex_span){run_whole(s, REGEX_BACKWARD, end, from, false), end};
}

static size_t take_item(struct search *s, const struct outline_item *item, size_t at)
{
    const struct outline_item *items = s->r->outline->items;
    slice                      rest = text_of(s, at, s->in.size);

    if (item->node->kind != REGEX_REFERENCE)
        return regex_test(&s->in, item->node, at);
    return take_copy(s, &rest, text_of(s, items[item->open].at, items[item->close].at))
               ? s->in.size - rest.size
               : REGEX_UNSET;
}

/* Backtracking rejects most starts for less than a division of each proposed match costs. Returns
 * true if the outline matches from item `i` on, or if it runs out of steps. */
static bool may_match(struct search *s, size_t i, size_t at, int *steps)
{
    for (struct outline *o = s->r->outline; i < o->count; i++) {
        struct outline_item *item = &o->items[i];

        item->at = at;
        for (unsigned n = 0; item->node->kind != REGEX_GROUP && n < item->max; n++) {
            size_t before = at;

            if (--*steps <= 0 || (n >= item->min && may_match(s, i + 1, at, steps)))
                return true;
            at = take_item(s, item, at);
            if (at == REGEX_UNSET)
                return false;
            if (at == before)
                break;
        }
    }
    return true;
}

static bool try_begin(struct search *s, size_t begin)
{
    enum { STEPS = 2000 };
    struct part *root = s->r->root;
    struct ends  e = {begin, s->in.size, (root->traits & REGEX_SHORTEST) != 0};
    size_t       end;
    int          steps = STEPS;

    if (s->r->outline != NULL && !may_match(s, 0, begin, &steps)) {
        (void)regex_work(&s->in, (size_t)(STEPS - steps));
        return false;
    }
    while ((end = find_end(s, root, begin, e)) != REGEX_UNSET) {
        s->r->spans[0] = (struct regex_span){begin, end};
        if (divide(s, root, begin, end))
            return true;
        if (!pass(s, &e, end))
            break;
    }
    return false;
}

/* The automaton only proposes matches. Try all that begin before its first match ends, and then
 * search on. As in PostgreSQL, such a further search never starts at the end of the text. */
static bool find_with_references(struct search *s, size_t from)
{
    if (s->r->begins_text)
        return try_begin(s, from);
    do {
        size_t last = run_whole(s, REGEX_FIND_LONGEST, from, s->in.size, true);

        if (last != REGEX_UNSET && last - from > 32)
            from = find_leftmost(s, from).begin;
        if (last == REGEX_UNSET)
            return false;
        for (; from <= last && st_ok(s->in.st); from = regex_after(&s->in, from))
            if (try_begin(s, from))
                return true;
    } while (from < s->in.size && st_ok(s->in.st));
    return false;
}

/* An automaton that is anchored may fail sooner than a search for a byte. */
static bool lacks_required_byte(struct search *s, size_t from)
{
    const struct regex *r = s->r;
    size_t              size = s->in.size - from;

    return r->requires_byte && size > 32 && (size < 4096 || !(r->begins_text || r->ends_text)) &&
           regex_find_byte(&s->in, from, r->required) == REGEX_UNSET;
}

static bool find(struct search *s, size_t from, enum regex_goal goal)
{
    struct regex *r = s->r;

    if ((r->begins_text && from > 0) || lacks_required_byte(s, from))
        return false;
    if (goal == REGEX_ANY && !r->syntax.has_references)
        return has_match(s, from);
    if (r->root == NULL) {
        struct part *root = part_of(s, r->syntax.root);

        if (!st_ok(s->in.st) || !st_ok(s->in.st = arena_check(r->a)))
            return false;
        r->root = root;
    }
    unset_groups(s, 1, r->syntax.group_count);
    if (r->syntax.has_references)
        return find_with_references(s, from);
    r->spans[0] = find_leftmost(s, from);
    return r->spans[0].begin != REGEX_UNSET &&
           (goal == REGEX_MATCH || divide(s, r->root, r->spans[0].begin, r->spans[0].end));
}

status regex_search(struct regex *r, struct fn_call *call, slice text, size_t from,
                    enum regex_goal goal, const struct regex_span **spans)
{
    struct search s = {.in = {.machine = r->machine,
                              .call = call,
                              .text = (const uint8_t *)(text.data != NULL ? text.data : ""),
                              .size = text.size},
                       .r = r};

    ASSERT(from <= text.size);
    *spans = find(&s, from, goal) && st_ok(s.in.st) ? r->spans : NULL;
    return s.in.st;
}
