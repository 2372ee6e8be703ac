/* lib/env/libcurl.h: libcurl, loaded on first use. It pulls in about thirty libraries, which would
 * cost memory and start-up time in every process that sends no HTTP request. For the real backend
 * and for lib/client. */
#ifndef LINERA_ENV_LIBCURL_H
#define LINERA_ENV_LIBCURL_H

#include <curl/curl.h>

#include "base/status.h"

// clang-format off
#define LIBCURL_FUNCTIONS(X) \
    X(global_init) X(easy_init) X(easy_setopt) X(easy_getinfo) X(easy_perform) X(easy_reset) X(easy_cleanup) \
    X(easy_strerror) X(multi_init) X(multi_add_handle) X(multi_remove_handle) X(multi_perform) X(multi_poll) \
    X(multi_info_read) X(multi_cleanup) X(slist_append) X(slist_free_all) X(url) X(url_set) X(url_get) \
    X(url_cleanup) X(free)
// clang-format on

/* The functions, without the prefix curl_. Valid once libcurl_load() has returned true. */
extern struct libcurl {
#define X(name) __typeof__(curl_##name) *name;
    LIBCURL_FUNCTIONS(X)
#undef X
} libcurl;

/* Any thread may call it; only the first call loads the library. False: it is not installed. */
bool   libcurl_load(void) MUST_CHECK;
/* CONFIG_ERROR, with the package to install. */
status libcurl_missing(void) MUST_CHECK;

#endif
