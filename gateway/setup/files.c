/* SPDX-License-Identifier: Apache-2.0 */
/* The files of a new gateway. The configuration is written last, so that it marks the others as
 * complete. */
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/address.h"
#include "base/child.h"
#include "base/crypt/x509.h"
#include "base/crypt/x509_chain.h"
#include "base/file.h"
#include "base/kit.h"
#include "base/log.h"
#include "base/syserr.h"
#include "base/text.h"
#include "gateway/common/writer.h"
#include "gateway/setup/setup.h"
#include "http/stream.h"
#include "proto/role.h"

#define DEFAULT_PORT 8200u
#define PIN_FILE "transit.pin"

static bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

/* -- the options -- */

static enum err choose_addresses(struct setup_plan *p)
{
    const char *given = p->o->address != NULL ? p->o->address : "127.0.0.1";
    char text[GATEWAY_URL];
    unsigned port = 0;
    (void)snprintf(text, sizeof text, "%s:%u", given, DEFAULT_PORT);
    const char *full = address_is_valid(given) ? given : text;
    if (!address_is_valid(full) || address_split(full, p->host, sizeof p->host, &port) != ERR_OK ||
        gateway_is_wildcard(p->host) || strchr(p->host, '%') != NULL) {
        log_error("--address %s: give the name or IP address at which applications reach this "
                  "gateway, such as gateway.example.com, 192.0.2.7:8200 or [2001:db8::7]",
                  given);
        return ERR_CONFIG;
    }
    (void)snprintf(p->url, sizeof p->url, "https://%.*s", (int)LIMIT_ADDRESS, full);
    if (address_is_ip(p->host) || strcasecmp(p->host, "localhost") == 0) {
        (void)snprintf(p->listen, sizeof p->listen, "%s", full);
    } else {
        (void)snprintf(p->listen, sizeof p->listen, "0.0.0.0:%u", port);
    }
    (void)snprintf(text, sizeof text, "127.0.0.1:%u", port + 1);
    (void)snprintf(p->monitoring, sizeof p->monitoring, "%s",
                   p->o->monitoring != NULL ? p->o->monitoring : text);
    if (!address_is_valid(p->monitoring)) {
        log_error("%s is no address for health checks: give --monitoring IP:PORT", p->monitoring);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

static enum err check_ports(const struct setup_plan *p)
{
    char text[LIMIT_ADDRESS];
    FD_SCOPED transit = -1;
    FD_SCOPED monitoring = -1;
    enum err e = net_listen(gateway_numeric(p->listen, text), &transit);
    const char *option = e == ERR_OK ? "--monitoring" : "--address";
    if (e == ERR_OK) {
        e = net_listen(gateway_numeric(p->monitoring, text), &monitoring);
    }
    if (e != ERR_OK) {
        log_error("%s; give another %s", e == ERR_CONFIG ? "expected IP:PORT" : syserr_text(e),
                  option);
    }
    REQUIRE(e == ERR_OK, ERR_CONFIG);
    return ERR_OK;
}

static enum err check_value(const char *value, size_t capacity)
{
    if (value[0] == '\0' || strlen(value) >= capacity || strchr(value, '"') != NULL ||
        text_has_control(bytes_of_text(value))) {
        log_error("'%s' must have 1 to %zu bytes, without double quotes or control characters",
                  value, capacity - 1);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

/* A relative path stays so if it means the same in the configuration. */
static enum err refer_to(const struct setup_plan *p, const char *given, char out[PATH_MAX])
{
    if (realpath(given, out) == NULL) {
        return syserr("read %s", given);
    }
    if (given[0] == '/' || strchr(p->config_path, '/') == NULL) {
        (void)snprintf(out, PATH_MAX, "%s", given);
    }
    return check_value(out, GATEWAY_PATH);
}

static enum err choose_paths(struct setup_plan *p)
{
    const struct setup_options *o = p->o;
    if (o->client != NULL && (o->pin_file == NULL || o->name != NULL)) {
        log_error("--client names a registered client, so give --pin-file and omit --name");
        return ERR_CONFIG;
    }
    if (o->pin_file != NULL) {
        TRY(refer_to(p, o->pin_file, p->pin_file));
    }
    if (o->client != NULL) {
        return refer_to(p, o->client, p->client);
    }
    (void)snprintf(p->client, PATH_MAX, "%sclient/ringkeep.conf",
                   p->service ? SERVICE_STATE "/" : "");
    (void)snprintf(p->pin_file, PATH_MAX, PIN_FILE);
    return ERR_OK;
}

/* Refuses options that contradict the configuration, since they would have no effect. */
static enum err compare(const struct setup_plan *p, const struct gateway_config *c)
{
    char url[GATEWAY_URL];
    bool mounted = p->o->keyring == NULL;
    for (size_t i = 0; i < c->mount_count; i++) {
        mounted = mounted || strcmp(c->mounts[i].keyring, p->keyring) == 0;
    }
    if (!mounted || (p->o->address != NULL && strcmp(gateway_url(c, url), p->url) != 0) ||
        (p->o->monitoring != NULL && strcmp(c->monitoring, p->monitoring) != 0)) {
        log_error("%s names another %s; omit the option, or edit the file and restart the gateway",
                  p->config_path, mounted ? "address" : "keyring");
        return ERR_CONFIG;
    }
    return ERR_OK;
}

/* -- the service's user -- */

static enum err find_user(struct setup_plan *p)
{
    if (geteuid() != 0) {
        log_error("installing the service requires root; to run a gateway as your own user, give "
                  "--config DIRECTORY/gateway.conf");
        return ERR_REFUSED;
    }
    if (getpwnam(SERVICE_NAME) == NULL) { /* only the Debian package creates it */
        (void)setup_run((const char *const[]){ "useradd", "--system", "--user-group", "--home-dir",
                                               SERVICE_STATE, "--shell", "/usr/sbin/nologin",
                                               SERVICE_NAME, NULL });
    }
    const struct passwd *user = getpwnam(SERVICE_NAME);
    if (user == NULL) {
        log_error("create the system user " SERVICE_NAME ", and run setup again");
        return ERR_REFUSED;
    }
    p->user = user->pw_uid;
    p->group = user->pw_gid;
    return ERR_OK;
}

/* A link's target belongs to whatever made the link, such as an ACME client. */
enum err setup_share(const struct setup_plan *p, const char *path, mode_t mode)
{
    FD_SCOPED fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (!p->service || (fd < 0 && (errno == ENOENT || errno == ELOOP))) {
        return ERR_OK;
    }
    REQUIRE(fd >= 0 && fchown(fd, 0, p->group) == 0 && fchmod(fd, mode) == 0,
            syserr("let the service read %s", path));
    return ERR_OK;
}

static enum err share(const struct setup_plan *p, const char *name, mode_t mode)
{
    char path[PATH_MAX];
    return setup_share(p, gateway_beside(p->config_path, name, path), mode);
}

/* The directory stays root's while passwords pass through the client in it, but the service may
 * already enter it. */
enum err setup_make_state(const struct setup_plan *p)
{
    struct stat st;
    if (!p->service) {
        return ERR_OK;
    }
    TRY(file_make_directory(SERVICE_STATE, 0700, NULL));
    if (stat(SERVICE_STATE, &st) == 0 && st.st_uid == 0) {
        return setup_share(p, SERVICE_STATE, 0710);
    }
    return ERR_OK;
}

static enum err give_directories(const struct setup_plan *p)
{
    static const char *const paths[] = { SERVICE_STATE, SERVICE_LOGS, SERVICE_RUN };
    for (size_t i = 0; p->service && i < sizeof paths / sizeof paths[0]; i++) {
        TRY(file_make_directory(paths[i], 0700, NULL));
        if (chown(paths[i], p->user, p->group) != 0) {
            return syserr("give %s to the service", paths[i]);
        }
    }
    return ERR_OK;
}

/* -- the files -- */

enum err setup_copy(const char *from, const char *to, const char *what)
{
    BUF_SCOPED given = { 0 }, present = { 0 };
    TRY(kit_read(from, &given));
    if (!exists(to)) {
        return file_replace(to, buf_bytes(&given), 0600);
    }
    TRY(kit_read(to, &present));
    if (!secret_equal(buf_bytes(&given), buf_bytes(&present))) {
        log_error("%s holds another %s; move it away, and run setup again", to, what);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

static enum err make_certificate(const struct setup_plan *p)
{
    BUF_SCOPED der = { 0 };
    char key[PATH_MAX], certificate[PATH_MAX], ca[PATH_MAX];
    const bool has_key = exists(gateway_beside(p->config_path, "tls.key", key));
    const bool has_ca = exists(gateway_beside(p->config_path, GATEWAY_CA_FILE, ca));
    if (exists(gateway_beside(p->config_path, "tls.crt", certificate)) ? !has_key : has_ca) {
        log_error("a certificate of your own needs both %s and tls.key; add the missing file, or "
                  "remove tls.crt and " GATEWAY_CA_FILE " to get a self-signed one",
                  certificate);
        return ERR_CONFIG;
    }
    const enum err e = x509_make_server_identity(key, certificate, p->host);
    if (e == ERR_IO) {
        TRY(e);
    }
    if (e != ERR_OK || x509_cert_read(certificate, &der) != ERR_OK) {
        log_error("%s and %s must be a PEM certificate and its unencrypted key, in UTF-8",
                  certificate, key);
        return ERR_CONFIG;
    }
    if (!x509_cert_names(buf_bytes(&der), p->host)) {
        log_error("%s is not valid for %s; give its name with --address, or remove it "
                  "and " GATEWAY_CA_FILE " to get a self-signed one",
                  certificate, p->host);
        return ERR_CONFIG;
    }
    if (!has_ca && x509_cert_signed_by(buf_bytes(&der), buf_bytes(&der))) {
        return x509_cert_write(ca, buf_bytes(&der));
    }
    return ERR_OK;
}

/* -- the client -- */

/* Runs `ringkeep` with these words and the options that setup passes on. */
static bool run_ringkeep(const struct setup_plan *p, const char *const *words)
{
    const struct setup_options *o = p->o;
    char program[PATH_MAX], secrets[PATH_MAX];
    const char *argv[2 * LIMIT_SETUP_ARGUMENTS] = {
        program_find_sibling("ringkeep", ".", program, sizeof program) ? program : "ringkeep"
    };
    size_t count = 1;
    bool has_secrets = false;
    for (; *words != NULL; words++) {
        argv[count++] = *words;
    }
    for (size_t i = 0; i < o->passed_count; i++) {
        argv[count++] = o->passed[i];
        has_secrets = has_secrets || bytes_start_with(bytes_of_text(o->passed[i]), "--secrets=");
    }
    if (o->kit != NULL && !has_secrets && kit_path(o->kit, KIT_SECRETS, secrets) == ERR_OK) {
        argv[count++] = "--secrets";
        argv[count] = secrets;
    }
    return setup_run(argv);
}

static enum err run_app_add(const struct setup_plan *p,
                            const char *keyring,
                            unsigned role,
                            const char *pin_file)
{
    char directory[PATH_MAX], copy[PATH_MAX];
    /* clang-format off */
    const char *const words[] = {
        "app", "add", p->name,
        "--keyring", keyring,
        "--role", role_name(role),
        "--out", gateway_beside(p->state, "client", directory),
        role == ROLE_KRCO ? "--officer-file" : "--pin-file", pin_file,
        p->service ? "--owner=" SERVICE_NAME : NULL,
        NULL,
    };
    /* clang-format on */
    const bool had_copy = exists(gateway_beside(p->state, "client/pin", copy));
    const bool added = run_ringkeep(p, words);
    if (!had_copy) {
        (void)unlink(copy); /* it repeats the officer's file, and would go stale */
    }
    if (!added) {
        log_error("cannot set up the keyring '%s' and the client '%s'; correct the problem above, "
                  "and run setup again (--member names a remote member, --pin-file an existing "
                  "keyring's password, and --name another client)",
                  keyring, p->name);
        return ERR_REFUSED;
    }
    return ERR_OK;
}

/* `app add` would create a missing keyring, and the gateway would then serve none of its keys. */
enum err setup_register_again(const struct setup_plan *p, const struct gateway_mount_config *m)
{
    if (!run_ringkeep(p, (const char *const[]){ "keyring", "roles", m->keyring, NULL })) {
        log_error("cannot find the keyring '%s'; first restore the cluster from a backup that has "
                  "it (--member names a remote member)",
                  m->keyring);
        return ERR_REFUSED;
    }
    return run_app_add(p, m->keyring, m->role, m->pin_file);
}

static enum err add_client(const struct setup_plan *p)
{
    const struct setup_options *o = p->o;
    const char *given = o->pin_file;
    char pin[PATH_MAX], kept[PATH_MAX];
    (void)gateway_beside(p->config_path, PIN_FILE, pin);
    if (given == NULL && o->kit != NULL) {
        TRY(kit_password_path(o->kit, p->keyring, role_name(ROLE_KRCO), kept));
        if (exists(kept)) {
            given = kept;
        }
    }
    TRY(setup_make_state(p));
    const char *officer_file = given != NULL ? given : pin;
    TRY(run_app_add(p, p->keyring, ROLE_KRCO, officer_file));
    if (given != NULL) {
        TRY(setup_copy(given, pin, "password"));
    }
    (void)printf("The client '%s' uses the keyring '%s'.\n", p->name, p->keyring);
    if (o->kit == NULL) {
        (void)printf("Keep a copy of the keyring's password, which is in %s. Without it, the keys "
                     "are lost.\nTo store it and the gateway's TLS identity in the recovery kit, "
                     "repeat this command with --kit DIRECTORY.\n",
                     pin);
    }
    return ERR_OK;
}

/* -- the configuration -- */

static void write_setting(struct writer *w, const char *key, const char *value)
{
    const char *quote = strpbrk(value, " #;") != NULL ? "\"" : "";
    writer_format(w, "%s = %s", key, quote);
    writer_text(w, value);
    writer_format(w, "%s\n", quote);
}

static enum err write_config(const struct setup_plan *p)
{
    struct writer w = { 0 };
    writer_text(&w, "[gateway]\n");
    write_setting(&w, "client", p->client);
    write_setting(&w, "access_log", p->service ? SERVICE_LOGS "/access.log" : "access.log");
    writer_text(&w, "\n[transit]\n");
    write_setting(&w, "listen", p->listen);
    if (strcmp(p->url + strlen("https://"), p->listen) != 0) {
        write_setting(&w, "url", p->url);
    }
    writer_text(&w, "certificate = tls.crt\nkey = tls.key\n\n[monitoring]\n");
    write_setting(&w, "listen", p->monitoring);
    writer_text(&w, "\n[mount]\nname = " GATEWAY_USUAL_MOUNT "\n");
    write_setting(&w, "keyring", p->keyring);
    write_setting(&w, "pin_file", p->pin_file);
    enum err e = ERR_NOMEM;
    if (!w.failed) {
        e = file_replace(p->config_path, buf_bytes(&w.text), 0644);
    }
    buf_drop(&w.text);
    return e;
}

static enum err lock_directory(const struct setup_plan *p, int *lock)
{
    char directory[PATH_MAX];
    if (gateway_beside(p->config_path, "", directory)[0] != '\0') {
        TRY(file_make_directory(directory, 0700, NULL));
    }
    *lock = open(gateway_beside(p->config_path, ".", directory), O_RDONLY | O_CLOEXEC);
    REQUIRE(*lock >= 0 && flock(*lock, LOCK_EX | LOCK_NB) == 0,
            syserr("lock %s against another setup", directory));
    return ERR_OK;
}

static enum err create(struct setup_plan *p)
{
    FD_SCOPED lock = -1;
    TRY(check_value(p->keyring, GATEWAY_NAME));
    TRY(choose_paths(p));
    if (!p->o->no_start) {
        TRY(check_ports(p));
    }
    TRY(lock_directory(p, &lock));
    TRY(make_certificate(p));
    if (p->o->client == NULL) {
        TRY(add_client(p));
    }
    TRY(share(p, "tls.key", 0640));
    TRY(share(p, PIN_FILE, 0640));
    TRY(share(p, "tls.crt", 0644));
    TRY(share(p, GATEWAY_CA_FILE, 0644));
    TRY(share(p, ".", 0755));
    TRY(write_config(p));
    (void)printf("Wrote %s.\n", p->config_path);
    return ERR_OK;
}

static enum err settle_tokens(const struct setup_plan *p, const char *config)
{
    char program[PATH_MAX];
    if (strcmp(p->o->tokens, "keep") == 0) {
        log_warn("if the cluster was restored, the tokens and secret ids that were revoked after "
                 "its backup work again; revoke them again");
        return ERR_OK;
    }
    (void)program_find_sibling(SERVICE_NAME, ".", program, sizeof program);
    REQUIRE(setup_run((const char *const[]){ program, "--config", config, "revoke-tokens", NULL }),
            ERR_REFUSED);
    return ERR_OK;
}

/* The configuration gets its name last, so that the gateway cannot start with unwanted tokens. */
static enum err restore(const struct setup_plan *p, struct gateway_config *out)
{
    FD_SCOPED lock = -1;
    char staged[PATH_MAX];
    const char *config = p->config_path;
    TRY(lock_directory(p, &lock));
    if (!exists(config)) {
        config = gateway_beside(p->config_path, "gateway.restoring", staged);
        (void)unlink(config);
    }
    TRY(setup_kit_config(p, config));
    TRY(gateway_config_read(config, out));
    TRY(compare(p, out));
    TRY(setup_kit_restore(p, out));
    TRY(share(p, ".", 0755));
    TRY(give_directories(p));
    TRY(settle_tokens(p, config));
    REQUIRE(rename(config, p->config_path) == 0, syserr("write %s", p->config_path));
    (void)printf("Restored %s from the kit.\n", p->config_path);
    return file_sync_name(p->config_path);
}

static enum err prepare(struct setup_plan *p, struct gateway_config *out)
{
    TRY(check_value(p->config_path, GATEWAY_PATH));
    TRY(choose_addresses(p));
    if (p->service) {
        TRY(find_user(p));
    }
    TRY(setup_kit_check(p));
    if (p->o->restore) {
        return restore(p, out);
    }
    if (exists(p->config_path)) {
        (void)printf("Keeping %s with its client and password.\n", p->config_path);
    } else {
        TRY(create(p));
    }
    TRY(gateway_config_read(p->config_path, out));
    TRY(compare(p, out));
    if (p->o->kit != NULL) {
        TRY(setup_kit_save(p, out));
    }
    return give_directories(p);
}

enum err setup_files(const char *config_path,
                     const struct setup_options *o,
                     struct gateway_config *out)
{
    char host[HOST_NAME_MAX + 1] = "", name[LIMIT_LABEL + 1] = "gateway-";
    (void)gethostname(host, sizeof host - 1);
    host[strcspn(host, ".")] = '\0';
    memcpy(name + strlen(name), host, strnlen(host, LIMIT_LABEL - strlen(name)));
    struct setup_plan p = { .o = o,
                            .name = o->name != NULL ? o->name : name,
                            .config_path = config_path,
                            .keyring = o->keyring != NULL ? o->keyring : GATEWAY_USUAL_MOUNT,
                            .service = strcmp(config_path, SERVICE_CONFIG) == 0 };
    p.state = p.service ? SERVICE_STATE "/" : config_path;
    const enum err e = prepare(&p, out);
    if (e != ERR_OK && e != ERR_CONFIG && e != ERR_REFUSED) {
        log_error("%s", syserr_text(e));
    }
    return e;
}
