/* SPDX-License-Identifier: Apache-2.0 */
/* Tests PKCS#11 slots that appear and disappear, and the application's choice of locking. */
#include <criterion/criterion.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/base/limits.h"
#include "proto/frame.h"
#include "tests/lib/fake/p11_fake.h"

TestSuite(p11_slots, .timeout = 120);

#define MANY 300u

static struct p11_fake p;
/* Number of slots that the cluster lists, starting at slot 7, which is the fake's own keyring. */
static atomic_uint listed;

static void list_slots(const struct frame *request, struct buf *out)
{
    static Ringkeep__SlotRow row[MANY], *pointer[MANY];
    static uint8_t id[MANY][ID_SIZE];
    if (request->type != FRAME_SLOTS) {
        return;
    }
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    for (unsigned i = 0; i < listed; i++) {
        ringkeep__slot_row__init(&row[i]);
        memcpy(id[i], p.cluster.keyring_id, ID_SIZE);
        id[i][0] = (uint8_t)(id[i][0] + i);
        id[i][1] = (uint8_t)(id[i][1] + i / 256);
        row[i].slot = 7 + i;
        row[i].keyring_id = wire_array(id[i], ID_SIZE);
        row[i].label = (char *)(uintptr_t) "many";
        row[i].active = 1;
        pointer[i] = &row[i];
    }
    reply.slots = pointer;
    reply.n_slots = listed;
    buf_clear(out);
    cr_assert_eq(message_append(out, request->type | FRAME_REPLY, request->request, &reply,
                                LIMIT_FRAME_CLIENT),
                 ERR_OK);
}

static CK_ULONG count_slots(CK_BBOOL present)
{
    CK_ULONG count = 0;
    cr_assert_eq(p.f->C_GetSlotList(present, NULL, &count), CKR_OK);
    return count;
}

Test(p11_slots, removing_a_token_closes_its_sessions)
{
    CK_SESSION_INFO session;
    CK_SLOT_INFO slot;
    CK_TOKEN_INFO token;
    CK_SLOT_ID changed = 0;
    CK_SESSION_HANDLE s = 0;
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    listed = 0;
    p.cluster.twist = list_slots;
    cr_expect_eq(count_slots(CK_TRUE), 0, "no token");
    cr_expect_eq(count_slots(CK_FALSE), 1, "the slot stays");
    cr_expect_eq(p.f->C_GetSessionInfo(p.session, &session), CKR_SESSION_HANDLE_INVALID);
    cr_expect_eq(p.f->C_GetTokenInfo(p.slot, &token), CKR_TOKEN_NOT_PRESENT);
    cr_expect_eq(p.f->C_OpenSession(p.slot, CKF_SERIAL_SESSION, NULL, NULL, &s),
                 CKR_TOKEN_NOT_PRESENT);
    cr_expect(p.f->C_GetSlotInfo(p.slot, &slot) == CKR_OK && (slot.flags & CKF_TOKEN_PRESENT) == 0);
    cr_expect(p.f->C_WaitForSlotEvent(CKF_DONT_BLOCK, &changed, NULL) == CKR_OK &&
              changed == p.slot);
    listed = 1;
    cr_expect_eq(count_slots(CK_TRUE), 1, "it is back");
    cr_expect_eq(p.f->C_OpenSession(p.slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &s),
                 CKR_OK);
    cr_expect_eq(p11_fake_login(&p, s), CKR_OK, "and takes a login");
    p11_fake_close(&p);
}

Test(p11_slots, an_application_can_search_more_than_256_tokens)
{
    CK_SLOT_ID slots[MANY];
    CK_ULONG count = MANY;
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    listed = MANY;
    p.cluster.twist = list_slots;
    cr_assert_eq(count_slots(CK_TRUE), MANY);
    cr_assert_eq(p.f->C_GetSlotList(CK_TRUE, slots, &count), CKR_OK);
    for (unsigned i = 0; i < MANY; i++) {
        CK_SESSION_HANDLE s = 0;
        CK_OBJECT_HANDLE found = 0;
        CK_ULONG n = 0;
        cr_assert_eq(p.f->C_OpenSession(slots[i], CKF_SERIAL_SESSION, NULL, NULL, &s), CKR_OK);
        cr_assert_eq(p.f->C_FindObjectsInit(s, NULL, 0), CKR_OK, "keyring %u: %s", i,
                     ringkeep_last_text());
        cr_expect_eq(p.f->C_FindObjects(s, &found, 1, &n), CKR_OK);
    }
    p11_fake_close(&p);
}

/* -- application-supplied mutexes -- */

static pthread_mutex_t theirs = PTHREAD_MUTEX_INITIALIZER;
static atomic_uint locked, alive;

static CK_RV make(CK_VOID_PTR *mutex)
{
    *mutex = &theirs;
    alive++;
    return CKR_OK;
}

static CK_RV destroy(CK_VOID_PTR mutex)
{
    alive--;
    return mutex == &theirs ? CKR_OK : CKR_MUTEX_BAD;
}

static CK_RV take(CK_VOID_PTR mutex)
{
    locked++;
    return pthread_mutex_lock(mutex) == 0 ? CKR_OK : CKR_MUTEX_BAD;
}

static CK_RV give(CK_VOID_PTR mutex)
{
    return pthread_mutex_unlock(mutex) == 0 ? CKR_OK : CKR_MUTEX_NOT_LOCKED;
}

static void *generate(void *arg)
{
    CK_BYTE bytes[16];
    uintptr_t failed = 0;
    for (unsigned i = 0; i < 50; i++) {
        failed += p.f->C_GenerateRandom(*(CK_SESSION_HANDLE *)arg, bytes, sizeof(bytes)) != CKR_OK;
    }
    return (void *)failed;
}

Test(p11_slots, application_supplied_mutexes_are_used_and_destroyed)
{
    CK_C_INITIALIZE_ARGS own = {
        .CreateMutex = make, .DestroyMutex = destroy, .LockMutex = take, .UnlockMutex = give
    };
    pthread_t thread[4];
    void *failed = NULL;
    CK_SLOT_ID slot = 0;
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    cr_assert_eq(p.f->C_Finalize(NULL), CKR_OK);
    cr_assert_eq(p.f->C_Initialize(&own), CKR_OK);
    cr_assert_eq(p.f->C_OpenSession(p.slot, CKF_SERIAL_SESSION, NULL, NULL, &p.session), CKR_OK);
    for (unsigned i = 0; i < 4; i++) {
        cr_assert_eq(pthread_create(&thread[i], NULL, generate, &p.session), 0);
    }
    for (unsigned i = 0; i < 4; i++) {
        cr_expect(pthread_join(thread[i], &failed) == 0 && failed == NULL);
    }
    cr_expect_geq(locked, 200, "its mutex is used: %u", locked);
    cr_expect_eq(p.f->C_WaitForSlotEvent(0, &slot, NULL), CKR_FUNCTION_NOT_SUPPORTED,
                 "it would hold all others up");
    p11_fake_close(&p);
    cr_expect_eq(alive, 0, "and is given back");
}

/* -- waiting for slots ------------------------------------------------------------------- */

static void *wait_for_slot(void *arg)
{
    CK_SLOT_ID slot = 0;
    *(CK_RV *)arg = p.f->C_WaitForSlotEvent(0, &slot, NULL);
    return NULL;
}

/* Calls from other threads wake the waiting thread, which must not poll the cluster each time. */
Test(p11_slots, waiting_for_a_slot_event_polls_at_a_limited_rate)
{
    pthread_t thread;
    CK_RV rv = CKR_OK;
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    const unsigned before = fake_cluster_seen(&p.cluster, 0, FRAME_SLOTS);
    cr_assert_eq(pthread_create(&thread, NULL, wait_for_slot, &rv), 0);
    cr_assert(fake_cluster_await(&p.cluster, 0, FRAME_SLOTS, before + 1), "it looks at once");
    for (unsigned i = 0; i < 40; i++) {
        cr_expect_null(generate(&p.session));
    }
    const unsigned asked = fake_cluster_seen(&p.cluster, 0, FRAME_SLOTS) - before;
    cr_expect_leq(asked, 120000u / LIMIT_SLOT_EVENT_MS,
                  "%u times, more than this test has time for", asked);
    cr_expect_eq(p.f->C_Finalize(NULL), CKR_OK);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    cr_expect_eq(rv, CKR_CRYPTOKI_NOT_INITIALIZED, "C_Finalize ends the wait");
    cr_assert_eq(p.f->C_Initialize(NULL), CKR_OK);
    p11_fake_close(&p);
}
