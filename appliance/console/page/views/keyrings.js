// SPDX-License-Identifier: Apache-2.0
// Creating, assigning, renaming, deleting and undeleting keyrings.
import { actionButton, rowButton } from "../action.js";
import { rowsOf, run } from "../api.js";
import { randomHex, utf8 } from "../bytes.js";
import { h } from "../dom.js";
import { sentence } from "../format.js";
import { ROLE } from "../seal.js";
import { STATE } from "../states.js";
import { list } from "../table.js";
import { badge, heading, link, notice, shortId } from "../widgets.js";

const LABEL_BYTES = 32;

/** @type {Field} */
export const LABEL = {
  name: "label",
  label: "Label",
  hint: "Applications see it as the PKCS#11 token label.",
  errors: ["EXISTS"],
  check: (value) => utf8(value).length > LABEL_BYTES && `A label has at most ${LABEL_BYTES} bytes.`,
};

/** @param {string} command @param {Json} values @param {Seal} seal @param {number} role gets the initial password */
export async function createKeyring(command, values, seal, role) {
  const keyring = randomHex(16);
  return run(command, { ...values, keyring_id: keyring, logins: await seal({ keyring, role }) });
}

/** @type {Action} */
const CREATE = {
  title: "Create keyring",
  label: "Create",
  command: "keyring create",
  fields: [LABEL, { name: "identity", label: "Officers", choices: { single: "One password for KRSO and KRCO", dual: "Separate KRSO and KRCO" } }],
  send: (values, seal) => createKeyring("keyring create", values, seal, values.identity === "dual" ? ROLE.krso : ROLE.krco),
  result: ({ label, warning, identity, next }) => [
    warning && notice("warning", sentence(warning)),
    h("p", {}, identity === "dual" ? sentence(next) : ["Next, open ", link("keyring", label), " to assign clients and change the initial password."]),
  ],
};

/** @param {string} keyring @returns {Action} */
export const assign = (keyring) => ({
  title: `Assign ${keyring} to a client`,
  label: "Assign",
  command: "keyring assign",
  args: { keyring },
  fields: [{ name: "client", label: "Client", suggest: ["client list", "name"] }],
});

/** @param {Json} row */
const isDeleted = (row) => row.state.startsWith(STATE.KEYRING_DELETED);

/** @param {Json} row */
export function keyringActions(row, deletion = "keyring delete") {
  const { label } = row;
  if (isDeleted(row)) { // address it by ID, because another keyring may have the same label
    return [
      rowButton({ title: `Undelete ${label}`, label: "Undelete", command: "keyring undelete", args: { keyring: row.keyring },
        fields: [{ ...LABEL, value: label }] }),
      rowButton({ title: `Destroy ${label}`, label: "Destroy", command: deletion, args: { keyring: row.keyring, word: "destroy" },
        confirm: label }),
    ];
  }
  return [
    rowButton(assign(label)),
    rowButton({ title: `Rename ${label}`, label: "Rename", command: "keyring rename", args: { keyring: label }, fields: [{ ...LABEL, value: label }] }),
    rowButton({ title: `Delete ${label}`, label: "Delete", command: deletion, args: { keyring: label, word: "delete" }, confirm: label }),
  ];
}

/** @param {Json} row */
function state(row) {
  if (isDeleted(row)) return badge("neutral", row.state.replace("can be taken back", "recoverable"));
  if (row.logins && row.logins !== STATE.LOGINS_ACCEPTED) return badge("critical", row.logins);
  return badge(row.state === STATE.KEYRING_ACTIVE ? "good" : "warning", row.state);
}

/** @type {Column[]} */
export const KEYRING_COLUMNS = [
  { title: "Label", field: "label", cell: (row) => (isDeleted(row) ? row.label : link("keyring", row.label)) },
  { title: "State", field: "state", cell: state },
  { title: "Objects", field: "objects", numeric: true },
];

export const keyringsView = () => [
  heading("Keyrings", "A keyring holds an application's keys, with its own passwords and policies.", actionButton(CREATE, true)),
  list({
    name: "Keyrings",
    load: rowsOf("keyring list"),
    empty: "There are no keyrings yet.",
    columns: [...KEYRING_COLUMNS, { title: "ID", field: "keyring", cell: (row) => shortId(row.keyring) }],
    actions: keyringActions,
  }),
];
