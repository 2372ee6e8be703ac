#include "auth/address.h"

#include <arpa/inet.h>

#include "base/hmap.h"

bool ip_parse(const char *text, struct ip_address *out)
{
    struct in6_addr wide;

    *out = (struct ip_address){0};
    if (inet_pton(AF_INET, text, out->bytes) == 1) {
        out->size = 4;
    } else if (inet_pton(AF_INET6, text, &wide) == 1) {
        out->size = IN6_IS_ADDR_V4MAPPED(&wide) ? 4 : 16;
        memcpy(out->bytes, wide.s6_addr + sizeof wide - out->size, out->size);
    }
    return out->size != 0;
}

const char *ip_text(struct arena *a, const struct ip_address *ip)
{
    return inet_ntop(ip->size == 4 ? AF_INET : AF_INET6, ip->bytes,
                     arena_alloc(a, INET6_ADDRSTRLEN), INET6_ADDRSTRLEN);
}

bool peer_is_socket(const char *peer)
{
    return strcmp(peer, "[local]") == 0;
}

bool peer_is_loopback(const char *peer)
{
    struct ip_address ip;

    if (!ip_parse(peer, &ip))
        return peer_is_socket(peer);
    return ip.size == 4 ? ip.bytes[0] == IN_LOOPBACKNET
                        : memcmp(ip.bytes, &in6addr_loopback, ip.size) == 0;
}

uint64_t peer_source(const char *peer)
{
    struct ip_address ip;

    if (!ip_parse(peer, &ip))
        return hash_bytes(peer, strlen(peer), 0);
    return hash_bytes(ip.bytes, MIN(ip.size, 8), 0);
}
