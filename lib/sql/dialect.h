/* lib/sql/dialect.h: the versions of PostgreSQL that a database can follow, and how they differ
 * (docs/design/12-planning.md, "Dialects"). */
#ifndef LINERA_SQL_DIALECT_H
#define LINERA_SQL_DIALECT_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* Stored, and in ascending order. */
enum dialect { DIALECT_15, DIALECT_17, DIALECT_COUNT };

enum dialect_difference {
#define X(name, since, lasts, text) SINCE_##since##_##name,
#include "sql/dialect.def"
#undef X
};

/* The properties of a database that evaluation depends on. */
struct database_traits {
    bool    is_sql_ascii;   /* server_encoding; see types/text/sql_ascii.h */
    bool    has_c_ctype;    /* in the default collation, only ASCII characters are letters */
    uint8_t dialect;        /* a session keeps the one that it began with */
    uint8_t newest_dialect; /* that the database has ever had */
};

static inline bool dialect_shows(enum dialect dialect, enum dialect_difference difference)
{
    static const uint8_t since[] = {
#define X(name, since, lasts, text) DIALECT_##since,
#include "sql/dialect.def"
#undef X
    };

    return dialect >= since[difference];
}

static inline bool traits_have(struct database_traits t, enum dialect_difference difference)
{
    static const bool lasts[] = {
#define X(name, since, lasts, text) lasts,
#include "sql/dialect.def"
#undef X
    };

    return dialect_shows(lasts[difference] ? t.newest_dialect : t.dialect, difference);
}

/* "15" or "17". */
static inline const char *dialect_name(enum dialect dialect)
{
    static const char *const names[DIALECT_COUNT] = {"15", "17"};

    return names[dialect];
}

/* Returns DIALECT_COUNT for an unknown name. */
static inline enum dialect dialect_by_name(const char *name)
{
    enum dialect d = DIALECT_15;

    while (d < DIALECT_COUNT && strcmp(name, dialect_name(d)) != 0)
        d++;
    return d;
}

#endif
