/* SPDX-License-Identifier: Apache-2.0 */
/* A KMIP application's key and certificate. The gateway first tries the request, so that a refusal
 * writes nothing. A key is saved before it is registered, unless it replaces one. client.crt comes
 * last and shows whose directory this is, so that an interrupted command can be repeated. */
#include <errno.h>
#include <unistd.h>

#include "base/address.h"
#include "base/clock.h"
#include "base/crypt/crypt.h"
#include "base/crypt/x509.h"
#include "base/crypt/x509_client.h"
#include "base/crypt/x509_facts.h"
#include "base/file.h"
#include "base/text.h"
#include "client/base/owned_file.h"
#include "cli/app/kmip.h"
#include "cli/app/lock.h"
#include "cli/key/cert_source.h"
#include "client/named/transit_name.h"
#include "proto/stored/kmip_state.h"

#define USUAL_DAYS 1095u /* a database does not renew its certificate by itself */
#define BUNDLE_MAX 1048576u

static const char *const files[] = { "client.crt", "client.key", "client.pem",
                                     "issuer.crt", "ca.crt",     NULL };

struct identity {
    struct app app;
    bool adds;
    struct buf held, key; /* the directory's certificate in DER, and a key in PEM */
    bool key_is_saved;
    struct buf request, given; /* DER; one of them is set */
    bool given_is_ca;
};

static void identity_drop(struct identity *x)
{
    buf_drop(&x->held);
    buf_drop(&x->key);
    buf_drop(&x->request);
    buf_drop(&x->given);
}

/* -- reading -- */

/* Takes a request, or the first certificate that is not a CA's, or else the first certificate. */
static enum err take_block(void *arg, struct bytes der)
{
    X509_FACTS_SCOPED facts = { 0 };
    struct identity *x = arg;
    const enum x509_kind kind = x509_kind_of(der);
    if (kind == X509_KIND_REQUEST && x->request.size == 0) {
        return buf_append(&x->request, der, APP_FILE_MAX);
    }
    if (kind != X509_KIND_CERTIFICATE) {
        return ERR_OK;
    }
    TRY(x509_facts_read(der, &facts));
    if (x->given.size > 0 && (facts.is_ca || !x->given_is_ca)) {
        return ERR_OK;
    }
    x->given_is_ca = facts.is_ca;
    buf_clear(&x->given);
    return buf_append(&x->given, der, APP_FILE_MAX);
}

static enum err read_given(struct identity *x, const char *path)
{
    BUF_SCOPED content = { 0 };
    struct cli *s = x->app.s;
    const char *why = "";
    TRY(cli_file_read(s, path, APP_FILE_MAX, &content));
    enum err e = take_block(x, buf_bytes(&content));
    if (e == ERR_OK && x->request.size + x->given.size == 0) {
        e = text_clean(&content, APP_FILE_MAX, &why);
        if (e == ERR_OK) {
            e = x509_each_block(buf_bytes(&content), take_block, x);
        }
    }
    REQUIRE(e == ERR_OK && (x->request.size > 0) != (x->given.size > 0),
            cli_error(s, ERR_DATA_INVALID,
                      "%s must hold either a certificate request or the application's "
                      "certificate, in PEM or DER",
                      path));
    return ERR_OK;
}

static enum err take_held(void *held, struct bytes der)
{
    if (((struct buf *)held)->size > 0 || x509_kind_of(der) != X509_KIND_CERTIFICATE) {
        return ERR_OK;
    }
    return buf_append(held, der, APP_FILE_MAX);
}

static enum err read_directory(struct identity *x)
{
    static const char *const known[] = { "client.crt", "client.key", "client.pem", "client.csr",
                                         "issuer.crt", "ca.crt",     NULL };
    BUF_SCOPED text = { 0 };
    struct app *app = &x->app;
    char path[CLI_PATH], other[NAME_MAX + 1];
    const bool has_certificate = app_has_file(app->directory, "client.crt", path);
    x->key_is_saved = app_has_file(app->directory, "client.key", path);
    if (access(app->directory, F_OK) != 0) {
        return ERR_OK;
    }
    if (has_certificate) {
        TRY(app_read_file(app->s, app->directory, "client.crt", &text));
    }
    /* Another user must not choose the key that is registered. */
    const bool is_chosen = app->handed_over && x->key_is_saved && !has_certificate;
    if (app_check_entries(app->directory, known, other) != ERR_OK || is_chosen ||
        x509_each_block(buf_bytes(&text), take_held, &x->held) != ERR_OK ||
        has_certificate != (x->held.size > 0)) {
        return cli_error(app->s, ERR_USAGE,
                         "%s holds files that are not a KMIP application's; give --out a new "
                         "directory",
                         app->directory);
    }
    if (!x->key_is_saved) {
        return ERR_OK;
    }
    return app_read_file(app->s, app->directory, "client.key", &x->key);
}

/* -- the certificate -- */

/* Whether the user has named the directory's own certificate, whose file may have a chain. */
static bool names_held(const struct identity *x)
{
    return x->app.s->argument_count > 1 && x->held.size > 0 &&
           bytes_equal(buf_bytes(&x->given), buf_bytes(&x->held));
}

static enum err choose_key(struct identity *x)
{
    struct cli *s = x->app.s;
    if (s->argument_count > 1) {
        return read_given(x, s->argument[1]);
    }
    if (x->adds && x->held.size > 0) {
        return buf_append(&x->given, buf_bytes(&x->held), APP_FILE_MAX);
    }
    if (x->held.size > 0 || !x->key_is_saved) {
        buf_drop(&x->key);
        x->key_is_saved = false;
        TRY(x509_client_key(&x->key));
    }
    REQUIRE(x509_client_request(buf_bytes(&x->key), x->app.name, &x->request) == ERR_OK,
            cli_error(s, ERR_USAGE,
                      "%s has a key of your own; also name its request or certificate",
                      x->app.directory));
    return ERR_OK;
}

static enum err put_pem(json_t *request, const char *name, struct bytes der)
{
    BUF_SCOPED pem = { 0 };
    if (der.size == 0) {
        return ERR_OK;
    }
    TRY(x509_cert_pem(der, &pem));
    REQUIRE(json_object_set_new(request, name, json_stringn((const char *)pem.data, pem.size)) == 0,
            ERR_NOMEM);
    return ERR_OK;
}

static void issued_drop(struct x509_client *c)
{
    buf_drop(&c->certificate);
    buf_drop(&c->issuer);
}

static enum err put_certificate(const struct identity *x, json_t *request, json_int_t days)
{
    __attribute__((cleanup(issued_drop))) struct x509_client issued = { .why = "" };
    struct cli *s = x->app.s;
    const int64_t now_s = (int64_t)clock_wall_s(clock_system());
    struct bytes der = buf_bytes(&x->given);
    if (days <= 0 || days > X509_DAYS_MAX) {
        days = USUAL_DAYS;
    }
    if (der.size == 0) {
        const enum err e =
            x509_client_issue(buf_bytes(&x->request), now_s, now_s + days * DAY_S, &issued);
        REQUIRE(e != ERR_DATA_INVALID,
                cli_error(s, e, "cannot certify the request: %s", issued.why));
        TRY(e);
        der = buf_bytes(&issued.certificate);
    }
    REQUIRE(x->key.size == 0 || x509_client_key_fits(buf_bytes(&x->key), der),
            cli_error(s, ERR_USAGE,
                      "%s/client.key is not the key of this certificate; give --out a new "
                      "directory",
                      x->app.directory));
    TRY(put_pem(request, "issuer", buf_bytes(&issued.issuer)));
    return put_pem(request, "certificate", der);
}

/* -- writing -- */

static enum err save(const struct identity *x, const char *name, struct bytes content, mode_t mode)
{
    char path[CLI_PATH];
    const bool exists = app_has_file(x->app.directory, name, path);
    BUF_SCOPED old = { 0 };
    if (content.size == 0 ||
        (exists && app_read_file(x->app.s, x->app.directory, name, &old) == ERR_OK &&
         bytes_equal(buf_bytes(&old), content))) {
        return ERR_OK;
    }
    return owned_file_save(path, content, mode, OWNED_KEEP_READERS);
}

static enum err write_directory(const struct identity *x, const json_t *reply)
{
    BUF_SCOPED both = { 0 }, authorities = { 0 };
    const json_t *content = json_object_get(reply, "files"), *ca = json_object_get(content, "ca");
    const struct bytes certificate = bytes_of_text(format_field(content, "certificate"));
    for (size_t i = 0; i < json_array_size(ca); i++) {
        const char *text = json_string_value(json_array_get(ca, i));
        REQUIRE(text != NULL, ERR_MALFORMED);
        TRY(buf_append(&authorities, bytes_of_text(text), BUNDLE_MAX));
    }
    if (x->key.size > 0) {
        TRY(buf_append(&both, certificate, BUNDLE_MAX));
        TRY(buf_append(&both, buf_bytes(&x->key), BUNDLE_MAX));
    }
    TRY(save(x, "ca.crt", buf_bytes(&authorities), 0644));
    TRY(save(x, "issuer.crt", bytes_of_text(format_field(content, "issuer")), 0644));
    TRY(save(x, "client.pem", buf_bytes(&both), 0600));
    TRY(save(x, "client.key", buf_bytes(&x->key), 0600));
    if (names_held(x) || (x->adds && x->held.size > 0 && x->given.size > 0)) {
        return ERR_OK;
    }
    return save(x, "client.crt", certificate, 0644);
}

static enum err make_directory(const struct identity *x)
{
    char path[CLI_PATH];
    const char *directory = x->app.directory;
    if (file_make_directory(directory, 0700, NULL) != ERR_OK || access(directory, W_OK) != 0) {
        return cli_error(x->app.s, ERR_USAGE, "cannot write in %s: %s; give another --out",
                         directory, strerror(errno));
    }
    if (x->held.size > 0 || app_has_file(directory, "client.key", path)) {
        return ERR_OK;
    }
    return save(x, "client.key", buf_bytes(&x->key), 0600);
}

static enum err finish(const struct identity *x, const json_t *reply)
{
    const struct app *app = &x->app;
    const struct cli_options *o = &app->s->options;
    TRY(write_directory(x, reply));
    if (o->kubernetes != NULL) {
        TRY(app_secret_replace(app->s, app->name, app->directory, files));
    }
    if (o->owner == NULL || app->handed_over) {
        return ERR_OK;
    }
    return app_hand_over(app->s, app->directory, &app->owner);
}

/* -- the sequence -- */

static bool is_told(const struct cli_options *o)
{
    return o->fetch_keys || o->no_fetch_keys;
}

/* The gateway remembers these for later commands. */
static enum err put_settings(struct cli *s, json_t *request)
{
    const struct cli_options *o = &s->options;
    json_t *settings = json_object();
    char address[LIMIT_ADDRESS] = "";
    uint64_t days = 0;
    REQUIRE(json_object_set_new(request, "settings", settings) == 0, ERR_NOMEM);
    TRY(cert_days(s, "days", o->days, &days));
    if (o->address != NULL && o->address[0] != '\0') {
        REQUIRE(address_with_port(o->address, KMIP_PORT, address, sizeof address),
                cli_error(s, ERR_USAGE,
                          "--address takes the HOST or HOST:PORT at which the application reaches "
                          "the gateways"));
    }
    if (o->address != NULL) {
        TRY(app_put_text(s, settings, "address", address));
    }
    TRY(app_put_text(s, settings, "program", o->program));
    REQUIRE(
        (days == 0 || json_object_set_new(settings, "days", json_integer((json_int_t)days)) == 0) &&
            (!is_told(o) ||
             json_object_set_new(settings, "fetch_keys", json_boolean(o->fetch_keys)) == 0) &&
            json_object_set_new(request, "adopt_keys", json_boolean(o->adopt_keys)) == 0,
        ERR_NOMEM);
    return ERR_OK;
}

static enum err prepare(struct identity *x, json_t *request)
{
    struct app *app = &x->app;
    struct cli *s = app->s;
    TRY(crypt_init());
    TRY(put_settings(s, request));
    TRY(app_directory_find(app));
    TRY(read_directory(x));
    if (s->options.kubernetes != NULL) {
        TRY(app_secret_check(s, app->name, app->directory, files));
    }
    TRY(choose_key(x));
    if (!names_held(x)) {
        TRY(put_pem(request, "held", buf_bytes(&x->held)));
    }
    TRY(app_put_text(s, request, "directory", app->directory));
    return put_certificate(x, request, 0);
}

static enum err ask(struct cli *s, json_t *request, bool dry_run, json_t **reply)
{
    json_decref(*reply);
    *reply = NULL;
    REQUIRE(json_object_set_new(request, "dry_run", json_boolean(dry_run)) == 0, ERR_NOMEM);
    return app_ask_gateway(s, "kmip-app", request, reply);
}

static bool is_new(const json_t *reply)
{
    const json_t *rows = json_object_get(reply, "rows");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        if (format_is(json_array_get(rows, i), "command", "client register")) {
            return true;
        }
    }
    return false;
}

/* A key's creation decides for good whether it can be fetched, so there is no default. */
static enum err rehearse(struct cli *s, json_t *request, json_t **reply)
{
    bool fetches = false;
    TRY(ask(s, request, true, reply));
    if (is_told(&s->options) || !is_new(*reply)) {
        return ERR_OK;
    }
    TRY(app_kmip_lines_fetches(s, *reply, &fetches));
    if (!fetches) {
        return ERR_OK;
    }
    REQUIRE(json_object_set_new(json_object_get(request, "settings"), "fetch_keys", json_true()) ==
                0,
            ERR_NOMEM);
    return ask(s, request, true, reply);
}

enum err app_kmip_register(struct cli *s, json_t *request, json_t **reply)
{
    const struct cli_options *o = &s->options;
    const char *name = s->argument[0];
    __attribute__((cleanup(identity_drop))) struct identity x = {
        .app = { .s = s,
                 .name = name,
                 .client = { { .directory = o->out != NULL ? o->out : name } } },
        .adds = format_is(request, "command", "add"),
    };
    REQUIRE(named_is_transit_name(name) && strlen(name) <= LIMIT_NAME,
            cli_error(s, ERR_USAGE,
                      "a KMIP application's name has up to %u letters, digits and '_', with '.' "
                      "and '-' between them",
                      LIMIT_NAME));
    APP_LOCK_SCOPED lock = APP_UNLOCKED;
    if (!o->dry_run) {
        TRY(app_lock(s, x.app.client[0].directory, NULL, &lock));
    }
    TRY(prepare(&x, request));
    TRY(rehearse(s, request, reply));
    TRY(app_kmip_lines_check(s, *reply, x.app.directory));
    if (!o->dry_run) {
        TRY(put_certificate(&x, request, json_integer_value(json_object_get(*reply, "days"))));
        TRY(make_directory(&x));
        TRY(ask(s, request, false, reply));
        TRY(finish(&x, *reply));
    }
    TRY(app_put_text(s, *reply, "secret", o->kubernetes));
    TRY(app_kmip_lines_add(*reply, x.app.directory));
    return app_put_text(s, *reply, "directory", x.app.directory);
}
