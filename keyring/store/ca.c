/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up the cluster's current and earlier CAs in the cluster row. */
#include "keyring/store/ca.h"

#include "base/crypt/x509_chain.h"
#include "command.pb-c.h"

const Ringkeep__CaRow *ca_of(const Ringkeep__ClusterRow *c)
{
    static const Ringkeep__CaRow none = RINGKEEP__CA_ROW__INIT;
    if (c->ca != NULL) {
        return c->ca;
    }
    return &none;
}

uint64_t ca_stage(const Ringkeep__ClusterRow *c)
{
    return UINT64_C(2) * ca_of(c)->generation - (ca_of(c)->phase != CA_IDLE ? 1 : 0);
}

struct bytes ca_certificate(const Ringkeep__ClusterRow *c, size_t age)
{
    if (age > ca_of(c)->n_earlier) {
        return bytes_of(NULL, 0);
    }
    ProtobufCBinaryData der;
    if (age == 0) {
        der = c->ca_cert;
    } else {
        der = ca_of(c)->earlier[age - 1];
    }
    return bytes_of(der.data, der.len);
}

struct bytes ca_issuer(const Ringkeep__ClusterRow *c, struct bytes certificate)
{
    size_t age = 0;
    while (age <= ca_of(c)->n_earlier &&
           !x509_cert_signed_by(certificate, ca_certificate(c, age))) {
        age++;
    }
    return ca_certificate(c, age);
}
