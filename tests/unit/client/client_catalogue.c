/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the client's incrementally updated list of a keyring's objects with a simple model. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "client/link/catalogue.h"
#include "client/link/internal.h"

#define HANDLES 600u

struct model {
    unsigned version[HANDLES]; /* 0 if the object does not exist */
};

static uint64_t seed;

static unsigned random_below(unsigned below)
{
    seed = seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (unsigned)(seed >> 33) % below;
}

static struct ringkeep_object object(unsigned handle, unsigned version, char text[32])
{
    struct ringkeep_object o = { .handle = handle };
    o.object_id[0] = (uint8_t)handle;
    o.attributes_size = (size_t)snprintf(text, 32, "%u at %u", handle, version);
    o.attributes = (const uint8_t *)text;
    return o;
}

static unsigned version_of(const struct ringkeep_object *o)
{
    char text[33] = "";
    unsigned handle = 0, version = 0;
    memcpy(text, o->attributes, o->attributes_size);
    cr_assert_eq(sscanf(text, "%u at %u", &handle, &version), 2);
    cr_assert_eq(handle, o->handle);
    return version;
}

static bool put(void *arg, const struct ringkeep_object *o)
{
    ((struct model *)arg)->version[o->handle] = version_of(o);
    return true;
}

static void take(void *arg, uint64_t handle)
{
    cr_assert_neq(((struct model *)arg)->version[handle], 0, "it was there");
    ((struct model *)arg)->version[handle] = 0;
}

/* Applies `count` random changes to the model and records them in `c`. Objects may repeat. */
static void change(struct model *m, struct client_changes *c, unsigned count)
{
    char text[32];
    for (unsigned i = 0; i < count; i++) {
        const unsigned handle = 1 + random_below(HANDLES - 1);
        if (m->version[handle] != 0 && random_below(3) == 0) {
            m->version[handle] = 0;
            cr_assert_eq(client_changes_gone(c, handle), ERR_OK);
            continue;
        }
        m->version[handle]++;
        const struct ringkeep_object o = object(handle, m->version[handle], text);
        cr_assert_eq(client_changes_put(c, &o), ERR_OK);
    }
}

Test(client_catalogue, matches_a_model_after_random_changes, .timeout = 60)
{
    struct model truth = { 0 }, reported = { 0 };
    struct client_catalogue *now = client_catalogue_make();
    seed = 7;
    for (unsigned round = 0; round < 400; round++) {
        struct client_changes changes = { 0 };
        struct client_catalogue *next = client_catalogue_make();
        struct model shown = { 0 };
        const struct ringkeep_news news = { put, take, &reported };
        change(&truth, &changes, random_below(round % 50 == 0 ? 700 : 5));
        cr_assert_eq(client_catalogue_apply(now, &changes, next), ERR_OK);
        client_catalogue_each(next, put, &shown);
        cr_assert_eq(memcmp(&shown, &truth, sizeof truth), 0, "round %u", round);
        ringkeep_compare(now, next, &news);
        cr_assert_eq(memcmp(&reported, &truth, sizeof truth), 0, "news of round %u", round);
        client_changes_drop(&changes);
        client_catalogue_drop(now);
        now = next;
    }
    client_catalogue_drop(now);
}

/* Unchanged pages are shared, so that one change does not copy a large keyring's entire list. */
Test(client_catalogue, one_change_copies_one_page, .timeout = 60)
{
    char text[32];
    struct client_catalogue *all = client_catalogue_make(), *next = client_catalogue_make();
    struct client_changes changes = { 0 };
    size_t shared = 0;
    for (unsigned i = 1; i <= 64000; i++) {
        const struct ringkeep_object o = object(i, 1, text);
        cr_assert_eq(client_catalogue_add(all, &o), ERR_OK);
    }
    const struct ringkeep_object changed = object(777, 2, text);
    cr_assert_eq(client_changes_put(&changes, &changed), ERR_OK);
    cr_assert_eq(client_catalogue_apply(all, &changes, next), ERR_OK);
    cr_assert_eq(next->page_count, all->page_count);
    for (size_t i = 0; i < all->page_count; i++) {
        shared += all->pages[i] == next->pages[i] ? 1 : 0;
    }
    cr_expect_eq(shared, all->page_count - 1);
    client_changes_drop(&changes);
    client_catalogue_drop(all);
    client_catalogue_drop(next);
}
