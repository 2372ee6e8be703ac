/* lib/sql/effect.h: what the evaluation of an expression does, apart from computing a value from
 * its operands (docs/design/13-execution.md).
 *
 * Effects are *declared* in the .def line of a function, and expr_effects() (bind/effects.h) adds
 * them up. They are *recorded* in sql_context.effects when they happen. */
#ifndef LINERA_SQL_EFFECT_H
#define LINERA_SQL_EFFECT_H

#include <stdint.h>

typedef uint32_t effect_set;

enum effect {
    /* ---- what it reads ---- */
    EFFECT_CATALOG = 1 << 0,
    EFFECT_SETTINGS = 1 << 1,       /* those for which a plan is made, and the current role */
    EFFECT_ANY_SETTING = 1 << 2,    /* the one that its first argument names, if it has one */
    EFFECT_SESSION = 1 << 3,        /* other state of the session, such as its process id */
    EFFECT_SERVER = 1 << 4,         /* state that changes by itself: sizes, locks, statistics */
    EFFECT_TXN_TIME = 1 << 5,       /* now() */
    EFFECT_STATEMENT_TIME = 1 << 6, /* statement_timestamp() */
    EFFECT_CLOCK = 1 << 7,          /* clock_timestamp() */
    EFFECT_RANDOM = 1 << 8,
    EFFECT_TABLES = 1 << 9,
    EFFECT_LOCALE = 1 << 10, /* the letters and cases of its operands' collation */

    /* ---- what it changes ---- */
    EFFECT_NEXTVAL = 1 << 11,
    EFFECT_SEQUENCE = 1 << 12, /* reads or sets the position of a sequence */
    EFFECT_WRITES = 1 << 13,   /* rows or notifications, which a rollback undoes */
    EFFECT_SETS_SETTING = 1 << 14,
    EFFECT_IRREVERSIBLE = 1 << 15, /* waits, or changes something that no rollback restores */
    EFFECT_NOTICE = 1 << 16,       /* a routine that raises notices */

    /* ---- what it runs; the effects depend on types or on other code ---- */
    EFFECT_OUTPUT = 1 << 17, /* the output functions of its arguments */
    EFFECT_INPUT = 1 << 18,  /* the input functions and domain checks of its result */
    EFFECT_ROUTINE = 1 << 19,

    /* ---- derived, and never recorded ---- */
    EFFECT_STABLE = 1 << 20, /* the volatility that SQL gives a function */
    EFFECT_VOLATILE = 1 << 21,
    EFFECT_FAILS = 1 << 22,    /* for some values; exhausted resources do not count */
    EFFECT_LEAKS = 1 << 23,    /* an error may reveal an operand */
    EFFECT_SUBQUERY = 1 << 24, /* it has one */
    EFFECT_LOCKS = 1 << 25,    /* a subquery has FOR UPDATE or similar */
    EFFECT_HIDDEN = 1 << 26,   /* expr.hides_effects */

    EFFECTS_ALL = (1 << 27) - 1,
    /* With one of these, the same operands and the same catalog may give another result. */
    EFFECTS_IMPURE = EFFECT_SETTINGS | EFFECT_ANY_SETTING | EFFECT_SESSION | EFFECT_SERVER |
                     EFFECT_TXN_TIME | EFFECT_STATEMENT_TIME | EFFECT_CLOCK | EFFECT_RANDOM |
                     EFFECT_TABLES | EFFECT_NEXTVAL | EFFECT_SEQUENCE | EFFECT_WRITES |
                     EFFECT_SETS_SETTING | EFFECT_IRREVERSIBLE,
    /* A value with one of these must not be computed ahead of a condition that may guard it. */
    EFFECTS_ONLY_IN_TURN = EFFECT_VOLATILE | EFFECT_NOTICE | EFFECT_HIDDEN | EFFECT_LOCKS,
    /* A call records these as declared, because they have no single service that could. */
    EFFECTS_RECORDED_BY_CALL = EFFECT_CATALOG | EFFECT_SETTINGS | EFFECT_ANY_SETTING |
                               EFFECT_SESSION | EFFECT_SERVER | EFFECT_WRITES | EFFECT_IRREVERSIBLE,
};

#endif
