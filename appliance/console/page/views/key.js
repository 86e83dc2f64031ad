// SPDX-License-Identifier: Apache-2.0
// One key: its attributes, settings and versions.
import { actionButton } from "../action.js";
import { fill, h } from "../dom.js";
import { duration, time } from "../format.js";
import { keyLine, withLogin } from "../keyring_login.js";
import { live } from "../live.js";
import { list } from "../table.js";
import { badge, button, heading, link, properties, section, shortId } from "../widgets.js";
import { trials } from "./key_trial.js";
import { downloads, expiry, lastUse, rotate } from "./keys.js";

const HOUR_S = 3600;
const DAY_S = 86400;

/** The settings of a key that has never been rotated or configured. */
const UNSET = { rotate_period_s: 0, min_decryption_version: 1, min_encryption_version: 0 };

const STATES = { enabled: "Enabled", "decrypt-only": "Only decrypts, verifies and unwraps", disabled: "Disabled" };
const DELETIONS = { protect: "Protected, also from trimming", deny: "Denied", allow: "Allowed" };

/** @param {Json} key @returns {keyof typeof DELETIONS} */
function deletionOf(key) {
  if (key.protected) return "protect";
  return key.deletion_allowed === false ? "deny" : "allow";
}

/** @param {number} seconds */
function period(seconds) {
  if (seconds === 0) return "never";
  return seconds % DAY_S === 0 ? `${seconds / DAY_S}d` : `${Math.round(seconds / HOUR_S)}h`;
}

/**
 * Only edited fields are sent, so that the form does not undo somebody else's change.
 * @param {Keys} keys @param {Json} key @returns {Action}
 */
function configure(keys, key) {
  /** @type {Field[]} */
  const fields = [
    { name: "rotate_every", label: "Rotate every", value: period(key.rotate_period_s),
      hint: "A gateway, or “ringkeep key rotate --if-due” on a timer, carries out the rotation.",
      check: (value) => !/^(\d+[hd]|never|0)$/.test(value) && "Enter hours or days, such as 12h or 90d, or never." },
    { name: "min_decryption", label: "Oldest version that decrypts and verifies", type: "number", value: String(key.min_decryption_version) },
    { name: "min_encryption", label: "Oldest version that encrypts and signs", type: "number", value: String(key.min_encryption_version),
      hint: "With 0, every version that decrypts may also encrypt." },
    { name: "deletion", label: "Deletion", choices: DELETIONS, value: deletionOf(key) },
  ];
  for (const field of fields.filter(({ type }) => type === "number")) {
    field.check = (value) => Number(value) > key.latest_version && `The latest version is ${key.latest_version}.`;
    field.errors = ["USAGE"];
  }
  /** @param {Json} values */
  const edited = (values) => Object.fromEntries(fields.filter(({ name, value }) => values[name] !== value).map(({ name }) => [name, values[name]]));
  return {
    title: "Change settings",
    label: "Change",
    command: "console keys",
    about: "A PKCS#11 application that finds the key by its plain label uses version 1.",
    fields,
    line: (values) => keyLine(keys, "key config", key.name, edited(values)),
    send: (values) => keys.call("config", { name: key.name, ...edited(values) }),
  };
}

/** @param {Keys} keys @param {Json} key @returns {Action} */
function changeState(keys, key) {
  const name = key.name || key.object;
  /** @param {Json} values */
  const given = ({ state, key_version }) => (key_version ? { state, key_version } : { state });
  return {
    title: "Change state",
    label: "Change state",
    command: "console keys",
    about: "The core enforces the state for every application at once. You can enable the key again.",
    fields: [
      { name: "state", label: "State", choices: STATES, value: key.state },
      { name: "key_version", label: "Version", type: "number", optional: true, hint: "Leave it empty to change every version." },
    ],
    line: (values) => keyLine(keys, "key config", name, given(values)),
    send: (values) => keys.call("config", { name, ...given(values) }),
  };
}

/** @param {Json} key */
const attributes = (key) => properties({
  Type: `${key.type_title} ${key.class}`,
  State: key.versions_differ ? `${key.state}; some versions differ` : key.state,
  Usage: key.usage.join(", "),
  Extractable: key.class !== "public key" && (key.extractable ? "yes" : "no"),
  Origin: key.generated_here ? "generated in a core" : "imported or derived",
  Created: key.created && time(key.created),
  "Last use": lastUse(key, time),
  "Last client": key.last_client,
  "Uses known since": key.uses_known_since && time(key.uses_known_since),
  "Bound to module": key.module,
  "Derived keys": key.derived_keys_note || key.derived_keys,
  "Refuses messages": key.refuses_messages_note,
  CKA_ID: key.id && h("code", {}, key.id),
});

/** @param {Json} key */
const certificate = (key) => properties({
  Subject: key.certificate_subject,
  Names: key.certificate_names,
  Issuer: key.certificate_issuer,
  "Serial number": h("code", {}, key.certificate_serial),
  Expires: expiry(key.certificate_ends, key.certificate_state),
});

/** @param {Json} key */
const settings = (key) => properties({
  Rotation: key.rotate_period_s > 0 ? `every ${duration(key.rotate_period_s * 1000)}` : "manual",
  "Next rotation": key.next_rotation && time(key.next_rotation),
  "Decrypts and verifies": `from version ${key.min_decryption_version}`,
  "Encrypts and signs": `from version ${Math.max(key.min_encryption_version, key.min_decryption_version)}`,
  Deletion: ("deletion_allowed" in key || key.protected) && DELETIONS[deletionOf(key)],
});

/** @param {Json} key @param {number} version @param {string} state */
function stateOf(key, version, state) {
  if (state !== "enabled") return badge(state === "decrypt-only" ? "warning" : "critical", state);
  if (version === key.latest_version) return badge("good", "latest");
  if (version < key.min_decryption_version) return badge("warning", "retired");
  return badge("neutral", version < key.min_encryption_version ? "decrypts and verifies only" : "usable");
}

/** @param {Json} key @param {number} version */
const labelOf = (key, version) => (version === 1 ? key.name : `${key.name}@${version}`);

/** @param {Keys} keys @param {Json} key */
const versions = (keys, key) => list({
  name: "Versions",
  fixed: true,
  load: ({ offset, limit }) => Promise.resolve({ rows: [...key.versions].reverse().slice(offset, offset + limit), total: key.versions.length }),
  empty: "This key has no version yet.",
  columns: [
    { title: "Version", field: "version" },
    { title: "State", cell: ({ version, state }) => stateOf(key, version, state) },
    { title: "PKCS#11 label", cell: ({ version }) => labelOf(key, version) },
    { title: "Created", cell: ({ created }) => created && time(created) },
    { title: "Object ID", cell: ({ object }) => shortId(object) },
  ],
  actions: ({ version, object }) => key.class === "private key" && downloads(keys, { label: labelOf(key, version), object }),
});

/**
 * A key has a `name`, settings and versions only if its label is unique.
 * @param {Keys} keys @param {Json} key
 */
function details(keys, key) {
  const manages = keys.role !== "cu";
  return [
    h("div", { class: "columns" },
      section("Attributes", h("div", { class: "card" }, attributes(key)), keys.role === "krco" && actionButton(changeState(keys, key))),
      key.name && section("Settings", h("div", { class: "card" }, settings(key)), manages && actionButton(configure(keys, key)))),
    key.certificate_ends && section("Certificate", h("div", { class: "card" }, certificate(key))),
    key.name && section("Versions", versions(keys, key), manages && button("Rotate", () => rotate(keys, key.name))),
  ];
}

/** @param {string} keyring @param {string} name a label or an object ID */
export function keyView(keyring, name) {
  const head = heading(name, ["A key in the keyring ", link("keys", keyring)]);
  return [head, withLogin(keyring, (keys) => {
    const trial = h("div"); // outside the part that reloads, so that a ciphertext can be tried again after a rotation
    return h("div", { class: "stack" }, live(() => keys.call("show", { name }), (key) => {
      fill(head.getElementsByTagName("h1")[0], key.name || key.label || name);
      if (!trial.hasChildNodes()) fill(trial, trials(keys, key));
      return details(keys, { ...UNSET, ...key });
    }), trial);
  })];
}
