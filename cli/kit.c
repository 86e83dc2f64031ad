/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the recovery kit that a command line names, and adds passwords to it. */
#include "cli/kit.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/role.h"

static bool has_instructions(const char *directory)
{
    BUF_SCOPED text = { 0 };
    char path[PATH_MAX];
    return kit_path(directory, KIT_README, path) == ERR_OK && access(path, R_OK) == 0 &&
           kit_read(path, &text) == ERR_OK && bytes_start_with(buf_bytes(&text), KIT_TITLE);
}

/* A kit that was started by hand has no instructions. */
static bool has_officer_password(const char *directory)
{
    char path[PATH_MAX];
    if (kit_path(directory, KIT_KEYRINGS, path) != ERR_OK) {
        return false;
    }
    DIR *keyrings = opendir(path);
    if (keyrings == NULL) {
        return false;
    }
    bool found = false;
    for (const struct dirent *f; !found && (f = readdir(keyrings)) != NULL;) {
        found = strstr(f->d_name, ".krco" KIT_PIN_ENDING) != NULL;
    }
    (void)closedir(keyrings);
    return found;
}

static bool is_kit(const char *directory)
{
    char path[PATH_MAX];
    return kit_path(directory, KIT_SECRETS, path) == ERR_OK && access(path, F_OK) == 0 &&
           (has_instructions(directory) || has_officer_password(directory));
}

bool kit_encloses(const char *path, char kit[PATH_MAX])
{
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof copy, "%s", path);
    for (char *part = copy; realpath(part, kit) == NULL; part = dirname(part)) {
        if (strcmp(part, ".") == 0 || strcmp(part, "/") == 0) {
            return false;
        }
    }
    for (char *slash; (slash = strrchr(kit, '/')) != NULL; *slash = '\0') {
        if (is_kit(kit)) {
            return true;
        }
    }
    return false;
}

enum err kit_open(struct cli *s)
{
    static char secrets[PATH_MAX];
    struct cli_options *o = &s->options;
    if (o->kit == NULL) {
        return ERR_OK;
    }
    REQUIRE(!s->seals,
            cli_error(s, ERR_USAGE, "a sealed request cannot update the kit; omit --kit"));
    TRY(kit_path(o->kit, KIT_SECRETS, secrets));
    REQUIRE(access(secrets, R_OK) == 0,
            cli_error(s, ERR_USAGE, "%s: %s; give --kit the directory of the recovery kit", secrets,
                      strerror(errno)));
    if (o->secrets == NULL) {
        o->secrets = secrets;
    }
    return ERR_OK;
}

enum err kit_add_password(struct cli *s,
                          const char *keyring,
                          unsigned role,
                          const struct cli_password *p)
{
    PASSWORD_SCOPED present = { .size = 0 };
    char path[PATH_MAX];
    if (s->options.kit == NULL || p->size == 0) {
        return ERR_OK;
    }
    TRY(kit_password_path(s->options.kit, keyring, role_name(role), path));
    if (access(path, F_OK) == 0) {
        TRY(password_read_file(s, path, &present));
    }
    if (password_same(&present, p)) {
        return ERR_OK;
    }
    return kit_store(path, bytes_of(p->data, p->size));
}
