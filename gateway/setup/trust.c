/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies a gateway's certificate as its applications do: from the files, and by connecting. The
 * requests are health checks, which need no token and do not enter the access log. */
#include "gateway/setup/trust.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <strings.h>

#include "base/address.h"
#include "base/config.h"
#include "base/crypt/x509_chain.h"
#include "base/crypt/x509_sign.h"
#include "base/file.h"
#include "base/log.h"
#include "base/syserr.h"
#include "base/text.h"
#include "gateway/common/writer.h"
#include "gateway/setup/finding.h"
#include "gateway/setup/setup.h"
#include "http/fetch.h"

struct review {
    const char *config_path;
    const struct gateway_config *config;
    struct setup_known known;
    char url[GATEWAY_URL], host[LIMIT_ADDRESS], ca[PATH_MAX];
    unsigned port;
    struct buf trusted; /* the text of ca.crt */
    bool has_ca;
    bool is_stated; /* somebody has said that applications use this URL; otherwise it is a guess */
    bool is_check, failed;
};

void setup_known_read(const char *config_path, struct setup_known *out)
{
    char path[PATH_MAX], error[2 * GATEWAY_PATH];
    const struct config_key keys[] = {
        { .key = "own", .kind = CONFIG_TEXT, .target = out->own, .size = sizeof out->own },
        { NULL, "other", CONFIG_LIST, out->twins, LIMIT_SETUP_TWINS, 0, 0, &out->twin_count },
    };
    *out = (struct setup_known){ 0 };
    if (config_read(gateway_beside(config_path, SETUP_KNOWN, path), keys,
                    sizeof keys / sizeof keys[0], error, sizeof error) != ERR_OK) {
        *out = (struct setup_known){ 0 };
    }
}

enum err setup_known_write(const char *config_path, const struct setup_known *k)
{
    struct writer w = { 0 };
    char path[PATH_MAX];
    writer_text(&w, "# Written by setup. 'ringkeep-gateway check' connects to these gateways.\n");
    if (k->own[0] != '\0') {
        setup_write_setting(&w, "own", k->own);
    }
    for (size_t i = 0; i < k->twin_count; i++) {
        setup_write_setting(&w, "other", k->twins[i]);
    }
    BUF_SCOPED text = w.text;
    REQUIRE(!w.failed, ERR_NOMEM);
    return file_replace(gateway_beside(config_path, SETUP_KNOWN, path), buf_bytes(&text), 0644);
}

enum err setup_read_trusted(const char *path, struct buf *text)
{
    const char *why = "";
    FD_SCOPED fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        REQUIRE(errno == ENOENT, syserr("open %s", path));
        return ERR_NOTFOUND;
    }
    REQUIRE(buf_read(text, fd, LIMIT_SETUP_FILE) == ERR_OK &&
                text_clean(text, LIMIT_SETUP_FILE, &why) == ERR_OK &&
                strstr((const char *)text->data, "BEGIN CERTIFICATE") != NULL &&
                strstr((const char *)text->data, "PRIVATE KEY") == NULL,
            ERR_CONFIG);
    return ERR_OK;
}

/* Returns the severity of a problem. */
static enum finding_severity problem(struct review *r, bool is_certain)
{
    if (!r->is_check || !is_certain) {
        return FINDING_WARNING;
    }
    r->failed = true;
    return FINDING_CRITICAL;
}

/* -- connecting -- */

enum answer { ANSWER_READY, ANSWER_DISTRUSTED, ANSWER_OTHER };

/* Trusts what an application has, or with `widely` this machine's CAs as well. */
static enum answer ask(
    const struct review *r, const char *url, const char *at, bool widely, char why[FETCH_PROBLEM])
{
    char health[GATEWAY_URL + 16];
    (void)snprintf(health, sizeof health, "%s/v1/sys/health", url);
    struct fetch f = { .url = health,
                       .ca_pem = r->trusted.size != 0 ? (const char *)r->trusted.data : "",
                       .bearer = "",
                       .connect_to = at,
                       .with_system_cas = widely || !r->has_ca };
    json_auto_t *state = fetch_json(&f);
    memcpy(why, f.problem, FETCH_PROBLEM);
    if (state != NULL) {
        return ANSWER_READY;
    }
    return fetch_distrusted(&f) ? ANSWER_DISTRUSTED : ANSWER_OTHER;
}

/* `at` is IP:PORT, or NULL for the URL's own address. */
static enum answer try_gateway(
    struct review *r, const char *url, const char *at, bool must_be_trusted, const char *advice)
{
    char why[FETCH_PROBLEM], ignored[FETCH_PROBLEM];
    const char *before = at != NULL ? " at " : "", *where = at != NULL ? at : "";
    const enum answer answer = ask(r, url, at, false, why);
    if (answer == ANSWER_READY) {
        setup_finding(FOUND(FINDING_OK, "trusted", url),
                      "tried %s%s%s: it is ready, and its certificate verifies%s", url, before,
                      where, r->has_ca ? " with " GATEWAY_CA_FILE : "");
    } else if (answer == ANSWER_OTHER) {
        setup_finding(FOUND(FINDING_WARNING, "unreachable", url),
                      "tried %s%s%s: no ready gateway answers this machine there (%s)", url, before,
                      where, why);
    } else {
        const bool is_certain = must_be_trusted && ask(r, url, at, true, ignored) == answer;
        setup_finding(FOUND(problem(r, is_certain), "trusted", url),
                      "tried %s%s%s: applications%s refuse its certificate (%s); %s", url, before,
                      where, r->has_ca ? " with this " GATEWAY_CA_FILE : "", why, advice);
    }
    return answer;
}

static void join(const char *host, unsigned port, char out[GATEWAY_URL])
{
    const bool is_v6 = strchr(host, ':') != NULL;
    (void)snprintf(out, GATEWAY_URL, "%s%s%s:%u", is_v6 ? "[" : "", host, is_v6 ? "]" : "", port);
}

/* Each address of the name is a gateway, or a balancer in front of some. */
static void try_name(struct review *r, const char *own, bool must_be_trusted)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *all = NULL;
    const int error = getaddrinfo(r->host, NULL, &hints, &all);
    if (error != 0) {
        setup_finding(FOUND(FINDING_WARNING, "unresolved", r->host),
                      "could not try %s, whose name does not resolve on this machine: %s", r->url,
                      gai_strerror(error));
        return;
    }
    size_t count = 0;
    for (const struct addrinfo *a = all; a != NULL && count < LIMIT_SETUP_TWINS; a = a->ai_next) {
        char ip[LIMIT_ADDRESS], at[GATEWAY_URL];
        count++;
        if (getnameinfo(a->ai_addr, a->ai_addrlen, ip, sizeof ip, NULL, 0, NI_NUMERICHOST) != 0) {
            continue;
        }
        join(ip, r->port, at);
        if (strcmp(at, own) != 0) {
            (void)try_gateway(
                r, r->url, at, must_be_trusted,
                "add its " GATEWAY_CA_FILE " to theirs and to this gateway's. If no application "
                "trusts it, remove its " SETUP_KEY ", " SETUP_CERTIFICATE ", " GATEWAY_CA_FILE
                " and any gateway-ca.* instead, and repeat its setup with this gateway's --kit");
        }
    }
    freeaddrinfo(all);
}

/* A check usually precedes a restart, so it does not fail for what that restart will fix. */
static void try_gateways(struct review *r, bool fits)
{
    char text[LIMIT_ADDRESS], host[LIMIT_ADDRESS] = "", own[GATEWAY_URL];
    unsigned port = 0;
    bool is_current = false;
    if (address_split(gateway_numeric(r->config->transit.listen, text), host, sizeof host, &port) !=
        ERR_OK) {
        return;
    }
    const char *loopback = strchr(host, ':') != NULL ? "::1" : "127.0.0.1";
    join(gateway_is_wildcard(host) ? loopback : host, port, own);
    if (fits) {
        is_current = try_gateway(r, r->url, own, false,
                                 "the running gateway does not serve the configured one, so "
                                 "restart it") != ANSWER_DISTRUSTED;
    } else {
        log_info("did not try the running gateway, because of the problem above");
    }
    if (fits && r->is_stated && strcasecmp(r->host, "localhost") != 0) {
        try_name(r, own, is_current && r->has_ca);
    }
    for (size_t i = 0; i < r->known.twin_count; i++) {
        (void)try_gateway(r, r->known.twins[i], NULL, false,
                          "if they should use it, add its " GATEWAY_CA_FILE
                          " to theirs and to this gateway's");
    }
}

/* -- the files -- */

static bool look_at_name(struct review *r)
{
    const struct gateway_config *c = r->config;
    char why[FETCH_PROBLEM];
    if (setup_certificate_names(c->transit.certificate, r->host)) {
        if (r->is_check) {
            setup_finding(FOUND(FINDING_OK, "certificate-name", c->transit.certificate),
                          "looked at %s: it is valid for %s", c->transit.certificate, r->host);
        }
        return true;
    }
    if (r->is_check && r->is_stated && ask(r, r->url, NULL, true, why) == ANSWER_READY) {
        setup_finding(
            FOUND(FINDING_WARNING, "other-certificate", r->url),
            "tried %s: it is ready, but with another certificate than %s, which is not valid "
            "for %s",
            r->url, c->transit.certificate, r->host);
        return false;
    }
    setup_finding(
        FOUND(problem(r, r->is_stated && c->transit.forwarders.count == 0), "certificate-name",
              c->transit.certificate),
        "looked at %s: it is not valid for %s, the address that applications get; replace it, "
        "or repeat setup with the right --address, or set [transit] url",
        c->transit.certificate, r->host);
    return false;
}

/* A configuration that was written by hand may use this name for other certificates. */
static bool has_other_use(const struct review *r)
{
    char path[PATH_MAX];
    return strcmp(r->config->kmip.clients, r->ca) == 0 ||
           setup_exists(gateway_beside(r->config_path, "ringkeep.conf", path));
}

static void look_without_ca(struct review *r, const char *certificate)
{
    BUF_SCOPED system = { 0 };
    if (setup_read_trusted(FETCH_SYSTEM_CAS, &system) != ERR_OK ||
        x509_server_flaw(certificate, buf_bytes(&system)) != NULL) {
        setup_finding(
            FOUND(FINDING_WARNING, "certificate-chain", certificate),
            "looked at %s: this machine's CAs do not verify it, and applications get no CA; "
            "put its CA into %s",
            certificate, r->ca);
    } else if (r->is_check) {
        setup_finding(FOUND(FINDING_OK, "certificate-chain", certificate),
                      "looked at %s: it verifies with this machine's CAs", certificate);
    }
    if (setup_read_trusted(certificate, &r->trusted) != ERR_OK) {
        buf_drop(&r->trusted);
    }
}

static bool look_at_chain(struct review *r, const char *certificate)
{
    const enum err e = setup_read_trusted(r->ca, &r->trusted);
    r->has_ca = e == ERR_OK;
    if (e == ERR_NOTFOUND) {
        look_without_ca(r, certificate);
        return true;
    }
    if (e != ERR_OK) {
        buf_drop(&r->trusted);
        setup_finding(FOUND(problem(r, !has_other_use(r)), "ca-file", r->ca),
                      "looked at %s, which applications get: %s", r->ca,
                      e == ERR_CONFIG ? "it must hold only PEM certificates" : syserr_text(e));
        return false;
    }
    const char *flaw = x509_server_flaw(certificate, buf_bytes(&r->trusted));
    if (flaw != NULL) {
        setup_finding(
            FOUND(problem(r, !has_other_use(r)), "certificate-chain", certificate),
            "looked at %s: it does not verify with %s, which applications get (%s); if setup "
            "issued it, repeat setup with the --kit that has its CA, and otherwise add its CA "
            "to that file and to the applications' copies",
            certificate, r->ca, flaw);
    } else if (r->is_check) {
        setup_finding(FOUND(FINDING_OK, "certificate-chain", certificate),
                      "looked at %s: it verifies with %s, which applications get", certificate,
                      r->ca);
    }
    return flaw == NULL;
}

/* KMIP applications get a self-signed certificate itself in place of the CAs. */
static void look_at_kmip(struct review *r, bool with_chain)
{
    const struct gateway_kmip_config *k = &r->config->kmip;
    BUF_SCOPED der = { 0 };
    if (!k->applications || x509_cert_read(k->certificate, &der) != ERR_OK ||
        address_split(k->address, r->host, sizeof r->host, &r->port) != ERR_OK) {
        return;
    }
    if (with_chain && !x509_cert_signed_by(buf_bytes(&der), buf_bytes(&der))) {
        (void)snprintf(r->ca, sizeof r->ca, "%s", k->ca);
        (void)look_at_chain(r, k->certificate);
        buf_drop(&r->trusted);
    }
    if (!x509_cert_names(buf_bytes(&der), r->host)) {
        setup_finding(
            FOUND(problem(r, true), "kmip-certificate", NULL),
            "looked at %s: it is not valid for %s, the address that KMIP applications get; "
            "replace it, or repeat setup with the right --kmip-address",
            k->certificate, r->host);
    }
}

static void review(struct review *r, bool is_running)
{
    const struct gateway_config *c = r->config;
    look_at_kmip(
        r, strcmp(c->kmip.certificate, c->transit.certificate) != 0 ||
               strcmp(c->kmip.ca, gateway_beside(r->config_path, GATEWAY_CA_FILE, r->ca)) != 0);
    if (r->config->transit.listen[0] == '\0') {
        return;
    }
    setup_known_read(r->config_path, &r->known);
    (void)gateway_beside(r->config_path, GATEWAY_CA_FILE, r->ca);
    (void)gateway_url(r->config, r->url);
    r->is_stated = r->config->transit.url[0] != '\0' || strcmp(r->url, r->known.own) == 0;
    bool fits = look_at_chain(r, r->config->transit.certificate);
    if (gateway_url_split(r->url, r->host, &r->port)) {
        fits = look_at_name(r) && fits;
    } else {
        setup_finding(
            FOUND(FINDING_WARNING, "url", r->url),
            "looked at %s, the address that applications get: it has no valid host and port; "
            "correct [transit] url",
            r->url);
        fits = false;
    }
    if (is_running) {
        try_gateways(r, fits);
    } else if (r->is_check) {
        log_info("tried no connection, because no gateway runs here with this configuration");
    }
    buf_drop(&r->trusted);
}

void setup_trust_warn(const char *config_path, const struct gateway_config *c)
{
    review(&(struct review){ .config_path = config_path, .config = c }, false);
}

void setup_trust_warn_kmip(const char *config_path, const struct gateway_config *c)
{
    look_at_kmip(&(struct review){ .config_path = config_path, .config = c }, true);
}

enum err setup_trust_check(const char *config_path, const struct gateway_config *c, bool is_running)
{
    struct review r = { .config_path = config_path, .config = c, .is_check = true };
    review(&r, is_running);
    REQUIRE(!r.failed, ERR_CONFIG);
    return ERR_OK;
}
