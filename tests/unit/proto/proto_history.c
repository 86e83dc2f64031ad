/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which membership histories a client follows. Each letter is a member. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/history.h"

static const uint8_t cluster[ID_SIZE] = { 1 };
static struct buf history;
static struct history_walk walk;

static struct envelope_identities list_of(uint64_t version, const char *members)
{
    struct envelope_identities list = { .membership_version = version };
    for (; *members != '\0'; members++, list.count++) {
        const uint8_t secret[32] = { (uint8_t)*members };
        list.row[list.count].member_id[0] = secret[0];
        cr_assert_eq(ed25519_public(secret, list.row[list.count].id_pub), ERR_OK);
    }
    return list;
}

static void sign(uint64_t version, const char *members, const char *signers)
{
    const struct envelope_identities list = list_of(version, members);
    uint8_t encoded[ENVELOPE_IDENTITIES_MAX], signature[ENVELOPE_IDENTITIES_SIGNATURE];
    const struct bytes i = bytes_of(encoded, envelope_identities_encode(&list, encoded));
    for (; *signers != '\0'; signers++) {
        const uint8_t secret[32] = { (uint8_t)*signers }; /* also serves as the member id */
        struct buf next = { 0 };
        cr_assert_eq(envelope_identities_sign(i, cluster, secret, signature), ERR_OK);
        cr_assert_eq(history_add(buf_bytes(&history), i, secret,
                                 bytes_of(signature, sizeof signature), &next),
                     ERR_OK);
        cr_assert_not(history_lacks(buf_bytes(&next), version, secret));
        buf_drop(&history);
        history = next;
    }
}

static uint64_t follow(const char *pinned, bool new_key)
{
    walk = (struct history_walk){ .cluster_id = cluster,
                                  .history = buf_bytes(&history),
                                  .new_key = new_key,
                                  .anchor.identities = list_of(1, pinned) };
    history_follow(&walk);
    return walk.end.identities.membership_version;
}

static bool signs_alone(char member)
{
    const uint8_t id[ID_SIZE] = { (uint8_t)member };
    struct envelope_pinned pins;
    history_pins_for(&walk, id, &pins);
    return !envelope_needs_two_signers(&pins);
}

Test(proto_history, a_client_follows_a_history_in_which_every_member_is_replaced)
{
    sign(2, "bcd", "bcd");
    sign(3, "cd", "c");
    sign(4, "cde", "ecd");
    sign(5, "def", "de");
    cr_expect_eq(follow("abc", true), 5);
    history.data[history.size - 1] ^= 1;
    cr_expect_eq(follow("abc", true), 4);
    history.size--;
    cr_expect_eq(follow("abc", true), 4);
}

Test(proto_history, one_signer_of_three_pinned_members_cannot_advance_the_history)
{
    const size_t signer = ID_SIZE + ENVELOPE_IDENTITIES_SIGNATURE;
    sign(2, "axy", "xay");
    cr_expect_eq(follow("abc", false), 1);
    memcpy(history.data + history.size - signer, history.data + history.size - 2 * signer, signer);
    cr_expect_eq(follow("abc", false), 1, "not by signing twice either");
}

Test(proto_history, a_short_intermediate_list_lets_no_single_member_sign_a_new_key)
{
    sign(2, "ab", "ab");
    sign(3, "bxy", "bxy");
    cr_expect_eq(follow("abc", true), 2);
    cr_expect_not(signs_alone('b'));
    cr_expect_eq(follow("a", true), 2);
    cr_expect_not(signs_alone('b'));
    cr_expect(signs_alone('a'));
    cr_expect_eq(follow("abc", false), 3);
}

Test(proto_history, a_full_history_drops_its_oldest_membership_lists)
{
    for (uint64_t version = 2; version <= 50; version++) {
        sign(version, "abc", "abca");
    }
    cr_expect_eq(history.size, (size_t)40 * 405);
    cr_expect_eq(follow("abc", true), 50);
}
