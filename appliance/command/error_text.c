/* SPDX-License-Identifier: Apache-2.0 */
/* Command-specific error messages, for cases where the general advice would mislead. */
#include "appliance/command/request.h"

#include <string.h>

#define PO_HAS_HOLDERS                                                                             \
    "the PO has key holders, whom the recovery shares never replace: see ringkeep ped holders po"
#define SAME_PASSWORD "the new password must differ from the current one"

static const struct {
    const char *command;
    enum err error;
    const char *text;
} rows[] = {
    { "init", ERR_EXISTS,
      "this core is already initialized: see ringkeep status, or erase it with ringkeep hsm "
      "zeroize" },
    { "init", ERR_WRONG_STATE,
      "this core is already initialized: see ringkeep status, or erase it with ringkeep hsm "
      "zeroize" },
    { "cluster use-unseal-key", ERR_WRONG_KEY,
      "this is not the member's unseal key: it was replaced, or belongs to another core. For a new "
      "one, run ringkeep setup --auto-unseal" },
    { "cluster use-unseal-key", ERR_NOTFOUND,
      "this member has no unseal key: for a new one, run ringkeep setup --auto-unseal" },
    { "cluster finalize", ERR_REFUSED,
      "an account has the reserved role cluster-version-hold: give it another with ringkeep "
      "account role, on an unsealed member, which below cluster version 10 must run release "
      "1.0.0" },
    { "audit encryption", ERR_IDENTITY,
      "an Auditor with another password turned encryption on: run the command at that Auditor's "
      "member" },
    { "audit encryption", ERR_DATA_INVALID,
      "this is not a usable X25519 public key: create one with --out FILE" },
    { "approval approve", ERR_EXISTS,
      "this approver has already voted: each approver counts once, and a rejection is final" },
    { "ped present", ERR_EXISTS,
      "this holder has already answered, and counts only once: ask another holder" },
    { "ped present", ERR_BAD_TAG,
      "the answer was altered, or made for another request: run ringkeep ped present again" },
    { "invite cancel", ERR_TOKEN,
      "the invite has just been used or cancelled, or has expired: see ringkeep member list" },
    { "ped cancel", ERR_IDENTITY,
      "only the account that made the request, or root, can cancel it" },
    { "ped enroll", ERR_EXISTS, "two holders have the same name or key: give each once" },
    { "ped enroll", ERR_PED_HOLDER,
      "a name is not among the present holders: give a new holder's .pub file" },
    { "ped holders", ERR_NOTFOUND,
      "this role does not exist: create it with ringkeep role set or ringkeep auditor init" },
    { "ped login", ERR_EXISTS,
      "the role is activated: use its challenge secret, or run ringkeep role deactivate first" },
    { "role activate", ERR_ROLE, "the KRSO cannot be activated: use ringkeep ped login" },
    { "role deactivate", ERR_PED_NOT_ENROLLED,
      "the role has a password: to end its sessions, run ringkeep keyring password "
      "--end-sessions" },
    { "approval reject", ERR_EXISTS, "this approver has already rejected the request" },
    { "approval rule", ERR_FULL,
      "the cluster record has no space for this rule: remove one, or guard a whole keyring with a "
      "single rule" },
    { "approval remove-rule", ERR_NOTFOUND, "there is no such rule: see ringkeep approval rules" },
    { "approval remove-rule", ERR_WRONG_KEY,
      "the rule was set before the present recovery key existed: only its approvers can remove "
      "it" },
    { "approval remove-rule", ERR_KEY_AUTH,
      "the shares do not form the recovery key: there are too few, or a share or its PIN is "
      "wrong" },
    { "domain add", ERR_FULL,
      "the keyring has three domains already: remove one with ringkeep domain remove" },
    { "domain add", ERR_EXISTS,
      "the keyring already has this domain or this label: see ringkeep domain list" },
    { "domain add", ERR_POLICY,
      "a second domain needs keyring policy 44 (extended_domains): the KRSO enables it with "
      "ringkeep policy set" },
    { "domain remove", ERR_NOTFOUND,
      "the keyring has no domain with this label: see ringkeep domain list" },
    { "audit note", ERR_POLICY,
      "the note was not recorded: it requires the audit classes external and success, which the "
      "Auditor enables with ringkeep audit classes" },
    { "policy set", ERR_PIN_LOCKED,
      "the password was not tried: after a failed login, the HSM SO must log in at this core's own "
      "member" },
    { "auditor init", ERR_IDENTITY,
      "the cluster already has another Auditor: change to that password here with ringkeep auditor "
      "password" },
    { "auditor init", ERR_PED_REQUIRED,
      "an Auditor with key holders belongs to one core: create and enroll it on each member" },
    { "auditor init", ERR_EXISTS,
      "this core already has an Auditor: to change the password, run ringkeep auditor password" },
    { "auditor init", ERR_WRONG_STATE,
      "this core already has an Auditor: to change the password, run ringkeep auditor password" },
    { "hsm password", ERR_REFUSED, SAME_PASSWORD },
    { "auditor password", ERR_REFUSED, SAME_PASSWORD },
    { "po password", ERR_REFUSED, SAME_PASSWORD },
    { "co password", ERR_REFUSED, SAME_PASSWORD },
    { "co reset", ERR_REFUSED,
      "denied by HSM policy 15 (so_reset), which was off when the cluster was created: only the CO "
      "can change this password (ringkeep co password)" },
    { "po allow-reset", ERR_NOTFOUND,
      "the cluster has no recovery key: create one with ringkeep backup key" },
    { "po allow-reset", ERR_ROLE, PO_HAS_HOLDERS },
    { "po reset", ERR_ROLE, PO_HAS_HOLDERS },
    { "po reset", ERR_POLICY,
      "the PO has not allowed the recovery shares to reset this password (ringkeep po allow-reset "
      "on); nothing was changed" },
    { "po reset", ERR_KEY_AUTH,
      "the shares are too few or not those of the present recovery key, or a share's PIN is wrong; "
      "nothing was changed" },
    { "app add", ERR_EXISTS,
      "a client with this name or key is already registered: see ringkeep client list" },
    { "client register", ERR_EXISTS,
      "a client with this name or key is already registered: see ringkeep client list" },
    { "partition create", ERR_EXISTS,
      "a partition or keyring has this label: see ringkeep keyring list" },
    { "keyring create", ERR_EXISTS,
      "another keyring has this label: choose another label (ringkeep keyring list)" },
    { "keyring export", ERR_EXISTS,
      "the request comes from this cluster, which already has the keyring" },
    { "keyring export", ERR_TICKET_EXPIRED,
      "the migration request has expired: create a new one on the destination cluster (ringkeep "
      "keyring request)" },
    { "keyring export", ERR_POLICY,
      "denied by keyring policy 0 (private_cloning) or 4 (secret_cloning), or by HSM policy 7 "
      "(cloning) or 16 (network_replication). The KRSO allows migration with: ringkeep policy set "
      "--keyring KEYRING --policy private_cloning=1 --policy secret_cloning=1" },
    { "keyring export", ERR_REFUSED,
      "the core received a different request from the one that the CO confirmed: try again, and "
      "investigate this member if the error persists" },
    { "keyring undelete", ERR_EXISTS,
      "another keyring has this label now: give a new one (ringkeep keyring undelete <keyring> "
      "<label>)" },
    { "keyring rename", ERR_EXISTS, "another keyring has this label: choose a different one" },
    { "keyring assign", ERR_EXISTS, "the keyring is already assigned to this client" },
    { "keyring unassign", ERR_NOTFOUND, "the keyring is not assigned to this client" },
    { "affinity create", ERR_EXISTS,
      "another affinity group has this name: see ringkeep affinity list" },
    { "affinity rename", ERR_EXISTS,
      "another affinity group has this name: see ringkeep affinity list" },
    { "smk restore", ERR_KEY_AUTH, "the cluster secret is wrong; nothing was changed" },
    { "smk restore", ERR_PIN_INCORRECT,
      "this is not the password that the CO had when the backup was created; nothing was changed" },
    { "smk restore", ERR_EXISTS,
      "this core was removed from the cluster, so it cannot restore the SMK" },
    { "smk restore", ERR_REFUSED,
      "this member's data has no record of the core that created the backup; nothing was changed" },
    { "smk restore", ERR_WRONG_KEY,
      "the backup's SMK does not decrypt this member's data; nothing was changed" },
    { "smk restore", ERR_POLICY,
      "importing the SMK is denied by HSM policy 7 (cloning) or 16 (network_replication)" },
    { "smk restore", ERR_NO_QUORUM,
      "no quorum without the lost members: stop this member and run ringkeep cluster recover first "
      "(docs/operations/disaster-recovery.md)" },
    { "cluster suite", ERR_KEY_AUTH,
      "the shares are too few, or not those of the present recovery key; nothing was changed" },
    { "cluster suite", ERR_NOTFOUND, "the cluster has no recovery key: omit --share" },
    { "smk backup", ERR_POLICY,
      "exporting the SMK is denied by HSM policy 7 (cloning) or 16 (network_replication)" },
    { "affinity remove", ERR_NOTFOUND,
      "the member is not in this group: see ringkeep affinity list" },
};

const char *admin_error_text(const char *command, enum err e)
{
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].error == e && strcmp(rows[i].command, command) == 0) {
            return rows[i].text;
        }
    }
    return NULL;
}

const char *admin_delegation_error_text(enum err e)
{
    static const struct {
        enum err error;
        const char *text;
    } delegation[] = {
        { ERR_IDENTITY, "this delegation token was issued to another account, or to a deleted "
                        "account of the same name" },
        { ERR_ROLE, "this command requires the officer's password: a delegation token cannot grant "
                    "access that outlasts it" },
        { ERR_TICKET_EXPIRED, "the delegation token has expired, or the officer's password has "
                              "changed: ask for a new token" },
    };
    for (size_t i = 0; i < sizeof delegation / sizeof delegation[0]; i++) {
        if (delegation[i].error == e) {
            return delegation[i].text;
        }
    }
    return NULL;
}
