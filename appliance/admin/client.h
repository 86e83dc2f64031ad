/* SPDX-License-Identifier: Apache-2.0 */
/* The steps that register the key `spki` as the client `name`, which are a request's arguments. All
 * are tail calls. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_CLIENT_H
#define RINGKEEP_APPLIANCE_ADMIN_CLIENT_H

#include "appliance/admin/revoke.h"
#include "appliance/command/keyring_login.h"
#include "base/crypt/x509.h"

struct registration {
    struct admin_keyring_login login; /* names the application's keyring */
    struct buf spki, certificate, login_key, identities;
    uint8_t spki_hash[X509_SPKI_HASH];
    uint8_t holder[X509_SPKI_HASH]; /* the key that has the name now, for app_change.c */
    uint64_t affinity;              /* id of the affinity group, or 0 */
    uint32_t ca_generation;
    bool assigns;
    unsigned role;                  /* to record in the assignment, or 0 */
    bool succeeds, keeps_previous;  /* see ClientPut in command.proto */
    admin_cb issued;                /* initially registration_save */
    struct revocation_wait revoked; /* of the key that this one succeeds */
};

/* Makes a registration the request's state, and logs the PO in unless this is a dry run. */
void registration_begin(struct admin_request *r, bool needs_key, admin_cb act);
/* Has the application's role recorded too, unless it is 0. */
void registration_set_role(struct admin_request *r, unsigned role);
/* Obtains the certificate, and calls `issued`. It changes nothing. */
void registration_issue(struct admin_request *r);
/* Saves the client, and ends the request with the content of its files. */
void registration_save(struct admin_request *r);

#endif
