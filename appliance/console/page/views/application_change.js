// SPDX-License-Identifier: Apache-2.0
// `ringkeep app rotate` and `app replace` for a Crypto User. The browser generates the password and the key, once per form, so that
// a repeated attempt resumes. The officer authorizes each step, and so can recover from a lost download.
import { openAction } from "../action.js";
import { Failure, asFailure, may, post, read, run } from "../api.js";
import { generateClientKey } from "../bundle.js";
import { toHex, utf8 } from "../bytes.js";
import { download, h } from "../dom.js";
import { commandLine, fileName } from "../format.js";
import { generatePassword } from "../password_form.js";
import { ROLE } from "../seal.js";
import { button, copyable, notice } from "../widgets.js";
import { deliver } from "./clients.js";

const PO = `po:${ROLE.po}:login`;
const OFFICER = "The keyring password is the officer's, from the file that ends in .officer.pin.";
const PIN_MIN = 25, PIN_MAX = 26; // keyring policies

/** A form's new password for each keyring, which is generated once that keyring's limits are known. */
function newPassword() {
  /** @type {Values} */
  const made = {};
  let last = "";
  /** @param {string} keyring */
  async function of(keyring) {
    if (!made[keyring]) {
      const policies = may("policy list") ? (await read("policy list", { keyring })).keyring : [];
      made[keyring] = await generatePassword(policies[PIN_MIN], policies[PIN_MAX]);
    }
    return (last = made[keyring]);
  }
  return { of, last: () => last };
}

/** @param {unknown} thrown attributes a wrong password to one of the form's two @returns {never} */
function blame(thrown) {
  const { error, message, refused } = asFailure(thrown);
  throw new Failure(error, message, refused || (error.startsWith("PIN_") ? "password" : undefined));
}

/**
 * What the three forms have in common.
 * @param {string} name @param {Field[]} fields
 */
async function formOf(name, fields) {
  /** @type {Json[]} */
  const rows = (await read("app show", { client: name })).rows || [];
  if (rows.length === 0) throw new Failure("NOTFOUND", "This application has no keyring, and so no password.");
  const choices = Object.fromEntries(rows.map(({ keyring, label }) => [keyring, label]));
  return {
    logins: `${PO} password:${ROLE.krco}:login`,
    keyring: String(rows[0].keyring),
    args: { name },
    fields: [{ name: "keyring", label: "Keyring", choices }, ...fields],
    repeat: "Repeat it from this form, which holds any new password and key.",
  };
}

/** @param {Json} values @param {Seal} seal @param {string} act */
const requestOf = async ({ name, keyring }, seal, act, password = "") => ({
  name, keyring, logins: await seal({ keyring }, `${PO} password:${ROLE.cu}:${act}`, { password_new: password }),
});

/** @param {string} name @param {string} password */
function deliverPassword(name, password) {
  const file = `${fileName(name)}.pin`;
  const save = () => download(file, [password]);
  save();
  return [
    notice("warning", h("p", {}, `${file} has the only copy of the new password.`), button("Download again", save)),
    copyable("On the application's machine", `cat ${file} >${fileName(name)}/pin && rm ${file}`),
  ];
}

/** @param {string} name @param {Json} reply @param {string} password @param {string} pem */
const delivery = (name, { files, shared_with: others, unconfirmed }, password, pem) => [
  files ? deliver(name, pem, [...files, { name: "pin", mode: 0o600, data: toHex(utf8(password)) }]) : deliverPassword(name, password),
  others && notice("warning", `These applications share the password, and need the new file “pin” and a restart: ${others}.`),
  unconfirmed && notice("warning", `These members have not confirmed the old key's revocation: ${unconfirmed}.`),
];

/** @param {string} name */
export async function rotateApplication(name) {
  const { spki, pem } = await generateClientKey();
  const password = newPassword();
  await openAction({
    ...await formOf(name, [{ name: "new_key", type: "checkbox", label: "Also replace the client's key", optional: true }]),
    title: `Rotate the password of ${name}`,
    label: "Rotate and download",
    command: "app rotate",
    about: `The old password keeps working until you end it. ${OFFICER}`,
    line: (values) => commandLine("app rotate", [name], { keyring: values.keyring, new_key: values.new_key }),
    async send(values, seal) {
      const request = { ...await requestOf(values, seal, "rotate", await password.of(values.keyring)), by: "krco" };
      if (values.new_key) return post("/console/app-rotate", { ...request, spki }).catch(blame);
      return run("app rotate", request).catch(blame);
    },
    result: (reply) => [delivery(name, reply, password.last(), pem), h("p", {}, "Restart the application, and then end the old password on this page.")],
  });
}

/** @param {string} name */
export async function endOldPassword(name) {
  await openAction({
    ...await formOf(name, [{ name: "force", type: "checkbox", label: "End it although clients still use it", optional: true }]),
    title: `End the old password of ${name}`,
    label: "End",
    command: "app end-old",
    about: `Its logins end too, and so does the client's old key. ${OFFICER}`,
    line: ({ keyring, force }) => commandLine("app rotate", [name], { end_old: true, keyring, force }),
    send: async (values, seal) => run("app end-old", { ...await requestOf(values, seal, "login"), by: "krco", force: values.force }).catch(blame),
  });
}

/** @param {string} name */
export async function replaceApplication(name) {
  const { spki, pem } = await generateClientKey();
  const password = newPassword();
  await openAction({
    ...await formOf(name, []),
    title: `Replace ${name}`,
    label: "Replace and download",
    command: "app replace",
    args: { name, spki },
    confirm: name,
    line: ({ keyring }) => commandLine("app replace", [name], { keyring }),
    about: `Use this if the application's host is lost or stolen. The keyring's keys stay. ${OFFICER}`,
    async send(values, seal) {
      const request = await requestOf(values, seal, "replace", await password.of(values.keyring));
      return post("/console/app-replace", { ...request, spki }).catch(blame);
    },
    result: (reply) => delivery(name, reply, password.last(), pem),
  });
}
