/* SPDX-License-Identifier: Apache-2.0 */
/* The login with a TLS client certificate. The handshake has proved possession of the key; the
 * chain is verified here, against the certificates of a role. */
#include "base/clock.h"
#include "base/crypt/public_key.h"
#include "gateway/auth/auth.h"
#include "gateway/limits.h"

static const char *const constraints[] = {
    [PUBLIC_COMMON_NAME] = "allowed_common_names",
    [PUBLIC_UNIT] = "allowed_organizational_units",
    [PUBLIC_DNS] = "allowed_dns_sans",
    [PUBLIC_EMAIL] = "allowed_email_sans",
    [PUBLIC_URI] = "allowed_uri_sans",
};
#define CONSTRAINTS (sizeof(constraints) / sizeof(constraints[0]))

struct matching {
    const json_t *role;
    bool met[CONSTRAINTS];
    bool named; /* allowed_names is met */
    char who[TOKEN_NAME], common_name[TOKEN_NAME];
};

enum err cert_check(struct call *c, json_t *role)
{
    const char *pem = text_of(role, "certificate");
    if (public_has_certificate(bytes_of_text(pem)) && strstr(pem, "PRIVATE KEY") == NULL) {
        return ERR_OK;
    }
    return call_fail(c, 400, "certificate must contain PEM certificates, and no private key");
}

static void on_name(void *arg, enum public_name kind, struct bytes name)
{
    struct matching *m = arg;
    m->met[kind] =
        m->met[kind] || any_glob_matches(json_object_get(m->role, constraints[kind]), name);
    if (kind != PUBLIC_UNIT && kind != PUBLIC_URI &&
        any_glob_matches(json_object_get(m->role, "allowed_names"), name)) {
        m->named = true;
    }
    if (m->common_name[0] == '\0' && kind == PUBLIC_COMMON_NAME &&
        name.size < sizeof(m->common_name)) {
        memcpy(m->common_name, name.data, name.size);
    }
    if (m->who[0] == '\0' && kind != PUBLIC_UNIT && name.size < sizeof(m->who)) {
        memcpy(m->who, name.data, name.size);
    }
}

/* Logs in with this role. Returns ERR_NOTFOUND if the role does not accept the certificate. */
static enum err try_role(struct call *c, const char *name)
{
    json_auto_t *role = NULL;
    TRY(role_load(c, DOCUMENT_CERT, name, &role));
    struct matching m = { .role = role };
    bool good = public_verify_client(buf_bytes(&c->certificates),
                                     bytes_of_text(text_of(role, "certificate")),
                                     clock_wall_s(clock_system()), on_name, &m) == ERR_OK;
    for (size_t i = 0; i < CONSTRAINTS; i++) {
        good = good && (m.met[i] || json_array_size(json_object_get(role, constraints[i])) == 0);
    }
    REQUIRE(good && (m.named || !is_set(role, "allowed_names")), ERR_NOTFOUND);
    json_auto_t *details =
        json_pack("{ss ss}", "cert_name", text_of(role, "name"), "common_name", m.common_name);
    return token_grant(c, role, m.who, details);
}

enum err cert_login(struct call *c)
{
    const char *name = text_of(c->body, "name");
    json_auto_t *names;
    if (name[0] == '\0') {
        names = json_array();
    } else {
        names = json_pack("[s]", name);
    }
    enum err e = ERR_NOTFOUND;
    if (c->certificates.size == 0) {
        return call_fail(c, 400, "a TLS client certificate is required");
    }
    if (name[0] == '\0') {
        TRY(document_names(c, DOCUMENT_CERT, names));
    }
    if (json_array_size(names) > LIMIT_GATEWAY_ATTEMPTS) {
        return call_fail(c, 400, "there are too many roles to try: select one with 'name'");
    }
    for (size_t i = 0; i < json_array_size(names) && e == ERR_NOTFOUND; i++) {
        e = try_role(c, text_at(names, i));
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return call_fail(c, 400, "no role accepts this certificate's issuer, dates, purpose and names");
}
