/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes the non-secret parts of the SMK clone handshake: the joiner's request and the
 * signed parameters P. Pure functions; thread-safe. */
#include <string.h>

#include "base/codec.h"
#include "sks/clone.h"

static const uint8_t p_label[] = { 'r', 'i', 'n', 'g', 'k', 'e', 'e', 'p',
                                   '/', '1', '/', 'c', 'l', 'o', 'n', 'e' };

void clone_request_encode(const struct clone_request *r, uint8_t out[CLONE_REQUEST])
{
    memcpy(out + CLONE_REQUEST_CLUSTER, r->cluster_id, ID_SIZE);
    memcpy(out + CLONE_REQUEST_INVITE, r->invite_id, ID_SIZE);
    memcpy(out + CLONE_REQUEST_JOINER, r->joiner_id, ID_SIZE);
    memcpy(out + CLONE_REQUEST_ID, r->id_pub, sizeof r->id_pub);
    memcpy(out + CLONE_REQUEST_AK, r->ak_pub, sizeof r->ak_pub);
    memcpy(out + CLONE_REQUEST_SPKI, r->spki_hash, sizeof r->spki_hash);
    out[CLONE_REQUEST_SUITE] = r->suite;
}

enum err clone_request_decode(struct bytes in, struct clone_request *out)
{
    if (in.size != CLONE_REQUEST) {
        return ERR_MALFORMED;
    }
    if (bytes_all_zero(bytes_of(in.data + CLONE_REQUEST_CLUSTER, ID_SIZE)) ||
        bytes_all_zero(bytes_of(in.data + CLONE_REQUEST_JOINER, ID_SIZE)) ||
        bytes_all_zero(bytes_of(in.data + CLONE_REQUEST_ID, sizeof out->id_pub)) ||
        bytes_all_zero(bytes_of(in.data + CLONE_REQUEST_AK, sizeof out->ak_pub))) {
        return ERR_MALFORMED;
    }
    memcpy(out->cluster_id, in.data + CLONE_REQUEST_CLUSTER, ID_SIZE);
    memcpy(out->invite_id, in.data + CLONE_REQUEST_INVITE, ID_SIZE);
    memcpy(out->joiner_id, in.data + CLONE_REQUEST_JOINER, ID_SIZE);
    memcpy(out->id_pub, in.data + CLONE_REQUEST_ID, sizeof out->id_pub);
    memcpy(out->ak_pub, in.data + CLONE_REQUEST_AK, sizeof out->ak_pub);
    memcpy(out->spki_hash, in.data + CLONE_REQUEST_SPKI, sizeof out->spki_hash);
    out->suite = in.data[CLONE_REQUEST_SUITE];
    return ERR_OK;
}

void clone_params_encode(const struct clone_params *p, uint8_t out[CLONE_P])
{
    struct byte_writer w = writer_of(out, CLONE_P);
    write_bytes(&w, p_label, sizeof p_label);
    write_u8(&w, p->purpose);
    write_u8(&w, p->suite);
    write_bytes(&w, p->cluster_id, sizeof p->cluster_id);
    write_bytes(&w, p->donor_id, sizeof p->donor_id);
    write_bytes(&w, p->joiner_id, sizeof p->joiner_id);
    write_bytes(&w, p->donor_id_pub, sizeof p->donor_id_pub);
    write_bytes(&w, p->joiner_id_pub, sizeof p->joiner_id_pub);
    write_bytes(&w, p->joiner_ak_pub, sizeof p->joiner_ak_pub);
    write_bytes(&w, p->joiner_spki, sizeof p->joiner_spki);
    write_u64(&w, p->membership_version);
    write_bytes(&w, p->invite_id, sizeof p->invite_id);
    write_bytes(&w, p->domain_id, sizeof p->domain_id);
    write_zeros(&w, w.left);
}

enum err clone_params_decode(const uint8_t in[CLONE_P], struct clone_params *out)
{
    struct clone_params p = { .hybrid = false };
    struct byte_reader r = reader_of(bytes_of(in, CLONE_P));
    const struct bytes label = read_span(&r, sizeof p_label);
    p.purpose = read_u8(&r);
    p.suite = read_u8(&r);
    read_bytes(&r, p.cluster_id, sizeof p.cluster_id);
    read_bytes(&r, p.donor_id, sizeof p.donor_id);
    read_bytes(&r, p.joiner_id, sizeof p.joiner_id);
    read_bytes(&r, p.donor_id_pub, sizeof p.donor_id_pub);
    read_bytes(&r, p.joiner_id_pub, sizeof p.joiner_id_pub);
    read_bytes(&r, p.joiner_ak_pub, sizeof p.joiner_ak_pub);
    read_bytes(&r, p.joiner_spki, sizeof p.joiner_spki);
    p.membership_version = read_u64(&r);
    read_bytes(&r, p.invite_id, sizeof p.invite_id);
    read_bytes(&r, p.domain_id, sizeof p.domain_id);
    read_zeros(&r, r.left);
    REQUIRE(reader_done(&r), ERR_MALFORMED);
    REQUIRE(bytes_equal(label, bytes_of(p_label, sizeof p_label)), ERR_MALFORMED);
    REQUIRE(p.purpose >= CLONE_JOIN && p.purpose <= CLONE_PUSH, ERR_MALFORMED);
    const bool has_invite = !bytes_all_zero(bytes_of(p.invite_id, ID_SIZE));
    REQUIRE(has_invite == (p.purpose == CLONE_JOIN), ERR_MALFORMED);
    *out = p;
    return ERR_OK;
}
