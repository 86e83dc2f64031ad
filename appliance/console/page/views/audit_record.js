// SPDX-License-Identifier: Apache-2.0
// How an audit record reads in the table: what happened, to what, and whether it was refused.
import { asFailure, may } from "../api.js";
import { h } from "../dom.js";
import { count, sentence } from "../format.js";
import { keysOf } from "../keyring_login.js";
import { address, badge, below, shortId } from "../widgets.js";

const CONSOLE_KEYS = "command: console keys";
const OBJECT_ID = /^[0-9a-f]{32}$/;
const UNCERTAIN = ["UNKNOWN_OUTCOME", "TIMEOUT", "NO_QUORUM", "CANCELLED"];
/** The verb in a text of proto/table/audit.def, which is written for a success. */
const PARTICIPLE = /\b(made|set|given|taken|lent|begun|read|chosen|[a-z]+ed)\b/;

/** @param {Json} record */
const isCommand = ({ what }) => /^(command|dry run): /.test(what);

/**
 * An argument in a command's note. Other notes may be a client's text, and name nothing.
 * @param {Json} record @param {string} name
 */
function argument(record, name) {
  const entries = isCommand(record) && String(record.note).match(/\w+=('.*?'(?= |$)|\S*)/g) || [];
  const entry = Array.from(entries).find((one) => one.startsWith(`${name}=`)) || "";
  return entry.slice(name.length + 1).replace(/^'(.*\s.*)'$/, "$1");
}

/** @param {Json} record @returns {[Tone, string]} */
function outcomeOf(record) {
  const { what, result, refused } = record;
  if (result === "OK") return what === CONSOLE_KEYS || argument(record, "job") === "started" ? ["neutral", "started"] : ["good", "done"];
  if (UNCERTAIN.includes(result)) return ["warning", "uncertain"];
  if (["committed", "assigned", "made"].some((name) => !["", "0"].includes(argument(record, name)))) return ["warning", "partly done"];
  return ["critical", refused ? "refused" : "failed"];
}

/**
 * Words a refusal as one: “key destroyed” becomes “key not destroyed”.
 * @param {Json} record
 */
function eventOf(record) {
  const [tone, outcome] = outcomeOf(record);
  const what = record.what === CONSOLE_KEYS ? `console: ${argument(record, "action")}` : record.what;
  if (tone !== "critical") return sentence(what);
  const negates = !isCommand(record) && !/^login|attempted$/.test(what) && PARTICIPLE.test(what);
  const text = negates ? what.replace(PARTICIPLE, "not $1") : `${what} ${outcome}`;
  return h("span", { class: "refused" }, sentence(what.startsWith("records lost") ? what : text));
}

/**
 * The key's name, if the record has it: the core notes a named key's name after its settings.
 * @param {Json} record
 */
function notedKey(record) {
  if (record.what === CONSOLE_KEYS) return argument(record, "name").replace(OBJECT_ID, "");
  const found = record.class === "keymanage" && /^version=.*? deletion=\w+ name=(.*)$/s.exec(record.note);
  return found ? found[1] : "";
}

/** @param {Json} record */
function objectOf(record) {
  if (record.what === CONSOLE_KEYS) return !notedKey(record) && argument(record, "name");
  return record.keyring && !isCommand(record) && record.object;
}

/**
 * Adds `key_label` for the keyrings that this tab is logged in to. Labels are encrypted, so the member cannot add them.
 * @param {Json} page @param {Map<string, string>} known labels by keyring and object ID; each lookup adds an audit record
 */
export async function labelKeys(page, known) {
  /** @type {Json[]} */
  const records = page.rows.filter((/** @type {Json} */ record) => objectOf(record) && !notedKey(record) && !record.keyring_deleted);
  for (const keyring of new Set(records.map((record) => record.keyring_label))) {
    const keys = keysOf(keyring);
    const unknown = records.filter((record) => record.keyring_label === keyring && !known.has(record.keyring + objectOf(record)));
    if (!keys || unknown.length === 0) continue;
    await keys.call("labels", { labels: Object.fromEntries(unknown.map((record) => [objectOf(record), ""])) }).then(
      ({ labels }) => unknown.forEach((record) => known.set(record.keyring + objectOf(record), labels[objectOf(record)])),
      (thrown) => { page.warning = page.warning || `the keys of ${keyring} are shown by ID: ${asFailure(thrown).message}`; });
  }
  records.forEach((record) => { record.key_label = known.get(record.keyring + objectOf(record)) || undefined; });
  return page;
}

/** @param {string} kind @param {string} name @param {string} id @param {string | false} href */
function subject(kind, name, id, href) {
  const text = name ? h("bdi", {}, name) : id && shortId(id);
  return text && h("span", { class: "subject" }, h("span", { class: "hint" }, `${kind} `), href ? h("a", { href }, text) : text);
}

/** @param {Json} record */
function subjects(record) {
  const keyring = !record.keyring_deleted && record.keyring_label;
  const client = !record.client_revoked && record.client_name;
  const key = notedKey(record) || objectOf(record);
  const all = [
    subject("keyring", record.keyring_label || argument(record, "keyring"), record.keyring, keyring && may("keyring clients") && address("keyring", keyring)),
    subject("key", notedKey(record) || record.key_label, key, keyring && may("console keys") && address("key", keyring, key)),
    subject("client", record.client_name || argument(record, "client"), record.client, client && may("client keyrings") && address("client", client)),
  ];
  return all.some(Boolean) && all;
}

/** @type {Column[]} */
export const RECORD_COLUMNS = [
  { title: "Event", cell: (record) => [eventOf(record), record.times > 1 && ` (${count(record.times)} times)`,
    below(record.result !== "OK" && [record.result, record.reason && `: ${record.reason}`]), below(record.what !== CONSOLE_KEYS && record.note)] },
  { title: "Result", cell: (record) => badge(...outcomeOf(record)) },
  { title: "Subject", cell: subjects },
  { title: "By", cell: ({ account, role = "" }) => [account, role.toUpperCase()].filter(Boolean).join("\u00a0as\u00a0") },
  { title: "Member", field: "member" },
  { title: "Time (UTC)", cell: ({ time = "" }) => h("time", { datetime: time }, time.slice(11, 19), below(time.slice(0, 10))) },
];
