/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the clone handshake: known answers, every rule for the joiner and the donor, tampering with
 * each message, call order, and wiping of secrets. */
#include "sks_vectors.h"

#include "sks/clone.h"

struct known {
    json_t *c;
    struct clone_params params;
    struct clone_own own;
    struct membership membership; /* the version that `params` names */
    struct clone_key_set key_set;
    struct smk_set set;
    const uint8_t *donor_id, *joiner_id, *dk, *invite;
    struct clone_randomness donor_randomness, joiner_randomness;
};

static uint8_t m3_made[CLONE_M3];
static struct clone_taken taken;

static struct smk_opener membership_opener(const struct smk_set *s)
{
    struct smk_opener o;
    cr_assert_eq(smk_opener_make(s, SMK_MEMBERSHIP, vector_key("cluster_id"), &o), ERR_OK);
    return o;
}

static struct clone_own own_of(const struct clone_params *p)
{
    struct clone_own own = { .purpose = p->purpose, .request = { .suite = p->suite } };
    memcpy(own.request.cluster_id, p->cluster_id, ID_SIZE);
    memcpy(own.request.invite_id, p->invite_id, ID_SIZE);
    memcpy(own.request.joiner_id, p->joiner_id, ID_SIZE);
    memcpy(own.request.id_pub, p->joiner_id_pub, 32);
    memcpy(own.request.ak_pub, p->joiner_ak_pub, 32);
    memcpy(own.request.spki_hash, p->joiner_spki, 32);
    memcpy(own.domain_id, p->domain_id, ID_SIZE);
    return own;
}

/* Fills in what the donor sends in M3: the keys, the membership list and the cluster record. */
static void fill_key_set(struct known *k)
{
    k->key_set.cuk = vector_key("CUK");
    k->key_set.set = &k->set;
    k->key_set.cluster_record = vector_hex(vector_section("cluster_record"), "record");
    k->key_set.membership = vector_hex(vector_section("roster"), "two_members");
    if (k->params.purpose == CLONE_JOIN) {
        const struct bytes plain = vector_hex(k->c, "M3_plain_without_zero_tail");
        const size_t size = get_u32(plain.data + 176);
        k->key_set.membership = bytes_of(plain.data + 184, size);
        k->key_set.cluster_record = bytes_of(plain.data + 184 + size, get_u32(plain.data + 180));
        cr_assert_eq(184 + size + k->key_set.cluster_record.size, plain.size);
    }
}

static void load(const char *name, struct known *k)
{
    memset(k, 0, sizeof(*k));
    k->c = json_object_get(vector_section("clone"), name);
    json_t *rosters = vector_section("roster");
    cr_assert_eq(smk_set_decode(vector_hex(vector_section("keys"), "smk_set_plain"), &k->set),
                 ERR_OK);
    cr_assert_eq(clone_params_decode(vector_fixed(k->c, "P", CLONE_P), &k->params), ERR_OK);
    k->own = own_of(&k->params);
    const struct smk_opener o = membership_opener(&k->set);
    const char *which = k->params.purpose == CLONE_JOIN ? "one_member" : "two_members";
    cr_assert_eq(
        membership_open(vector_hex(rosters, which), k->params.cluster_id, &o, &k->membership),
        ERR_OK);
    fill_key_set(k);
    k->donor_id = vector_fixed(k->c, "ID_donor_priv", 32);
    k->joiner_id = vector_fixed(k->c, "ID_joiner_priv", 32);
    k->dk = vector_key("DK");
    k->invite = k->params.purpose == CLONE_JOIN ? vector_fixed(k->c, "inv", 32) : NULL;
    memcpy(k->donor_randomness.ephemeral, vector_fixed(k->c, "eD_priv", 32), 32);
    memcpy(k->donor_randomness.nonce, vector_fixed(k->c, "nD", 32), 32);
    memcpy(k->joiner_randomness.ephemeral, vector_fixed(k->c, "eJ_priv", 32), 32);
    memcpy(k->joiner_randomness.nonce, vector_fixed(k->c, "nJ", 32), 32);
}

static struct clone_proof proof_of(const struct known *k)
{
    const struct clone_proof p = { k->joiner_id, k->dk, k->invite };
    return p;
}

static void donor_begin(const struct known *k, struct clone_donor *d, uint8_t m1[CLONE_M1])
{
    cr_assert_eq(clone_donor_begin(d, &k->params, k->donor_id, &k->donor_randomness, m1), ERR_OK);
}

static void joiner_begin(const struct known *k,
                         const uint8_t m1[CLONE_M1],
                         struct clone_joiner *j,
                         uint8_t m2[CLONE_M2])
{
    const struct clone_proof proof = proof_of(k);
    const struct bytes in = bytes_of(m1, CLONE_M1);
    cr_assert_eq(
        clone_joiner_begin(j, in, &k->own, &k->membership, &proof, &k->joiner_randomness, m2),
        ERR_OK);
}

/* Runs the handshake until the donor has written M3 to m3_made. */
static void run_to_m3(const struct known *k, struct clone_donor *d, struct clone_joiner *j)
{
    uint8_t m1[CLONE_M1], m2[CLONE_M2];
    donor_begin(k, d, m1);
    joiner_begin(k, m1, j, m2);
    cr_assert_eq(clone_donor_check_m2(d, bytes_of(m2, sizeof(m2)), k->dk, k->invite), ERR_OK);
    cr_assert_eq(clone_donor_check_rules(d, &k->membership, 1750000000, 1750000000), ERR_OK);
    cr_assert_eq(clone_donor_make_m3(d, k->donor_id, &k->key_set, m3_made), ERR_OK);
}

static bool wiped(const struct clone_run *r)
{
    return bytes_all_zero(bytes_of(r, sizeof(*r)));
}

TestSuite(sks_clone, .timeout = 60);

static void expect_transcript(const struct known *k, const struct clone_run *r)
{
    cr_expect(vector_same(vector_hex(k->c, "th2"), r->th2, 32));
    cr_expect(vector_same(vector_hex(k->c, "th3"), r->th3, 32));
    cr_expect(vector_same(vector_hex(k->c, "kJ"), r->kj, 32));
    cr_expect(vector_same(vector_hex(k->c, "kD"), r->kd, 32));
    cr_expect(vector_same(vector_hex(k->c, "kS"), r->ks, 32));
}

static void expect_taken(const struct known *k)
{
    cr_expect(vector_same(vector_hex(vector_section("keys"), "CUK"), taken.cuk, 32));
    cr_expect(vector_same(k->key_set.membership, taken.membership, taken.membership_size));
    cr_expect(
        vector_same(k->key_set.cluster_record, taken.cluster_record, taken.cluster_record_size));
    cr_expect(bytes_equal(bytes_of(taken.set.tk, 32), bytes_of(k->set.tk, 32)));
    cr_expect_eq(taken.set.lk_version, k->set.lk_version);
}

static void expect_known_run(const char *name)
{
    struct known k;
    struct clone_donor d = { 0 };
    struct clone_joiner j = { 0 };
    uint8_t m1[CLONE_M1], m2[CLONE_M2], m4[CLONE_M4], hash[32];
    char words[CLONE_FINGERPRINT], other[CLONE_FINGERPRINT];
    load(name, &k);
    donor_begin(&k, &d, m1);
    cr_expect(vector_same(vector_hex(k.c, "M1"), m1, sizeof(m1)), "%s", name);
    cr_expect(vector_same(vector_hex(k.c, "sigM1"), m1 + 314, 64));
    joiner_begin(&k, m1, &j, m2);
    cr_expect(vector_same(vector_hex(k.c, "M2"), m2, sizeof(m2)), "%s", name);
    cr_assert_eq(clone_donor_check_m2(&d, bytes_of(m2, sizeof(m2)), k.dk, k.invite), ERR_OK);
    expect_transcript(&k, &d.run);
    expect_transcript(&k, &j.run);
    cr_assert_eq(clone_donor_fingerprint(&d, words), ERR_OK);
    cr_assert_eq(clone_joiner_fingerprint(&j, other), ERR_OK);
    cr_expect_str_eq(words, other);
    cr_expect(bytes_equal(vector_text(k.c, "words_text"), bytes_of_text(words)));
    cr_assert_eq(clone_donor_check_rules(&d, &k.membership, 1750000000, 1750000000), ERR_OK);
    cr_assert_eq(clone_donor_make_m3(&d, k.donor_id, &k.key_set, m3_made), ERR_OK);
    const struct bytes m3 = bytes_of(m3_made, sizeof(m3_made));
    digest_sha256(&m3, 1, hash);
    cr_expect(vector_same(vector_hex(k.c, "M3_sha256"), hash, 32), "%s", name);
    cr_assert_eq(clone_joiner_take_m3(&j, m3, k.invite == NULL ? &k.set : NULL, &taken), ERR_OK);
    expect_taken(&k);
    cr_expect(vector_same(vector_hex(k.c, "th4"), j.run.th4, 32));
    cr_assert_eq(clone_joiner_make_m4(&j, m4), ERR_OK);
    cr_expect(vector_same(vector_hex(k.c, "M4"), m4, sizeof(m4)), "%s", name);
    cr_expect_eq(clone_donor_check_m4(&d, bytes_of(m4, sizeof(m4))), ERR_OK);
    cr_expect(wiped(&d.run) && wiped(&j.run));
    clone_taken_wipe(&taken);
    cr_expect(bytes_all_zero(bytes_of(&taken, sizeof(taken))));
}

Test(sks_clone, a_join_gives_the_known_messages)
{
    struct known k;
    expect_known_run("join");
    load("join", &k);
    cr_expect(vector_same(vector_hex(k.c, "M3"), m3_made, sizeof(m3_made)));
}

Test(sks_clone, a_peer_unseal_gives_the_known_messages)
{
    expect_known_run("inherit");
}

Test(sks_clone, an_smk_push_gives_the_known_messages)
{
    expect_known_run("push");
}

/* Reads the joiner's own fields from a test case of "M1_cases". */
static struct clone_own own_of_case(json_t *o)
{
    struct clone_own own = { .purpose = (uint8_t)vector_number(o, "purpose") };
    own.request.suite = (uint8_t)vector_number(o, "suite");
    memcpy(own.request.cluster_id, vector_fixed(o, "cluster_id", ID_SIZE), ID_SIZE);
    memcpy(own.request.invite_id, vector_fixed(o, "invite_id", ID_SIZE), ID_SIZE);
    memcpy(own.request.joiner_id, vector_fixed(o, "member_id", ID_SIZE), ID_SIZE);
    memcpy(own.request.id_pub, vector_fixed(o, "IDpub", 32), 32);
    memcpy(own.request.ak_pub, vector_fixed(o, "AKpub", 32), 32);
    memcpy(own.request.spki_hash, vector_fixed(o, "spki", 32), 32);
    memcpy(own.domain_id, vector_fixed(o, "domain_id", ID_SIZE), ID_SIZE);
    return own;
}

static struct membership membership_of_case(json_t *active)
{
    struct membership r = { .version = 1 };
    const char *member = NULL;
    json_t *id = NULL;
    json_object_foreach(active, member, id)
    {
        struct blob_membership_row row = { .state = BLOB_MEMBERSHIP_ACTIVE };
        memcpy(row.member_id, vector_unhex(member).data, ID_SIZE);
        memcpy(row.id_pub, vector_unhex(json_string_value(id)).data, 32);
        cr_assert_eq(membership_put(&r, &row), ERR_OK);
    }
    return r;
}

Test(sks_clone, a_joiner_accepts_only_a_valid_first_message)
{
    json_t *c = NULL;
    size_t i = 0;
    json_array_foreach(json_object_get(vector_section("clone"), "M1_cases"), i, c)
    {
        const struct clone_own own = own_of_case(json_object_get(c, "own"));
        const struct membership r = membership_of_case(json_object_get(c, "active"));
        struct clone_params p = { 0 };
        const enum err e =
            clone_joiner_check_m1(vector_hex(c, "M1"), &own, r.count == 0 ? NULL : &r, &p);
        EXPECT_VERDICT(c, e);
        cr_expect_eq(p.purpose == 0, e != ERR_OK, "%s: nothing on failure", vector_name(c));
    }
}

/* Runs the known join with the one modification that case `c` describes, and returns the error. */
static enum err evaluate_negative(const struct known *k, json_t *c)
{
    struct clone_donor d = { 0 };
    struct clone_joiner j = { 0 };
    uint8_t m1[CLONE_M1], m2[CLONE_M2];
    enum err e = ERR_OK;
    if (json_object_get(c, "P") != NULL) {
        struct clone_params p;
        TRY(clone_params_decode(vector_fixed(c, "P", CLONE_P), &p));
        e = clone_donor_begin(&d, &p, k->donor_id, &k->donor_randomness, m1);
    } else if (json_object_get(c, "M2") != NULL) {
        const bool other_dk = json_object_get(c, "DK") != NULL;
        donor_begin(k, &d, m1);
        const uint8_t *dk = other_dk ? vector_fixed(c, "DK", 32) : k->dk;
        e = clone_donor_check_m2(&d, vector_hex(c, "M2"), dk, k->invite);
    } else {
        const size_t cut = vector_number_or(c, "M3_cut", 0);
        donor_begin(k, &d, m1);
        joiner_begin(k, m1, &j, m2);
        const struct bytes known = vector_hex(k->c, "M3");
        memcpy(m3_made, known.data, known.size);
        if (cut == 0) {
            const size_t at = vector_number(c, "M3_flip_at");
            /* Ciphertext offsets start after the donor's signature and MAC, which take 96 bytes. */
            m3_made[strstr(vector_name(c), "ciphertext") != NULL ? 96 + at : at] ^= 1;
        }
        e = clone_joiner_take_m3(&j, bytes_of(m3_made, sizeof(m3_made) - cut), NULL, &taken);
    }
    cr_expect(wiped(&d.run) || d.run.step == CLONE_BEGUN);
    cr_expect(wiped(&j.run));
    return e;
}

Test(sks_clone, every_negative_handshake_vector_gives_its_expected_result)
{
    struct known k;
    json_t *c = NULL;
    size_t i = 0;
    load("join", &k);
    json_array_foreach(json_object_get(vector_section("clone"), "negative"), i, c)
    {
        EXPECT_VERDICT(c, evaluate_negative(&k, c));
    }
}

Test(sks_clone, a_modified_byte_in_any_message_aborts_and_wipes_the_handshake)
{
    struct known k;
    uint8_t m1[CLONE_M1], m2[CLONE_M2], m4[CLONE_M4] = { 0 };
    load("join", &k);
    const struct clone_proof proof = proof_of(&k);
    for (size_t at = 0; at < CLONE_M1; at++) {
        struct clone_joiner j = { 0 };
        memcpy(m1, vector_fixed(k.c, "M1", CLONE_M1), CLONE_M1);
        m1[at] ^= 0x40;
        cr_expect_neq(clone_joiner_begin(&j, bytes_of(m1, CLONE_M1), &k.own, &k.membership, &proof,
                                         &k.joiner_randomness, m2),
                      ERR_OK);
        cr_expect(wiped(&j.run), "%zu", at);
    }
    for (size_t at = 0; at < CLONE_M2; at++) {
        struct clone_donor d = { 0 };
        donor_begin(&k, &d, m1);
        memcpy(m2, vector_fixed(k.c, "M2", CLONE_M2), CLONE_M2);
        m2[at] ^= 0x40;
        cr_expect_neq(clone_donor_check_m2(&d, bytes_of(m2, CLONE_M2), k.dk, k.invite), ERR_OK);
        cr_expect(wiped(&d.run), "%zu", at);
    }
    for (size_t at = 0; at < CLONE_M3; at += 61) {
        struct clone_donor d = { 0 };
        struct clone_joiner j = { 0 };
        run_to_m3(&k, &d, &j);
        m3_made[at] ^= 0x40;
        cr_expect_eq(clone_joiner_take_m3(&j, bytes_of(m3_made, CLONE_M3), NULL, &taken),
                     ERR_BAD_TAG);
        cr_expect(wiped(&j.run) && bytes_all_zero(bytes_of(&taken, sizeof(taken))), "%zu", at);
        cr_expect_eq(clone_donor_check_m4(&d, bytes_of(m4, sizeof(m4))), ERR_BAD_TAG);
        cr_expect(wiped(&d.run));
    }
}

/* Runs a handshake through a valid M2, and returns the result of the donor's admission check. */
static enum err rules_with(const struct known *k,
                           const struct membership *r,
                           uint64_t signed_heartbeat,
                           uint64_t now)
{
    struct clone_donor d = { 0 };
    struct clone_joiner j = { 0 };
    uint8_t m1[CLONE_M1], m2[CLONE_M2];
    donor_begin(k, &d, m1);
    joiner_begin(k, m1, &j, m2);
    cr_assert_eq(clone_donor_check_m2(&d, bytes_of(m2, sizeof(m2)), k->dk, k->invite), ERR_OK);
    const enum err e = clone_donor_check_rules(&d, r, signed_heartbeat, now);
    cr_expect_eq(wiped(&d.run), e != ERR_OK);
    clone_donor_drop(&d);
    clone_joiner_drop(&j);
    return e;
}

Test(sks_clone, a_donor_serves_only_peers_that_the_membership_list_allows)
{
    struct known k;
    load("inherit", &k);
    const uint64_t now = 1750000000;
    struct membership r = k.membership;
    cr_expect_eq(rules_with(&k, &r, now - 7200, now), ERR_OK);
    cr_expect_eq(rules_with(&k, &r, now - 7201, now), ERR_REFUSED);
    cr_expect_eq(rules_with(&k, &r, 0, now), ERR_REFUSED);
    r.version++;
    cr_expect_eq(rules_with(&k, &r, now, now), ERR_REFUSED);
    r = k.membership;
    membership_find(&r, k.params.joiner_id)->state = BLOB_MEMBERSHIP_REMOVED;
    cr_expect_eq(rules_with(&k, &r, now, now), ERR_REFUSED);
    r = k.membership;
    membership_find(&r, k.params.joiner_id)->id_pub[0] ^= 1;
    cr_expect_eq(rules_with(&k, &r, now, now), ERR_REFUSED);
    load("join", &k);
    r = k.membership;
    cr_expect_eq(rules_with(&k, &r, 0, now), ERR_OK);
    struct blob_membership_row row = { .state = BLOB_MEMBERSHIP_REMOVED, .suite = 1 };
    memcpy(row.member_id, k.params.joiner_id, ID_SIZE);
    cr_assert_eq(membership_put(&r, &row), ERR_OK);
    cr_expect_eq(rules_with(&k, &r, 0, now), ERR_REFUSED);
}

Test(sks_clone, a_push_with_an_older_or_conflicting_login_key_is_refused)
{
    struct known k;
    struct clone_donor d = { 0 };
    struct clone_joiner j = { 0 };
    load("push", &k);
    struct smk_set own = k.set;
    own.lk_version++;
    run_to_m3(&k, &d, &j);
    cr_expect_eq(clone_joiner_take_m3(&j, bytes_of(m3_made, CLONE_M3), &own, &taken), ERR_REFUSED);
    cr_expect(wiped(&j.run));
    own = k.set;
    own.lk_private[0] ^= 8;
    run_to_m3(&k, &d, &j);
    cr_expect_eq(clone_joiner_take_m3(&j, bytes_of(m3_made, CLONE_M3), &own, &taken), ERR_REFUSED);
}

Test(sks_clone, handshake_steps_out_of_order_fail_with_wrong_state)
{
    struct known k;
    struct clone_donor d = { 0 };
    struct clone_joiner j = { 0 };
    uint8_t m1[CLONE_M1], m2[CLONE_M2], m4[CLONE_M4];
    char words[CLONE_FINGERPRINT];
    load("join", &k);
    cr_expect_eq(clone_donor_check_m2(&d, bytes_of(m2, sizeof(m2)), k.dk, k.invite),
                 ERR_WRONG_STATE);
    cr_expect_eq(clone_joiner_make_m4(&j, m4), ERR_WRONG_STATE);
    cr_expect_eq(clone_donor_fingerprint(&d, words), ERR_WRONG_STATE);
    donor_begin(&k, &d, m1);
    cr_expect_eq(clone_donor_make_m3(&d, k.donor_id, &k.key_set, m3_made), ERR_WRONG_STATE);
    donor_begin(&k, &d, m1);
    joiner_begin(&k, m1, &j, m2);
    cr_assert_eq(clone_donor_check_m2(&d, bytes_of(m2, sizeof(m2)), k.dk, k.invite), ERR_OK);
    cr_expect_eq(clone_donor_make_m3(&d, k.donor_id, &k.key_set, m3_made),
                 ERR_WRONG_STATE); /* the rules were not checked */
    cr_expect(wiped(&d.run));
    run_to_m3(&k, &d, &j);
    cr_assert_eq(clone_joiner_take_m3(&j, bytes_of(m3_made, CLONE_M3), NULL, &taken), ERR_OK);
    cr_expect_eq(clone_joiner_take_m3(&j, bytes_of(m3_made, CLONE_M3), NULL, &taken),
                 ERR_WRONG_STATE);
    donor_begin(&k, &d, m1);
    cr_expect_eq(clone_donor_check_m2(&d, bytes_of(m2, sizeof(m2)), k.dk, NULL), ERR_WRONG_STATE);
}

Test(sks_clone, an_oversized_key_set_is_not_sent)
{
    struct known k;
    struct clone_donor d = { 0 };
    struct clone_joiner j = { 0 };
    uint8_t m1[CLONE_M1], m2[CLONE_M2];
    static uint8_t big[CLONE_M3_PLAIN];
    load("join", &k);
    donor_begin(&k, &d, m1);
    joiner_begin(&k, m1, &j, m2);
    cr_assert_eq(clone_donor_check_m2(&d, bytes_of(m2, sizeof(m2)), k.dk, k.invite), ERR_OK);
    cr_assert_eq(clone_donor_check_rules(&d, &k.membership, 0, 1750000000), ERR_OK);
    k.key_set.membership = bytes_of(big, sizeof(big));
    cr_expect_eq(clone_donor_make_m3(&d, k.donor_id, &k.key_set, m3_made), ERR_TOO_LARGE);
    cr_expect(wiped(&d.run));
}

Test(sks_clone, a_clone_request_round_trips_and_malformed_ones_are_refused)
{
    struct known k;
    struct clone_request back;
    struct clone_randomness a, b;
    uint8_t out[CLONE_REQUEST];
    load("join", &k);
    clone_request_encode(&k.own.request, out);
    cr_assert_eq(clone_request_decode(bytes_of(out, sizeof(out)), &back), ERR_OK);
    cr_expect(bytes_equal(bytes_of(&back, sizeof(back)), bytes_of(&k.own.request, sizeof(back))));
    cr_expect_eq(clone_request_decode(bytes_of(out, sizeof(out) - 1), &back), ERR_MALFORMED);
    memset(out + 32, 0, ID_SIZE);
    cr_expect_eq(clone_request_decode(bytes_of(out, sizeof(out)), &back), ERR_MALFORMED);
    cr_assert_eq(clone_randomness_generate(&a), ERR_OK);
    cr_assert_eq(clone_randomness_generate(&b), ERR_OK);
    cr_expect_not(bytes_equal(bytes_of(&a, sizeof(a)), bytes_of(&b, sizeof(b))));
    clone_randomness_wipe(&a);
    cr_expect(bytes_all_zero(bytes_of(&a, sizeof(a))));
}
