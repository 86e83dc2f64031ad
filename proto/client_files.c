/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes the files of a client directory. */
#include "proto/client_files.h"
#include "proto/suite.h"

#include <stdio.h>
#include <string.h>

#define AT_SUITE 7u

static const uint8_t pins_head[8] = { 'R', 'K', 'L', 'S', 1, 0, 0, 0 };

size_t client_pins_encode(const struct envelope_pinned *p, uint8_t out[CLIENT_PINS_MAX])
{
    memcpy(out, pins_head, sizeof(pins_head));
    out[AT_SUITE - 1] = out[AT_SUITE] = p->suite; /* twice, so corruption cannot downgrade it */
    memcpy(out + 8, p->lk_pub, sizeof(p->lk_pub));
    put_u64(out + 40, p->lk_version);
    return CLIENT_PINS_HEAD + envelope_identities_encode(&p->identities, out + CLIENT_PINS_HEAD);
}

enum err client_pins_decode(struct bytes in, struct envelope_pinned *out)
{
    struct envelope_pinned p = { 0 };
    if (in.size <= CLIENT_PINS_HEAD || in.size > CLIENT_PINS_MAX ||
        memcmp(in.data, pins_head, AT_SUITE - 1) != 0 ||
        in.data[AT_SUITE - 1] != in.data[AT_SUITE] || in.data[AT_SUITE] > SUITE_REQUIRED) {
        return ERR_MALFORMED;
    }
    memcpy(p.lk_pub, in.data + 8, sizeof(p.lk_pub));
    p.suite = in.data[AT_SUITE];
    p.lk_version = get_u64(in.data + 40);
    const struct bytes list = bytes_of(in.data + CLIENT_PINS_HEAD, in.size - CLIENT_PINS_HEAD);
    TRY(envelope_identities_decode(list, &p.identities));
    *out = p;
    return ERR_OK;
}

enum err client_pins_first(struct bytes l, struct bytes i, struct envelope_pinned *out)
{
    struct envelope_login_key key;
    struct envelope_pinned p = { 0 };
    TRY(envelope_login_key_parse(l, &key));
    TRY(envelope_identities_decode(i, &p.identities));
    memcpy(p.lk_pub, key.lk_pub, sizeof(p.lk_pub));
    p.lk_version = key.lk_version;
    *out = p;
    return ERR_OK;
}

void client_config_head(const uint8_t cluster_id[ID_SIZE], bool stc, char out[CLIENT_CONFIG_HEAD])
{
    char hex[2 * ID_SIZE + 1];
    (void)snprintf(out, CLIENT_CONFIG_HEAD,
                   "# written by ringkeep client register\n[client]\ncertificate = client.crt\n"
                   "key = client.key\nca = ca.crt\nstate = login.state\n%s\n[cluster]\nid = %s\n",
                   stc ? "stc = yes\n" : "", hex_from(bytes_of(cluster_id, ID_SIZE), hex));
}
