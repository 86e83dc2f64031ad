/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a worker's loop in its own process, while the test acts as the daemon on the ring buffer and
 * as the key manager on the socket. Also tests core_local, the in-process core. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <p11-kit/pkcs11.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/lib/core_local.h"
#include "hsm-sim/core/keymgr/keymgr.h"
#include "hsm-sim/exit.h"
#include "hsm-sim/core/worker/loop.h"
#include "proto/key/template.h"
#include "proto/policy.h"
#include "sks/blob.h"
#include "tests/lib/ring_hooks.h"

static struct ring *listener;
static int keymgr;
static pid_t pid;
static struct buf reply_bytes;
static struct core_reply reply;

static void begin(void)
{
    int fds[3], mine[3], pair[2];
    cr_assert_eq(ring_create(fds), ERR_OK);
    cr_assert_eq(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair), 0);
    pid = fork();
    if (pid == 0) {
        struct worker_loop *loop = NULL;
        close(pair[0]);
        if (worker_loop_open(clock_system(), fds, pair[1], &loop) != ERR_OK) {
            _exit(99);
        }
        int code = worker_loop_run(loop);
        worker_loop_close(loop);
        _exit(code);
    }
    close(pair[1]);
    keymgr = pair[0];
    for (unsigned i = 0; i < 3; i++) {
        mine[i] = fds[i];
    }
    cr_assert_eq(ring_attach(mine, false, &listener), ERR_OK);
    for (unsigned i = 0; i < 1000 && !ring_worker_changed(listener); i++) {
        (void)usleep(10000);
    }
    cr_assert_neq(ring_worker_epoch(listener), 0);
}

static int exit_code(void)
{
    int status = 0;
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    pid = 0;
    cr_assert(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static void end(void)
{
    if (keymgr >= 0) {
        close(keymgr);
    }
    if (pid != 0) {
        cr_expect_eq(exit_code(), HSM_RESTART, "the keeper's end is closed");
    }
    ring_detach(listener);
    buf_drop(&reply_bytes);
}
TestSuite(hsm_loop, .init = begin, .fini = end, .timeout = 60);

static unsigned submit(unsigned command, uint64_t number)
{
    struct core_request r = { .command = command, .number = number };
    uint8_t bytes[CORE_REQUEST_HEAD];
    unsigned slot = 0;
    core_request_encode(&r, bytes);
    cr_assert_eq(ring_submit_sized(listener, bytes_of(bytes, sizeof bytes), 2000, &slot), ERR_OK);
    return slot;
}

#define SOON_MS 3000u
#define LONG_KEY_MS 240000u

/* Reads the next reply into `reply` and returns its slot. Each call of `wait` takes a
 * millisecond. */
static unsigned complete_within(unsigned ms, void (*wait)(void))
{
    unsigned slot = 0;
    for (unsigned i = 0; i < ms; i++) {
        enum err e = ring_complete(listener, &slot, &reply_bytes);
        if (e == ERR_OK) {
            cr_assert_eq(core_reply_decode(buf_bytes(&reply_bytes), &reply), ERR_OK);
            return slot;
        }
        cr_assert_eq(e, ERR_NOTFOUND);
        wait();
    }
    cr_assert_fail("no reply");
    return 0;
}

static void nap(void)
{
    (void)usleep(1000);
}

static unsigned complete(void)
{
    return complete_within(SOON_MS, nap);
}

struct asked {
    uint64_t sequence;
    uint32_t flags;
    struct core_request request;
    uint8_t frame[LIMIT_KEYMGR_FRAME];
};

static void keymgr_receive(struct asked *a)
{
    struct pollfd p = { .fd = keymgr, .events = POLLIN };
    cr_assert_eq(poll(&p, 1, 5000), 1);
    ssize_t n = recv(keymgr, a->frame, sizeof a->frame, 0);
    cr_assert_geq(n, (ssize_t)(CORE_FRAME_HEAD + CORE_REQUEST_HEAD));
    a->sequence = get_u64(a->frame);
    a->flags = get_u32(a->frame + 8);
    struct bytes body = bytes_of(a->frame + CORE_FRAME_HEAD, (size_t)n - CORE_FRAME_HEAD);
    cr_assert_eq(core_request_decode(body, &a->request), ERR_OK);
}

static void keymgr_send(uint64_t sequence, enum err error, uint64_t number, struct bytes section)
{
    uint8_t frame[2048] = { 0 };
    struct core_reply r = { .error = error, .number = number };
    r.section[0] = section;
    put_u64(frame, sequence);
    core_reply_encode(&r, frame + CORE_FRAME_HEAD);
    size_t size = CORE_FRAME_HEAD + core_reply_size(&r);
    cr_assert_eq(send(keymgr, frame, size, 0), (ssize_t)size);
}

static const struct bytes none;

Test(hsm_loop, worker_commands_are_answered)
{
    unsigned slot = submit(CORE_RANDOM, 100);
    cr_expect_eq(complete(), slot);
    cr_expect_eq(reply.error, ERR_OK);
    cr_expect_eq(reply.section[0].size, 100);
}

Test(hsm_loop, keymgr_commands_do_not_hold_up_others)
{
    static struct asked first, second;
    unsigned slow = submit(CORE_STATUS, 0);
    unsigned other = submit(CORE_CHALLENGE, 0);
    unsigned quick = submit(CORE_RANDOM, 10);
    cr_expect_eq(complete(), quick);
    keymgr_receive(&first);
    keymgr_receive(&second);
    cr_expect_eq(first.request.command, CORE_STATUS);
    cr_expect_eq(first.flags, 0);
    cr_expect_neq(first.sequence, second.sequence);
    keymgr_send(second.sequence, ERR_OK, 2, bytes_of_text("c"));
    cr_expect_eq(complete(), other);
    cr_expect(bytes_equal(reply.section[0], bytes_of_text("c")));
    keymgr_send(first.sequence, ERR_WRONG_STATE, 3, none);
    cr_expect_eq(complete(), slow);
    cr_expect_eq(reply.error, ERR_WRONG_STATE);
}

Test(hsm_loop, replies_are_relayed_while_the_worker_waits_for_the_key_manager)
{
    static struct asked relayed, question;
    unsigned slow = submit(CORE_STATUS, 0);
    keymgr_receive(&relayed);
    struct core_request r = { .command = CORE_ATTRIBUTES, .handle = 5 };
    uint8_t bytes[CORE_REQUEST_HEAD];
    unsigned slot = 0;
    core_request_encode(&r, bytes);
    cr_assert_eq(ring_submit(listener, bytes_of(bytes, sizeof bytes), &slot), ERR_OK);
    keymgr_receive(&question);
    cr_expect_eq(question.request.command, CORE_KEYS);
    cr_expect_eq(question.request.handle, 5);
    cr_expect_eq(question.flags, CORE_FRAME_INTERNAL);
    keymgr_send(relayed.sequence, ERR_OK, 9, none);
    cr_expect_eq(complete(), slow);
    keymgr_send(question.sequence, ERR_LOGIN_REQUIRED, 0, none);
    cr_expect_eq(complete(), slot);
    cr_expect_eq(reply.error, ERR_LOGIN_REQUIRED);
}

/* Answers the worker's CORE_KEYS request with a session's keys, as the key manager would. */
static void give_keys(const struct asked *question)
{
    static const struct keymgr_keys keys = { .keyring_id = { 1 },
                                             .smk_id = { 2 },
                                             .kk_id = { 3 },
                                             .family = { 4 },
                                             .bk = { 5 },
                                             .pub = { 6 },
                                             .ck = { 7 },
                                             .role = 6,
                                             .has_bk = 1,
                                             .expires = UINT64_MAX,
                                             .policies = ~(UINT64_C(1) << POLICY_FORCE_STC) };
    uint8_t bytes[KEYMGR_KEYS_SIZE];
    cr_assert_eq(question->request.command, CORE_KEYS);
    keymgr_keys_encode(&keys, bytes);
    keymgr_send(question->sequence, ERR_OK, 0, bytes_of(bytes, sizeof bytes));
}

static unsigned submit_pair(uint64_t bits)
{
    static const uint8_t ids[2][ID_SIZE] = { { 1 }, { 2 } };
    struct core_request r = { .command = CORE_GENERATE_PAIR,
                              .handle = 9,
                              .mechanism = CKM_RSA_PKCS_KEY_PAIR_GEN,
                              .number = BLOB_TOKEN };
    BUF_SCOPED list = { 0 };
    uint8_t bytes[1024];
    unsigned slot = 0;
    cr_assert_eq(template_put_u64(&list, CKA_MODULUS_BITS, bits), ERR_OK);
    r.section[0] = buf_bytes(&list);
    r.section[2] = bytes_of(ids[0], ID_SIZE);
    r.section[3] = bytes_of(ids[1], ID_SIZE);
    core_request_encode(&r, bytes);
    cr_assert_eq(ring_submit_sized(listener, bytes_of(bytes, core_request_size(&r)),
                                   LIMIT_RING_LARGE, &slot),
                 ERR_OK);
    return slot;
}

/* Answers a pending CORE_KEYS request, which the worker repeats after LIMIT_KEY_CHECK_MS. */
static void serve_keys(void)
{
    static struct asked question;
    struct pollfd p = { .fd = keymgr, .events = POLLIN };
    if (poll(&p, 1, 1) == 1) {
        keymgr_receive(&question);
        give_keys(&question);
    }
}

/* While an 8192-bit key is generated, other calls complete and a second large key gets ERR_BUSY.
 * Stopping the worker aborts the generation. */
Test(hsm_loop, generating_a_large_rsa_key_does_not_block_other_calls)
{
    static struct asked question;
    (void)submit_pair(8192);
    keymgr_receive(&question);
    give_keys(&question);
    for (unsigned i = 0; i < 100; i++) {
        const unsigned quick = submit(CORE_RANDOM, 100);
        cr_assert_eq(complete(), quick);
        cr_assert_eq(reply.error, ERR_OK);
    }
    const unsigned second = submit_pair(4096);
    cr_expect_eq(complete_within(SOON_MS, serve_keys), second);
    cr_expect_eq(reply.error, ERR_BUSY);
}

/* The generator thread creates the 4096-bit pair, and the reply arrives in the request's ring
 * slot. */
Test(hsm_loop, a_large_rsa_key_is_returned_in_the_slot_of_its_request, .timeout = 300)
{
    const unsigned pair = submit_pair(4096);
    cr_expect_eq(complete_within(LONG_KEY_MS, serve_keys), pair);
    cr_assert_eq(reply.error, ERR_OK, "%s", err_name(reply.error));
    cr_expect_gt(reply.section[1].size, 2048);
}

Test(hsm_loop, unmatched_key_manager_replies_are_dropped)
{
    static struct asked asked;
    uint8_t junk[5] = { 1 };
    unsigned slot = submit(CORE_STATUS, 0);
    keymgr_receive(&asked);
    keymgr_send(asked.sequence + 1000, ERR_OK, 1, none);
    keymgr_send(asked.sequence - 1, ERR_OK, 1, none);
    cr_assert_eq(send(keymgr, junk, sizeof junk, 0), 5);
    keymgr_send(asked.sequence, ERR_OK, 7, none);
    cr_expect_eq(complete(), slot);
    cr_expect_eq(reply.number, 7);
}

Test(hsm_loop, broken_frame_ends_the_worker)
{
    uint8_t bytes[CORE_REQUEST_HEAD] = { 0 };
    unsigned slot = 0;
    cr_assert_eq(ring_submit(listener, bytes_of(bytes, sizeof bytes), &slot), ERR_OK);
    cr_expect_eq(exit_code(), HSM_RESTART);
}

Test(hsm_loop, internal_command_from_the_daemon_ends_the_worker)
{
    (void)submit(CORE_KEYS, 0);
    cr_expect_eq(exit_code(), HSM_RESTART);
}

Test(hsm_loop, too_large_a_section_is_an_error_reply)
{
    struct core_request r = { .command = CORE_CA_CREATE };
    uint8_t label[LIMIT_LABEL + 1] = { 0 }, bytes[CORE_REQUEST_HEAD + sizeof label];
    unsigned slot = 0;
    r.section[0] = bytes_of(label, sizeof label);
    core_request_encode(&r, bytes);
    cr_assert_eq(ring_submit(listener, bytes_of(bytes, sizeof bytes), &slot), ERR_OK);
    cr_expect_eq(complete(), slot);
    cr_expect_eq(reply.error, ERR_TOO_LARGE);
}

Test(hsm_loop, reply_too_large_for_its_slot_is_an_error_reply)
{
    (void)submit(CORE_RANDOM, 60000);
    (void)complete();
    cr_expect_eq(reply.error, ERR_TOO_LARGE);
}

/* -- core_local ---------------------------------------------------------------------- */

static void on_local(void *arg, enum err e, const struct core_reply *r)
{
    unsigned *count = arg;
    cr_expect_eq(e, ERR_OK, "%s", err_name(e));
    cr_expect_not_null(r);
    ++*count;
}

Test(hsm_local, the_in_process_core_answers_calls_only_when_run, .timeout = 60)
{
    char dir[] = "/tmp/hsm_local_XXXXXX";
    struct core_local *l = NULL;
    struct core_request status = { .command = CORE_STATUS },
                        some = { .command = CORE_RANDOM, .number = 32 };
    unsigned count = 0;
    cr_assert_not_null(mkdtemp(dir));
    cr_assert_eq(core_local_open(dir, &l), ERR_OK);
    cr_assert_eq(core_call(core_local_core(l), &status, 1000, on_local, &count), ERR_OK);
    cr_assert_eq(core_call(core_local_core(l), &some, 1000, on_local, &count), ERR_OK);
    cr_expect_eq(count, 0);
    cr_expect_eq(core_local_run(l), 2);
    cr_expect_eq(count, 2);
    core_local_close(l);
    static const char *const files[] = { "mtk", "state.0", "state.1" };
    for (unsigned i = 0; i < 3; i++) {
        char path[64];
        (void)snprintf(path, sizeof path, "%s/%s", dir, files[i]);
        (void)unlink(path);
    }
    (void)rmdir(dir);
}
