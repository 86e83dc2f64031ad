/* SPDX-License-Identifier: Apache-2.0 */
/* Serves the launcher's socket. Requests are rare and come only from root, so each is carried out
 * before the launcher does anything else. */
#include "hsm-sim/launcher/run_tamper.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/fsuid.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/location.h"
#include "host/mtk_claim.h"
#include "base/syserr.h"
#include "host/tpm.h"
#include "hsm-sim/exit.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/launcher/run_health.h"
#include "hsm-sim/launcher/run_mtk.h"

/* The text of a decommissioned member's hold. The operation alone is one bit from that of a member
 * in transport, whose MTK must not be erased. */
#define DECOMMISSIONED "decommissioned"

static void close_fd(int *fd)
{
    file_close(fd);
    *fd = -1;
}

static void remove_durably(const char *path)
{
    (void)unlink(path);
    (void)!file_sync_directory(".");
}

static void report(const struct run_tamper *t, enum err e)
{
    if (e != ERR_OK) {
        t->hooks.write_log(syserr_text(e), "- error", (int)e);
    }
}

/* The service's root cannot open the core's files, so it does that as the core's user. */
static void begin_as_core(const struct run_setup *s)
{
    if (s->isolated) {
        (void)setfsgid(s->gid[1]);
        (void)setfsuid(s->uid[1]);
    }
}

static void end_as_core(void)
{
    (void)setfsuid(geteuid());
    (void)setfsgid(getegid());
}

/* Opens a file for the key manager, whose own was deleted or replaced. */
static enum err give_file(const struct run_tamper *t, const struct control *m)
{
    REQUIRE(m->tag < CORE_FILES, ERR_MALFORMED);
    const char *path = core_file_path((enum core_file)m->tag);
    begin_as_core(t->setup);
    FD_SCOPED fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_NOCTTY | O_CLOEXEC, 0600);
    enum err e;
    if (fd < 0) {
        e = syserr("open %s", path);
    } else {
        e = file_sync_name(path);
    }
    end_as_core();
    TRY(e);
    if (m->tag == CORE_FILE_STATE_0) {
        (void)flock(fd, LOCK_EX | LOCK_NB); /* the key manager's lock on its state */
    }
    return control_send_file(t->channel, m, fd);
}

/* Handles a message that the key manager has sent unasked. Returns false for a reply. */
static bool take_unasked(struct run_tamper *t, const struct control *m)
{
    if (m->op == CONTROL_FAULT) {
        run_health_set_fault(m->tag);
    } else if (m->op == CONTROL_FILE) {
        const enum err e = give_file(t, m);
        if (e != t->file_error) { /* the request repeats until it succeeds */
            report(t, e);
        }
        t->file_error = e;
    }
    return m->op == CONTROL_FAULT || m->op == CONTROL_FILE;
}

/* Sends m to the key manager and replaces it by the reply. Skips stale replies. */
static enum err call_keymgr(struct run_tamper *t, struct control *m)
{
    m->tag = ++t->tag;
    TRY(control_send(t->channel, m));
    CONTROL_SCOPED reply = { .op = 0 };
    do {
        TRY(control_receive(t->channel, LIMIT_CONTROL_CORE_MS, &reply));
    } while (take_unasked(t, &reply) || reply.tag != t->tag);
    *m = reply;
    return m->error;
}

static void end_core(struct run_tamper *t)
{
    t->hooks.end_core();
    close_fd(&t->channel);
}

/* -- decommissioning -------------------------------------------------------------------------- */

/* The file of --mtk, or NULL. */
static const char *mtk_option(const struct run_setup *s)
{
    const char *option = strchr(s->mtk, '=');
    return option != NULL ? option + 1 : NULL;
}

/* Spares a file that another member uses too, and then says so in the reply's text. */
static enum err erase_mtk_file(const char *path, struct control *reply)
{
    char who[MTK_CLAIM_TEXT], text[LIMIT_CONTROL_TEXT + 1];
    mtk_claim_remove(path, ".");
    if (!mtk_claim_of_other(path, ".", who)) {
        return file_erase(path);
    }
    (void)snprintf(text, sizeof text, "%.160s was not erased, because it is also the MTK of %s",
                   path, who);
    control_set_text(reply, text, LIMIT_CONTROL_TEXT);
    return ERR_OK;
}

/* Erases the state and MTK files. */
static enum err erase_files(const struct run_setup *s, struct control *reply)
{
    const char *option = mtk_option(s);
    const char *const paths[] = { "core/state.0", "core/state.1", "core/mtk", option, NULL };
    enum err result = ERR_OK;
    begin_as_core(s);
    for (size_t i = 0; paths[i] != NULL; i++) {
        const enum err e =
            i <= CORE_FILE_STATE_1 ? file_erase(paths[i]) : erase_mtk_file(paths[i], reply);
        if (e != ERR_OK) {
            result = e;
        }
    }
    struct stat st;
    if (option != NULL && stat(option, &st) != 0) { /* the MTK's medium was removed */
        result = syserr("erase %s", option);
    }
    end_as_core();
    return result;
}

/* Erases the MTK from files and the TPM. A decommissioned member repeats this at each start. */
static enum err erase_mtk(const struct run_tamper *t, struct control *reply)
{
    struct tpm_index index;
    reply->text[0] = '\0';
    const enum err files = erase_files(t->setup, reply);
    if (reply->text[0] != '\0') {
        t->hooks.write_log(reply->text, "- warning", 0);
    }
    const enum err leftovers = tpm_erase_leftovers(".");
    const enum err e = tpm_index_load(TPM_FILE, &index);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        TRY(tpm_erase(&index));
        remove_durably(TPM_FILE);
    }
    TRY(leftovers);
    return files;
}

/* Completes a decommissioning after the key manager has erased its state. */
static enum err finish_decommission(struct run_tamper *t, struct control *m)
{
    const struct control hold = { .op = CONTROL_DECOMMISSION,
                                  .time_s = m->time_s,
                                  .text = DECOMMISSIONED };
    t->hold = hold.op;
    report(t, control_save(CONTROL_HOLD, &hold));
    t->pending.op = 0;
    remove_durably(CONTROL_PENDING);
    end_core(t);
    t->hooks.write_log("decommissioned the core; erasing", "the MTK", 0);
    return erase_mtk(t, m);
}

/* Starts a key manager for this one request. No worker runs meanwhile. */
static enum err call_new_keymgr(struct run_tamper *t, bool unaudited, struct control *m)
{
    end_core(t);
    t->unaudited = unaudited;
    t->hooks.start_keymgr();
    t->unaudited = false;
    const enum err e = call_keymgr(t, m);
    end_core(t);
    return e;
}

/* Only a key manager can check HSM policy 46, so one is started if none runs. If that fails, it is
 * started without its audit log, which may be the cause. */
static enum err on_decommission(struct run_tamper *t, struct control *m)
{
    if (t->hold == CONTROL_DECOMMISSION) {
        if (m->dry_run) {
            return ERR_OK;
        }
        return erase_mtk(t, m);
    }
    enum err e = call_keymgr(t, m);
    if (e == ERR_UNREACHABLE && t->hold == 0) {
        e = call_new_keymgr(t, false, m);
    }
    if (e == ERR_UNREACHABLE && t->hold == 0) {
        t->hooks.write_log("the core does not start; trying without", "its audit log", 0);
        e = call_new_keymgr(t, true, m);
    }
    TRY(e);
    if (m->dry_run) {
        return ERR_OK;
    }
    return finish_decommission(t, m);
}

/* -- tamper events ---------------------------------------------------------------------------- */

/* Stops the core's processes even if everything else fails, so that no key stays in memory. The
 * event stays pending until the next key manager runs, because that one may lack its MTK. */
static enum err on_tamper(struct run_tamper *t, struct control *m)
{
    const bool first = t->pending.op == 0;
    if (t->hold == CONTROL_DECOMMISSION) {
        m->op = CONTROL_DECOMMISSION;
        m->text[0] = '\0';
        return ERR_OK;
    }
    m->dry_run = false;
    t->hooks.write_log("tamper event:", m->text, 0);
    if (first) {
        t->pending = *m;
    }
    enum err saved = ERR_OK;
    if (first) {
        saved = control_save(CONTROL_PENDING, m);
    }
    t->hooks.end_workers();
    const enum err e = call_keymgr(t, m);
    if (e == ERR_OK && m->op == CONTROL_DECOMMISSION) {
        return finish_decommission(t, m);
    }
    if (first && e == ERR_OK) {
        t->pending.dry_run = true; /* the core has already recorded the event */
    }
    end_core(t);
    m->op = CONTROL_TAMPER;
    if (e == ERR_OK) {
        return ERR_OK;
    }
    return saved;
}

static void deliver_note(struct run_tamper *t)
{
    struct control m = { .op = 0 };
    if (control_load(CONTROL_NOTE, &m) == ERR_NOTFOUND) {
        return;
    }
    if (m.op != CONTROL_MTK_MOVED) {
        m = (struct control){ .op = CONTROL_MTK_MOVED, .text = CONTROL_NOTE " was damaged" };
    }
    if (call_keymgr(t, &m) == ERR_OK) {
        remove_durably(CONTROL_NOTE);
    }
}

/* An event that no core has confirmed must survive a restart, even if its file is lost now. */
static void keep_pending(struct run_tamper *t)
{
    struct control m;
    const uint64_t now_s = clock_wall_s(clock_system());
    if (t->pending.op == 0 || now_s == t->kept_s) {
        return;
    }
    t->kept_s = now_s;
    if (control_load(CONTROL_PENDING, &m) != ERR_OK &&
        control_save(CONTROL_PENDING, &t->pending) == ERR_OK) {
        t->hooks.write_log("rewrote the damaged or missing", CONTROL_PENDING, 0);
    }
}

static void deliver_pending(struct run_tamper *t)
{
    deliver_note(t);
    struct control m = t->pending;
    enum err e = ERR_NOTFOUND;
    if (m.op != 0) {
        e = call_keymgr(t, &m);
    }
    t->greeted = e != ERR_TIMEOUT;
    if (e == ERR_OK && m.op == CONTROL_DECOMMISSION) {
        report(t, finish_decommission(t, &m));
    } else if (e == ERR_OK) {
        t->pending.op = 0;
        remove_durably(CONTROL_PENDING);
    }
}

/* -- secure transport mode -------------------------------------------------------------------- */

/* After a successful dry run the hold stays even on failure: RECOVER handles every outcome. */
static enum err on_transport(struct run_tamper *t, struct control *m)
{
    const struct control hold = { .op = CONTROL_TRANSPORT, .time_s = m->time_s };
    CONTROL_SCOPED trial = *m;
    trial.dry_run = true;
    REQUIRE(t->hold != CONTROL_TRANSPORT, ERR_EXISTS);
    TRY(call_keymgr(t, &trial));
    if (m->dry_run) {
        return ERR_OK;
    }
    TRY(control_save(CONTROL_HOLD, &hold));
    t->hold = hold.op;
    t->hooks.end_workers();
    const enum err e = call_keymgr(t, m);
    end_core(t);
    t->hooks.write_log("entered secure transport mode:", err_name(e), (int)e);
    return e;
}

/* Leaves secure transport mode, even if CONTROL_HOLD was lost and the core fails to start. */
static enum err on_recover(struct run_tamper *t, struct control *m)
{
    struct control ping = { .op = CONTROL_TAMPER, .dry_run = true };
    const uint8_t before = t->hold;
    if (before == CONTROL_DECOMMISSION || call_keymgr(t, &ping) != ERR_UNREACHABLE) {
        return ERR_NOTFOUND;
    }
    end_core(t);
    t->hold = CONTROL_RECOVER;
    t->hooks.start_keymgr();
    const enum err e = call_keymgr(t, m);
    t->hold = e == ERR_OK || e == ERR_WRONG_STATE ? 0 : before;
    if (e == ERR_WRONG_STATE && t->pending.op == 0) {
        t->pending = (struct control){ .op = CONTROL_TAMPER,
                                       .time_s = m->time_s,
                                       .text = "the state was not sealed for transport" };
        report(t, control_save(CONTROL_PENDING, &t->pending));
    }
    if (t->hold == 0) {
        remove_durably(CONTROL_HOLD);
    }
    if (e != ERR_OK) {
        end_core(t);
    }
    t->hooks.write_log("recovery from secure transport mode:", err_name(e), (int)e);
    return e;
}

/* -- the socket ------------------------------------------------------------------------------- */

static enum err dispatch(struct run_tamper *t, struct control *m)
{
    m->time_s = clock_wall_s(clock_system());
    switch (m->op) {
        case CONTROL_TAMPER: return on_tamper(t, m);
        case CONTROL_DECOMMISSION: return on_decommission(t, m);
        case CONTROL_TRANSPORT: return on_transport(t, m);
        case CONTROL_RECOVER: return on_recover(t, m);
        default: return ERR_UNSUPPORTED;
    }
}

void run_tamper_serve(struct run_tamper *t)
{
    CONTROL_SCOPED m = { .op = 0 };
    struct ucred peer;
    socklen_t size = sizeof peer;
    if (!t->greeted && t->channel >= 0) {
        deliver_pending(t);
    }
    if (t->channel >= 0 && control_receive(t->channel, 0, &m) == ERR_OK) {
        (void)take_unasked(t, &m);
    }
    keep_pending(t);
    if (t->channel >= 0) {
        run_mtk_serve(t->setup);
    }
    FD_SCOPED fd = accept4(t->listener, NULL, NULL, SOCK_CLOEXEC);
    if (fd < 0 || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 ||
        (peer.uid != 0 && peer.uid != geteuid()) ||
        control_receive(fd, LIMIT_CONTROL_SEND_MS, &m) != ERR_OK) {
        return;
    }
    const uint32_t tag = m.tag;
    const enum err e = dispatch(t, &m);
    m.error = e;
    m.tag = tag;
    if (e != ERR_OK) {
        control_set_text(&m, syserr_text(e), LIMIT_CONTROL_TEXT);
    }
    report(t, control_send(fd, &m));
}

static bool state_is_erased(const struct run_setup *s)
{
    bool erased = true;
    begin_as_core(s);
    for (enum core_file file = CORE_FILE_STATE_0; file <= CORE_FILE_STATE_1; file++) {
        struct stat st;
        if (stat(core_file_path(file), &st) == 0 ? st.st_size > 0 : errno != ENOENT) {
            erased = false;
        }
    }
    end_as_core();
    return erased;
}

/* Damage must never turn a hold into an erasure, so one that is in doubt counts as transport. */
static void load_hold(struct run_tamper *t)
{
    struct control hold = { .time_s = clock_wall_s(clock_system()) };
    if (control_load(CONTROL_HOLD, &hold) == ERR_NOTFOUND) {
        return;
    }
    const bool retired = strcmp(hold.text, DECOMMISSIONED) == 0 ||
                         (hold.op != CONTROL_TRANSPORT && state_is_erased(t->setup));
    t->hold = retired ? CONTROL_DECOMMISSION : CONTROL_TRANSPORT;
    if (hold.op != t->hold) {
        hold.op = t->hold;
        t->hooks.write_log("rewriting the damaged", CONTROL_HOLD, 0);
        report(t, control_save(CONTROL_HOLD, &hold));
    }
    t->hooks.write_log("the core is not started: it is",
                       retired ? "decommissioned" : "in secure transport mode", 0);
    if (retired) {
        report(t, erase_mtk(t, &hold));
    }
}

/* A new core would generate its MTK into that file. An existing one starts wherever its MTK is. */
static void refuse_volatile_mtk(const struct run_setup *s)
{
    const char *path = mtk_option(s);
    struct stat st;
    if (path == NULL || access(TPM_FILE, F_OK) == 0 || !state_is_erased(s)) {
        return;
    }
    begin_as_core(s);
    const bool is_empty = stat(path, &st) == 0 && st.st_size == 0;
    end_as_core();
    const char *risk = is_empty ? location_text(location_risk(path, "core")) : NULL;
    if (risk != NULL) {
        (void)fprintf(stderr,
                      "ringkeep-run: the file for a new MTK, %s, is %s; mount its medium, or "
                      "choose a path on a disk\n",
                      path, risk);
        exit(HSM_CONFIG);
    }
}

/* Listens before reading CONTROL_PENDING, so that no event is missed: `tamper signal` writes that
 * file itself only while it cannot connect. */
void run_tamper_open(struct run_tamper *t,
                     const struct run_setup *s,
                     const struct run_tamper_hooks *hooks)
{
    const struct sockaddr_un address = { .sun_family = AF_UNIX, .sun_path = CONTROL_SOCKET };
    *t = (struct run_tamper){ .setup = s, .hooks = *hooks, .channel = -1, .given = { -1, -1 } };
    t->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    (void)unlink(CONTROL_SOCKET);
    while (t->listener >= 0 &&
           bind(t->listener, (const struct sockaddr *)&address, sizeof address) != 0) {
        run_setup_await_space("cannot listen on", CONTROL_SOCKET);
    }
    if (t->listener < 0 || chmod(CONTROL_SOCKET, 0600) != 0 ||
        listen(t->listener, LIMIT_CONTROL_WAITING) != 0) {
        run_setup_refuse("cannot listen on", CONTROL_SOCKET);
    }
    t->pending =
        (struct control){ .time_s = clock_wall_s(clock_system()), .text = "unreadable event" };
    if (control_load(CONTROL_PENDING, &t->pending) != ERR_NOTFOUND) {
        t->pending.op = CONTROL_TAMPER;
    } else {
        t->pending.op = 0;
    }
    t->pending.dry_run = false;
    load_hold(t);
    if (t->hold == 0) {
        refuse_volatile_mtk(s);
    }
}

/* A weak binding is only reported: the TPM has the only copy of the MTK. */
static void check_binding(const struct run_tamper *t, const struct tpm_index *index)
{
    enum tpm_binding binding = TPM_BOUND;
    const enum err e = tpm_binding(index, &binding);
    report(t, e);
    if (binding == TPM_BOUND && strcmp(index->pcrs, TPM_PCRS_SECURE_BOOT) == 0 &&
        access(TPM_FILE_CHOSEN, F_OK) != 0) {
        binding = TPM_UNCHOSEN;
    }
    if (e == ERR_OK && binding != TPM_BOUND) {
        t->hooks.write_log(tpm_binding_warning(binding), "- warning", (int)binding);
        run_health_set_binding(binding);
    }
}

/* ERR_NOTFOUND: the MTK is not in a TPM. */
static enum err fetch_mtk(struct run_tamper *t, bool *transient)
{
    struct tpm_index index;
    TRY(tpm_index_load(TPM_FILE, &index));
    const enum err e = tpm_fetch(&index, &t->given[1]);
    *transient = tpm_failure_is_transient();
    REQUIRE(e != ERR_NOTFOUND, ERR_IO);
    TRY(e);
    check_binding(t, &index);
    return ERR_OK;
}

/* Claims the MTK's file, and judges its location. Its directory may admit only the core, and the
 * directories above the member's only the launcher. */
static enum launcher_mtk examine_file(const struct run_tamper *t)
{
    const char *path = mtk_option(t->setup);
    char who[MTK_CLAIM_TEXT];
    if (path == NULL) {
        return LAUNCHER_MTK_OWN;
    }
    begin_as_core(t->setup);
    mtk_claim_add(path, ".");
    const bool shared = mtk_claim_of_other(path, ".", who);
    end_as_core();
    if (shared) {
        t->hooks.write_log("warning: this member's MTK file is also that of", who, 0);
    }
    const enum location location = location_judge(path, "core");
    if (location_is_volatile(location)) {
        t->hooks.write_log("warning: the MTK is", location_text(location), 0);
        return (enum launcher_mtk)(LAUNCHER_MTK_VOLATILE + location);
    }
    const bool apart = location == LOCATION_APART || location == LOCATION_SYSTEM;
    return apart ? LAUNCHER_MTK_APART : LAUNCHER_MTK_OTHER;
}

enum err run_tamper_before_start(struct run_tamper *t, bool *transient)
{
    int pair[2];
    *transient = false;
    close_fd(&t->channel);
    const enum err e = fetch_mtk(t, transient);
    const bool failed = e != ERR_OK && e != ERR_NOTFOUND;
    run_health_set_fault(failed && !*transient ? CORE_FAULT_TPM : CORE_FAULT_NONE);
    const enum launcher_mtk mtk = e == ERR_NOTFOUND ? examine_file(t) : LAUNCHER_MTK_APART;
    const enum run_mtk_source source = e == ERR_NOTFOUND ? RUN_MTK_FILE : RUN_MTK_TPM;
    run_health_set_mtk(mtk);
    run_mtk_watch(mtk == LAUNCHER_MTK_APART ? source : RUN_MTK_UNWATCHED);
    REQUIRE(!failed, e);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
        run_setup_refuse("cannot create", "a socket pair");
    }
    t->channel = pair[0];
    t->given[0] = pair[1];
    const char *start = "unaudited";
    if (!t->unaudited) {
        if (t->restarted) {
            start = "again";
        } else {
            start = "first";
        }
    }
    (void)snprintf(t->argument, sizeof t->argument, "%s%s",
                   t->hold == CONTROL_RECOVER ? "recover" : start, e == ERR_OK ? ",tpm" : "");
    t->restarted = true;
    t->greeted = false;
    return ERR_OK;
}

void run_tamper_after_start(struct run_tamper *t)
{
    close_fd(&t->given[0]);
    close_fd(&t->given[1]);
}
