/* SPDX-License-Identifier: Apache-2.0 */
/* The role rows of a record: their encoding, the password check and key wrapping. record_derive
 * and record_row_delay run scrypt, which is slow and needs much memory. Thread-safe. */
#include <assert.h>
#include <string.h>

#include "base/codec.h"
#include "base/wipe.h"
#include "proto/password_form.h"
#include "sks/record.h"
#include "sks/scrypt_cost.h"

#define ROW_FLAGS (RECORD_MUST_CHANGE | RECORD_LOCKED | RECORD_NO_WRAP)
#define SCRYPT_R 8u
#define SCRYPT_P 1u
#define WRAP_AAD (2u * ID_SIZE + 1u)

enum { COMMAND_CHANGE = 2, COMMAND_SET = 3 };

static bool log_n_fits(unsigned log_n)
{
    return log_n >= scrypt_cost_minimum() && log_n <= RECORD_LOGN_MAX;
}

static enum err check_row(const struct record_row *row)
{
    const bool no_wrap = (row->flags & RECORD_NO_WRAP) != 0;
    const bool of_core = row->role == RECORD_HSM_SO || row->role == RECORD_AUDITOR;
    if (row->role < RECORD_HSM_SO || row->role > RECORD_CU || (of_core && !no_wrap)) {
        return ERR_BAD_CONTENT;
    }
    if ((row->flags & ~ROW_FLAGS) != 0 || !log_n_fits(row->log_n) || row->max_fail == 0) {
        return ERR_BAD_CONTENT;
    }
    REQUIRE(!row->fast || row->role >= RECORD_KRSO, ERR_BAD_CONTENT);
    return ERR_OK;
}

void record_row_encode(const struct record_row *row, uint8_t out[RECORD_ROW])
{
    struct byte_writer w = writer_of(out, RECORD_ROW);
    write_u8(&w, row->role);
    write_u8(&w, row->flags);
    write_u8(&w, row->log_n);
    write_u8(&w, SCRYPT_R);
    write_u8(&w, SCRYPT_P);
    write_u8(&w, row->max_fail);
    write_u8(&w, row->fast);
    write_zeros(&w, 1);
    write_u64(&w, row->changed_at);
    write_bytes(&w, row->salt, sizeof row->salt);
    write_bytes(&w, row->check, sizeof row->check);
    write_bytes(&w, row->wrap, sizeof row->wrap);
}

enum err record_row_decode(const uint8_t in[RECORD_ROW], struct record_row *out)
{
    struct record_row row = { 0 };
    struct byte_reader r = reader_of(bytes_of(in, RECORD_ROW));
    row.role = read_u8(&r);
    row.flags = read_u8(&r);
    row.log_n = read_u8(&r);
    REQUIRE(read_u8(&r) == SCRYPT_R, ERR_BAD_CONTENT);
    REQUIRE(read_u8(&r) == SCRYPT_P, ERR_BAD_CONTENT);
    row.max_fail = read_u8(&r);
    const uint8_t derivation = read_u8(&r);
    REQUIRE(derivation <= 1, ERR_BAD_CONTENT);
    row.fast = derivation == 1;
    read_zeros(&r, 1);
    row.changed_at = read_u64(&r);
    read_bytes(&r, row.salt, sizeof row.salt);
    read_bytes(&r, row.check, sizeof row.check);
    read_bytes(&r, row.wrap, sizeof row.wrap);
    REQUIRE(reader_done(&r), ERR_BAD_CONTENT);
    TRY(check_row(&row));
    const bool no_wrap = (row.flags & RECORD_NO_WRAP) != 0;
    REQUIRE(bytes_all_zero(bytes_of(row.wrap, sizeof row.wrap)) == no_wrap, ERR_BAD_CONTENT);
    *out = row;
    return ERR_OK;
}

/* ---- Passwords ---- */

/* scrypt begins with HMAC, which pads short keys with zeros, so "x" and "x\0" would be the same
 * password. No client types a zero byte, so such passwords are refused. */
enum err record_derive(const struct record_row *row,
                       const uint8_t owner_id[ID_SIZE],
                       struct bytes password,
                       uint8_t dk[RECORD_DK])
{
    uint8_t salt[32 + ID_SIZE + 1];
    if (password.size == 0 || password.size > LIMIT_PASSWORD ||
        password.data[password.size - 1] == 0) {
        return ERR_PIN_LENGTH;
    }
    if (!log_n_fits(row->log_n)) {
        return ERR_BAD_CONTENT;
    }
    struct byte_writer w = writer_of(salt, sizeof salt);
    write_bytes(&w, row->salt, sizeof row->salt);
    write_bytes(&w, owner_id, ID_SIZE);
    write_u8(&w, row->role);
    if (row->fast) {
        return crypt_hk(password, bytes_of(salt, sizeof salt), "role-password", bytes_of(NULL, 0),
                        dk, RECORD_DK);
    }
    return crypt_scrypt(password, bytes_of(salt, sizeof(salt)), row->log_n, dk, RECORD_DK);
}

void record_row_delay(const struct record_row *row, struct bytes password)
{
    PAIR_SCOPED(unused);
    if (row->fast) {
        (void)!crypt_scrypt(password, bytes_of(row->salt, sizeof row->salt), row->log_n, unused,
                            RECORD_DK);
    }
}

/* Writes owner_id || role || kk_id, the wrap's AAD. The password check omits kk_id. */
static void wrap_context(const uint8_t owner_id[ID_SIZE],
                         unsigned role,
                         const uint8_t *kk_id,
                         uint8_t out[WRAP_AAD])
{
    struct byte_writer w = writer_of(out, WRAP_AAD);
    write_bytes(&w, owner_id, ID_SIZE);
    write_u8(&w, (uint8_t)role);
    if (kk_id != NULL) {
        write_bytes(&w, kk_id, ID_SIZE);
    }
}

static enum err make_check(const uint8_t owner_id[ID_SIZE],
                           unsigned role,
                           const uint8_t dk[RECORD_DK],
                           uint8_t check[16])
{
    uint8_t context[WRAP_AAD];
    wrap_context(owner_id, role, NULL, context);
    return crypt_hk(bytes_of(dk, RECORD_DK), bytes_of(NULL, 0), "role-check",
                    bytes_of(context, ID_SIZE + 1), check, 16);
}

static enum err make_wrap_key(const uint8_t context[WRAP_AAD],
                              const uint8_t dk[RECORD_DK],
                              uint8_t wk[CRYPT_KEY])
{
    return crypt_hk(bytes_of(dk, RECORD_DK), bytes_of(NULL, 0), "role-wrap",
                    bytes_of(context, WRAP_AAD), wk, CRYPT_KEY);
}

enum err record_row_compare(const struct record_row *row,
                            const uint8_t owner_id[ID_SIZE],
                            const uint8_t dk[RECORD_DK])
{
    uint8_t check[16];
    TRY(make_check(owner_id, row->role, dk, check));
    const bool same = secret_equal(bytes_of(check, 16), bytes_of(row->check, 16));
    bytes_wipe(check, sizeof(check));
    REQUIRE(same, ERR_PIN_INCORRECT);
    return ERR_OK;
}

enum err record_row_unwrap(const struct record_row *row,
                           const uint8_t owner_id[ID_SIZE],
                           const uint8_t kk_id[ID_SIZE],
                           const uint8_t dk[RECORD_DK],
                           uint8_t kk[CRYPT_KEY])
{
    static const uint8_t iv[12];
    KEY_SCOPED(wk);
    KEY_SCOPED(key);
    uint8_t context[WRAP_AAD];
    uint8_t id[ID_SIZE];
    if ((row->flags & RECORD_NO_WRAP) != 0) {
        return ERR_WRONG_STATE;
    }
    wrap_context(owner_id, row->role, kk_id, context);
    TRY(make_wrap_key(context, dk, wk));
    TRY(gcm_unseal(wk, iv, bytes_of(context, sizeof(context)), bytes_of(row->wrap, CRYPT_KEY),
                   row->wrap + CRYPT_KEY, key));
    TRY(smk_kk_id(key, owner_id, id));
    if (!id_equal(id, kk_id)) {
        return ERR_BAD_CONTENT;
    }
    memcpy(kk, key, CRYPT_KEY);
    return ERR_OK;
}

static enum err make_wrap(struct record_row *row,
                          const uint8_t owner_id[ID_SIZE],
                          const uint8_t kk_id[ID_SIZE],
                          const uint8_t dk[RECORD_DK],
                          const uint8_t kk[CRYPT_KEY])
{
    static const uint8_t iv[12];
    KEY_SCOPED(wk);
    uint8_t context[WRAP_AAD];
    uint8_t id[ID_SIZE];
    TRY(smk_kk_id(kk, owner_id, id));
    if (!id_equal(id, kk_id)) {
        return ERR_BAD_CONTENT;
    }
    wrap_context(owner_id, row->role, kk_id, context);
    TRY(make_wrap_key(context, dk, wk));
    return gcm_seal(wk, iv, bytes_of(context, sizeof(context)), bytes_of(kk, CRYPT_KEY), row->wrap,
                    row->wrap + CRYPT_KEY);
}

enum err record_row_rewrap(struct record_row *row,
                           const uint8_t owner_id[ID_SIZE],
                           const uint8_t kk_id[ID_SIZE],
                           const uint8_t dk[RECORD_DK],
                           const uint8_t kk[CRYPT_KEY])
{
    if (record_row_compare(row, owner_id, dk) != ERR_OK) {
        return ERR_LOGIN_REQUIRED;
    }
    if ((row->flags & RECORD_NO_WRAP) != 0) {
        return ERR_OK;
    }
    return make_wrap(row, owner_id, kk_id, dk, kk);
}

enum err record_row_set_with(struct record_row *row,
                             const uint8_t owner_id[ID_SIZE],
                             const uint8_t kk_id[ID_SIZE],
                             struct bytes password,
                             const uint8_t *kk,
                             const uint8_t salt[32])
{
    PAIR_SCOPED(dk);
    struct record_row r = *row;
    r.fast = r.fast && password_form_matches(password);
    TRY(check_row(&r));
    assert((kk == NULL) == ((r.flags & RECORD_NO_WRAP) != 0));
    memcpy(r.salt, salt, 32);
    memset(r.wrap, 0, sizeof(r.wrap));
    TRY(record_derive(&r, owner_id, password, dk));
    TRY(make_check(owner_id, r.role, dk, r.check));
    if (kk != NULL) {
        TRY(make_wrap(&r, owner_id, kk_id, dk, kk));
    }
    *row = r;
    return ERR_OK;
}

enum err record_row_set(struct record_row *row,
                        const uint8_t owner_id[ID_SIZE],
                        const uint8_t kk_id[ID_SIZE],
                        struct bytes password,
                        const uint8_t *kk)
{
    uint8_t salt[32];
    TRY(crypt_random(salt, sizeof(salt)));
    return record_row_set_with(row, owner_id, kk_id, password, kk, salt);
}

enum err record_row_command_check(const struct record_row *row, unsigned command)
{
    const bool sets_password = command == COMMAND_CHANGE || command == COMMAND_SET;
    REQUIRE((row->flags & RECORD_MUST_CHANGE) == 0 || sets_password, ERR_REFUSED);
    return ERR_OK;
}
