/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the start or end of a CA rotation, together with the cluster record that states it. */
#include "keyring/store/ca.h"

#include "command.pb-c.h"
#include "keyring/apply/internal.h"
#include "sks/blob.h"

static bool is_certificate(ProtobufCBinaryData der)
{
    return der.len > 0 && der.len <= APPLY_CERT_MAX;
}

static bool is_valid(const Ringkeep__CaRow *r)
{
    bool valid = r->phase <= CA_FOR_CAUSE && r->n_earlier > 0 && r->n_earlier <= LIMIT_CA_EARLIER &&
                 (r->phase == CA_OVERLAP ? is_certificate(r->link) : r->link.len == 0);
    for (size_t i = 0; i < r->n_earlier; i++) {
        valid = valid && is_certificate(r->earlier[i]);
    }
    return valid;
}

enum err apply_ca_change(const struct apply *a,
                         const Ringkeep__CaChange *m,
                         Ringkeep__ClusterRow *row)
{
    const Ringkeep__CaRow *old = ca_of(a->cluster);
    struct blob_header h;
    REQUIRE(is_valid(m->row), ERR_MALFORMED);
    row->ca = m->row;
    if (m->row->phase == CA_IDLE) {
        REQUIRE(old->phase != CA_IDLE && m->row->generation == old->generation, ERR_REFUSED);
        return ERR_OK;
    }
    TRY(blob_parse(wire_bytes(m->blob), &h));
    if (h.kind != BLOB_SYSTEM || m->blob.len > LIMIT_SYSTEM_BLOB ||
        !is_certificate(m->certificate)) {
        return ERR_MALFORMED;
    }
    row->ca_blob = m->blob;
    row->ca_cert = m->certificate;
    REQUIRE(m->row->generation == old->generation + 1, ERR_REFUSED);
    return apply_rollover_sealed(a, h.smk_id);
}
