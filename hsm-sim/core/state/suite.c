/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the suite from the cluster record, and offers this core's ML-KEM key. */
#include "hsm-sim/core/state/suite.h"

#include <string.h>

#include "proto/key/pqc.h"

enum suite_level keymgr_suite(const struct keymgr *k)
{
    const struct bytes section = annex_get(&k->state.cluster_record.annex, ANNEX_SUITE);
    if (section.size == 0) {
        return SUITE_CLASSICAL;
    }
    if (section.data[0] == SUITE_HYBRID) {
        return SUITE_HYBRID;
    }
    return SUITE_REQUIRED;
}

bool keymgr_suite_able(const struct keymgr *k)
{
    return (k->abilities & PQC_ML_KEM) != 0;
}

enum err keymgr_suite_allow(const struct keymgr *k, bool hybrid)
{
    REQUIRE(hybrid ? keymgr_suite_able(k) : keymgr_suite(k) != SUITE_REQUIRED, ERR_SUITE);
    return ERR_OK;
}

enum err keymgr_suite_offer(const struct keymgr *k,
                            const uint8_t *probe,
                            uint8_t out[LIMIT_KEM_OFFER])
{
    struct suite_offer o = { .level = (uint8_t)keymgr_suite(k) };
    TRY(hybrid_kem_public(k->kem_seed, o.kem));
    if (probe != NULL) {
        TRY(suite_offer_tag(&o, k->set.lk_private, probe));
    } else {
        TRY(suite_offer_sign(&o, k->state.id_private));
    }
    memcpy(out, &o, sizeof o);
    return ERR_OK;
}

const uint8_t *keymgr_suite_recovery(const struct record *cluster_record,
                                     const struct blob_membership_row *recovery)
{
    const struct bytes section = annex_get(&cluster_record->annex, ANNEX_SUITE);
    const struct suite_section *s = (const void *)section.data;
    if (section.size == sizeof *s && keymgr_same_key(s->recovery_pub, recovery->ak_pub)) {
        return s->recovery_kem;
    }
    return NULL;
}

uint8_t keymgr_suite_of_backups(const struct record *cluster_record, const struct membership *list)
{
    const struct blob_membership_row *recovery = membership_recovery(list);
    if (recovery == NULL) {
        return 0;
    }
    if (keymgr_suite_recovery(cluster_record, recovery) != NULL) {
        return 2;
    }
    return recovery->suite;
}
