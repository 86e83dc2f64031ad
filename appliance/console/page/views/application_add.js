// SPDX-License-Identifier: Apache-2.0
// The steps of `ringkeep app add`. The browser generates the client's key and all passwords, so the daemon sees none of them.
import { openAction } from "../action.js";
import { Failure, asFailure, may, post, read, run } from "../api.js";
import { generateClientKey } from "../bundle.js";
import { randomHex, toHex, utf8 } from "../bytes.js";
import { download, fill, h } from "../dom.js";
import { commandLine } from "../format.js";
import { admitConsole, logIn } from "../keyring_login.js";
import { generatePassword } from "../password_form.js";
import { ROLE } from "../seal.js";
import { STATE } from "../states.js";
import { button, copyable, notice } from "../widgets.js";
import { deliver } from "./clients.js";
import { typeChoices } from "./keys.js";

const PO = `po:${ROLE.po}:login`;
const CO = `co:${ROLE.co}:login`;
const OFFICER = `password:${ROLE.krco}:login`;
const UNATTENDED_MS = 20000; // until the page tries to save the officer's password without being asked

/** @type {Field} */
const NAME = {
  name: "name",
  label: "Name",
  errors: ["EXISTS"],
  check: (value) => !/^[A-Za-z0-9][\w.-]{0,31}$/.test(value) && "Use up to 32 letters, digits, dots, dashes and underscores, starting with a letter or digit.",
};

/** @returns {Field[]} */
const firstKey = () => [
  { name: "key", label: "First key", optional: true, hint: "The label of a signing key to create." },
  { name: "type", label: "Key type", choices: typeChoices(true) },
];

/** @typedef {{keyring: string, label: string, changes: Values, initial: string, officer: string, userInitial: string, user: string}} Draft the new keyring */

/** @param {string} command @param {Json} query returns null if there is no such object */
const lookUp = (command, query) => read(command, query).catch((thrown) => {
  if (asFailure(thrown).error !== "NOTFOUND") throw thrown;
  return null;
});

/** @param {string} field the password that a step takes, which the member's error does not name */
const blame = (field) => (/** @type {unknown} */ thrown) => {
  const { error, message } = asFailure(thrown);
  throw new Failure(error, message, error.startsWith("PIN_") ? field : undefined);
};

/** @param {Json | null} roles @param {string} name */
const roleIn = (roles, name) => roles && roles.rows.find((/** @type {Json} */ row) => row.role === name);

/**
 * Replaces a role's initial password. After a lost reply, only a refusal of that password shows that it was replaced: with HSM
 * policy 21 (force_change) off, the role's state is the same before and after.
 * @param {Draft} draft @param {string} role @param {Values} passwords @param {Seal} seal
 */
async function replacePassword({ keyring, changes }, role, passwords, seal) {
  const before = changes[role];
  if (before === "done") return;
  changes[role] = "sent";
  await run("app password", { keyring, role, logins: await seal({ keyring }, `password:${ROLE[role]}:change`, passwords) }).catch((thrown) => {
    if (before !== "sent" || asFailure(thrown).error !== "PIN_INCORRECT") throw thrown;
  });
  changes[role] = "done";
}

/**
 * Creates the keyring and its Crypto User, and skips the steps that an earlier attempt completed.
 * @param {string} label @param {Draft} draft @param {Seal} seal
 */
async function prepareKeyring(label, draft, seal) {
  const roles = await lookUp("keyring roles", { keyring: draft.keyring });
  if (!roles && draft.label !== label) Object.assign(draft, { label, keyring: randomHex(16) }); // the audit log ties a refused name to its ID
  const { keyring, initial, officer, userInitial, user } = draft;
  if (!roles) {
    draft.changes = {};
    const taken = await lookUp("app show", { client: label });
    if (taken && taken.state !== STATE.CLIENT_REVOKED) throw new Failure("EXISTS", "A client of this name exists. Choose another name.");
    const logins = await seal({ keyring }, `${CO} password:${ROLE.krco}:set`, { password_new: initial });
    await run("keyring create", { label, keyring_id: keyring, logins }).catch(blame("co"));
  } else if (draft.label !== label) {
    throw new Failure("EXISTS", `This form has already created the keyring ${draft.label}. Use that name, or close the form and delete the keyring.`);
  }
  await replacePassword(draft, "krco", { password: initial, password_new: officer }, seal);
  if (!roleIn(roles, "cu")) {
    await run("app user", { keyring, logins: await seal({ keyring }, `${OFFICER} new:${ROLE.cu}:set`, { password: officer, new_new: userInitial }) });
  }
  await replacePassword(draft, "cu", { password: userInitial, password_new: user }, seal);
}

/**
 * The console's client has the keyring only while it creates the key.
 * @param {Json} values @param {string} password the officer's @param {Seal} seal
 */
async function createFirstKey({ name: keyring, key, type }, password, seal) {
  const { client } = await admitConsole(keyring, () => seal({}, PO));
  try {
    const login = await logIn(keyring, "krco", (binding) => seal(binding, OFFICER, { password }));
    await post("/console/keys/generate", { ...login, label: key, type });
  } finally {
    await run("keyring unassign", { keyring, client, logins: await seal({}, PO) });
  }
}

/**
 * Hands over the officer's password apart from the archive, which goes to the application's host. Chromium allows one download
 * for each click or key, so this one waits for its button or for the dialog to close.
 * @param {string} password
 */
function officersFile(password) {
  let file = "", timer = 0;
  const keepPage = (/** @type {Event} */ event) => event.preventDefault();
  const save = () => download(file, [password]);
  function settle() {
    clearTimeout(timer);
    timer = 0;
    removeEventListener("beforeunload", keepPage);
    save();
  }
  /** @param {string} name */
  function offer(name) {
    const shown = h("div");
    file = `${name}.officer.pin`;
    timer = setTimeout(save, UNATTENDED_MS); // the browser may refuse this one, so it settles nothing
    addEventListener("beforeunload", keepPage);
    return [
      notice("warning",
        h("p", {}, `Also save ${file}, the only copy of the officer's password, which creates and destroys keys. `,
          "Make it private with chmod 600, and keep it away from the application."),
        button("Download the password", settle), " ",
        button("Show the password", () => fill(shown, copyable("The officer's password", password)))),
      shown,
    ];
  }
  return { offer, close: () => timer && settle() };
}

export async function addApplication() {
  const client = await generateClientKey(); // once per form, like the passwords, so that a repeated attempt resumes
  const [initial, officer, userInitial, user] = await Promise.all(Array.from({ length: 4 }, () => generatePassword()));
  const draft = { keyring: randomHex(16), label: "", changes: {}, initial, officer, userInitial, user };
  const officers = officersFile(officer);
  await openAction({
    title: "Add application",
    label: "Add and download",
    command: "app add",
    logins: `${PO} ${CO}`,
    about: "The application gets a keyring and a client of this name. It logs in as the Crypto User, who can use keys but not destroy them.",
    fields: [NAME, ...(["console login", "client register", "keyring assign", "keyring unassign"].every(may) ? firstKey() : [])],
    repeat: "Repeat it from this form, which holds the new passwords. If you close it, remove the application and its empty keyring if they are listed.",
    line: ({ name, key, type }) => commandLine("app add", [name], { key, type: key && type }),
    async send(values, seal, progress) {
      progress("Creating the keyring and its roles…");
      await prepareKeyring(values.name, draft, seal);
      const { files } = await post("/console/app", { name: values.name, keyring: draft.keyring, spki: client.spki, logins: await seal({}, PO) })
        .catch(blame("po"));
      if (!values.key) return { files };
      progress("Creating the key…"); // the application exists now, so its files are delivered even if this fails
      return { files, problem: await createFirstKey(values, officer, seal).catch((thrown) => asFailure(thrown).message) };
    },
    result: ({ files, problem }, { name, key }) => [
      problem && notice("critical", `The application exists, but creating its key did not finish: ${problem}. Check the keyring's keys and clients.`),
      officers.offer(name),
      deliver(name, client.pem, [...files, { name: "pin", mode: 0o600, data: toHex(utf8(user)) }]),
      key && !problem && copyable("Its first signature", commandLine("sign", [name, key], { in: "FILE", out: "FILE.sig", pin_file: `${name}/pin` })),
    ],
    after: officers.close,
  });
}

export async function shareKeyring() {
  const client = await generateClientKey();
  await openAction({
    title: "Add to existing keyring",
    label: "Add and download",
    command: "app add",
    about: "The application gets its own client, and shares the password of the keyring's Crypto User.",
    fields: [NAME, { name: "keyring", label: "Keyring", suggest: ["keyring list", "label"], errors: ["NOTFOUND"] }],
    repeat: "It is safe to repeat from this form, which holds the private key.",
    line: ({ name, keyring }) => commandLine("app add", [name], { keyring }),
    async send(values, seal) {
      if (!roleIn(await read("keyring roles", { keyring: values.keyring }), "cu")) {
        throw new Failure("NOTFOUND", "This keyring has no Crypto User yet. The command below creates one, with the officer's password.");
      }
      return post("/console/app", { ...values, spki: client.spki, logins: await seal() });
    },
    result: ({ files }, { name, keyring }) => [
      deliver(name, client.pem, files), h("p", {}, `Copy the file “pin” from another application of ${keyring} into that directory.`),
    ],
  });
}
