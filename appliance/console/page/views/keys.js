// SPDX-License-Identifier: Apache-2.0
// A keyring's keys, after a login to it.
import { actionButton, openAction, rowButton } from "../action.js";
import { session } from "../api.js";
import { download, fill, h } from "../dom.js";
import { fileName, plural, time } from "../format.js";
import { keyLine, withLogin } from "../keyring_login.js";
import { list } from "../table.js";
import { address, badge, below, button, copyable, section, shortId, wholeDates } from "../widgets.js";
import { keyringHeading } from "./keyring.js";
import { deletedKeys } from "./keys_deleted.js";

/** Labels of the objects that accompany a named key. */
const AUXILIARY = /^ringkeep\/|@\d+\/hmac$/;

/**
 * The menu of key types.
 * @param {boolean} signingOnly @returns {Values}
 */
export function typeChoices(signingOnly) {
  /** @type {Json[]} */
  const types = session.key_types;
  return Object.fromEntries(types.filter(({ signs }) => signs || !signingOnly).map(({ type, title }) => [type, title]));
}

/** @param {number | null} seconds */
const day = (seconds) => (seconds ? time(seconds).slice(0, 10) : "");

/** @param {Json} key @param {(seconds: number) => string} format */
export function lastUse({ use_state: state, last_used: last, uses_known_since: since }, format) {
  if (last) return format(last);
  return state === "unknown" && since ? `none since ${format(since)}` : state;
}

/**
 * Only a named key is sure to have a unique label.
 * @param {string} keyring @param {Json} row
 */
function keyLink(keyring, row) {
  const text = row.label || shortId(row.object);
  return / key$/.test(row.class) ? h("a", { href: address("key", keyring, row.named && row.label || row.object) }, text) : text;
}

/** @param {string} keyring @returns {Column[]} */
const keyColumns = (keyring) => [
  { title: "Label", field: "label", cell: (row) => [keyLink(keyring, row), below(row.certificates > 0 && plural(row.certificates, "certificate"))] },
  { title: "Type", field: "type_title", cell: (row) => [row.type_title, below(row.class)] },
  { title: "Versions", field: "latest_version", cell: ({ oldest_version: oldest, latest_version: latest, problem }) =>
    [oldest === latest ? String(latest || "–") : `${oldest}–${latest}`, problem && h("div", {}, badge("warning", problem))] },
  { title: "Created", field: "created", cell: (row) => [day(row.created) || "–", below(row.end_date && `expires ${row.end_date}`)] },
  { title: "Rotated", field: "rotated", cell: (row) => [day(row.rotated) || "–", below(row.next_rotation && `next ${day(row.next_rotation)}`)] },
  { title: "Last use", field: "last_used", cell: (row) => [lastUse(row, day), below(row.last_client && `by ${row.last_client}`)] },
  { title: "Guards", cell: ({ effective_guards: guards }) => guards.join(", ") },
];

/** @type {Column[]} */
const OBJECT_COLUMNS = [
  { title: "Label", field: "label", cell: ({ label }) => (AUXILIARY.test(label) ? h("span", { class: "hint" }, label) : label) },
  { title: "Class", field: "class" },
  { title: "Type", field: "type_title" },
  { title: "Object ID", field: "object", cell: ({ object }) => shortId(object) },
];

/** @param {string | undefined} ends @param {string} state */
export const expiry = (ends, state) => h("span", {}, wholeDates(ends && ends.slice(0, 10)), " ", state !== "valid" && badge("warning", state));

/** @param {Keys} keys */
const certificateList = (keys) => list({
  name: "Certificates",
  load: (query) => keys.call("certificates", query),
  empty: "This keyring has no certificates.",
  columns: [
    { title: "Label", field: "label" },
    { title: "Subject", field: "subject", cell: ({ subject, names }) => [subject, below(names)] },
    { title: "Issuer", field: "issuer" },
    { title: "Expires", field: "ends", cell: ({ ends, state }) => expiry(ends, state) },
  ],
});

/** @param {Keys} keys @returns {Action} */
const create = (keys) => ({
  title: "Create key",
  label: "Create",
  command: "console keys",
  fields: [{ name: "name", label: "Name" }, { name: "type", label: "Type", choices: typeChoices(false), errors: ["ALGORITHM", "ABILITY", "MECHANISM"] }],
  line: ({ name, type }) => keyLine(keys, "key create", name, { type }),
  send: (values) => keys.call("create", values),
});

/**
 * Opens the rotation form. The request names the current version, so a retry does not rotate twice.
 * @param {Keys} keys @param {string} name
 */
export async function rotate(keys, name) {
  const { latest_version: version = 1 } = await keys.call("show", { name });
  await openAction({
    title: `Rotate ${name}`,
    label: "Rotate",
    command: "console keys",
    about: `This adds version ${version + 1}. Earlier versions still decrypt and verify. Make a backup afterward.`,
    line: () => keyLine(keys, "key rotate", name),
    send: () => keys.call("rotate", { name, version }),
  });
}

/** @param {Json} values */
const csrFields = ({ subject, san = "" }) => ({ subject, san: san.split(/[\s,]+/).filter(Boolean) });

/** @param {string} file @param {string} pem */
function save(file, pem) {
  download(file, [pem]);
  return copyable(file, pem);
}

/** @param {Keys} keys @param {Json} row */
export function downloads(keys, { label, object }) {
  const name = label || object;
  const file = fileName(name);
  return [
    rowButton({
      title: `Public key of ${name}`,
      label: "Public key",
      command: "console keys",
      about: `Downloads ${file}.pem.`,
      line: () => keyLine(keys, "key export-public", object, { out: `${file}.pem` }),
      send: () => keys.call("public", { name: object }),
      result: ({ pem }) => save(`${file}.pem`, pem),
    }),
    rowButton({
      title: `Create CSR for ${name}`,
      label: "Create CSR",
      command: "console keys",
      fields: [
        { name: "subject", label: "Subject", hint: "For example /O=Example/CN=example.com",
          check: (value) => !value.includes("=") && "Name each part, as in /CN=example.com." },
        { name: "san", label: "Alternative names", optional: true, hint: "Host names or IP addresses, separated by commas." },
      ],
      line: (values) => keyLine(keys, "cert request", object, { ...csrFields(values), out: `${file}.csr` }),
      send: (values) => keys.call("csr", { ...csrFields(values), name: object }),
      result: ({ pem }) => save(`${file}.csr`, pem),
    }),
  ];
}

/** @param {Keys} keys @param {Json} row */
function actions(keys, row) {
  const rotates = keys.role !== "cu" && /private|secret/.test(row.class) && row.label && !AUXILIARY.test(row.label);
  return [
    row.class.includes("private") && downloads(keys, row),
    rotates && button("Rotate", () => rotate(keys, row.label.replace(/@\d+$/, "")), { "aria-label": `Rotate ${row.label}` }),
  ];
}

/** @param {Keys} keys */
function keyList(keys) {
  const rows = h("div");
  const toggle = button("Show objects", () => show(!showsKeys));
  let showsKeys = true;
  /** @param {boolean} byKey */
  function show(byKey) {
    showsKeys = byKey;
    fill(toggle, byKey ? "Show objects" : "Show keys");
    fill(rows, list({
      name: byKey ? "Keys" : "Objects",
      load: (query, _, anyOrder) => keys.call("list", { ...query, keys: byKey, any_order: anyOrder }),
      empty: "This keyring has no keys yet.",
      columns: byKey ? keyColumns(keys.keyring) : OBJECT_COLUMNS,
      actions: (row) => actions(keys, row),
    }));
  }
  const certificates = button("Show certificates", () => {
    showsKeys = false;
    fill(toggle, "Show keys");
    fill(rows, certificateList(keys));
  });
  function showDeleted() {
    showsKeys = false;
    fill(toggle, "Show keys");
    fill(rows, deletedKeys(keys));
  }
  show(true);
  return section(`Logged in as ${keys.role.toUpperCase()}`, rows, toggle, certificates,
    keys.role === "krco" && button("Show deleted", showDeleted), button("Log out", keys.logOut),
    keys.role !== "cu" && actionButton(create(keys), true));
}

/** @param {string} keyring */
export const keysView = (keyring) => [keyringHeading(keyring, "keys"), withLogin(keyring, keyList)];
