/* SPDX-License-Identifier: Apache-2.0 */
/* Parses lists of proxies, PROXY protocol headers and X-Forwarded-For. */
#include "http/proxy.h"

#include <arpa/inet.h>
#include <string.h>

#include "base/address.h"
#include "base/parse.h"

#define ENTRY_TEXT 64u
#define V1_MAX 107u
#define V2_FIXED 16u /* signature, command, transport and length */
enum { V2_LOCAL = 0x20, V2_PROXY = 0x21, V2_TCP4 = 0x11, V2_TCP6 = 0x21 };

static const uint8_t mapped[12] = { [10] = 0xff, [11] = 0xff };

/* Returns the number of bits in the address as written, or 0 if it is malformed. */
static unsigned parse_ip(const char *text, uint8_t out[NET_ADDRESS])
{
    memcpy(out, mapped, sizeof mapped);
    if (inet_pton(AF_INET, text, out + sizeof mapped) == 1) {
        return 32;
    }
    if (inet_pton(AF_INET6, text, out) == 1) {
        return 128;
    }
    return 0;
}

/* Copies a list's next entry, or "" if that is too long. Returns false at the end. */
static bool next_entry(const char **at, char out[ENTRY_TEXT])
{
    *at += strspn(*at, ", \t");
    const size_t size = strcspn(*at, ", \t"), kept = size < ENTRY_TEXT ? size : 0;
    memcpy(out, *at, kept);
    out[kept] = '\0';
    *at += size;
    return size > 0;
}

bool proxy_list_add(struct proxy_list *l, const char *text)
{
    char entry[ENTRY_TEXT];
    while (next_entry(&text, entry)) {
        struct proxy_range range;
        char *prefix = entry;
        const unsigned width = parse_ip(strsep(&prefix, "/"), range.address);
        uint64_t bits = width;
        if (width == 0 || l->count == LIMIT_PROXY_RANGES ||
            (prefix != NULL && !decimal_parse(prefix, width, &bits))) {
            return false;
        }
        range.bits = 128 - width + (unsigned)bits;
        l->ranges[l->count++] = range;
    }
    return true;
}

bool proxy_list_has(const struct proxy_list *l, const uint8_t address[NET_ADDRESS])
{
    for (const struct proxy_range *r = l->ranges; r < l->ranges + l->count; r++) {
        const unsigned full = r->bits / 8, rest = r->bits % 8;
        if (memcmp(r->address, address, full) == 0 &&
            (rest == 0 || (r->address[full] ^ address[full]) >> (8 - rest) == 0)) {
            return true;
        }
    }
    return false;
}

static enum err parse_v1(struct bytes data, size_t *size, uint8_t client[NET_ADDRESS])
{
    enum { SIGNATURE, FAMILY, FROM, TO, FROM_PORT, TO_PORT, PARTS };
    char line[V1_MAX] = "", *rest = line;
    const char *part[PARTS];
    uint8_t from[NET_ADDRESS], to[NET_ADDRESS];
    uint64_t port = 0;
    const uint8_t *end = memmem(data.data, data.size < V1_MAX ? data.size : V1_MAX, "\r\n", 2);
    if (end == NULL) {
        REQUIRE(data.size < V1_MAX, ERR_MALFORMED);
        return ERR_OK;
    }
    *size = (size_t)(end - data.data) + 2;
    memcpy(line, data.data, *size - 2);
    REQUIRE(strlen(line) == *size - 2, ERR_MALFORMED);
    for (size_t i = 0; i < PARTS; i++) {
        if (rest == NULL) {
            part[i] = "";
        } else {
            part[i] = strsep(&rest, " ");
        }
    }
    if (strcmp(part[FAMILY], "UNKNOWN") == 0) {
        return ERR_OK;
    }
    const unsigned width = parse_ip(part[FROM], from);
    if (rest != NULL || width == 0 || strcmp(part[FAMILY], width == 32 ? "TCP4" : "TCP6") != 0 ||
        parse_ip(part[TO], to) == 0 || !decimal_parse(part[FROM_PORT], UINT16_MAX, &port) ||
        !decimal_parse(part[TO_PORT], UINT16_MAX, &port)) {
        return ERR_MALFORMED;
    }
    memcpy(client, from, NET_ADDRESS);
    return ERR_OK;
}

/* The extensions after the two addresses and ports are skipped. */
static enum err parse_v2(struct bytes data, size_t *size, uint8_t client[NET_ADDRESS])
{
    if (data.size < V2_FIXED) {
        return ERR_OK;
    }
    const unsigned command = data.data[12], transport = command == V2_PROXY ? data.data[13] : 0;
    const size_t total = V2_FIXED + ((size_t)data.data[14] << 8 | data.data[15]);
    size_t width = 4;
    if (transport != V2_TCP4) {
        if (transport == V2_TCP6) {
            width = NET_ADDRESS;
        } else {
            width = 0;
        }
    }
    if ((command != V2_LOCAL && command != V2_PROXY) || transport >> 4 > 3 ||
        (transport & 15) > 2 || total > LIMIT_PROXY_HEADER ||
        (width > 0 && total < V2_FIXED + 2 * (width + sizeof(uint16_t)))) {
        return ERR_MALFORMED;
    }
    *size = data.size < total ? 0 : total;
    if (*size > 0 && width > 0) {
        memcpy(client, mapped, sizeof mapped);
        memcpy(client + NET_ADDRESS - width, data.data + V2_FIXED, width);
    }
    return ERR_OK;
}

static bool may_start_with(struct bytes data, const char *signature, size_t size)
{
    return memcmp(data.data, signature, data.size < size ? data.size : size) == 0;
}

enum err proxy_header_parse(struct bytes data, size_t *size, uint8_t client[NET_ADDRESS])
{
    static const char v1[] = "PROXY ", v2[] = "\r\n\r\n\0\r\nQUIT\n";
    *size = 0;
    if (data.size == 0 || may_start_with(data, v2, sizeof v2 - 1)) {
        return parse_v2(data, size, client);
    }
    REQUIRE(may_start_with(data, v1, sizeof v1 - 1), ERR_MALFORMED);
    return parse_v1(data, size, client);
}

/* Some proxies add the client's port, or put an IPv6 address in brackets. */
static bool parse_hop(char *entry, uint8_t out[NET_ADDRESS])
{
    char host[ENTRY_TEXT];
    unsigned port = 0;
    if (entry[0] == '[' && entry[strlen(entry) - 1] == ']') {
        entry[strlen(entry) - 1] = '\0';
        return parse_ip(entry + 1, out) != 0;
    }
    return parse_ip(entry, out) != 0 ||
           (address_split(entry, host, sizeof host, &port) == ERR_OK && parse_ip(host, out) != 0);
}

void proxy_forwarded_parse(const struct proxy_list *l,
                           const char *line,
                           bool *found,
                           uint8_t client[NET_ADDRESS])
{
    char entry[ENTRY_TEXT];
    uint8_t hop[NET_ADDRESS];
    while (next_entry(&line, entry)) {
        const bool valid = parse_hop(entry, hop);
        if (valid && (!*found || !proxy_list_has(l, hop))) {
            memcpy(client, hop, NET_ADDRESS);
        }
        *found = valid; /* nothing before an unknown hop can be trusted */
    }
}
