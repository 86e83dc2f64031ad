/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the membership history. */
#include "proto/history.h"
#include "tests/fuzz/fuzz.h"

static const uint8_t id[ID_SIZE], signature[ENVELOPE_IDENTITIES_SIGNATURE] = { 7 };

static enum err add(struct bytes history, struct buf *out)
{
    const struct envelope_identities list = { .membership_version = 9, .count = 1 };
    uint8_t i[ENVELOPE_IDENTITIES_MAX];
    return history_add(history, bytes_of(i, envelope_identities_encode(&list, i)), id,
                       bytes_of(signature, sizeof signature), out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t secret[32] = { 1 };
    BUF_SCOPED out = { 0 };
    struct history_walk w = { .cluster_id = id,
                              .history = bytes_of(data, size),
                              .anchor.identities.count = 1 };
    fuzz_must(ed25519_public(secret, w.anchor.identities.row[0].id_pub) == ERR_OK, "a key is made");
    history_follow(&w);
    fuzz_must(w.end.identities.membership_version == 0, "no unsigned list is followed");
    fuzz_must(add(w.history, &out) != ERR_OK || out.size <= HISTORY_MAX, "the size is bounded");
    return 0;
}

void fuzz_seeds(void)
{
    BUF_SCOPED out = { 0 };
    fuzz_must(add(bytes_of(NULL, 0), &out) == ERR_OK, "a seed is written");
    fuzz_seed("one-list", buf_bytes(&out));
}
