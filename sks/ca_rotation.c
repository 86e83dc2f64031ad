/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes a CA rotation, derives its keys, and tracks which secrets are older than it.
 *
 * struct ca_rotation is section 10 of the cluster's annex, with the phase 0 (ended), 1 (overlap)
 * or 2 (for cause). It names each CA by the SHA-256 of its SPKI, and an unused hash is zero.
 * struct ca_exposure is section 10 of a keyring's annex. In the notation of
 * docs/internals/formats.md:
 *
 *   next TK  HK(TK, salt, "next-ticket-key", cluster_id, 32)
 *   next LK  HK(LK, salt, "next-login-key", cluster_id, 32), with the next version */
#include "sks/ca_rotation.h"

#include <string.h>

#include "sks/domain.h"
#include "sks/masking.h"

_Static_assert(sizeof(struct ca_rotation) == 286 && sizeof(struct ca_exposure) == 81, "stored");

void ca_rotation_wipe(struct ca_rotation *r)
{
    bytes_wipe(r, sizeof *r);
}

enum err ca_rotation_decode(struct bytes section, struct ca_rotation *out)
{
    memset(out, 0, sizeof *out);
    if (section.size != sizeof *out) {
        REQUIRE(section.size == 0, ERR_BAD_CONTENT);
        return ERR_OK;
    }
    memcpy(out, section.data, sizeof *out);
    const unsigned open = out->for_cause != 0 ? CA_FOR_CAUSE : CA_OVERLAP;
    const bool valid = get_u32(out->generation) != 0 && out->for_cause <= 1 &&
                       (out->phase == CA_IDLE || out->phase == open);
    REQUIRE(valid, ERR_BAD_CONTENT);
    return ERR_OK;
}

enum err ca_rotation_next_keys(const struct ca_rotation *r,
                               const uint8_t cluster_id[ID_SIZE],
                               const struct smk_set *set,
                               struct smk_set *next)
{
    const struct bytes salt = bytes_of(r->salt, sizeof r->salt), id = bytes_of(cluster_id, ID_SIZE);
    *next = *set;
    next->lk_version++;
    TRY(crypt_hk(bytes_of(set->tk, CRYPT_KEY), salt, "next-ticket-key", id, next->tk, CRYPT_KEY));
    return crypt_hk(bytes_of(set->lk_private, CRYPT_KEY), salt, "next-login-key", id,
                    next->lk_private, CRYPT_KEY);
}

enum err ca_exposure_read(const struct ca_rotation *r,
                          const struct annex *annex,
                          struct ca_exposure *out)
{
    const struct bytes section = annex_get(annex, ANNEX_CA);
    DOMAINS_SCOPED d = { 0 };
    if (section.size == sizeof *out && memory_equal(section.data, r->key[0], CA_KEY_HASH)) {
        memcpy(out, section.data, sizeof *out);
        return ERR_OK;
    }
    *out = (struct ca_exposure){ .masking_keys = MASKING_KEYS };
    memcpy(out->ca_key, r->key[0], CA_KEY_HASH);
    TRY(domains_decode(annex_get(annex, ANNEX_DOMAINS), &d));
    for (unsigned i = 0; i < d.count; i++) {
        memcpy(out->domain[i], d.domain[i].id, ID_SIZE);
    }
    return ERR_OK;
}

enum err ca_exposure_note_masking(const struct annex *cluster,
                                  struct annex *keyring,
                                  unsigned before,
                                  unsigned after)
{
    CA_ROTATION_SCOPED r = { .phase = CA_IDLE };
    struct ca_exposure x;
    TRY(ca_rotation_decode(annex_get(cluster, ANNEX_CA), &r));
    if (r.phase != CA_FOR_CAUSE) {
        return ERR_OK;
    }
    TRY(ca_exposure_read(&r, keyring, &x));
    const unsigned exposed = x.masking_keys < before ? x.masking_keys : before;
    x.masking_keys = (uint8_t)(after < before && exposed > 0 ? exposed - 1 : exposed);
    return annex_put(keyring, ANNEX_CA, bytes_of(&x, sizeof x));
}

enum err ca_exposure_note_domains(const struct annex *cluster, struct annex *keyring)
{
    return ca_exposure_note_masking(cluster, keyring, MASKING_KEYS, MASKING_KEYS);
}
