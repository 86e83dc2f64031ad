/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the state that an application's threads share through the module: objects, login and
 * slots. */
#include <criterion/criterion.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "client.pb-c.h"
#include "proto/frame.h"
#include "tests/lib/fake/p11_fake.h"

TestSuite(p11_shared, .timeout = 120);

static struct p11_fake p;

static CK_SESSION_HANDLE open_session(void)
{
    CK_SESSION_HANDLE s = 0;
    cr_assert_eq(p.f->C_OpenSession(p.slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &s),
                 CKR_OK);
    return s;
}

/* -- objects -------------------------------------------------------------------------- */

#define OBJECTS 150u

static CK_ULONG found_by(CK_SESSION_HANDLE s)
{
    CK_OBJECT_HANDLE found[2 * OBJECTS];
    CK_ULONG n = 0;
    CK_OBJECT_CLASS class_private = CKO_PRIVATE_KEY;
    CK_ATTRIBUTE keys = { CKA_CLASS, &class_private, sizeof(class_private) };
    return p.f->C_FindObjectsInit(s, &keys, 1) == CKR_OK &&
                   p.f->C_FindObjects(s, found, 2 * OBJECTS, &n) == CKR_OK &&
                   p.f->C_FindObjectsFinal(s) == CKR_OK
               ? n
               : 0;
}

static void *search(void *arg)
{
    const CK_SESSION_HANDLE s = open_session();
    for (unsigned i = 0; i < 400; i++) {
        *(atomic_uint *)arg += found_by(s) != OBJECTS;
    }
    return NULL;
}

Test(p11_shared, concurrent_searches_each_find_all_objects)
{
    pthread_t thread[4];
    atomic_uint lost = 0;
    p11_fake_open(&p, bytes_of(NULL, 0), OBJECTS);
    for (unsigned i = 0; i < 4; i++) {
        cr_assert_eq(pthread_create(&thread[i], NULL, search, &lost), 0);
    }
    for (unsigned i = 0; i < 4; i++) {
        (void)pthread_join(thread[i], NULL);
    }
    cr_expect_eq(lost, 0, "%u searches found less", lost);
    p11_fake_close(&p);
}

static void *search_on(void *arg)
{
    const CK_SESSION_HANDLE s = open_session();
    while (*(atomic_bool *)arg) {
        (void)found_by(s);
        p.cluster.changed_index = ++p.cluster.index; /* forces a reload of the list */
    }
    return NULL;
}

static bool is_there(CK_OBJECT_HANDLE object)
{
    p11_lock();
    const bool there = p11_object_find(p11_slot_find(p.slot), object) != NULL;
    p11_unlock();
    return there;
}

/* A search may still be merging an older object list when the object is destroyed. */
Test(p11_shared, a_concurrent_search_does_not_revive_destroyed_objects)
{
    pthread_t thread[2];
    atomic_bool going = true;
    unsigned back = 0;
    p11_fake_open(&p, bytes_of(NULL, 0), 60);
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(pthread_create(&thread[i], NULL, search_on, &going), 0);
    }
    for (CK_OBJECT_HANDLE o = 1; o <= 60; o++) {
        cr_expect_eq(p.f->C_DestroyObject(p.session, o), CKR_OK);
        for (unsigned i = 0; i < 200 && !is_there(o); i++) {
            (void)usleep(10);
        }
        back += is_there(o);
    }
    going = false;
    for (unsigned i = 0; i < 2; i++) {
        (void)pthread_join(thread[i], NULL);
    }
    cr_expect_eq(back, 0, "%u of them", back);
    p11_fake_close(&p);
}

/* -- logins --------------------------------------------------------------------------- */

static CK_STATE state_of(CK_SESSION_HANDLE s)
{
    CK_SESSION_INFO info;
    cr_assert_eq(p.f->C_GetSessionInfo(s, &info), CKR_OK);
    return info.state;
}

static CK_BYTE bytes[16];
static CK_OBJECT_CLASS class_secret = CKO_SECRET_KEY;
static CK_KEY_TYPE type_aes = CKK_AES;
static CK_ULONG length = 16;
static CK_MECHANISM key_wrap = { CKM_AES_KEY_WRAP_KWP, NULL, 0 };

static CK_RV generate(CK_OBJECT_HANDLE *made)
{
    CK_MECHANISM m = { CKM_AES_KEY_GEN, NULL, 0 };
    CK_ATTRIBUTE a = { CKA_VALUE_LEN, &length, sizeof(length) };
    return p.f->C_GenerateKey(p.session, &m, &a, 1, made);
}

static CK_RV generate_pair(CK_OBJECT_HANDLE *made)
{
    CK_MECHANISM m = { CKM_EC_KEY_PAIR_GEN, NULL, 0 };
    CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    CK_ATTRIBUTE a = { CKA_EC_PARAMS, p256, sizeof(p256) };
    return p.f->C_GenerateKeyPair(p.session, &m, &a, 1, NULL, 0, made, made);
}

static CK_RV import(CK_OBJECT_HANDLE *made)
{
    CK_ATTRIBUTE a[] = { { CKA_CLASS, &class_secret, sizeof(class_secret) },
                         { CKA_KEY_TYPE, &type_aes, sizeof(type_aes) },
                         { CKA_VALUE, bytes, 16 } };
    return p.f->C_CreateObject(p.session, a, 3, made);
}

static CK_RV copy(CK_OBJECT_HANDLE *made)
{
    return p.f->C_CopyObject(p.session, 1, NULL, 0, made);
}

static CK_RV change(CK_OBJECT_HANDLE *made)
{
    (void)made;
    CK_ATTRIBUTE a = { CKA_LABEL, bytes, 4 };
    return p.f->C_SetAttributeValue(p.session, 1, &a, 1);
}

static CK_RV destroy(CK_OBJECT_HANDLE *made)
{
    (void)made;
    return p.f->C_DestroyObject(p.session, 1);
}

static CK_RV wrap(CK_OBJECT_HANDLE *made)
{
    CK_BYTE out[64];
    (void)made;
    return p.f->C_WrapKey(p.session, &key_wrap, 1, 2, out, &(CK_ULONG){ sizeof(out) });
}

static CK_RV unwrap(CK_OBJECT_HANDLE *made)
{
    CK_ATTRIBUTE a[] = { { CKA_CLASS, &class_secret, sizeof(class_secret) },
                         { CKA_KEY_TYPE, &type_aes, sizeof(type_aes) } };
    return p.f->C_UnwrapKey(p.session, &key_wrap, 1, bytes, 16, a, 2, made);
}

static CK_RV derive(CK_OBJECT_HANDLE *made)
{
    CK_BYTE point[65] = { 4 };
    CK_ECDH1_DERIVE_PARAMS ecdh = { CKD_NULL, 0, NULL, sizeof(point), point };
    CK_MECHANISM m = { CKM_ECDH1_DERIVE, &ecdh, sizeof(ecdh) };
    CK_ATTRIBUTE a[] = { { CKA_CLASS, &class_secret, sizeof(class_secret) },
                         { CKA_KEY_TYPE, &type_aes, sizeof(type_aes) },
                         { CKA_VALUE_LEN, &length, sizeof(length) } };
    return p.f->C_DeriveKey(p.session, &m, 1, a, 3, made);
}

static CK_RV sign(CK_OBJECT_HANDLE *made)
{
    CK_BYTE out[64];
    CK_MECHANISM m = { CKM_ECDSA, NULL, 0 };
    (void)made;
    const CK_RV rv = p.f->C_SignInit(p.session, &m, 1);
    return rv != CKR_OK ? rv : p.f->C_Sign(p.session, bytes, 16, out, &(CK_ULONG){ sizeof(out) });
}

/* Any call that finds the login lost must reset the module's login state. Otherwise calls keep
 * returning CKR_USER_NOT_LOGGED_IN while C_Login returns CKR_USER_ALREADY_LOGGED_IN. */
Test(p11_shared, the_application_can_log_in_again_after_a_lost_login)
{
    static const struct {
        const char *name;
        unsigned frame;
        CK_RV (*call)(CK_OBJECT_HANDLE *made);
    } calls[] = {
        { "C_GenerateKey", FRAME_GENERATE, generate },
        { "C_GenerateKeyPair", FRAME_GENERATE, generate_pair },
        { "C_CreateObject", FRAME_IMPORT, import },
        { "C_CopyObject", FRAME_COPY, copy },
        { "C_SetAttributeValue", FRAME_SET_ATTRIBUTES, change },
        { "C_DestroyObject", FRAME_DESTROY, destroy },
        { "C_WrapKey", FRAME_WRAP, wrap },
        { "C_UnwrapKey", FRAME_UNWRAP, unwrap },
        { "C_DeriveKey", FRAME_DERIVE, derive },
        { "C_Sign", FRAME_SIGN, sign },
    };
    p11_fake_open(&p, bytes_of(NULL, 0), 3);
    for (unsigned i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        CK_OBJECT_HANDLE made = 0, old = 0;
        cr_assert_eq(found_by(p.session), 3);
        cr_expect_eq(generate(&old), CKR_OK, "a key of the session");
        fake_cluster_script(&p.cluster, 0, calls[i].frame, FAKE_ERROR, ERR_LOGIN_REQUIRED, 0);
        cr_expect_eq(calls[i].call(&made), CKR_USER_NOT_LOGGED_IN, "%s", calls[i].name);
        fake_cluster_script(&p.cluster, 0, calls[i].frame, FAKE_NONE, ERR_OK, 0);
        cr_expect_eq(state_of(p.session), CKS_RW_PUBLIC_SESSION, "%s", calls[i].name);
        cr_expect_eq(p11_fake_login(&p, p.session), CKR_OK, "after %s", calls[i].name);
        cr_expect_eq(p.f->C_GetObjectSize(p.session, old, &(CK_ULONG){ 0 }),
                     CKR_OBJECT_HANDLE_INVALID, "%s: a key that is sealed for the login of before",
                     calls[i].name);
    }
    p11_fake_close(&p);
}

struct attempt {
    CK_SESSION_HANDLE session;
    CK_RV rv;
};

static void *log_in(void *arg)
{
    struct attempt *a = arg;
    a->rv = p11_fake_login(&p, a->session);
    return NULL;
}

/* A second login would invalidate the session keys of the first. */
Test(p11_shared, only_one_of_two_concurrent_logins_reaches_the_cluster)
{
    pthread_t thread[2];
    struct attempt a[2];
    p11_fake_open(&p, bytes_of(NULL, 0), 3);
    cr_assert_eq(p.f->C_Logout(p.session), CKR_OK);
    const unsigned before = p.cluster.logins;
    fake_cluster_script(&p.cluster, 0, FRAME_LOGIN, FAKE_SLOW, ERR_OK, 2);
    for (unsigned i = 0; i < 2; i++) {
        a[i].session = open_session();
        cr_assert_eq(pthread_create(&thread[i], NULL, log_in, &a[i]), 0);
    }
    for (unsigned i = 0; i < 2; i++) {
        (void)pthread_join(thread[i], NULL);
    }
    cr_expect((a[0].rv == CKR_OK && a[1].rv == CKR_USER_ALREADY_LOGGED_IN) ||
              (a[1].rv == CKR_OK && a[0].rv == CKR_USER_ALREADY_LOGGED_IN));
    cr_expect_eq(p.cluster.logins, before + 1);
    p11_fake_close(&p);
}

/* -- an unreachable cluster -- */

/* Reports one failed login attempt for the KRCO. */
static enum err report_roles(unsigned type, Ringkeep__Reply *reply)
{
    static Ringkeep__RoleRow row, *rows[1] = { &row };
    ringkeep__role_row__init(&row);
    row.role = RINGKEEP_ROLE_KRCO;
    row.has_tried = 1;
    row.tried = 1;
    row.tries_left = 5;
    reply->roles = rows;
    reply->n_roles = 1;
    return type == FRAME_ROLES ? ERR_OK : ERR_UNSUPPORTED;
}

/* Applications query every token at startup, and must not wait for a full timeout each time. */
Test(p11_shared, token_info_is_served_from_cache_while_the_cluster_is_unreachable)
{
    CK_TOKEN_INFO before, info;
    CK_ULONG count = 0;
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    p.cluster.other = report_roles;
    cr_assert_eq(p.f->C_GetTokenInfo(p.slot, &before), CKR_OK);
    cr_expect(before.flags & CKF_USER_PIN_COUNT_LOW);
    fake_cluster_cut(&p.cluster, 0);
    const uint64_t began = clock_boot_ms(clock_system());
    for (unsigned i = 0; i < 10; i++) {
        cr_expect_eq(p.f->C_GetTokenInfo(p.slot, &info), CKR_OK);
        cr_expect_eq(info.flags, before.flags, "as it said last");
    }
    cr_expect_eq(p.f->C_GetSlotList(CK_TRUE, NULL, &count), CKR_OK);
    cr_expect_eq(count, 1);
    cr_expect_lt(clock_boot_ms(clock_system()) - began, LIMIT_CALL_MS,
                 "less than one call may take");
    p11_fake_close(&p);
}

/* -- fork -- */

static bool child_initializes(void)
{
    int status = -1;
    const pid_t child = fork();
    if (child == 0) {
        (void)alarm(60); /* kills a child that hangs */
        _exit(p.f->C_Initialize(NULL) == CKR_OK ? 0 : 1);
    }
    return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

#ifndef RINGKEEP_ASAN /* ASan builds have no secret pool */
/* Allocates and frees secrets in a loop, as processing replies does. */
static void *take_secrets(void *arg)
{
    enum err e = ERR_OK;
    while (e == ERR_OK && *(atomic_bool *)arg) {
        SECRET_SCOPED s = { 0 };
        e = secret_alloc(&s, 100);
    }
    return NULL;
}

Test(p11_shared, a_child_forked_during_secret_allocation_can_initialize)
{
    pthread_t thread[2];
    atomic_bool going = true;
    bool good = true;
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(pthread_create(&thread[i], NULL, take_secrets, &going), 0);
    }
    for (unsigned i = 0; i < 100 && good; i++) {
        good = child_initializes();
        cr_expect(good, "child %u", i);
    }
    going = false;
    for (unsigned i = 0; i < 2; i++) {
        (void)pthread_join(thread[i], NULL);
    }
    p11_fake_close(&p);
}
#endif

Test(p11_shared, a_forked_child_does_not_free_buffers_of_a_busy_session)
{
    static uint8_t freed[64]; /* must not be freed, like a buffer in the middle of realloc */
    CK_RV rv = CKR_OK;
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    struct p11_session *s = p11_enter(p.session, &rv);
    cr_assert_not_null(s);
    s->work[P11_SIGN].data = (struct buf){ freed, 0, sizeof(freed) };
    cr_expect(child_initializes());
    s->work[P11_SIGN].data = (struct buf){ 0 };
    p11_leave(s);
    p11_fake_close(&p);
}

/* -- C_Finalize during other calls -- */

/* Simulates a call that saw the module initialized, but got the lock only after C_Finalize. */
Test(p11_shared, a_call_that_loses_the_race_with_finalize_fails_as_not_initialized)
{
    CK_SLOT_ID slot = 0;
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    cr_assert_eq(p.f->C_Finalize(NULL), CKR_OK);
    p11_lock();
    cr_expect_eq(p11_session_close(p.session), CKR_CRYPTOKI_NOT_INITIALIZED);
    cr_expect_eq(p11_refresh_slots(), CKR_CRYPTOKI_NOT_INITIALIZED);
    p11_unlock();
    cr_expect_eq(p.f->C_WaitForSlotEvent(CKF_DONT_BLOCK, &slot, NULL),
                 CKR_CRYPTOKI_NOT_INITIALIZED);
    cr_assert_eq(p.f->C_Initialize(NULL), CKR_OK);
    p11_fake_close(&p);
}

static void *close_all(void *rv)
{
    *(CK_RV *)rv = p.f->C_CloseAllSessions(p.slot);
    return NULL;
}

static void *finalize(void *rv)
{
    *(CK_RV *)rv = p.f->C_Finalize(NULL);
    return NULL;
}

static unsigned sessions_open(void)
{
    p11_lock();
    const unsigned count = p11_slot_find(p.slot)->sessions;
    p11_unlock();
    return count;
}

/* Neither C_Finalize nor C_Initialize may free state that a running call still uses. */
Test(p11_shared, finalize_aborts_close_all_sessions_and_waits_for_running_calls)
{
    pthread_t closes, ends;
    CK_RV closed = CKR_OK, ended = CKR_OK, rv = CKR_OK;
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    struct p11_session *busy = p11_enter(open_session(), &rv);
    cr_assert_not_null(busy);
    cr_assert_eq(pthread_create(&closes, NULL, close_all, &closed), 0);
    while (sessions_open() > 1) { /* until only the busy session remains */
        (void)usleep(100);
    }
    cr_assert_eq(pthread_create(&ends, NULL, finalize, &ended), 0);
    (void)pthread_join(closes, NULL);
    cr_expect_eq(closed, CKR_CRYPTOKI_NOT_INITIALIZED);
    cr_expect_eq(p.f->C_Initialize(NULL), CKR_CRYPTOKI_ALREADY_INITIALIZED,
                 "the end waits for a call");
    p11_leave(busy);
    (void)pthread_join(ends, NULL);
    cr_expect_eq(ended, CKR_OK);
    cr_assert_eq(p.f->C_Initialize(NULL), CKR_OK);
    p11_fake_close(&p);
}

static void *init_token(void *ignored)
{
    CK_BYTE label[32] = "anew                            ";
    (void)p.f->C_InitToken(p.slot, (CK_BYTE *)p.cluster.password, strlen(p.cluster.password),
                           label);
    return ignored;
}

Test(p11_shared, finalize_waits_for_a_running_init_token)
{
    pthread_t thread;
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    cr_assert_eq(p.f->C_CloseAllSessions(p.slot), CKR_OK);
    const unsigned before = fake_cluster_seen(&p.cluster, 0, FRAME_LOGIN);
    fake_cluster_script(&p.cluster, 0, FRAME_LOGIN, FAKE_SLOW, ERR_OK, 1);
    cr_assert_eq(pthread_create(&thread, NULL, init_token, NULL), 0);
    while (fake_cluster_seen(&p.cluster, 0, FRAME_LOGIN) == before) {
        (void)usleep(100);
    }
    cr_expect_eq(p.f->C_Finalize(NULL), CKR_OK);
    cr_expect_eq(fake_cluster_seen(&p.cluster, 0, FRAME_INIT_TOKEN), 1, "what follows the login");
    (void)pthread_join(thread, NULL);
    cr_assert_eq(p.f->C_Initialize(NULL), CKR_OK);
    p11_fake_close(&p);
}
