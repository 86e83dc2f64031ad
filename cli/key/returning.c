/* SPDX-License-Identifier: Apache-2.0 */
/* Tightens the state of a key that is being restored. Its marker takes the state, which binds the
 * versions that arrive later. */
#include "cli/key/returning.h"

#include <string.h>

#include <jansson.h>

#include "cli/key/reach.h"
#include "cli/key/unreached.h"
#include "client/named/restrict.h"

static enum err find_disabled(const struct record_store *store,
                              const struct named_key *k,
                              bool *found)
{
    struct restriction state;
    TRY(named_restriction(store, &k->shown, 0, &state));
    *found = (state.flags & RESTRICTION_DISABLED) != 0;
    for (uint32_t n = k->oldest; n <= k->shown.latest_version && !*found; n++) {
        const enum err e = named_restriction(store, &k->shown, n, &state);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
        *found = e == ERR_OK && (state.flags & RESTRICTION_DISABLED) != 0;
    }
    return ERR_OK;
}

static void print_result(struct cli *s, const struct record_store *store, const char *name)
{
    json_t *fields =
        json_pack("{s:s, s:s, s:b}", "name", name, "state", s->options.state, "being_restored", 1);
    key_reach_of_change(s, store, fields);
    (void)output_result(
        s, fields,
        "Key '%s' is %s, including the versions that have yet to arrive. It is still "
        "being restored: if that was interrupted, repeat the command.\n",
        name, s->options.state);
}

static enum err tighten(struct cli *s,
                        const struct record_store *store,
                        struct named_key *k,
                        const struct key_restriction *wanted,
                        bool has_settings)
{
    char name[sizeof k->shown.name];
    bool loosens = wanted->state == RINGKEEP_STATE_ENABLED;
    enum err e = ERR_OK;
    memcpy(name, k->shown.name, sizeof name);
    output_clean(name);
    if (wanted->state == RINGKEEP_STATE_DECRYPT_ONLY) {
        e = find_disabled(store, k, &loosens);
    }
    if (e == ERR_OK &&
        (loosens || has_settings || wanted->version != 0 || wanted->recording.parts != 0)) {
        return cli_error(s, ERR_WRONG_STATE,
                         "key config: '%s' is being undeleted, copied or restored, so only a "
                         "stricter --state for the whole key can be set; if that was interrupted, "
                         "repeat the command first",
                         name);
    }
    if (e == ERR_OK) {
        e = named_restrict(store, (struct restrict_request){ .name = k->shown.name }, wanted->state,
                           RINGKEEP_PROTECTION_UNCHANGED);
    }
    TRY(cli_checked(s, e));
    const struct restriction_change made = named_restriction_change(
        (struct restriction_change){ 0 }, wanted->state, RINGKEEP_PROTECTION_UNCHANGED);
    TRY(key_unreached_report(
        s, store, &(struct key_match){ .named = &k->shown },
        (struct key_changed){ .parts = made.parts, .flags = made.state.flags }));
    print_result(s, store, name);
    return ERR_OK;
}

enum err key_returning_config(struct cli *s,
                              const struct record_store *store,
                              const struct key_restriction *wanted,
                              bool has_settings,
                              bool *handled)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    /* The ordinary lookup reports any failure to read the key. */
    *handled = wanted->state != RINGKEEP_STATE_UNCHANGED &&
               named_load(store, s->argument[1], 0, &k) == ERR_OK &&
               named_has(&k.shown, KEY_RETURNING) && !k.deleting;
    if (!*handled) {
        return ERR_OK;
    }
    return tighten(s, store, &k, wanted, has_settings);
}
