// SPDX-License-Identifier: Apache-2.0
// The policies of this member's core or of a keyring. The core evaluates each change before it is applied.
import { openAction } from "../action.js";
import { Failure, get, may, post, read, run, session } from "../api.js";
import { h } from "../dom.js";
import { commandLine, sentence } from "../format.js";
import { logIn, openWithAccess } from "../keyring_login.js";
import { live } from "../live.js";
import { ROLE } from "../seal.js";
import { table } from "../table.js";
import { badge, button, heading, notice } from "../widgets.js";
import { keyringHeading } from "./keyring.js";

/** @param {Json} policy */
const isSwitch = (policy) => policy.most <= 1;

/** @param {Json} policy @param {number | string} value */
const valueText = (policy, value) => (isSwitch(policy) ? ["off", "on"][Number(value)] : String(value));

/** @param {Json} policy @returns {Field} */
function valueField(policy) {
  const { least: min, most: max } = policy;
  const field = { name: "value", label: "Value", value: String(policy.value), errors: ["POLICY"] };
  if (isSwitch(policy)) return { ...field, choices: { 0: "off", 1: "on" } };
  return { ...field, type: "number", hint: `From ${min} to ${max}.`,
    check: (value) => (Number(value) < min || Number(value) > max) && `Enter a number from ${min} to ${max}.` };
}

/** @param {Json} request @param {Seal} seal */
async function setOnCore({ policy, value, ...rest }, seal) {
  const reply = await run("policy set", { changes: { [policy]: Number(value) }, ...rest, logins: await seal() });
  const [{ error, destroys, one_way: oneWay }] = reply.verdicts;
  if (error !== "OK") {
    throw new Failure("POLICY", destroys ? `This needs a core without the SMK. First remove ${session.member} from its cluster.`
      : "The core does not allow this value together with its other policies.");
  }
  return { changed: reply.done === 1, resets: "", warning: "",
    oneWay: oneWay && `This change can be undone only by zeroizing the core of ${session.member}, which erases its SMK.` };
}

/** @param {string} keyring @param {Json} request @param {Seal} seal */
async function setOnKeyring(keyring, request, seal) {
  const reply = await post("/console/keys/policy", { ...await logIn(keyring, "krso", seal), ...request });
  return { changed: reply.changed, warning: reply.warning,
    oneWay: reply.one_way && `This change can be undone only by destroying all keys of ${keyring}.`,
    resets: reply.rows[0].destructive && "This removes the LCO and CU. The officers must change their passwords before keys are created. " };
}

/** @param {string} keyring empty for the core @param {Json} policy @returns {Action} */
function change(keyring, policy) {
  /** @param {Json} values @param {Seal} seal */
  function set(values, seal) {
    const request = { policy: policy.number, ...values };
    return keyring ? setOnKeyring(keyring, request, seal) : setOnCore(request, seal);
  }
  return {
    ...(keyring ? { command: "console login", logins: `password:${ROLE.krso}:login`, keyring, role: "krso" } : { command: "policy set" }),
    title: `Change ${policy.name} of ${keyring || session.member}`,
    label: "Apply",
    about: `${sentence(policy.text)}.`,
    fields: [valueField(policy)],
    line: ({ value }) => commandLine("policy set", [], { keyring, policy: `${policy.number}=${value}` }),
    async review({ value }, seal) {
      const { resets, oneWay, warning } = await set({ value, dry_run: true }, seal);
      const step = `From ${valueText(policy, policy.value)} to ${valueText(policy, value)}. `;
      const confirm = keyring || session.member;
      if (resets || oneWay) return { content: notice("warning", step, resets, oneWay), confirm, values: {} };
      if (warning) return { content: notice("warning", step, `${sentence(warning)}.`), values: {} };
      return { content: notice("good", step, "This destroys nothing."), values: {} };
    },
    async send(values, seal) {
      if (!(await set(values, seal)).changed) throw new Failure("CONFIRM", "The policy has changed since the preview. Open this form again.");
      return {};
    },
  };
}

/** @param {string} keyring @returns {Promise<Json[]>} */
async function load(keyring) {
  const [{ rows }, values] = await Promise.all([get("/console/policies"), read("policy list", { keyring })]);
  const [scope, own, effective] = keyring ? ["keyring", values.keyring, values.effective] : ["hsm", values.core, values.core];
  return rows.filter((/** @type {Json} */ row) => row.scope === scope && row.supported === "yes" && row.least < row.most)
    .map((/** @type {Json} */ row) => ({ ...row, value: own[row.number], effective: effective[row.number] }));
}

/** @type {Values} */
const DIRECTIONS = { up: "off to on", down: "on to off", both: "both ways" };

/** @type {Column[]} */
const COLUMNS = [
  { title: "Policy", cell: (row) => [`${row.number} · ${row.name}`, h("span", { class: "hint below" }, sentence(row.text))] },
  { title: "Value", cell: (row) => [
    valueText(row, row.value),
    row.value !== row.initial && h("span", { class: "hint below" }, `default: ${valueText(row, row.initial)}`),
    row.value !== row.effective && h("span", { class: "hint below" }, `${valueText(row, row.effective)} by HSM policy`),
  ] },
  { title: "Destructive", cell: ({ destructive }) => destructive !== "never" && badge("warning", DIRECTIONS[destructive]) },
];

/** @param {string} keyring empty for the core */
export function policiesView(keyring = "") {
  const allowed = keyring ? may("console login") && may("console keys") : may("policy set");
  const open = keyring ? openWithAccess : openAction;
  /** @param {Json} row */
  const actions = (row) => allowed && button("Change", () => open(change(keyring, row)), { "aria-label": `Change ${row.name}` });
  return [
    keyring ? keyringHeading(keyring, "keyring-policies")
      : heading("HSM policies", `These apply to the core of ${session.member}. Set the same values on every member.`),
    live(() => load(keyring), (rows) => table({ name: "Policies", columns: COLUMNS, empty: "No policy can be set.", actions }, rows)),
  ];
}
