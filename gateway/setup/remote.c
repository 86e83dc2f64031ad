/* SPDX-License-Identifier: Apache-2.0 */
/* `setup --ssh HOST` runs the same command on a machine where the kit is not mounted. That machine
 * gets the files of the kit that concern gateways, keeps them in memory while it writes its own,
 * and returns those that it has changed. Each way, they travel as one line of JSON: an object with
 * each file's name and its content in base64. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/child.h"
#include "base/crypt/base64.h"
#include "base/file.h"
#include "host/kit.h"
#include "base/log.h"
#include "base/shell_word.h"
#include "base/syserr.h"
#include "base/text.h"
#include "gateway/common/writer.h"
#include "gateway/setup/setup.h"
#include "proto/role.h"

#define MEMORY_KIT "/dev/shm/ringkeep-kit.XXXXXX"
#define OPEN_DIRECTORIES 4
#define EXIT_CONFIG 2

/* -- the files -- */

static bool matches(const char *pattern, const char *name)
{
    return fnmatch(pattern, name, FNM_PATHNAME | FNM_PERIOD) == 0;
}

/* Whether a setup may write this file of the kit. Earlier versions of files stay behind. */
static bool is_writable(const char *name)
{
    const char *ending = strrchr(name, '.');
    if (text_has_control(bytes_of_text(name)) ||
        (ending != NULL && ending[1 + strspn(ending + 1, "0123456789")] == '\0')) {
        return false;
    }
    return matches("gateway-*.key", name) || matches("gateway-*.crt", name) ||
           matches("kmip-*.key", name) || matches("kmip-*.crt", name) ||
           matches(KIT_GATEWAYS "/*/*", name) || matches(KIT_KEYRINGS "/*" KIT_PIN_ENDING, name);
}

/* Adds the file if it exists. */
static enum err pack(const char *kit, const char *name, json_t *files)
{
    BUF_SCOPED content = { 0 };
    struct writer w = { 0 };
    struct stat st;
    char path[PATH_MAX];
    TRY(kit_path(kit, name, path));
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size == 0) {
        return ERR_OK;
    }
    TRY(kit_read(path, &content));
    writer_base64(&w, buf_bytes(&content), false);
    BUF_SCOPED text = w.text;
    REQUIRE(!w.failed &&
                json_object_set_new(files, name, json_stringn((char *)text.data, text.size)) == 0,
            syserr_code(0, "send %s, whose name may not be UTF-8", path));
    return ERR_OK;
}

/* Adds the writable files in one directory of the kit, which is "" or ends with a slash. */
static enum err pack_directory(const char *kit, const char *directory, json_t *files)
{
    char path[PATH_MAX], name[PATH_MAX];
    TRY(kit_path(kit, directory, path));
    DIR *all = opendir(path);
    if (all == NULL) {
        return ERR_OK;
    }
    enum err e = ERR_OK;
    for (const struct dirent *f; e == ERR_OK && (f = readdir(all)) != NULL;) {
        (void)snprintf(name, sizeof name, "%s%s", directory, f->d_name);
        if (is_writable(name)) {
            e = pack(kit, name, files);
        }
    }
    (void)closedir(all);
    return e;
}

struct packing {
    const char *kit;
    json_t *files;
};

static enum err pack_password(const struct packing *x, const char *keyring, unsigned role)
{
    char path[PATH_MAX];
    TRY(kit_password_path(x->kit, keyring, role_name(role), path));
    return pack(x->kit, path + strlen(x->kit) + 1, x->files);
}

static enum err pack_gateway(void *arg, const char *name, const struct gateway_config *c)
{
    const struct packing *x = arg;
    char directory[NAME_MAX + sizeof KIT_GATEWAYS "//"];
    (void)snprintf(directory, sizeof directory, KIT_GATEWAYS "/%s/", name);
    TRY(pack_directory(x->kit, directory, x->files));
    char client[LIMIT_LABEL + 1];
    setup_kmip_client_name(c->kmip.applications ? c->kmip.name : name, client);
    (void)snprintf(directory, sizeof directory, KIT_GATEWAYS "/%s/", client);
    TRY(pack_directory(x->kit, directory, x->files));
    for (size_t i = 0; i < c->mount_count; i++) {
        TRY(pack_password(x, c->mounts[i].keyring, c->mounts[i].role));
    }
    return ERR_OK;
}

/* A setup that has failed may have stored a password, but no gateway that names its keyring. */
static enum err pack_gateways(const struct setup_options *o, json_t *files)
{
    const char *kit = o->kit, *keyring = o->keyring != NULL ? o->keyring : GATEWAY_USUAL_MOUNT;
    TRY(pack_password(&(struct packing){ kit, files }, keyring, ROLE_KRCO));
    if (setup_kmip_keyring(o) != NULL) {
        TRY(pack_password(&(struct packing){ kit, files }, setup_kmip_keyring(o), ROLE_KRCO));
    }
    TRY(pack_directory(kit, "", files));
    return setup_kit_each(kit, pack_gateway, &(struct packing){ kit, files });
}

static enum err unpack(const char *kit, json_t *files, bool with_secrets)
{
    const char *name;
    json_t *value;
    char path[PATH_MAX];
    TRY(kit_path(kit, KIT_GATEWAYS, path));
    TRY(file_make_directory(path, 0700, NULL));
    json_object_foreach(files, name, value)
    {
        BUF_SCOPED content = { 0 };
        const bool is_fixed = strcmp(name, KIT_SECRETS) == 0 || strcmp(name, KIT_README) == 0;
        REQUIRE((is_writable(name) || (with_secrets && is_fixed)) && json_is_string(value) &&
                    base64_to(json_string_value(value), json_string_length(value), &content,
                              KIT_FILE_MAX) == ERR_OK,
                syserr_code(0, "accept the file '%.200s' from the other machine", name));
        TRY(kit_path(kit, name, path));
        TRY(kit_store(path, buf_bytes(&content)));
    }
    return ERR_OK;
}

/* A login script may print other text first. */
static enum err send_files(int fd, json_t *files)
{
    struct writer w = { 0 };
    writer_text(&w, "\n");
    writer_json(&w, json_incref(files));
    BUF_SCOPED text = w.text;
    REQUIRE(!w.failed, ERR_NOMEM);
    return file_write(fd, buf_bytes(&text));
}

static json_t *receive_files(int fd)
{
    BUF_SCOPED text = { 0 };
    if (buf_read(&text, fd, LIMIT_SETUP_KIT) != ERR_OK || text.size == 0) {
        return NULL;
    }
    const uint8_t *line = memmem(text.data, text.size, "\n{", 2);
    if (line == NULL) {
        return NULL;
    }
    return json_loadb((const char *)line, text.size - (size_t)(line - text.data),
                      JSON_DISABLE_EOF_CHECK, NULL);
}

/* -- where the kit is -- */

static enum err compose_command(char *const *words, struct buf *out)
{
    TRY(buf_append(out, bytes_of_text(SERVICE_NAME " --kit-on-stdin"), LIMIT_SETUP_FILE));
    for (; *words != NULL; words++) {
        char word[SHELL_WORD_SIZE(PATH_MAX) + 1] = " ";
        REQUIRE(shell_word_format(*words, SHELL_QUOTES_IF_NEEDED, word + 1, sizeof word - 1),
                syserr_code(E2BIG, "pass an option to ssh"));
        TRY(buf_append(out, bytes_of_text(word), LIMIT_SETUP_FILE));
    }
    return buf_append(out, bytes_of("", 1), LIMIT_SETUP_FILE);
}

static enum err write_input(const struct setup_options *o, int fd)
{
    json_auto_t *files = json_object();
    TRY(pack(o->kit, KIT_SECRETS, files));
    TRY(pack(o->kit, KIT_README, files));
    TRY(pack_gateways(o, files));
    TRY(send_files(fd, files));
    REQUIRE(lseek(fd, 0, SEEK_SET) == 0, syserr("rewind the input of ssh"));
    return ERR_OK;
}

static enum err run_ssh(const struct setup_options *o, json_t **changed, int *status)
{
    BUF_SCOPED command = { 0 };
    FD_SCOPED input = memfd_create("kit", MFD_CLOEXEC);
    int ends[2];
    pid_t pid = 0;
    REQUIRE(input >= 0, syserr("create the input of ssh"));
    TRY(write_input(o, input));
    TRY(compose_command(o->words, &command));
    REQUIRE(pipe2(ends, O_CLOEXEC) == 0, syserr("create a pipe"));
    const char *const argv[] = { "ssh", "-T", "--", o->ssh, (const char *)command.data, NULL };
    const int error =
        child_start(&(struct child_options){ .argv = argv, .stdio = { input, ends[1], -1 } }, &pid);
    (void)close(ends[1]);
    if (error == 0) {
        *changed = receive_files(ends[0]);
    }
    (void)close(ends[0]);
    REQUIRE(error == 0, syserr_code(error, "run ssh"));
    (void)child_wait(pid, CHILD_NO_TIMEOUT, status); /* it may be waiting for a password */
    return ERR_OK;
}

enum err setup_over_ssh(const struct setup_options *o)
{
    json_auto_t *changed = NULL;
    char path[PATH_MAX];
    int status = -1;
    if (o->kit == NULL || o->ssh[0] == '\0' || kit_path(o->kit, KIT_SECRETS, path) != ERR_OK ||
        access(path, R_OK) != 0 || (!o->restore && access(o->kit, W_OK) != 0)) {
        log_error("--ssh needs a host, and --kit with a writable recovery kit, which has the "
                  "file " KIT_SECRETS);
        return ERR_CONFIG;
    }
    TRY(setup_kit_check_location(o));
    enum err e = run_ssh(o, &changed, &status);
    if (e == ERR_OK && json_object_size(changed) != 0) {
        e = unpack(o->kit, changed, false);
    }
    if (e != ERR_OK) {
        log_error("%s; the kit may lack the gateway, so repeat this command", syserr_text(e));
        return e;
    }
    if (status == 0 && changed != NULL) {
        (void)printf("The kit %s holds the identity and passwords of the gateway on %s.\n", o->kit,
                     o->ssh);
        return ERR_OK;
    }
    log_error("setup has not finished on %s; correct the problem above and repeat this command",
              o->ssh);
    return WIFEXITED(status) && WEXITSTATUS(status) == EXIT_CONFIG ? ERR_CONFIG : ERR_REFUSED;
}

/* -- where the gateway is -- */

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *where)
{
    (void)st, (void)kind, (void)where;
    return remove(path);
}

static enum err reply(const struct setup_options *o, json_t *received, int fd)
{
    json_auto_t *files = json_object();
    const char *name;
    json_t *value;
    TRY(pack_gateways(o, files));
    json_object_foreach(received, name, value)
    {
        if (json_equal(value, json_object_get(files, name))) {
            (void)json_object_del(files, name);
        }
    }
    return send_files(fd, files);
}

static enum err set_up_with(const char *config_path,
                            const struct setup_options *o,
                            json_t *received,
                            struct gateway_config *out)
{
    FD_SCOPED result = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    enum err e = unpack(o->kit, received, true);
    if (e == ERR_OK && (result < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)) {
        e = syserr("redirect the output");
    }
    enum err outcome = e;
    if (e == ERR_OK) {
        outcome = setup_files(config_path, o, out);
        e = reply(o, received, result); /* even after a failure, which may follow a new password */
    }
    if (e != ERR_OK) {
        log_error("%s", syserr_text(e));
    }
    TRY(outcome);
    return e;
}

/* Signals wait until the copy of the kit is gone. */
enum err setup_files_from_stdin(const char *config_path,
                                const struct setup_options *o,
                                struct gateway_config *out)
{
    char kit[] = MEMORY_KIT;
    struct setup_options with_copy = *o;
    sigset_t ending, before;
    json_auto_t *received = isatty(STDIN_FILENO) ? NULL : receive_files(STDIN_FILENO);
    if (received == NULL) {
        log_error("no kit has arrived; run setup with --ssh where the kit is mounted");
        return ERR_CONFIG;
    }
    (void)sigemptyset(&ending);
    (void)sigaddset(&ending, SIGHUP);
    (void)sigaddset(&ending, SIGINT);
    (void)sigaddset(&ending, SIGTERM);
    (void)sigprocmask(SIG_BLOCK, &ending, &before);
    with_copy.kit = mkdtemp(kit);
    enum err e = ERR_IO;
    if (with_copy.kit == NULL) {
        log_error("cannot create %s: %s", kit, strerror(errno));
    } else {
        e = set_up_with(config_path, &with_copy, received, out);
    }
    if (with_copy.kit != NULL &&
        nftw(kit, remove_entry, OPEN_DIRECTORIES, FTW_DEPTH | FTW_PHYS) != 0) {
        log_error("cannot remove %s, which holds passwords: %s; remove it", kit, strerror(errno));
        e = ERR_IO;
    }
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return e;
}
