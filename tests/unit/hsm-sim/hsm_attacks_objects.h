/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers for hsm_attacks_objects.c and hsm_attacks_wrapping.c: one-line templates, and a fresh
 * worker fixture for each test. */
#ifndef RINGKEEP_TESTS_UNIT_HSM_SIM_HSM_ATTACKS_OBJECTS_H
#define RINGKEEP_TESTS_UNIT_HSM_SIM_HSM_ATTACKS_OBJECTS_H

#include <criterion/criterion.h>

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/envelope.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;
static const struct bytes none;

/* Captures stderr, to which the worker logs. */
static int log_fd;

static void open_fixture(void)
{
    log_fd = memfd_create("log", 0);
    cr_assert(log_fd >= 0 && dup2(log_fd, STDERR_FILENO) >= 0);
    worker_fixture_open(&fixture);
}
static void close_fixture(void)
{
    worker_fixture_close(&fixture);
}
#define ATTACK(name)                                                                               \
    Test(attacks, name, .init = open_fixture, .fini = close_fixture, .timeout = 120)

/* Terminates a list of (boolean attribute, value) pairs. */
#define END 0xffffu
static inline void put_bools(struct buf *t, const uint32_t *pairs)
{
    for (; pairs[0] != END; pairs += 2) {
        cr_assert_eq(template_put_bool(t, pairs[0], pairs[1] != 0), ERR_OK);
    }
}
#define BOOLS(...) ((const uint32_t[]){ __VA_ARGS__, END, 0 })
#define MADE FIXTURE_MADE_SCOPED
/* Returns whether the last log line records a refusal with error `e`. Advances the clock by a
 * second, so that rate limiting does not suppress the next line. */
static inline bool was_logged(enum err e)
{
    char text[257] = "", reason[64];
    struct stat s;
    cr_assert_eq(fstat(log_fd, &s), 0);
    const off_t from = s.st_size > 256 ? s.st_size - 256 : 0;
    cr_assert_gt(pread(log_fd, text, 256, from), 0);
    (void)snprintf(reason, sizeof reason, "class=\"refused\" who=\"worker\" code=\"%s\"",
                   err_name(e));
    text[strlen(text) - 1] = 0; /* strips the final newline */
    const char *line = strrchr(text, '\n');
    fixture.mono_ms += 1000;
    return strstr(line == NULL ? text : line, reason) != NULL;
}
/* Expects the result `want`, and that any refusal was logged. */
#define IS(e, want)                                                                                \
    do {                                                                                           \
        const enum err is_got = (e);                                                               \
        cr_expect_eq(is_got, (want), "%s, not %s", err_name(is_got), err_name(want));              \
        cr_expect(is_got == ERR_OK || was_logged(is_got), "%s left no line", err_name(is_got));    \
    } while (0)

/* Generates an AES-256 key with the given boolean attributes. */
static inline enum err aes(const uint32_t *pairs, struct worker_fixture_made *out)
{
    BUF_SCOPED t = { 0 };
    put_bools(&t, pairs);
    return worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, &t, out);
}
static inline void kek(struct worker_fixture_made *out)
{
    cr_assert_eq(aes(BOOLS(CKA_WRAP, 1, CKA_UNWRAP, 1), out), ERR_OK);
}
static inline void extractable_key(struct worker_fixture_made *out)
{
    cr_assert_eq(aes(BOOLS(CKA_EXTRACTABLE, 1), out), ERR_OK);
}
/* Builds a template of class, key type and boolean attributes, for unwrap, derive and import. */
static inline void key_template(struct buf *t, uint64_t class, uint64_t type, const uint32_t *pairs)
{
    cr_assert_eq(template_put_u64(t, CKA_CLASS, class), ERR_OK);
    cr_assert_eq(template_put_u64(t, CKA_KEY_TYPE, type), ERR_OK);
    put_bools(t, pairs);
}
static inline bool flag(const struct buf *a, uint32_t type)
{
    bool on = false;
    cr_assert_eq(template_get_bool(buf_bytes(a), type, &on), ERR_OK, "attribute %x", type);
    return on;
}
static inline enum err encrypt(const struct buf *blob)
{
    static const uint8_t block[16];
    return worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_CBC_PAD, blob,
                                  bytes_of(block, 16), bytes_of(block, 16), none);
}
static inline enum err import(struct bytes material,
                              const struct buf *t,
                              struct worker_fixture_made *out)
{
    static const uint8_t challenge[ID_SIZE] = { 8 };
    const struct bytes c = bytes_of(challenge, sizeof challenge);
    BUF_SCOPED envelope = worker_fixture_envelope(&fixture, buf_bytes(t), c, material);
    worker_fixture_request(&fixture, CORE_IMPORT, FIXTURE_USER);
    fixture.request.number = BLOB_TOKEN;
    fixture.request.section[0] = buf_bytes(t);
    fixture.request.section[1] = c;
    fixture.request.section[2] = buf_bytes(&envelope);
    fixture.request.section[3] = worker_fixture_id(&fixture);
    TRY(worker_fixture_answer(&fixture));
    out->blob = worker_fixture_take(&fixture, 0);
    out->a = worker_fixture_take(&fixture, 1);
    return ERR_OK;
}

#endif
