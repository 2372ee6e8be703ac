/* lib/tabular/date.h: dates as people write them, perhaps with a time: 2024-03-05T14:30:00Z,
 * 2024/3/5, 05.03.2024 14:30, 3/5/2024 2:30 PM, 5 Mar 2024, March 5, 2024, 05-Mar-24. */
#ifndef LINERA_TABULAR_DATE_H
#define LINERA_TABULAR_DATE_H

#include "base/buf.h"

enum part_order { ORDER_UNKNOWN, ORDER_DMY, ORDER_MDY, ORDER_YMD };
#define DATE_ORDERS "dmy|mdy|ymd"

/* Slices borrow from the text that was read. */
struct date {
    int             parts[3]; /* as written; a month's name is its number */
    enum part_order fixed;    /* what its form shows; ORDER_UNKNOWN: only the values can tell */
    bool            has_short_year, has_month_name, is_bc;
    bool            is_iso; /* the server reads the text as it stands */
    bool            has_time;
    int             hour, minute, second;
    slice           fraction;
    slice           zone; /* "Z", "+01", "+0100", "-03:30"; empty: none */
};

/* Read all of `text`. Whether the day exists is date_fits()'s question. */
bool date_read(slice text, struct date *out);
/* 20240305. Only for columns that are known to hold dates. */
bool date_read_compact(slice text, struct date *out);
/* Whether `text` is a time of day alone, with seconds: 14:30:00. */
bool date_is_clock(slice text);
/* A time alone, in any spelling that may follow a date. The day of *out is not set. */
bool date_read_time(slice text, struct date *out);

/* Whether it is a day of the calendar in this order, or in its fixed one. A year of two digits is
 * one from 1969 to 2068, as in POSIX. */
bool date_fits(const struct date *d, enum part_order order);
/* Append it as ISO 8601, in an order that fits. */
void date_put(const struct date *d, enum part_order order, struct buf *out);

#endif
