/* lib/auth/lobby.h: the connections of a listener that have proved nothing yet.
 *
 * When there are too many, the source address with the most connections loses its oldest one. A
 * flood therefore displaces itself, and not the clients of other hosts. */
#ifndef LINERA_AUTH_LOBBY_H
#define LINERA_AUTH_LOBBY_H

#include "base/hmap.h"
#include "base/list.h"

/* Part of a connection; zeroed at first. */
struct lobby_guest {
    struct list          link;
    struct lobby_source *source; /* NULL: it is not in the lobby */
};

struct lobby {
    struct umap sources;
    size_t      count;
};

void lobby_init(struct lobby *l, struct heap *heap);
/* All guests must have left. */
void lobby_deinit(struct lobby *l);

void                lobby_enter(struct lobby *l, struct lobby_guest *g, const char *peer);
/* Does nothing to a guest that has left. */
void                lobby_leave(struct lobby *l, struct lobby_guest *g);
/* Remove the guest that has to make room; the caller ends its connection. NULL: the lobby is empty. */
struct lobby_guest *lobby_evict(struct lobby *l);

#endif
