/* SPDX-License-Identifier: Apache-2.0 */
/* A claim's name identifies a core's directory, and outlasts a new host name or path.
 * Its value is HOST:PATH, which outlasts a new disk. A claim that matches in either is the member's
 * own. On a file system without extended attributes, a member that finds a key in the file notes
 * this in its directory, and tells the key's generator through the file's modification time. */
#include "host/mtk_claim.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/file.h"
#include "base/random.h"

#define PREFIX "user.ringkeep.member."
#define CORE_TAG "user.ringkeep.core" /* random, since machines from one image repeat inodes */
#define ADOPTED "core/mtk.adopted"
#define OWN_MTK "/core/mtk"
#define NAMES_MAX 16384u       /* the names of all attributes of a file */
#define ADOPTED_TIME 981158400 /* 2001-02-03, which FAT can store */
#define ZONE_SECONDS 86400     /* FAT stores local time */

struct claim {
    char name[sizeof PREFIX + 40], value[PATH_MAX + HOST_NAME_MAX + 2];
};

static bool path_in(const char *member, const char *name, char out[PATH_MAX])
{
    return snprintf(out, PATH_MAX, "%s/%s", member, name) < PATH_MAX;
}

static bool has_content(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && st.st_size > 0;
}

static bool has_state(const char *member)
{
    char path[PATH_MAX];
    return (path_in(member, "core/state.0", path) && has_content(path)) ||
           (path_in(member, "core/state.1", path) && has_content(path));
}

/* The caller may be unable to resolve the working directory by its name. */
static const char *absolute(const char *member, char out[PATH_MAX])
{
    const char *found = strcmp(member, ".") == 0 ? getcwd(out, PATH_MAX) : realpath(member, out);
    return found != NULL ? found : member;
}

/* The name is empty for a member that has never started. */
static void describe(const char *member, struct claim *out)
{
    char path[PATH_MAX], host[HOST_NAME_MAX + 1] = "";
    struct stat st;
    uint64_t tag = 0;
    out->name[0] = '\0';
    if (path_in(member, "core", path) && stat(path, &st) == 0) {
        (void)getxattr(path, CORE_TAG, &tag, sizeof tag);
        (void)snprintf(out->name, sizeof out->name, PREFIX "%llx.%llx", (unsigned long long)tag,
                       (unsigned long long)st.st_ino);
    }
    (void)gethostname(host, sizeof host - 1);
    (void)snprintf(out->value, sizeof out->value, "%s:%s", host, absolute(member, path));
}

struct claims {
    const char *file;
    struct claim own;
    char names[NAMES_MAX];
    ssize_t size, at;
    const char *name; /* this and the rest describe the current claim */
    char value[sizeof((struct claim *)NULL)->value];
    bool is_own;
};

static void claims_open(struct claims *c, const char *file, const char *member)
{
    describe(member, &c->own);
    c->file = file;
    c->at = 0;
    c->size = listxattr(file, c->names, sizeof c->names);
}

static bool claims_next(struct claims *c)
{
    while (c->at < c->size) {
        c->name = c->names + c->at;
        c->at += (ssize_t)strlen(c->name) + 1;
        if (bytes_start_with(bytes_of_text(c->name), PREFIX)) {
            const ssize_t size = getxattr(c->file, c->name, c->value, sizeof c->value - 1);
            c->value[size > 0 ? size : 0] = '\0';
            c->is_own = strcmp(c->name, c->own.name) == 0 || strcmp(c->value, c->own.value) == 0;
            return true;
        }
    }
    return false;
}

static void mark_as_adopted(const char *file)
{
    const struct timespec times[] = { { .tv_nsec = UTIME_OMIT }, { .tv_sec = ADOPTED_TIME } };
    (void)utimensat(AT_FDCWD, file, times, 0);
}

static bool is_marked_as_adopted(const char *file)
{
    struct stat st;
    return stat(file, &st) == 0 && llabs((long long)st.st_mtime - ADOPTED_TIME) <= ZONE_SECONDS;
}

void mtk_claim_add(const char *file, const char *member)
{
    struct claims c;
    char core[PATH_MAX], adopted[PATH_MAX];
    const bool has_key = has_content(file);
    const uint64_t tag = random_u64(random_system());
    if (!path_in(member, "core", core) || !path_in(member, ADOPTED, adopted)) {
        return;
    }
    (void)setxattr(core, CORE_TAG, &tag, sizeof tag, XATTR_CREATE);
    claims_open(&c, file, member);
    const bool claimed = setxattr(file, c.own.name, c.own.value, strlen(c.own.value), 0) == 0;
    if (!claimed && errno == ENOTSUP && has_key && !has_state(member)) {
        (void)!file_replace(adopted, bytes_of_text(""), 0600);
        mark_as_adopted(file);
    } else if (claimed || !has_key) {
        (void)unlink(adopted);
    }
    while (claimed && claims_next(&c)) {
        if (strcmp(c.name, c.own.name) != 0 && (c.is_own || !has_key)) {
            (void)removexattr(file, c.name); /* outdated */
        }
    }
}

void mtk_claim_remove(const char *file, const char *member)
{
    struct claims c;
    claims_open(&c, file, member);
    while (claims_next(&c)) {
        if (c.is_own) {
            (void)removexattr(file, c.name);
        }
    }
}

/* A member does not claim the file in its own directory. */
static bool is_in_other_core(const char *file, const char *member, struct claim *other)
{
    char path[PATH_MAX];
    struct claim own;
    const size_t ending = strlen(OWN_MTK);
    if (realpath(file, path) == NULL || strlen(path) <= ending ||
        strcmp(path + strlen(path) - ending, OWN_MTK) != 0) {
        return false;
    }
    path[strlen(path) - ending] = '\0';
    describe(member, &own);
    describe(path, other);
    return has_state(path) && strcmp(own.name, other->name) != 0;
}

static bool name_member(const char *value, char who[MTK_CLAIM_TEXT])
{
    (void)snprintf(who, MTK_CLAIM_TEXT, "the member at %.140s", value);
    for (char *at = who; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ' || *at == 0x7f) {
            *at = '?';
        }
    }
    return true;
}

bool mtk_claim_of_other(const char *file, const char *member, char who[MTK_CLAIM_TEXT])
{
    struct claims c;
    struct claim other;
    char adopted[PATH_MAX];
    if (!has_content(file)) {
        return false;
    }
    claims_open(&c, file, member);
    while (claims_next(&c)) {
        if (!c.is_own) {
            return name_member(c.value, who);
        }
    }
    if (is_in_other_core(file, member, &other)) {
        return name_member(other.value, who);
    }
    if (path_in(member, ADOPTED, adopted) && access(adopted, F_OK) == 0) {
        (void)snprintf(who, MTK_CLAIM_TEXT, "whoever wrote it before this member existed");
        return true;
    }
    (void)snprintf(who, MTK_CLAIM_TEXT, "a member that has adopted it");
    return is_marked_as_adopted(file);
}
