/* lib/sql/func/text/regex_syntax.h: the syntax tree of a regular expression, and its sets of
 * characters. The flags are already applied: a letter that ignores case is a set of two. */
#ifndef LINERA_SQL_FUNC_TEXT_REGEX_SYNTAX_H
#define LINERA_SQL_FUNC_TEXT_REGEX_SYNTAX_H

#include "sql/func/text/regex.h"

/* ---- sets of characters (regex_sets.c) ---- */

enum { REGEX_WIDE_FIRST = 0x80, REGEX_WIDE_LAST = 0x10ffff }; /* wide: not ASCII */

/* The classes that depend on the collation come first. */
enum regex_class {
    REGEX_ALNUM,
    REGEX_ALPHA,
    REGEX_DIGIT,
    REGEX_GRAPH,
    REGEX_LOWER,
    REGEX_PRINT,
    REGEX_PUNCT,
    REGEX_SPACE,
    REGEX_UPPER,
    REGEX_WORD,
    REGEX_ASCII,
    REGEX_BLANK,
    REGEX_CNTRL,
    REGEX_XDIGIT,
};

struct regex_set {
    uint64_t ascii[2]; /* a bit for each member */
    /* A wide character is a member if it is in a range or a class, or outside one of the
     * `complements`. `is_negated` inverts that. */
    struct regex_range {
        uint32_t first, last;
    } * ranges;
    size_t                  range_count, range_capacity;
    uint16_t                classes, complements; /* a bit for each enum regex_class */
    bool                    is_negated;
    const struct regex_set *next; /* of the same pattern */
};

/* Fails with false if no class has that name. */
bool regex_class_find(slice name, enum regex_class *out);
/* For a class that depends on the collation. */
bool regex_class_has(struct regex_flags flags, enum regex_class class, uint32_t c);

uint32_t regex_to_lower(struct regex_flags flags, uint32_t c);
uint32_t regex_to_upper(struct regex_flags flags, uint32_t c);
/* The character that a numeric escape matches. The order is preserved, for ranges. */
uint32_t regex_character_of(struct regex_flags flags, uint32_t number);

void regex_set_add(struct arena *a, struct regex_set *s, uint32_t first, uint32_t last);
void regex_set_add_class(struct arena *a, struct regex_set *s, struct regex_flags flags,
                         enum regex_class class, bool is_complement);
/* Nothing may be added afterwards. */
void regex_set_negate(struct regex_set *s);
bool regex_set_has_wide(const struct regex_set *s, struct regex_flags flags, uint32_t c);

static inline bool regex_set_has(const struct regex_set *s, struct regex_flags flags, uint32_t c)
{
    return c < REGEX_WIDE_FIRST ? (s->ascii[c / 64] >> c % 64 & 1) != 0
                                : regex_set_has_wide(s, flags, c);
}

/* Write the members to `out`, and return their number. Returns SIZE_MAX if there are more than
 * `max`, or if the set has a class with wide members. */
size_t regex_set_list(const struct regex_set *s, uint32_t *out, size_t max);

/* ---- the tree (regex_parse.c) ---- */

/* What is on one side of a position. */
enum regex_side { REGEX_AT_EDGE, REGEX_AT_NEWLINE, REGEX_AT_WORD, REGEX_AT_OTHER, REGEX_SIDES };

/* A constraint such as ^ or \y is a mask of the pairs of sides between which it holds. */
#define REGEX_PAIR(before, after) (1u << ((before)*REGEX_SIDES + (after)))
enum { REGEX_TEXT_BEGIN = 0x000f, REGEX_TEXT_END = 0x1111 };

enum regex_preference { REGEX_LONGEST = 1, REGEX_SHORTEST = 2 };
enum { REGEX_UNBOUNDED = UINT16_MAX };
#define REGEX_WIDTH_VARIES UINT32_MAX

enum regex_kind {
    REGEX_SET,
    REGEX_CONSTRAINT,
    REGEX_LOOKAROUND,
    REGEX_REFERENCE,
    REGEX_GROUP,
    REGEX_REPEAT,
    REGEX_SEQUENCE,
    REGEX_ALTERNATIVES,
};

/* Nodes are immutable, and may be shared. */
struct regex_node {
    enum regex_kind kind;
    uint32_t        size;       /* an upper bound on the instructions of its automaton */
    uint32_t        width;      /* the number of characters of every match */
    uint32_t        number;     /* of a lookaround, from 0; of a group, from 1, or 0 for (?:) */
    uint16_t        pairs;      /* CONSTRAINT */
    uint16_t        min, max;   /* REPEAT */
    uint8_t         preference; /* REPEAT; 0 for {m} */
    bool            is_behind : 1, is_negative : 1; /* LOOKAROUND */
    size_t          count;                          /* of `items` */
    union {
        const struct regex_set         *set;
        const struct regex_node        *child; /* for a REFERENCE, its group */
        const struct regex_node *const *items; /* SEQUENCE, ALTERNATIVES */
    };
};

struct regex_syntax {
    const struct regex_node *root;
    struct regex_flags       flags; /* with the embedded options */
    const struct regex_set  *sets;  /* all, including those that constraints test */
    const struct regex_set  *word;  /* NULL: no constraint tests for words */
    uint32_t                 group_count, lookaround_count;
    bool                     has_references;
};

/* The tree is in `a`, and does not point into the pattern. Fails like regex_compile(). */
status MAY_YIELD regex_parse(struct sql_context *c, struct arena *a, slice pattern,
                             struct regex_flags flags, struct regex_syntax *out) MUST_CHECK;

/* New nodes in `a`. A sequence borrows `items`. */
struct regex_node *regex_sequence(struct arena *a, const struct regex_node *const *items,
                                  size_t count);
struct regex_node *regex_repeat(struct arena *a, const struct regex_node *child, unsigned min,
                                unsigned max);

#endif
