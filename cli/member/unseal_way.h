/* SPDX-License-Identifier: Apache-2.0 */
/* A way is a named pair of shell commands that encrypt and decrypt an unseal key, from standard
 * input to standard output. This module reads the ways, and runs such commands. */
#ifndef RINGKEEP_CLI_MEMBER_UNSEAL_WAY_H
#define RINGKEEP_CLI_MEMBER_UNSEAL_WAY_H

#include "cli/internal.h"
#include "host/auto_unseal.h"

#define WAYS_FILE "/etc/ringkeep/unseal.conf"
#define WAY_SYSTEMD "systemd" /* the default way, which needs no commands */
#define WAY_NAME 32           /* without a suffix, because a message quotes it */
#define WAY_COMMAND 1024u
#define WAY_OUTPUT_MAX 16384u
#define WAY_RUN_MS 30000u
#define WAY_POLL_MS 20
#define WAY_FAILURE 160u

struct ways {
    unsigned count;
    bool is_implied; /* no file names them */
    struct way {
        char name[WAY_NAME + 1];
        char encrypt[WAY_COMMAND], decrypt[WAY_COMMAND]; /* both empty for the default way */
    } way[UNSEAL_WAYS];
};
/* Reads the file in `path`. If that is NULL, reads WAYS_FILE, whose absence means the default way.
 * After a failure there is no way. */
enum err ways_read(struct cli *s, const char *path, struct ways *out) MUST_USE;

struct way_run {
    pid_t pid; /* 0 unless it runs */
    int out, err;
    uint64_t end_ms;
    struct secret output;
    size_t size;
    char line[512]; /* the last one on standard error */
    size_t column;
    char failure[WAY_FAILURE]; /* once it has ended: empty, or what went wrong */
};
/* r must be {0} or an earlier run. A command that cannot start has ended with a failure. */
void way_start(struct way_run *r, const char *command, struct bytes input);
/* Collects the output without waiting, and kills a command that exceeds a bound. */
bool way_has_ended(struct way_run *r);
/* Waits for the end, and returns whether the command has succeeded. */
bool way_finish(struct way_run *r);
/* Kills the command, and wipes its output. */
void way_drop(struct way_run *r);
#define WAY_RUN_SCOPED __attribute__((cleanup(way_drop))) struct way_run
static inline struct bytes way_output(const struct way_run *r)
{
    return bytes_of(r->output.data, r->size);
}

/* These start `systemd-creds` for a credential with this name. It is bound to the TPM's registers
 * in the mask `pcrs` or, with 0, to one that never changes. */
void way_start_systemd_encrypt(struct way_run *r,
                               const char *name,
                               uint64_t pcrs,
                               struct bytes plain);
void way_start_systemd_decrypt(struct way_run *r, const char *name, struct bytes credential);
/* The registers of boot measurements to which a credential is bound, as a mask. */
uint64_t way_systemd_pcrs(struct bytes credential);

#endif
