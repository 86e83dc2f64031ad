/* SPDX-License-Identifier: Apache-2.0 */
/* Compares addresses and networks with a credential's CIDR blocks. */
#include "gateway/auth/networks.h"

#include <arpa/inet.h>

#include "gateway/limits.h"

static const uint8_t mapped[12] = { [10] = 0xff, [11] = 0xff };

static bool is_ipv4(const uint8_t address[NET_ADDRESS], unsigned bits)
{
    return bits >= 8 * sizeof(mapped) && memcmp(address, mapped, sizeof(mapped)) == 0;
}

static bool parse_one(const char *text, struct proxy_list *out)
{
    out->count = 0;
    return proxy_list_add(out, text) && out->count == 1;
}

bool networks_are_valid(const json_t *list)
{
    struct proxy_list one;
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (i == LIMIT_GATEWAY_NETWORKS || !parse_one(text_at(list, i), &one)) {
            return false;
        }
    }
    return true;
}

/* As in Vault, no IPv6 network contains an IPv4 address, not even ::/0. */
static bool contains(const json_t *list, const uint8_t address[NET_ADDRESS], unsigned bits)
{
    struct proxy_list one;
    const struct proxy_range *range = &one.ranges[0];
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (parse_one(text_at(list, i), &one) && range->bits <= bits &&
            is_ipv4(range->address, range->bits) == is_ipv4(address, bits) &&
            proxy_list_has(&one, address)) {
            return true;
        }
    }
    return json_array_size(list) == 0;
}

bool networks_allow(const json_t *list, const uint8_t address[NET_ADDRESS])
{
    return contains(list, address, 8 * NET_ADDRESS);
}

bool networks_cover(const json_t *outer, const json_t *inner)
{
    struct proxy_list one;
    for (size_t i = 0; i < json_array_size(inner); i++) {
        if (!parse_one(text_at(inner, i), &one) ||
            !contains(outer, one.ranges[0].address, one.ranges[0].bits)) {
            return false;
        }
    }
    return true;
}

json_t *networks_of_address(const uint8_t address[NET_ADDRESS])
{
    char text[INET6_ADDRSTRLEN];
    if (is_ipv4(address, 8 * NET_ADDRESS)) {
        return json_pack("[s]", inet_ntop(AF_INET, address + sizeof(mapped), text, sizeof(text)));
    }
    return json_pack("[s]", inet_ntop(AF_INET6, address, text, sizeof(text)));
}
