/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes each sealed format twice: as raw untrusted bytes, and sealed with the right key so that
 * the parser behind the authentication tag is reached too. Whatever a decoder accepts must encode
 * back to the same bytes. */
#include <string.h>

#include "hsm-sim/core/state/state.h"
#include "hsm-sim/core/object/wrapping.h"
#include "proto/envelope.h"
#include "sks/attributes.h"
#include "sks/clone.h"
#include "sks/continuation.h"
#include "sks/membership/invite.h"
#include "sks/smk/seal.h"
#include "sks/smk/box.h"
#include "sks/delegation.h"
#include "sks/membership/ticket.h"
#include "sks/rotation.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/cheap_scrypt.h"
#include "tests/lib/classical_envelope.h"

static const uint8_t key[CRYPT_KEY] = "a key of 32 bytes for everything";
static const uint8_t id[ID_SIZE] = "an id of sixteen", other[ID_SIZE] = "another identity";
static struct smk_opener opener;
static struct seal_ring ring;

static void prepare(void)
{
    static bool initialized;
    if (!initialized) {
        fuzz_must(crypt_init() == ERR_OK, "OpenSSL starts");
        cheap_scrypt_allow(true);
        opener.count = 1;
        memcpy(opener.key[0].key, key, sizeof key);
        memcpy(opener.key[0].smk_id, id, sizeof id);
        seal_ring_init(&ring, id, other);
        fuzz_must(seal_ring_add(&ring, SEAL_BLOB_KEY, id, 0, key) == ERR_OK &&
                      seal_ring_add(&ring, SEAL_PUBLIC_KEY, id, 0, key) == ERR_OK,
                  "a ring of keys");
        initialized = true;
    }
}

/* -- untrusted bytes -- */

static void raw_blob(struct bytes b)
{
    struct blob_header h;
    uint8_t back[BLOB_HEADER];
    if (blob_parse(b, &h) == ERR_OK) {
        blob_header_write(&h, back);
        fuzz_must(memcmp(back, b.data, sizeof back) == 0, "a blob header has one encoding");
    }
    struct bytes rest = b, one;
    while (blob_take(&rest, 48, &one) == ERR_OK) {
        fuzz_must(one.data + one.size + 48 + rest.size == b.data + b.size,
                  "a batch is split within its bounds");
    }
}

static void raw_records(struct bytes b)
{
    struct blob_record_header h;
    (void)blob_record_parse(b, BLOB_RECORD, &h);
    (void)blob_record_parse(b, BLOB_CLUSTER_RECORD, &h);
}

static void raw_membership(struct bytes b)
{
    struct blob_membership_header h;
    struct blob_membership_row row;
    if (blob_membership_parse(b, &h) == ERR_OK) {
        for (unsigned i = 0; i < h.count; i++) {
            blob_membership_row(b, i, &row);
        }
    }
}

static void raw_small(struct bytes b)
{
    struct blob_ticket_header ticket;
    struct blob_invite_header invite;
    struct clone_request request;
    struct membership_signed_heartbeat signed_heartbeat;
    struct envelope_login_key l;
    struct envelope_identities i;
    (void)blob_ticket_parse(b, &ticket);
    (void)blob_invite_parse(b, &invite);
    (void)clone_request_decode(b, &request);
    (void)membership_signed_heartbeat_parse(b, &signed_heartbeat);
    (void)envelope_login_key_parse(b, &l);
    (void)envelope_identities_decode(b, &i);
}

/* Opens a continuation with its own header as the expected context, so that only the tag can reject
 * it. */
static void raw_continuation(struct bytes b)
{
    struct continuation c;
    uint8_t state[CONTINUATION_STATE], again[CONTINUATION_SIZE];
    struct xaes *x = NULL;
    if (continuation_parse(b, &c) != ERR_OK) {
        return;
    }
    fuzz_must(xaes_open(key, &x) == ERR_OK, "a key");
    if (continuation_open(x, &c, b, state) == ERR_OK) {
        fuzz_must(continuation_seal_with(x, &c, state, b.data + CONTINUATION_HEADER - CRYPT_NONCE,
                                         again) == ERR_OK &&
                      bytes_equal(bytes_of(again, sizeof again), b),
                  "a continuation has one encoding");
    }
    xaes_close(x);
}

static void raw_envelopes(struct bytes b)
{
    uint8_t context[ENVELOPE_IMPORT_CONTEXT] = { 0 }, out[ENVELOPE_IMPORT_MAX];
    struct envelope_pin pin;
    size_t size = 0;
    (void)envelope_pin_open(b, key, context, &pin);
    if (b.size <= ENVELOPE_IMPORT_MAX) {
        (void)envelope_import_open(b, key, context, out, &size);
    }
}

/* -- parsers behind the authentication tag -- */

static void state(struct bytes b)
{
    static struct keymgr_state s;
    SECRET_SCOPED back = { 0 };
    memset(&s, 0, sizeof s);
    if (keymgr_state_decode(b, &s) == ERR_OK) {
        fuzz_must(keymgr_state_encode(&s, &back) == ERR_OK, "a state that decodes encodes");
    }
    (void)!keymgr_entry_apply(b, 0, &s);
    fuzz_must(smk_slot_of_file(b).size <= b.size, "a slot lies within its file");
    keymgr_floors_clear(&s.floors);
}

static void set(struct bytes b)
{
    struct smk_set s;
    uint8_t back[SMK_SET_SIZE];
    if (smk_set_decode(b, &s) == ERR_OK) {
        smk_set_encode(&s, back);
        fuzz_must(memcmp(back, b.data, sizeof back) == 0, "an SMK set has one encoding");
    }
}

/* Rotates the first role, and overwrites the section ROTATIONS with the input from any offset. */
static void rotations(struct record *r, struct bytes b)
{
    struct record_row next = r->row[0];
    next.salt[0] ^= 1;
    fuzz_must(rotation_advance(r, &next, true) == ERR_OK, "a role can be rotated");
    const size_t at = ANNEX_HEAD + next.salt[1], left = r->annex.size - at;
    memcpy(r->annex.data + at, b.data, b.size < left ? b.size : left);
    const uint8_t old = rotation_summary(r).old;
    fuzz_must(rotation_prune(r) == ERR_OK && rotation_summary(r).old == old,
              "pruning neither ends nor revives a password");
}

static void record_body(struct bytes b)
{
    static uint8_t sealed[LIMIT_RECORD + 1024];
    struct record r = { 0 };
    struct blob_record_header h = { .kind = BLOB_RECORD, .version = 1, .epoch = 1 };
    if (b.size > LIMIT_RECORD - BLOB_RECORD_HEADER - BLOB_TAG) {
        return;
    }
    memcpy(h.smk_id, id, ID_SIZE);
    memcpy(h.owner_id, id, ID_SIZE);
    h.len = (uint32_t)b.size;
    blob_record_header_write(&h, sealed);
    fuzz_must(xaes_seal_once(key, h.nonce, bytes_of(sealed, BLOB_RECORD_HEADER), b,
                             sealed + BLOB_RECORD_HEADER,
                             sealed + BLOB_RECORD_HEADER + b.size) == ERR_OK,
              "sealing works");
    struct bytes encoded = bytes_of(sealed, BLOB_RECORD_HEADER + b.size + BLOB_TAG);
    if (record_open(encoded, BLOB_RECORD, id, &opener, &r) == ERR_OK) {
        uint8_t again[LIMIT_RECORD];
        size_t size = 0;
        fuzz_must(record_seal_with(&r, &opener, h.nonce, again, &size) == ERR_OK &&
                      bytes_equal(bytes_of(again, size), encoded),
                  "a record has one encoding");
        if (r.row_count > 0) {
            rotations(&r, b);
        }
    }
}

static void ticket_body(struct bytes b)
{
    uint8_t sealed[BLOB_TICKET_SIZE] = { 0 };
    struct ticket t = { 0 };
    if (b.size != BLOB_TICKET_SEALED) {
        return;
    }
    blob_prefix_write(BLOB_TICKET, sealed);
    fuzz_must(smk_tk_id(key, sealed + BLOB_PREFIX) == ERR_OK, "tk_id");
    memcpy(sealed + BLOB_PREFIX + ID_SIZE, id, ID_SIZE);
    const uint8_t *nonce = sealed + BLOB_TICKET_HEADER - CRYPT_NONCE;
    fuzz_must(xaes_seal_once(key, nonce, bytes_of(sealed, BLOB_TICKET_HEADER), b,
                             sealed + BLOB_TICKET_HEADER,
                             sealed + BLOB_TICKET_HEADER + b.size) == ERR_OK,
              "sealing works");
    if (ticket_open(bytes_of(sealed, sizeof sealed), key, id, &t) == ERR_OK) {
        uint8_t again[BLOB_TICKET_SIZE];
        fuzz_must(ticket_seal_with(&t, key, nonce, again) == ERR_OK &&
                      memcmp(again, sealed, sizeof again) == 0,
                  "a ticket has one encoding");
    }
}

static void invite_body(struct bytes b)
{
    uint8_t sealed[BLOB_INVITE_SIZE] = { 0 };
    const uint8_t *nonce = sealed + BLOB_INVITE_HEADER - CRYPT_NONCE;
    struct invite i = { 0 };
    if (b.size != BLOB_INVITE_SIZE - BLOB_INVITE_HEADER - BLOB_TAG) {
        return;
    }
    blob_prefix_write(BLOB_INVITE, sealed);
    memcpy(sealed + BLOB_PREFIX, id, ID_SIZE);
    fuzz_must(xaes_seal_once(key, nonce, bytes_of(sealed, BLOB_INVITE_HEADER), b,
                             sealed + BLOB_INVITE_HEADER,
                             sealed + BLOB_INVITE_HEADER + b.size) == ERR_OK,
              "sealing works");
    (void)invite_open(bytes_of(sealed, sizeof sealed), id, &opener, 1800000000, &i);
}

/* Parses the input as an untrusted core state slot, then round-trips it as a slot's body. */
static void slot(struct bytes b)
{
    BUF_SCOPED sealed = { 0 };
    SECRET_SCOPED body = { 0 };
    uint8_t core_id[ID_SIZE];
    uint64_t sequence = 0;
    (void)smk_slot_core_id(b, core_id);
    (void)smk_slot_open(b, key, id, &sequence, &body);
    secret_drop(&body);
    fuzz_must(smk_slot_seal(key, id, 7, b, &sealed) == ERR_OK &&
                  smk_slot_open(buf_bytes(&sealed), key, id, &sequence, &body) == ERR_OK &&
                  sequence == 7 && bytes_equal(secret_bytes(&body), b),
              "a slot opens as it was sealed");
}

static void clone_parameters(struct bytes b)
{
    struct clone_params p;
    uint8_t back[CLONE_P];
    if (b.size == CLONE_P && clone_params_decode(b.data, &p) == ERR_OK) {
        clone_params_encode(&p, back);
        fuzz_must(memcmp(back, b.data, sizeof back) == 0, "P has one encoding");
    }
}

/* Parses unwrapped key material: a private key in PKCS#8, or a complete sealed key section (K). */
static void unwrapped(struct bytes b)
{
    static uint8_t material[LIMIT_IMPORT_MATERIAL], again[LIMIT_WRAPPED];
    struct wrapping_private found;
    struct key_info info;
    size_t size = 0;
    if (wrapping_decode_private(b, material, sizeof material, &size, &found) == ERR_OK) {
        fuzz_must(size > 0 && size <= sizeof material, "material fits");
    }
    if (wrapping_decode_native(b, &info) == ERR_OK) {
        fuzz_must(wrapping_encode_native(&info, again, sizeof again, &size) == ERR_OK &&
                      bytes_equal(bytes_of(again, size), b),
                  "the whole form has one encoding");
    }
}

/* Parses an object's attribute section (A) and key section (K). Input: u16 size of A, A, K. */
static void sections(struct bytes b)
{
    struct fuzz_input in = fuzz_open(b.data, b.size);
    const unsigned size_a = fuzz_u16(&in);
    const struct bytes a = fuzz_bytes(&in, size_a), k = fuzz_rest(&in);
    struct key_info info;
    const bool opened = seal_k_decode(k, &info) == ERR_OK;
    uint8_t back[LIMIT_BLOB];
    size_t size = 0;
    if (opened) {
        fuzz_must(seal_k_encode(&info, back, sizeof back, &size) == ERR_OK &&
                      bytes_equal(bytes_of(back, size), k),
                  "section K has one encoding");
    }
    for (unsigned kind = BLOB_TOKEN; kind <= BLOB_SYSTEM; kind++) {
        (void)seal_a_check(kind, a, opened ? &info : NULL);
    }
    (void)attributes_check(a, true);
}

/* Opens the input as a complete sealed object. The seed has the right ids and valid tags. */
static void blob(struct bytes b)
{
    struct seal_opened opened = { 0 };
    struct seal_source source = { .now = 1800000000 };
    static uint8_t buffer[LIMIT_BLOB];
    if (seal_open(b, &ring, &source, SEAL_A | SEAL_K, buffer, sizeof buffer, &opened) == ERR_OK) {
        seal_opened_wipe(&opened, buffer, sizeof buffer);
    }
}

static void delegation_body(struct bytes b)
{
    uint8_t sealed[DELEGATION_SIZE] = { 0 }, again[DELEGATION_SIZE];
    struct delegation l = { 0 };
    if (b.size != DELEGATION_SEALED) {
        return;
    }
    blob_prefix_write(BLOB_DELEGATION, sealed);
    fuzz_must(smk_tk_id(key, sealed + 8) == ERR_OK, "an id is made");
    memcpy(sealed + 24, id, ID_SIZE);
    const uint8_t *nonce = sealed + DELEGATION_HEADER - CRYPT_NONCE;
    fuzz_must(xaes_seal_once(key, nonce, bytes_of(sealed, DELEGATION_HEADER), b,
                             sealed + DELEGATION_HEADER,
                             sealed + DELEGATION_HEADER + b.size) == ERR_OK,
              "a body seals");
    if (delegation_open(bytes_of(sealed, sizeof sealed), key, id, &l) == ERR_OK) {
        fuzz_must(delegation_seal_with(&l, key, nonce, again) == ERR_OK &&
                      memcmp(sealed, again, sizeof again) == 0,
                  "a lent power has one encoding");
    }
}

/* Parses an SMK backup as given and then with a valid signature, which anyone can make, and tries
 * to open its key box. */
static void smk_file(struct bytes b)
{
    uint8_t file[SMK_BACKUP], again[SMK_BACKUP_HEAD];
    struct smk_backup backup;
    struct smk_box box;
    (void)smk_backup_read(b, &backup);
    if (b.size != SMK_BACKUP_SIGNED_PART) {
        return;
    }
    memcpy(file, b.data, b.size);
    fuzz_must(ed25519_public(key, file + 72) == ERR_OK && smk_backup_sign(key, file) == ERR_OK,
              "a file is signed");
    if (smk_backup_read(bytes_of(file, sizeof file), &backup) == ERR_OK) {
        smk_backup_head_write(&backup, again);
        fuzz_must(memcmp(again, file, sizeof again) == 0, "a head has one encoding");
        (void)smk_box_open(file + SMK_BACKUP_HEAD, key, file, &box);
    }
}

static void (*const formats[])(struct bytes) = {
    raw_blob,         raw_records, raw_membership,  raw_small, raw_envelopes,    state,       set,
    record_body,      ticket_body, sections,        blob,      raw_continuation, invite_body, slot,
    clone_parameters, unwrapped,   delegation_body, smk_file,
};
enum {
    RAW_BLOB,
    RAW_RECORDS,
    RAW_MEMBERSHIP,
    RAW_SMALL,
    RAW_ENVELOPES,
    STATE,
    SET,
    RECORD_BODY,
    TICKET_BODY,
    SECTIONS,
    BLOB,
    RAW_CONTINUATION,
    INVITE_BODY,
    SLOT,
    CLONE_PARAMETERS,
    UNWRAPPED,
    DELEGATION_BODY,
    SMK_FILE
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    const unsigned which = fuzz_u8(&in) % (sizeof formats / sizeof formats[0]);
    prepare();
    formats[which](fuzz_rest(&in));
    return 0;
}

/* -- seeds ---------------------------------------------------------------------------- */

static void seed(const char *name, unsigned which, struct bytes b)
{
    BUF_SCOPED out = { 0 };
    const uint8_t head = (uint8_t)which;
    fuzz_must(buf_append(&out, bytes_of(&head, 1), LIMIT_FRAME_PEER) == ERR_OK &&
                  buf_append(&out, b, LIMIT_FRAME_PEER) == ERR_OK,
              "a seed fits");
    fuzz_seed(name, buf_bytes(&out));
}

static void seed_blob(void)
{
    static const uint8_t material[16];
    static const uint8_t a[] = { 0, 0, 0, 0, 8, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0 };
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = SEAL_KEY_AES,
                                   .bits = 128,
                                   .material = bytes_of(material, sizeof material) };
    struct seal_draft draft = {
        .kind = BLOB_TOKEN, .generation = 1, .a = bytes_of(a, sizeof a), .info = &info
    };
    uint8_t out[1024] = { sizeof a, 0 }, k[256];
    size_t size = 0;
    memcpy(draft.object_id, id, ID_SIZE);
    fuzz_must(seal_k_encode(&info, k, sizeof k, &size) == ERR_OK, "K encodes");
    memcpy(out + 2, a, sizeof a);
    memcpy(out + 2 + sizeof a, k, size);
    seed("sections", SECTIONS, bytes_of(out, 2 + sizeof a + size));
    fuzz_must(seal_make(&ring, &draft, out, sizeof out, &size) == ERR_OK, "a blob seals");
    seed("blob", BLOB, bytes_of(out, size));
    seed("blob_raw", RAW_BLOB, bytes_of(out, size));
}

static void seed_record(void)
{
    struct record r = {
        .kind = BLOB_RECORD, .version = 1, .epoch = 1, .state = RECORD_CREATED, .row_count = 1
    };
    uint8_t sealed[LIMIT_RECORD], body[LIMIT_RECORD];
    size_t size = 0;
    memcpy(r.owner_id, id, ID_SIZE);
    r.row[0] = (struct record_row){ .role = RECORD_KRCO,
                                    .flags = RECORD_NO_WRAP | RECORD_MUST_CHANGE,
                                    .log_n = 15,
                                    .max_fail = 10 };
    fuzz_must(record_seal(&r, &opener, sealed, &size) == ERR_OK, "a record seals");
    seed("record_raw", RAW_RECORDS, bytes_of(sealed, size));
    const size_t plain = size - BLOB_RECORD_HEADER - BLOB_TAG;
    fuzz_must(xaes_unseal_once(key, sealed + 64, bytes_of(sealed, BLOB_RECORD_HEADER),
                               bytes_of(sealed + BLOB_RECORD_HEADER, plain),
                               sealed + size - BLOB_TAG, body) == ERR_OK,
              "its body opens");
    seed("record", RECORD_BODY, bytes_of(body, plain));
}

static void seed_state(void)
{
    static struct keymgr_state s;
    SECRET_SCOPED body = { 0 };
    policy_set_initial(POLICY_OF_HSM, &s.policy);
    fuzz_must(keymgr_state_encode(&s, &body) == ERR_OK, "a state encodes");
    seed("state", STATE, secret_bytes(&body));
    uint8_t entry[KEYMGR_ENTRY];
    keymgr_entry_encode(&s, keymgr_floor_use(&s, id), 0, entry);
    keymgr_floors_clear(&s.floors);
    seed("journal", STATE, bytes_of(entry, sizeof entry));
}

static void seed_continuation(void)
{
    struct continuation c = { .mechanism = 0x40, .operation = CONTINUATION_SIGN };
    uint8_t plain[CONTINUATION_STATE] = { 32 }, sealed[CONTINUATION_SIZE];
    struct xaes *x = NULL;
    memcpy(c.smk_id, id, ID_SIZE);
    memcpy(c.keyring_id, id, ID_SIZE);
    memcpy(c.object_id, other, ID_SIZE);
    fuzz_must(xaes_open(key, &x) == ERR_OK && continuation_seal(x, &c, plain, sealed) == ERR_OK,
              "a continuation seals");
    xaes_close(x);
    seed("continuation", RAW_CONTINUATION, bytes_of(sealed, sizeof sealed));
}

/* Seeds for unwrapped AES, EC and Edwards keys. */
static void seed_unwrapped(void)
{
    static const uint8_t pkcs8[] = { 0x30, 0x2e, 2,    1,    0, 0x30, 5, 6,
                                     3,    0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20 };
    static const uint8_t material[32] = "an Edwards key or an AES one....";
    const struct key_info aes = { .class = SEAL_CLASS_SECRET,
                                  .type = SEAL_KEY_AES,
                                  .bits = 256,
                                  .material = bytes_of(material, sizeof material) };
    uint8_t out[LIMIT_WRAPPED], ec[48 + 97] = { [0 ... 47] = 1, [48] = 4 };
    const struct key_info p384 = { .class = SEAL_CLASS_PRIVATE,
                                   .type = SEAL_KEY_EC,
                                   .bits = SEAL_CURVE_P384,
                                   .material = bytes_of(ec, sizeof ec) };
    size_t size = 0;
    fuzz_must(wrapping_encode_native(&aes, out, sizeof out, &size) == ERR_OK,
              "a key is encoded whole");
    seed("unwrapped_whole", UNWRAPPED, bytes_of(out, size));
    fuzz_must(wrapping_encode(&p384, out, sizeof out, &size) == ERR_OK, "a private key is encoded");
    seed("unwrapped_ec", UNWRAPPED, bytes_of(out, size));
    memcpy(out, pkcs8, sizeof pkcs8);
    memcpy(out + sizeof pkcs8, material, sizeof material);
    seed("unwrapped_edwards", UNWRAPPED, bytes_of(out, sizeof pkcs8 + sizeof material));
}

static void seed_slot(void)
{
    BUF_SCOPED sealed = { 0 };
    fuzz_must(smk_slot_seal(key, id, 1, bytes_of(key, sizeof key), &sealed) == ERR_OK,
              "a slot seals");
    seed("slot", SLOT, buf_bytes(&sealed));
}

static void seed_smk_file(void)
{
    const struct smk_backup backup = { .time = 1, .cluster = "cluster", .label = "safe" };
    uint8_t file[SMK_BACKUP_SIGNED_PART] = { 0 };
    smk_backup_head_write(&backup, file);
    seed("smk_file", SMK_FILE, bytes_of(file, sizeof file));
}

void fuzz_seeds(void)
{
    static uint8_t small[ENVELOPE_PIN];
    struct smk_set s = { .count = 1, .lk_version = 1 };
    uint8_t plain[SMK_SET_SIZE];
    prepare();
    seed_blob();
    seed_smk_file();
    seed_record();
    seed_state();
    seed_continuation();
    seed_unwrapped();
    seed_slot();
    seed("clone_parameters", CLONE_PARAMETERS, bytes_of(small, CLONE_P));
    seed("invite", INVITE_BODY, bytes_of(small, BLOB_INVITE_SIZE - BLOB_INVITE_HEADER - BLOB_TAG));
    memcpy(s.primary, key, sizeof key);
    memcpy(s.tk, key, sizeof key);
    memcpy(s.lk_private, key, sizeof key);
    smk_set_encode(&s, plain);
    seed("set", SET, bytes_of(plain, sizeof plain));
    seed("ticket", TICKET_BODY, bytes_of(small, BLOB_TICKET_SEALED));
    small[0] = RECORD_PO;
    put_u64(small + 16, 1); /* expiry time */
    small[24] = 'a';
    seed("lent", DELEGATION_BODY, bytes_of(small, DELEGATION_SEALED));
    memset(small, 0, DELEGATION_SEALED);
    blob_prefix_write(BLOB_MEMBERSHIP, small);
    seed("roster", RAW_MEMBERSHIP, bytes_of(small, 256));
    blob_prefix_write(BLOB_TICKET, small);
    seed("ticket_raw", RAW_SMALL, bytes_of(small, BLOB_TICKET_SIZE));
    blob_prefix_write(BLOB_INVITE, small);
    seed("invite_raw", RAW_SMALL, bytes_of(small, BLOB_INVITE_SIZE));
    seed("envelope", RAW_ENVELOPES, bytes_of(small, ENVELOPE_PIN));
}
