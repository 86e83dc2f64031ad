/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the tables of keyring/store/watched.h. */
#include <criterion/criterion.h>

#include <stdio.h>

#include "keyring/store/watched.h"
#include "proto/version.h"
#include "tests/lib/keyring_fixture.h"

#define IS(e, op, ...)                                                                             \
    do {                                                                                           \
        sample_##op(&f.command, &f.sample, __VA_ARGS__);                                           \
        cr_assert_eq(fixture_apply(&f), e, #op ": %s", err_name(f.last.error));                    \
    } while (0)
#define DO(...) IS(ERR_OK, __VA_ARGS__)

static struct keyring_fixture f;

static void begin(void)
{
    fixture_keyring(&f, 0);
    DO(membership_put, 2, 7, 0, 0);
    DO(cluster_raise, COMMAND_WITH_WATCHED, 2);
}

static void finish(void)
{
    fixture_close(&f);
}

TestSuite(keyring_watched, .init = begin, .fini = finish, .timeout = 60);

static void add_client(unsigned client)
{
    char name[32];
    (void)snprintf(name, sizeof name, "edge-%u", client);
    DO(client_put, client, name);
    DO(assign, 1, client);
}

static unsigned gateways(void)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    struct watched_gateways all;
    unsigned count = 0;
    cr_assert_eq(watched_gateways(view, &all), ERR_OK);
    for (unsigned i = 0; i < all.count; i++) {
        count += !all.gateway[i].retired;
    }
    return count;
}

static uint64_t rotations(void)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    return store_count(view, STORE_ROTATIONS);
}

Test(keyring_watched, a_retired_gateway_makes_room)
{
    for (unsigned client = 11; client < 11 + WATCHED_GATEWAYS; client++) {
        add_client(client);
        DO(gateway_put, client);
    }
    add_client(100);
    IS(ERR_FULL, gateway_put, 100);
    DO(gateway_put, 11);
    DO(unassign, 1, 17);
    cr_expect_eq(gateways(), WATCHED_GATEWAYS - 1);
    DO(gateway_put, 100);
    cr_expect_eq(gateways(), WATCHED_GATEWAYS);
}

Test(keyring_watched, a_client_with_a_revoked_gateways_name_is_none)
{
    add_client(11);
    DO(gateway_put, 11);
    DO(client_revoke, 11);
    IS(ERR_NOTFOUND, gateway_put, 11);
    DO(client_put, 12, "edge-11");
    DO(assign, 1, 12);
    cr_expect_eq(gateways(), 0);
}

Test(keyring_watched, a_schedule_goes_with_its_object)
{
    DO(objects_create, 1, 1, 1);
    const uint64_t handle = f.last.number;
    IS(ERR_NOTFOUND, rotation_put, 1, handle + 1);
    DO(rotation_put, 1, handle);
    cr_expect_eq(rotations(), 1);
    DO(object_destroy, 1, 1);
    cr_expect_eq(rotations(), 0);
    IS(ERR_NOTFOUND, rotation_put, 1, handle);
}
