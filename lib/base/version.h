/* lib/base/version.h: the product's version numbers, defined only here. */
#ifndef LINERA_BASE_VERSION_H
#define LINERA_BASE_VERSION_H

#define LINERA_VERSION "1.0-rc"

/* The PostgreSQL version whose language and protocol are spoken; reported as server_version. */
#define LINERA_PG_VERSION "15.0"

#endif
