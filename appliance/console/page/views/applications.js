// SPDX-License-Identifier: Apache-2.0
// Listing, showing and removing applications.
import { actionButton, rowButton } from "../action.js";
import { may, read, rowsOf } from "../api.js";
import { h } from "../dom.js";
import { live } from "../live.js";
import { list } from "../table.js";
import { address, below, button, heading, link, notice, properties, section, shortId } from "../widgets.js";
import { addApplication, shareKeyring } from "./application_add.js";
import { endOldPassword, replaceApplication, rotateApplication } from "./application_change.js";
import { gateways, kmipApplications } from "./applications_gateways.js";
import { transitApplications } from "./applications_transit.js";
import { revoked } from "./clients.js";

/** @param {string} name @returns {Action} */
const remove = (name) => ({ title: `Remove ${name}`, label: "Remove", command: "app remove", args: { client: name }, confirm: name, result: revoked });

export const applicationsView = () => [
  heading("Applications", "An application uses keys through its own client, or through a gateway.",
    may("app add") && button("Add to existing keyring", shareKeyring),
    may("app add") && may("keyring create") && button("Add application", addApplication, { class: "primary" })),
  list({
    name: "Applications",
    load: rowsOf("app list", { kind: "client" }),
    empty: "There are no applications yet.",
    columns: [
      { title: "Name", field: "name", cell: ({ name }) => link("application", name) },
      { title: "Keyrings", field: "keyrings" },
      { title: "Certificate expires", field: "certificate_ends" },
    ],
    actions: ({ name }) => rowButton(remove(name)),
  }),
  gateways(),
  kmipApplications(),
  may("console login") && may("console keys") && transitApplications(),
];

/** @param {Json} app */
const overlap = ({ name, old_password: password, old_password_users: users, old_key: key }) => (password || key) && notice("warning",
  password && h("p", {}, `The old password ${password}. `, users ? `It is used by ${users}.` : "No client is known to use it, but an idle process may."),
  key && h("p", {}, `The old key still works, as the client ${name}.old.`),
  may("app end-old") && button("End old password", () => endOldPassword(name)));

/** @param {string} name */
export const applicationView = (name) => [
  heading(name, "Application",
    may("app rotate") && button("Rotate password", () => rotateApplication(name)),
    may("app replace") && button("Replace lost host", () => replaceApplication(name)),
    actionButton({ ...remove(name), after: () => location.assign(address("applications")) })),
  live(() => read("app show", { client: name }), (app) => h("div", { class: "card stack" }, overlap(app), properties({
    State: app.state, "Client ID": shortId(app.client), "Certificate expires": app.certificate_ends,
  }))),
  section("Keyrings", list({
    name: "Keyrings",
    load: rowsOf("app show", { client: name }),
    empty: "No keyring is assigned to this application.",
    columns: [
      { title: "Keyring", field: "label", cell: ({ label }) => link(may("console keys") ? "keys" : "keyring", label) },
      { title: "PKCS#11 slot", field: "slot", cell: ({ slot }) => String(slot) },
      { title: "Objects", field: "objects", numeric: true },
      { title: "Stored certificate", field: "subject", cell: ({ subject, names }) => [subject, below(names)] },
      { title: "Expires", field: "ends" },
    ],
  })),
];
