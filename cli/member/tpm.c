/* SPDX-License-Identifier: Apache-2.0 */
/* `hsm tpm`: moves a stopped member's MTK between its file and a TPM. The old copy is erased only
 * after the new one has been read back, and an interrupted move can be repeated. A file names
 * every index that may hold the MTK, until that index is erased. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/control.h"
#include "base/crypt/crypt.h"
#include "base/file.h"
#include "base/location.h"
#include "host/mtk_claim.h"
#include "base/syserr.h"
#include "host/tpm.h"
#include "cli/backup/backup.h"
#include "cli/member/machine.h"

#define NO_PCRS "none"
#define OWNER_INDEXES 0x01000000u /* start of the TPM owner's 2^22 NV indexes */

struct move {
    struct cli *s;
    int directory;
    char file[CLI_PATH], record[CLI_PATH]; /* paths of the MTK file and of TPM_FILE */
    char directory_path[CLI_PATH];
    bool enrolled;
    struct tpm_index old, fresh;
    struct secret key;
};

static void move_end(struct move *x)
{
    file_close(&x->directory);
    secret_drop(&x->key);
}
#define MOVE_SCOPED __attribute__((cleanup(move_end))) struct move

bool machine_has_tpm(void)
{
    return getenv("TPM2TOOLS_TCTI") != NULL || access(TPM_DEVICE, F_OK) == 0;
}

static enum err read_key(int fd, const char *name, struct secret *out)
{
    size_t got = 0;
    TRY(secret_alloc(out, CRYPT_KEY + 1));
    TRY(file_read(fd, out->data, out->size, &got));
    if (got != CRYPT_KEY) {
        return syserr_code(0, "use %s: an MTK has 32 bytes; name the member's MTK file with --mtk",
                           name);
    }
    out->size = got;
    return ERR_OK;
}

static enum err read_file(const char *path, struct secret *out)
{
    FD_SCOPED fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    REQUIRE(fd >= 0, syserr("open the MTK file %s (name another with --mtk)", path));
    return read_key(fd, path, out);
}

static enum err read_index(const struct tpm_index *t, struct secret *out)
{
    FD_SCOPED fd = -1;
    TRY(tpm_fetch(t, &fd));
    return read_key(fd, t->index, out);
}

static bool file_has_key(const struct move *x)
{
    SECRET_SCOPED found = { 0 };
    return read_file(x->file, &found) == ERR_OK &&
           secret_equal(secret_bytes(&found), secret_bytes(&x->key));
}

static bool has_content(int directory, const char *path)
{
    struct stat st;
    if (fstatat(directory, path, &st, 0) == 0) {
        return st.st_size > 0;
    }
    return errno != ENOENT;
}

static bool is_default_file(const struct move *x)
{
    struct stat given, own;
    return stat(x->file, &given) == 0 && fstatat(x->directory, "core/mtk", &own, 0) == 0 &&
           given.st_dev == own.st_dev && given.st_ino == own.st_ino;
}

/* Reads the MTK from the TPM or its file. For a core without state, it generates one, which thus
 * never touches a disk. */
static enum err obtain_key(struct move *x)
{
    const enum err e = tpm_index_load(x->record, &x->old);
    x->enrolled = e == ERR_OK;
    TRY(crypt_init());
    if (e != ERR_NOTFOUND) {
        if (!x->enrolled) {
            return e;
        }
        return read_index(&x->old, &x->key);
    }
    if (has_content(x->directory, "core/mtk") && !is_default_file(x)) {
        return syserr_code(
            0, "tell whether %s or core/mtk is the MTK: omit --mtk, or move core/mtk away",
            x->file);
    }
    if (has_content(x->directory, "core/state.0") || has_content(x->directory, "core/state.1")) {
        return read_file(x->file, &x->key);
    }
    TRY(secret_alloc(&x->key, CRYPT_KEY));
    return crypt_random(x->key.data, x->key.size);
}

/* Writes a systemd drop-in that gives the service the TPM device. The service has a private /dev,
 * and cannot override file permissions. */
static enum err allow_device(void)
{
    char text[256];
    (void)snprintf(text, sizeof text, "[Service]\nBindPaths=-%s\nDeviceAllow=%s rw\n%s", TPM_DEVICE,
                   TPM_DEVICE, getgrnam("tss") != NULL ? "SupplementaryGroups=tss\n" : "");
    TRY(file_make_directory(MACHINE_DROP_IN, 0755, NULL));
    return file_replace(MACHINE_DROP_IN "/tpm.conf", bytes_of_text(text), 0644);
}

static bool is_measured(const struct tpm_index *t)
{
    return strcmp(t->pcrs, TPM_PCRS_NONE) != 0;
}

static const char *pcrs_text(const struct tpm_index *t)
{
    return is_measured(t) ? t->pcrs : NO_PCRS;
}

/* Saves a note so that the core audits the move at its next start. `t` is NULL for a move to a
 * file. */
static enum err leave_note(const struct move *x, const struct tpm_index *t)
{
    char path[CLI_PATH];
    struct control note = { .op = CONTROL_MTK_MOVED, .text = "to a file" };
    if (t != NULL) {
        (void)snprintf(note.text, sizeof note.text, "to TPM index %s, PCRs %s", t->index,
                       pcrs_text(t));
    }
    return control_save(machine_path(x->s, CONTROL_NOTE, path), &note);
}

static enum err choose_index(struct move *x, const char *pcrs)
{
    struct tpm_index *t = &x->fresh;
    const char *tcti = getenv("TPM2TOOLS_TCTI");
    uint32_t number = 0;
    if (tcti == NULL) {
        tcti = x->enrolled ? x->old.tcti : "device:" TPM_DEVICE;
    }
    if (pcrs == NULL) {
        pcrs = x->enrolled ? x->old.pcrs : TPM_PCRS_NONE;
    }
    if (tcti[0] == '\0' || strlen(tcti) >= sizeof t->tcti || strpbrk(tcti, "\r\n") != NULL) {
        return syserr_code(EINVAL, "use TPM2TOOLS_TCTI");
    }
    TRY(crypt_random(&number, sizeof number));
    (void)snprintf(t->index, sizeof t->index, "0x%08x", OWNER_INDEXES | number >> 10);
    memmove(t->pcrs, pcrs, strlen(pcrs) + 1);
    memmove(t->tcti, tcti, strlen(tcti) + 1);
    return ERR_OK;
}

static enum err remember(const struct move *x, const char *name, const struct tpm_index *t)
{
    char path[CLI_PATH];
    return tpm_index_save(machine_path(x->s, name, path), t);
}

static enum err check_binding(const struct move *x)
{
    enum tpm_binding binding = TPM_NO_BANK;
    TRY(tpm_binding(&x->fresh, &binding));
    if (binding == TPM_NO_BANK) {
        return syserr_code(0,
                           "use this TPM: its SHA-256 bank lacks one of the PCRs %s; %senable "
                           "that bank in the firmware",
                           x->fresh.pcrs,
                           x->enrolled ? "use 'ringkeep hsm tpm remove', and only then " : "");
    }
    if (binding != TPM_BOUND) {
        cli_warning(x->s, "%s", tpm_binding_warning(binding));
    }
    return ERR_OK;
}

static enum err switch_to_index(struct move *x)
{
    SECRET_SCOPED back = { 0 };
    TRY(remember(x, TPM_FILE_NEXT, &x->fresh));
    TRY(tpm_fill(&x->fresh, secret_bytes(&x->key)));
    TRY(read_index(&x->fresh, &back));
    if (!secret_equal(secret_bytes(&back), secret_bytes(&x->key))) {
        return syserr_code(0, "use this TPM: it returned another key than it was given");
    }
    if (x->s->options.dir == NULL) {
        TRY(allow_device());
    }
    if (x->enrolled) {
        TRY(remember(x, TPM_FILE_PREVIOUS, &x->old));
    }
    return leave_note(x, &x->fresh);
}

static enum err give_up_file(const struct move *x)
{
    char who[MTK_CLAIM_TEXT];
    mtk_claim_remove(x->file, x->directory_path);
    if (!mtk_claim_of_other(x->file, x->directory_path, who)) {
        return file_erase(x->file);
    }
    cli_warning(x->s,
                "%s was not erased, because it is also the MTK of %s. If no member needs the file, "
                "shred it",
                x->file, who);
    return ERR_OK;
}

static enum err record_choice(const struct move *x, bool is_chosen)
{
    char path[CLI_PATH];
    (void)machine_path(x->s, TPM_FILE_CHOSEN, path);
    if (is_chosen) {
        return file_replace(path, bytes_of_text(""), 0600);
    }
    REQUIRE(unlink(path) == 0 || errno == ENOENT, syserr("remove %s", path));
    return ERR_OK;
}

static enum err enroll(struct move *x, const char *pcrs)
{
    TRY(obtain_key(x));
    TRY(choose_index(x, pcrs));
    TRY(check_binding(x));
    TRY(tpm_erase_leftovers(x->directory_path));
    TRY(tpm_define(&x->fresh));
    const enum err e = switch_to_index(x);
    if (e != ERR_OK) {
        if (tpm_has_leftovers(x->directory_path)) {
            TRY(tpm_erase_leftovers(x->directory_path));
        } else {
            TRY(tpm_erase(&x->fresh));
        }
        return e;
    }
    TRY(tpm_index_save(x->record, &x->fresh));
    if (pcrs != NULL) {
        TRY(record_choice(x, is_measured(&x->fresh)));
    }
    if (is_measured(&x->fresh)) {
        (void)fputs(CLI_NOTE "an update that changes these PCRs makes the TPM withhold the MTK; "
                             "before one, see docs/operations/tamper.md\n",
                    x->s->err);
    }
    if (file_has_key(x)) {
        TRY(give_up_file(x));
    }
    return tpm_erase_leftovers(x->directory_path);
}

static enum err write_file(const struct move *x)
{
    struct stat core, st;
    FD_SCOPED fd = open(x->file, O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
    if (fd < 0 || fstat(fd, &st) != 0 || fstatat(x->directory, "core", &core, 0) != 0) {
        return syserr("create %s", x->file);
    }
    if (!S_ISREG(st.st_mode) || st.st_size != 0 || st.st_nlink != 1) {
        return syserr_code(EEXIST, "write the MTK to %s", x->file);
    }
    if (fchmod(fd, 0600) != 0 || fchown(fd, core.st_uid, core.st_gid) != 0 ||
        file_write(fd, secret_bytes(&x->key)) != ERR_OK || fsync(fd) != 0) {
        return syserr("write %s", x->file);
    }
    return file_sync_name(x->file);
}

static enum err withdraw(struct move *x)
{
    TRY(tpm_erase_leftovers(x->directory_path));
    if (access(x->record, F_OK) != 0) {
        return ERR_OK; /* an earlier attempt has done the rest */
    }
    const char *risk = location_text(location_risk(x->file, x->directory_path));
    REQUIRE(risk == NULL,
            syserr_code(0, "move the MTK to %s, which is %s: name a file on a disk with --mtk",
                        x->file, risk));
    TRY(obtain_key(x));
    if (!file_has_key(x)) {
        TRY(write_file(x));
    }
    TRY(record_choice(x, false));
    TRY(leave_note(x, NULL));
    TRY(remember(x, TPM_FILE_PREVIOUS, &x->old));
    REQUIRE(unlink(x->record) == 0, syserr("remove %s", x->record));
    TRY(file_sync_name(x->record));
    return tpm_erase_leftovers(x->directory_path);
}

static enum err begin(struct move *x, const char *file)
{
    TRY(machine_open(x->s, &x->directory));
    (void)machine_path(x->s, ".", x->directory_path);
    (void)machine_path(x->s, TPM_FILE, x->record);
    (void)machine_path(x->s, "core/mtk", x->file);
    if (file != NULL) {
        (void)snprintf(x->file, sizeof x->file, "%s", file);
    }
    REQUIRE(flock(x->directory, LOCK_EX | LOCK_NB) == 0,
            cli_error(x->s, ERR_WRONG_STATE,
                      "stop the member before moving its MTK: systemctl stop ringkeep"));
    return ERR_OK;
}

static enum err explain(const struct move *x, enum err e)
{
    struct cli *s = x->s;
    if (e != ERR_OK && tpm_has_leftovers(x->directory_path)) {
        return cli_error(s, ERR_REFUSED,
                         "%s. The TPM may still hold a copy of the MTK: repeat this command",
                         syserr_text(e));
    }
    if (e == ERR_OK) {
        return ERR_OK;
    }
    return cli_error(s, e == ERR_IO ? ERR_REFUSED : e, "%s", syserr_text(e));
}

enum err machine_tpm_setup(struct cli *s)
{
    MOVE_SCOPED x = { .s = s, .directory = -1 };
    if (access(machine_path(s, TPM_FILE, x.record), F_OK) == 0) {
        return ERR_OK;
    }
    TRY(begin(&x, NULL));
    return explain(&x, enroll(&x, NULL));
}

enum err cli_hsm_tpm(struct cli *s)
{
    MOVE_SCOPED x = { .s = s, .directory = -1 };
    const char *pcrs = s->argument_count > 1 ? s->argument[1] : NULL;
    const bool enrolls = strcmp(s->argument[0], "enroll") == 0;
    struct cli_fields a;
    if (pcrs != NULL && strcmp(pcrs, NO_PCRS) == 0) {
        pcrs = TPM_PCRS_NONE;
    }
    if (enrolls ? pcrs != NULL && !tpm_pcrs_valid(pcrs)
                : pcrs != NULL || strcmp(s->argument[0], "remove") != 0) {
        return cli_error(s, ERR_USAGE,
                         "hsm tpm: use 'remove', or 'enroll' with 'none' or up to eight PCRs from "
                         "0 to 23, such as 0,7");
    }
    TRY(begin(&x, s->options.mtk));
    if (!enrolls && access(x.record, F_OK) != 0 && !tpm_has_leftovers(x.directory_path)) {
        return cli_error(s, ERR_NOTFOUND, "this member's MTK is not in a TPM");
    }
    const enum err moved = enrolls ? enroll(&x, pcrs) : withdraw(&x);
    TRY(explain(&x, moved));
    cli_fields_begin(&a);
    cli_fields_text(&a, "mtk", enrolls ? "in the TPM" : x.file);
    if (enrolls) {
        cli_fields_text(&a, "index", x.fresh.index);
        cli_fields_text(&a, "pcrs", pcrs_text(&x.fresh));
    }
    cli_fields_text(&a, "next",
                    s->options.dir != NULL ? "start the member"
                                           : "systemctl daemon-reload && systemctl start ringkeep");
    return cli_fields_show(s, &a);
}
