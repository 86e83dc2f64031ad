/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what a worker enforces for modules against clients and the daemon, and the sandbox. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <p11-kit/pkcs11.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hsm-sim/module/sandbox_module.h"
#include "hsm-sim/core/worker/module_internal.h"
#include "proto/key/container.h"
#include "sks/attributes.h"
#include "sks/continuation.h"
#include "tests/lib/fixture/worker.h"

#define IS(call, expected)                                                                         \
    do {                                                                                           \
        const enum err got = (call);                                                               \
        cr_assert_eq(got, expected, "%s", err_name(got));                                          \
    } while (0)

static struct worker_fixture k;
static const struct bytes none, name = { (const uint8_t *)"pay", 3 };
static const uint8_t value[32] = { 1 };

static void set_up(void)
{
    worker_fixture_open(&k);
}

static void tear_down(void)
{
    worker_fixture_close(&k);
}

TestSuite(module_rules, .init = set_up, .fini = tear_down);

static struct bytes seal(const uint8_t *id, const struct key_info *info, uint8_t out[512])
{
    BUF_SCOPED a = { 0 };
    size_t size = 0;
    IS(template_put_u64(&a, CKA_CLASS, info->class), ERR_OK);
    IS(info->flags != 0 ? template_put(&a, ATTRIBUTES_MODULE, name) : ERR_OK, ERR_OK);
    struct seal_draft draft = {
        .kind = BLOB_TOKEN, .generation = 1, .a = buf_bytes(&a), .info = info
    };
    memcpy(draft.object_id, id, ID_SIZE);
    IS(seal_make(&k.ring, &draft, out, 512, &size), ERR_OK);
    return bytes_of(out, size);
}

static enum err work(unsigned command,
                     uint64_t mechanism,
                     uint64_t number,
                     struct bytes first,
                     struct bytes second,
                     struct bytes third)
{
    worker_fixture_request(&k, command, FIXTURE_USER);
    k.request.mechanism = mechanism;
    k.request.number = number;
    k.request.request_id[0] = 1;
    k.request.section[0] = first;
    k.request.section[1] = second;
    k.request.section[2] = third;
    return worker_fixture_answer(&k);
}

Test(module_rules, a_module_bound_key_is_usable_only_by_its_module)
{
    BUF_SCOPED list = { 0 }, unbind = { 0 };
    uint8_t buffer[512];
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = SEAL_KEY_GENERIC,
                                   .bits = 256,
                                   .usage = SEAL_SIGN | SEAL_DERIVE,
                                   .flags =
                                       SEAL_MODULE | SEAL_EXTRACTABLE | SEAL_COPYABLE | SEAL_LOCAL,
                                   .material = { value, sizeof value } };
    const struct bytes key = seal(value, &info, buffer), id = worker_fixture_id(&k);
    IS(work(CORE_SIGN, CKM_SHA256_HMAC, 0, key, none, id), ERR_KEY_BOUND);
    k.request.module = bytes_of_text("other");
    IS(worker_fixture_answer(&k), ERR_KEY_BOUND);
    k.request.module = name;
    IS(worker_fixture_answer(&k), ERR_OK);
    IS(work(CORE_PART, CKM_SHA256_HMAC, CONTINUATION_SIGN, key, id, none), ERR_KEY_BOUND);
    IS(work(CORE_COPY, 0, BLOB_TOKEN, key, none, id), ERR_KEY_BOUND);
    IS(work(CORE_WRAP, CKM_AES_KEY_WRAP, 0, id, key, none), ERR_KEY_BOUND);
    IS(work(CORE_DERIVE, CKM_ECDH1_DERIVE, BLOB_SESSION, key, none, none), ERR_KEY_BOUND);
    IS(work(CORE_REVEAL, 0, CKA_VALUE, key, none, none), ERR_KEY_BOUND);
    IS(work(CORE_DIGEST, CKM_SHA256, WORKER_DIGEST_END, none, key, none), ERR_KEY_BOUND);
    IS(container_list_add(&list, key), ERR_OK);
    IS(work(CORE_BLOB_EXTRACT, 0, 0, buf_bytes(&list), none, none), ERR_KEY_BOUND);
    IS(template_put(&unbind, ATTRIBUTES_MODULE, bytes_of("", 0)), ERR_OK);
    IS(work(CORE_SET_ATTRIBUTES, 0, 0, key, buf_bytes(&unbind), none), ERR_ATTRIBUTE_READ_ONLY);
    IS(work(CORE_DESTROY_CHECK, 0, 0, key, none, none), ERR_OK);
}

static enum err open_state(struct bytes blob)
{
    struct module_call c = { .request.section[CORE_IN(MODULE_CALL, state)] = blob };
    struct session_keys *keys = NULL;
    module_manifest_init(&c.tenant.manifest, name, name);
    IS(worker_keys_get(k.worker, FIXTURE_USER, &keys), ERR_OK);
    const enum err e = module_state_open(k.worker, keys, &c);
    buf_drop(&c.state);
    return e;
}

Test(module_rules, clients_cannot_forge_read_destroy_or_preempt_module_state)
{
    BUF_SCOPED data = { 0 };
    uint8_t id[ID_SIZE] = { 0 }, other[ID_SIZE], buffer[512];
    struct key_info info = { .class = SEAL_CLASS_DATA, .type = SEAL_KEY_NONE, .material = name };
    const struct bytes reserved = bytes_of(id, ID_SIZE);
    module_state_id(name, none, id);
    module_state_id(name, bytes_of(value, ID_SIZE), other);
    IS(template_put_u64(&data, CKA_CLASS, CKO_DATA), ERR_OK);
    IS(work(CORE_CREATE_PUBLIC, 0, 0, buf_bytes(&data), worker_fixture_id(&k), none), ERR_OK);
    IS(work(CORE_CREATE_PUBLIC, 0, 0, buf_bytes(&data), reserved, none), ERR_ATTRIBUTE);
    IS(work(CORE_COPY, 0, BLOB_TOKEN, seal(value, &info, buffer), none, reserved), ERR_PROHIBITED);
    IS(open_state(seal(id, &info, buffer)), ERR_REFUSED); /* forged, as a 0.3.0 client could */
    info.flags = SEAL_MODULE;
    IS(open_state(seal(other, &info, buffer)), ERR_REFUSED);
    const struct bytes state = seal(id, &info, buffer);
    IS(open_state(state), ERR_OK);
    IS(work(CORE_REVEAL, 0, CKA_VALUE, state, none, none), ERR_PROHIBITED);
    IS(work(CORE_DESTROY_CHECK, 0, 0, state, none, none), ERR_PROHIBITED);
    IS(work(CORE_SET_ATTRIBUTES, 0, 0, state, none, none), ERR_PROHIBITED);
    IS(work(CORE_COPY, 0, BLOB_TOKEN, state, none, worker_fixture_id(&k)), ERR_PROHIBITED);
}

#ifndef RINGKEEP_ASAN
static bool attempt(unsigned which)
{
    switch (which) {
        case 0: return write(STDERR_FILENO, "x", 1) > 0;
        case 1: return open("/dev/null", O_RDONLY | O_CLOEXEC) >= 0;
        case 2: return socket(AF_UNIX, SOCK_STREAM, 0) >= 0;
        case 3: return fork() >= 0;
        default: return mmap(NULL, 1, PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) != MAP_FAILED;
    }
}

Test(module_rules, the_module_sandbox_kills_on_a_forbidden_system_call)
{
    for (unsigned which = 0; which < 5; which++) {
        int status = 0;
        const pid_t pid = fork();
        if (pid == 0) {
            _exit(module_confine(3) ? attempt(which) : 2);
        }
        cr_assert_eq(waitpid(pid, &status, 0), pid);
        cr_expect_eq(status, which == 0 ? 0 : SIGSYS, "attempt %u: %#x", which, (unsigned)status);
    }
}

static bool optional_calls_fail(void)
{
    void *page = mmap(NULL, 1, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    return page != MAP_FAILED && madvise(page, 1, MADV_HUGEPAGE) != 0 &&
           mremap(page, 1, 2, MREMAP_MAYMOVE) == MAP_FAILED && open("/dev/null", O_RDONLY) < 0 &&
           prctl(PR_SET_DUMPABLE, 1, 0, 0, 0) != 0;
}

Test(module_rules, the_allocators_optional_system_calls_fail_without_killing_a_module)
{
    int status = -1;
    const pid_t pid = fork();
    if (pid == 0) {
        _exit(module_confine(3) && optional_calls_fail() ? 0 : 1);
    }
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_expect_eq(status, 0, "%#x", (unsigned)status);
}
#endif
