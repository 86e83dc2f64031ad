/* SPDX-License-Identifier: Apache-2.0 */
/* The check of the keyrings' grace periods. */
#include <stdio.h>

#include "appliance/checklist/internal.h"

#include <command.pb-c.h>

#define CHUNK 1024u /* keyrings that are read before clients are served again */

struct chunk {
    struct keyring_scan *scan;
    unsigned rows;
};

static enum err note_keyring(void *arg, struct bytes key, const Ringkeep__KeyringRow *row)
{
    struct chunk *c = arg;
    struct keyring_scan *s = c->scan;
    if (++c->rows > CHUNK) {
        s->next = rows_key_pair(key, bytes_of(NULL, 0));
        return ERR_NOTFOUND;
    }
    if (row->object_count == 0 || row->key_grace_days != 0) {
        return ERR_OK;
    }
    if (s->without_grace < CHECKLIST_KEYRINGS_NAMED) {
        (void)snprintf(s->label[s->without_grace], sizeof s->label[0], "%s", row->label);
    }
    s->without_grace++;
    return ERR_OK;
}

enum err keyring_scan_step(struct keyring_scan *s, const struct store_view *v, bool *ended)
{
    struct chunk c = { .scan = s };
    const struct rows_key from = s->next;
    TRY(query_each_keyring_from(v, bytes_of(NULL, 0), rows_key_bytes(&from), note_keyring, &c));
    *ended = c.rows <= CHUNK;
    return ERR_OK;
}

void judge_key_grace(const struct evidence *e, struct verdict *v)
{
    const struct keyring_scan *s = e->keyrings;
    if (s->without_grace == 0) {
        return;
    }
    verdict_problem(v, "a destroyed key cannot be undeleted in the keyring%s",
                    s->without_grace == 1 ? "" : "s");
    for (unsigned i = 0; i < s->without_grace && i < CHECKLIST_KEYRINGS_NAMED; i++) {
        verdict_problem(v, "%s %s", i == 0 ? "" : ",", s->label[i]);
    }
    if (s->without_grace > CHECKLIST_KEYRINGS_NAMED) {
        verdict_problem(v, " and %u more", s->without_grace - CHECKLIST_KEYRINGS_NAMED);
    }
    verdict_problem(v, ": set the policy from a client of each, as its KRSO; 'ringkeep cluster "
                       "key-grace' covers only new keyrings");
    verdict_fix_word(v, "ringkeep policy set --keyring ", s->label[0]);
    verdict_fix(v, " --policy key_grace_days=7");
    if (e->key_grace_days == 0) { /* the checklist of 0.7.0 passed such a cluster */
        v->default_reason = "this cluster asks for no grace period; 'ringkeep cluster key-grace 7' "
                            "makes this a finding";
    }
}
