#include "env/libcurl.h"

#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

/* Both are written once, under `load_once`. */
struct libcurl        libcurl;
static bool           is_loaded;
static pthread_once_t load_once = PTHREAD_ONCE_INIT;

static bool find(void *library, const char *name, void *function)
{
    void *address = dlsym(library, name);

    memcpy(function, &address, sizeof address);
    return address != NULL;
}

static void load(void)
{
    void *library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    bool  has_all = library != NULL;

#define X(name) has_all = has_all && find(library, "curl_" #name, &libcurl.name);
    LIBCURL_FUNCTIONS(X)
#undef X
    is_loaded = has_all && libcurl.global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
}

bool libcurl_load(void)
{
    pthread_once(&load_once, load);
    return is_loaded;
}

status libcurl_missing(void)
{
    return status_hint(status_new(ST_CONFIG_ERROR, "could not load libcurl.so.4"),
                       "Install the package libcurl4.");
}
