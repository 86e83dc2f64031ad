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
#include "base/log.h"
#include "base/syserr.h"
#include "base/text.h"
#include "gateway/common/writer.h"
#include "gateway/setup/setup.h"
#include "http/stream.h"

#define DEFAULT_PORT 8200u
#define PIN_FILE "transit.pin"
#define ADDRESS_TEXT (LIMIT_ADDRESS + 24u)

struct plan {
    const struct setup_options *o;
    const char *config_path, *keyring;
    bool service;
    uid_t user; /* of the service */
    gid_t group;
    char host[LIMIT_ADDRESS], url[ADDRESS_TEXT], listen[ADDRESS_TEXT], monitoring[ADDRESS_TEXT];
    char client[PATH_MAX], pin_file[PATH_MAX]; /* as the configuration names them */
};

static bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

/* -- the options -- */

static enum err choose_addresses(struct plan *p)
{
    const char *given = p->o->address != NULL ? p->o->address : "127.0.0.1";
    char text[ADDRESS_TEXT];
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

static enum err check_ports(const struct plan *p)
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
static enum err refer_to(const struct plan *p, const char *given, char out[PATH_MAX])
{
    if (realpath(given, out) == NULL) {
        return syserr("read %s", given);
    }
    if (given[0] == '/' || strchr(p->config_path, '/') == NULL) {
        (void)snprintf(out, PATH_MAX, "%s", given);
    }
    return check_value(out, GATEWAY_PATH);
}

static enum err choose_paths(struct plan *p)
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
static enum err compare(const struct plan *p, const struct gateway_config *c)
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

static enum err find_user(struct plan *p)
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

/* Lets the service read a file beside its configuration, but not change it. A link's target belongs
 * to whatever made the link, such as an ACME client. */
static enum err share(const struct plan *p, const char *name, mode_t mode)
{
    char path[PATH_MAX];
    FD_SCOPED fd =
        open(gateway_beside(p->config_path, name, path), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (!p->service || (fd < 0 && (errno == ENOENT || errno == ELOOP))) {
        return ERR_OK;
    }
    REQUIRE(fd >= 0 && fchown(fd, 0, p->group) == 0 && fchmod(fd, mode) == 0,
            syserr("let the service read %s", path));
    return ERR_OK;
}

static enum err give_directories(const struct plan *p)
{
    static const char *const paths[] = { SERVICE_STATE, SERVICE_LOGS, SERVICE_RUN };
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        TRY(file_make_directory(paths[i], 0700, NULL));
        if (chown(paths[i], p->user, p->group) != 0) {
            return syserr("give %s to the service", paths[i]);
        }
    }
    return ERR_OK;
}

/* -- the files -- */

static enum err read_file(const char *path, struct buf *out)
{
    FD_SCOPED fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    REQUIRE(!(fd < 0), syserr("open %s", path));
    return buf_read(out, fd, LIMIT_SETUP_FILE);
}

/* Never replaces another password, which may be the only copy. */
static enum err copy_password(const char *from, const char *to)
{
    BUF_SCOPED given = { 0 }, present = { 0 };
    TRY(read_file(from, &given));
    if (!exists(to)) {
        return file_replace(to, buf_bytes(&given), 0600);
    }
    TRY(read_file(to, &present));
    if (!secret_equal(buf_bytes(&given), buf_bytes(&present))) {
        log_error("%s holds another password; move it away, and run setup again", to);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

static enum err make_certificate(const struct plan *p)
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

static enum err add_client(const struct plan *p)
{
    const struct setup_options *o = p->o;
    char program[PATH_MAX], directory[PATH_MAX], pin[PATH_MAX], copy[PATH_MAX];
    char host[HOST_NAME_MAX + 1] = "", name[LIMIT_LABEL + 1] = "gateway-";
    const char *state = p->service ? SERVICE_STATE "/" : p->config_path;
    (void)gethostname(host, sizeof host - 1);
    host[strcspn(host, ".")] = '\0';
    memcpy(name + strlen(name), host, strnlen(host, LIMIT_LABEL - strlen(name)));
    (void)gateway_beside(p->config_path, PIN_FILE, pin);
    /* clang-format off */
    const char *argv[2 * LIMIT_SETUP_ARGUMENTS] = {
        program_find_sibling("ringkeep", ".", program, sizeof program) ? program : "ringkeep",
        "app", "add", o->name != NULL ? o->name : name,
        "--keyring", p->keyring,
        "--role", "krco",
        "--out", gateway_beside(state, "client", directory),
        "--officer-file", o->pin_file != NULL ? o->pin_file : pin,
        p->service ? "--owner=" SERVICE_NAME : NULL,
    };
    /* clang-format on */
    size_t count = 0;
    while (argv[count] != NULL) {
        count++;
    }
    memcpy((void *)(argv + count), (const void *)o->passed, o->passed_count * sizeof *argv);
    if (p->service) {
        TRY(file_make_directory(SERVICE_STATE, 0700, NULL));
    }
    const bool had_copy = exists(gateway_beside(state, "client/pin", copy));
    const bool added = setup_run(argv);
    if (!had_copy) {
        (void)unlink(copy); /* it repeats the officer's file, and would go stale */
    }
    if (!added) {
        log_error("cannot set up the keyring '%s' and the client '%s'; correct the problem above, "
                  "and run setup again (--member names a remote member, --pin-file an existing "
                  "keyring's password, and --name another client)",
                  p->keyring, argv[3]);
        return ERR_REFUSED;
    }
    if (o->pin_file != NULL) {
        TRY(copy_password(o->pin_file, pin));
    }
    (void)printf("The client '%s' uses the keyring '%s'.\nKeep a copy of the keyring's password, "
                 "which is in %s. Without it, the keys are lost.\n",
                 argv[3], p->keyring, pin);
    return ERR_OK;
}

static void write_setting(struct writer *w, const char *key, const char *value)
{
    const char *quote = strpbrk(value, " #;") != NULL ? "\"" : "";
    writer_format(w, "%s = %s", key, quote);
    writer_text(w, value);
    writer_format(w, "%s\n", quote);
}

static enum err write_config(const struct plan *p)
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

static enum err create(struct plan *p)
{
    char directory[PATH_MAX];
    TRY(check_value(p->keyring, GATEWAY_NAME));
    TRY(choose_paths(p));
    if (!p->o->no_start) {
        TRY(check_ports(p));
    }
    if (gateway_beside(p->config_path, "", directory)[0] != '\0') {
        TRY(file_make_directory(directory, 0700, NULL));
    }
    FD_SCOPED lock = open(gateway_beside(p->config_path, ".", directory), O_RDONLY | O_CLOEXEC);
    if (lock < 0 || flock(lock, LOCK_EX | LOCK_NB) != 0) {
        return syserr("lock %s against another setup", directory);
    }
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

static enum err prepare(struct plan *p, struct gateway_config *out)
{
    TRY(check_value(p->config_path, GATEWAY_PATH));
    TRY(choose_addresses(p));
    if (p->service) {
        TRY(find_user(p));
    }
    if (exists(p->config_path)) {
        (void)printf("Keeping %s with its client and password.\n", p->config_path);
    } else {
        TRY(create(p));
    }
    TRY(gateway_config_read(p->config_path, out));
    TRY(compare(p, out));
    if (!p->service) {
        return ERR_OK;
    }
    return give_directories(p);
}

enum err setup_files(const char *config_path,
                     const struct setup_options *o,
                     struct gateway_config *out)
{
    struct plan p = { .o = o,
                      .config_path = config_path,
                      .keyring = o->keyring != NULL ? o->keyring : GATEWAY_USUAL_MOUNT,
                      .service = strcmp(config_path, SERVICE_CONFIG) == 0 };
    const enum err e = prepare(&p, out);
    if (e != ERR_OK && e != ERR_CONFIG && e != ERR_REFUSED) {
        log_error("%s", syserr_text(e));
    }
    return e;
}
