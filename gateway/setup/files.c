/* SPDX-License-Identifier: Apache-2.0 */
/* The files of a new gateway. The configuration is written last, so that it marks the others as
 * complete. */
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/address.h"
#include "base/child.h"
#include "base/file.h"
#include "host/kit.h"
#include "base/listen_check.h"
#include "base/log.h"
#include "base/parse.h"
#include "base/syserr.h"
#include "base/text.h"
#include "gateway/common/endpoint.h"
#include "gateway/setup/setup.h"
#include "gateway/setup/trust.h"
#include "proto/role.h"

#define DEFAULT_PORT 8200u
#define FREE_PORTS "/proc/sys/net/ipv4/ip_unprivileged_port_start"
#define PIN_FILE "transit.pin"

bool setup_exists(const char *path)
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
    p->port = port;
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

static bool service_may_bind(unsigned port)
{
    BUF_SCOPED text = { 0 };
    if (kit_read(FREE_PORTS, &text) != ERR_OK ||
        buf_append(&text, bytes_of("", 1), KIT_FILE_MAX) != ERR_OK) {
        return port >= SETUP_FIRST_FREE_PORT;
    }
    return port >= decimal_prefix((const char *)text.data, NULL);
}

/* With --no-start, the gateway may be meant for another machine, or its file for a template. */
static enum err object(const struct setup_plan *p, const char *why, const char *option)
{
    log_line(p->o->no_start ? LOG_LEVEL_WARN : LOG_LEVEL_ERROR, 0, "%s; give another %s", why,
             option);
    REQUIRE(p->o->no_start, ERR_CONFIG);
    return ERR_OK;
}

enum err setup_check_port(const struct setup_plan *p,
                          const struct gateway_config *old,
                          const char *address,
                          const char *option)
{
    char text[LIMIT_ADDRESS], host[LIMIT_ADDRESS], why[LISTEN_TEXT];
    unsigned port = 0;
    if (address_split(gateway_numeric(address, text), host, sizeof host, &port) != ERR_OK ||
        !address_is_ip(host)) {
        (void)snprintf(why, sizeof why, "%.260s: expected IP:PORT", address);
        return object(p, why, option);
    }
    enum listen_verdict verdict = listen_check(host, port, why);
    if (verdict == LISTEN_TAKEN &&
        (p->o->no_start || (old != NULL && (gateway_overlap(address, old->transit.listen) ||
                                            gateway_overlap(address, old->monitoring))))) {
        return ERR_OK;
    }
    if (verdict == LISTEN_POSSIBLE && p->service && !service_may_bind(port)) {
        (void)snprintf(why, sizeof why, "the service has no privileges for port %u", port);
        verdict = LISTEN_DENIED;
    }
    if (listen_fails(verdict)) {
        return object(p, why, option);
    }
    return ERR_OK;
}

enum err setup_check_ports(const struct setup_plan *p, const struct gateway_config *old)
{
    char why[LISTEN_TEXT];
    if (old == NULL || strcmp(p->listen, old->transit.listen) != 0) {
        TRY(setup_check_port(p, old, p->listen, "--address"));
    }
    if (old == NULL || strcmp(p->monitoring, old->monitoring) != 0) {
        TRY(setup_check_port(p, old, p->monitoring, "--monitoring"));
    }
    if (gateway_overlap(p->listen, p->monitoring)) {
        (void)snprintf(why, sizeof why, "the port of %.260s is in use for applications",
                       p->monitoring);
        TRY(object(p, why, "--monitoring"));
    }
    if (p->o->address == NULL || address_is_ip(p->host)) {
        return ERR_OK;
    }
    const enum listen_verdict verdict = listen_check(p->host, 0, why);
    if (verdict == LISTEN_UNRESOLVED) {
        log_warn("%s; if it is mistyped, repeat setup with the right --address", why);
    } else if (verdict == LISTEN_ELSEWHERE) {
        (void)printf("Note: %s, which is right for a balancer's name.\n", why);
    }
    return ERR_OK;
}

enum err setup_check_value(const char *value, size_t capacity)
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
enum err setup_refer_to(const struct setup_plan *p, const char *given, char out[PATH_MAX])
{
    if (realpath(given, out) == NULL) {
        return syserr("read %s", given);
    }
    if (given[0] == '/' || strchr(p->config_path, '/') == NULL) {
        (void)snprintf(out, PATH_MAX, "%s", given);
    }
    return setup_check_value(out, GATEWAY_PATH);
}

static enum err choose_paths(struct setup_plan *p)
{
    const struct setup_options *o = p->o;
    if (o->client != NULL && (o->pin_file == NULL || o->name != NULL)) {
        log_error("--client names a registered client, so give --pin-file and omit --name");
        return ERR_CONFIG;
    }
    if (o->pin_file != NULL) {
        TRY(setup_refer_to(p, o->pin_file, p->pin_file));
    }
    if (o->client != NULL) {
        return setup_refer_to(p, o->client, p->client);
    }
    (void)snprintf(p->client, PATH_MAX, "%sclient/ringkeep.conf",
                   p->service ? SERVICE_STATE "/" : "");
    (void)snprintf(p->pin_file, PATH_MAX, PIN_FILE);
    return ERR_OK;
}

/* Another keyring would cut all applications off from their keys and tokens. */
static enum err check_keyring(const struct setup_plan *p, const struct gateway_config *c)
{
    if (p->o->keyring != NULL && !gateway_config_mounts(c, p->keyring)) {
        log_error("%s names another keyring; omit the option, or edit the file and restart the "
                  "gateway. To start over, stop the gateway, move away that file, " PIN_FILE
                  " and the kit's " KIT_GATEWAYS "/%s, and run setup again",
                  p->config_path, p->name);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

static bool has_other_address(const struct setup_plan *p, const struct gateway_config *c)
{
    char url[GATEWAY_URL];
    return (p->o->address != NULL && strcmp(gateway_url(c, url), p->url) != 0) ||
           (p->o->monitoring != NULL && strcmp(c->monitoring, p->monitoring) != 0);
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
static bool holds_private_key(int fd)
{
    static const char title[] = "PRIVATE KEY";
    BUF_SCOPED text = { 0 };
    return buf_read(&text, fd, LIMIT_SETUP_FILE) != ERR_OK ||
           (text.size > 0 && memmem(text.data, text.size, title, strlen(title)) != NULL);
}

enum err setup_share(const struct setup_plan *p, const char *path, mode_t mode)
{
    FD_SCOPED fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (!p->service || (fd < 0 && (errno == ENOENT || errno == ELOOP))) {
        return ERR_OK;
    }
    if (mode == 0644 && holds_private_key(fd)) { /* a certificate's file can include its key */
        mode = 0640;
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

enum err setup_give_directories(const struct setup_plan *p)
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
    if (!setup_exists(to)) {
        return file_replace(to, buf_bytes(&given), 0600);
    }
    TRY(kit_read(to, &present));
    if (!secret_equal(buf_bytes(&given), buf_bytes(&present))) {
        log_error("%s holds another %s; move it away, and run setup again", to, what);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

/* Records the URLs that `check` tries. `is_stated`: setup has just chosen this gateway's. */
static enum err remember(const struct setup_plan *p, const struct gateway_config *c, bool is_stated)
{
    struct setup_known before, known;
    char url[GATEWAY_URL];
    if (!is_stated && setup_kit_is_read_only(p)) {
        return ERR_OK;
    }
    setup_known_read(p->config_path, &before);
    known = before;
    (void)gateway_url(c, url);
    if (is_stated) {
        memcpy(known.own, url, strlen(url) + 1);
    }
    if (p->o->kit != NULL) {
        known.twin_count = 0;
    }
    for (size_t i = 0; i < p->twin_count; i++) {
        const char *other = p->twins[i].url;
        if (strcmp(other, url) != 0 && strlen(other) < LIMIT_ADDRESS) {
            memcpy(known.twins[known.twin_count++], other, strlen(other) + 1);
        }
    }
    if (bytes_equal(bytes_of(&known, sizeof known), bytes_of(&before, sizeof before))) {
        return ERR_OK;
    }
    return setup_known_write(p->config_path, &known);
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
    const bool had_copy = setup_exists(gateway_beside(p->state, "client/pin", copy));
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

enum err setup_check_password(const struct setup_plan *p,
                              const char *keyring,
                              const char *given,
                              const char *option)
{
    char kept[PATH_MAX];
    if (given != NULL) {
        return ERR_OK;
    }
    if (p->o->kit != NULL) {
        TRY(kit_password_path(p->o->kit, keyring, role_name(ROLE_KRCO), kept));
        if (setup_exists(kept) || !setup_kit_is_read_only(p)) {
            return ERR_OK;
        }
    }
    log_error("the password of the keyring '%s' must outlast this machine; give --kit a writable "
              "recovery kit, or give %s a password of which you keep a copy elsewhere",
              keyring, option);
    return ERR_CONFIG;
}

enum err setup_add_client(const struct setup_plan *p, const char *pin_name)
{
    const struct setup_options *o = p->o;
    const char *given = o->pin_file;
    char pin[PATH_MAX], kept[PATH_MAX], client[PATH_MAX];
    (void)gateway_beside(p->config_path, pin_name, pin);
    if (given == NULL) {
        TRY(kit_password_path(o->kit, p->keyring, role_name(ROLE_KRCO), kept));
        if (setup_exists(kept)) {
            given = kept;
        }
    }
    TRY(setup_make_state(p));
    const char *officer_file = given != NULL ? given : pin;
    TRY(run_app_add(p, p->keyring, ROLE_KRCO, officer_file));
    if (given != NULL) {
        TRY(setup_copy(given, pin, "password"));
    } else { /* the kit gets it at once, because a later step may fail */
        TRY(setup_kit_check_cluster(p, gateway_beside(p->state, "client/ringkeep.conf", client)));
        TRY(setup_store(pin, kept));
    }
    (void)printf("The client '%s' uses the keyring '%s'.\n", p->name, p->keyring);
    return ERR_OK;
}

/* -- the configuration -- */

void setup_write_setting(struct writer *w, const char *key, const char *value)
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
    setup_write_setting(&w, "client", p->client);
    setup_write_setting(&w, "access_log", p->service ? SERVICE_LOGS "/access.log" : "access.log");
    writer_text(&w, "\n[transit]\n");
    setup_write_setting(&w, "listen", p->listen);
    if (strcmp(p->url + strlen("https://"), p->listen) != 0) {
        setup_write_setting(&w, "url", p->url);
    }
    writer_text(&w, "certificate = tls.crt\nkey = tls.key\n\n[monitoring]\n");
    setup_write_setting(&w, "listen", p->monitoring);
    writer_text(&w, "\n[mount]\nname = " GATEWAY_USUAL_MOUNT "\n");
    setup_write_setting(&w, "keyring", p->keyring);
    setup_write_setting(&w, "pin_file", p->pin_file);
    enum err e = ERR_NOMEM;
    if (!w.failed) {
        e = file_replace(p->config_path, buf_bytes(&w.text), 0644);
    }
    buf_drop(&w.text);
    return e;
}

/* Not flock, for which the `app add` that setup runs would wait. A directory takes only read locks,
 * so this takes one and then looks for another's. */
static enum err lock_directory(const struct setup_plan *p, int *lock)
{
    struct flock own = { .l_type = F_RDLCK }, other = { .l_type = F_WRLCK };
    char directory[PATH_MAX];
    if (gateway_beside(p->config_path, "", directory)[0] != '\0') {
        TRY(file_make_directory(directory, 0700, NULL));
    }
    *lock = open(gateway_beside(p->config_path, ".", directory), O_RDONLY | O_CLOEXEC);
    REQUIRE(*lock >= 0 && fcntl(*lock, F_OFD_SETLK, &own) == 0 &&
                fcntl(*lock, F_OFD_GETLK, &other) == 0,
            syserr("lock %s against another setup", directory));
    REQUIRE(other.l_type == F_UNLCK,
            syserr_code(EAGAIN, "lock %s against another setup", directory));
    return ERR_OK;
}

/* The certificate follows the client, which proves that the kit is this cluster's. */
static enum err create(struct setup_plan *p)
{
    FD_SCOPED lock = -1;
    char key[PATH_MAX], certificate[PATH_MAX], client[PATH_MAX];
    const struct x509_files own = { gateway_beside(p->config_path, SETUP_KEY, key),
                                    gateway_beside(p->config_path, SETUP_CERTIFICATE,
                                                   certificate) };
    TRY(setup_check_value(p->keyring, GATEWAY_NAME));
    TRY(choose_paths(p));
    TRY(setup_check_ports(p, NULL));
    TRY(setup_certificate_check(p, own));
    TRY(setup_kit_find_twins(p, p->keyring));
    TRY(setup_check_password(p, p->keyring, p->o->pin_file, "--pin-file"));
    const char *kmip = setup_kmip_keyring(p->o);
    if (kmip != NULL && strcmp(kmip, p->keyring) != 0) {
        TRY(setup_check_password(p, kmip, p->o->kmip_pin_file, "--kmip-pin-file"));
    }
    TRY(lock_directory(p, &lock));
    if (p->o->client == NULL) {
        TRY(setup_add_client(p, PIN_FILE));
    }
    (void)gateway_beside(p->state, "client/ringkeep.conf", client);
    const char *used = p->o->client != NULL ? p->o->client : client;
    TRY(setup_kit_check_cluster(p, used));
    TRY(setup_certificate_make(p, own));
    TRY(share(p, SETUP_KEY, 0640));
    TRY(share(p, PIN_FILE, 0640));
    TRY(share(p, SETUP_CERTIFICATE, 0644));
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
    if (!setup_exists(config)) {
        config = gateway_beside(p->config_path, "gateway.restoring", staged);
        (void)unlink(config);
    }
    TRY(setup_kit_config(p, config));
    TRY(gateway_config_read(config, out));
    TRY(check_keyring(p, out));
    TRY(setup_kit_restore(p, out));
    TRY(share(p, ".", 0755));
    TRY(setup_give_directories(p));
    TRY(settle_tokens(p, config));
    REQUIRE(rename(config, p->config_path) == 0, syserr("write %s", p->config_path));
    (void)printf("Restored %s from the kit.\n", p->config_path);
    return file_sync_name(p->config_path);
}

static enum err update(struct setup_plan *p, struct gateway_config *c)
{
    TRY(check_keyring(p, c));
    TRY(setup_kit_check_cluster(p, c->mounts[0].client));
    TRY(setup_kit_find_twins(p, c->mounts[0].keyring));
    return setup_correct(p, c);
}

static enum err prepare(struct setup_plan *p, struct gateway_config *out)
{
    TRY(setup_check_value(p->config_path, GATEWAY_PATH));
    TRY(choose_addresses(p));
    if (p->service) {
        TRY(find_user(p));
    }
    TRY(setup_kit_check(p));
    TRY(setup_kmip_check(p));
    const bool is_new = !p->o->restore && !setup_exists(p->config_path);
    if (p->o->restore) {
        TRY(restore(p, out));
    } else {
        if (is_new) {
            TRY(create(p));
        } else {
            (void)printf("Keeping %s with its client and password.\n", p->config_path);
        }
        TRY(gateway_config_read(p->config_path, out));
    }
    const bool moves = has_other_address(p, out);
    char old_url[GATEWAY_URL];
    (void)gateway_url(out, old_url);
    if (p->o->restore && !moves && !p->o->kmip && p->o->kmip_address == NULL) {
        return ERR_OK;
    }
    if (!is_new) {
        TRY(update(p, out));
    }
    TRY(setup_kmip(p, out, old_url));
    const enum err e = remember(p, out, is_new || (moves && p->o->address != NULL));
    if (e != ERR_OK) {
        log_warn("%s; 'check' does not know the other gateways", syserr_text(e));
    }
    if (p->o->kit != NULL) {
        TRY(setup_kit_save(p, out));
    }
    return setup_give_directories(p);
}

enum err setup_files(const char *config_path,
                     const struct setup_options *o,
                     struct gateway_config *out)
{
    char host[HOST_NAME_MAX + 1] = "", name[LIMIT_LABEL + 1] = GATEWAY_CLIENT_PREFIX;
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
    if (e == ERR_OK) {
        setup_trust_warn(config_path, out);
        setup_certificate_warn_twins(&p, out->transit.certificate);
    }
    if (e != ERR_OK && e != ERR_CONFIG && e != ERR_REFUSED) {
        log_error("%s", syserr_text(e));
    }
    return e;
}
