/* SPDX-License-Identifier: Apache-2.0 */
/* The applications of `ringkeep app add --kmip`, and the gateways that serve them. They are JSON
 * documents in the KMIP keyring (gateway/auth/auth.h). Their names have a slash, so that the
 * transit API never lists or reads them, while members of every release audit them and never
 * restore an earlier one.
 *
 *   `gateway/cert`, `kmip/NAME`
 *       `certificate` and `issuer` in PEM, `key` (the public key's SHA-256 in hex) and `expires`;
 *       `previous` with the same fields, during a rotation; `fetch_keys`; and the options that
 *       later commands repeat: `address`, `program`, `days`
 *   `gateway/issuer-keys`, `kmip/NAME`
 *       A gateway's `address`, and the `ca` that its clients must trust
 *
 * Each process has a copy of the applications. Thread-safe; functions that take a mount block. */
#ifndef RINGKEEP_GATEWAY_KMIP_REGISTRY_H
#define RINGKEEP_GATEWAY_KMIP_REGISTRY_H

#include <jansson.h>

#include "base/crypt/x509.h"
#include "gateway/gateway.h"
#include "proto/stored/kmip_state.h"

#define KMIP_APPLICATION_SPACE "gateway/cert"
#define KMIP_REGISTRY_PREFIX "kmip/"

struct kmip_application {
    char name[GATEWAY_NAME];
    bool fetches;
    uint64_t expires_s; /* of the certificate that was registered with the key */
};

/* -- registry.c -- */
/* Finds the application with this public key, as a majority has confirmed it within
 * LIMIT_KMIP_CONFIRMED_MS. ERR_NOTFOUND only if it was not registered when the call began. */
enum err kmip_registry_find(struct gateway_mount *m,
                            const uint8_t key[X509_SPKI_HASH],
                            struct kmip_application *out) MUST_USE;
/* Whether the copy has the key, however old it is. It does not block. */
bool kmip_registry_knows(const uint8_t key[X509_SPKI_HASH]);
/* Updates the copy, so that requests need not wait for that. Call it every second. */
void kmip_registry_upkeep(struct gateway *g, struct gateway_mount *m);

/* -- addresses.c -- */
/* Stores this gateway's address and CA, unless they are stored. */
enum err kmip_addresses_announce(const struct gateway *g, struct gateway_mount *m) MUST_USE;
/* Appends the documents of all gateways, this one's first. */
enum err kmip_addresses_list(const struct gateway *g,
                             struct gateway_mount *m,
                             json_t *out) MUST_USE;
/* `ringkeep-gateway kmip-retire`: forgets the gateways with this name, host or address. Logs. */
enum err kmip_addresses_retire(struct gateway *g, const char *which) MUST_USE;

#endif
