/* SPDX-License-Identifier: Apache-2.0 */
/* Reloads the configuration. The log level, [monitoring], [rest] and [console] take effect
 * immediately. Other settings need a restart, because modules copy them when they are opened. */
#include "appliance/reload.h"

#include <stdio.h>
#include <string.h>

#include "appliance/periodic/periodic.h"
#include "appliance/web/web.h"
#include "base/log.h"

struct changes {
    bool monitoring;
};

static void on_changed_setting(void *arg, const char *section, const char *key)
{
    struct changes *c = arg;
    if (strcmp(section, "monitoring") == 0 || strcmp(section, "rest") == 0 ||
        strcmp(section, "console") == 0) {
        c->monitoring = true;
    } else if (strcmp(section, "log") != 0 || strcmp(key, "level") != 0) {
        log_warn("configuration: [%s] %s has changed, which requires a restart", section, key);
    }
}

static void apply_web_settings(struct appliance *a,
                               struct settings *now,
                               const struct settings *next)
{
    char text[512] = "";
    web_close(a->web); /* stop its thread first, because it reads the settings */
    a->web = NULL;
    memcpy(now->monitoring_listen, next->monitoring_listen, sizeof now->monitoring_listen);
    memcpy(now->monitoring_token, next->monitoring_token, sizeof now->monitoring_token);
    memcpy(now->monitoring_clients, next->monitoring_clients, sizeof now->monitoring_clients);
    now->monitoring_keyrings = next->monitoring_keyrings;
    memcpy(now->rest_listen, next->rest_listen, sizeof now->rest_listen);
    memcpy(now->rest_names, next->rest_names, sizeof now->rest_names);
    memcpy(now->rest_certificate, next->rest_certificate, sizeof now->rest_certificate);
    memcpy(now->rest_key, next->rest_key, sizeof now->rest_key);
    now->console = next->console;
    if (a->periodic != NULL && cluster_is_member(a->cluster)) {
        certificate_renew(periodic_certificate(a->periodic), NULL, NULL); /* names may be new */
    }
    const enum err e = web_open(a, &a->web, text, sizeof text);
    if (e != ERR_OK) {
        log_error("monitoring: %s", text[0] != '\0' ? text : err_text(e));
    }
}

void reload_settings(struct appliance *a, struct settings *now, const char *path)
{
    struct settings next;
    struct changes c = { 0 };
    char text[512] = "";
    enum log_level level = LOG_LEVEL_INFO;
    enum err e = settings_read(path, &next, text, sizeof text);
    if (e == ERR_OK) {
        e = web_check(&next, text, sizeof text);
    }
    if (e != ERR_OK) {
        (void)snprintf(a->reload_error, sizeof a->reload_error, "%s", text);
        log_error("configuration: %s; keeping the previous settings", text);
        return;
    }
    settings_compare(now, &next, on_changed_setting, &c);
    memcpy(now->level, next.level, sizeof now->level);
    (void)log_level_find(now->level, &level);
    log_set_level(level);
    if (c.monitoring) {
        apply_web_settings(a, now, &next);
    } else {
        web_renew(a->web);
    }
    log_info("configuration reloaded");
}
