/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that comparison time does not reveal how much of a guess is correct (attack 49). Times a
 * wrong first byte against a wrong last byte for every secret that a core compares: a password's
 * check value, a key's authorization data, a ticket's tag, a MAC and a blob's tag.
 *
 *     oracle_compare [samples]
 *
 * It measures the comparing function (for the MAC, the worker's operation), where a difference is
 * easier to detect than over loopback. The positive control compares the check value byte by byte
 * and stops at the first difference. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/key/pkcs11_numbers.h"
#include "sks/record.h"
#include "sks/smk/smk.h"
#include "sks/membership/ticket.h"
#include "tests/lib/timing.h"
#include "tests/lib/fixture/worker.h"

#define MAC 32u
#define SALT 16u
#define LEAKS 32u
#define PASSWORD "correct horse"

static const struct bytes none;
static const uint8_t owner[ID_SIZE] = { 2 }, kk_id[ID_SIZE] = { 3 }, tk[CRYPT_KEY] = { 9 };
static struct worker_fixture fixture;
static struct buf mac_key, blob;
static struct record_row row;
static uint8_t dk[RECORD_DK], pka[SEAL_PKA], ticket[BLOB_TICKET_SIZE], mac[MAC];
static const uint8_t right[MAC]; /* all zeros: the value that the positive control compares with */

static void must(bool good, const char *what)
{
    if (!good) {
        printf("not ok row_49: %s\n", what);
        exit(1);
    }
}

/* The secret under test, which is made wrong in its first byte (class 0) or its last (class 1). */
static struct guess {
    uint8_t *at;
    size_t size;
    uint8_t first, last; /* the bits currently flipped in those two bytes */
} guess;

static void set_wrong(uint8_t first, uint8_t last)
{
    guess.at[0] ^= (uint8_t)(guess.first ^ first);
    guess.at[guess.size - 1] ^= (uint8_t)(guess.last ^ last);
    guess.first = first;
    guess.last = last;
}

static void spoil(unsigned class)
{
    set_wrong((uint8_t)(1 - class), (uint8_t) class);
}

static enum err compare_password(void)
{
    return record_row_compare(&row, owner, dk);
}

static enum err compare_pka(void)
{
    return seal_pka_check(bytes_of_text(PASSWORD), pka);
}

static enum err compare_ticket(void)
{
    static struct ticket t;
    return ticket_open(bytes_of(ticket, sizeof ticket), tk, owner, &t);
}

static enum err compare_mac(void)
{
    return worker_fixture_operate(&fixture, CORE_VERIFY, CKM_SHA256_HMAC, &mac_key, none,
                                  bytes_of_text("message"), bytes_of(mac, MAC));
}

static enum err compare_blob(void)
{
    static uint8_t plain[LIMIT_BLOB];
    const struct seal_source source = { .now = fixture.wall_s };
    struct seal_opened opened;
    return seal_open(buf_bytes(&blob), &fixture.ring, &source, SEAL_K, plain, sizeof plain,
                     &opened);
}

/* The positive control: a comparison that stops at the first difference. It is repeated so that the
 * leak shows even on a busy machine. */
static enum err compare_leaky(void)
{
    const volatile uint8_t *a = row.check, *b = right;
    const enum err e = compare_password();
    for (unsigned n = 0; n < LEAKS; n++) {
        for (size_t i = 0; i < sizeof row.check && a[i] == b[i]; i++) {
        }
    }
    return e;
}

/* -- set up ------------------------------------------------------------------------------- */

static void make_row(void)
{
    row = (struct record_row){
        .role = 6, .log_n = RECORD_LOGN_KEYRING, .max_fail = 10, .flags = RECORD_NO_WRAP
    };
    must(record_row_set(&row, owner, kk_id, bytes_of_text(PASSWORD), NULL) == ERR_OK &&
             record_derive(&row, owner, bytes_of_text(PASSWORD), dk) == ERR_OK,
         "a row of a record");
}

static void make_ticket(void)
{
    struct ticket t = {
        .role = 6, .epoch = 1, .issued = fixture.wall_s, .expires = fixture.wall_s + 60
    };
    memcpy(t.keyring_id, owner, ID_SIZE);
    t.family[0] = t.client_spki[0] = t.kk[0] = t.ts[0] = 1;
    must(smk_kk_id(t.kk, owner, t.kk_id) == ERR_OK && ticket_seal(&t, tk, ticket) == ERR_OK,
         "a ticket");
}

static void make_keys(void)
{
    static const uint8_t secret[32] = { 5 };
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = SEAL_KEY_GENERIC,
                                   .bits = 256,
                                   .usage = SEAL_SIGN | SEAL_VERIFY,
                                   .material = bytes_of(secret, sizeof secret) };
    static const uint8_t salt[SALT] = { 6 };
    mac_key = worker_fixture_seal(&fixture, &info);
    blob = worker_fixture_seal(&fixture, &info);
    must(worker_fixture_operate(&fixture, CORE_SIGN, CKM_SHA256_HMAC, &mac_key, none,
                                bytes_of_text("message"), none) == ERR_OK &&
             fixture.reply.section[0].size == MAC,
         "a MAC");
    memcpy(mac, fixture.reply.section[0].data, MAC);
    must(seal_pka_make(bytes_of_text(PASSWORD), salt, pka) == ERR_OK, "an authorization");
}

/* -- measurement -- */

static const struct compared *now;
static const struct compared {
    const char *name;
    enum err (*compare)(void);
    enum err wrong;
} secrets[] = {
    { "row_49_password", compare_password, ERR_PIN_INCORRECT },
    { "row_49_authorization_of_a_key", compare_pka, ERR_PIN_INCORRECT },
    { "row_49_ticket", compare_ticket, ERR_BAD_TAG },
    { "row_49_mac", compare_mac, ERR_SIGNATURE_INVALID },
    { "row_49_blob", compare_blob, ERR_BAD_TAG },
};
#define SECRETS (sizeof secrets / sizeof secrets[0])

static enum err answer;
static void run(void)
{
    answer = now->compare();
}
static void evaluate(void)
{
    must(answer == now->wrong, now->name);
}

static struct guess guess_of(size_t i)
{
    const struct guess all[SECRETS] = {
        { row.check, sizeof row.check, 0, 0 },
        { pka + SALT, SEAL_PKA - SALT, 0, 0 },
        { ticket + sizeof ticket - CRYPT_TAG, CRYPT_TAG, 0, 0 },
        { mac, MAC, 0, 0 },
        { blob.data + blob.size - BLOB_TAG, BLOB_TAG, 0, 0 },
    };
    return all[i];
}

static int measure(size_t i, size_t samples)
{
    char name[96];
    const struct timing_case c = { name, spoil, run, evaluate, false };
    now = &secrets[i];
    guess = guess_of(i);
    (void)snprintf(name, sizeof name, "%s_first_and_last_byte_take_the_same_time", now->name);
    must(now->compare() == ERR_OK, "a right one is taken");
    const int failed = timing_check(&c, samples);
    set_wrong(0, 0);
    return failed;
}

static int measure_leak(size_t samples)
{
    static const struct compared leaky = { "row_49_twin", compare_leaky, ERR_PIN_INCORRECT };
    const struct timing_case c = { "row_49_the_measure_sees_a_comparison_that_stops_early", spoil,
                                   run, evaluate, true };
    memset(row.check, 0, sizeof row.check); /* equals `right`, but no longer matches dk */
    now = &leaky;
    guess = guess_of(0);
    return timing_check(&c, samples);
}

int main(int argc, char **argv)
{
    const size_t samples = argc > 1 ? strtoull(argv[1], NULL, 10) : 20000;
    int failed = 0;
#ifdef RINGKEEP_ASAN
    printf("skip oracle_compare: sanitizers have times of their own\n");
    return 0;
#endif
    worker_fixture_open(&fixture);
    must(samples > 0 && freopen("/dev/null", "w", stderr) != NULL,
         "set up"); /* hides logged refusals */
    make_row();
    make_ticket();
    make_keys();
    for (size_t i = 0; i < SECRETS; i++) {
        failed |= measure(i, samples);
    }
    failed |= measure_leak(samples);
    buf_drop(&mac_key);
    buf_drop(&blob);
    worker_fixture_close(&fixture);
    return failed;
}
