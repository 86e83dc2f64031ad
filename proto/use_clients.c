/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a short list of a key's clients in the order of their last uses. */
#include "proto/use_clients.h"

#include <string.h>
#include <sys/param.h>

#define ENTRY (DIGEST_SIZE + 8u)

uint64_t use_clients_add(struct use_clients *c, const uint8_t hash[DIGEST_SIZE], uint64_t at_s)
{
    unsigned at = 0;
    uint64_t before_s = c->more_s;
    while (at < c->count && memcmp(c->client[at].hash, hash, DIGEST_SIZE) != 0) {
        at++;
    }
    if (at < c->count) {
        before_s = c->client[at].last_s;
        at_s = MAX(at_s, before_s);
    } else if (c->count < USE_CLIENTS) {
        c->count++;
    } else {
        const uint64_t oldest_s = c->client[--at].last_s;
        c->more_s = MAX(c->more_s, MIN(at_s, oldest_s));
        if (at_s < oldest_s) {
            return before_s;
        }
    }
    for (; at > 0 && c->client[at - 1].last_s <= at_s; at--) {
        c->client[at] = c->client[at - 1];
    }
    memcpy(c->client[at].hash, hash, DIGEST_SIZE);
    c->client[at].last_s = at_s;
    return before_s;
}

void use_clients_rewind(struct use_clients *c, uint64_t to_s)
{
    c->more_s = MIN(c->more_s, to_s);
    for (unsigned i = 0; i < c->count; i++) {
        c->client[i].last_s = MIN(c->client[i].last_s, to_s);
    }
}

struct bytes use_clients_encode(const struct use_clients *c, uint8_t out[USE_CLIENTS_SIZE])
{
    size_t size = 8;
    put_u64(out, c->more_s);
    for (unsigned i = 0; i < c->count; i++, size += ENTRY) {
        memcpy(out + size, c->client[i].hash, DIGEST_SIZE);
        put_u64(out + size + DIGEST_SIZE, c->client[i].last_s);
    }
    return bytes_of(out, size);
}

bool use_clients_decode(struct bytes encoded, struct use_clients *c)
{
    if (encoded.size % ENTRY != 8 || encoded.size > USE_CLIENTS_SIZE) {
        return encoded.size == 0;
    }
    c->more_s = MAX(c->more_s, get_u64(encoded.data));
    for (size_t end = encoded.size; end > 8; end -= ENTRY) {
        (void)use_clients_add(c, encoded.data + end - ENTRY, get_u64(encoded.data + end - 8));
    }
    return true;
}
