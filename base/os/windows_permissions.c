/* SPDX-License-Identifier: Apache-2.0 */
/* Checks and builds access control lists. This user, the system and administrators are trusted.
 * The checks ignore entries that deny access, so they err on the side of refusing. */
#include "base/os/windows_api.h"

#include <aclapi.h>
#include <lmcons.h>

#define CONTROLS (WRITE_DAC | WRITE_OWNER | GENERIC_ALL)
static const DWORD READS = FILE_READ_DATA | GENERIC_READ | GENERIC_ALL;
/* For a directory, the first two are the rights to add a file and a subdirectory. */
#define WRITES                                                                                     \
    (FILE_WRITE_DATA | FILE_APPEND_DATA | FILE_DELETE_CHILD | DELETE | GENERIC_WRITE | CONTROLS)

union user {
    TOKEN_USER token;
    char space[sizeof(TOKEN_USER) + SECURITY_MAX_SID_SIZE];
};

/* Returns the user whom this thread impersonates, or else the process's. NULL on failure. */
static PSID current_user(union user *out)
{
    HANDLE_SCOPED token = NULL;
    DWORD size = 0;
    if ((OpenThreadToken(GetCurrentThread(), TOKEN_QUERY, TRUE, &token) ||
         OpenProcessToken(GetCurrentProcess(), TOKEN_QUERY, &token)) &&
        GetTokenInformation(token, TokenUser, out, sizeof *out, &size)) {
        return out->token.User.Sid;
    }
    return NULL;
}

void os_user_text(char *out, size_t capacity)
{
    wchar_t name[UNLEN + 1];
    DWORD size = ARRAYSIZE(name);
    if (!GetUserNameW(name, &size) || !windows_narrow(name, out, capacity)) {
        (void)snprintf(out, capacity, "(unknown)");
    }
}

/* -- reading permissions -- */

struct security {
    PSECURITY_DESCRIPTOR descriptor; /* NULL if it could not be read */
    PSID owner;
    ACL *list; /* NULL allows everything, as on a FAT file system */
};
#define SECURITY_SCOPED __attribute__((cleanup(security_drop))) const struct security

static void security_drop(const struct security *s)
{
    (void)LocalFree(s->descriptor);
}

static struct security security_of(HANDLE file)
{
    struct security s = { 0 };
    if (file == INVALID_HANDLE_VALUE) {
        return s;
    }
    const DWORD error = GetSecurityInfo(file, SE_FILE_OBJECT,
                                        OWNER_SECURITY_INFORMATION | DACL_SECURITY_INFORMATION,
                                        &s.owner, NULL, &s.list, NULL, &s.descriptor);
    if (error != ERROR_SUCCESS) {
        errno = windows_errno(error);
        return (struct security){ 0 };
    }
    return s;
}

static struct security security_at(const char *path)
{
    HANDLE_SCOPED file = windows_handle_open(path, READ_CONTROL);
    return security_of(file);
}

static struct security security_of_directory(const char *path)
{
    char directory[PATH_MAX];
    windows_directory(path, directory);
    return security_at(directory);
}

/* Returns NULL after the last entry. Entries that allow and that deny have the same layout. */
static ACCESS_ALLOWED_ACE *entry_at(const struct security *s, DWORD index)
{
    void *entry = NULL;
    if (s->list == NULL || !GetAce(s->list, index, &entry)) {
        return NULL;
    }
    return entry;
}

/* -- checks -- */

/* `also` is a further trusted account, or NULL. */
static bool is_trusted(PSID account, PSID also)
{
    union user space;
    const PSID user = current_user(&space);
    return account != NULL && ((user != NULL && EqualSid(account, user)) ||
                               (also != NULL && EqualSid(account, also)) ||
                               IsWellKnownSid(account, WinLocalSystemSid) ||
                               IsWellKnownSid(account, WinBuiltinAdministratorsSid));
}

static bool stands_for_owner(PSID account)
{
    return IsWellKnownSid(account, WinCreatorOwnerSid) ||
           IsWellKnownSid(account, WinCreatorOwnerRightsSid);
}

/* Explorer gives an administrator who opens a directory a permanent entry of their own. */
static bool may_have_rights(PSID account, PSID also)
{
    return is_trusted(account, also) || windows_account_is_administrator(account);
}

/* Returns an entry that gives any of these rights to an account that is not trusted, or NULL. For a
 * directory, the rights that its files inherit count too. */
static ACCESS_ALLOWED_ACE *untrusted_entry(const struct security *s, DWORD rights, PSID also)
{
    ACCESS_ALLOWED_ACE *e = NULL;
    for (DWORD i = 0; (e = entry_at(s, i)) != NULL; i++) {
        if (e->Header.AceType == ACCESS_DENIED_ACE_TYPE || (e->Mask & rights) == 0) {
            continue;
        }
        if (e->Header.AceType != ACCESS_ALLOWED_ACE_TYPE ||
            !(stands_for_owner(&e->SidStart) || may_have_rights(&e->SidStart, also))) {
            break;
        }
    }
    return e;
}

/* Whether only trusted accounts have any of these rights. An owner can always obtain them. */
static bool is_restricted(const struct security *s, DWORD rights, PSID also)
{
    return s->list != NULL && may_have_rights(s->owner, also) &&
           untrusted_entry(s, rights, also) == NULL;
}

/* Names who makes is_restricted fail, and returns the option of icacls that ends it. */
static const char *find_writer(const struct security *s, PSID also, char name[WINDOWS_ACCOUNT])
{
    ACCESS_ALLOWED_ACE *e = untrusted_entry(s, WRITES, also);
    if (s->list != NULL && !may_have_rights(s->owner, also)) {
        windows_account_name(s->owner, name);
        return " /setowner";
    }
    if (e != NULL && e->Header.AceType == ACCESS_ALLOWED_ACE_TYPE) {
        windows_account_name(&e->SidStart, name);
        return (e->Header.AceFlags & INHERITED_ACE) != 0 ? " /inheritance:d, then /remove"
                                                         : " /remove";
    }
    windows_account_name(NULL, name);
    return "";
}

/* Whoever can add a file to the directory can add an HA group, so the directory counts too. Any
 * user can create the one in %ProgramData%, so its owner is trusted only if it is a service, which
 * an administrator must have installed. */
bool os_config_is_trusted(const char *path, char *why, size_t capacity)
{
    char shared[PATH_MAX], name[WINDOWS_ACCOUNT];
    SECURITY_SCOPED file = security_at(path), directory = security_of_directory(path);
    PSID owner = directory.owner;
    if (os_config_path(OS_SCOPE_SYSTEM, shared, sizeof shared) && strcasecmp(path, shared) == 0 &&
        !windows_account_is_service(owner)) {
        owner = NULL;
    }
    const bool enclosed = is_restricted(&directory, WRITES, owner);
    if (enclosed && is_restricted(&file, WRITES, owner)) {
        return true;
    }
    const char *option = find_writer(enclosed ? &file : &directory, owner, name);
    (void)snprintf(why, capacity,
                   "%s: other users can change this configuration: %s can write %s; end that with "
                   "icacls%s, or run this as the application's account",
                   path, name, enclosed ? "it" : "its directory", option);
    return false;
}

enum err os_file_check_writers(int fd, const char *path)
{
    SECURITY_SCOPED directory = security_of_directory(path);
    SECURITY_SCOPED file = security_of(windows_handle_of(fd));
    REQUIRE(file.descriptor != NULL, ERR_IO);
    REQUIRE(is_restricted(&file, WRITES, directory.owner), ERR_REFUSED);
    return ERR_OK;
}

bool os_file_is_private(int fd)
{
    SECURITY_SCOPED file = security_of(windows_handle_of(fd));
    return is_restricted(&file, READS | WRITES, file.owner);
}

static bool is_everyone(PSID account)
{
    return IsWellKnownSid(account, WinWorldSid) ||
           IsWellKnownSid(account, WinAuthenticatedUserSid) ||
           IsWellKnownSid(account, WinBuiltinUsersSid) ||
           IsWellKnownSid(account, WinInteractiveSid);
}

bool os_file_is_public(const char *path)
{
    SECURITY_SCOPED file = security_at(path);
    ACCESS_ALLOWED_ACE *e = NULL;
    for (DWORD i = 0; (e = entry_at(&file, i)) != NULL; i++) {
        if (e->Header.AceType == ACCESS_ALLOWED_ACE_TYPE && (e->Mask & (READS | WRITES)) != 0 &&
            is_everyone(&e->SidStart)) {
            return true;
        }
    }
    return file.descriptor != NULL && file.list == NULL;
}

/* -- permissions of new files -- */

static bool allow(ACL *list, DWORD flags, DWORD rights, PSID account)
{
    return account != NULL && AddAccessAllowedAceEx(list, ACL_REVISION, flags, rights, account);
}

static bool allow_known(ACL *list, DWORD flags, DWORD rights, WELL_KNOWN_SID_TYPE type)
{
    DWORD account[SECURITY_MAX_SID_SIZE / sizeof(DWORD)], size = sizeof account;
    return CreateWellKnownSid(type, NULL, account, &size) && allow(list, flags, rights, account);
}

/* Copies the old file's entries of one type, reduced to reading. A file that an untrusted account
 * owns may have been planted, and passes nothing on. */
static bool copy_readers(ACL *list, const char *path, BYTE type, PSID also)
{
    SECURITY_SCOPED old = security_at(path);
    ACCESS_ALLOWED_ACE *e = NULL;
    bool copied = true;
    if (!is_trusted(old.owner, also)) {
        return true;
    }
    for (DWORD i = 0; copied && (e = entry_at(&old, i)) != NULL; i++) {
        if (e->Header.AceType != type || (e->Mask & READS) == 0 || is_trusted(&e->SidStart, also)) {
            continue;
        }
        if (type == ACCESS_DENIED_ACE_TYPE) {
            copied = AddAccessDeniedAce(list, ACL_REVISION, FILE_READ_DATA, &e->SidStart);
        } else {
            copied = allow(list, 0, FILE_GENERIC_READ, &e->SidStart);
        }
    }
    return copied;
}

static bool fill_list(ACL *list, const char *path, unsigned grants, PSID owner)
{
    union user user;
    const DWORD flags =
        (grants & WINDOWS_INHERITABLE) != 0 ? OBJECT_INHERIT_ACE | CONTAINER_INHERIT_ACE : 0;
    if ((grants & WINDOWS_OLD_READERS) != 0 &&
        !(copy_readers(list, path, ACCESS_DENIED_ACE_TYPE, owner) &&
          copy_readers(list, path, ACCESS_ALLOWED_ACE_TYPE, owner))) {
        return false;
    }
    if ((grants & WINDOWS_DIRECTORY_OWNER) != 0 && owner != NULL && !is_trusted(owner, NULL) &&
        !allow(list, flags, FILE_ALL_ACCESS, owner)) {
        return false;
    }
    return allow(list, flags, FILE_ALL_ACCESS, current_user(&user)) &&
           allow_known(list, flags, FILE_ALL_ACCESS, WinLocalSystemSid) &&
           allow_known(list, flags, FILE_ALL_ACCESS, WinBuiltinAdministratorsSid);
}

bool windows_permissions_init(struct windows_permissions *out,
                              const char *path,
                              mode_t mode,
                              unsigned grants)
{
    SECURITY_SCOPED directory = security_of_directory(path);
    SECURITY_DESCRIPTOR *d = &out->descriptor;
    ACL *list = &out->list.head;
    out->attributes = (SECURITY_ATTRIBUTES){ .nLength = sizeof out->attributes };
    if ((mode & S_IROTH) != 0) {
        return true;
    }
    out->attributes.lpSecurityDescriptor = d;
    return windows_check(InitializeAcl(list, sizeof out->list, ACL_REVISION) &&
                         fill_list(list, path, grants, directory.owner) &&
                         InitializeSecurityDescriptor(d, SECURITY_DESCRIPTOR_REVISION) &&
                         SetSecurityDescriptorDacl(d, TRUE, list, FALSE) &&
                         SetSecurityDescriptorControl(d, SE_DACL_PROTECTED, SE_DACL_PROTECTED));
}
