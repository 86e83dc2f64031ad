/* SPDX-License-Identifier: Apache-2.0 */
/* Computes the progress of resealing, for the status commands and the metrics. */
#include "appliance/rollover/internal.h"
#include "base/clock.h"
#include "base/crypt/x509.h"

#include <command.pb-c.h>

#include "keyring/store/deleted.h"
#include "proto/wire.h"

bool rollover_keyring_waits(const Ringkeep__ClusterRow *c, const Ringkeep__KeyringRow *k)
{
    const Ringkeep__KeyringCensus *census = rollover_census(c, k);
    const bool uncounted = deleted_and_live(k) > 0 && (census == NULL || census->has_cursor);
    return rollover_of(c)->has_previous && (uncounted || rollover_left(census) > 0 ||
                                            !rollover_is_current(c, wire_bytes(k->record)));
}

void rollover_progress_add(struct rollover_progress *p,
                           const Ringkeep__ClusterRow *c,
                           const Ringkeep__KeyringRow *k)
{
    const Ringkeep__KeyringCensus *census = rollover_census(c, k);
    const bool counted = census != NULL && !census->has_cursor;
    p->keyrings++;
    if (!rollover_is_current(c, wire_bytes(k->record))) {
        p->records_left++;
    }
    if (rollover_keyring_waits(c, k)) {
        p->waiting++;
    }
    p->objects += counted ? census->total : deleted_and_live(k);
    if (counted) {
        p->objects_left += rollover_left(census);
    } else {
        p->objects_left += deleted_and_live(k);
    }
    if (counted) {
        p->public_left += census->public_left;
    }
}

struct tally {
    struct rollover_progress *p;
    const Ringkeep__ClusterRow *cluster;
};

static enum err add(void *arg, struct bytes key, const Ringkeep__KeyringRow *k)
{
    const struct tally *t = arg;
    (void)key;
    rollover_progress_add(t->p, t->cluster, k);
    return ERR_OK;
}

enum err rollover_progress(const struct appliance *a,
                           const struct store_view *view,
                           const Ringkeep__ClusterRow *c,
                           struct rollover_progress *out)
{
    const struct rollover *s = a->rollover;
    struct tally t = { out, c };
    *out = (struct rollover_progress){ .error = s != NULL ? s->error : ERR_OK };
    if (rollover_of(c)->has_previous) {
        TRY(rollover_each_keyring(view, add, &t));
    }
    if (s != NULL && s->rate >= 1 && out->objects_left > 0) {
        out->seconds_left = 1 + (uint64_t)((double)out->objects_left / s->rate);
    }
    return ERR_OK;
}

struct rollover_progress rollover_recent(const struct appliance *a)
{
    if (a->rollover != NULL) {
        return a->rollover->progress;
    }
    return (struct rollover_progress){ 0 };
}

/* The first SMK has no switch time, so its age is that of the first CA, derived from its expiry. */
uint64_t rollover_smk_age_s(const struct appliance *a, const Ringkeep__ClusterRow *c)
{
    const uint64_t now = clock_wall_s(a->clock), switched_s = rollover_of(c)->switched_s;
    int64_t age_s = (int64_t)now - (int64_t)switched_s, left_s = 0;
    if (switched_s == 0 && c->ca != NULL) {
        age_s = (int64_t)now - (int64_t)c->ca->smk_created_s;
    } else if (switched_s == 0) {
        const enum err e = x509_cert_remaining_s(wire_bytes(c->ca_cert), now, &left_s);
        if (e == ERR_OK) {
            age_s = DAY_S * LIMIT_CERT_CA_DAYS - left_s;
        } else {
            age_s = 0;
        }
    }
    if (age_s > 0) {
        return (uint64_t)age_s;
    }
    return 0;
}
