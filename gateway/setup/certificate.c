/* SPDX-License-Identifier: Apache-2.0 */
/* A gateway's TLS certificate, and the CA that issues it. The CA is created beside the
 * configuration, and moves into the recovery kit once there is one, so that all gateways of a kit
 * share it. Setup never replaces a certificate that this CA did not issue. */
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/crypt/x509_chain.h"
#include "base/crypt/x509_server.h"
#include "base/crypt/x509_sign.h"
#include "base/file.h"
#include "host/kit.h"
#include "base/log.h"
#include "base/syserr.h"
#include "gateway/setup/setup.h"
#include "gateway/setup/trust.h"

#define ENDLESS_S (INT64_C(7000) * 365 * 86400)

struct authority {
    char key[PATH_MAX], certificate[PATH_MAX];
};

static struct x509_files files_of(const struct authority *a)
{
    return (struct x509_files){ a->key, a->certificate };
}

static void local_authority(const struct setup_plan *p, struct authority *out)
{
    (void)gateway_beside(p->config_path, KIT_GATEWAY_CA_KEY, out->key);
    (void)gateway_beside(p->config_path, KIT_GATEWAY_CA, out->certificate);
}

static bool kept_authority(const struct setup_plan *p, struct authority *out)
{
    return p->o->kit != NULL && kit_path(p->o->kit, KIT_GATEWAY_CA_KEY, out->key) == ERR_OK &&
           kit_path(p->o->kit, KIT_GATEWAY_CA, out->certificate) == ERR_OK;
}

/* Without a CA, returns false and the paths for a new one. */
static bool find_authority(const struct setup_plan *p, struct authority *out)
{
    local_authority(p, out);
    if (setup_exists(out->key) || (kept_authority(p, out) && setup_exists(out->key))) {
        return true;
    }
    local_authority(p, out);
    return false;
}

static enum err explain(const struct authority *a, enum err e)
{
    if (e == ERR_OK || e == ERR_IO) {
        return e;
    }
    log_error("%s and %s must be the gateways' CA, and tls.key an unencrypted PEM key or absent; "
              "put back a copy of the damaged file",
              a->key, a->certificate);
    return ERR_CONFIG;
}

static enum err open_authority(const struct setup_plan *p, struct authority *out)
{
    (void)find_authority(p, out);
    return explain(out, x509_server_make_ca(files_of(out)));
}

static bool is_signed_by(const char *certificate, const char *issuer)
{
    BUF_SCOPED der = { 0 }, issuer_der = { 0 };
    return x509_cert_read(certificate, &der) == ERR_OK &&
           x509_cert_read(issuer, &issuer_der) == ERR_OK &&
           x509_cert_signed_by(buf_bytes(&der), buf_bytes(&issuer_der));
}

static bool can_reissue(const struct setup_plan *p, const char *certificate)
{
    struct authority a;
    return find_authority(p, &a) && is_signed_by(certificate, a.certificate);
}

/* What setup signs with a certificate's own key has no expiry. */
static bool is_own_anchor(struct bytes der)
{
    int64_t left_s = 0;
    return x509_cert_signed_by(der, der) &&
           x509_cert_remaining_s(der, clock_wall_s(clock_system()), &left_s) == ERR_OK &&
           left_s > ENDLESS_S;
}

/* Up to 0.7.0, setup made a self-signed certificate, which cannot issue any. */
static bool is_from_early_setup(const char *certificate)
{
    BUF_SCOPED der = { 0 };
    return x509_cert_read(certificate, &der) == ERR_OK && is_own_anchor(buf_bytes(&der));
}

bool setup_certificate_names(const char *certificate, const char *host)
{
    BUF_SCOPED der = { 0 };
    return x509_cert_read(certificate, &der) == ERR_OK && x509_cert_names(buf_bytes(&der), host);
}

/* -- ca.crt -- */

static bool is_listed(const struct setup_plan *p, const char *certificate)
{
    BUF_SCOPED der = { 0 }, text = { 0 };
    char path[PATH_MAX];
    return x509_cert_read(certificate, &der) == ERR_OK &&
           setup_read_trusted(gateway_beside(p->config_path, GATEWAY_CA_FILE, path), &text) ==
               ERR_OK &&
           x509_server_is_listed(buf_bytes(&der), buf_bytes(&text));
}

static enum err trust(const struct setup_plan *p, const char *certificate)
{
    BUF_SCOPED der = { 0 }, text = { 0 };
    char path[PATH_MAX];
    const enum err e =
        setup_read_trusted(gateway_beside(p->config_path, GATEWAY_CA_FILE, path), &text);
    if ((e != ERR_OK && e != ERR_NOTFOUND) || is_listed(p, certificate) ||
        x509_cert_read(certificate, &der) != ERR_OK) {
        return ERR_OK; /* setup_trust_warn reports a file that cannot be used */
    }
    if (text.size != 0 && text.data[text.size - 1] != '\n') {
        TRY(buf_append(&text, bytes_of_text("\n"), LIMIT_SETUP_FILE));
    }
    TRY(x509_cert_pem(buf_bytes(&der), &text));
    TRY(file_replace(path, buf_bytes(&text), 0644));
    if (e == ERR_OK && setup_exists(p->config_path)) {
        (void)printf("Added a certificate to %s. Repeat 'ringkeep app add NAME --transit' to give "
                     "an application that file.\n",
                     path);
    }
    return ERR_OK;
}

static enum err trust_if_own_anchor(void *path, struct bytes der)
{
    return is_own_anchor(der) ? x509_cert_write(path, der) : ERR_OK;
}

/* Creates ca.crt for a certificate that is self-signed, or a copy of another gateway's, whose file
 * ends with its CA. */
static enum err begin_trust(const struct setup_plan *p, const char *certificate)
{
    BUF_SCOPED text = { 0 };
    char ca[PATH_MAX];
    if (setup_exists(gateway_beside(p->config_path, GATEWAY_CA_FILE, ca))) {
        return ERR_OK;
    }
    if (is_signed_by(certificate, certificate)) {
        return trust(p, certificate);
    }
    if (setup_read_trusted(certificate, &text) == ERR_OK &&
        x509_each_block(buf_bytes(&text), trust_if_own_anchor, ca) == ERR_IO) {
        return ERR_IO;
    }
    return ERR_OK;
}

/* So that applications which are added here can use the other gateways too. */
static enum err trust_kit(const struct setup_plan *p)
{
    struct authority a;
    char path[PATH_MAX];
    if (kept_authority(p, &a)) {
        TRY(trust(p, a.certificate));
    }
    for (size_t i = 0; i < p->twin_count; i++) {
        TRY(setup_kept_path(p, p->twins[i].name, KIT_GATEWAY_CA, path));
        TRY(trust(p, path));
        TRY(setup_kept_path(p, p->twins[i].name, SETUP_CERTIFICATE, path));
        if (is_from_early_setup(path)) {
            TRY(trust(p, path));
        }
    }
    return ERR_OK;
}

static enum err complete_trust(const struct setup_plan *p, const char *certificate)
{
    struct authority a;
    const bool joins_kit =
        p->o->kit != NULL && !setup_kit_is_read_only(p) && is_from_early_setup(certificate);
    if (!joins_kit && !can_reissue(p, certificate)) {
        return ERR_OK;
    }
    if (is_from_early_setup(certificate)) {
        TRY(trust(p, certificate));
    }
    TRY(open_authority(p, &a));
    TRY(trust(p, a.certificate));
    return trust_kit(p);
}

/* -- the certificate -- */

enum err setup_certificate_check(const struct setup_plan *p, struct x509_files own)
{
    struct authority a;
    char ca[PATH_MAX];
    const bool has_ca = setup_exists(gateway_beside(p->config_path, GATEWAY_CA_FILE, ca));
    const bool present = setup_exists(own.certificate);
    if (!present && (!has_ca || (find_authority(p, &a) && is_listed(p, a.certificate)))) {
        return ERR_OK;
    }
    if (!present || !setup_exists(own.key)) {
        log_error("a certificate of your own needs both %s and %s; add the missing file, or remove "
                  "the other and give the --kit that has the CA of " GATEWAY_CA_FILE
                  ". If you also remove " GATEWAY_CA_FILE ", applications need the new one",
                  own.certificate, own.key);
        return ERR_CONFIG;
    }
    const enum err e = x509_make_identity(own.key, own.certificate, p->host); /* only compares */
    if (e == ERR_IO) {
        return e;
    }
    if (e != ERR_OK) {
        log_error("%s and %s must be a PEM certificate and its unencrypted key, in UTF-8",
                  own.certificate, own.key);
        return ERR_CONFIG;
    }
    if (!setup_certificate_names(own.certificate, p->host) && !can_reissue(p, own.certificate)) {
        log_error("%s is not valid for %s; give its name with --address, or the --kit that has its "
                  "CA, or replace it. If you remove it and " GATEWAY_CA_FILE
                  ", setup issues one, and applications need the new " GATEWAY_CA_FILE,
                  own.certificate, p->host);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

/* The applications of a gateway whose certificate is not from the kit's CA may trust nothing else,
 * so another gateway for the same name shares that certificate. */
static enum err copy_from_twin(const struct setup_plan *p, struct x509_files own)
{
    char key[PATH_MAX], certificate[PATH_MAX], ca[PATH_MAX], own_ca[PATH_MAX];
    (void)gateway_beside(p->config_path, GATEWAY_CA_FILE, own_ca);
    for (size_t i = 0; i < p->twin_count; i++) {
        BUF_SCOPED der = { 0 };
        TRY(setup_kept_path(p, p->twins[i].name, SETUP_KEY, key));
        TRY(setup_kept_path(p, p->twins[i].name, SETUP_CERTIFICATE, certificate));
        TRY(setup_kept_path(p, p->twins[i].name, GATEWAY_CA_FILE, ca));
        if (can_reissue(p, certificate) || x509_cert_read(certificate, &der) != ERR_OK ||
            !x509_cert_names(buf_bytes(&der), p->host) || !setup_exists(key) ||
            !x509_cert_is_current(buf_bytes(&der), clock_wall_s(clock_system())) ||
            (setup_exists(own.key) && x509_key_compare(key, own.key) != ERR_OK)) {
            continue;
        }
        TRY(setup_copy(key, own.key, "key"));
        TRY(setup_share(p, own.key, 0640));
        TRY(setup_copy(certificate, own.certificate, "certificate"));
        TRY(setup_share(p, own.certificate, 0644));
        if (setup_exists(ca) && !setup_exists(own_ca)) {
            TRY(setup_copy(ca, own_ca, "certificate"));
            TRY(setup_share(p, own_ca, 0644));
        }
        (void)printf("This gateway shares the certificate of '%s', which applications trust.\n",
                     p->twins[i].name);
        break;
    }
    return ERR_OK;
}

static bool needs_issue(const struct setup_plan *p, struct x509_files own)
{
    return !setup_exists(own.certificate) ||
           (!setup_certificate_names(own.certificate, p->host) && can_reissue(p, own.certificate));
}

enum err setup_certificate_make(const struct setup_plan *p, struct x509_files own)
{
    struct authority a;
    char ca[PATH_MAX];
    const bool is_new = !setup_exists(p->config_path);
    const bool has_ca = setup_exists(gateway_beside(p->config_path, GATEWAY_CA_FILE, ca));
    if ((is_new || !has_ca) && !setup_exists(own.certificate)) {
        TRY(copy_from_twin(p, own));
    }
    if (is_new && p->o->pin_file != NULL && needs_issue(p, own) && !find_authority(p, &a)) {
        (void)puts(
            "Note: this gateway gets a new CA, so the applications of another gateway do not "
            "trust it.\nTo share a CA, repeat that gateway's setup with --kit. Then remove "
            "this one's " SETUP_KEY ",\n" SETUP_CERTIFICATE ", " GATEWAY_CA_FILE
            " and gateway-ca.*, and "
            "repeat this command with the same --kit.");
    }
    if (needs_issue(p, own)) {
        TRY(open_authority(p, &a));
        TRY(explain(&a, x509_server_issue(files_of(&a), own, p->host)));
        TRY(setup_share(p, own.key, 0640));
        (void)printf("Issued %s for %s.\n", own.certificate, p->host);
    }
    if (is_new) {
        TRY(begin_trust(p, own.certificate));
    }
    return complete_trust(p, own.certificate);
}

/* -- the kit -- */

/* A kit on another machine may not receive the CA, so only a later run removes it here. */
enum err setup_authority_keep(const struct setup_plan *p)
{
    struct authority local, kept;
    local_authority(p, &local);
    if (!kept_authority(p, &kept) || !setup_exists(local.key) || !setup_exists(local.certificate)) {
        return ERR_OK;
    }
    const bool was_kept = setup_exists(kept.key);
    if (!was_kept) {
        TRY(setup_store(local.certificate, kept.certificate));
        TRY(setup_store(local.key, kept.key));
    }
    if (x509_key_compare(local.key, kept.key) == ERR_OK && (was_kept || !p->o->kit_on_stdin)) {
        REQUIRE(unlink(local.key) == 0 && unlink(local.certificate) == 0,
                syserr("remove %s", local.key));
    }
    return ERR_OK;
}

void setup_certificate_warn_twins(const struct setup_plan *p, const char *certificate)
{
    for (size_t i = 0; i < p->twin_count; i++) {
        BUF_SCOPED trusted = { 0 };
        char path[PATH_MAX];
        if (setup_kept_path(p, p->twins[i].name, GATEWAY_CA_FILE, path) == ERR_OK &&
            setup_read_trusted(path, &trusted) == ERR_OK &&
            x509_server_flaw(certificate, buf_bytes(&trusted)) != NULL) {
            log_warn("the applications of the gateway '%s' do not trust %s; use a certificate from "
                     "their CA, or add this gateway's " GATEWAY_CA_FILE
                     " to theirs and to that gateway's",
                     p->twins[i].name, certificate);
        }
    }
}
