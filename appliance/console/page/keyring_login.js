// SPDX-License-Identifier: Apache-2.0
// Logins to keyrings. The member relays them as an ordinary client, to which the PO must assign the keyring.
import { openAction } from "./action.js";
import { Failure, asFailure, get, may, post, run } from "./api.js";
import { randomHex } from "./bytes.js";
import { fill, focus, h } from "./dom.js";
import { commandLine } from "./format.js";
import { passwordRefusal } from "./passwords.js";
import { ROLE } from "./seal.js";
import { button, toast } from "./widgets.js";

const USER_ROLES = { krco: "Crypto Officer (KRCO)", lco: "Limited Crypto Officer (LCO)", cu: "Crypto User (CU)" };

/** @param {string | undefined} keyring */
const accessTo = (keyring) => get("/console/keys", { keyring });

/**
 * Assigns the keyring to the console's client, and registers that client if necessary.
 * @param {string | undefined} keyring @param {Seal} seal seals the PO's password
 */
export async function admitConsole(keyring, seal) {
  const { client, registered } = await accessTo(keyring);
  if (!registered) await post("/console/keys/register", { logins: await seal() });
  await run("keyring assign", { keyring, client, logins: await seal() });
  return { client };
}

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
    send: (_values, seal) => admitConsole(keyring, seal),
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
  line: ({ role }) => commandLine("keyring password", [keyring], { role }),
  send: ({ role }, seal) => logIn(keyring, role, seal, "console passwd"),
});

/**
 * Credentials by keyring. They are never stored, so a reload logs out.
 * @type {Map<string, Json>}
 */
const credentials = new Map();

export const forgetLogins = () => credentials.clear();

/** @param {string} keyring @param {() => void} [loggedOut] @returns {Keys | undefined} */
export function keysOf(keyring, loggedOut) {
  const login = credentials.get(keyring);
  function logOut() {
    credentials.delete(keyring);
    if (loggedOut) loggedOut();
  }
  return login && {
    keyring,
    role: login.role,
    logOut,
    call: (action, args) => post(`/console/keys/${action}`, { ...login, ...args }).catch((thrown) => {
      if (["TICKET_EXPIRED", "LOGIN_REQUIRED"].includes(asFailure(thrown).error)) logOut();
      throw thrown;
    }),
  };
}

/** @param {Keys} keys @param {string} command @param {string} key @param {Json} [options] */
export const keyLine = ({ keyring, role }, command, key, options) => commandLine(command, [keyring, key], { ...options, role: role !== "krco" && role });

/** @param {string} keyring @param {() => void} after @returns {Action} */
const enter = (keyring, after) => ({
  title: `Log in to ${keyring}`,
  label: "Log in",
  command: "console login",
  logins: `password:${ROLE.krco}:login`,
  keyring,
  fields: [{ name: "role", label: "Role", choices: USER_ROLES }],
  line: ({ role }) => commandLine("key list", [keyring], { role }),
  async send({ role }, seal) {
    credentials.set(keyring, await logIn(keyring, role, seal));
    return {};
  },
  after,
});

/** @param {string} keyring @param {() => void} after */
export const openLogin = (keyring, after) => openWithAccess(enter(keyring, after));

/**
 * Shows the content once the user has logged in to the keyring.
 * @param {string} keyring @param {(keys: Keys) => Content} content
 */
export function withLogin(keyring, content) {
  const body = h("div");
  function render() {
    const keys = keysOf(keyring, render);
    fill(body, keys ? content(keys) : h("div", { class: "card empty stack" },
      h("p", {}, "Keys require the keyring's password. The login lasts until you reload or close this tab."),
      may("console login") && h("p", {}, button("Log in", () => openLogin(keyring, render), { class: "primary" }))));
    if (body.isConnected) focus(document, "h1");
  }
  render();
  return body;
}
