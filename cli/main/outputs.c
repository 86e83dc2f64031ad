/* SPDX-License-Identifier: Apache-2.0 */
/* Compares each output of a command with the other files that the command uses. Files are compared
 * by identity, so links and the spelling of a path make no difference. This guards against
 * mistakes, not against another process that renames files meanwhile. */
#include "cli/main/outputs.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/command.h"
#include "base/os/os.h"
#include "cli/environment.h"
#include "cli/location_warning.h"
#include "cli/main/help.h"
#include "client/config.h"
#include "proto/client_files.h"

static const struct output_row rows[] = {
#define OUTPUT(command, option, kind, no_dash)                                                     \
    { command, option, OUTPUT_##kind, no_dash, "", "in" },
#define REPLACING(command, inputs) { command, "out", OUTPUT_REPLACING, NULL, "", inputs },
#define DIRECTORY(command, option, files)                                                          \
    { command, option, OUTPUT_DIRECTORY, "it names a directory", files, "" },
#define ONLY_COPY(command, option)
#include "cli/main/outputs.def"
};

static const struct {
    const char *command, *option;
} only_copies[] = {
#define OUTPUT(command, option, kind, no_dash)
#define REPLACING(command, inputs)
#define DIRECTORY(command, option, files)
#define ONLY_COPY(command, option) { command, option },
#include "cli/main/outputs.def"
};

static bool equals(const char *text, const char *wanted)
{
    return text != NULL && strcmp(text, wanted) == 0;
}

static bool takes(const struct cli_command *v, const struct option_row *option)
{
    return option->common || option_is_own(v, option->name);
}

const struct output_row *outputs_next(const struct cli_command *v, size_t *n)
{
    while (*n < sizeof rows / sizeof rows[0]) {
        const struct output_row *row = &rows[(*n)++];
        if (equals(row->command, v->name) ||
            (row->command == NULL && takes(v, option_named(row->option)))) {
            return row;
        }
    }
    return NULL;
}

/* -- identities -- */

/* A file, or the name in a directory that a missing file would get. */
struct location {
    struct os_file_id id;
    char missing[PATH_MAX]; /* empty if id is the file's own */
};

/* False for what stores nothing, such as a pipe or a terminal, and for an unreachable path. */
static bool locate(const char *path, struct location *out)
{
    char target[PATH_MAX];
    out->missing[0] = '\0';
    if (os_path_id(path, &out->id)) {
        return out->id.stores;
    }
    if (!os_path_of_new_file(path, target)) {
        return false;
    }
    const size_t size = os_path_directory_size(target);
    (void)snprintf(out->missing, sizeof out->missing, "%s", target + size);
    target[size] = '\0';
    return out->missing[0] != '\0' && os_path_id(size == 0 ? "." : target, &out->id);
}

static bool locate_descriptor(int fd, struct location *out)
{
    out->missing[0] = '\0';
    return os_file_id(fd, &out->id) && out->id.stores;
}

struct output {
    struct cli *s;
    const struct output_row *row;
    const char *name; /* for messages */
    struct location at;
    bool spares_input; /* it may be a file of the row's inputs */
    bool is_app_pin;   /* it is the password file in an application's directory */
};

static enum err differ(const struct output *o, const struct location *other, const char *what)
{
    if (o->at.id.volume != other->id.volume || o->at.id.number != other->id.number ||
        strcmp(o->at.missing, other->missing) != 0) {
        return ERR_OK;
    }
    return cli_error(o->s, ERR_EXISTS,
                     "%s: %s is also %s, and would be overwritten; nothing was written: choose "
                     "another path for --%s",
                     o->s->command->name, o->name, what,
                     o->row->option != NULL ? o->row->option : "out");
}

static enum err spare_path(const struct output *o, const char *path, const char *what)
{
    struct location other;
    if (path == NULL || !locate(path, &other)) {
        return ERR_OK;
    }
    return differ(o, &other, what);
}

static enum err spare_joined(const struct output *o,
                             const char *start,
                             const char *suffix,
                             const char *what)
{
    char path[PATH_MAX];
    if (start == NULL || snprintf(path, sizeof path, "%s%s", start, suffix) >= PATH_MAX) {
        return ERR_OK;
    }
    return spare_path(o, path, what);
}

static enum err spare_descriptor(const struct output *o, int fd, const char *what)
{
    struct location other;
    if (!locate_descriptor(fd, &other)) {
        return ERR_OK;
    }
    return differ(o, &other, what);
}

/* -- the files that a command reads -- */

static enum err spare_input(const struct output *o, const char *path, const char *what)
{
    if (equals(path, "-")) {
        TRY(spare_descriptor(o, STDIN_FILENO, "standard input"));
    }
    return spare_path(o, path, what); /* some options take "-" for a name */
}

/* ssh-keygen finds either half of a key pair from the other's name. */
static enum err spare_ssh_pair(const struct output *o, const char *path)
{
    static const char what[] = "the other half of --ssh-key", suffix[] = ".pub";
    char private_key[PATH_MAX];
    const char *dot = strrchr(path, '.');
    if (!equals(dot, suffix)) {
        return spare_joined(o, path, suffix, what);
    }
    (void)snprintf(private_key, sizeof private_key, "%.*s", (int)(dot - path), path);
    return spare_path(o, private_key, what);
}

static enum err spare_option(const struct output *o, const struct option_row *option)
{
    char what[HELP_USAGE];
    size_t n = 0;
    (void)snprintf(what, sizeof what, "the file of --%s", option->name);
    for (const char *path; (path = option_value(&o->s->options, option, n)) != NULL; n++) {
        if (equals(option->name, "ped")) { /* ROLE[=FILE] */
            path += strcspn(path, "=");
            path += *path == '=';
        }
        if (equals(option->name, "ssh-key")) {
            TRY(spare_ssh_pair(o, path));
        }
        if (option->writes) {
            TRY(spare_path(o, path, what));
        } else {
            TRY(spare_input(o, path, what));
        }
    }
    return ERR_OK;
}

static bool is_input(const struct output_row *row, const struct option_row *option)
{
    char name[LIMIT_NAME];
    for (const char *list = row->inputs; list != NULL && help_next_item(&list, name);) {
        if (equals(name, option->name)) {
            return true;
        }
    }
    return false;
}

static bool is_compared(const struct output *o, const struct option_row *option)
{
    if (equals(o->row->option, option->name) || !takes(o->s->command, option) ||
        (o->spares_input && is_input(o->row, option))) {
        return false;
    }
    /* Updating the directory's configuration is the command's purpose, and `app` keeps its other
     * outputs away from the whole directory. */
    if (o->row->kind == OUTPUT_DIRECTORY &&
        (equals(option->name, "config") || (option->writes && !option->common))) {
        return false;
    }
    /* The handler reports a missing input. */
    return option->writes || (option->reads && o->at.missing[0] == '\0');
}

static enum err spare_passwords(const struct output *o)
{
    const struct cli_options *options = &o->s->options;
    for (size_t i = 0; i < options->source_count; i++) {
        const struct cli_source *p = &options->source[i];
        const bool plain = p->purpose[0] == '\0';
        char what[HELP_USAGE];
        if (o->is_app_pin &&
            (plain || equals(p->purpose, "password") || equals(p->purpose, "new"))) {
            continue; /* this is the password that the command installs or changes */
        }
        (void)snprintf(what, sizeof what, "the password file of --%s%spin-%s", p->purpose,
                       plain ? "" : "-", p->file != NULL ? "file" : "fd");
        TRY(spare_path(o, p->file, what));
        TRY(spare_descriptor(o, p->fd, what));
    }
    return ERR_OK;
}

static enum err spare_arguments(const struct output *o)
{
    struct command_argument argument[CLI_ARGUMENTS];
    size_t count = 0;
    TRY(command_arguments(o->s->command, argument, &count));
    for (size_t i = o->row->option == NULL ? 1 : 0; i < count && i < o->s->argument_count; i++) {
        if (strstr(argument[i].name, "file") != NULL) {
            TRY(spare_input(o, o->s->argument[i], "the input file"));
        }
    }
    return ERR_OK;
}

static enum err spare_cluster(const struct output *o, const struct client_config *c)
{
    TRY(spare_path(o, c->key, "the client's private key"));
    TRY(spare_path(o, c->certificate, "the client's certificate"));
    TRY(spare_path(o, c->ca, "the client's copy of the cluster's CA certificate"));
    TRY(spare_path(o, c->state, "the client's state file"));
    TRY(spare_path(o, c->members_file, "the client's list of members"));
    return spare_joined(o, c->state, CLIENT_SLOTS_SUFFIX, "the client's list of slots");
}

/* A command that needs the configuration reports its errors. A pipe can be read only once. */
static enum err spare_client(const struct output *o)
{
    char path[CLIENT_PATH], why[512];
    struct location file;
    if (client_config_find(o->s->options.config, path, why, sizeof why) != ERR_OK ||
        !locate(path, &file)) {
        return ERR_OK;
    }
    TRY(differ(o, &file, "the client's configuration"));
    for (unsigned i = 0, clusters = 1; i < LIMIT_CLUSTERS; i++) {
        struct client_config config;
        if ((clusters >> i & 1) != 0 &&
            client_config_read(path, i, &config, why, sizeof why) == ERR_OK) {
            clusters = config.clusters;
            TRY(spare_cluster(o, &config));
            memcpy(path, config.path, sizeof path); /* a link's target has the group file */
        }
    }
    return spare_joined(o, path, CLIENT_HA_SUFFIX, "the client's HA group file");
}

/* The files that the command line does not name. */
static enum err spare_implied(const struct output *o)
{
    const struct cli *s = o->s;
    const bool signs = command_is(s->command, "sign") || command_is(s->command, "hmac");
    const bool filters = (o->row->kind == OUTPUT_REVERSIBLE || signs) && s->options.in == NULL;
    if ((filters && !o->spares_input) || s->rights != NULL) { /* the shell reads its lines there */
        TRY(spare_descriptor(o, STDIN_FILENO, "standard input"));
    }
    if (s->options.pins == NULL) {
        TRY(spare_joined(o, secure_getenv("HOME"), CORES_OF_USER, "the file of pinned cores"));
    }
    TRY(spare_path(o, secure_getenv("OPENSSL_CONF"), "OpenSSL's configuration"));
    TRY(spare_path(o, environment_protected_file(s), "the file of RINGKEEP_PIN_FILE"));
    return spare_client(o);
}

static enum err spare_all(const struct output *o)
{
    const bool exists = o->at.missing[0] == '\0';
    if (exists) {
        TRY(spare_passwords(o));
    }
    for (size_t n = 0; option_at(n) != NULL; n++) {
        if (is_compared(o, option_at(n))) {
            TRY(spare_option(o, option_at(n)));
        }
    }
    if (o->row->kind == OUTPUT_DIRECTORY) {
        return ERR_OK;
    }
    if (exists && !(o->spares_input && o->row->inputs == NULL)) {
        TRY(spare_arguments(o));
    }
    return spare_implied(o);
}

/* -- the outputs -- */

static enum err check_directory(struct cli *s, const struct output_row *row, const char *directory)
{
    char name[LIMIT_NAME], path[PATH_MAX];
    for (const char *list = row->files; help_next_item(&list, name);) {
        struct output o = { .s = s, .row = row, .name = path, .is_app_pin = equals(name, "pin") };
        if (snprintf(path, sizeof path, "%s/%s", directory, name) < PATH_MAX &&
            locate(path, &o.at)) {
            TRY(spare_all(&o));
        }
    }
    return ERR_OK;
}

/* An open file is written in place. Appending to the input loses nothing, unless the command would
 * then read its own output. */
static enum err check_descriptor(struct cli *s,
                                 const struct output_row *row,
                                 int fd,
                                 const char *name)
{
    struct output o = { .s = s, .row = row, .name = name };
    if (!locate_descriptor(fd, &o.at)) {
        return ERR_OK;
    }
    const bool streams = row->kind == OUTPUT_REVERSIBLE || command_is(s->command, "audit export");
    o.spares_input = !streams && os_file_appends(fd);
    return spare_all(&o);
}

static enum err check_file(struct cli *s, const struct output_row *row, const char *path)
{
    struct output o = { .s = s, .row = row, .name = path };
    if (!locate(path, &o.at) || (row->kind == OUTPUT_ONCE && o.at.missing[0] == '\0')) {
        return ERR_OK;
    }
    const int fd = os_output_descriptor(path, s->out);
    if (fd >= 0) {
        return check_descriptor(s, row, fd, path);
    }
    o.spares_input =
        (row->kind == OUTPUT_REVERSIBLE || row->kind == OUTPUT_REPLACING) && o.at.id.regular;
    return spare_all(&o);
}

static enum err check_dash(struct cli *s, const struct output_row *row)
{
    const char *why = row->no_dash;
    if (s->options.destroy && option_is_own(s->command, "destroy") && why == NULL) {
        why = "the blob must be on disk before --destroy destroys its objects";
    }
    if (why == NULL) {
        return check_descriptor(s, row, fileno(s->out), "standard output");
    }
    return cli_error(s, ERR_USAGE, "%s: %s%s cannot be standard output, because %s; give a path",
                     s->command->name, row->option != NULL ? "--" : "",
                     row->option != NULL ? row->option : "the argument", why);
}

static const char *path_of(const struct cli *s, const struct output_row *row)
{
    if (row->option == NULL) {
        return s->argument[0];
    }
    const char *given = option_value(&s->options, option_named(row->option), 0);
    if (given == NULL && row->kind == OUTPUT_REVERSIBLE) {
        return "-";
    }
    if (given == NULL && row->files[0] != '\0' && strncmp(s->command->name, "app ", 4) == 0) {
        return s->argument[0];
    }
    return given;
}

static bool writes_only_copy(const struct cli *s, const struct output_row *row, const char *path)
{
    struct os_file_id id;
    if (row->kind == OUTPUT_ONCE && os_path_id(path, &id)) {
        return false;
    }
    for (size_t i = 0; i < sizeof only_copies / sizeof only_copies[0]; i++) {
        const char *command = only_copies[i].command, *option = only_copies[i].option;
        if ((command == NULL || equals(command, s->command->name)) &&
            (option == NULL ? row->option == NULL : equals(row->option, option))) {
            return true;
        }
    }
    return false;
}

enum err outputs_check(struct cli *s)
{
    size_t n = 0;
    for (const struct output_row *row; (row = outputs_next(s->command, &n)) != NULL;) {
        const char *path = path_of(s, row);
        if (path == NULL) {
            continue;
        }
        if (equals(path, "-")) {
            TRY(check_dash(s, row));
        } else if (row->kind == OUTPUT_DIRECTORY) {
            TRY(check_directory(s, row, path));
        } else {
            TRY(check_file(s, row, path));
        }
        if (writes_only_copy(s, row, path)) {
            TRY(output_check_location(s, path));
        }
    }
    return ERR_OK;
}
