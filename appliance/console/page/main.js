// SPDX-License-Identifier: Apache-2.0
// Starts the console: signs in, builds the navigation and shows the view that the address names.
import { openAction } from "./action.js";
import { asFailure, loadSession, may, session, signOut } from "./api.js";
import { byId, fill, focus, h } from "./dom.js";
import { forgetLogins } from "./keyring_login.js";
import { accountView } from "./views/account.js";
import { accountsView } from "./views/accounts.js";
import { affinityView } from "./views/affinity.js";
import { applicationView, applicationsView } from "./views/applications.js";
import { approvalsView } from "./views/approvals.js";
import { auditView } from "./views/audit.js";
import { BACKUP_FORMS, backupsView } from "./views/backups.js";
import { clientView } from "./views/client.js";
import { clientsView } from "./views/clients.js";
import { keyView } from "./views/key.js";
import { keyringView } from "./views/keyring.js";
import { keyringsView } from "./views/keyrings.js";
import { keysView } from "./views/keys.js";
import { MEMBER_FORMS, membersView } from "./views/members.js";
import { overviewView } from "./views/overview.js";
import { partitionsView } from "./views/partitions.js";
import { policiesView } from "./views/policies.js";
import { ROLLOVER_FORMS, rolloverView } from "./views/rollover.js";
import { sessionsView } from "./views/sessions.js";
import { signInFromAddress, signInView } from "./views/sign_in.js";
import { address, button, heading, toast } from "./widgets.js";

/**
 * A view with a `title` is in the navigation, under its `group`. One with a `parent` shows a named object.
 * @type {{path: string, needs: string, view: (...names: string[]) => Content, title?: string, group?: string, parent?: string}[]}
 */
const ROUTES = [
  { path: "overview", needs: "status", view: overviewView, title: "Overview" },
  { path: "applications", needs: "app list", view: applicationsView, title: "Applications", group: "Keys" },
  { path: "keyrings", needs: "keyring list", view: keyringsView, title: "Keyrings", group: "Keys" },
  { path: "partitions", needs: "partition list", view: partitionsView, title: "Partitions", group: "Keys" },
  { path: "clients", needs: "client list", view: clientsView, title: "Clients", group: "Keys" },
  { path: "members", needs: "status", view: membersView, title: "Members", group: "Cluster" },
  { path: "affinity", needs: "affinity list", view: affinityView, title: "Affinity groups", group: "Cluster" },
  { path: "policies", needs: "policy list", view: policiesView, title: "HSM policies", group: "Cluster" },
  { path: "backups", needs: "backup list", view: backupsView, title: "Backups", group: "Cluster" },
  { path: "rollover", needs: "smk rollover status", view: rolloverView, title: "SMK rollover", group: "Cluster" },
  { path: "accounts", needs: "account list", view: accountsView, title: "Accounts", group: "Access" },
  { path: "sessions", needs: "console sessions", view: sessionsView, title: "Sessions", group: "Access" },
  { path: "approvals", needs: "approval list", view: approvalsView, title: "Approvals", group: "Access" },
  { path: "audit", needs: "audit read", view: auditView, title: "Audit log", group: "Access" },
  { path: "application", needs: "app show", view: applicationView, parent: "applications" },
  { path: "keyring", needs: "keyring clients", view: keyringView, parent: "keyrings" },
  { path: "keys", needs: "console keys", view: keysView, parent: "keyrings" },
  { path: "key", needs: "console keys", view: keyView, parent: "keyrings" },
  { path: "keyring-policies", needs: "policy list", view: policiesView, parent: "keyrings" },
  { path: "client", needs: "client keyrings", view: clientView, parent: "clients" },
  { path: "account", needs: "account keys", view: accountView, parent: "accounts" },
];

/** The forms that a link can open. A link supplies no values and submits nothing. */
const FORMS = [...MEMBER_FORMS, ...BACKUP_FORMS, ...ROLLOVER_FORMS];

const listed = () => ROUTES.filter(({ title, needs }) => title && may(needs));

/** @param {string | undefined} current */
function sidebar(current) {
  const menu = button("Menu", () => menu.setAttribute("aria-expanded", String(menu.matches("[aria-expanded=false]"))),
    { class: "menu", "aria-expanded": "false" });
  return [
    button("Skip to content", () => focus(document, "h1"), { class: "skip" }),
    h("p", { class: "brand" }, "Ringkeep"),
    menu,
    h("nav", { "aria-label": "Views" }, listed().map(({ path, title, group }, i, all) => [
      group && (i === 0 || all[i - 1].group !== group) && h("p", {}, group),
      h("a", { href: address(path), "aria-current": path === current && "page" }, title),
    ])),
    h("div", { class: "account" },
      h("p", {}, h("strong", {}, session.account), ` at ${session.member}`), h("p", { class: "hint" }, `Role: ${session.role}`),
      button("Sign out", () => signOut().finally(() => start()))),
  ];
}

/** @param {Content} content @param {string} [current] */
function show(content, current) {
  byId("sidebar").hidden = !session.signed_in;
  fill(byId("sidebar"), session.signed_in && sidebar(current));
  fill(byId("main"), content);
  fill(byId("toast"));
  document.title = `${document.getElementsByTagName("h1")[0].textContent} · Ringkeep`;
  focus(document, "h1");
  scrollTo(0, 0);
}

/** Splits the URL fragment #/VIEW/NAME/.. into the view and the object's names. */
function parseAddress() {
  try {
    return location.hash.split("/").slice(1).map(decodeURIComponent);
  } catch {
    return [location.hash];
  }
}

function navigate() {
  const [fragment, command] = location.hash.split("?");
  const form = FORMS.find((one) => encodeURIComponent(one.command) === command && may(one.command));
  if (command) history.replaceState(null, "", fragment);
  const [path, ...names] = parseAddress();
  const route = path ? ROUTES.find((one) => one.path === path && Boolean(one.parent) === Boolean(names[0])) : listed()[0];
  if (!route) show(heading("Not found", "The console has no view at this address."));
  else if (!may(route.needs)) show(heading("Not allowed", `The role ${session.role} does not include “${route.needs}”.`));
  else show(route.view(...names), route.parent || route.path);
  if (form) openAction(form).catch((thrown) => toast(asFailure(thrown).message, true));
}

/** @param {string} reason why the user must sign in, if there is no session */
async function start(reason = "") {
  /** @param {unknown} thrown */
  const note = (thrown) => { reason = asFailure(thrown).message; };
  session.signed_in = false;
  forgetLogins();
  await signInFromAddress().catch(note);
  if (!session.signed_in) await loadSession().catch(note);
  if (session.signed_in) navigate();
  else show(signInView(reason, navigate));
}

addEventListener("hashchange", () => {
  document.querySelectorAll("dialog").forEach((dialog) => dialog.close());
  if (session.signed_in && !location.hash.startsWith("#link=")) navigate();
  else start();
});
// An open form keeps what was typed, and works again after a sign-in in another tab.
addEventListener("signedout", () => {
  forgetLogins();
  if (!document.querySelector("dialog[open]")) start("Your session has ended.");
});
start();
