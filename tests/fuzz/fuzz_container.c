/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes containers, their bodies and password lists, masking keys, and the messages and secrets of
 * cloning domains. Every input goes to every parser. */
#include "proto/domain_secret.h"
#include "sks/ca_rotation.h"
#include "sks/container.h"
#include "sks/domain.h"
#include "sks/masking.h"
#include "tests/fuzz/fuzz.h"

static const uint8_t zero[CRYPT_KEY];
static const struct domains one_domain = { .count = 1 };
static const struct container_passwords password = { 1, 1, { { zero, 8 } } };
static uint8_t buffer[LIMIT_BLOB];

static const struct container_key *key(void)
{
    static struct container_key k;
    if (k.xaes == NULL) {
        fuzz_must(crypt_init() == ERR_OK && container_key_open(zero, zero, &k) == ERR_OK, "a key");
    }
    return &k;
}

static void containers(struct bytes in)
{
    const struct container_key *k = key();
    struct container_header h;
    struct container_passwords p;
    struct seal_opened o;
    struct bytes item;
    if (container_parse(in, &h) == ERR_OK &&
        container_open(k, &password, &h, in, buffer) == ERR_OK) {
        fuzz_must(h.body_size == sizeof zero, "only what was sealed opens");
    }
    if (container_passwords_decode(in, &p) == ERR_OK) {
        fuzz_must(bytes_equal(in, bytes_of(buffer, container_passwords_encode(&p, buffer))),
                  "passwords have one encoding");
    }
    for (struct bytes rest = in; container_next(&rest, &o) == ERR_OK;) {
        fuzz_must(o.a.size + rest.size < in.size, "an object is inside its body");
    }
    for (struct bytes rest = in; container_list_next(&rest, &item);) {
        fuzz_must(item.size + rest.size < in.size, "an item is inside its list");
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct bytes in = bytes_of(data, size);
    const struct domain *common = NULL;
    struct container_header h;
    struct domain_transfer t;
    struct domain_offer offer;
    struct masking_keys keys;
    struct domains d;
    struct bytes sealed;
    containers(in);
    fuzz_must(masking_unwrap(in, zero, zero, &keys) != ERR_OK || keys.count == 0, "no forged key");
    struct ca_rotation rotation;
    fuzz_must(ca_rotation_decode(in, &rotation) != ERR_OK || rotation.phase <= CA_FOR_CAUSE,
              "a rotation has a known phase");
    fuzz_must(domains_decode(in, &d) != ERR_OK || bytes_equal(domains_bytes(&d), in),
              "domains have one encoding");
    fuzz_must(domain_offer_check(in, &one_domain, &offer, &common) != ERR_OK || offer.policies == 0,
              "no forged offer");
    fuzz_must(domain_secret_derive(in, t.domain_id, t.key) != ERR_OK || size == DOMAIN_SECRET_TEXT,
              "a secret has one size");
    if (domain_transfer_parse(in, CONTAINER_CLONED, &t, &h, &sealed) == ERR_OK) {
        (void)!domain_receive(&one_domain,
                              (struct hybrid_private){ zero, (const uint8_t[HYBRID_SEED]){ 0 } },
                              &t, &offer);
    }
    return 0;
}

void fuzz_seeds(void)
{
    static const uint8_t body[CONTAINER_ENTRY] = { 1, [ID_SIZE] = BLOB_PUBLIC };
    struct container_header h = { .purpose = CONTAINER_CLONED, .count = 1 };
    uint8_t *at = buffer + CONTAINER_TRANSFER_HEAD;
    for (unsigned i = 0; i < 2; i++) {
        fuzz_must(container_seal(key(), i == 0 ? &password : NULL, &h, bytes_of(zero, sizeof zero),
                                 at, 1024) == ERR_OK,
                  "a container");
        fuzz_seed(i == 0 ? "locked" : "plain", bytes_of(at, container_size(&h)));
    }
    fuzz_must(domain_offer_write(&(struct domain_offer){ 0 }, &one_domain, buffer) == ERR_OK,
              "an offer");
    fuzz_seed("offer", bytes_of(buffer, DOMAIN_OFFER_HEAD + DOMAIN_MAC));
    fuzz_seed("transfer", bytes_of(buffer, CONTAINER_TRANSFER_HEAD + container_size(&h)));
    fuzz_seed("body", bytes_of(body, sizeof body));
    fuzz_must(domain_secret_generate((char *)buffer) == ERR_OK, "a secret");
    fuzz_seed("secret", bytes_of(buffer, DOMAIN_SECRET_TEXT));
}
