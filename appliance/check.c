/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a configuration file, or a stopped member's directories (`ringkeepd --check`). The files
 * in check/ examine one directory each. */
#include "appliance/check.h"

#include <libgen.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/check/report.h"
#include "appliance/web/web.h"
#include "base/address.h"
#include "base/file.h"
#include "base/syserr.h"
#include "cluster/link/damage.h"
#include "cluster/store_verdict.h"

/* -- the configuration -------------------------------------------------------------------- */

bool check_is_world_writable(const char *path)
{
    struct stat s;
    return stat(path, &s) == 0 && (s.st_mode & S_IWOTH) != 0 &&
           !(S_ISDIR(s.st_mode) && (s.st_mode & S_ISVTX) != 0);
}

/* Resolves a relative path from the configuration against dir, where the daemon would run. */
static void resolve(const char *dir, char path[SETTINGS_PATH])
{
    char joined[SETTINGS_PATH];
    if (path[0] != '\0' && path[0] != '/' &&
        snprintf(joined, sizeof joined, "%s/%s", dir, path) < (int)sizeof joined) {
        memcpy(path, joined, sizeof joined);
    }
}

/* Warns if this machine cannot bind the address; the file may be meant for another machine. The
 * port is not tried, because a running member holds it. */
static void check_address(struct check_report *r, const char *address)
{
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    struct addrinfo *found = NULL;
    const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM };
    if (address_split(address, host, sizeof host, &port) != ERR_OK ||
        getaddrinfo(host, NULL, &hints, &found) != 0) {
        return;
    }
    FD_SCOPED fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, found->ai_addr, found->ai_addrlen) != 0) {
        check_problem(r, CHECK_CONSISTENT, "warning: %s",
                      syserr_text(syserr("listen at %s", address)));
    }
    freeaddrinfo(found);
}

/* Repeats the daemon's startup checks. *s is unchanged if the file cannot be parsed. */
static void check_settings(struct check_report *r,
                           const char *dir,
                           const char *file,
                           struct settings *s)
{
    char text[512] = "";
    enum err e = settings_read(file, s, text, sizeof text);
    if (e == ERR_OK) {
        resolve(dir, s->store);
        resolve(dir, s->raft);
        resolve(dir, s->tls);
        resolve(dir, s->audit);
        resolve(dir, s->monitoring_token);
        e = web_check(s, text, sizeof text);
    }
    const char *const paths[] = { file, s->store, s->raft, s->tls };
    for (size_t i = 0; e == ERR_OK && i < sizeof paths / sizeof paths[0]; i++) {
        if (check_is_world_writable(paths[i])) {
            (void)snprintf(text, sizeof text, "%.400s: " CHECK_WRITABLE, paths[i]);
            e = ERR_CONFIG;
        }
    }
    check_field(r, "configuration", e == ERR_OK ? "valid" : "not valid");
    if (e != ERR_OK) {
        check_problem(r, CHECK_INVALID, "configuration: %s", text);
    }
}

static void check_file(struct check_report *r, const char *file, const struct stat *st)
{
    static struct settings s;
    char dir[PATH_MAX];
    struct stat service;
    const bool of_service = stat(SERVICE_DIRECTORY "/ringkeepd.conf", &service) == 0 &&
                            service.st_dev == st->st_dev && service.st_ino == st->st_ino;
    (void)snprintf(dir, sizeof dir, "%s", file);
    check_settings(r, of_service ? SERVICE_DIRECTORY : dirname(dir), file, &s);
    const char *const addresses[] = { s.bind_client, s.bind_peer, s.bind_admin, s.monitoring_listen,
                                      s.rest_listen };
    for (size_t i = 0; i < sizeof addresses / sizeof addresses[0]; i++) {
        check_address(r, addresses[i]);
    }
}

/* -- a member's directory -- */

/* The member stays down after this, and its next start repairs the store. */
static void warn_of_repeated_damage(struct check_report *r)
{
    uint64_t before_s = 0, last_s = 0;
    for (unsigned i = 0; i < r->history.count; i++) {
        if (r->history.latest[i].kind == REPAIR_STORE && repair_was_damage(&r->history.latest[i])) {
            before_s = last_s;
            last_s = r->history.latest[i].time_s;
        }
    }
    if (r->damages > 0 && before_s != 0 && store_damage_is_recent(before_s, last_s)) {
        check_problem(r, CHECK_CONSISTENT, "warning: store: " STORE_DAMAGE_REMEDY);
    }
}

static void check_history(struct check_report *r, const struct settings *s)
{
    const enum err e = repair_read(s->store, &r->history);
    if (e != ERR_OK) {
        r->history = (struct repair_history){ 0 };
    }
    if (e == ERR_CORRUPT) {
        check_damage(r, CHECK_START, "store: the repair history is damaged");
    }
    warn_of_repeated_damage(r);
    check_number(r, "repairs", r->history.total);
}

/* Checks a member's directory. The configuration is optional, since a copy may lack it. Such a copy
 * cannot start, so its owners do not matter. */
static void check_directory(struct check_report *r, const char *dir)
{
    static struct settings s = { .store = "store", .raft = "raft", .tls = "tls", .audit = "audit" };
    static struct store_verdict verdict;
    char file[PATH_MAX];
    resolve(dir, s.store);
    resolve(dir, s.raft);
    resolve(dir, s.tls);
    resolve(dir, s.audit);
    (void)snprintf(file, sizeof file, "%s/ringkeepd.conf", dir);
    const bool configured = access(file, F_OK) == 0;
    if (configured) {
        check_settings(r, dir, file, &s);
    }
    r->part = "store";
    check_store(r, &s, &verdict);
    r->part = "raft";
    check_log(r, &s, &verdict);
    r->part = "core";
    check_core(r, dir);
    r->part = "tls";
    check_tls(r, &s, &verdict);
    r->part = "audit";
    check_audit(r, &s);
    r->part = "store";
    check_history(r, &s);
    if (configured) {
        r->part = "owner";
        check_owners(r, dir, &s);
    }
}

int check_main(const char *path, bool json)
{
    static struct check_report r;
    struct stat st;
    r.json = json ? json_object() : NULL;
    r.part = "configuration";
    if (stat(path, &st) != 0) {
        check_problem(&r, CHECK_ABSENT, "%s", syserr_text(syserr("access %s", path)));
    } else if (S_ISDIR(st.st_mode)) {
        check_directory(&r, path);
    } else {
        check_file(&r, path, &st);
    }
    return check_end(&r);
}
