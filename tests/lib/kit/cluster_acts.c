/* SPDX-License-Identifier: Apache-2.0 */
/* What many tests of members begin with; see cluster.h. */
#include <assert.h>
#include <stdio.h>

#include "command.pb-c.h"
#include "tests/lib/kit/cluster.h"

enum { WRITE_MS = 15000, VOTE_MS = 20000 };

bool cluster_kit_answered(void *answer)
{
    return ((const struct cluster_kit_answer *)answer)->calls > 0;
}

void cluster_kit_on_index(void *answer, enum err e, uint64_t index)
{
    struct cluster_kit_answer *a = answer;
    a->calls++;
    a->error = e;
    a->index = index;
}

static bool three_vote(void *arg)
{
    return cluster_kit_all_know(arg, 3);
}

void cluster_kit_must_be_three(struct cluster_kit *k)
{
    cluster_kit_up(k, 0);
    cluster_kit_must_create(k, 0);
    for (unsigned i = 1; i < 3; i++) {
        cluster_kit_up(k, i);
        cluster_kit_must_join(k, i, 0);
    }
    const bool all = cluster_kit_until(k, three_vote, k, VOTE_MS);
    assert(all);
}

/* Waits for it. */
static void end(struct cluster_kit *k, struct cluster_kit_answer *a, enum err expected)
{
    const bool ended = cluster_kit_until(k, cluster_kit_answered, a, WRITE_MS + 1000);
    if (ended && a->error != expected) {
        (void)fprintf(stderr, "a command ended with %s, not %s\n", err_name(a->error),
                      err_name(expected));
    }
    assert(ended && a->error == expected);
}

uint64_t cluster_kit_must_write(struct cluster_kit *k, unsigned i, unsigned number)
{
    struct cluster_kit_answer a;
    cluster_kit_write(k, i, number, true, WRITE_MS, &a);
    end(k, &a, ERR_OK);
    return a.index;
}

void cluster_kit_must_set_reader(
    struct cluster_kit *k, unsigned i, unsigned member, bool reader, enum err expected)
{
    struct cluster_kit_answer a;
    Ringkeep__MemberReader put = RINGKEEP__MEMBER_READER__INIT;
    uint8_t id[ID_SIZE];
    cluster_member_id(k->member[member].cluster, id);
    put.member_id.data = id;
    put.member_id.len = sizeof id;
    put.reader = reader;
    cluster_kit_propose(k, i, RINGKEEP__COMMAND__VERB_MEMBER_READER, &put, true, WRITE_MS, &a);
    end(k, &a, expected);
}
