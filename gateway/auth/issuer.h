/* SPDX-License-Identifier: Apache-2.0 */
/* What the JWT and Kubernetes logins share: an issuer's keys, given or fetched, and the pacing of
 * requests to it. The functions block, and apply to the call's login method. */
#ifndef RINGKEEP_GATEWAY_AUTH_ISSUER_H
#define RINGKEEP_GATEWAY_AUTH_ISSUER_H

#include "gateway/auth/auth.h"
#include "http/fetch.h"
#include "http/jwt.h"

struct issuer {
    const char *url; /* of the key set; with `discovers`, the issuer's own */
    bool discovers;
    const char *ca_pem, *bearer; /* may be empty */
    const char *name;            /* the required `iss`; if empty, the discovered one or any */
    bool with_system_cas;        /* as in struct fetch */
    bool down;                   /* use the stored keys without a request */
    struct jwt_leeway leeway;
};

enum err issuer_config(struct call *c, unsigned kind, json_t **out) MUST_USE;
enum err issuer_role(struct call *c, const char *name, json_t **out) MUST_USE;
/* Checks an optional field with CA certificates. */
enum err issuer_check_ca(struct call *c, const json_t *config, const char *field) MUST_USE;
/* Reads the keys that a configuration contains, in `pem_field` and `jwks`. */
enum err issuer_given_keys(struct call *c,
                           const json_t *config,
                           const char *pem_field,
                           struct jwt_keys *keys) MUST_USE;
/* Fetches and stores the keys now. A failure is a 400 if they are `required`, or else a warning. */
enum err issuer_fetch(struct call *c, const struct issuer *from, bool required) MUST_USE;
/* Fetches and stores the keys if that is due. Failures are only logged. */
void issuer_refresh(struct call *c, const struct issuer *from);
/* Verifies a token with the given keys, or if there is none, with fetched ones. */
enum err issuer_verify(struct call *c,
                       const struct issuer *from,
                       const struct jwt_keys *given,
                       const char *token,
                       json_t **claims) MUST_USE;
/* Like fetch_json, but while the server is unreachable, only one request at a time waits for it. */
json_t *issuer_request(struct call *c, struct fetch *f);

#endif
