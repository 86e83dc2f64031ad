/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the launcher's cgroup reader and the messages between two launchers, in a temporary
 * directory. An even first byte selects the former. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/file.h"
#include "base/syserr.h"
#include "hsm-sim/launcher/run_link.h"
#include "hsm-sim/launcher/run_resources.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/keyring_fixture.h"

#define RING_FDS (3u * LIMIT_WORKERS)
#define MESSAGES 4u

static char root[] = "/tmp/fuzz-launcher.XXXXXX";

static void remove_root(void)
{
    fixture_remove(root);
}

static int open_root(void)
{
    static const char *const directories[] = { "proc",   "proc/self",     "sys",
                                               "sys/fs", "sys/fs/cgroup", "sys/fs/cgroup/a" };
    static int fd = -1;
    if (fd < 0) {
        fuzz_must(mkdtemp(root) != NULL && atexit(remove_root) == 0, "a directory");
        fd = open(root, O_PATH | O_CLOEXEC);
        for (size_t i = 0; i < sizeof directories / sizeof directories[0]; i++) {
            fuzz_must(mkdirat(fd, directories[i], 0700) == 0, "a subdirectory");
        }
    }
    return fd;
}

/* The input holds the contents of these files, separated by '|'. */
static void read_cgroups(struct fuzz_input *in)
{
    static const char *const files[] = {
        "proc/self/cgroup",
        "sys/fs/cgroup/cpu.max",
        "sys/fs/cgroup/memory.max",
        "sys/fs/cgroup/a/memory.swap.max",
        "sys/fs/cgroup/a/cpu.cfs_quota_us",
        "sys/fs/cgroup/a/cpu.cfs_period_us",
        "sys/fs/cgroup/a/memory.limit_in_bytes",
    };
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        const uint8_t *end = in->left > 0 ? memchr(in->at, '|', in->left) : NULL;
        const struct bytes text = fuzz_bytes(in, end != NULL ? (size_t)(end - in->at) : in->left);
        FD_SCOPED fd = openat(open_root(), files[i], O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        fuzz_must(file_write(fd, text) == ERR_OK && ftruncate(fd, (off_t)text.size) == 0,
                  "a cgroup file");
        (void)fuzz_u8(in);
    }
    const struct run_resources r = run_resources_read(root);
    const unsigned workers = run_resources_workers(&r);
    fuzz_must(workers >= 1 && workers <= LIMIT_WORKERS && workers <= r.processors,
              "any limits give a valid number of workers");
}

/* Sends one message of the input: u8 number of descriptors, u16 size, bytes. */
static void send_message(int to, struct fuzz_input *in)
{
    const size_t count = fuzz_u8(in) % (RING_FDS + 4);
    const struct bytes data = fuzz_bytes(in, fuzz_u16(in) % (2 * sizeof(struct run_link_state)));
    const int fd = open_root();
    const struct cmsghdr head = { .cmsg_len = CMSG_LEN(count * sizeof fd),
                                  .cmsg_level = SOL_SOCKET,
                                  .cmsg_type = SCM_RIGHTS };
    _Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE((RING_FDS + 3) * sizeof fd)] = { 0 };
    uint8_t copy[2 * sizeof(struct run_link_state)];
    struct iovec io = { memcpy(copy, data.data, data.size), data.size };
    /* An empty message reads as the end of the connection, which carries no descriptors. */
    const struct msghdr m = { .msg_iov = &io,
                              .msg_iovlen = 1,
                              .msg_control = control,
                              .msg_controllen =
                                  count > 0 && data.size > 0 ? CMSG_SPACE(count * sizeof fd) : 0 };
    memcpy(control, &head, sizeof head);
    for (size_t i = 0; i < count; i++) {
        memcpy(control + CMSG_LEN(i * sizeof fd), &fd, sizeof fd);
    }
    fuzz_must(sendmsg(to, &m, MSG_NOSIGNAL) >= 0, "a message is sent");
}

static void receive_messages(struct fuzz_input *in)
{
    static const struct run_setup setup = { .part = RUN_DAEMON };
    int ends[2], rings[LIMIT_WORKERS][3];
    fuzz_must(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, ends) == 0, "a socket pair");
    FD_SCOPED core = ends[0];
    FD_SCOPED before = open(".", O_PATH | O_CLOEXEC);
    struct run_link l = { .setup = &setup, .listener = -1, .peer = ends[1] };
    memset(rings, 0xff, sizeof rings);
    for (unsigned i = 0; i < MESSAGES && in->left > 0; i++) {
        send_message(core, in);
    }
    fuzz_must(fchdir(open_root()) == 0, "the launcher's directory");
    const enum err e = run_link_receive(&l, rings);
    fuzz_must(fchdir(before) == 0, "the fuzzer's directory");
    fuzz_must(l.state.workers <= LIMIT_WORKERS && (e != ERR_OK || l.state.workers > 0),
              "the number of workers is valid");
    for (unsigned i = 0; i < RING_FDS; i++) {
        fuzz_must(i / 3 >= l.state.workers || rings[i / 3][i % 3] >= 0, "each worker has its ring");
        file_close(&rings[i / 3][i % 3]);
    }
    run_link_disconnect(&l);
    syserr_clear();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    (fuzz_u8(&in) % 2 == 0 ? read_cgroups : receive_messages)(&in);
    return 0;
}

void fuzz_seeds(void)
{
    const struct control event = { .op = CONTROL_TAMPER, .time_s = 7, .text = "lid" };
    struct run_link_state state = { .version = 1, .workers = 2 };
    uint8_t script[1 + 2 * (3 + sizeof state)] = { 1, 6 };
    for (uint8_t *at = script + 1; at < script + sizeof script; at += 3 + sizeof state) {
        put_u16(at + 1, sizeof state);
        memcpy(at + 3, &state, sizeof state);
        state.file[1].size = (uint32_t)control_encode(&event, state.file[1].data);
    }
    fuzz_seed("link", bytes_of(script, sizeof script));
    fuzz_seed("cgroup1", bytes_of_text("04:a:/b\n||||150000\n|100000\n|268435456\n"));
    fuzz_seed("cgroup2", bytes_of_text("00::/a/b\n|250000 100000\n|max\n|0\n"));
}
