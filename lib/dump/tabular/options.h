/* lib/dump/tabular/options.h: the options of an import, from the user and from the target table.
 * Zero means "detect". Everything is borrowed for the duration of the import. */
#ifndef LINERA_DUMP_TABULAR_OPTIONS_H
#define LINERA_DUMP_TABULAR_OPTIONS_H

#include "dump/tabular/date.h"
#include "dump/tabular/record.h"

enum { ROW_SIZE_DEFAULT = 16 << 20 };

/* Groups of SQL types whose values are parsed the same way. */
enum type_class {
    TYPE_CLASS_TEXT,  /* unchanged, even if empty */
    TYPE_CLASS_OTHER, /* parsed by the server; empty is NULL */
    TYPE_CLASS_INTEGER,
    TYPE_CLASS_NUMERIC,
    TYPE_CLASS_FLOAT,
    TYPE_CLASS_MONEY,
    TYPE_CLASS_DATE,
    TYPE_CLASS_TIMESTAMP,
    TYPE_CLASS_TIMESTAMPTZ,
    TYPE_CLASS_TIME,
    TYPE_CLASS_TIMETZ,
    TYPE_CLASS_JSON,
    TYPE_CLASS_ARRAY,
};

enum { DIGITS_ANY = INT32_MAX };

/* A column of the table. */
struct target {
    const char     *name, *type;
    enum type_class type_class;
    int             digits; /* decimal places kept; for TYPE_CLASS_FLOAT, significant digits */
    bool            is_generated, has_sequence;
    /* For an array or range of dates or times, the class of the elements; `digits` then applies to
     * them. Otherwise TYPE_CLASS_TEXT. */
    enum type_class inner;
};

enum file_format { FILE_UNKNOWN, FILE_CSV, FILE_JSON, FILE_NDJSON };
enum header_choice { HEADER_FIND, HEADER_PRESENT, HEADER_ABSENT };

struct words {
    const char *const *items;
    size_t             count;
};

struct import_options {
    /* The file. */
    enum file_format       format;
    const char            *encoding;
    char                   separator;
    bool                   has_quoting, has_skip;
    enum csv_quoting       quoting;
    enum header_choice     header;
    uint64_t               skip, last_line, row_size_max;
    bool                   pads_rows, keeps_empty_rows;
    /* That the file may have. Its apostrophes are removed unless a formula lacks one. */
    enum spreadsheet_guard guard;
    const char            *rows_in; /* the JSON member that contains the rows */

    /* Its values. */
    char            decimal_mark;
    enum part_order date_order;
    struct words    nulls, ignored;
    bool            rounds; /* a value may lose digits that its column cannot hold */

    /* The table: all its columns if it exists, or else those whose types the user has specified. */
    bool                 table_exists;
    const struct target *targets;
    size_t               target_count;
    const char          *time_zone; /* of the session, for a note */
};

#endif
