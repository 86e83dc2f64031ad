/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens PIN envelopes, import envelopes and values revealed to a client. envelope_login.c
 * handles login keys, and envelope_text.c the text forms. Pure functions on top of base/crypt;
 * thread-safe. */
#include "proto/envelope_purpose.h"

#include <string.h>

#include "base/codec.h"
#include "base/crypt/digest.h"
#include "base/crypt/key_box.h"
#include "base/wipe.h"

#define PIN_PLAIN 545u /* command, len, new_len, PIN 255, new PIN 255, ts 32 */
#define AT_PIN 3u
#define AT_NEW_PIN (AT_PIN + LIMIT_PASSWORD)
#define AT_TS (AT_NEW_PIN + LIMIT_PASSWORD)
#define AAD_MAX (8u + ENVELOPE_IMPORT_CONTEXT)

_Static_assert(AT_TS + ENVELOPE_TS == PIN_PLAIN, "PIN envelope's plain text");
_Static_assert(32u + PIN_PLAIN + CRYPT_TAG == ENVELOPE_PIN, "PIN envelope");

static const uint8_t zero_iv[12]; /* safe because each key encrypts one envelope */

/* ---- Contexts ---- */

void envelope_pin_context(const struct envelope_context *c, uint8_t out[ENVELOPE_PIN_CONTEXT])
{
    struct byte_writer w = writer_of(out, ENVELOPE_PIN_CONTEXT);
    write_bytes(&w, c->cluster_id, sizeof c->cluster_id);
    write_bytes(&w, c->challenge, sizeof c->challenge);
    write_bytes(&w, c->kr_id, sizeof c->kr_id);
    write_u8(&w, c->role);
    write_bytes(&w, c->client_spki, sizeof c->client_spki);
}

void envelope_import_context(const struct envelope_context *c,
                             struct bytes template_list,
                             uint8_t out[ENVELOPE_IMPORT_CONTEXT])
{
    struct byte_writer w = writer_of(out, ENVELOPE_IMPORT_CONTEXT);
    write_bytes(&w, c->cluster_id, sizeof c->cluster_id);
    write_bytes(&w, c->challenge, sizeof c->challenge);
    write_bytes(&w, c->kr_id, sizeof c->kr_id);
    write_bytes(&w, c->client_spki, sizeof c->client_spki);
    digest_sha256(&template_list, 1, write_reserve(&w, DIGEST_SIZE));
}

/* Builds the envelope's additional authenticated data, label || context. */
static struct bytes binding_aad(const struct hybrid_use *b, uint8_t out[AAD_MAX])
{
    const size_t label_size = strlen(b->label);
    memcpy(out, b->label, label_size);
    memcpy(out + label_size, b->context.data, b->context.size);
    return bytes_of(out, label_size + b->context.size);
}

/* ---- PIN envelope ---- */

void envelope_pin_wipe(struct envelope_pin *p)
{
    bytes_wipe(p, sizeof(*p));
}

/* Checks that the command has the PINs that it needs. */
static bool lengths_fit(unsigned command, size_t pin, size_t new_pin)
{
    static const struct {
        bool pin, new_pin;
    } has[] = {
        [ENVELOPE_LOGIN] = { true, false },     [ENVELOPE_CHANGE] = { true, true },
        [ENVELOPE_SET] = { false, true },       [ENVELOPE_ENTER] = { true, false },
        [ENVELOPE_USE] = { true, true },        [ENVELOPE_INIT_TOKEN] = { true, false },
        [ENVELOPE_ENTER_STC] = { true, false }, [ENVELOPE_ROTATE] = { true, true },
        [ENVELOPE_REPLACE] = { true, true },    [ENVELOPE_UNSEAL] = { true, false },
    };
    if (command < ENVELOPE_LOGIN || command > ENVELOPE_UNSEAL ||
        (command == ENVELOPE_USE && new_pin != ID_SIZE)) {
        return false;
    }
    return (pin > 0) == has[command].pin && (new_pin > 0) == has[command].new_pin;
}

enum err envelope_pin_fill(unsigned command,
                           struct bytes pin,
                           struct bytes new_pin,
                           const uint8_t *ts,
                           struct envelope_pin *out)
{
    __attribute__((cleanup(envelope_pin_wipe))) struct envelope_pin p = { .command =
                                                                              (uint8_t)command };
    if (pin.size > LIMIT_PASSWORD || new_pin.size > LIMIT_PASSWORD) {
        return ERR_PIN_LENGTH;
    }
    if (!lengths_fit(command, pin.size, new_pin.size)) {
        return ERR_PIN_LENGTH;
    }
    p.pin_size = (uint8_t)pin.size;
    p.new_pin_size = (uint8_t)new_pin.size;
    bytes_copy(p.pin, pin);
    bytes_copy(p.new_pin, new_pin);
    if (ts != NULL) {
        memcpy(p.ts, ts, ENVELOPE_TS);
    } else {
        TRY(crypt_random(p.ts, ENVELOPE_TS));
    }
    *out = p;
    return ERR_OK;
}

static void encode_pin(const struct envelope_pin *p, uint8_t plain[PIN_PLAIN])
{
    memset(plain, 0, PIN_PLAIN);
    plain[0] = p->command;
    plain[1] = p->pin_size;
    plain[2] = p->new_pin_size;
    memcpy(plain + AT_PIN, p->pin, p->pin_size);
    memcpy(plain + AT_NEW_PIN, p->new_pin, p->new_pin_size);
    memcpy(plain + AT_TS, p->ts, ENVELOPE_TS);
}

static bool padded(const uint8_t *field, size_t used)
{
    return bytes_all_zero(bytes_of(field + used, LIMIT_PASSWORD - used));
}

static enum err decode_pin(const uint8_t plain[PIN_PLAIN], struct envelope_pin *out)
{
    if (!lengths_fit(plain[0], plain[1], plain[2])) {
        return ERR_BAD_CONTENT;
    }
    if (!padded(plain + AT_PIN, plain[1]) || !padded(plain + AT_NEW_PIN, plain[2])) {
        return ERR_BAD_CONTENT;
    }
    out->command = plain[0];
    out->pin_size = plain[1];
    out->new_pin_size = plain[2];
    memcpy(out->pin, plain + AT_PIN, LIMIT_PASSWORD);
    memcpy(out->new_pin, plain + AT_NEW_PIN, LIMIT_PASSWORD);
    memcpy(out->ts, plain + AT_TS, ENVELOPE_TS);
    return ERR_OK;
}

static struct hybrid_use pin_binding(const uint8_t context[ENVELOPE_PIN_CONTEXT])
{
    const struct hybrid_use b = { "pin", bytes_of(context, ENVELOPE_PIN_CONTEXT) };
    return b;
}

enum err envelope_pin_seal_with(struct hybrid_public to,
                                const uint8_t context[ENVELOPE_PIN_CONTEXT],
                                const struct envelope_pin *pin,
                                const uint8_t e_private[32],
                                uint8_t *out)
{
    const struct hybrid_use b = pin_binding(context);
    uint8_t aad[AAD_MAX];
    uint8_t made[LIMIT_PIN_ENVELOPE];
    uint8_t plain[PIN_PLAIN];
    if (!lengths_fit(pin->command, pin->pin_size, pin->new_pin_size)) {
        return ERR_PIN_LENGTH;
    }
    encode_pin(pin, plain);
    const enum err e =
        key_box_seal(&b, to, e_private, binding_aad(&b, aad), bytes_of(plain, sizeof(plain)), made);
    bytes_wipe(plain, sizeof(plain));
    if (e == ERR_OK) {
        memcpy(out, made, envelope_pin_size(to.kem != NULL));
    }
    return e;
}

enum err envelope_pin_seal_to(struct hybrid_public to,
                              const uint8_t context[ENVELOPE_PIN_CONTEXT],
                              const struct envelope_pin *pin,
                              uint8_t *out)
{
    return envelope_pin_seal_with(to, context, pin, NULL, out);
}

enum err envelope_pin_open_as(struct bytes envelope,
                              struct hybrid_private own,
                              const uint8_t context[ENVELOPE_PIN_CONTEXT],
                              struct envelope_pin *out)
{
    const struct hybrid_use b = pin_binding(context);
    uint8_t aad[AAD_MAX];
    uint8_t copy[LIMIT_PIN_ENVELOPE];
    uint8_t plain[PIN_PLAIN];
    if (envelope.size != envelope_pin_size(own.seed != NULL)) {
        return ERR_MALFORMED;
    }
    memcpy(copy, envelope.data, envelope.size);
    TRY(key_box_open(&b, own, binding_aad(&b, aad), bytes_of(copy, envelope.size), plain));
    const enum err e = decode_pin(plain, out);
    bytes_wipe(plain, sizeof(plain));
    return e;
}

enum err envelope_pin_check_set(const struct envelope_pin *p, const uint8_t ticket_ts[ENVELOPE_TS])
{
    if (p->command != ENVELOPE_SET) {
        return ERR_OK;
    }
    const bool same = secret_equal(bytes_of(p->ts, ENVELOPE_TS), bytes_of(ticket_ts, ENVELOPE_TS));
    REQUIRE(same, ERR_REFUSED);
    return ERR_OK;
}

/* ---- Import envelope ---- */

static struct hybrid_use import_binding(const uint8_t context[ENVELOPE_IMPORT_CONTEXT])
{
    const struct hybrid_use b = { "import", bytes_of(context, ENVELOPE_IMPORT_CONTEXT) };
    return b;
}

enum err envelope_import_seal_with(struct hybrid_public to,
                                   const uint8_t context[ENVELOPE_IMPORT_CONTEXT],
                                   struct bytes material,
                                   const uint8_t e_private[32],
                                   uint8_t *out)
{
    SECRET_SCOPED plain = { 0 };
    const struct hybrid_use b = import_binding(context);
    uint8_t aad[AAD_MAX];
    if (material.size > LIMIT_IMPORT_MATERIAL) {
        return ERR_TOO_LARGE;
    }
    TRY(secret_alloc(&plain, material.size + 4));
    struct byte_writer w = writer_of(plain.data, plain.size);
    write_u32(&w, (uint32_t)material.size);
    write_span(&w, material);
    if (to.kem != NULL) {
        hybrid_mark(out);
        out += HYBRID_MARK;
    }
    return key_box_seal(&b, to, e_private, binding_aad(&b, aad), secret_bytes(&plain), out);
}

enum err envelope_import_seal_to(struct hybrid_public to,
                                 const uint8_t context[ENVELOPE_IMPORT_CONTEXT],
                                 struct bytes material,
                                 uint8_t *out)
{
    return envelope_import_seal_with(to, context, material, NULL, out);
}

enum err envelope_import_key_as(const uint8_t *share,
                                struct hybrid_private own,
                                const uint8_t context[ENVELOPE_IMPORT_CONTEXT],
                                uint8_t k[CRYPT_KEY])
{
    const struct hybrid_use b = import_binding(context);
    return hybrid_receive(own, share, &b, k);
}

enum err envelope_import_open(struct bytes envelope,
                              const uint8_t k[CRYPT_KEY],
                              const uint8_t context[ENVELOPE_IMPORT_CONTEXT],
                              uint8_t *out,
                              size_t *size)
{
    const struct hybrid_use b = import_binding(context);
    uint8_t aad[AAD_MAX];
    if (envelope.size < ENVELOPE_IMPORT_OVERHEAD || envelope.size > ENVELOPE_IMPORT_MAX) {
        return ERR_MALFORMED;
    }
    struct byte_reader in = reader_of(envelope);
    read_span(&in, CRYPT_KEY); /* the ephemeral public key, from which k was derived */
    const struct bytes sealed = read_span(&in, in.left - CRYPT_TAG);
    const uint8_t *tag = in.at;
    TRY(gcm_unseal(k, zero_iv, binding_aad(&b, aad), sealed, tag, out));
    struct byte_reader plain = reader_of(bytes_of(out, sealed.size));
    const struct bytes material = read_string(&plain, LIMIT_IMPORT_MATERIAL);
    if (!reader_done(&plain)) {
        bytes_wipe(out, sealed.size);
        return ERR_BAD_CONTENT;
    }
    memmove(out, material.data, material.size);
    bytes_wipe(out + material.size, sealed.size - material.size);
    *size = material.size;
    return ERR_OK;
}

#define KEY_PURPOSE_TYPE 0xd24b0002u

void envelope_key_purpose(unsigned purpose,
                          const uint8_t object_id[ID_SIZE],
                          uint8_t out[ENVELOPE_KEY_PURPOSE])
{
    struct byte_writer w = writer_of(out, ENVELOPE_KEY_PURPOSE);
    write_u32(&w, KEY_PURPOSE_TYPE);
    write_u32(&w, 1 + ID_SIZE);
    write_u8(&w, (uint8_t)purpose);
    write_bytes(&w, object_id, ID_SIZE);
}

/* ---- Revealed values ---- */

enum err envelope_reveal_key(const uint8_t ts[ENVELOPE_TS],
                             const uint8_t request_id[ID_SIZE],
                             uint8_t k[CRYPT_KEY])
{
    return crypt_hk(bytes_of(ts, ENVELOPE_TS), bytes_of(NULL, 0), "reveal",
                    bytes_of(request_id, ID_SIZE), k, CRYPT_KEY);
}

static enum err reveal_with(const uint8_t k[CRYPT_KEY],
                            const uint8_t request_id[ID_SIZE],
                            struct bytes value,
                            const uint8_t nonce[CRYPT_NONCE],
                            uint8_t *out)
{
    uint8_t *sealed = out + CRYPT_NONCE;
    memcpy(out, nonce, CRYPT_NONCE);
    return xaes_seal_once(k, nonce, bytes_of(request_id, ID_SIZE), value, sealed,
                          sealed + value.size);
}

enum err envelope_reveal_seal_key(const uint8_t k[CRYPT_KEY],
                                  const uint8_t request_id[ID_SIZE],
                                  struct bytes value,
                                  uint8_t *out)
{
    uint8_t nonce[CRYPT_NONCE];
    TRY(crypt_nonce(nonce, sizeof(nonce)));
    return reveal_with(k, request_id, value, nonce, out);
}

enum err envelope_reveal_seal_with(const uint8_t ts[ENVELOPE_TS],
                                   const uint8_t request_id[ID_SIZE],
                                   struct bytes value,
                                   const uint8_t nonce[CRYPT_NONCE],
                                   uint8_t *out)
{
    KEY_SCOPED(k);
    TRY(envelope_reveal_key(ts, request_id, k));
    return reveal_with(k, request_id, value, nonce, out);
}

enum err envelope_reveal_seal(const uint8_t ts[ENVELOPE_TS],
                              const uint8_t request_id[ID_SIZE],
                              struct bytes value,
                              uint8_t *out)
{
    uint8_t nonce[CRYPT_NONCE];
    TRY(crypt_nonce(nonce, sizeof(nonce)));
    return envelope_reveal_seal_with(ts, request_id, value, nonce, out);
}

enum err envelope_reveal_open(struct bytes sealed,
                              const uint8_t ts[ENVELOPE_TS],
                              const uint8_t request_id[ID_SIZE],
                              uint8_t *out)
{
    KEY_SCOPED(k);
    if (sealed.size < ENVELOPE_REVEAL_OVERHEAD) {
        return ERR_MALFORMED;
    }
    const size_t size = sealed.size - ENVELOPE_REVEAL_OVERHEAD;
    const uint8_t *body = sealed.data + CRYPT_NONCE;
    TRY(envelope_reveal_key(ts, request_id, k));
    return xaes_unseal_once(k, sealed.data, bytes_of(request_id, ID_SIZE), bytes_of(body, size),
                            body + size, out);
}
