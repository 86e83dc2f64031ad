/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the options and both sides, and copies keys, then policies, then roles. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/crypt/public_key.h"
#include "base/file.h"
#include "base/log.h"
#include "base/text.h"
#include "gateway/copy/internal.h"
#include "http/fetch.h"

/* Errors omit the path, in case it is the token itself. */
static enum err read_text(const char *option, const char *path, struct buf *out)
{
    const char *why = "cannot be read, or is too large";
    FD_SCOPED fd = -1;
    if (strcmp(path, "-") == 0) {
        fd = dup(STDIN_FILENO);
    } else {
        fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    }
    if (fd < 0) {
        log_error("cannot open the file of %s: %s", option, strerror(errno));
        return ERR_CONFIG;
    }
    if (buf_read(out, fd, LIMIT_SETUP_FILE) == ERR_OK &&
        text_clean(out, LIMIT_SETUP_FILE, &why) == ERR_OK) {
        why = "is empty";
        while (out->size > 0 && isspace(out->data[out->size - 1])) {
            out->data[--out->size] = '\0';
        }
        if (out->size > 0) {
            return ERR_OK;
        }
    }
    log_error("the file of %s %s", option, why);
    return ERR_CONFIG;
}

static enum err choose_namespace(struct copy_options *o)
{
    const char *name = o->given_namespace;
    if (name == NULL) {
        name = getenv("VAULT_NAMESPACE");
    }
    if (name == NULL) {
        return ERR_OK;
    }
    struct bytes text = bytes_of_text(name + (name[0] == '/'));
    if (text.size > 0 && text.data[text.size - 1] == '/') {
        text.size--;
    }
    if (text.size == 0 || bytes_equal(text, bytes_of_text("root"))) {
        return ERR_OK;
    }
    (void)snprintf(o->prefix, sizeof o->prefix, "%.*s/", (int)text.size, (const char *)text.data);
    if (text.size > LIMIT_COPY_NAMESPACE || text_has_control(text) || !text_is_utf8(text) ||
        strstr(name, "//") != NULL || strstr(o->prefix, "./") != NULL) {
        log_error(
            "--namespace or VAULT_NAMESPACE must be a path such as admin/team, of at most %u bytes",
            LIMIT_COPY_NAMESPACE);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

enum err copy_prepare(struct copy_options *o)
{
    if (!fetch_accepts_url(o->url) || strchr(o->url, '?') != NULL) {
        log_error("Vault's address must be https://HOST[:PORT], or http://127.0.0.1:PORT");
        return ERR_CONFIG;
    }
    if (o->mount[0] != '\0' && o->mount[strlen(o->mount) - 1] == '/') {
        log_error("give --mount without the final slash");
        return ERR_CONFIG;
    }
    TRY(choose_namespace(o));
    if (o->token_file == NULL) {
        log_error("give Vault's token with --token-file FILE, or - for standard input");
        return ERR_CONFIG;
    }
    TRY(read_text("--token-file", o->token_file, &o->token));
    if (text_has_control(buf_bytes(&o->token)) ||
        memchr(o->token.data, ' ', o->token.size) != NULL) {
        log_error("the file of --token-file must contain only the token");
        return ERR_CONFIG;
    }
    if (o->ca_file == NULL) {
        return ERR_OK;
    }
    return read_text("--ca-file", o->ca_file, &o->ca);
}

/* An unknown mount would otherwise look like an empty one. */
static enum err check_vault(struct copy *x)
{
    char path[COPY_PATH];
    json_auto_t *mounts = NULL;
    json_auto_t *config = NULL;
    if (x->options->prefix[0] != '\0') {
        copy_print(
            "note", x->options->prefix,
            "only this namespace is read; rules of its parents and Sentinel policies do not move");
    }
    TRY(vault_call(x, "sys/mounts", NULL, &mounts));
    const json_t *mount = json_object_get(mounts, copy_path(path, "%s/", x->options->mount));
    if (strcmp(text_of(mount, "type"), "transit") != 0) {
        return COPY_REFUSE(x, "Vault has no transit mount of this name; give one with --mount, and "
                              "any namespace with --namespace");
    }
    const enum err e =
        vault_call(x, copy_path(path, "%s/config/keys", x->options->mount), NULL, &config);
    if (flag_of(config, "disable_upsert")) {
        copy_print("note", path,
                   "disable_upsert is not copied: here, 'create' on encrypt creates keys");
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err run(struct copy *x)
{
    const char *mount = x->options->mount;
    if (x->options->ca_file != NULL && !public_has_certificate(buf_bytes(&x->options->ca))) {
        log_error("the file of --ca-file must contain PEM certificates");
        return ERR_CONFIG;
    }
    if (x->mount == NULL || x->api.store == NULL) {
        log_error("the gateway has no mount '%s'; policies name it, so it needs the same name in "
                  "gateway.conf as in Vault",
                  mount);
        return ERR_CONFIG;
    }
    TRY(gateway_mount_check(x->mount));
    TRY(gateway_mount_check(x->api.store));
    if (x->mount->config->role == RINGKEEP_ROLE_CU ||
        x->api.store->config->role == RINGKEEP_ROLE_CU) {
        log_error("a mount with the role cu cannot store keys, policies or roles");
        return ERR_CONFIG;
    }
    REQUIRE(copy_check(x, mount, check_vault(x)), ERR_REFUSED);
    (void)copy_check(x, mount, copy_keys(x));
    if (!copy_has_stopped(x) && !copy_skips(x, "sys/policies") &&
        copy_check(x, "sys/policies", copy_policies(x))) {
        if (!copy_skips(x, "auth")) {
            (void)copy_check(x, "auth", copy_logins(x));
        }
        (void)copy_check(x, "auth", copy_find_deleted(x));
    }
    (void)printf("%s%zu new, %zu changed, %zu same, %zu skipped, %zu failed.\n",
                 x->options->dry_run ? "Dry run, nothing was written: " : "", x->counts[COPY_NEW],
                 x->counts[COPY_CHANGED], x->counts[COPY_SAME], x->counts[COPY_SKIPPED],
                 x->counts[COPY_FAILED]);
    if (fflush(stdout) != 0 || copy_has_stopped(x)) {
        log_error("the copy stopped early; repeat the command to resume");
        return ERR_REFUSED;
    }
    REQUIRE(x->counts[COPY_FAILED] == 0, ERR_REFUSED);
    return ERR_OK;
}

enum err copy_command(struct gateway *g, struct copy_options *o)
{
    static struct copy x; /* too large for the stack */
    x.options = o;
    x.api.gateway = g;
    x.api.store = gateway_mount_find(g, g->config->transit.auth_mount);
    x.mount = gateway_mount_find(g, o->mount);
    x.policies = json_object();
    const enum err e = run(&x);
    json_decref(x.policies);
    json_decref(x.warnings);
    buf_drop(&o->token);
    buf_drop(&o->ca);
    return e;
}
