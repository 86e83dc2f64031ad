/* SPDX-License-Identifier: Apache-2.0 */
/* A key's enforced state and protection on the command line. All functions report their errors. */
#ifndef RINGKEEP_CLI_KEY_STATE_H
#define RINGKEEP_CLI_KEY_STATE_H

#include "cli/key/match.h"
#include "client/named/record.h"
#include "proto/key/restriction.h"

struct key_restriction {
    enum ringkeep_key_state state;
    enum ringkeep_protection protection;
    struct restriction_change recording; /* no parts without --record-signatures */
    uint32_t version;                    /* 0: the whole key */
    bool loosens;    /* it lifts the protection or the recording, or lets some version do more */
    bool adopts;     /* see struct restrict_request */
    unsigned *noted; /* see struct key_changed */
};
static inline bool key_restriction_changes(const struct key_restriction *x)
{
    return x->state != RINGKEEP_STATE_UNCHANGED || x->protection != RINGKEEP_PROTECTION_UNCHANGED ||
           x->recording.parts != 0;
}
/* Parses --state, --key-version, --deletion and --record-signatures. */
enum err key_restriction_parse(struct cli *s, struct key_restriction *out) MUST_USE;
/* Fits the request to the matched key, and changes nothing. If the match names one version, the
 * state is that version's. If there is no protection to lift, x->protection becomes UNCHANGED. */
enum err key_restriction_prepare(struct cli *s,
                                 const struct record_store *store,
                                 const struct key_match *m,
                                 struct key_restriction *x) MUST_USE;
/* Carries out a prepared request. */
enum err key_restriction_apply(struct cli *s,
                               const struct record_store *store,
                               const struct key_match *m,
                               const struct key_restriction *x) MUST_USE;
/* After a rotation, says if the new version has inherited a state that limits its use. */
void key_restriction_note_latest(struct cli *s,
                                 const struct record_store *store,
                                 const struct ringkeep_named *key);
/* For a preview of a destruction. ERR_KEY_PROTECTED if the core would refuse it. */
enum err key_restriction_may_destroy(struct cli *s,
                                     const struct record_store *store,
                                     const struct ringkeep_named *key) MUST_USE;
/* Adds the state to a key's fields and to their rows of versions. A note on standard error says
 * how to bind a key whose settings the core does not enforce. `wording` is as for
 * key_uses_describe. */
enum err key_restriction_describe(struct cli *s,
                                  const struct record_store *store,
                                  const struct key_match *m,
                                  json_t *fields,
                                  json_t *wording) MUST_USE;

#endif
