// SPDX-License-Identifier: Apache-2.0
// One keyring's clients and roles.
import { rowButton } from "../action.js";
import { may, read, rowsOf } from "../api.js";
import { h } from "../dom.js";
import { changePassword, openWithAccess } from "../keyring_login.js";
import { live } from "../live.js";
import { list, table } from "../table.js";
import { address, button, heading, section } from "../widgets.js";
import { unassign } from "./client.js";
import { CLIENT_COLUMNS } from "./clients.js";
import { assign } from "./keyrings.js";

const TABS = [["keyring", "Access", "keyring clients"], ["keys", "Keys", "console keys"], ["keyring-policies", "Policies", "policy list"]];

/** @type {Table} */
const ROLES = {
  name: "Roles",
  empty: "This keyring has no roles.",
  columns: [
    { title: "Role", cell: ({ role }) => role.toUpperCase() },
    { title: "State", field: "state" },
    { title: "Attempts left", field: "tries_left", numeric: true },
    { title: "Reset by", field: "reset_by" },
  ],
};

/** @param {string} keyring @param {string} current */
export const keyringHeading = (keyring, current) => [
  heading(keyring, "Keyring", may("console passwd") && button("Change password", () => openWithAccess(changePassword(keyring)))),
  h("nav", { class: "tabs", "aria-label": "Keyring" }, TABS.map(([view, title, needs]) =>
    may(needs) && h("a", { href: address(view, keyring), "aria-current": view === current && "page" }, title))),
];

/** @param {string} keyring */
export const keyringView = (keyring) => [
  keyringHeading(keyring, "keyring"),
  section("Clients", list({
    name: "Clients",
    load: rowsOf("keyring clients", { keyring }),
    empty: "No client may use this keyring yet.",
    columns: CLIENT_COLUMNS,
    actions: ({ name }) => rowButton(unassign(keyring, name)),
  }), rowButton(assign(keyring))),
  may("keyring roles") && section("Roles", live(() => read("keyring roles", { keyring }), ({ rows }) => table(ROLES, rows))),
];
