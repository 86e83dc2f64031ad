// SPDX-License-Identifier: Apache-2.0
// The gateways, and the KMIP applications behind them. The member knows both without a login.
import { rowButton } from "../action.js";
import { rowsOf } from "../api.js";
import { Dialog } from "../dialog.js";
import { h } from "../dom.js";
import { commandLine } from "../format.js";
import { list } from "../table.js";
import { badge, button, copyable, link, section } from "../widgets.js";
import { revoked } from "./clients.js";

/** @type {Record<string, Tone>} */
const TONES = { connected: "good", gone: "critical", unknown: "neutral" };

/** @param {string} name @returns {Action} */
const retire = (name) => ({
  title: `Retire ${name}`,
  label: "Retire",
  command: "client revoke",
  args: { client: name },
  about: "This revokes the gateway's client for good. Keys, tokens and applications stay, for the other gateways to serve.",
  confirm: name,
  result: revoked,
});

export const gateways = () => section("Gateways", list({
  name: "Gateways",
  load: rowsOf("app list", { kind: "gateway" }),
  empty: "No gateway has connected yet.",
  columns: [
    { title: "Name", field: "name", cell: ({ name }) => link("client", name) },
    { title: "State", field: "presence", cell: ({ presence }) => badge(TONES[presence], presence) },
    { title: "Keyrings", field: "keyrings" },
    { title: "Certificate expires", field: "certificate_ends" },
  ],
  actions: ({ name, presence }) => presence === "gone" && rowButton(retire(name)),
}));

/** @param {string} name */
const showCommands = (name) => new Dialog(`Commands for ${name}`).show(
  h("p", {}, "Run these on a gateway's machine."),
  copyable("Show its settings and count its objects", commandLine("app show", [name], { kmip: true })),
  copyable("Renew its certificate", commandLine("app rotate", [name], { kmip: true })),
  copyable("Refuse it and keep its objects", commandLine("app remove", [name], { kmip: true })));

export const kmipApplications = () => section("KMIP applications", list({
  name: "KMIP applications",
  load: rowsOf("app list", { kind: "kmip" }),
  empty: "There are no KMIP applications. To add one, run “ringkeep app add NAME --kmip” on a gateway's machine.",
  columns: [
    { title: "Name", field: "name" },
    { title: "Keyring", field: "keyrings", cell: ({ keyrings }) => link("keyring", keyrings) },
    { title: "Certificate expires", field: "certificate_ends" },
  ],
  actions: ({ name }) => button("Commands", () => showCommands(name), { "aria-label": `Commands for ${name}` }),
}));
