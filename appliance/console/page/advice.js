// SPDX-License-Identifier: Apache-2.0
// Shows the member's advice, with its commands as code and with links to the forms that carry them out.
import { may } from "./api.js";
import { h } from "./dom.js";
import { sentence } from "./format.js";
import { address } from "./widgets.js";

/** A command is in single quotes, or ends a clause after a colon. A quoted label can contain a semicolon. */
const COMMAND = /'(ringkeep [^']+)'|(: )(ringkeep (?:(?: |\\')'[^']*'|[^;])+)/;

/**
 * A link to `view` appears if the advice names `command`, or matches `pattern` where there is one. It also opens the view's form
 * for that command, if main.js lists one.
 * @type {{command: string, text: string, view: string, pattern?: RegExp}[]}
 */
const LINKS = [
  { command: "cluster authorize", text: "Unseal this member", view: "overview", pattern: /run: ringkeep cluster unseal$/ },
  { command: "member invite", text: "Invite a member", view: "members", pattern: /^add a third member/ },
  { command: "invite cancel", text: "Show the invites", view: "members" },
  { command: "member delete", text: "Remove a member", view: "members", pattern: /run: ringkeep member delete/ },
  { command: "member list", text: "Show the members", view: "members" },
  { command: "cluster pair", text: "Let both members vote", view: "members", pattern: /run: ringkeep cluster pair$/ },
  { command: "cluster clock", text: "Reset the cluster's time", view: "members" },
  { command: "backup create", text: "Create a backup", view: "backups" },
  { command: "smk rollover start", text: "Start a rollover", view: "rollover" },
  { command: "smk rollover abort", text: "Abort the rollover", view: "rollover" },
  { command: "smk rollover end", text: "End the rollover", view: "rollover" },
  { command: "smk rollover status", text: "Show the rollover", view: "rollover" },
  { command: "keyring list", text: "Show the keyrings", view: "keyrings" },
  { command: "client list", text: "Show the clients", view: "clients" },
  { command: "account define-role", text: "Show the roles", view: "accounts" },
];

/** @param {string} text @returns {Content} */
function withCode(text) {
  const found = COMMAND.exec(text);
  if (!found) return text;
  return [text.slice(0, found.index), found[2], h("code", {}, found[1] || found[3]), withCode(text.slice(found.index + found[0].length))];
}

/** @param {string} advice */
const linksOf = (advice) => LINKS
  .filter(({ command, pattern }) => may(command) && (pattern ? pattern.test(advice) : advice.includes(`ringkeep ${command}`)))
  .map(({ command, text, view }) => h("a", { href: `${address(view)}?${encodeURIComponent(command)}` }, text));

/** @param {string[]} texts */
export const adviceList = (texts) => h("ul", { class: "advice" },
  texts.map((text) => h("li", {}, withCode(sentence(text)), h("div", { class: "buttons" }, linksOf(text)))));
