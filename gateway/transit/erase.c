/* SPDX-License-Identifier: Apache-2.0 */
/* The routes that disable, enable, undelete and purge a key. Everything here blocks. */
#include "client/ha/undelete.h"
#include "client/named/soft_delete.h"
#include "client/transit/purge_report.h"
#include "gateway/transit/transit.h"

static struct record_store store_of(const struct call *c)
{
    return (struct record_store){ c->mount->client, c->mount->keyring_id };
}

/* A key is disabled even during an outage, because a leak cannot wait for an absent cluster. */
static void warn_of_missed_keyrings(struct call *c)
{
    struct ringkeep_ha_state missed;
    (void)ringkeep_ha_missed(c->mount->client, c->mount->keyring_id, &missed);
    for (const struct ringkeep_ha_member *m = missed.member; m < missed.member + missed.count;
         m++) {
        if (m->behind) {
            call_warn(c,
                      "keyring %s@%u of the HA group has missed a change: run 'ringkeep hagroup "
                      "synchronize' when it returns",
                      m->label, m->cluster);
        }
    }
}

static enum err answer_state(struct call *c, enum err e, const char *unchanged)
{
    if (e == ERR_EXISTS) {
        call_warn(c, "%s", unchanged);
    } else {
        TRY(transit_key_found(c, e));
    }
    warn_of_missed_keyrings(c);
    return transit_key_read(c);
}

enum err transit_key_disable(struct call *c)
{
    const struct record_store store = store_of(c);
    return answer_state(c, named_soft_delete(&store, c->argument[0]),
                        "an officer has disabled the key, so only an officer can enable it");
}

enum err transit_key_enable(struct call *c)
{
    const struct record_store store = store_of(c);
    const enum err e = named_soft_restore(&store, c->argument[0]);
    if (e == ERR_PROHIBITED) {
        return call_fail(c, 403,
                         "permission denied: an officer has disabled the key, so the KRCO must "
                         "enable it with 'ringkeep key config' and --state");
    }
    return answer_state(c, e, "the key was not soft-deleted, and is unchanged");
}

static void warn(void *call, const char *text)
{
    call_warn(call, "%s", text);
}

/* A policy names a path, so the name must never select a key by its id. */
static enum err plan(struct call *c, bool purges, struct ha_undeletion *x)
{
    const struct undeletion request = {
        .store = store_of(c), .purges = purges, .by_name = true, .warn = warn, .arg = c
    };
    return ha_undeletion_plan(x, &request, c->argument[0]);
}

enum err transit_key_undelete(struct call *c)
{
    HA_UNDELETION_SCOPED x = { 0 };
    const enum err e = plan(c, false, &x);
    if (e == ERR_NOTFOUND) {
        return call_fail(c, 400, "no key named %s is in its grace period", c->argument[0]);
    }
    TRY(e);
    TRY(ha_undeletion_run(&x));
    return transit_key_read(c);
}

/* A repeated purge only reports, so that a service can ask until no backup has the key. */
enum err transit_key_purge(struct call *c)
{
    HA_UNDELETION_SCOPED x = { 0 };
    NAMED_SCOPED *live = NULL;
    const struct record_store store = store_of(c);
    const char *name = c->argument[0];
    json_t *report = NULL;
    uint8_t id[ID_SIZE];
    enum err e = (enum err)ringkeep_named_get(store.client, store.keyring_id, name,
                                              RINGKEEP_LINEARIZABLE, &live);
    if (e == ERR_OK) { /* it may be the same key, restored */
        return call_fail(c, 400,
                         "key %s is not deleted, so nothing was purged: for an earlier key of "
                         "that name, use 'ringkeep key purge'",
                         name);
    }
    REQUIRE(e == ERR_NOTFOUND, e);
    e = plan(c, true, &x);
    record_id_of_key(name, id);
    if (e != ERR_NOTFOUND || x.first != NULL) {
        TRY(e);
        TRY(ha_undeletion_run(&x));
        memcpy(id, x.first->head->id, ID_SIZE);
    }
    named_soft_forget(&store, name);
    e = purge_report_read(&store, id, &report);
    if (e == ERR_NOTFOUND && x.first == NULL) {
        return call_fail(c, 400,
                         "no key named %s is in its grace period or was purged: if it was deleted "
                         "before, or without that period, backups can still restore it",
                         name);
    }
    if (e == ERR_NOTFOUND) {
        call_warn(c, "the key was purged, but the cluster has not noted that for its restores");
        report = json_pack("{sb}", "in_backups", true);
    } else {
        TRY(e);
    }
    call_warn(c, PURGE_REPORT_LIMITS);
    return call_data(c, report);
}
