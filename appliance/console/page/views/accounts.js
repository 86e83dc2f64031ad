// SPDX-License-Identifier: Apache-2.0
// Administrators' accounts and their roles.
import { actionButton, rowButton } from "../action.js";
import { may, rowsOf } from "../api.js";
import { h } from "../dom.js";
import { plural } from "../format.js";
import { list } from "../table.js";
import { heading, link, section } from "../widgets.js";

const BUILT_IN = ["admin", "operator", "monitor", "audit"];
const COMMANDS_SHOWN = 6;

/** @type {Field} */
const ROLE = { name: "role", label: "Role", hint: `${BUILT_IN.join(", ")} or a custom role.`, suggest: ["account roles", "role"], errors: ["NOTFOUND"] };

/** @type {Field} */
const COMMANDS = { name: "verbs", label: "Commands", errors: ["NOTFOUND"],
  hint: "Commands or command groups, separated by commas: status, keyring list, backup" };

/** @type {List} */
const ACCOUNTS = {
  name: "Accounts",
  load: rowsOf("account list"),
  empty: "There are no accounts yet. Only root on a member can administer the cluster.",
  columns: [
    { title: "Account", field: "account", cell: ({ account }) => link("account", account) },
    { title: "Role", field: "role" },
    { title: "SSH keys", field: "ssh_keys", numeric: true },
    { title: "Certificates", field: "certificates", numeric: true },
    { title: "Tokens", field: "tokens", numeric: true },
  ],
  actions: ({ account, role }) => [
    rowButton({ title: `Change role of ${account}`, label: "Change role", command: "account role", args: { account }, fields: [{ ...ROLE, value: role }] }),
    rowButton({ title: `Delete ${account}`, label: "Delete", command: "account delete", args: { account }, confirm: account }),
  ],
};

/** @param {Json} row */
function commands(row) {
  const all = row.may.split(/, */);
  return all.length > COMMANDS_SHOWN ? h("details", {}, h("summary", {}, plural(all.length, "command")), all.join(", ")) : all.join(", ");
}

/** @type {List} */
const ROLES = {
  name: "Roles",
  load: rowsOf("account roles"),
  empty: "There are no roles.",
  columns: [{ title: "Role", field: "role" }, { title: "May run", cell: commands }],
  actions: ({ role, may: value }) => !BUILT_IN.includes(role) && [
    rowButton({ title: `Change role ${role}`, label: "Change", command: "account define-role", args: { role }, fields: [{ ...COMMANDS, value }] }),
    rowButton({ title: `Delete role ${role}`, label: "Delete", command: "account delete-role", args: { role }, confirm: role }),
  ],
};

export const accountsView = () => [
  heading("Accounts", "Who may administer the cluster through the console, SSH and REST.", actionButton({
    title: "Create account", label: "Create", command: "account create", fields: [{ name: "account", label: "Name", errors: ["EXISTS"] }, ROLE],
    result: (_, { account }) => h("p", {}, "Next, open ", link("account", account), " to add a key or a token."),
  }, true)),
  list(ACCOUNTS),
  may("account roles") && section("Roles", list(ROLES), actionButton({
    title: "Define role", label: "Define", command: "account define-role", about: "This replaces a custom role of the same name.",
    fields: [{ name: "role", label: "Name" }, COMMANDS],
  })),
];
