/* SPDX-License-Identifier: Apache-2.0 */
/* Tests a worker's rules for session copies, with the additions that a daemon would supply. */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/core/audit/record.h"
#include "proto/blob_offsets.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/session_copy.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture k;
static struct worker_fixture_made stored;
static struct buf copy;
static const struct bytes none;
static const struct copy_destroyer nobody;

static void begin(void)
{
    BUF_SCOPED narrower = { 0 };
    worker_fixture_open(&k);
    k.next_id = 1;
    cr_assert_eq(worker_fixture_secret(&k, CKM_AES_KEY_GEN, 32, NULL, &stored), ERR_OK);
    cr_assert_eq(template_put_bool(&narrower, CKA_DECRYPT, false), ERR_OK);
    worker_fixture_request(&k, CORE_COPY, FIXTURE_USER);
    k.request.number = BLOB_SESSION;
    k.request.section[CORE_IN(COPY, blob)] = buf_bytes(&stored.blob);
    k.request.section[CORE_IN(COPY, template)] = buf_bytes(&narrower);
    k.request.section[CORE_IN(COPY, object_id)] = worker_fixture_id(&k);
    k.request.section[CORE_IN(COPY, follow)] = bytes_of_text("1");
    cr_assert_eq(worker_fixture_answer(&k), ERR_OK);
    copy = worker_fixture_take(&k, CORE_OUT(COPY, blob));
}

static void end(void)
{
    buf_drop(&copy);
    worker_fixture_made_drop(&stored);
    worker_fixture_close(&k);
}

TestSuite(hsm_session_copy, .init = begin, .fini = end);

static enum err use(unsigned command, const struct buf *blob)
{
    return worker_fixture_operate(&k, command, CKM_AES_ECB, blob, none,
                                  bytes_of_text("sixteen bytes..."), none);
}

static enum err use_with(unsigned command, struct copy_destroyer destroyer, struct bytes key)
{
    BUF_SCOPED joined = { 0 };
    TRY(buf_append(&joined, buf_bytes(&copy), LIMIT_BLOB));
    TRY(buf_append(&joined, bytes_of(&destroyer, sizeof destroyer), LIMIT_BLOB));
    TRY(buf_append(&joined, key, LIMIT_BLOB));
    return use(command, &joined);
}

static struct copy_destroyer destroy(uint64_t login, const struct buf *key)
{
    struct copy_destroyer d;
    worker_fixture_request(&k, CORE_DESTROY_CHECK, login);
    k.request.section[CORE_IN(DESTROY_CHECK, blob)] = buf_bytes(key);
    cr_assert_eq(worker_fixture_answer(&k), ERR_OK);
    cr_assert_eq(k.reply.section[CORE_OUT(DESTROY_CHECK, destroyer)].size, sizeof d);
    memcpy(&d, k.reply.section[CORE_OUT(DESTROY_CHECK, destroyer)].data, sizeof d);
    return d;
}

Test(hsm_session_copy, a_changed_or_missing_link_is_refused)
{
    struct session_copy parts;
    cr_assert(session_copy_parse(buf_bytes(&copy), &parts));
    cr_expect_eq(use(CORE_ENCRYPT, &copy), ERR_OK);
    for (size_t i = copy.size - parts.link.size; i < copy.size; i++) {
        copy.data[i] ^= 1;
        cr_expect_eq(use(CORE_ENCRYPT, &copy), ERR_REFUSED, "byte %zu", i);
        copy.data[i] ^= 1;
    }
    copy.size -= parts.link.size;
    cr_expect_eq(use(CORE_ENCRYPT, &copy), ERR_REFUSED);
    copy.data[BLOB_AT_MARK] = 0;
    cr_expect_eq(use(CORE_ENCRYPT, &copy), ERR_REFUSED);
}

Test(hsm_session_copy, only_the_login_that_destroyed_this_key_keeps_it)
{
    FIXTURE_MADE_SCOPED other = { 0 };
    k.next_id = 1;
    cr_assert_eq(worker_fixture_secret(&k, CKM_AES_KEY_GEN, 32, NULL, &other), ERR_OK);
    cr_assert(id_equal(other.blob.data + BLOB_AT_OBJECT_ID, session_copy_origin(buf_bytes(&copy))));
    const struct copy_destroyer own = destroy(FIXTURE_USER, &stored.blob);
    cr_expect_eq(use_with(CORE_ENCRYPT, own, none), ERR_OK);
    cr_expect_eq(use_with(CORE_ENCRYPT, own, buf_bytes(&other.blob)), ERR_OK);
    cr_expect_eq(use_with(CORE_ENCRYPT, nobody, none), ERR_NOTFOUND);
    cr_expect_eq(use_with(CORE_ENCRYPT, nobody, buf_bytes(&other.blob)), ERR_NOTFOUND);
    cr_expect_eq(use_with(CORE_ENCRYPT, destroy(FIXTURE_OTHER_LOGIN, &stored.blob), none),
                 ERR_NOTFOUND);
    cr_expect_eq(use_with(CORE_ENCRYPT, destroy(FIXTURE_USER, &other.blob), none), ERR_NOTFOUND);
}

Test(hsm_session_copy, a_rebuilt_copy_is_as_narrow_as_both_keys)
{
    FIXTURE_MADE_SCOPED changed = { 0 };
    BUF_SCOPED narrower = { 0 };
    struct session_copy parts;
    cr_assert(session_copy_parse(buf_bytes(&copy), &parts));
    memmove(copy.data + BLOB_OVERHEAD, parts.link.data, parts.link.size);
    copy.size = BLOB_OVERHEAD + parts.link.size;
    put_u32(copy.data + BLOB_AT_LEN_A, 0);
    put_u32(copy.data + BLOB_AT_LEN_K, 0);
    cr_expect_eq(use(CORE_ENCRYPT, &copy), ERR_REFUSED);
    cr_expect_eq(use_with(CORE_ENCRYPT, nobody, buf_bytes(&stored.blob)), ERR_OK);
    cr_expect_eq(use_with(CORE_DECRYPT, nobody, buf_bytes(&stored.blob)), ERR_KEY_USAGE);
    cr_assert_eq(template_put_bool(&narrower, CKA_ENCRYPT, false), ERR_OK);
    cr_assert_eq(worker_fixture_change(&k, &stored.blob, &narrower, &changed), ERR_OK);
    cr_expect_eq(use_with(CORE_ENCRYPT, nobody, buf_bytes(&changed.blob)), ERR_KEY_USAGE);
}

Test(hsm_session_copy, the_audit_log_names_the_stored_key)
{
    uint8_t id[ID_SIZE];
    audit_object_of(buf_bytes(&copy), id);
    cr_expect(id_equal(id, stored.blob.data + BLOB_AT_OBJECT_ID));
}
