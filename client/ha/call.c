/* SPDX-License-Identifier: Apache-2.0 */
/* Dispatches a call on a virtual slot by its row in client/link/virtual.def. */
#include "client/ha/group.h"
#include "client/login.h"

static enum err serve(struct ha_group *g, const struct virtual_call *call)
{
    struct ha_member *by = NULL;
    return ha_serve(g, call, &by);
}

static enum err write_object(struct ha_group *g, const struct virtual_call *call)
{
    return ha_write(g, call, NULL);
}

static enum err read_guards(struct ha_group *g, const struct virtual_call *call)
{
    return ha_guards_read(g, call->guards);
}

static enum err begin_grant(struct ha_group *g, const struct virtual_call *call)
{
    return ha_grant_begin(g, call->grant.out, call->grant.intent);
}

static enum err log_in(struct ha_group *g, const struct virtual_call *call)
{
    return ha_login(g, call->login);
}

static enum err defer_login(struct ha_group *g, const struct virtual_call *call)
{
    return ha_login_defer(g, call->login);
}

static enum err complete_login(struct ha_group *g, const struct virtual_call *call)
{
    (void)call;
    return ha_login_complete(g);
}

static enum err read_status(struct ha_group *g, const struct virtual_call *call)
{
    *call->status = ha_login_status(g);
    return ERR_OK;
}

static enum err log_out(struct ha_group *g, const struct virtual_call *call)
{
    (void)call;
    return ha_logout(g);
}

enum err ha_call(struct ha_group *g, const struct virtual_call *call)
{
    static const struct {
        enum err (*run)(struct ha_group *g, const struct virtual_call *call);
        bool upkeep;
    } rows[VIRTUAL_OPS] = {
#define VIRTUAL(name, in_group, ...) { in_group, true },
#define VIRTUAL_GROUP(name, in_group, upkeep) { in_group, upkeep },
#include "client/link/virtual.def"
    };
    if (rows[call->op].upkeep && !call->optional && !ha_is_staging(g)) {
        ha_maintain(g);
    }
    return rows[call->op].run(g, call);
}
