/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes the messages between daemon, worker and key manager, and holds the table of
 * core operations generated from proto/table/core.def. Stateless and thread-safe. */
#include "proto/core.h"

#include <assert.h>
#include <string.h>

#include "base/codec.h"

/* Field offsets in the heads of requests and replies. Every signature passes through both, and
 * fixed offsets take fewer instructions than base/codec.h. */
enum { TOTAL_SIZE = 4, SEALED_SIZE = 56 };
enum {
    REQUEST_RESERVED = 2,
    REQUEST_HANDLE = 8,
    REQUEST_MECHANISM = 16,
    REQUEST_NUMBER = 24,
    REQUEST_ID = 32,
    REQUEST_OPERATION = 48,
    REQUEST_SIZES = 64,
    REQUEST_ADDRESS = 96,
    REQUEST_ACCOUNT = 112
};
enum { REPLY_NUMBER = 8, REPLY_RESERVED = 16, REPLY_SIZES = 24 };
_Static_assert(REQUEST_ACCOUNT + LIMIT_ACCOUNT == CORE_REQUEST_HEAD, "the account ends the head");

#define STATE_ANY CORE_UNINITIALISED
#define STATE_INITIALISED CORE_INITIALISED
#define STATE_AUTHORIZED CORE_AUTHORIZED
#define REPEATS_ALWAYS true
#define REPEATS_NEVER false
#define REPEATS_UNLESS(section) true
#define SINGLE_USE_ALWAYS no_section
#define SINGLE_USE_NEVER no_section
#define SINGLE_USE_UNLESS(section) section
#define SEALED CORE_STC_SEALED
#define REPLAYABLE CORE_STC_REPLAYABLE
#define UNSEALED CORE_STC_UNSEALED
#define CONDITIONAL CORE_STC_CONDITIONAL

enum row_position {
#define COMMAND(number, name, ...) ROW_##name,
#include "proto/table/core.def"
#undef COMMAND
    ROW_COUNT
};

#define IN(name, size) size,
#define NONE 0
static const struct core_command_row rows[ROW_COUNT] = {
#define COMMAND(number, name, runs, handler, state, roles, leaves, repeats, stc, request, reply)   \
    [ROW_##name] = { number,                                                                       \
                     #name,                                                                        \
                     CORE_RUNS_##runs,                                                             \
                     STATE_##state,                                                                \
                     ROLES_##roles,                                                                \
                     CORE_LEAVES_##leaves,                                                         \
                     REPEATS_##repeats,                                                            \
                     CORE_IN(name, SINGLE_USE_##repeats),                                          \
                     stc,                                                                          \
                     { request } },
#include "proto/table/core.def"
#undef COMMAND
};
#undef IN
#undef NONE

/* These operations share code that indexes sections by name, so their layouts must agree. */
#define SAME(a, b, name) _Static_assert(CORE_IN(a, name) == CORE_IN(b, name), #a ", " #b ": " #name)
#define SAME_USE(a, b)                                                                             \
    SAME(a, b, blob);                                                                              \
    SAME(a, b, parameter);                                                                         \
    SAME(a, b, authorization)
SAME_USE(SIGN, VERIFY);
SAME_USE(ENCRYPT, VERIFY);
SAME_USE(DECRYPT, VERIFY);
SAME_USE(DERIVE, DECAPSULATE);
SAME(ENCAPSULATE, DECAPSULATE, object_id);
SAME(UNWRAP, DERIVE, template);
SAME(COPY, DERIVE, template);
SAME(GRANT_USE, GRANT, object_id);
SAME(KEY_TRY, GRANT, object_id);
SAME(PASSWORD, LOGIN, reserved_at);
SAME(PASSWORD_ROTATE, LOGIN, reserved_at);
SAME(CONTEXT, LOGIN, reserved_at);
SAME(KEYRING_COPY, LOGIN, reserved_at);
SAME(ROLE_PASSWORD, LOGIN_CORE, cluster_record);
SAME(ROLE_RESET, LOGIN_CORE, cluster_record);
SAME(DELEGATION_LOGIN, LOGIN_CORE, cluster_record);

void core_role_encode(const struct core_role *r, uint8_t out[CORE_ROLE_SIZE])
{
    struct byte_writer w = writer_of(out, CORE_ROLE_SIZE);
    write_u8(&w, r->role);
    write_u8(&w, r->flags);
    write_u8(&w, r->failures);
    write_u8(&w, r->max_failures);
    write_zeros(&w, 4);
    write_u64(&w, r->wait_s);
}

enum err core_role_decode(struct bytes b, struct core_role *out)
{
    struct byte_reader in = reader_of(b);
    struct core_role r = { 0 };
    r.role = read_u8(&in);
    r.flags = read_u8(&in);
    r.failures = read_u8(&in);
    r.max_failures = read_u8(&in);
    read_zeros(&in, 4);
    r.wait_s = read_u64(&in);
    REQUIRE(reader_done(&in) && r.role < ROLE_COUNT, ERR_PROTOCOL);
    *out = r;
    return ERR_OK;
}

/* Maps an operation's number to its row's position + 1, or 0 if there is none. */
static const uint16_t row_of[CORE_COMMAND_NUMBERS] = {
#define COMMAND(number, name, ...) [number] = ROW_##name + 1,
#include "proto/table/core.def"
#undef COMMAND
};

const struct core_command_row *core_command_find(unsigned command)
{
    if (command >= CORE_COMMAND_NUMBERS || row_of[command] == 0) {
        return NULL;
    }
    return &rows[row_of[command] - 1];
}

static size_t sum_sizes(const struct bytes *section)
{
    size_t sum = 0;
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        sum += section[i].size;
    }
    return sum;
}

size_t core_request_size(const struct core_request *r)
{
    return CORE_REQUEST_HEAD + sum_sizes(r->section) + r->sealed.size;
}

size_t core_reply_size(const struct core_reply *r)
{
    return CORE_REPLY_HEAD + sum_sizes(r->section) + r->sealed.size;
}

static void put_sizes(const struct bytes *section, uint8_t *sizes)
{
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        put_u32(sizes + (size_t)4 * i, (uint32_t)section[i].size);
    }
}

static void put_sections(const struct bytes *section, struct bytes sealed, uint8_t *at)
{
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        if (section[i].size > 0) {
            memcpy(at, section[i].data, section[i].size);
            at += section[i].size;
        }
    }
    bytes_copy(at, sealed);
}

void core_request_encode(const struct core_request *r, uint8_t *out)
{
    size_t total = core_request_size(r);
    assert(total <= UINT32_MAX && r->command <= UINT16_MAX);
    memset(out, 0, CORE_REQUEST_HEAD);
    put_u16(out, (uint16_t)r->command);
    put_u32(out + TOTAL_SIZE, (uint32_t)total);
    put_u64(out + REQUEST_HANDLE, r->handle);
    put_u64(out + REQUEST_MECHANISM, r->mechanism);
    put_u64(out + REQUEST_NUMBER, r->number);
    memcpy(out + REQUEST_ID, r->request_id, sizeof r->request_id);
    put_u64(out + REQUEST_OPERATION, r->origin.operation);
    memcpy(out + REQUEST_ADDRESS, r->origin.address, sizeof r->origin.address);
    memcpy(out + REQUEST_ACCOUNT, r->origin.account, sizeof r->origin.account);
    put_sizes(r->section, out + REQUEST_SIZES);
    put_u64(out + SEALED_SIZE, r->sealed.size);
    put_sections(r->section, r->sealed, out + CORE_REQUEST_HEAD);
}

void core_reply_encode_head(const struct core_reply *r, uint8_t out[CORE_REPLY_HEAD])
{
    size_t total = core_reply_size(r);
    assert(total <= UINT32_MAX);
    memset(out, 0, CORE_REPLY_HEAD);
    put_u32(out, (uint32_t)r->error);
    put_u32(out + TOTAL_SIZE, (uint32_t)total);
    put_u64(out + REPLY_NUMBER, r->number);
    put_sizes(r->section, out + REPLY_SIZES);
    put_u64(out + SEALED_SIZE, r->sealed.size);
}

void core_reply_encode(const struct core_reply *r, uint8_t *out)
{
    core_reply_encode_head(r, out);
    put_sections(r->section, r->sealed, out + CORE_REPLY_HEAD);
}

/* Splits body into its sections and the bytes after them (*rest). Returns false on overrun. */
static bool get_sections(struct bytes body,
                         const uint8_t *sizes,
                         struct bytes *section,
                         struct bytes *rest)
{
    size_t left = body.size;
    const uint8_t *at = body.data;
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        size_t size = get_u32(sizes + (size_t)4 * i);
        if (size > left) {
            return false;
        }
        section[i] = bytes_of(at, size);
        at += size;
        left -= size;
    }
    *rest = bytes_of(at, left);
    return true;
}

enum err core_request_decode(struct bytes b, struct core_request *out)
{
    struct core_request r = { 0 };
    const struct core_command_row *row;
    if (b.size < CORE_REQUEST_HEAD || get_u32(b.data + TOTAL_SIZE) != b.size ||
        get_u16(b.data + REQUEST_RESERVED) != 0) {
        return ERR_PROTOCOL;
    }
    r.command = get_u16(b.data);
    row = core_command_find(r.command);
    if (row == NULL) {
        return ERR_PROTOCOL;
    }
    r.handle = get_u64(b.data + REQUEST_HANDLE);
    r.mechanism = get_u64(b.data + REQUEST_MECHANISM);
    r.number = get_u64(b.data + REQUEST_NUMBER);
    memcpy(r.request_id, b.data + REQUEST_ID, sizeof r.request_id);
    r.origin.operation = get_u64(b.data + REQUEST_OPERATION);
    memcpy(r.origin.address, b.data + REQUEST_ADDRESS, sizeof r.origin.address);
    memcpy(r.origin.account, b.data + REQUEST_ACCOUNT, sizeof r.origin.account);
    if (!get_sections(bytes_of(b.data + CORE_REQUEST_HEAD, b.size - CORE_REQUEST_HEAD),
                      b.data + REQUEST_SIZES, r.section, &r.sealed) ||
        r.sealed.size != get_u64(b.data + SEALED_SIZE)) {
        return ERR_PROTOCOL;
    }
    if (!core_command_fits(row, &r)) {
        return ERR_TOO_LARGE;
    }
    *out = r;
    return ERR_OK;
}

enum err core_reply_decode(struct bytes b, struct core_reply *out)
{
    struct core_reply r = { 0 };
    if (b.size < CORE_REPLY_HEAD || get_u32(b.data + TOTAL_SIZE) != b.size ||
        get_u64(b.data + REPLY_RESERVED) != 0) {
        return ERR_PROTOCOL;
    }
    r.error = err_from_wire(get_u32(b.data));
    r.number = get_u64(b.data + REPLY_NUMBER);
    if (!get_sections(bytes_of(b.data + CORE_REPLY_HEAD, b.size - CORE_REPLY_HEAD),
                      b.data + REPLY_SIZES, r.section, &r.sealed) ||
        r.sealed.size != get_u64(b.data + SEALED_SIZE)) {
        return ERR_PROTOCOL;
    }
    *out = r;
    return ERR_OK;
}

void core_status_encode(const struct core_status *s, uint8_t out[CORE_STATUS_SIZE])
{
    struct byte_writer w = writer_of(out, CORE_STATUS_SIZE);
    write_u32(&w, s->state);
    write_u32(&w, s->mtk_in_state);
    write_bytes(&w, s->core_id, sizeof s->core_id);
    write_bytes(&w, s->cluster_id, sizeof s->cluster_id);
    write_bytes(&w, s->id_pub, sizeof s->id_pub);
    write_bytes(&w, s->ak_pub, sizeof s->ak_pub);
    write_bytes(&w, s->smk_id, sizeof s->smk_id);
    write_u64(&w, s->membership_version);
    write_u64(&w, s->lk_version);
    write_u64(&w, s->handles);
    write_u64(&w, s->wall_s);
    write_u64(&w, s->scrypt_waiting);
    write_u32(&w, s->isolated);
    write_u32(&w, s->locked);
    write_u64(&w, s->policies);
    write_u32(&w, s->unhealthy);
    write_u64(&w, s->clock_ahead_s);
    write_u32(&w, s->tampered);
    write_u64(&w, s->tamper_s);
    write_u8(&w, s->suite);
    write_u8(&w, s->backup_suite);
    write_u8(&w, s->luna_lockout);
    write_u8(&w, s->erasure);
    write_u64(&w, s->erased_s);
    write_bytes(&w, s->co_stamp, sizeof s->co_stamp);
    write_bytes(&w, s->unseal_key, sizeof s->unseal_key);
    write_u8(&w, s->unseal_key_due);
    write_u8(&w, s->unsealed_by_key);
    write_zeros(&w, w.left);
}

enum err core_status_decode(struct bytes b, struct core_status *out)
{
    struct byte_reader in = reader_of(b);
    struct core_status s = { 0 };
    REQUIRE(b.size == CORE_STATUS_SIZE, ERR_PROTOCOL);
    s.state = read_u32(&in);
    s.mtk_in_state = read_u32(&in);
    read_bytes(&in, s.core_id, sizeof s.core_id);
    read_bytes(&in, s.cluster_id, sizeof s.cluster_id);
    read_bytes(&in, s.id_pub, sizeof s.id_pub);
    read_bytes(&in, s.ak_pub, sizeof s.ak_pub);
    read_bytes(&in, s.smk_id, sizeof s.smk_id);
    s.membership_version = read_u64(&in);
    s.lk_version = read_u64(&in);
    s.handles = read_u64(&in);
    s.wall_s = read_u64(&in);
    s.scrypt_waiting = read_u64(&in);
    s.isolated = read_u32(&in);
    s.locked = read_u32(&in);
    s.policies = read_u64(&in);
    s.unhealthy = read_u32(&in);
    s.clock_ahead_s = read_u64(&in);
    s.tampered = read_u32(&in);
    s.tamper_s = read_u64(&in);
    s.suite = read_u8(&in);
    s.backup_suite = read_u8(&in);
    s.luna_lockout = read_u8(&in);
    s.erasure = read_u8(&in);
    s.erased_s = read_u64(&in);
    read_bytes(&in, s.co_stamp, sizeof s.co_stamp);
    read_bytes(&in, s.unseal_key, sizeof s.unseal_key);
    s.unseal_key_due = read_u8(&in);
    s.unsealed_by_key = read_u8(&in);
    read_zeros(&in, in.left);
    if (in.bad || s.state > CORE_AUTHORIZED || s.mtk_in_state > 1 || s.isolated > 1 ||
        s.locked > 1 || s.unhealthy > 1 || s.tampered > 1 || s.erasure >= CORE_ERASURES) {
        return ERR_PROTOCOL;
    }
    *out = s;
    return ERR_OK;
}

bool core_status_co_stamp(const struct core_status *s, char out[CORE_STAMP_TEXT])
{
    const struct bytes stamp = bytes_of(s->co_stamp, sizeof s->co_stamp);
    (void)hex_from(stamp, out);
    return !bytes_all_zero(stamp);
}

/* Field offsets in an encoded struct keymgr_keys. The bytes from KEYS_END on must be zero. */
enum {
    KEYS_KEYRING = 0,
    KEYS_SMK = 16,
    KEYS_KK = 32,
    KEYS_FAMILY = 48,
    KEYS_BK = 64,
    KEYS_PUB = 96,
    KEYS_ROLE = 128,
    KEYS_HAS_BK = 132,
    KEYS_EXPIRES = 136,
    KEYS_POLICIES = 144,
    KEYS_CK = 152,
    KEYS_NOW = 184,
    KEYS_CLIENT = 192,
    KEYS_AUDIT = 224,
    KEYS_ANNEX = 228,
    KEYS_COPY = 232,
    KEYS_END = 296
};

void keymgr_keys_encode(const struct keymgr_keys *k, uint8_t out[KEYMGR_KEYS_SIZE])
{
    memset(out, 0, KEYMGR_KEYS_SIZE);
    memcpy(out + KEYS_KEYRING, k->keyring_id, ID_SIZE);
    memcpy(out + KEYS_SMK, k->smk_id, ID_SIZE);
    memcpy(out + KEYS_KK, k->kk_id, ID_SIZE);
    memcpy(out + KEYS_FAMILY, k->family, ID_SIZE);
    memcpy(out + KEYS_BK, k->bk, sizeof k->bk);
    memcpy(out + KEYS_PUB, k->pub, sizeof k->pub);
    memcpy(out + KEYS_CK, k->ck, sizeof k->ck);
    put_u32(out + KEYS_ROLE, k->role);
    put_u32(out + KEYS_HAS_BK, k->has_bk);
    put_u64(out + KEYS_EXPIRES, k->expires);
    put_u64(out + KEYS_POLICIES, k->policies);
    put_u64(out + KEYS_NOW, k->now_s);
    memcpy(out + KEYS_CLIENT, k->client_spki, sizeof k->client_spki);
    put_u32(out + KEYS_AUDIT, k->audit);
    put_u32(out + KEYS_ANNEX, k->annex);
    memcpy(out + KEYS_COPY, &k->copy, sizeof k->copy);
}

enum err keymgr_keys_decode(struct bytes b, struct keymgr_keys *out)
{
    if (b.size != KEYMGR_KEYS_SIZE ||
        !bytes_all_zero(bytes_of(b.data + KEYS_END, KEYMGR_KEYS_SIZE - KEYS_END)) ||
        get_u32(b.data + KEYS_HAS_BK) > 1) {
        return ERR_PROTOCOL;
    }
    memcpy(out->keyring_id, b.data + KEYS_KEYRING, ID_SIZE);
    memcpy(out->smk_id, b.data + KEYS_SMK, ID_SIZE);
    memcpy(out->kk_id, b.data + KEYS_KK, ID_SIZE);
    memcpy(out->family, b.data + KEYS_FAMILY, ID_SIZE);
    memcpy(out->bk, b.data + KEYS_BK, sizeof out->bk);
    memcpy(out->pub, b.data + KEYS_PUB, sizeof out->pub);
    memcpy(out->ck, b.data + KEYS_CK, sizeof out->ck);
    out->role = get_u32(b.data + KEYS_ROLE);
    out->has_bk = get_u32(b.data + KEYS_HAS_BK);
    out->expires = get_u64(b.data + KEYS_EXPIRES);
    out->policies = get_u64(b.data + KEYS_POLICIES);
    out->now_s = get_u64(b.data + KEYS_NOW);
    memcpy(out->client_spki, b.data + KEYS_CLIENT, sizeof out->client_spki);
    out->audit = get_u32(b.data + KEYS_AUDIT);
    out->annex = get_u32(b.data + KEYS_ANNEX);
    memcpy(&out->copy, b.data + KEYS_COPY, sizeof out->copy);
    return ERR_OK;
}

bool core_command_fits(const struct core_command_row *row, const struct core_request *r)
{
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        if (r->section[i].size > row->limit[i]) {
            return false;
        }
    }
    return true;
}

enum err core_request_check(const struct core_request *r, const struct core_command_row **row)
{
    const struct core_command_row *found = core_command_find(r->command);
    if (found == NULL || found->runs == CORE_RUNS_INTERNAL) {
        return ERR_USAGE;
    }
    if (!core_command_fits(found, r) || core_request_size(r) > LIMIT_RING_LARGE) {
        return ERR_TOO_LARGE;
    }
    *row = found;
    return ERR_OK;
}
