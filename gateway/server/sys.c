/* SPDX-License-Identifier: Apache-2.0 */
/* The routes below sys that report the gateway's state. */
#include "base/clock.h"
#include "gateway/api/call.h"
#include "gateway/services.h"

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

/* Every gateway serves requests itself, which Vault calls running without HA. */
enum err sys_leader(struct call *c)
{
    c->status = 200;
    writer_json(&c->out, json_pack("{sb sb ss ss sb}", "ha_enabled", false, "is_self", false,
                                   "leader_address", "", "leader_cluster_address", "",
                                   "performance_standby", false));
    call_finish(c);
    return ERR_OK;
}
