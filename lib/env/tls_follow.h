/* lib/env/tls_follow.h: TLS on a worker (worker.h). */
#ifndef LINERA_ENV_TLS_FOLLOW_H
#define LINERA_ENV_TLS_FOLLOW_H

#include "env/tls.h"

/* As tls_new(), with the credentials that `home` has, now and later. tls_free() of the result may
 * yield, and must precede that of `home`. */
struct tls *tls_follow(struct env *env, struct tls *home);

#endif
