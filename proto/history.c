/* SPDX-License-Identifier: Apache-2.0 */
/* Extends and verifies the membership history.
 *
 * Members replicate their signatures of each identity list I in the history. It holds 16 KiB, or
 * 40 lists of three members, and backups include it. This is format 8, in the notation of
 * docs/internals/formats.md:
 *
 *   history             oldest first:
 *                       {u32 size of I, u8 n (up to 8), I, n times {member_id 16, signature 64}}
 *   peer key signature  Ed25519(ID, "ringkeep/1/peer-key"||cluster_id||member_id||
 *                       SHA-256 of the peer TLS SPKI)
 *   trust fingerprint   SHA-256("ringkeep/1/trust"||SHA-256(CA certificate)||
 *                       first 40 bytes of L||I)
 *
 * A client that has missed changes reads the history in order. It accepts each list that enough
 * members of the previous list have signed. After a login, the client pins the last list. To
 * accept a new LK as well, the client needs two signatures on every list, unless its pinned list
 * requires only one signature. If only one of three members survives, a client cannot tell the
 * survivor from a stolen member, so an operator must run `client trust`. */
#include "proto/history.h"

#include "base/codec.h"
#include "base/crypt/digest.h"

#define HEAD 5u /* entry header: u32 size of the identity list, u8 number of signers */
#define SIGNER ((size_t)ID_SIZE + ENVELOPE_IDENTITIES_SIGNATURE)
#define L_KEY 40u /* the public key and version at the start of a login key statement */

struct entry {
    struct bytes i, signers;
    struct envelope_identities list;
};

/* Reads the next entry. Returns false and changes nothing at the end or at a malformed entry. */
static bool next_entry(struct bytes *rest, struct entry *out)
{
    if (rest->size < HEAD) {
        return false;
    }
    const struct bytes i = bytes_of(rest->data + HEAD, get_u32(rest->data));
    const size_t count = rest->data[HEAD - 1], size = HEAD + i.size + count * SIGNER;
    if (i.size > ENVELOPE_IDENTITIES_MAX || count > HISTORY_SIGNERS || size > rest->size ||
        envelope_identities_decode(i, &out->list) != ERR_OK) {
        return false;
    }
    out->i = i;
    out->signers = bytes_of(i.data + i.size, count * SIGNER);
    *rest = bytes_of(rest->data + size, rest->size - size);
    return true;
}

static struct entry last_entry(struct bytes history)
{
    struct entry e = { 0 };
    while (next_entry(&history, &e)) {
    }
    return e;
}

bool history_lacks(struct bytes history, uint64_t version, const uint8_t member_id[ID_SIZE])
{
    const struct entry e = last_entry(history);
    bool lacks = version == e.list.membership_version && e.signers.size < HISTORY_SIGNERS * SIGNER;
    for (size_t at = 0; lacks && at < e.signers.size; at += SIGNER) {
        lacks = !id_equal(e.signers.data + at, member_id);
    }
    return lacks || version > e.list.membership_version;
}

enum err history_add(struct bytes history,
                     struct bytes i,
                     const uint8_t member_id[ID_SIZE],
                     struct bytes signature,
                     struct buf *out)
{
    struct envelope_identities list;
    struct bytes signers = { NULL, 0 };
    uint8_t head[HEAD];
    TRY(envelope_identities_decode(i, &list));
    if (signature.size != ENVELOPE_IDENTITIES_SIGNATURE ||
        envelope_identities_find(&list, member_id) == NULL) {
        return ERR_MALFORMED;
    }
    if (!history_lacks(history, list.membership_version, member_id)) {
        return buf_append(out, history, HISTORY_MAX);
    }
    struct entry e = last_entry(history);
    if (e.list.membership_version == list.membership_version) {
        REQUIRE(bytes_equal(e.i, i), ERR_REFUSED);
        signers = e.signers;
        history.size -= HEAD + i.size + signers.size;
    }
    while (history.size + HEAD + i.size + signers.size + SIGNER > HISTORY_MAX) {
        REQUIRE(next_entry(&history, &e), ERR_MALFORMED);
    }
    put_u32(head, (uint32_t)i.size);
    head[HEAD - 1] = (uint8_t)(signers.size / SIGNER + 1);
    const struct bytes parts[] = { history, bytes_of(head, HEAD),         i,
                                   signers, bytes_of(member_id, ID_SIZE), signature };
    for (size_t n = 0; n < sizeof parts / sizeof parts[0]; n++) {
        TRY(buf_append(out, parts[n], HISTORY_MAX));
    }
    return ERR_OK;
}

void history_pins_for(const struct history_walk *w,
                      const uint8_t signer[ID_SIZE],
                      struct envelope_pinned *out)
{
    *out = w->end;
    out->two_signers =
        w->new_key && (envelope_needs_two_signers(&w->anchor) ||
                       envelope_identities_find(&w->anchor.identities, signer) == NULL);
}

static bool is_signed(const struct history_walk *w, const struct entry *e)
{
    const uint8_t *first = NULL;
    for (size_t at = 0; at < e->signers.size; at += SIGNER) {
        const uint8_t *id = e->signers.data + at;
        struct envelope_pinned pins;
        history_pins_for(w, id, &pins);
        if (envelope_identities_signed(&pins, w->cluster_id, e->i, id,
                                       bytes_of(id + ID_SIZE, SIGNER - ID_SIZE)) != ERR_OK) {
            continue;
        }
        if (w->one_signer || !envelope_needs_two_signers(&pins) ||
            (first != NULL && !id_equal(first, id))) {
            return true;
        }
        first = id;
    }
    return false;
}

static void follow_lists(struct history_walk *w)
{
    struct bytes rest = w->history;
    struct entry e;
    while (rest.size <= HISTORY_MAX && next_entry(&rest, &e)) {
        if (e.list.membership_version > w->end.identities.membership_version && is_signed(w, &e)) {
            w->end.identities = e.list;
        }
    }
}

void history_follow(struct history_walk *w)
{
    w->end = w->anchor;
    follow_lists(w);
    if (envelope_successors_take(&w->end, w->cluster_id, w->successors) == ERR_OK) {
        w->anchor = w->end;
        follow_lists(w);
    }
}

struct bytes history_peer_key_text(const uint8_t cluster_id[ID_SIZE],
                                   const uint8_t member_id[ID_SIZE],
                                   const uint8_t spki_hash[32],
                                   uint8_t out[HISTORY_PEER_KEY_TEXT])
{
    const struct bytes label = bytes_of_text("ringkeep/1/peer-key");
    struct byte_writer w = writer_of(out, HISTORY_PEER_KEY_TEXT);
    write_bytes(&w, label.data, label.size);
    write_bytes(&w, cluster_id, ID_SIZE);
    write_bytes(&w, member_id, ID_SIZE);
    write_bytes(&w, spki_hash, DIGEST_SIZE);
    return bytes_of(out, HISTORY_PEER_KEY_TEXT - w.left);
}

enum err history_fingerprint(struct bytes ca, struct bytes l, struct bytes i, uint8_t out[32])
{
    uint8_t ca_hash[DIGEST_SIZE];
    if (l.size != ENVELOPE_LOGIN_KEY) {
        return ERR_MALFORMED;
    }
    digest_sha256(&ca, 1, ca_hash);
    const struct bytes parts[] = { bytes_of_text("ringkeep/1/trust"),
                                   bytes_of(ca_hash, sizeof ca_hash), bytes_of(l.data, L_KEY), i };
    digest_sha256(parts, sizeof parts / sizeof parts[0], out);
    return ERR_OK;
}
