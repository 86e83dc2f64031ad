/* SPDX-License-Identifier: Apache-2.0 */
/* Sets up the listeners, for a start and for `check`. */
#include "gateway/common/endpoint.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/address.h"
#include "base/clock.h"
#include "base/crypt/digest.h"
#include "base/crypt/x509_chain.h"
#include "base/file.h"
#include "base/log.h"
#include "base/syserr.h"
#include "base/parse.h"
#include "gateway/gateway.h"
#include "http/fetch.h"

#define NO_GROUP ((gid_t)-1)

#define CLAIM_TEXT 48u

/* -- TLS and proxies -- */

static uint64_t stamp_of(const char *path)
{
    struct stat st;
    if (path == NULL || stat(path, &st) != 0) {
        return 1;
    }
    return (uint64_t)st.st_ctim.tv_sec * 1000000000u + (uint64_t)st.st_ctim.tv_nsec +
           (uint64_t)st.st_size;
}

static void load(struct gateway_endpoint *p, bool is_retry)
{
    const struct tls_options *o = &p->options;
    const char *const paths[] = { o->cert_path, o->key_path, o->ca_path, NULL };
    struct tls_context *fresh = NULL;
    int64_t first_s = 0;
    p->reload_failed = tls_context_open(o, &fresh) != ERR_OK;
    if (!p->reload_failed) {
        tls_context_close(p->tls);
        p->tls = fresh;
        x509_chain_expiry(o->cert_path, &p->leaf_s, &p->chain_s);
        if (o->ca_path != NULL) {
            x509_chain_expiry(o->ca_path, &first_s, &p->clients_s);
        }
        return;
    }
    p->retry_ms = clock_mono_ms(clock_system()) + LIMIT_GATEWAY_RELOAD_MS;
    if (is_retry) {
        return; /* the failure is already logged */
    }
    for (size_t i = 0; paths[i] != NULL; i++) {
        if (access(paths[i], R_OK) != 0) {
            log_error("[%s] cannot read %s: %s", p->section, paths[i], strerror(errno));
            return;
        }
    }
    log_error("[%s] %s and %s must be a PEM certificate and its unencrypted key, in UTF-8%s%s",
              p->section, o->cert_path, o->key_path,
              o->ca_path == NULL ? "" : "; also check the CA file ",
              o->ca_path == NULL ? "" : o->ca_path);
}

struct tls_context *gateway_endpoint_tls(struct gateway_endpoint *p)
{
    const struct tls_options *o = &p->options;
    const uint64_t stamp = stamp_of(o->cert_path) + stamp_of(o->key_path) + stamp_of(o->ca_path);
    if (stamp != p->stamp) {
        p->stamp = stamp;
        load(p, false);
    } else if (p->reload_failed && clock_mono_ms(clock_system()) >= p->retry_ms) {
        load(p, true);
    }
    const bool expired = p->leaf_s != 0 && p->leaf_s < (int64_t)clock_wall_s(clock_system());
    if (expired && !p->expired) {
        log_error("[%s] the certificate %s has expired: replace it", p->section, o->cert_path);
    }
    p->expired = expired;
    return p->tls;
}

static void on_refused(struct net_peers *peers, const uint8_t address[NET_ADDRESS], const char *why)
{
    struct gateway_endpoint *p = (struct gateway_endpoint *)peers;
    const uint64_t now_ms = clock_mono_ms(clock_system());
    char peer[NET_ADDRESS_TEXT];
    p->refusals++;
    if (now_ms >= p->period_end_ms) {
        p->period_end_ms = now_ms + LIMIT_GATEWAY_REFUSALS_MS;
        p->logged = 0;
    }
    if (p->logged == LIMIT_GATEWAY_REFUSALS) {
        p->unlogged++;
        return;
    }
    log_warn("[%s] refused a TLS connection: %s peer=%s suppressed=%" PRIu64, p->section, why,
             net_address_text(address, peer), p->unlogged);
    p->logged++;
    p->unlogged = 0;
}

static void on_crowded(struct net_peers *peers, unsigned connections)
{
    struct rlimit files = { 0 };
    if (connections != 0) {
        (void)gateway_limit_reached(((struct gateway_endpoint *)peers)->connections, connections);
        return;
    }
    (void)getrlimit(RLIMIT_NOFILE, &files);
    (void)gateway_limit_reached(GATEWAY_OPEN_FILES, files.rlim_cur);
}

static enum err read_proxies(const char *section,
                             const char *key,
                             const struct gateway_proxy_config *c,
                             struct proxy_list *out)
{
    for (size_t i = 0; c != NULL && i < c->count; i++) {
        if (!proxy_list_add(out, c->lines[i])) {
            log_error(
                "[%s] %s = %s: expected up to %u IP addresses or networks such as 10.0.0.0/24",
                section, key, c->lines[i], LIMIT_PROXY_RANGES);
            return ERR_CONFIG;
        }
    }
    return ERR_OK;
}

enum err gateway_endpoint_open(struct gateway_endpoint *p,
                               const struct gateway_proxy_config *proxies,
                               const struct gateway_proxy_config *forwarders)
{
    p->peers.refused = on_refused;
    p->peers.crowded = on_crowded;
    TRY(read_proxies(p->section, "proxy_protocol_from", proxies, &p->peers.proxies));
    TRY(read_proxies(p->section, "forwarded_for_from", forwarders, &p->peers.forwarders));
    REQUIRE(gateway_endpoint_tls(p) != NULL, ERR_CONFIG);
    return ERR_OK;
}

/* -- addresses -- */

/* Identifies the configuration by its directory and name, since editors replace the file itself. */
static void hash_claim(const struct gateway *g, const char *name, uint8_t out[DIGEST_SIZE])
{
    char copy[PATH_MAX];
    struct stat st = { 0 };
    const char *slash = strrchr(g->config_path, '/');
    const char *file = slash == NULL ? g->config_path : slash + 1;
    (void)snprintf(copy, sizeof copy, "%s", g->config_path);
    (void)stat(dirname(copy), &st);
    const uint64_t directory[] = { st.st_dev, st.st_ino };
    const struct bytes parts[] = { bytes_of(directory, sizeof directory),
                                   bytes_of(file, strlen(file) + 1), bytes_of_text(name) };
    digest_sha256(parts, sizeof parts / sizeof parts[0], out);
}

/* `check` usually runs beside the gateway that is about to restart, and must tell its sockets from
 * all the others. So a gateway claims a name in the abstract socket namespace for each, until it
 * exits. Nothing can connect to such a name. Returns whether this configuration has claimed it. */
static bool claim(const struct gateway *g, const char *name)
{
    struct sockaddr_un to = { .sun_family = AF_UNIX };
    uint8_t hash[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1];
    hash_claim(g, name, hash);
    (void)snprintf(to.sun_path + 1, sizeof to.sun_path - 1, "ringkeep-gateway/%s",
                   hex_from(bytes_of(hash, sizeof hash), hex));
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const bool taken =
        fd >= 0 && bind(fd, (struct sockaddr *)&to, sizeof to) != 0 && errno == EADDRINUSE;
    if (taken || g->checking) {
        file_close(&fd);
    }
    return taken;
}

/* Also claims the port alone, since a new configuration may change only the host. */
static bool claim_address(const struct gateway *g, const char *address)
{
    const bool taken = claim(g, address);
    return claim(g, strrchr(address, ':')) || taken;
}

static bool claim_path(const struct gateway *g, const char *path)
{
    char name[CLAIM_TEXT];
    struct stat st;
    if (lstat(path, &st) != 0) {
        return false;
    }
    (void)snprintf(name, sizeof name, "%jx/%jx", (uintmax_t)st.st_dev, (uintmax_t)st.st_ino);
    return claim(g, name);
}

bool gateway_is_running(const struct gateway *g)
{
    const struct gateway_config *c = g->config;
    const char *const addresses[] = { c->transit.listen, c->kmip.listen, c->monitoring };
    char text[LIMIT_ADDRESS];
    assert(g->checking);
    for (size_t i = 0; i < sizeof addresses / sizeof addresses[0]; i++) {
        if (strchr(addresses[i], ':') != NULL &&
            claim_address(g, gateway_numeric(addresses[i], text))) {
            return true;
        }
    }
    return claim_path(g, c->kms.socket);
}

bool gateway_monitoring_url(const struct gateway_config *c,
                            const char *path,
                            char out[GATEWAY_MONITORING_URL])
{
    char address[LIMIT_ADDRESS], host[LIMIT_ADDRESS];
    unsigned port = 0;
    const char *at = gateway_numeric(c->monitoring, address);
    if (address_split(at, host, sizeof host, &port) == ERR_OK && gateway_is_wildcard(host)) {
        (void)snprintf(out, GATEWAY_MONITORING_URL, "http://localhost:%u%s", port, path);
    } else {
        (void)snprintf(out, GATEWAY_MONITORING_URL, "http://%s%s", at, path);
    }
    return fetch_accepts_url(out) && fetch_is_available();
}

static enum err note_running(const char *address)
{
    syserr_clear();
    log_info("a running gateway already listens at %s", address);
    return ERR_OK;
}

static bool covers(const char *host, const char *other)
{
    return strcmp(host, other) == 0 || strcmp(host, "::") == 0 ||
           (strcmp(host, "0.0.0.0") == 0 && strchr(other, ':') == NULL);
}

bool gateway_overlap(const char *one, const char *other)
{
    char text[LIMIT_ADDRESS], host[2][LIMIT_ADDRESS];
    unsigned port[2];
    return address_split(gateway_numeric(one, text), host[0], LIMIT_ADDRESS, &port[0]) == ERR_OK &&
           address_split(gateway_numeric(other, text), host[1], LIMIT_ADDRESS, &port[1]) ==
               ERR_OK &&
           port[0] == port[1] && (covers(host[0], host[1]) || covers(host[1], host[0]));
}

static enum err try_address(const struct gateway *g, const char *address)
{
    const struct gateway_config *c = g->config;
    FD_SCOPED fd = -1;
    if (gateway_overlap(address, c->transit.listen) + gateway_overlap(address, c->kmip.listen) +
            gateway_overlap(address, c->monitoring) >
        1) {
        return syserr_code(0, "listen at %s: another section uses the same port", address);
    }
    const enum err e = net_listen(address, &fd);
    if (e == ERR_IO && errno == EADDRINUSE && claim_address(g, address)) {
        return note_running(address);
    }
    return e;
}

enum err gateway_listen(const struct gateway *g, const char *section, const char *address, int *fd)
{
    char text[LIMIT_ADDRESS];
    const char *at = gateway_numeric(address, text);
    *fd = -1;
    enum err e;
    if (g->checking) {
        e = try_address(g, at);
    } else {
        e = net_listen(at, fd);
    }
    if (e != ERR_OK) {
        log_error("[%s] listen = %s: %s", section, address,
                  e == ERR_CONFIG ? "expected IP:PORT or localhost:PORT" : syserr_text(e));
    } else if (!g->checking) {
        (void)claim_address(g, at);
    }
    return e;
}

static bool may_create(const char *path)
{
    char copy[GATEWAY_PATH];
    (void)snprintf(copy, sizeof copy, "%s", path);
    return path[strlen(path) - 1] != '/' && access(dirname(copy), W_OK | X_OK) == 0;
}

static enum err find_group(const char *section, const char *name, gid_t *out)
{
    const struct group *group = getgrnam(name);
    uint64_t number = 0;
    if (group != NULL) {
        *out = group->gr_gid;
    } else if (decimal_parse(name, NO_GROUP - 1, &number)) {
        *out = (gid_t)number;
    } else {
        log_error("[%s] group: there is no group '%s'; give an existing name or a number", section,
                  name);
        return ERR_CONFIG;
    }
    if (geteuid() != 0 && getegid() != *out && group_member(*out) == 0) {
        log_error("[%s] group: add the gateway's user to the group '%s'", section, name);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

/* Changes the group before the mode, so that the gateway's own group never has access. */
static bool admit_group(const char *path, gid_t group)
{
    return group == NO_GROUP || (lchown(path, (uid_t)-1, group) == 0 &&
                                 fchmodat(AT_FDCWD, path, 0660, AT_SYMLINK_NOFOLLOW) == 0);
}

static enum err listen_local(const struct gateway *g, const char *path, gid_t group, int *out)
{
    struct sockaddr_un to = { .sun_family = AF_UNIX };
    struct stat st;
    if (strlen(path) >= sizeof to.sun_path) {
        return syserr_code(ENAMETOOLONG, "listen at %s", path);
    }
    memcpy(to.sun_path, path, strlen(path) + 1);
    FD_SCOPED probe = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    const bool exists = lstat(path, &st) == 0;
    const bool stale = probe >= 0 && exists && S_ISSOCK(st.st_mode) &&
                       connect(probe, (struct sockaddr *)&to, sizeof to) != 0 &&
                       errno == ECONNREFUSED;
    if (g->checking && exists && !stale) {
        REQUIRE(claim_path(g, path), syserr_code(EADDRINUSE, "listen at %s", path));
        return note_running(path);
    }
    if (g->checking) {
        REQUIRE((stale || errno == ENOENT) && may_create(path), syserr("listen at %s", path));
        return ERR_OK;
    }
    if (stale) {
        (void)unlink(path);
    }
    *out = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (*out < 0 || fchmod(*out, 0600) != 0 || bind(*out, (struct sockaddr *)&to, sizeof to) != 0 ||
        !admit_group(path, group) || listen(*out, SOMAXCONN) != 0) {
        const enum err e = syserr("listen at %s", path);
        file_close(out);
        return e;
    }
    (void)claim_path(g, path);
    return ERR_OK;
}

enum err gateway_listen_local(
    const struct gateway *g, const char *section, const char *path, const char *group, int *fd)
{
    gid_t id = NO_GROUP;
    *fd = -1;
    if (group[0] != '\0') {
        TRY(find_group(section, group, &id));
    }
    const enum err e = listen_local(g, path, id, fd);
    if (e != ERR_OK) {
        log_error("[%s] socket: %s", section, syserr_text(e));
    }
    return e;
}

enum err gateway_check_log(const char *path)
{
    if (path[0] == '\0') {
        return ERR_OK;
    }
    FD_SCOPED fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 && (errno != ENOENT || !may_create(path))) {
        log_error("cannot open the access log %s: %s", path, strerror(errno));
        return ERR_CONFIG;
    }
    return ERR_OK;
}
