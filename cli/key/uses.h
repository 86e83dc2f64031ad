/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what the recorded uses say about a key, for `key list`, `key show` and `key destroy`. */
#ifndef RINGKEEP_CLI_KEY_USES_H
#define RINGKEEP_CLI_KEY_USES_H

#include <jansson.h>

#include "cli/internal.h"
#include "client/named/record.h"
#include "client/uses.h"

/* The uses of all objects of one key. Set `all`, and add each object. */
struct key_usage {
    const struct client_uses *all;
    struct client_use use;
    uint64_t created_s; /* of its oldest object, or 0 if that is unknown */
    unsigned objects;
    bool held;       /* a KMIP client may hold it in memory (held.h) */
    bool restricted; /* its state refuses some uses */
    bool trimmed;    /* earlier versions are gone, with their uses */
    bool is_secret;  /* it has a private or secret key; other objects are used without a core */
};
void key_usage_add(struct key_usage *k, const uint8_t object_id[ID_SIZE]);
/* The time since which all its uses are known, or 0 if there is none. */
uint64_t key_usage_since(const struct key_usage *k);
/* Whether it is known that nobody has ever used or held the key. */
bool key_usage_is_never(const struct key_usage *k);
/* Returns "used", "never" or "unknown". */
const char *key_usage_state(const struct key_usage *k);
enum key_idle {
    KEY_IDLE_NO,
    KEY_IDLE_YES,
    /* The others say why it is unknown. */
    KEY_IDLE_SILENT,
    KEY_IDLE_GROUP,
    KEY_IDLE_LATE,
    KEY_IDLE_INTERRUPTED,
    /* With these, the key is selected, and marked. */
    KEY_IDLE_SHORT_GAP,
    KEY_IDLE_NO_REFUSALS,
    KEY_IDLE_KINDS
};
static inline bool key_idle_selects(enum key_idle idle)
{
    return idle == KEY_IDLE_YES || idle >= KEY_IDLE_SHORT_GAP;
}
/* Whether the key has existed without a use, a refused attempt or a holder for this long. */
enum key_idle key_usage_idle(const struct key_usage *k, uint64_t period_s);
/* The reason's name for scripts, or NULL if the answer is known. */
const char *key_idle_reason(enum key_idle idle);
/* Says on standard error that this reason applies to `count` keys. */
void key_idle_explain(struct cli *s, const struct client_uses *u, enum key_idle idle, size_t count);
/* Returns the gaps that reach into the period as a new array. With `s`, it also prints them on
 * standard error. */
json_t *key_uses_gaps(struct cli *s, const struct client_uses *u, uint64_t period_s);
/* Adds the fields use_state, last_used, last_client, last_caller, uses_known_since,
 * last_refused, last_refused_client and refusals_known_since. */
void key_usage_put(const struct key_usage *k, json_t *row);
/* Adds the field held_by. */
void key_usage_put_holder(const struct key_usage *k, json_t *row);
/* Formats the last use as a time, "never", "none since" a time, "unknown" or "held by a client". */
#define KEY_USAGE_TEXT 64u
void key_usage_text(const json_t *row, char out[KEY_USAGE_TEXT]);

/* Says on standard error why uses may be missing, if they may. */
void key_uses_warn(struct cli *s, const struct client_uses *u);
/* Adds the creation and last use to the fields of `key show`. `wording` receives what the text
 * shows in place of a field, or null if it omits the field. */
struct key_match;
enum err key_uses_describe(struct cli *s,
                           const struct record_store *store,
                           const struct key_match *m,
                           json_t *fields,
                           json_t *wording) MUST_USE;
/* Appends the ids of the objects of a named key's versions up to `last`. */
enum err key_uses_list_versions(const struct ringkeep_named *named,
                                uint32_t last,
                                struct buf *ids) MUST_USE;
/* Adds a sign to the loss if one of these objects was used or asked for recently, or may have been.
 */
struct loss;
void key_uses_add_sign(struct loss *l, const struct record_store *store, struct bytes ids);
/* The same, and another if a KMIP client may hold one of them. */
void key_uses_add_all_signs(struct loss *l, const struct record_store *store, struct bytes ids);

#endif
