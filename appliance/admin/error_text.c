/* SPDX-License-Identifier: Apache-2.0 */
/* What an error means for the verb that met it, where the general advice would mislead. */
#include "appliance/admin/request.h"

#include <string.h>

#define SAME_PASSWORD "the new password must be another one than the present"

static const struct {
    const char *command;
    enum err error;
    const char *text;
} rows[] = {
    { "init", ERR_EXISTS,
      "this core is initialised: ringkeep status shows it, ringkeep hsm zeroize empties it for a "
      "new beginning" },
    { "init", ERR_WRONG_STATE,
      "this core is initialised: ringkeep status shows it, ringkeep hsm zeroize empties it for a "
      "new beginning" },
    { "audit note", ERR_POLICY,
      "the note was not recorded: it needs the audit classes external and success, which the "
      "auditor sets with ringkeep audit classes" },
    { "auditor init", ERR_EXISTS,
      "this core has its auditor: ringkeep auditor password changes the password" },
    { "auditor init", ERR_WRONG_STATE,
      "this core has its auditor: ringkeep auditor password changes the password" },
    { "hsm password", ERR_REFUSED, SAME_PASSWORD },
    { "auditor password", ERR_REFUSED, SAME_PASSWORD },
    { "po password", ERR_REFUSED, SAME_PASSWORD },
    { "co password", ERR_REFUSED, SAME_PASSWORD },
    { "co reset", ERR_REFUSED,
      "HSM policy 15 was off when the cluster was made: only the CO changes this password "
      "(ringkeep co password)" },
    { "client register", ERR_EXISTS,
      "another client has this name, or this key is registered: ringkeep client list" },
    { "keyring create", ERR_EXISTS,
      "another keyring has this label: choose another label (ringkeep keyring list)" },
    { "keyring export", ERR_EXISTS,
      "the core that made the request is of this cluster, which has the keyring already" },
    { "keyring export", ERR_TICKET_EXPIRED,
      "the time of the request is over: have a new one made there (ringkeep keyring request)" },
    { "keyring export", ERR_POLICY,
      "its KRSO has not let it go: ringkeep policy set --keyring KEYRING --policy "
      "private_cloning=1 "
      "--policy secret_cloning=1; or policy 7 or 16 of this core is off" },
    { "keyring export", ERR_REFUSED,
      "this is not the request that the CO has confirmed: try again, and look at this member if it "
      "stays so" },
    { "keyring undelete", ERR_EXISTS,
      "another keyring has this label now: give a new one (ringkeep keyring undelete <keyring> "
      "<label>)" },
    { "keyring rename", ERR_EXISTS, "cannot rename the keyring: another keyring has this label" },
    { "keyring assign", ERR_EXISTS, "the client may use this keyring already" },
    { "keyring unassign", ERR_NOTFOUND,
      "the client does not have this keyring: nothing is to be taken away" },
    { "affinity create", ERR_EXISTS,
      "another affinity group has this name: ringkeep affinity list" },
    { "affinity rename", ERR_EXISTS,
      "another affinity group has this name: ringkeep affinity list" },
    { "smk restore", ERR_KEY_AUTH, "the domain secret is wrong; nothing was changed" },
    { "smk restore", ERR_PIN_INCORRECT,
      "this is not the password that the CO had when the file was made; nothing was changed" },
    { "smk restore", ERR_EXISTS, "this core was removed from the cluster: it gets nothing back" },
    { "smk restore", ERR_REFUSED,
      "the data do not know the core that made the file; nothing was changed" },
    { "smk restore", ERR_WRONG_KEY,
      "the file's SMK does not open this member's data; nothing was changed" },
    { "smk restore", ERR_POLICY, "HSM policies 7 and 16 let no SMK into this core" },
    { "smk restore", ERR_NO_QUORUM,
      "the other members are lost: stop this one, and run ringkeep cluster recover before "
      "(docs/operations/disaster-recovery.md)" },
    { "smk backup", ERR_POLICY, "HSM policies 7 and 16 keep the SMK in this core" },
    { "smk backup", ERR_FULL,
      "the cluster has its 32 members: the key of a backup takes the place of one" },
    { "affinity remove", ERR_NOTFOUND, "the member is not in this group: ringkeep affinity list" },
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
        { ERR_IDENTITY,
          "this power was lent to another account, or to a deleted one of this name" },
        { ERR_ROLE,
          "this takes the officer's own password: a lent power does nothing that outlasts it" },
        { ERR_TICKET_EXPIRED, "the time of this lent power is over, or the officer has another "
                              "password: have it lent anew" },
    };
    for (size_t i = 0; i < sizeof delegation / sizeof delegation[0]; i++) {
        if (delegation[i].error == e) {
            return delegation[i].text;
        }
    }
    return NULL;
}
