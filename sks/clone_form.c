/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes the non-secret parts of the SMK clone handshake: the joiner's request and the
 * signed parameters P. Pure functions; thread-safe. */
#include <string.h>

#include "sks/clone.h"

static const uint8_t p_label[] = { 'r', 'i', 'n', 'g', 'k', 'e', 'e', 'p',
                                   '/', '1', '/', 'c', 'l', 'o', 'n', 'e' };

/* Offsets in P. */
enum {
    AT_PURPOSE = 16,
    AT_SUITE = 17,
    AT_CLUSTER = 18,
    AT_DONOR = 34,
    AT_JOINER = 50,
    AT_ID_D = 66,
    AT_ID_J = 98,
    AT_AK_J = 130,
    AT_SPKI_J = 162,
    AT_MEMBERSHIP = 194,
    AT_INVITE = 202,
    AT_DOMAIN = 218,
    AT_TAIL = 234
};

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
    memset(out, 0, CLONE_P);
    memcpy(out, p_label, sizeof(p_label));
    out[AT_PURPOSE] = p->purpose;
    out[AT_SUITE] = p->suite;
    memcpy(out + AT_CLUSTER, p->cluster_id, ID_SIZE);
    memcpy(out + AT_DONOR, p->donor_id, ID_SIZE);
    memcpy(out + AT_JOINER, p->joiner_id, ID_SIZE);
    memcpy(out + AT_ID_D, p->donor_id_pub, 32);
    memcpy(out + AT_ID_J, p->joiner_id_pub, 32);
    memcpy(out + AT_AK_J, p->joiner_ak_pub, 32);
    memcpy(out + AT_SPKI_J, p->joiner_spki, 32);
    put_u64(out + AT_MEMBERSHIP, p->membership_version);
    memcpy(out + AT_INVITE, p->invite_id, ID_SIZE);
    memcpy(out + AT_DOMAIN, p->domain_id, ID_SIZE);
}

enum err clone_params_decode(const uint8_t in[CLONE_P], struct clone_params *out)
{
    const bool join = in[AT_PURPOSE] == CLONE_JOIN;
    if (!memory_equal(in, p_label, sizeof(p_label))) {
        return ERR_MALFORMED;
    }
    if (in[AT_PURPOSE] < CLONE_JOIN || in[AT_PURPOSE] > CLONE_PUSH) {
        return ERR_MALFORMED;
    }
    if (!bytes_all_zero(bytes_of(in + AT_TAIL, CLONE_P - AT_TAIL))) {
        return ERR_MALFORMED;
    }
    if (bytes_all_zero(bytes_of(in + AT_INVITE, ID_SIZE)) == join) {
        return ERR_MALFORMED;
    }
    out->purpose = in[AT_PURPOSE];
    out->suite = in[AT_SUITE];
    out->hybrid = false;
    memcpy(out->cluster_id, in + AT_CLUSTER, ID_SIZE);
    memcpy(out->donor_id, in + AT_DONOR, ID_SIZE);
    memcpy(out->joiner_id, in + AT_JOINER, ID_SIZE);
    memcpy(out->donor_id_pub, in + AT_ID_D, 32);
    memcpy(out->joiner_id_pub, in + AT_ID_J, 32);
    memcpy(out->joiner_ak_pub, in + AT_AK_J, 32);
    memcpy(out->joiner_spki, in + AT_SPKI_J, 32);
    out->membership_version = get_u64(in + AT_MEMBERSHIP);
    memcpy(out->invite_id, in + AT_INVITE, ID_SIZE);
    memcpy(out->domain_id, in + AT_DOMAIN, ID_SIZE);
    return ERR_OK;
}
