/* SPDX-License-Identifier: Apache-2.0 */
/* Makes and checks cloning offers. A worker gets the key of one transfer, never a domain key. */
#include "hsm-sim/core/masking/cloning.h"

#include <string.h>

#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/annexes.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/suite.h"

enum err keymgr_cloning_require(struct keymgr *k, const struct keymgr_handle *h, enum policy policy)
{
    if (policy_on(policy_bound(h->policies, &k->state.policy), policy)) {
        return ERR_OK;
    }
    return keymgr_deny(k, POLICY_OF_KEYRING, policy);
}

/* Loads the keyring's domains. Without policy 44 (extended domains), only the first is usable. */
static enum err usable_domains(struct keymgr *k, const struct keymgr_handle *h, struct domains *out)
{
    struct bytes section = { 0 };
    if (k->state.policy.value[POLICY_HSM_NETWORK_REPLICATION] == 0) {
        return keymgr_deny(k, POLICY_OF_HSM, POLICY_HSM_NETWORK_REPLICATION);
    }
    TRY(keymgr_annex_of(k, h, ANNEX_DOMAINS, &section));
    TRY(domains_decode(section, out));
    if (out->count > 1 && !policy_on(h->policies, POLICY_EXTENDED_DOMAINS)) {
        out->count = 1;
    }
    REQUIRE(out->count > 0, ERR_DOMAIN);
    return ERR_OK;
}

enum err keymgr_cloning_offer(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct keymgr_handle *h = NULL;
    DOMAINS_SCOPED domains = { 0 };
    TRY(keymgr_session(k, call->request->handle, &h));
    TRY(usable_domains(k, h, &domains));
    /* Offer the keyring's own policies, because other cores may restrict them less than this. */
    struct domain_offer offer = { .policies = h->policies };
    memcpy(offer.keyring_id, h->ticket.keyring_id, ID_SIZE);
    memcpy(offer.lk_pub, k->lk_pub, sizeof offer.lk_pub);
    uint8_t kem[LIMIT_KEM_PUBLIC];
    if (keymgr_suite(k) != SUITE_CLASSICAL) {
        TRY(hybrid_kem_public(k->kem_seed, kem));
        offer.kem = kem;
    }
    TRY(keymgr_challenge_make(k, get_u64(h->ticket.client_spki), offer.challenge));
    return domain_offer_write(&offer, &domains,
                              keymgr_out_space(out, domain_offer_size(&offer, domains.count)));
}

enum err keymgr_cloning_send(struct keymgr *k,
                             const struct keymgr_handle *h,
                             struct bytes offer,
                             struct domain_transfer *out)
{
    DOMAINS_SCOPED domains = { 0 };
    struct domain_offer target;
    const struct domain *common = NULL;
    TRY(usable_domains(k, h, &domains));
    if (container_is_archive(offer)) {
        struct domain_offer source = { .policies = h->policies };
        memcpy(source.keyring_id, h->ticket.keyring_id, ID_SIZE);
        keymgr_note(k, "backup", "transfer to a partition archive", ERR_OK);
        return domain_archive(&domains.domain[0], &source, out);
    }
    TRY(domain_offer_check(offer, &domains, &target, &common));
    if (policy_looser(h->policies, target.policies) != NULL) {
        return ERR_CLONE_LOOSER;
    }
    TRY(keymgr_suite_allow(k, target.kem != NULL));
    return domain_send(common, &target, out);
}

enum err keymgr_cloning_receive(struct keymgr *k,
                                const struct keymgr_handle *h,
                                struct domain_transfer *t)
{
    DOMAINS_SCOPED domains = { 0 };
    struct domain_offer offer;
    TRY(usable_domains(k, h, &domains));
    TRY(domain_receive(&domains, (struct hybrid_private){ k->set.lk_private, k->kem_seed }, t,
                       &offer));
    if (container_is_archive(bytes_of(t->head, sizeof t->head))) {
        /* An archive uses no public key, so it has no suite. */
        REQUIRE(!domain_transfer_is_hybrid(t), ERR_BLOB_INVALID);
        REQUIRE(policy_looser(offer.policies, h->policies) == NULL, ERR_CLONE_LOOSER);
        return ERR_OK;
    }
    TRY(keymgr_suite_allow(k, domain_transfer_is_hybrid(t)));
    if (!id_equal(offer.keyring_id, h->ticket.keyring_id) ||
        keymgr_challenge_spend(k, offer.challenge) != ERR_OK) {
        return keymgr_refuse(k, "clone", "the transfer is replayed, expired or for another keyring",
                             ERR_REFUSED);
    }
    if (!memory_equal(offer.lk_pub, k->lk_pub, sizeof offer.lk_pub)) {
        return ERR_BUSY; /* the login key was just replaced: the client starts again */
    }
    REQUIRE(policy_looser(offer.policies, h->policies) == NULL, ERR_CLONE_LOOSER);
    return ERR_OK;
}

enum err keymgr_cloning_key(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct core_request *q = call->request;
    const struct bytes message = q->section[CORE_IN(DOMAIN_KEY, message)];
    struct keymgr_handle *h = NULL;
    DOMAIN_TRANSFER_SCOPED t = { 0 };
    TRY(keymgr_session(call->k, q->handle, &h));
    if (q->number == CONTAINER_SEND) {
        TRY(keymgr_cloning_send(call->k, h, message, &t));
    } else if (message.size == sizeof t) {
        memcpy(&t, message.data, sizeof t);
        TRY(keymgr_cloning_receive(call->k, h, &t));
    } else {
        return ERR_MALFORMED;
    }
    keymgr_out_put(out, &t, sizeof t);
    return ERR_OK;
}
