// SPDX-License-Identifier: Apache-2.0
// Shows the member's advice, with its commands as code and with links to the forms that carry them out.
import { may } from "./api.js";
import { h } from "./dom.js";
import { sentence } from "./format.js";
import { address } from "./widgets.js";

/** A command is in single quotes, or ends a clause after a colon. A quoted label can contain a semicolon. */
const COMMAND = /'(ringkeep [^']+)'|(: )(ringkeep (?:(?: |\\')'[^']*'|[^;])+)/;

/**
 * A link to `view` appears if a finding has the given `id`, or its command begins with `words` or else `command`. It also opens the
 * view's form for that command, if main.js lists one.
 * @type {{command: string, text: string, view: string, words?: string, id?: string}[]}
 */
const LINKS = [
  { command: "cluster authorize", text: "Unseal this member", view: "overview", words: "cluster unseal" },
  { command: "member invite", text: "Invite a member", view: "members", id: "add-member" },
  { command: "invite cancel", text: "Show the invites", view: "members" },
  { command: "member delete", text: "Remove a member", view: "members" },
  { command: "member list", text: "Show the members", view: "members" },
  { command: "cluster pair", text: "Let both members vote", view: "members" },
  { command: "cluster clock", text: "Reset the cluster's time", view: "members" },
  { command: "backup create", text: "Create a backup", view: "backups" },
  { command: "smk rollover start", text: "Start a rollover", view: "rollover" },
  { command: "smk rollover abort", text: "Abort the rollover", view: "rollover" },
  { command: "smk rollover end", text: "End the rollover", view: "rollover" },
  { command: "smk rollover status", text: "Show the rollover", view: "rollover", id: "reseal-keyrings" },
  { command: "keyring list", text: "Show the keyrings", view: "keyrings" },
  { command: "app list", text: "Show the gateways", view: "applications", id: "start-gateways" },
  { command: "client list", text: "Show the clients", view: "clients" },
  { command: "account define-role", text: "Show the roles", view: "accounts" },
];

/** @param {string} text @returns {Content} */
function withCode(text) {
  const found = COMMAND.exec(text);
  if (!found) return text;
  return [text.slice(0, found.index), found[2], h("code", {}, found[1] || found[3]), withCode(text.slice(found.index + found[0].length))];
}

/** @param {Json} finding */
const linksOf = ({ id, command: given }) => LINKS
  .filter((link) => may(link.command) &&
    (link.id === id || `ringkeep ${link.words || link.command}`.split(" ").every((word, i) => given[i] === word)))
  .map(({ command, text, view }) => h("a", { href: `${address(view)}?${encodeURIComponent(command)}` }, text));

/** @param {Json[]} findings */
export const adviceList = (findings) => h("ul", { class: "advice" },
  findings.map((one) => h("li", {}, withCode(sentence(one.sentence)), h("div", { class: "buttons" }, linksOf(one)))));

/**
 * Lists a reply's next steps, of which only some are findings.
 * @param {Json} reply
 */
export const stepList = (reply) => reply.next_steps && adviceList(reply.next_steps.map((/** @type {string} */ text) =>
  (reply.findings || []).find((/** @type {Json} */ one) => one.sentence === text) || { id: "", sentence: text, command: [] }));
