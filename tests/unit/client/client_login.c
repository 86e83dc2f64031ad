/* SPDX-License-Identifier: Apache-2.0 */
/* Tests logins against fake cores that really decrypt the envelopes: pinning, new login keys,
 * password changes with lost replies, and imports. Also tests the object cache. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/random.h"
#include "client/link/pins.h"
#include "client/link/state.h"
#include "client/link/internal.h"
#include "proto/epoch.h"
#include "proto/frame.h"
#include "proto/version.h"
#include "tests/lib/fake/fake_cluster.h"

static struct fake_cluster f;
static struct ringkeep_client *c;

static void open_client(void)
{
    const char *text = "";
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK, "%s",
                 text);
}

static void open_all(unsigned members)
{
    fake_cluster_open(&f, members, members);
    open_client();
}

static void close_all(void)
{
    ringkeep_close(c);
    fake_cluster_close(&f);
}

static int login_with(const char *password)
{
    return ringkeep_login(c, f.keyring_id, RINGKEEP_ROLE_KRCO, password, strlen(password));
}

static int change(const char *from, const char *to)
{
    return ringkeep_change_password(c, f.keyring_id, RINGKEEP_ROLE_KRCO, from, strlen(from), to,
                                    strlen(to), 0);
}

/* -- passwords ----------------------------------------------------------------------- */

Test(client_login, a_wrong_password_is_tried_once, .timeout = 60)
{
    open_all(3);
    cr_expect_eq(login_with("wrong horse"), ERR_PIN_INCORRECT);
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_LOGIN), 1);
    cr_expect_not(ringkeep_logged_in(c, f.keyring_id));
    cr_expect_eq(login_with(""), ERR_PIN_LENGTH);
    close_all();
}

/* A daemon that withholds the signature must not get a password that serves any purpose. */
Test(client_login, a_challenge_without_a_signature_still_yields_a_named_purpose, .timeout = 60)
{
    static const uint8_t key[ID_SIZE] = { 1 };
    uint8_t authorization[ID_SIZE];
    open_all(1);
    f.signs_nothing = true;
    cr_assert_eq(login_with(f.password), ERR_OK, "%s", ringkeep_last_text());
    cr_expect_eq(f.purpose, ENVELOPE_ENTER);
    cr_expect_eq(
        ringkeep_context_login(c, f.keyring_id, key, f.password, strlen(f.password), authorization),
        ERR_REFUSED, "the fake core only logs in");
    cr_expect_eq(f.purpose, ENVELOPE_USE);
    cr_expect_eq(ringkeep_init_token(c, f.keyring_id, f.password, strlen(f.password), "label"),
                 ERR_REFUSED);
    cr_expect_eq(f.purpose, ENVELOPE_INIT_TOKEN);
    close_all();
}

/* -- members of earlier releases -- */

Test(client_login, a_member_before_1_0_0_is_refused_and_named, .timeout = 60)
{
    static const unsigned minors[] = { 0, PROTOCOL_MINOR_FLOOR - 1 };
    for (size_t i = 0; i < sizeof minors / sizeof minors[0]; i++) {
        open_all(1);
        f.member[0].minor = minors[i];
        cr_expect_eq(login_with(f.password), ERR_PROTOCOL);
        const char *text = ringkeep_last_text();
        cr_expect(strstr(text, f.member[0].address) != NULL &&
                      strstr(text, "runs a release before 1.0.0") != NULL,
                  "%s", text);
        cr_expect_eq(fake_cluster_seen_all(&f, FRAME_CHALLENGE), 0);
        cr_expect_not(c->have_recovery_epoch || c->have_map, "its reply was believed");
        close_all();
    }
}

Test(client_login, a_member_of_1_0_0_serves_in_place_of_earlier_ones, .timeout = 60)
{
    for (unsigned serving = 0; serving < 3; serving++) {
        open_all(3);
        for (unsigned i = 0; i < 3; i++) {
            f.member[i].minor = PROTOCOL_MINOR_FLOOR - (i != serving);
        }
        cr_expect_eq(login_with(f.password), ERR_OK, "%s", ringkeep_last_text());
        cr_expect_eq(fake_cluster_seen(&f, serving, FRAME_CHALLENGE),
                     fake_cluster_seen_all(&f, FRAME_CHALLENGE));
        close_all();
    }
}

/* -- repeated logins -- */

static void log_in_repeatedly(void)
{
    const unsigned before = fake_cluster_seen_all(&f, FRAME_CHALLENGE);
    unsigned logins = 0;
    while (fake_cluster_seen_all(&f, FRAME_CHALLENGE) == before + logins) {
        cr_assert_lt(logins++, 20, "no challenge was requested in advance");
        cr_assert_eq(login_with(f.password), ERR_OK);
    }
}

Test(client_login, a_wrong_password_with_a_spare_challenge_is_tried_once, .timeout = 60)
{
    open_all(1);
    log_in_repeatedly();
    const unsigned before = fake_cluster_seen_all(&f, FRAME_LOGIN);
    cr_expect_eq(login_with("wrong horse"), ERR_PIN_INCORRECT);
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_LOGIN), before + 1);
    close_all();
}

Test(client_login, a_spare_challenge_for_an_old_login_key_is_replaced, .timeout = 60)
{
    open_all(1);
    log_in_repeatedly();
    fake_cluster_rotate(&f);
    cr_expect_eq(login_with(f.password), ERR_OK, "%s", ringkeep_last_text());
    close_all();
}

Test(client_login, a_login_is_retried_while_members_lack_quorum, .timeout = 60)
{
    open_all(2);
    fake_cluster_script(&f, 0, FRAME_LOGIN, FAKE_ERROR, ERR_NO_QUORUM, 2);
    fake_cluster_script(&f, 1, FRAME_LOGIN, FAKE_ERROR, ERR_NO_QUORUM, 2);
    cr_expect_eq(login_with(f.password), ERR_OK);
    close_all();
}

Test(client_login, a_password_can_be_changed, .timeout = 60)
{
    open_all(2);
    cr_expect_eq(change("wrong horse", "battery staple"), ERR_PIN_INCORRECT);
    cr_expect_eq(change("correct horse", "short"), ERR_PIN_LENGTH);
    cr_expect_eq(change("correct horse", "battery staple"), ERR_OK);
    cr_expect_not(ringkeep_logged_in(c, f.keyring_id));
    cr_expect_eq(login_with("battery staple"), ERR_OK);
    close_all();
}

/* Changing the password of an empty keyring replaces its key, which invalidates the ticket. The
 * client must log in again by itself, so that C_SetPIN does not end the login. */
Test(client_login, changing_a_password_keeps_the_caller_logged_in, .timeout = 60)
{
    open_all(1);
    f.key_again = true;
    cr_expect_eq(change("correct horse", "battery staple"), ERR_OK);
    cr_expect_not(ringkeep_logged_in(c, f.keyring_id), "nobody was");
    cr_assert_eq(login_with("battery staple"), ERR_OK);
    cr_expect_eq(change("battery staple", "correct horse"), ERR_OK);
    cr_expect(f.ticket_good, "another login came by itself");
    cr_expect(ringkeep_logged_in(c, f.keyring_id));
    cr_expect_eq(ringkeep_change_password(c, f.keyring_id, RINGKEEP_ROLE_KRCO, "correct horse", 13,
                                          "battery staple", 14, RINGKEEP_END_SESSIONS),
                 ERR_OK);
    cr_expect_not(f.ticket_good, "not where it was asked to end");
    close_all();
}

Test(client_login, a_password_change_succeeds_although_its_reply_is_lost, .timeout = 60)
{
    open_all(2);
    fake_cluster_script(&f, 0, FRAME_PASSWORD, FAKE_DO_CLOSE, ERR_OK, 1);
    fake_cluster_script(&f, 1, FRAME_PASSWORD, FAKE_DO_CLOSE, ERR_OK, 1);
    cr_expect_eq(change("correct horse", "battery staple"), ERR_OK);
    cr_expect_str_eq(f.password, "battery staple");
    close_all();
}

Test(client_login, an_expired_ped_activation_sends_the_login_to_another_member, .timeout = 60)
{
    open_all(2);
    for (unsigned i = 0; i < 2; i++) {
        fake_cluster_script(&f, i, FRAME_LOGIN, FAKE_ERROR, ERR_PED_INACTIVE, 0);
        fake_cluster_script(&f, 1 - i, FRAME_LOGIN, FAKE_NONE, ERR_OK, 0);
        cr_expect_eq(login_with(f.password), ERR_OK);
    }
    fake_cluster_stop(&f, 0);
    cr_expect_eq(login_with(f.password), ERR_PED_INACTIVE);
    close_all();
}

Test(client_login, a_refused_hello_reveals_a_new_recovery_epoch, .timeout = 60)
{
    open_all(1);
    cr_assert_eq(login_with(f.password), ERR_OK);
    fake_cluster_stop(&f, 0);
    f.recovery_epoch[0] ^= 1;
    f.index = 5;
    fake_cluster_script(&f, 0, FRAME_HELLO, FAKE_ERROR, ERR_LAGGING, 0);
    fake_cluster_start(&f, 0);
    ringkeep_set_call_ms(c, 1000);
    cr_expect_eq(login_with(f.password), ERR_LAGGING);
    cr_expect_eq(c->index, 5);
    close_all();
}

static void restart_in_epoch(const uint8_t epoch[ID_SIZE])
{
    fake_cluster_stop(&f, 0);
    memcpy(f.recovery_epoch, epoch, ID_SIZE);
    fake_cluster_start(&f, 0);
}

Test(client_login, a_client_never_returns_to_an_abandoned_epoch, .timeout = 60)
{
    uint8_t first[ID_SIZE], second[ID_SIZE], third[ID_SIZE], restored[ID_SIZE];
    open_all(1);
    memcpy(first, f.recovery_epoch, ID_SIZE);
    epoch_next(first, 2000, random_system(), second);
    epoch_next(second, 1000, random_system(), third); /* although the clock is behind */
    epoch_next(first, 3000, random_system(), restored);
    cr_assert_eq(login_with(f.password), ERR_OK);
    restart_in_epoch(third);
    cr_assert_eq(login_with(f.password), ERR_OK);
    for (unsigned i = 0; i < 4; i++) {
        restart_in_epoch(i % 2 == 0 ? first : second);
        if (i >= 2) {
            ringkeep_close(c);
            open_client();
        }
        ringkeep_set_call_ms(c, 1000);
        cr_expect_eq(login_with(f.password), ERR_IDENTITY, "case %u", i);
    }
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_LOGIN), 2);
    restart_in_epoch(restored);
    ringkeep_set_call_ms(c, LIMIT_CALL_MS);
    cr_expect_eq(login_with(f.password), ERR_OK, "a later restore of an older backup is followed");
    close_all();
}

Test(client_login, a_reply_from_an_abandoned_epoch_is_no_result, .timeout = 60)
{
    open_all(1);
    cr_assert_eq(login_with(f.password), ERR_OK);
    client_lock(c); /* as if another connection had just shown the recovery */
    epoch_next(f.recovery_epoch, 1000, random_system(), c->recovered);
    c->have_recovered = true;
    client_unlock(c);
    cr_expect_eq(login_with(f.password), ERR_IDENTITY);
    close_all();
}

Test(client_login, a_member_of_another_epoch_is_refused_while_the_cluster_serves, .timeout = 60)
{
    open_all(2);
    fake_cluster_stop(&f, 1);
    cr_assert_eq(login_with(f.password), ERR_OK);
    f.recovery_epoch[0] ^= 1; /* only member 1 is asked from here on */
    fake_cluster_start(&f, 1);
    struct client_sleeper sleeper = { .event = -1 };
    struct client_conn *conn = NULL;
    client_lock(c);
    client_mux_retire(c, 1);
    cr_assert_eq(client_mux_take(c, 1, false, &conn), ERR_OK);
    while (!conn->ready && !conn->broken) {
        client_mux_wait(c, &sleeper, c->now_ms + 10);
    }
    cr_expect_eq(conn->error, ERR_LAGGING);
    cr_expect_neq(c->recovery_epoch[0], f.recovery_epoch[0]);
    client_mux_release(c, conn);
    client_unlock(c);
    close_all();
}

/* -- login keys ------------------------------------------------------------------------- */

Test(client_login, a_new_login_key_needs_two_signers, .timeout = 60)
{
    open_all(3);
    fake_cluster_rotate(&f);
    cr_assert_eq(login_with(f.password), ERR_OK, "%s", ringkeep_last_text());
    cr_expect_geq(fake_cluster_seen_all(&f, FRAME_CHALLENGE), 2);
    struct envelope_pinned pins;
    cr_assert_eq(client_pins_load(fake_cluster_path(&f, "login.state"), &pins), ERR_OK);
    cr_expect_eq(pins.lk_version, f.lk_version);
    cr_expect_arr_eq(pins.lk_pub, f.lk_pub, 32);
    close_all();
}

Test(client_login, one_signer_alone_cannot_bring_a_new_login_key, .timeout = 60)
{
    open_all(3);
    fake_cluster_rotate(&f);
    fake_cluster_stop(&f, 1);
    fake_cluster_stop(&f, 2);
    ringkeep_set_call_ms(c, 1000);
    cr_expect_eq(login_with(f.password), ERR_IDENTITY);
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_LOGIN), 0,
                 "no password leaves for a key that is not trusted");
    close_all();
}

static uint64_t pinned_membership(void)
{
    struct envelope_pinned pins;
    cr_assert_eq(client_pins_load(fake_cluster_path(&f, "login.state"), &pins), ERR_OK);
    return pins.identities.membership_version;
}

/* A removed member still holds the pinned login key, so that key cannot vouch for a member list. */
Test(client_login, a_list_of_members_that_nobody_signed_changes_no_pins, .timeout = 60)
{
    open_all(3);
    const uint64_t before = f.membership_version;
    f.signs_nothing = true;
    f.membership_version = before + 1000;
    cr_assert_eq(login_with(f.password), ERR_OK, "%s", ringkeep_last_text());
    cr_expect_eq(pinned_membership(), before);
    f.signs_nothing = false;
    f.membership_version = before + 1;
    cr_assert_eq(login_with(f.password), ERR_OK, "nobody was locked out: %s", ringkeep_last_text());
    cr_expect_eq(pinned_membership(), before + 1, "two known members signed this one");
    close_all();
}

Test(client_login, one_signer_of_three_cannot_change_the_pinned_member_list, .timeout = 60)
{
    open_all(3);
    const uint64_t before = f.membership_version++;
    for (unsigned i = 1; i < 3; i++) {
        random_fill(random_system(), f.member[i].id_private, 32); /* not the pinned identity keys */
    }
    cr_assert_eq(login_with(f.password), ERR_OK, "%s", ringkeep_last_text());
    cr_expect_eq(pinned_membership(), before);
    close_all();
}

Test(client_login, no_password_is_sent_to_a_login_key_from_an_unknown_signer, .timeout = 60)
{
    open_all(1);
    fake_cluster_rotate(&f);
    random_fill(random_system(), f.member[0].id_private, 32); /* signs with an unpinned identity */
    cr_expect_eq(login_with(f.password), ERR_IDENTITY);
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_LOGIN), 0);
    close_all();
}

Test(client_login, login_fails_if_the_pin_file_is_missing_or_world_writable, .timeout = 60)
{
    open_all(1);
    (void)unlink(fake_cluster_path(&f, "login.state"));
    cr_expect_eq(login_with(f.password), ERR_CONFIG);
    cr_expect_not_null(strstr(ringkeep_last_text(), "register"));
    fake_cluster_pin(&f, 1);
    (void)chmod(fake_cluster_path(&f, "login.state"), 0666);
    cr_expect_eq(login_with(f.password), ERR_CONFIG);
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_LOGIN), 0);
    close_all();
}

Test(client_login, a_login_reply_that_the_core_did_not_authenticate_is_rejected, .timeout = 60)
{
    open_all(1);
    fake_cluster_script(&f, 0, FRAME_LOGIN, FAKE_BARE, ERR_OK, 0);
    cr_expect_eq(login_with(f.password), ERR_PROTOCOL);
    fake_cluster_script(&f, 0, FRAME_LOGIN, FAKE_TAMPER, ERR_OK, 0);
    cr_expect_eq(login_with(f.password), ERR_IDENTITY);
    cr_expect_not(ringkeep_logged_in(c, f.keyring_id));
    close_all();
}

/* Verification also fails harmlessly when a member joins between the challenge and the reply. */
Test(client_login, a_login_is_retried_after_a_reply_fails_verification, .timeout = 60)
{
    open_all(1);
    fake_cluster_script(&f, 0, FRAME_LOGIN, FAKE_TAMPER, ERR_OK, 1);
    cr_expect_eq(login_with(f.password), ERR_OK, "%s", ringkeep_last_text());
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_LOGIN), 2);
    close_all();
}

/* -- import -------------------------------------------------------------------------------- */

static int import(const char *material)
{
    static const uint8_t list[] = { 0, 0, 0, 0, 8, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0 };
    return ringkeep_import(c, f.keyring_id, list, sizeof(list), material, strlen(material), true,
                           NULL, NULL);
}

Test(client_login, imported_keys_reach_the_core_sealed_and_once, .timeout = 60)
{
    open_all(2);
    cr_assert_eq(login_with(f.password), ERR_OK);
    fake_cluster_script(&f, 0, FRAME_IMPORT, FAKE_DO_CLOSE, ERR_OK, 1);
    fake_cluster_script(&f, 1, FRAME_IMPORT, FAKE_DO_CLOSE, ERR_OK, 1);
    cr_expect_eq(import("key material"), ERR_OK, "%s", ringkeep_last_text());
    cr_expect_eq(f.write_count, 1);
    cr_expect_geq(f.request_count, 2);
    cr_expect_arr_eq(f.request_id[0], f.request_id[1], 16);
    cr_expect_eq(import("other"), ERR_DATA_INVALID);
    fake_cluster_rotate(&f);
    cr_expect_eq(import("key material"), ERR_LOGIN_REQUIRED, "only the pinned key");
    cr_expect_eq(login_with(f.password), ERR_OK);
    cr_expect_eq(import("key material"), ERR_OK);
    close_all();
}

static bool on_made(void *arg, const struct ringkeep_object *o)
{
    struct buf *kept = arg;
    cr_assert_eq(buf_append(kept, bytes_of(o->blob, o->blob_size), 1000), ERR_OK);
    return true;
}

Test(client_login, a_session_object_is_returned_as_a_blob_without_a_replicated_write, .timeout = 60)
{
    static const uint8_t list[] = { 0, 0, 0, 0, 8, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0 };
    BUF_SCOPED blob = { 0 };
    open_all(1);
    cr_assert_eq(login_with(f.password), ERR_OK);
    cr_expect_eq(
        ringkeep_generate(c, f.keyring_id, 1, list, sizeof(list), NULL, 0, false, on_made, &blob),
        ERR_OK);
    cr_expect_eq(blob.size, 12);
    cr_expect_eq(f.write_count, 0);
    close_all();
}

/* -- find ------------------------------------------------------------------------------------ */

static void add_objects(unsigned count, bool is_private)
{
    (void)pthread_mutex_lock(&f.mutex);
    for (unsigned i = 0; i < count; i++) {
        struct fake_object *o = &f.object[f.object_count];
        random_fill(random_system(), o->object_id, 16);
        o->handle = 10 + f.object_count;
        o->is_private = is_private;
        f.object_count++;
    }
    f.changed_index = ++f.index;
    (void)pthread_mutex_unlock(&f.mutex);
}

static bool on_object(void *arg, const struct ringkeep_object *o)
{
    unsigned *count = arg;
    cr_expect_eq(o->attributes_size, 16);
    cr_expect_gt(o->handle, 0);
    (*count)++;
    return true;
}

static unsigned find(void)
{
    unsigned count = 0;
    cr_expect_eq(ringkeep_find(c, f.keyring_id, on_object, &count), ERR_OK);
    return count;
}

Test(client_find, the_object_list_is_cached_until_the_keyring_or_the_login_changes, .timeout = 60)
{
    open_all(1);
    add_objects(40, false);
    add_objects(3, true);
    cr_expect_eq(find(), 40);
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_FIND), 3);
    cr_expect_eq(find(), 40);
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_FIND), 4, "one question: unchanged");
    cr_assert_eq(login_with(f.password), ERR_OK);
    cr_expect_eq(find(), 43, "the cache of the public is not that of the login");
    add_objects(1, true);
    cr_expect_eq(find(), 44);
    cr_assert_eq(ringkeep_logout(c, f.keyring_id), ERR_OK);
    cr_expect_eq(find(), 40);
    close_all();
}

Test(client_find, a_new_recovery_epoch_empties_the_object_cache, .timeout = 60)
{
    open_all(1);
    add_objects(5, false);
    cr_expect_eq(find(), 5);
    f.recovery_epoch[2] ^= 1;
    f.object_count = 2;
    f.index = f.changed_index = 50;
    cr_expect_eq(find(), 2, "an index of the old history says nothing of the new one");
    close_all();
}

static bool stop_at_once(void *arg, const struct ringkeep_object *o)
{
    (void)o;
    (*(unsigned *)arg)++;
    return false;
}

/* Re-enters ringkeep_find from its callback. No lock may be held, and `o` must stay valid. */
static bool calls_back(void *arg, const struct ringkeep_object *o)
{
    unsigned inner = 0;
    add_objects(1, false);
    cr_expect_eq(ringkeep_find(c, f.keyring_id, on_object, &inner), ERR_OK);
    cr_expect_eq(o->attributes_size, 16);
    cr_expect_eq(inner, f.object_count);
    (*(unsigned *)arg)++;
    return true;
}

Test(client_find, a_callback_may_stop_the_listing_or_reenter_the_library, .timeout = 60)
{
    unsigned count = 0;
    open_all(1);
    add_objects(4, false);
    cr_expect_eq(ringkeep_find(c, f.keyring_id, stop_at_once, &count), ERR_OK);
    cr_expect_eq(count, 1);
    count = 0;
    cr_expect_eq(ringkeep_find(c, f.keyring_id, calls_back, &count), ERR_OK);
    cr_expect_eq(count, 4);
    close_all();
}

Test(client_find, handles_that_do_not_ascend_are_refused, .timeout = 60)
{
    unsigned count = 0;
    open_all(1);
    add_objects(3, false);
    f.object[2].handle = f.object[1].handle;
    cr_expect_eq(ringkeep_find(c, f.keyring_id, on_object, &count), ERR_PROTOCOL);
    cr_expect_eq(count, 0);
    close_all();
}
