/* lib/base/version.h: the product's version numbers, defined only here. */
#ifndef LINERA_BASE_VERSION_H
#define LINERA_BASE_VERSION_H

#include <stdint.h>
#include <string.h>

#define LINERA_VERSION "1.0-rc"

/* The PostgreSQL version whose language and protocol are spoken; reported as server_version. */
#define LINERA_PG_VERSION "15.0"

/* The release of a node that reports this number and this newest protocol between nodes. Release
 * 0.2.0 reports 0.1.0, and only its protocol tells the two apart. */
static inline const char *release_number(const char *reported, uint32_t protocol)
{
    return protocol == 2 && strcmp(reported, "0.1.0") == 0 ? "0.2.0" : reported;
}

#endif
