/* SPDX-License-Identifier: Apache-2.0 */
/* Implements `ringkeepd --recover`, which continues a cluster from one member after permanent loss
 * of the quorum. It exits with _exit because libraft is not closed. */
#include "appliance/recover.h"

#include <errno.h>
#include <jansson.h>
#include <netdb.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "appliance/rollover/rollover.h"
#include "appliance/state/recovered.h"
#include "base/address.h"
#include "base/crypt/digest.h"
#include "base/random.h"
#include "base/syserr.h"
#include "base/utc.h"
#include "keyring/store/store.h"
#include "cluster/cluster.h"
#include "proto/answer_json.h"
#include "proto/epoch.h"
#include "raft-glue/recover.h"

#include <command.pb-c.h>

enum { DONE = 0, REFUSED = 1, FAILED = 70 };
#define CONFIRM_CODE_SIZE 17u /* 16 hex digits and a NUL */

static json_t *answer; /* collects the report for --json; otherwise NULL */

__attribute__((format(printf, 1, 2))) static void print(const char *format, ...)
{
    va_list list;
    va_start(list, format);
    if (answer == NULL) {
        (void)vfprintf(stdout, format, list);
    } else {
        json_t *more = json_vsprintf(format, list);
        const char *before = json_string_value(json_object_get(answer, "report"));
        (void)json_object_set_new(answer, "report",
                                  json_pack("s+", before, json_string_value(more)));
        json_decref(more);
    }
    va_end(list);
}

_Noreturn static void end(int code)
{
    if (answer != NULL && json_dumpf(answer, stdout, JSON_ENSURE_ASCII) == 0) {
        (void)fputc('\n', stdout);
    }
    (void)fflush(NULL);
    _exit(code);
}

_Noreturn static void give_up(int code, const char *text)
{
    (void)fprintf(stderr, "error: %s\n", text);
    (void)json_object_update_new(answer,
                                 answer_json_failure(code == REFUSED ? ERR_REFUSED : ERR_IO, text));
    end(code);
}

/* -- detecting running members -- */

/* Whether a connection to the address succeeds within LIMIT_CONNECT_MS. */
static bool can_connect(int family, const struct sockaddr *address, socklen_t size)
{
    int error = 0;
    socklen_t error_size = sizeof error;
    const int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return false;
    }
    bool connected = connect(fd, address, size) == 0;
    if (!connected && errno == EINPROGRESS) {
        struct pollfd p = { .fd = fd, .events = POLLOUT };
        connected = poll(&p, 1, (int)LIMIT_CONNECT_MS) == 1 &&
                    getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &error_size) == 0 && error == 0;
    }
    (void)close(fd);
    return connected;
}

static bool answers(const char *address)
{
    char host[LIMIT_ADDRESS], port[16];
    unsigned number = 0;
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *found = NULL;
    if (address_split(address, host, sizeof host, &number) != ERR_OK) {
        return false;
    }
    (void)snprintf(port, sizeof port, "%u", number);
    if (getaddrinfo(host, port, &hints, &found) != 0) {
        return false;
    }
    bool connected = false;
    for (const struct addrinfo *a = found; a != NULL && !connected; a = a->ai_next) {
        connected = can_connect(a->ai_family, a->ai_addr, a->ai_addrlen);
    }
    freeaddrinfo(found);
    return connected;
}

static bool is_running(const struct settings *s, const struct cluster_survivor *r)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    const size_t length = strlen(s->socket);
    if (length < sizeof address.sun_path) {
        memcpy(address.sun_path, s->socket, length);
        if (can_connect(AF_UNIX, (const struct sockaddr *)&address, sizeof address)) {
            return true;
        }
    }
    return r != NULL && answers(r->peer_address);
}

/* Refuses recovery while any member is running, since it would continue the old cluster. */
static void require_all_stopped(const struct settings *s, const struct cluster_survivor *r)
{
    char text[512];
    if (is_running(s, r)) {
        give_up(REFUSED, "this member is running: stop it first");
    }
    for (unsigned i = 0; i < r->others; i++) {
        if (answers(r->other[i].peer_address)) {
            (void)snprintf(
                text, sizeof text,
                "member %s responds at %s: cannot recover while another member is running; start "
                "members until there is a quorum, or stop those that you are abandoning",
                r->other[i].name, r->other[i].peer_address);
            give_up(REFUSED, text);
        }
    }
}

/* -- what may be lost ---------------------------------------------------------------------- */

/* Derives the code from the cluster, epoch and last log entry, so that an outdated code fails. */
static void make_confirm_code(const struct cluster_survivor *r, char out[CONFIRM_CODE_SIZE])
{
    uint8_t last[16], sum[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1];
    put_u64(last, r->last.term);
    put_u64(last + 8, r->last.index);
    const struct bytes chunks[] = { bytes_of(r->cluster_id, ID_SIZE),
                                    bytes_of(r->recovery_epoch, ID_SIZE),
                                    bytes_of(last, sizeof last) };
    digest_sha256(chunks, 3, sum);
    (void)snprintf(out, CONFIRM_CODE_SIZE, "%s",
                   hex_from(bytes_of(sum, CONFIRM_CODE_SIZE / 2), hex));
}

static void show_time(const char *path)
{
    struct stat st;
    char text[40] = "never";
    if (stat(path, &st) == 0) {
        (void)utc_format((uint64_t)st.st_mtime, "%Y-%m-%d %H:%M:%S UTC", text, sizeof text);
    }
    print("last known state of the other members, recorded at %s:\n", text);
}

static void show_other(const struct cluster_survivor *r, const struct cluster_other *o)
{
    if (!o->known || o->stored.index == 0) {
        print("  %-12s log position unknown\n", o->name);
        return;
    }
    const bool more = recover_has_more(o->stored, r->last);
    print("  %-12s last entry %llu of term %llu%s\n", o->name, (unsigned long long)o->stored.index,
          (unsigned long long)o->stored.term,
          more ? ": AHEAD OF THIS MEMBER; its extra entries are lost if you continue" : "");
}

static void show(const struct cluster_survivor *r)
{
    bool more = false;
    print("member %s, last entry %llu of term %llu, applied up to %llu\n", r->name,
          (unsigned long long)r->last.index, (unsigned long long)r->last.term,
          (unsigned long long)r->applied_index);
    if (r->log_damage[0] != '\0') {
        print("its log is damaged (%s). Its store passes the check, so a new log is built from the "
              "store and the intact entries that follow it. Later entries are lost.\n",
              r->log_damage);
    }
    show_time(r->rollback_path);
    for (unsigned i = 0; i < r->others; i++) {
        show_other(r, &r->other[i]);
        more = more || recover_has_more(r->other[i].stored, r->last);
    }
    print("%s. Writes that the others acknowledged after their last contact with this member are "
          "lost.\n",
          more || r->log_damage[0] != '\0'
              ? "acknowledged writes after this member's last entry may be lost"
              : "this member has every entry that it knows of");
    if (r->pending) {
        print("this member was already recovered and has not been leader since.\n");
    }
    print(
        "Compare all surviving members, and recover the one whose last entry has the highest term "
        "and,\n"
        "among those, the highest index. All other members must join again under new ids; never "
        "start\n"
        "them with their current data.\n");
}

/* Warns if the core may lack the SMK. Not an error: an SMK restore starts from such a member. */
static void show_smk(const struct settings *s, struct store *store)
{
    ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
    if (query_cluster_now(store, &c) != ERR_OK) {
        give_up(FAILED, "cannot read the store: run ringkeep check on this member's directory");
    }
    if (rollover_is_erased(s)) {
        print(
            "WARNING: this member's core was erased, so it lacks the SMK of its data.\n"
            "Without it, the recovered cluster can use NO KEY. Recover a member that has the SMK.\n"
            "If none has it, continue only with an SMK backup; otherwise restore a full backup.\n");
        return;
    }
    const enum err e = rollover_check_held(s, c);
    if (e == ERR_WRONG_KEY || (e != ERR_OK && rollover_of(c)->has_previous)) {
        print(
            "WARNING: after an SMK rollover, this member's core %s the SMK of its data.\n"
            "Without it, the recovered cluster can use NO KEY. Recover another member, or restore "
            "a backup.\n"
            "If you continue, erase no other member until ringkeep status shows that this one "
            "serves.\n",
            e == ERR_WRONG_KEY ? "lacks" : "may lack");
    }
}

/* -- recovering -- */

/* If running as root, switches to the directory's owner, so that the daemon owns new files. */
static void become_owner(const char *directory)
{
    struct stat st;
    if (geteuid() != 0 || stat(directory, &st) != 0 || st.st_uid == 0) {
        return;
    }
    if (setgid(st.st_gid) != 0 || setuid(st.st_uid) != 0) {
        give_up(FAILED, "cannot switch to the user that owns the data");
    }
}

/* Returns only if the code matches. If none was given, prints the expected code and exits. */
static void check_confirm_code(const char *confirm_code, const char *wanted)
{
    if (confirm_code != NULL && strcmp(confirm_code, wanted) == 0) {
        return;
    }
    if (confirm_code != NULL) {
        give_up(REFUSED, "the confirmation code does not match this state: run the command without "
                         "a code first");
    }
    print("Nothing was changed. To continue, repeat the command with the confirmation code %s\n",
          wanted);
    (void)json_object_set_new(answer, "confirmation_code", json_string(wanted));
    end(DONE);
}

/* Comes first, so that no recovery goes unrecorded. */
static void save_for_audit(const struct settings *s,
                           const uint8_t epoch[ID_SIZE],
                           uint64_t last_index)
{
    struct recovered r;
    memcpy(r.epoch, epoch, ID_SIZE);
    put_u64(r.time_s, clock_wall_s(clock_system()));
    put_u64(r.last_index, last_index);
    const enum err e = recovered_save(s->store, &r);
    if (e != ERR_OK) {
        give_up(FAILED, syserr_text(e));
    }
}

static void show_next_steps(const struct settings *s, const char *name)
{
    print("Done: a new recovery epoch with %s as its only voter. ", name);
    if (rollover_is_erased(s)) {
        print("Start it, run ringkeep init LABEL unless its core is initialized, and run ringkeep "
              "smk restore SLOT.\n"
              "Then join the other members again with empty cores and directories.\n");
    } else {
        print("Start it and run ringkeep cluster unseal.\n"
              "Then run ringkeep member delete for each lost member, and join them again with "
              "empty cores and directories.\n");
    }
    print(
        "All logins and activations have ended: run ringkeep role activate for each quorum role.\n"
        "On each client, run ringkeep client trust with the trust_fingerprint of ringkeep ca "
        "rotate status.\n");
}

_Noreturn void recover_main(const struct settings *s, const char *confirm_code, bool json)
{
    static struct cluster_survivor remains; /* 6 KiB, kept off the stack */
    struct store *store = NULL;
    char text[512] = "", wanted[CONFIRM_CODE_SIZE];
    uint8_t recovery_epoch[ID_SIZE];
    if (json) {
        answer = json_pack("{sb ss}", "ok", 1, "report", "");
    } else {
        answer = NULL;
    }
    become_owner(access(s->raft, F_OK) == 0 ? s->raft : s->store);
    if (is_running(s, NULL)) {
        give_up(REFUSED, "this member is running: stop it first");
    }
    const enum err opened = store_open(s->store, &store);
    if (opened != ERR_OK) {
        (void)snprintf(text, sizeof text, "the store cannot be opened: %s", syserr_text(opened));
        give_up(FAILED, text);
    }
    if (cluster_inspect(store, s->raft, &remains, text, sizeof text) != ERR_OK) {
        give_up(REFUSED, text);
    }
    show(&remains);
    show_smk(s, store);
    require_all_stopped(s, &remains);
    make_confirm_code(&remains, wanted);
    check_confirm_code(confirm_code, wanted);
    epoch_next(remains.recovery_epoch, clock_wall_s(clock_system()), random_system(),
               recovery_epoch);
    save_for_audit(s, recovery_epoch, remains.last.index);
    if (cluster_recover(store, s->raft, recovery_epoch, text, sizeof text) != ERR_OK) {
        give_up(FAILED, text);
    }
    show_next_steps(s, remains.name);
    end(DONE);
}
