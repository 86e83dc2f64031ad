/* SPDX-License-Identifier: Apache-2.0 */
/* The routes below sys. Mounts and login methods are fixed, so enabling one succeeds only if it
 * already exists. That lets setup scripts written for Vault run. */
#include "base/clock.h"
#include "gateway/auth/auth.h"
#include "gateway/services.h"

static const char *const methods[] = { "approle", "cert", "jwt", "kubernetes", "token", NULL };

static enum err report_state(struct call *c, unsigned sealed_status)
{
    const bool sealed = !gateway_is_ready(c->api->gateway);
    c->status = sealed ? sealed_status : 200;
    writer_json(&c->out,
                json_pack("{sb sb sb ss ss sI}", "initialized", true, "sealed", sealed, "standby",
                          false, "type", "ringkeep", "version", RINGKEEP_VERSION, "server_time_utc",
                          (json_int_t)clock_wall_s(clock_system())));
    call_finish(c);
    return ERR_OK;
}

enum err sys_health(struct call *c)
{
    char text[FIELD_WORD];
    uint32_t status = 503;
    if (http_query(c->request, "sealedcode", text, sizeof(text)) &&
        (!number_parse(text, &status) || status < 200 || status > 599)) {
        return call_fail(c, 400, "sealedcode must be a status from 200 to 599");
    }
    bool strict = false;
    if (http_query(c->request, "strict", text, sizeof(text)) && !flag_parse(text, &strict)) {
        return call_fail(c, 400, "strict must be true or false");
    }
    if (strict && !gateway_is_healthy(c->api->gateway, NULL)) {
        return call_fail(c, 503,
                         "unhealthy: see the gateway's log, or /health on its monitoring port");
    }
    return report_state(c, status);
}

enum err sys_seal_status(struct call *c)
{
    return report_state(c, 200);
}

static void write_mount(struct call *c, size_t index, const char *name, const char *type)
{
    writer_format(&c->out, "%c\"%s/\":{\"type\":\"%s\"}", index == 0 ? '{' : ',', name, type);
}

enum err sys_mounts(struct call *c)
{
    const struct gateway_config *config = c->api->gateway->config;
    call_begin_data(c);
    for (size_t i = 0; i < config->mount_count; i++) {
        write_mount(c, i, config->mounts[i].name, "transit");
    }
    writer_text(&c->out, "}");
    call_end_data(c);
    return ERR_OK;
}

enum err sys_methods(struct call *c)
{
    call_begin_data(c);
    for (size_t i = 0; methods[i] != NULL; i++) {
        write_mount(c, i, methods[i], methods[i]);
    }
    writer_text(&c->out, "}");
    call_end_data(c);
    return ERR_OK;
}

static enum err refuse_tuning(struct call *c)
{
    static const struct setting none[] = { { 0 } };
    return settings_apply(c, none, json_object_get(c->body, "config"), NULL);
}

enum err sys_mount_enable(struct call *c)
{
    if (gateway_mount_find(c->api->gateway, c->argument[0]) == NULL ||
        strcmp(text_of(c->body, "type"), "transit") != 0) {
        return call_fail(c, 400,
                         "only transit mounts exist; add one in the gateway's configuration file");
    }
    return refuse_tuning(c);
}

enum err sys_method_enable(struct call *c)
{
    for (size_t i = 0; methods[i] != NULL; i++) {
        if (strcmp(c->argument[0], methods[i]) == 0 &&
            strcmp(text_of(c->body, "type"), methods[i]) == 0) {
            return refuse_tuning(c);
        }
    }
    return call_fail(c, 400,
                     "only approle, cert, jwt and kubernetes exist, each at its default path");
}
