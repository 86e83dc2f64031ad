/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the members' answers about a purged key, and draws the conclusion. */
#include "client/transit/purge_report.h"

#include <sys/param.h>

#include "base/utc.h"
#include "client.pb-c.h"
#include "client/link/session.h"
#include "client/link/virtual.h"
#include "client/route.h"
#include "proto/version.h"
#include "proto/wire.h"

struct tally {
    const uint8_t *id;
    json_t *members, *not_purged_in, *copies_in;
    uint64_t purged_s, until_s, backups;
    bool unknown, kept, later_key;
};

static json_t *time_or_null(uint64_t unix_s)
{
    char text[32];
    (void)utc_format(unix_s, UTC_RFC3339, text, sizeof text);
    return unix_s != 0 ? json_string(text) : json_null();
}

/* A member that does not know the field gets a search that matches nothing. */
static enum err prepare(struct client_call *call, void *message)
{
    Ringkeep__Find *m = message;
    m->has_purged_id = call->first.conn->minor >= MINOR_OF_PURGES;
    m->has_handle = m->has_linearizable = m->linearizable = true;
    m->handle = UINT64_MAX;
    return ERR_OK;
}

static enum err add_holder(struct tally *t, const char *keyring, const Ringkeep__BackupHolder *h)
{
    json_t *names = json_array();
    for (size_t i = 0; i < h->n_names; i++) {
        (void)json_array_append_new(names, json_string(h->names[i]));
    }
    t->backups += h->count;
    t->until_s = MAX(t->until_s, h->until_s);
    t->kept = t->kept || (h->count > 0 && !h->has_until_s);
    t->unknown = t->unknown || h->unknown != NULL;
    json_t *row = json_pack("{ssss*sIsososs*}", "member", h->member, "keyring", keyring, "count",
                            (json_int_t)h->count, "backups", names, "retained_until",
                            time_or_null(h->until_s), "unknown", h->unknown);
    REQUIRE(json_array_append_new(t->members, row) == 0, ERR_NOMEM);
    return ERR_OK;
}

static enum err take_report(struct tally *t, const char *keyring, const Ringkeep__PurgeReport *p)
{
    if (p == NULL) { /* another keyring of a group may have purged the key */
        REQUIRE(keyring == NULL ||
                    json_array_append_new(t->not_purged_in, json_string(keyring)) == 0,
                ERR_NOMEM);
        return ERR_OK;
    }
    t->later_key = t->later_key || p->later_key;
    t->purged_s = MAX(t->purged_s, p->purged_s);
    for (size_t i = 0; i < p->n_copies_in; i++) {
        REQUIRE(json_array_append_new(t->copies_in, json_string(p->copies_in[i])) == 0, ERR_NOMEM);
    }
    for (size_t i = 0; i < p->n_holders; i++) {
        TRY(add_holder(t, keyring, p->holders[i]));
    }
    return ERR_OK;
}

static enum err ask(void *arg, const struct keyring_visit *k)
{
    struct tally *t = arg;
    Ringkeep__Find m = RINGKEEP__FIND__INIT;
    m.purged_id = wire_array(t->id, ID_SIZE);
    struct client_request r = { CLIENT_REQUEST_AT(k->id, FIND, m), .prepare = prepare, .arg = &m };
    enum err e = client_call_run(client_route(k->client, k->id), &r);
    if (e == ERR_OK) {
        e = take_report(t, k->name, r.reply->purge);
    }
    message_drop(&r.arena);
    return e;
}

static json_t *summarize(const struct tally *t, const json_t *until)
{
    const unsigned long long count = t->backups;
    if (json_array_size(t->copies_in) > 0) {
        return json_sprintf("the key is not erased: the keyring %s has a copy of it, which new "
                            "backups also hold; purge it there, or destroy that keyring",
                            json_string_value(json_array_get(t->copies_in, 0)));
    }
    if (t->later_key) {
        return json_sprintf("backups that may still hold the key: at least %llu; a later key of "
                            "this name was not purged, and its backups are not counted",
                            count);
    }
    if (json_array_size(t->not_purged_in) > 0) {
        return json_sprintf("backups that may still hold the key: at least %llu; %s remembers no "
                            "purge of it, so its backups are not counted",
                            count, json_string_value(json_array_get(t->not_purged_in, 0)));
    }
    if (t->unknown) {
        return json_sprintf("backups that may still hold the key: at least %llu; the reasons "
                            "why it may be more are given for each member",
                            count);
    }
    if (count == 0) {
        return json_string("no backup on a member holds the key");
    }
    return json_sprintf("backups that may still hold the key: %llu; retention %s%s", count,
                        t->kept ? "will not remove all of them: use 'ringkeep backup delete'"
                                : "should have removed the last by ",
                        t->kept ? "" : json_string_value(until));
}

enum err purge_report_read(const struct record_store *s, const uint8_t id[ID_SIZE], json_t **out)
{
    json_auto_t *members = json_array();
    json_auto_t *not_purged_in = json_array();
    json_auto_t *copies_in = json_array();
    struct tally t = {
        .id = id, .members = members, .not_purged_in = not_purged_in, .copies_in = copies_in
    };
    TRY(client_each_keyring(s->client, s->keyring_id, KEYRINGS_PROBED, ask, &t));
    REQUIRE(t.purged_s != 0, ERR_NOTFOUND);
    t.unknown = t.unknown || t.later_key || json_array_size(not_purged_in) > 0 ||
                json_array_size(copies_in) > 0;
    json_auto_t *until = time_or_null(t.unknown || t.kept ? 0 : t.until_s);
    *out = json_pack("{sosbsOsbsOsOsOso}", "purged", time_or_null(t.purged_s), "in_backups",
                     t.unknown || t.backups > 0, "retained_until", until, "later_key", t.later_key,
                     "not_purged_in", not_purged_in, "copies_in", copies_in, "members", members,
                     "summary", summarize(&t, until));
    REQUIRE(*out != NULL, ERR_NOMEM);
    return ERR_OK;
}
