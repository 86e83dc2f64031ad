// SPDX-License-Identifier: Apache-2.0
// Logins to keyrings. The member relays them as an ordinary client, to which the PO must assign the keyring.
import { openAction } from "./action.js";
import { Failure, asFailure, get, may, post, run } from "./api.js";
import { randomHex } from "./bytes.js";
import { commandLine } from "./format.js";
import { passwordRefusal } from "./passwords.js";
import { ROLE } from "./seal.js";
import { toast } from "./widgets.js";

export const USER_ROLES = { krco: "Crypto Officer (KRCO)", lco: "Limited Crypto Officer (LCO)", cu: "Crypto User (CU)" };

/** @param {string | undefined} keyring */
const accessTo = (keyring) => get("/console/keys", { keyring });

/**
 * Opens a form that takes a keyring's password, after asking the PO for access if necessary.
 * @param {Action} action
 */
export async function openWithAccess(action) {
  const { keyring } = action;
  const { client, assigned } = await accessTo(keyring);
  if (assigned || await passwordRefusal(action)) return openAction(action);
  if (!may("keyring assign")) throw new Failure("ROLE", `Ask an administrator to assign ${keyring} to the client ${client} first.`);
  return openAction({
    title: `Let the console use ${keyring}`,
    label: "Assign",
    command: "keyring assign",
    about: `The console reaches keyrings as the client ${client}, which the PO must admit once. Keys still require the keyring's password.`,
    args: { keyring, client },
    async send(values, seal) {
      if (!(await accessTo(keyring)).registered) await post("/console/keys/register", { logins: await seal() });
      return run("keyring assign", { ...values, logins: await seal() });
    },
    after: () => openAction(action).catch((thrown) => toast(asFailure(thrown).message, true)),
  });
}

/**
 * Returns the credentials for /console/keys.
 * @param {string} keyring @param {string} role @param {Seal} seal
 */
export async function logIn(keyring, role, seal, command = "console login") {
  const access = await accessTo(keyring);
  const secret = randomHex(32);
  const logins = await seal({ keyring: access.keyring_id, client: access.client_hash, role: ROLE[role], secret });
  const { ticket } = await run(command, { keyring, role, logins });
  return { keyring, role, ticket, secret };
}

/** @param {string} keyring @returns {Action} */
export const changePassword = (keyring) => ({
  title: `Change a password of ${keyring}`,
  label: "Change",
  command: "console passwd",
  logins: `password:${ROLE.krco}:change`,
  keyring,
  fields: [{ name: "role", label: "Role", choices: { ...USER_ROLES, krso: "Security Officer (KRSO)" } }],
  repeat: "Try the new password before you repeat it: a wrong password counts toward the lockout.",
  line: ({ role }) => commandLine("keyring passwd", [keyring], { role }),
  send: ({ role }, seal) => logIn(keyring, role, seal, "console passwd"),
});
