/* SPDX-License-Identifier: Apache-2.0 */
/* Tests containers, masking keys and domains against the known answers of tests/lib/blobs.py. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/domain_secret.h"
#include "sks/container.h"
#include "sks/domain.h"
#include "sks/masking.h"
#include "tests/lib/vectors.h"

static struct vectors v;
static struct container_key key;

static struct bytes known(const char *name)
{
    return vectors_hex(&v, name);
}

static void begin(void)
{
    static const char *const last[] = { "transfer", NULL };
    struct masking_keys keys;
    cr_assert_eq(crypt_init(), ERR_OK);
    v.path = "tests/vectors/blobs.txt";
    v.file = fopen(v.path, "r");
    cr_assert(v.file != NULL && vectors_next(&v, last));
    const struct bytes section = known("masking");
    cr_assert_eq(masking_unwrap(section, section.data, known("kk").data, &keys), ERR_OK);
    cr_assert_eq(keys.count, 1);
    cr_assert_eq(container_key_open(keys.key[0].id, keys.key[0].key, &key), ERR_OK);
}
TestSuite(container, .init = begin, .timeout = 60);

/* Opens a container with the passwords that the digits of `which` select, and checks its body. */
static enum err open_with(struct bytes sealed, const char *which)
{
    static const char *const texts[] = { "password-0", "password-1", "password-2", "password-3" };
    struct container_passwords p = { 0 };
    struct container_header h;
    struct seal_opened o;
    uint8_t plain[512];
    for (; *which != 0; which++) {
        p.password[p.count++] = bytes_of_text(texts[*which - '0']);
    }
    TRY(container_parse(sealed, &h));
    TRY(container_open(&key, &p, &h, sealed, plain));
    struct bytes body = bytes_of(plain, h.body_size);
    cr_assert(bytes_equal(body, known("body")));
    cr_assert_eq(container_next(&body, &o), ERR_OK);
    cr_assert(body.size == 0 && o.header.kind == BLOB_PUBLIC && o.a.size == 16);
    return ERR_OK;
}

Test(container, a_two_of_three_container_needs_two_distinct_correct_passwords)
{
    static const char *const good[] = { "12", "31", "23", "123" };
    static const char *const bad[] = { "", "1", "22", "10" };
    for (unsigned i = 0; i < 4; i++) {
        cr_expect_eq(open_with(known("locked"), good[i]), ERR_OK);
        cr_expect_eq(open_with(known("locked"), bad[i]), ERR_BLOB_PASSWORDS);
    }
}

Test(container, every_altered_byte_and_every_truncation_is_reported_as_damage)
{
    for (unsigned n = 0; n < 2; n++) {
        const struct bytes b = known(n == 0 ? "plain" : "locked");
        uint8_t copy[512];
        cr_assert_eq(open_with(b, "12"), ERR_OK);
        for (size_t i = 0; i < b.size; i++) {
            memcpy(copy, b.data, b.size);
            copy[i] ^= 3;
            cr_assert_eq(open_with(bytes_of(copy, b.size), "12"), ERR_BLOB_INVALID, "%zu", i);
            cr_assert_eq(open_with(bytes_of(b.data, i), "12"), ERR_BLOB_INVALID, "%zu", i);
        }
    }
}

Test(container, a_domain_authenticates_an_offer_and_opens_a_transfer)
{
    struct domains d = { .count = 1, .domain[0].label = "europe" };
    struct domain_offer offer;
    struct domain_transfer t;
    struct container_header h;
    struct bytes sealed;
    const struct domain *common = NULL;
    uint8_t again[DOMAIN_OFFER_HEAD + DOMAIN_MAC];
    cr_assert_eq(domain_secret_derive(known("secret"), d.domain[0].id, d.domain[0].key), ERR_OK);
    cr_assert(bytes_equal(domains_bytes(&d), known("domains")));
    cr_assert_eq(domain_offer_check(known("offer"), &d, &offer, &common), ERR_OK);
    cr_assert(offer.policies == 17 && offer.challenge[0] == 'C' && offer.keyring_id[0] == 'R');
    cr_assert_eq(domain_offer_write(&offer, &d, again), ERR_OK);
    cr_assert(bytes_equal(bytes_of(again, sizeof again), known("offer")));
    for (size_t i = 0; i < sizeof again; i++) {
        again[i] ^= 1;
        cr_assert_neq(domain_offer_check(bytes_of(again, sizeof again), &d, &offer, &common),
                      ERR_OK);
        again[i] ^= 1;
    }
    cr_assert_eq(domain_transfer_parse(known("transfer"), CONTAINER_CLONED, &t, &h, &sealed),
                 ERR_OK);
    cr_assert_eq(domain_receive(&d, (struct hybrid_private){ known("lk").data, NULL }, &t, &offer),
                 ERR_OK);
    container_key_drop(&key);
    cr_assert_eq(container_key_open(t.domain_id, t.key, &key), ERR_OK);
    cr_assert_eq(open_with(sealed, ""), ERR_OK);
}
