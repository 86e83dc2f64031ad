/* SPDX-License-Identifier: Apache-2.0 */
/* Runs tpm2-tools, and reads and writes the file that names the MTK's index. */
#include "base/tpm.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/syserr.h"

#define TEXT (sizeof(struct tpm_index) + 1)
#define NOT_INSTALLED 127
#define STEP_MS 5u

bool tpm_pcrs_valid(const char *text)
{
    for (unsigned count = 0; count < 8; count++) {
        const size_t digits = strspn(text, "0123456789");
        if (digits == 0 || digits > 2 || (digits == 2 && text[0] == '0') ||
            strtoul(text, NULL, 10) > 23) {
            return false;
        }
        if (text[digits] != ',') {
            return text[digits] == '\0';
        }
        text += digits + 1;
    }
    return false;
}

enum err tpm_index_parse(struct bytes text, struct tpm_index *out)
{
    char line[TEXT] = "";
    int end = 0;
    if (text.size == 0 || text.size >= sizeof line) {
        return ERR_MALFORMED;
    }
    memcpy(line, text.data, text.size);
    const bool valid = sscanf(line, "%10[0-9a-fx]%*1[ ]%63[0-9,]%*1[ ]%255[^\r\n] %n", out->index,
                              out->pcrs, out->tcti, &end) == 3 &&
                       (size_t)end == text.size && strlen(out->index) == 10 &&
                       strncmp(out->index, "0x01", 4) == 0 && tpm_pcrs_valid(out->pcrs);
    return valid ? ERR_OK : ERR_MALFORMED;
}

enum err tpm_index_load(const char *path, struct tpm_index *out)
{
    char text[TEXT];
    size_t size = 0;
    FD_SCOPED fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT ? ERR_NOTFOUND : syserr("open %s", path);
    }
    TRY(file_read(fd, text, sizeof text, &size));
    return tpm_index_parse(bytes_of(text, size), out) == ERR_OK
               ? ERR_OK
               : syserr_code(0, "use %s: it must have one line, INDEX PCRS TCTI", path);
}

enum err tpm_index_save(const char *path, const struct tpm_index *t)
{
    char text[TEXT];
    (void)snprintf(text, sizeof text, "%s %s %s\n", t->index, t->pcrs, t->tcti);
    return file_replace(path, bytes_of_text(text), 0600);
}

/* -- tpm2-tools ------------------------------------------------------------------------------- */

/* The environment is replaced, because TSS2_LOG would trace the key. */
__attribute__((noreturn)) static void become(const struct tpm_index *t,
                                             const char *const *argv,
                                             const int fds[3])
{
    char tcti[sizeof t->tcti + 16], quiet[] = "TSS2_LOG=all+none";
    char *const environment[] = { tcti, quiet, NULL };
    (void)snprintf(tcti, sizeof tcti, "TPM2TOOLS_TCTI=%s", t->tcti);
    if (dup2(fds[0], 0) >= 0 && dup2(fds[1], 1) >= 0 && dup2(fds[2], 2) >= 0) {
        (void)execvpe(argv[0], (char *const *)(uintptr_t)argv, environment);
    }
    _exit(NOT_INSTALLED);
}

static const char *explain(char *output)
{
    static const char *const causes[][2] = {
        { "policy check failed",
          "the PCRs have changed since enrollment; boot the enrolled firmware and settings" },
        { "handle is not correct",
          "this TPM has no such index; it is another TPM, or the index was erased" },
        { "Could not load tcti", "the TPM does not answer; check the device and its permissions" },
        { "authorization failure",
          "the TPM's owner hierarchy has a password; unset it with tpm2_changeauth" },
    };
    for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++) {
        if (strstr(output, causes[i][0]) != NULL) {
            return causes[i][1];
        }
    }
    output[strcspn(output, "\n")] = '\0';
    return output;
}

/* in and out may be -1. `doing` is a verb for the error message. */
static enum err run(
    const struct tpm_index *t, const char *doing, const char *const *argv, int in, int out)
{
    char output[1024] = "";
    int status = -1;
    FD_SCOPED errors = memfd_create("tpm", MFD_CLOEXEC);
    const int fds[3] = { in < 0 ? errors : in, out < 0 ? errors : out, errors };
    const pid_t pid = errors < 0 ? -1 : fork();
    if (pid == 0) {
        become(t, argv, fds);
    }
    if (pid < 0) {
        return syserr("start %s", argv[0]);
    }
    for (unsigned waited = 0; waitpid(pid, &status, WNOHANG) == 0; waited += STEP_MS) {
        if (waited >= LIMIT_TPM_MS) {
            (void)kill(pid, SIGKILL);
            (void)waitpid(pid, &status, 0);
            return syserr_code(ETIMEDOUT, "%s TPM index %s", doing, t->index);
        }
        (void)poll(NULL, 0, STEP_MS);
    }
    if (WIFEXITED(status) && WEXITSTATUS(status) == NOT_INSTALLED) {
        return syserr_code(0, "run %s: install tpm2-tools", argv[0]);
    }
    (void)!pread(errors, output, sizeof output - 1, 0);
    return status == 0 ? ERR_OK
                       : syserr_code(0, "%s TPM index %s: %s", doing, t->index, explain(output));
}

static enum err define(const struct tpm_index *t)
{
    char pcrs[sizeof t->pcrs + 16];
    (void)snprintf(pcrs, sizeof pcrs, "sha256:%s", t->pcrs);
    const char *const create[] = { "tpm2_createpolicy", "-Q", "--policy-pcr", "-l", pcrs, "-L",
                                   "/dev/stdin",        NULL };
    const char *const nvdefine[] = { "tpm2_nvdefine",
                                     t->index,
                                     "-Q",
                                     "-Co",
                                     "-s32",
                                     "-L/dev/stdin",
                                     "-apolicyread|policywrite|writeall|writedefine",
                                     NULL };
    FD_SCOPED policy = memfd_create("policy", MFD_CLOEXEC);
    if (policy < 0) {
        return syserr("create the PCR policy");
    }
    TRY(run(t, "compute the policy of", create, policy, -1));
    return run(t, "define", nvdefine, policy, -1);
}

static enum err fill(const struct tpm_index *t, struct bytes key)
{
    char session[sizeof t->pcrs + 16];
    int ends[2];
    (void)snprintf(session, sizeof session, "pcr:sha256:%s", t->pcrs);
    const char *const nvwrite[] = { "tpm2_nvwrite", t->index, "-P", session, "-i-", NULL };
    const char *const lock[] = { "tpm2_nvwritelock", t->index, "-P", session, NULL };
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return syserr("create a pipe");
    }
    FD_SCOPED in = ends[0];
    const enum err e = file_write(ends[1], key);
    (void)close(ends[1]);
    TRY(e);
    TRY(run(t, "write", nvwrite, in, -1));
    return run(t, "write-protect", lock, -1, -1);
}

enum err tpm_store(const struct tpm_index *t, struct bytes key)
{
    TRY(define(t));
    const enum err e = fill(t, key);
    TRY(e == ERR_OK ? ERR_OK : tpm_erase(t));
    return e;
}

enum err tpm_fetch(const struct tpm_index *t, int *fd)
{
    char session[sizeof t->pcrs + 16];
    int ends[2];
    (void)snprintf(session, sizeof session, "pcr:sha256:%s", t->pcrs);
    const char *const nvread[] = { "tpm2_nvread", t->index, "-P", session, "-s32", NULL };
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return syserr("create a pipe");
    }
    const enum err e = run(t, "read", nvread, -1, ends[1]);
    (void)close(ends[1]);
    if (e != ERR_OK) {
        (void)close(ends[0]);
        return e;
    }
    *fd = ends[0];
    return ERR_OK;
}

enum err tpm_erase(const struct tpm_index *t)
{
    const char *const nvundefine[] = { "tpm2_nvundefine", t->index, "-Co", NULL };
    return run(t, "erase", nvundefine, -1, -1);
}
