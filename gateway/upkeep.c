/* SPDX-License-Identifier: Apache-2.0 */
/* Periodic tasks: checking each mount's login, announcing the gateway, reporting refused attempts,
 * scheduled rotation, removing expired credentials, updating KMIP's index and applications, and
 * warning of unreadable KMIP keys. Every gateway runs them; the cluster's conditional writes make
 * that safe. */
#include <stdlib.h>

#include "base/log.h"
#include "client/named/watch.h"
#include "client/use_notes.h"
#include "gateway/auth/auth.h"
#include "gateway/kmip/admin.h"
#include "gateway/kmip/registry.h"
#include "gateway/kmip/unreadable.h"
#include "gateway/limits.h"
#include "gateway/services.h"

#define ANNOUNCE_RETRY_MS 10000u

struct task {
    uv_timer_t timer;
    uv_async_t wakeup; /* of a login check */
    struct gateway *gateway;
    struct gateway_mount *mount;
    struct gateway_pool *pool;
    executor_work_cb work;
    unsigned pause_ms; /* delay until the next run; `work` may change it */
    bool stopped, running;
    bool wanted; /* a wakeup arrived while it was running */
};

struct upkeep {
    struct task tasks[3 * LIMIT_GATEWAY_MOUNTS + 3];
    size_t count;
};

static void check_login(void *arg)
{
    const struct task *t = arg;
    if (gateway_mount_check(t->mount) == ERR_OK) {
        use_notes_flush(t->mount->client);
    }
}

/* It repeats, because an upgraded or restored cluster does not know its gateways yet. */
static void announce(void *arg)
{
    struct task *t = arg;
    const struct gateway_mount *m = t->mount;
    t->pause_ms = LIMIT_GATEWAY_CHECK_MS;
    if (!m->healthy) {
        return;
    }
    const enum err e = watch_gateway(&(struct record_store){ m->client, m->keyring_id });
    if (e == ERR_FULL) {
        log_warn("mount %s: 'ringkeep status' cannot watch another gateway: revoke the clients of "
                 "retired ones",
                 m->config->name);
    }
    t->pause_ms = e == ERR_OK || e == ERR_FULL ? LIMIT_GATEWAY_UPKEEP_MS : ANNOUNCE_RETRY_MS;
}

static void maintain(void *arg)
{
    struct task *t = arg;
    struct gateway_mount *m = t->mount;
    const struct gateway_config *config = t->gateway->config;
    unsigned rotated = 0;
    t->pause_ms = LIMIT_GATEWAY_CHECK_MS;
    if (!m->healthy) {
        return;
    }
    t->pause_ms = LIMIT_GATEWAY_UPKEEP_MS;
    const int e = ringkeep_named_rotate_due(m->client, m->keyring_id, &rotated);
    if (e != RINGKEEP_OK) {
        log_warn("mount %s: scheduled rotation failed: %s %s", m->config->name,
                 ringkeep_error_text(e), ringkeep_last_text());
    }
    if (rotated > 0) {
        log_info("mount %s: rotated %u keys on schedule", m->config->name, rotated);
    }
    if (config->transit.listen[0] != '\0' &&
        strcmp(m->config->name, config->transit.auth_mount) == 0) {
        const enum err tidied = auth_tidy(m);
        if (tidied != ERR_OK) {
            log_warn("cannot remove expired tokens: %s", err_text(tidied));
        }
    }
}

static void warn_unreadable(void *arg)
{
    struct task *t = arg;
    t->pause_ms = LIMIT_GATEWAY_CHECK_MS;
    if (!t->mount->healthy) {
        return;
    }
    (void)kmip_admin_survey(t->gateway, t->mount);
    const enum err e = kmip_unreadable_warn(t->mount->client, t->mount->keyring_id);
    t->pause_ms = e == ERR_OK ? LIMIT_KMIP_WARNING_MS : LIMIT_GATEWAY_UPKEEP_MS;
}

static void refresh_index(void *arg)
{
    struct task *t = arg;
    if (t->mount->healthy) {
        t->pause_ms = kmip_admin_refresh(t->gateway, t->mount);
    } else {
        t->pause_ms = LIMIT_GATEWAY_CHECK_MS;
    }
}

static void confirm_applications(void *arg)
{
    struct task *t = arg;
    t->pause_ms = t->mount->checked ? LIMIT_GATEWAY_CHECK_MS : LIMIT_GATEWAY_CHECK_MS / 10;
    if (t->mount->opened) {
        kmip_registry_upkeep(t->gateway, t->mount);
    }
}

static void on_due(uv_timer_t *timer);

static void on_done(void *arg)
{
    struct task *t = arg;
    (void)uv_timer_start(&t->timer, on_due, t->wanted ? 0 : t->pause_ms, 0);
    t->running = t->wanted = false;
}

static void run(struct task *t)
{
    t->running = true;
    if (gateway_pool_post(t->pool, 0, t->work, on_done, t) != ERR_OK) {
        on_done(t);
    }
}

static void on_due(uv_timer_t *timer)
{
    struct task *t = timer->data;
    if (!t->stopped) {
        run(t);
    }
}

/* A request waits for a login, and needs it even while the gateway is stopping. */
static void on_wakeup(uv_async_t *wakeup)
{
    struct task *t = wakeup->data;
    t->wanted = t->running;
    if (!t->running) {
        (void)uv_timer_stop(&t->timer);
        run(t);
    }
}

static void start(struct task *t, struct task plan)
{
    *t = plan;
    t->pause_ms = LIMIT_GATEWAY_CHECK_MS;
    (void)uv_timer_init(t->gateway->loop, &t->timer);
    t->timer.data = t->wakeup.data = t;
    if (t->work == check_login && uv_async_init(t->gateway->loop, &t->wakeup, on_wakeup) == 0) {
        t->mount->check_now = &t->wakeup;
    }
    on_due(&t->timer);
}

static enum err open_upkeep(struct gateway *g, void **out)
{
    if (g->checking) {
        return ERR_OK;
    }
    struct upkeep *u = calloc(1, sizeof(*u));
    if (u == NULL) {
        return ERR_NOMEM;
    }
    *out = u;
    for (struct gateway_mount *m = g->mounts; m < g->mounts + g->mount_count; m++) {
        start(&u->tasks[u->count++],
              (struct task){ .gateway = g, .mount = m, .pool = g->lookups, .work = check_login });
        start(&u->tasks[u->count++],
              (struct task){ .gateway = g, .mount = m, .pool = g->work, .work = announce });
        if (strcmp(m->config->name, g->config->kmip.mount) == 0) {
            start(&u->tasks[u->count++],
                  (struct task){
                      .gateway = g, .mount = m, .pool = g->work, .work = warn_unreadable });
            start(
                &u->tasks[u->count++],
                (struct task){ .gateway = g, .mount = m, .pool = g->work, .work = refresh_index });
        }
        if (g->config->kmip.applications && strcmp(m->config->name, g->config->kmip.mount) == 0) {
            start(&u->tasks[u->count++],
                  (struct task){
                      .gateway = g, .mount = m, .pool = g->lookups, .work = confirm_applications });
        }
        if (m->config->role != RINGKEEP_ROLE_CU) {
            start(&u->tasks[u->count++],
                  (struct task){ .gateway = g, .mount = m, .pool = g->work, .work = maintain });
        }
    }
    return ERR_OK;
}

static void stop_upkeep(void *service)
{
    struct upkeep *u = service;
    for (size_t i = 0; i < u->count; i++) {
        u->tasks[i].stopped = true;
    }
}

const struct gateway_service upkeep_service = { .open = open_upkeep, .stop = stop_upkeep };
