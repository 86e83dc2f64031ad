/* SPDX-License-Identifier: Apache-2.0 */
/* Messages from root to the launcher and on to the key manager, which bypass the daemon, and the
 * launcher's files that each hold one. Thread-safe.
 *
 * `run.sock` is a SOCK_SEQPACKET socket with mode 0600. The launcher forwards each request on a
 * socket pair that only the key manager shares. Requests and replies are: u8 1, u8 operation,
 * u16 dry run, u32 error, u32 tag, u64 time, and up to 400 bytes of text. These files are in the
 * member's directory:
 *
 *   `tamper.pending`
 *       An event's message. No worker starts until a new key manager confirms it.
 *   `core.hold`
 *       A transport message without text, or a decommission message. The core is not started.
 *   `tpm.pending`
 *       The last move of the MTK, for the audit log
 *   `mtk.tpm`
 *       One line: the NV index, the PCRs and the TCTI
 *   `mtk.tpm.next`, `mtk.tpm.previous`
 *       The same for the new and the former index of an unfinished move. Each is erased unless
 *       `mtk.tpm` names it too. */
#ifndef RINGKEEP_BASE_CONTROL_H
#define RINGKEEP_BASE_CONTROL_H

#include "base/bytes.h"
#include "base/limits.h"

/* File names in the member's directory. */
#define CONTROL_SOCKET "run.sock"
#define CONTROL_PENDING "tamper.pending" /* an event that no restarted core has confirmed */
#define CONTROL_HOLD "core.hold"         /* TRANSPORT or DECOMMISSION: the core stays down */
#define CONTROL_NOTE "tpm.pending"       /* a move of the MTK that is not yet audited */

#define CONTROL_HEAD 20u
#define CONTROL_MAX (CONTROL_HEAD + LIMIT_CONTROL_TEXT)
#define CONTROL_STRING 32u /* hex digits of a transport string */

enum control_op {
    CONTROL_TAMPER = 1,       /* text: the reason */
    CONTROL_DECOMMISSION = 2, /* also the reply to a TAMPER that has erased the core */
    CONTROL_TRANSPORT = 3,    /* text: the transport string; in the reply, the verification */
    CONTROL_RECOVER = 4,      /* text: as for CONTROL_TRANSPORT */
    CONTROL_MTK_MOVED = 5,    /* text: the MTK's new location */
    /* The key manager sends these unasked. See base/core_damage.h. */
    CONTROL_FAULT = 6, /* tag: the enum core_fault for which it exits; no reply */
    CONTROL_FILE = 7   /* tag: the enum core_file that it needs; the reply has a descriptor */
};

struct control {
    uint8_t op;
    bool dry_run;
    enum err error; /* a reply's result; its text may add the cause */
    uint32_t tag;   /* matches a reply to its request */
    uint64_t time_s;
    char text[LIMIT_CONTROL_TEXT + 1]; /* without control characters */
};
void control_wipe(struct control *m);
#define CONTROL_SCOPED __attribute__((cleanup(control_wipe))) struct control

/* Sets the text, cut to max_size bytes at a UTF-8 boundary, with control characters blanked. */
void control_set_text(struct control *m, const char *text, size_t max_size);
size_t control_encode(const struct control *m, uint8_t out[CONTROL_MAX]);
enum err control_decode(struct bytes b, struct control *out) MUST_USE;

/* These use a SOCK_SEQPACKET socket. ERR_UNREACHABLE if closed; ERR_TIMEOUT, ERR_MALFORMED. */
enum err control_send(int fd, const struct control *m) MUST_USE;
enum err control_receive(int fd, unsigned wait_ms, struct control *out) MUST_USE;
/* The same with a descriptor. control_receive_file does not wait, and sets *file to a descriptor
 * that the caller closes, or to -1. */
enum err control_send_file(int fd, const struct control *m, int file) MUST_USE;
enum err control_receive_file(int fd, struct control *out, int *file) MUST_USE;

enum err control_save(const char *path, const struct control *m) MUST_USE;
/* ERR_NOTFOUND: there is no such file. */
enum err control_load(const char *path, struct control *out) MUST_USE;

#endif
