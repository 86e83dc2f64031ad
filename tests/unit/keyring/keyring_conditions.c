/* SPDX-License-Identifier: Apache-2.0 */
/* Tests conditional creation, replacement and destruction of objects. */
#include <criterion/criterion.h>

#include "command.pb-c.h"
#include "keyring/apply/revocation.h"
#include "tests/lib/keyring_fixture.h"

static uint8_t guard[ID_SIZE];
static Ringkeep__ObjectCondition condition = RINGKEEP__OBJECT_CONDITION__INIT;
static enum revocation_scope takes;

static void guard_create(void *op)
{
    ((Ringkeep__ObjectsCreate *)op)->condition = &condition;
    takes = revocation_of_command(RINGKEEP__COMMAND__OP_OBJECTS_CREATE, op).scope;
}

static void guard_destroy(void *op)
{
    ((Ringkeep__ObjectDestroy *)op)->condition = &condition;
}

/* Creates `count` objects, or destroys `object` if `count` is 0, on condition that object 1 has
 * `handle`. */
static enum err write_if(struct keyring_fixture *f,
                         uint64_t handle,
                         unsigned object,
                         unsigned count)
{
    condition.handle = handle;
    f->sample.edit = count > 0 ? guard_create : guard_destroy;
    f->sample.tags = (const uint8_t *)"class...........label...........id..............";
    if (count > 0) {
        sample_objects_create(&f->command, &f->sample, 1, object, count);
    } else {
        sample_object_destroy(&f->command, &f->sample, 1, object);
    }
    return fixture_apply(f);
}

Test(conditions, a_write_requires_the_current_handle, .timeout = 60)
{
    FIXTURE_SCOPED f;
    char text[256] = "";
    fixture_keyring(&f, 0);
    sample_id(guard, 'O', 1);
    condition.object_id = (ProtobufCBinaryData){ ID_SIZE - 1, guard };
    cr_expect_eq(write_if(&f, 0, 1, 1), ERR_MALFORMED);
    condition.object_id.len = ID_SIZE;
    cr_assert_eq(write_if(&f, 0, 1, 1), ERR_OK);
    const uint64_t first = f.last.number;
    cr_expect_eq(takes, REVOKES_NOTHING);
    cr_expect_eq(write_if(&f, 0, 1, 1), ERR_CONFLICT);
    cr_expect_eq(write_if(&f, first, 1, 2), ERR_EXISTS, "a pair replaces nothing");
    cr_expect_eq(write_if(&f, first, 2, 2), ERR_OK);
    cr_expect_eq(write_if(&f, first, 2, 1), ERR_EXISTS, "only the condition's object is replaced");
    cr_assert_eq(write_if(&f, first, 1, 1), ERR_OK);
    const uint64_t second = f.last.number;
    cr_expect_eq(takes, REVOKES_IN_ONE_KEYRING, "a replacement waits for leases");
    cr_expect_eq(fixture_check(&f, text, sizeof text), ERR_OK, "%s", text);
    cr_expect_eq(write_if(&f, first, 1, 1), ERR_CONFLICT);
    cr_expect_eq(write_if(&f, first, 4, 1), ERR_CONFLICT);
    cr_expect_eq(write_if(&f, first, 2, 0), ERR_CONFLICT);
    cr_expect_eq(write_if(&f, second, 1, 0), ERR_OK);
    cr_expect_eq(write_if(&f, second, 1, 1), ERR_CONFLICT);
    cr_expect_eq(fixture_check(&f, text, sizeof text), ERR_OK, "%s", text);
}
