/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a named key linearizably, in an HA group from each keyring. */
#include "client/named/latest.h"

#include "base/limits.h"
#include "client/base/limits.h"
#include "client/base/text.h"
#include "client/link/virtual.h"

struct newest {
    const char *name;
    uint32_t version;
    const char *keyring; /* the first that has it */
};

/* Fails at once if the read would wait in vain. */
static enum err load_confirmed(const struct record_store *s, const char *name, struct named_key *k)
{
    TRY(record_check_majority(s, RECORD_SPACE_KEYS));
    TRY(named_load(s, name, RINGKEEP_LINEARIZABLE, k));
    REQUIRE(named_is_usable(k), ERR_NOTFOUND);
    return ERR_OK;
}

static enum err refuse_absent(enum err cause)
{
    client_text_set("it is unavailable (%s), and may have a newer version of the key; bring it "
                    "back, or run 'ringkeep hagroup remove'",
                    err_text(cause));
    return ERR_UNREACHABLE;
}

static enum err note_version(void *arg, const struct keyring_visit *at)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    struct newest *n = arg;
    struct ringkeep_policies policies;
    /* A keyring that the group holds to be down may only have been slow, and gets a short try. */
    GROUP_TIMEOUT(at->outage == ERR_OK ? LIMIT_CALL_MS : LIMIT_HA_SILENCE_MS);
    enum err e = load_confirmed(&(struct record_store){ at->client, at->id }, n->name, &k);
    if (e == ERR_NOTFOUND) { /* either the key, or a keyring that is no longer assigned */
        e = (enum err)ringkeep_policies(at->client, at->id, &policies);
        REQUIRE(e == ERR_OK, refuse_absent(e));
        return ERR_OK;
    }
    REQUIRE(e == ERR_OK || at->outage == ERR_OK, refuse_absent(e));
    TRY(e);
    if (k.shown.latest_version > n->version) {
        n->version = k.shown.latest_version;
        n->keyring = at->name;
    }
    return ERR_OK;
}

enum err named_get_latest(const struct record_store *s,
                          const char *name,
                          struct ringkeep_named **out)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    struct newest n = { .name = name };
    if (client_is_virtual(s->client, s->keyring_id)) {
        TRY(client_each_keyring(s->client, s->keyring_id, KEYRINGS_ALL, note_version, &n));
    }
    TRY(load_confirmed(s, name, &k));
    if (k.shown.latest_version < n.version) {
        client_text_set("%s has version %u of the key, but the group has yet to take it over; try "
                        "again, or run 'ringkeep hagroup synchronize'",
                        n.keyring, n.version);
        return ERR_BEHIND;
    }
    return named_move_to_heap(&k, out);
}
