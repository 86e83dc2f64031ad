/* SPDX-License-Identifier: Apache-2.0 */
/* Runs tpm2-tools, and reads and writes the file that names the MTK's index. */
#include "host/tpm.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/child.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/parse.h"
#include "base/syserr.h"

#define TEXT (sizeof(struct tpm_index) + 1)
#define NOT_INSTALLED 127
#define PCR_SIZE 32u
#define PCR_DEBUG 16u
#define PCR_APPLICATION 23u

/* Why the last tool failed. */
static enum cause { CAUSE_OTHER, CAUSE_PCR_EXTENDED, CAUSE_NO_INDEX, CAUSE_LASTING } last_cause;

bool tpm_pcrs_valid(const char *text)
{
    for (unsigned count = 0; count < 8; count++) {
        const size_t digits = strspn(text, "0123456789");
        if (digits == 0 || digits > 2 || (digits == 2 && text[0] == '0') ||
            decimal_prefix(text, NULL) > 23) {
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
    REQUIRE(valid, ERR_MALFORMED);
    return ERR_OK;
}

enum err tpm_index_load(const char *path, struct tpm_index *out)
{
    char text[TEXT];
    size_t size = 0;
    FD_SCOPED fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        if (errno == ENOENT) {
            return ERR_NOTFOUND;
        }
        return syserr("open %s", path);
    }
    TRY(file_read(fd, text, sizeof text, &size));
    REQUIRE(tpm_index_parse(bytes_of(text, size), out) == ERR_OK,
            syserr_code(0, "use %s: it must have one line, INDEX PCRS TCTI", path));
    return ERR_OK;
}

enum err tpm_index_save(const char *path, const struct tpm_index *t)
{
    char text[TEXT];
    (void)snprintf(text, sizeof text, "%s %s %s\n", t->index, t->pcrs, t->tcti);
    return file_replace(path, bytes_of_text(text), 0600);
}

/* -- tpm2-tools ------------------------------------------------------------------------------- */

static const char *explain(char *output)
{
    static const struct {
        enum cause cause;
        const char *output, *text;
    } causes[] = {
        { CAUSE_PCR_EXTENDED, "PCR have changed since checked",
          "a PCR was extended during each attempt; try again" },
        { CAUSE_LASTING, "policy check failed",
          "the PCRs have changed since enrollment; boot the enrolled firmware and settings" },
        { CAUSE_NO_INDEX, "handle is not correct",
          "this TPM has no such index; it is another TPM, or the index was erased" },
        { CAUSE_OTHER, "Could not load tcti",
          "the TPM does not answer; check the device and its permissions" },
        { CAUSE_LASTING, "authorization failure",
          "the TPM's owner hierarchy has a password; unset it with tpm2_changeauth" },
    };
    for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++) {
        if (strstr(output, causes[i].output) != NULL) {
            last_cause = causes[i].cause;
            return causes[i].text;
        }
    }
    output[strcspn(output, "\n")] = '\0';
    return output;
}

/* Runs a tool with a timeout. in and out may be -1. `doing` names the action in errors. */
static enum err run(
    const struct tpm_index *t, const char *doing, const char *const *argv, int in, int out)
{
    char output[1024] = "";
    int status = -1;
    last_cause = CAUSE_OTHER;
    FD_SCOPED errors = memfd_create("tpm", MFD_CLOEXEC);
    /* The environment is replaced, because TSS2_LOG would trace the key. */
    char tcti[sizeof t->tcti + 16], quiet[] = "TSS2_LOG=all+none";
    char *const environment[] = { tcti, quiet, NULL };
    (void)snprintf(tcti, sizeof tcti, "TPM2TOOLS_TCTI=%s", t->tcti);
    const struct child_options child = { .argv = argv,
                                         .environment = environment,
                                         .stdio = { in < 0 ? errors : in, out < 0 ? errors : out,
                                                    errors } };
    pid_t pid = 0;
    int error;
    if (errors < 0) {
        error = errno;
    } else {
        error = child_start(&child, &pid);
    }
    if (errors < 0 || error == EAGAIN || error == ENOMEM) {
        return syserr_code(error, "start %s", argv[0]);
    }
    if (error == 0 && !child_wait(pid, LIMIT_TPM_MS, &status)) {
        return syserr_code(ETIMEDOUT, "%s TPM index %s", doing, t->index);
    }
    if (error != 0 || (WIFEXITED(status) && WEXITSTATUS(status) == NOT_INSTALLED)) {
        last_cause = CAUSE_LASTING;
        return syserr_code(0, "run %s: install tpm2-tools", argv[0]);
    }
    (void)!pread(errors, output, sizeof output - 1, 0);
    REQUIRE(status == 0, syserr_code(0, "%s TPM index %s: %s", doing, t->index, explain(output)));
    return ERR_OK;
}

bool tpm_failure_is_transient(void)
{
    return last_cause != CAUSE_NO_INDEX && last_cause != CAUSE_LASTING;
}

/* A TPM refuses a PCR policy if any PCR is extended between its check and its use, as the kernel's
 * integrity measurements do. The command then had no effect, and is repeated. */
static enum err run_under_policy(const struct tpm_index *t,
                                 const char *doing,
                                 const char *const *argv,
                                 struct bytes input,
                                 int out)
{
    for (unsigned attempt = 1;; attempt++) {
        int ends[2];
        if (pipe2(ends, O_CLOEXEC) != 0) {
            return syserr("create a pipe");
        }
        FD_SCOPED in = ends[0];
        const enum err written = file_write(ends[1], input);
        (void)close(ends[1]);
        TRY(written);
        const enum err e = run(t, doing, argv, in, out);
        if (e == ERR_OK || last_cause != CAUSE_PCR_EXTENDED || attempt == TPM_ATTEMPTS) {
            return e;
        }
        syserr_clear();
    }
}

static enum err binding_of_pcr(const struct tpm_index *t, unsigned pcr, enum tpm_binding *out)
{
    char selection[24];
    uint8_t value[PCR_SIZE];
    (void)snprintf(selection, sizeof selection, "sha256:%u", pcr);
    const char *const pcrread[] = { "tpm2_pcrread", selection, "-Q", "-o/dev/stdin", NULL };
    FD_SCOPED file = memfd_create("pcr", MFD_CLOEXEC);
    if (file < 0) {
        return syserr("read PCR %u", pcr);
    }
    TRY(run(t, "read the SHA-256 PCRs for", pcrread, file, -1));
    if (pread(file, value, sizeof value, 0) != (ssize_t)sizeof value) {
        *out = TPM_NO_BANK;
        return ERR_OK;
    }
    /* An initial value repeats one byte, except that PCR 0 ends in the startup locality. */
    const bool initial = memcmp(value, value + 1, sizeof value - 2) == 0;
    if (initial || pcr == PCR_DEBUG || pcr == PCR_APPLICATION) {
        *out = TPM_UNMEASURED;
    } else {
        *out = TPM_BOUND;
    }
    return ERR_OK;
}

enum err tpm_binding(const struct tpm_index *t, enum tpm_binding *out)
{
    *out = TPM_UNMEASURED;
    for (const char *at = t->pcrs; *at != '\0' && *out != TPM_NO_BANK; at += strspn(at, ",")) {
        enum tpm_binding one = TPM_NO_BANK;
        TRY(binding_of_pcr(t, (unsigned)decimal_prefix(at, NULL), &one));
        if (one != TPM_UNMEASURED) {
            *out = one;
        }
        at += strcspn(at, ",");
    }
    if (*out == TPM_UNMEASURED && strcmp(t->pcrs, TPM_PCRS_NONE) == 0) {
        *out = TPM_BOUND;
    }
    return ERR_OK;
}

const char *tpm_binding_warning(enum tpm_binding binding)
{
    switch (binding) {
        case TPM_NO_BANK:
            return "the MTK is not bound to its PCRs, because the TPM's SHA-256 bank lacks them: "
                   "stop the member, use 'ringkeep hsm tpm remove', then enable that bank in the "
                   "firmware and enroll again";
        case TPM_UNMEASURED:
            return "the MTK's PCRs hold no boot measurement, so any system on this machine can "
                   "read it: stop the member, and use 'ringkeep hsm tpm enroll' with PCRs that the "
                   "firmware measures, or with 'none'";
        case TPM_UNCHOSEN:
            return "a Secure Boot update would make the TPM withhold the MTK: stop the member, and "
                   "use 'ringkeep hsm tpm enroll none', or name PCR 7 there to keep this binding";
        case TPM_BOUND:
        default: return NULL;
    }
}

enum err tpm_define(const struct tpm_index *t)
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

enum err tpm_fill(const struct tpm_index *t, struct bytes key)
{
    char session[sizeof t->pcrs + 16];
    (void)snprintf(session, sizeof session, "pcr:sha256:%s", t->pcrs);
    const char *const nvwrite[] = { "tpm2_nvwrite", t->index, "-P", session, "-i-", NULL };
    const char *const lock[] = { "tpm2_nvwritelock", t->index, "-P", session, NULL };
    TRY(run_under_policy(t, "write", nvwrite, key, -1));
    return run_under_policy(t, "write-protect", lock, bytes_of(NULL, 0), -1);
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
    const enum err e = run_under_policy(t, "read", nvread, bytes_of(NULL, 0), ends[1]);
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

/* -- unfinished moves ------------------------------------------------------------------------- */

static const char *path_of(const char *directory, const char *name, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%.4040s/%.32s", directory, name);
    return out;
}

bool tpm_has_leftovers(const char *directory)
{
    char path[PATH_MAX];
    return access(path_of(directory, TPM_FILE_NEXT, path), F_OK) == 0 ||
           access(path_of(directory, TPM_FILE_PREVIOUS, path), F_OK) == 0;
}

static enum err erase_leftover(const char *path, const struct tpm_index *enrolled)
{
    struct tpm_index t;
    const enum err loaded = tpm_index_load(path, &t);
    if (loaded != ERR_OK) {
        if (loaded == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return loaded;
    }
    enum err e = ERR_OK;
    if (strcmp(t.index, enrolled->index) != 0) {
        e = tpm_erase(&t);
    }
    if (e != ERR_OK && last_cause != CAUSE_NO_INDEX) {
        return e;
    }
    REQUIRE(unlink(path) == 0, syserr("remove %s", path));
    return file_sync_name(path);
}

enum err tpm_erase_leftovers(const char *directory)
{
    char path[PATH_MAX];
    struct tpm_index enrolled = { .index = "" };
    const enum err e = tpm_index_load(path_of(directory, TPM_FILE, path), &enrolled);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    TRY(erase_leftover(path_of(directory, TPM_FILE_NEXT, path), &enrolled));
    return erase_leftover(path_of(directory, TPM_FILE_PREVIOUS, path), &enrolled);
}
