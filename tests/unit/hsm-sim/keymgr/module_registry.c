/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the rules for loading a module that the core must enforce whatever its daemon sends. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/crypt/base64.h"
#include "proto/module.h"
#include "proto/policy.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"
#include "tests/lib/module_samples.h"

#define PIN "password-of-role"

static struct fixture c;
static struct keymgr_fixture_keyring kr;
static uint64_t po;

static enum err edit(unsigned command, const struct bytes *sections, unsigned count)
{
    static struct fixture_reply reply;
    fixture_ask(&c, command, po, 0, sections, count, &reply);
    if (reply.error == ERR_OK) {
        kr.size = reply.section[0].size;
        memcpy(kr.record, reply.section[0].data, kr.size);
    }
    return reply.error;
}

static enum err load(const struct module_file *sent,
                     const struct module_file *meant,
                     unsigned role,
                     const uint8_t *ts)
{
    char consent[MODULE_CONSENT + 1];
    uint8_t ticket[BLOB_TICKET_SIZE];
    struct fixture_envelope e;
    module_consent(&meant->entry, consent);
    cr_assert_eq(fixture_login_core(&c, ROLE_PO, FIXTURE_PO, &po), ERR_OK);
    cr_assert_eq(fixture_login(&c, &kr, role, PIN, ticket), ERR_OK);
    fixture_seal(
        &c,
        &(struct fixture_pin){
            .command = ENVELOPE_SET, .kr_id = c.status.core_id, .new_pin = consent, .ts = ts },
        &e);
    const struct bytes in[] = { { kr.record, kr.size },
                                bytes_of(&sent->entry.manifest, sizeof sent->entry.manifest),
                                sent->signature,
                                { e.challenge, sizeof e.challenge },
                                { e.envelope, sizeof e.envelope },
                                { ticket, sizeof ticket } };
    return edit(CORE_MODULE_LOAD, in, 6);
}

static struct module_file decode(const char *text, struct buf *storage)
{
    struct module_file file;
    cr_assert_eq(base64_to(text, strlen(text), storage, LIMIT_MODULE_FILE), ERR_OK);
    cr_assert_null(module_file_verify(buf_bytes(storage), &file));
    return file;
}

Test(module_registry, loading_a_module_needs_po_and_krso_consent_and_refuses_downgrades)
{
    BUF_SCOPED a = { 0 }, b = { 0 };
    fixture_must_found(&c);
    fixture_must_keyring(&c, KEYMGR_IDENTITY_SINGLE, "first-password", &kr);
    cr_assert_eq(fixture_password(&c, &kr, ROLE_KRCO, "first-password", PIN, 0), ERR_OK);
    const struct module_file one = decode(module_sample_1, &a), two = decode(module_sample_2, &b);
    struct module_file altered = two;
    altered.entry.manifest.hash[0] ^= 1;
    cr_expect_eq(load(&two, &two, ROLE_KRSO, fixture_ts), ERR_POLICY);
    keymgr_test_policy(c.keymgr, POLICY_HSM_MODULES, 1);
    cr_expect_eq(load(&altered, &altered, ROLE_KRSO, fixture_ts), ERR_MODULE_INVALID);
    cr_expect_eq(load(&one, &two, ROLE_KRSO, fixture_ts), ERR_REFUSED, "a substitute");
    cr_expect_eq(load(&two, &two, ROLE_KRCO, fixture_ts), ERR_REFUSED, "without the KRSO");
    cr_expect_neq(load(&two, &two, ROLE_KRSO, NULL), ERR_OK, "the daemon's own envelope");
    cr_assert_eq(load(&two, &two, ROLE_KRSO, fixture_ts), ERR_OK);
    const struct bytes in[] = { { kr.record, kr.size }, bytes_of_text("pay") };
    cr_assert_eq(edit(CORE_MODULE_UNLOAD, in, 2), ERR_OK);
    cr_expect_eq(load(&one, &one, ROLE_KRSO, fixture_ts), ERR_MODULE_INVALID);
    fixture_drop(&c);
}
