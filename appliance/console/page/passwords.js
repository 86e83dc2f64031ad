// SPDX-License-Identifier: Apache-2.0
// The password fields of a form. Like the command line, the browser pins the core on first use.
import { Failure, get, read, session } from "./api.js";
import { randomHex, utf8 } from "./bytes.js";
import { h } from "./dom.js";
import { PASSWORD_BYTES, canSeal, fingerprint, sealLogin } from "./seal.js";
import { notice } from "./widgets.js";

const PINNED = "ringkeep.core";
const SHORTEST = 8;
/** @type {Record<number, string>} */
const OWNERS = { 1: "HSM SO", 2: "Auditor", 3: "PO", 4: "CO", 5: "KRSO" };

/** @param {Json} challenge */
const identity = (challenge) => [challenge.core, challenge.id, challenge.ak].join(" ");

/** @param {string} value */
const tooLong = (value) => utf8(value).length > PASSWORD_BYTES && `A password has at most ${PASSWORD_BYTES} bytes.`;

/** @param {string} value */
function checkNew(value) {
  if (/[\p{Cc}\u200b\ufeff]/u.test(value)) return "This has an invisible character. Type it instead of pasting it.";
  return utf8(value).length < SHORTEST ? `Use at least ${SHORTEST} characters.` : tooLong(value);
}

/** @param {string} column @returns {Login[]} */
const loginsOf = (column) => column.split(" ").filter(Boolean).map((entry) => {
  const [purpose, role, act] = entry.split(":");
  return { purpose, role: Number(role), act };
});

/** @param {Login} login @returns {Field[]} */
function fieldsOf({ purpose, role, act }) {
  const owner = OWNERS[role];
  /** @type {Field[]} */
  const [current, ...fresh] = [
    { name: purpose, label: `${owner || "Keyring"} password`, type: "password", check: tooLong,
      errors: ["PIN_INCORRECT", "PIN_LOCKED", "PIN_WAIT", "PIN_MUST_CHANGE"] },
    { name: `${purpose}_new`, label: act === "set" ? "Initial password" : "New password", type: "password", check: checkNew,
      errors: ["PIN_LENGTH"] },
    { name: `${purpose}_again`, label: "Repeat the password", type: "password",
      check: (value, all) => value !== all[`${purpose}_new`] && "The two passwords do not match." },
  ];
  return [...(act === "set" ? [] : [current]), ...(act === "login" ? [] : fresh)];
}

/**
 * Returns why the console takes no password for this command, or "".
 * @param {Action} action
 */
export async function passwordRefusal({ command, keyring, role }) {
  const rule = await get("/console/passwords", { command, keyring, role });
  if (!rule.allowed) return String(rule.text);
  return await canSeal() ? "" : "this browser lacks X25519 or Ed25519 and cannot seal passwords: use the command line";
}

/**
 * @typedef {object} Passwords
 * @property {string} refusal
 * @property {Field[]} fields
 * @property {Content} note
 * @property {(typed: Values, binding?: Binding, logins?: string) => Promise<Json[]>} seal
 */

/** @param {Action} action @returns {Promise<Passwords>} */
export async function passwordsOf(action) {
  const column = action.logins === undefined ? String(session.commands[action.command].logins) : action.logins;
  const logins = loginsOf(column);
  const refusal = column && await passwordRefusal(action);
  if (!column || refusal) return { refusal, fields: [], note: null, seal: () => Promise.resolve([]) };

  const shown = await read("challenge");
  const changed = ![null, identity(shown)].includes(localStorage.getItem(PINNED));
  const fields = [...logins.filter(({ act }) => act === "set"), ...logins.filter(({ act }) => act !== "set")].flatMap(fieldsOf);
  if (changed) fields.push({ name: "trust", type: "checkbox", label: "I expected another core, and its fingerprint matches" });
  return {
    refusal,
    fields,
    note: [
      changed && notice("critical", "The core at this address has changed since you last entered a password. It may be an impostor. ",
        "Compare its fingerprint with the one on the member's own command line."),
      h("p", { class: "hint" }, `Sealed in this browser to the core of ${session.member}, with fingerprint `,
        h("code", { class: "fingerprint" }, await fingerprint(shown))),
    ],
    async seal(typed, binding, wanted = column) {
      const bound = { secret: randomHex(32), ...binding }; // one secret for all envelopes, so that a login authorizes the others
      const sealed = [];
      for (const login of loginsOf(wanted)) {
        const challenge = await read("challenge");
        if (identity(challenge) !== identity(shown)) {
          throw new Failure("IDENTITY", "The core has changed since this form was opened. No password was sent; open the form again.");
        }
        sealed.push(await sealLogin(challenge, login, [typed[login.purpose] || "", typed[`${login.purpose}_new`] || ""], bound));
      }
      localStorage.setItem(PINNED, identity(shown));
      return sealed;
    },
  };
}
