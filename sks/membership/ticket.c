/* SPDX-License-Identifier: Apache-2.0 */
/* Seals, opens, checks and refreshes login tickets. Pure functions on top of base/crypt;
 * thread-safe.
 *
 * Format 4, in the notation of docs/internals/formats.md. A ticket is a 264-byte proof of login
 * that any member's core can open:
 *
 *   0 H(17)   8 tk_id 16   24 keyring_id 16   40 nonce 24   64 XA(TK, nonce, these 64) of:
 *     0 u8 role (5 to 8)   1 u8 flags (2: no KK, 8: STC), 4 zero   6 u16 rotation   8 u64 epoch
 *    16 u64 issued   24 u64 expires   32 u64 last hour (currently zero)   40 family 16
 *    56 SPKI hash of the client 32   88 kk_id 16   104 KK 32   136 ts 32   168 16 zero
 *
 * A core compares the SPKI hash with the client key that the daemon reports. The core cannot
 * verify that report, so a compromised daemon can use any ticket that it receives. For a valid
 * ticket (ticket_reason), the core returns a random 64-bit handle; beyond 65,536 handles it
 * evicts the oldest idle one. A worker caches a handle's keys for only one second, since it
 * cannot rely on the daemon to revoke them. This also limits what a compromised worker finds.
 *
 * After six hours, a client renews its ticket, which needs no password. The new ticket keeps the
 * family, an id to which session keys are bound. Where `relogin` is allowed, the family is
 * HK(KK, ts, "family", keyring, client, epoch, role, flags), so a client that logs in again with
 * the same ts keeps its session keys. Otherwise the family is random. */
#include "sks/membership/ticket.h"

#include <string.h>

#include "base/codec.h"
#include "sks/record.h"
#include "sks/smk/smk.h"

#define AHEAD_S 300u

void ticket_wipe(struct ticket *t)
{
    bytes_wipe(t, sizeof(*t));
}

/* Checks that the ticket's fields are valid and consistent with each other. */
static enum err check_content(const struct ticket *t)
{
    uint8_t id[ID_SIZE] = { 0 };
    const bool no_kk = (t->flags & TICKET_NO_KK) != 0;
    if (t->role < RECORD_KRSO || t->role > RECORD_CU ||
        (t->flags & ~(TICKET_NO_KK | TICKET_STC)) != 0) {
        return ERR_BAD_CONTENT;
    }
    if (t->issued >= t->expires || (t->hard_expiry > 0 && t->expires > t->hard_expiry)) {
        return ERR_BAD_CONTENT;
    }
    if (bytes_all_zero(bytes_of(t->family, ID_SIZE))) {
        return ERR_BAD_CONTENT;
    }
    if (no_kk && !bytes_all_zero(bytes_of(t->kk, CRYPT_KEY))) {
        return ERR_BAD_CONTENT;
    }
    if (!no_kk) {
        TRY(smk_kk_id(t->kk, t->keyring_id, id));
    }
    REQUIRE(id_equal(id, t->kk_id), ERR_BAD_CONTENT);
    return ERR_OK;
}

static void encode(const struct ticket *t, uint8_t out[BLOB_TICKET_SEALED])
{
    struct byte_writer w = writer_of(out, BLOB_TICKET_SEALED);
    write_u8(&w, t->role);
    write_u8(&w, t->flags);
    write_zeros(&w, 4);
    write_u16(&w, t->rotation);
    write_u64(&w, t->epoch);
    write_u64(&w, t->issued);
    write_u64(&w, t->expires);
    write_u64(&w, t->hard_expiry);
    write_bytes(&w, t->family, sizeof t->family);
    write_bytes(&w, t->client_spki, sizeof t->client_spki);
    write_bytes(&w, t->kk_id, sizeof t->kk_id);
    write_bytes(&w, t->kk, sizeof t->kk);
    write_bytes(&w, t->ts, sizeof t->ts);
    write_zeros(&w, 16);
}

static enum err decode(const uint8_t in[BLOB_TICKET_SEALED], struct ticket *t)
{
    struct byte_reader r = reader_of(bytes_of(in, BLOB_TICKET_SEALED));
    t->role = read_u8(&r);
    t->flags = read_u8(&r);
    read_zeros(&r, 4);
    t->rotation = read_u16(&r);
    t->epoch = read_u64(&r);
    t->issued = read_u64(&r);
    t->expires = read_u64(&r);
    t->hard_expiry = read_u64(&r);
    read_bytes(&r, t->family, sizeof t->family);
    read_bytes(&r, t->client_spki, sizeof t->client_spki);
    read_bytes(&r, t->kk_id, sizeof t->kk_id);
    read_bytes(&r, t->kk, sizeof t->kk);
    read_bytes(&r, t->ts, sizeof t->ts);
    read_zeros(&r, 16);
    REQUIRE(reader_done(&r), ERR_BAD_CONTENT);
    return check_content(t);
}

enum err ticket_seal_with(const struct ticket *t,
                          const uint8_t tk[CRYPT_KEY],
                          const uint8_t nonce[CRYPT_NONCE],
                          uint8_t out[BLOB_TICKET_SIZE])
{
    uint8_t plain[BLOB_TICKET_SEALED];
    uint8_t *sealed = out + BLOB_TICKET_HEADER;
    TRY(check_content(t));
    struct byte_writer w = writer_of(out, BLOB_TICKET_HEADER);
    blob_prefix_write(BLOB_TICKET, write_reserve(&w, BLOB_PREFIX));
    TRY(smk_tk_id(tk, write_reserve(&w, ID_SIZE)));
    write_bytes(&w, t->keyring_id, sizeof t->keyring_id);
    write_bytes(&w, nonce, CRYPT_NONCE);
    encode(t, plain);
    const enum err e =
        xaes_seal_once(tk, nonce, bytes_of(out, BLOB_TICKET_HEADER), bytes_of(plain, sizeof(plain)),
                       sealed, sealed + BLOB_TICKET_SEALED);
    bytes_wipe(plain, sizeof(plain));
    return e;
}

enum err ticket_seal(const struct ticket *t,
                     const uint8_t tk[CRYPT_KEY],
                     uint8_t out[BLOB_TICKET_SIZE])
{
    uint8_t nonce[CRYPT_NONCE];
    TRY(crypt_nonce(nonce, sizeof(nonce)));
    return ticket_seal_with(t, tk, nonce, out);
}

enum err ticket_open(struct bytes sealed,
                     const uint8_t tk[CRYPT_KEY],
                     const uint8_t keyring_id[ID_SIZE],
                     struct ticket *out)
{
    TICKET_SCOPED t = { 0 };
    uint8_t copy[BLOB_TICKET_SIZE];
    uint8_t plain[BLOB_TICKET_SEALED];
    uint8_t id[ID_SIZE];
    struct blob_ticket_header h;
    if (sealed.size != sizeof(copy)) {
        return ERR_MALFORMED;
    }
    memcpy(copy, sealed.data, sizeof(copy));
    TRY(blob_ticket_parse(bytes_of(copy, sizeof(copy)), &h));
    TRY(smk_tk_id(tk, id));
    if (!id_equal(id, h.tk_id) || !id_equal(keyring_id, h.keyring_id)) {
        return ERR_WRONG_KEY;
    }
    TRY(xaes_unseal_once(tk, h.nonce, bytes_of(copy, BLOB_TICKET_HEADER),
                         bytes_of(copy + BLOB_TICKET_HEADER, BLOB_TICKET_SEALED),
                         copy + BLOB_TICKET_HEADER + BLOB_TICKET_SEALED, plain));
    memcpy(t.keyring_id, h.keyring_id, ID_SIZE);
    const enum err e = decode(plain, &t);
    bytes_wipe(plain, sizeof(plain));
    if (e == ERR_OK) {
        *out = t;
    }
    return e;
}

enum err ticket_reason(const struct ticket *t, const struct ticket_rules *rules)
{
    const bool no_kk = (t->flags & TICKET_NO_KK) != 0;
    if (!secret_equal(bytes_of(t->client_spki, 32), bytes_of(rules->client_spki, 32))) {
        return ERR_REFUSED;
    }
    if (t->issued > rules->now && t->issued - rules->now > AHEAD_S) {
        return ERR_CLOCK;
    }
    if (rules->now >= t->expires) {
        return ERR_TICKET_EXPIRED;
    }
    if (t->epoch < rules->floor_epoch || t->epoch < rules->record_epoch) {
        return ERR_TICKET_EXPIRED;
    }
    if (t->epoch > rules->record_epoch) {
        return ERR_TICKET_LATE;
    }
    if (!no_kk && !id_equal(t->kk_id, rules->record_kk_id)) {
        return ERR_TICKET_EXPIRED;
    }
    return ERR_OK;
}

enum err ticket_refresh(struct ticket *t, uint64_t now, uint64_t life_s)
{
    uint64_t expires = now + life_s;
    if (t->hard_expiry > 0 && now >= t->hard_expiry) {
        return ERR_TICKET_EXPIRED;
    }
    if (t->hard_expiry > 0 && expires > t->hard_expiry) {
        expires = t->hard_expiry;
    }
    t->issued = now;
    t->expires = expires;
    return ERR_OK;
}
