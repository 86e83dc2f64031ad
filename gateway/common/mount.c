/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the library a mount's password file, and checks the keyring. The file is read for each
 * login, so a changed password needs no restart. */
#include "gateway/common/mount.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/log.h"
#include "base/syserr.h"
#include "client/login.h"
#include "client/open.h"
#include "client/probe.h"
#include "client/trial.h"
#include "gateway/gateway.h"
#include "gateway/limits.h"
#include "proto/password.h"
#include "proto/policy.h"

struct gateway_mount *gateway_mount_find(struct gateway *g, const char *name)
{
    for (size_t i = 0; i < g->mount_count; i++) {
        if (strcmp(g->mounts[i].config->name, name) == 0) {
            return &g->mounts[i];
        }
    }
    return NULL;
}

static enum err read_password(const char *path, struct secret *out)
{
    SECRET_SCOPED raw = { 0 };
    SECRET_SCOPED text = { 0 };
    struct stat info;
    size_t size = 0;
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    if (fd < 0 || fstat(fd, &info) != 0) {
        return syserr("open password file %s", path);
    }
    if (!S_ISREG(info.st_mode) || !file_is_private(&info)) {
        return syserr_code(
            0, "use password file %s: it must be a file with mode 0600, or 0640 if root owns it",
            path);
    }
    TRY(secret_alloc(&raw, (size_t)4 * LIMIT_PASSWORD));
    TRY(secret_alloc(&text, LIMIT_PASSWORD));
    TRY(file_read(fd, raw.data, raw.size, &size));
    size = password_text(bytes_of(raw.data, size), text.data);
    if (size == 0) {
        return syserr_code(0, "use password file %s: it is empty or too long", path);
    }
    return secret_copy(out, bytes_of(text.data, size));
}

static enum err on_password(void *mount, struct secret *out)
{
    const struct gateway_mount *m = mount;
    return read_password(m->config->pin_file, out);
}

/* Keeps a login off the event loop, whose requests wait in the queue meanwhile. */
static bool on_login_needed(void *mount)
{
    struct gateway_mount *m = mount;
    uv_async_t *check = m->check_now;
    return check != NULL && uv_async_send(check) == 0;
}

enum err gateway_mount_open(struct gateway_mount *m, const struct gateway_mount_config *config)
{
    SECRET_SCOPED password = { 0 };
    const char *why = "";
    m->config = config;
    m->password = (struct client_password_file){ on_password, on_login_needed, m };
    const enum err e = read_password(config->pin_file, &password);
    if (e != ERR_OK ||
        ringkeep_open(config->client[0] == '\0' ? NULL : config->client, &m->client, &why) != 0) {
        log_error("mount %s: %s", config->name, e != ERR_OK ? syserr_text(e) : why);
        return ERR_CONFIG;
    }
    client_supervise(m->client);
    return ERR_OK;
}

static enum err find_keyring(struct gateway_mount *m, uint8_t out[ID_SIZE])
{
    size_t count = 0, matches = 0;
    struct ringkeep_slot *slots = calloc(LIMIT_ASSIGNMENTS_PER_CLIENT, sizeof(*slots));
    if (slots == NULL) {
        return ERR_NOMEM;
    }
    const enum err e =
        (enum err)ringkeep_slots(m->client, slots, LIMIT_ASSIGNMENTS_PER_CLIENT, &count);
    for (size_t i = 0; e == ERR_OK && i < count && i < LIMIT_ASSIGNMENTS_PER_CLIENT; i++) {
        if (strcmp(slots[i].label, m->config->keyring) == 0) {
            memcpy(out, slots[i].keyring_id, ID_SIZE);
            matches++;
        }
    }
    free(slots);
    if (e == ERR_OK && matches != 1) {
        return syserr_code(
            0,
            "use it: %zu keyrings with this label are assigned to the client; see 'ringkeep slots'",
            matches);
    }
    return e;
}

/* Begins one login for each keyring that gets the label, since a login remembers a wrong password.
 */
static enum err begin_login(struct gateway_mount *m)
{
    const struct client_credentials with = {
        .role = m->config->role, .source = { .kind = SOURCE_FILE, .file = &m->password }
    };
    uint8_t id[ID_SIZE] = { 0 };
    TRY(find_keyring(m, id));
    if (!id_equal(id, m->keyring_id)) {
        TRY(client_login_defer(m->client, id, &with));
        memcpy(m->keyring_id, id, ID_SIZE);
    }
    return ERR_OK;
}

static void log_members(struct gateway_mount *m, const struct client_health *health)
{
    for (unsigned i = 0; i < health->member_count; i++) {
        const char *name = health->member[i].name, *problem = health->member[i].problem;
        if (problem != NULL && !m->degraded[i]) {
            log_warn("mount %s: group member %s: %s; see 'ringkeep hagroup list'", m->config->name,
                     name, problem);
        } else if (problem == NULL && m->degraded[i]) {
            log_info("mount %s: group member %s is available again", m->config->name, name);
        }
        m->degraded[i] = problem != NULL;
    }
}

static enum err check_keyring(struct gateway_mount *m)
{
    struct client_health health;
    /* A keyring that forbids refreshes logs each probe as a refusal, so it gets few. */
    const bool probes = m->renewable || m->checks % LIMIT_GATEWAY_RARE_CHECKS == 0;
    const enum err e = client_check_keyring(m->client, m->keyring_id,
                                            probes ? LIMIT_GATEWAY_PROBE_MS : 0, &health);
    log_members(m, &health);
    if (e == ERR_IO) { /* the cause is known only to the thread that read the file */
        SECRET_SCOPED password = { 0 };
        TRY(on_password(m, &password));
    }
    TRY(e);
    m->renewable = health.policies.effective[POLICY_ACTIVATION] != 0;
    m->fips = health.policies.effective[POLICY_NON_FIPS] == 0;
    m->signs_sha1 = health.policies.effective[POLICY_SHA1_SIGN] != 0 && !m->fips;
    return ERR_OK;
}

static void read_certificate(struct gateway_mount *m)
{
    const int64_t end_s = client_probe_certificate(m->client, m->keyring_id);
    if (end_s != INT64_MAX) {
        m->certificate_s = end_s;
    }
}

static enum err connect_mount(struct gateway_mount *m)
{
    if (!m->opened) {
        TRY(begin_login(m));
    }
    const enum err e = check_keyring(m);
    if (e == ERR_OK && !m->opened) {
        /* Each poll sends to one member, so that simultaneous requests share a multi-buffer
         * batch. */
        TRY((enum err)ringkeep_queue_open(m->client, m->keyring_id, LIMIT_GATEWAY_DEPTH, 1,
                                          &m->queue));
        m->opened = true;
    }
    return e;
}

enum err gateway_mount_check(struct gateway_mount *m)
{
    const enum err e = connect_mount(m);
    if (e != ERR_OK && e != m->last_error) {
        log_error("mount %s: keyring %s: %s%s", m->config->name, m->config->keyring, syserr_text(e),
                  e == ERR_PIN_INCORRECT ? "; it is not tried again until pin_file changes" : "");
    } else if (e == ERR_OK && !m->healthy) {
        log_info("mount %s: serving keyring %s", m->config->name, m->config->keyring);
    }
    m->healthy = e == ERR_OK;
    m->checked = true;
    if (m->checks++ % LIMIT_GATEWAY_RARE_CHECKS == 0 || e != m->last_error) {
        read_certificate(m);
    }
    m->last_error = e;
    return e;
}

enum err gateway_mount_try(struct gateway_mount *m)
{
    struct client_trial trial;
    uint8_t id[ID_SIZE] = { 0 };
    if (find_keyring(m, id) != ERR_OK) {
        return gateway_mount_check(m); /* reports the cause */
    }
    const enum err e =
        client_trial_begin(m->client, id, m->config->role, m->config->pin_file, &trial);
    if (e != ERR_OK) {
        log_error("mount %s: keyring %s: %s, as the last check found; correct %s, which is not "
                  "tried again until it or the keyring changes",
                  m->config->name, m->config->keyring, err_text(e), m->config->pin_file);
        return e;
    }
    return client_trial_end(&trial, gateway_mount_check(m));
}
