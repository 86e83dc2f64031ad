// SPDX-License-Identifier: Apache-2.0
// The applications of the transit API. They are encrypted records in the gateway's keyring, so listing them requires a login.
import { asFailure } from "../api.js";
import { Dialog } from "../dialog.js";
import { fill, focus, h } from "../dom.js";
import { Control } from "../field.js";
import { commandLine, sentence } from "../format.js";
import { keysOf, openLogin } from "../keyring_login.js";
import { list } from "../table.js";
import { button, copyable, link, section } from "../widgets.js";

const CHOSEN_KEYRING = "ringkeep.transit";
const SETUP_KEYRING = "transit"; // the default of `ringkeep-gateway setup`

/** @param {string} name */
const showCommands = (name) => new Dialog(`Commands for ${name}`).show(
  h("p", {}, "Run these on the gateway's machine."),
  copyable("Show its rules and count its tokens", commandLine("app show", [name], { transit: true })),
  copyable("Revoke its credentials and keep its key", commandLine("app remove", [name], { transit: true })));

/** @param {Keys} keys */
const transitList = (keys) => list({
  name: "Transit applications",
  load: (query) => keys.call("applications", query),
  empty: "This keyring has no transit applications. To add one, run “ringkeep app add NAME --transit” on the gateway's machine.",
  columns: [
    { title: "Name", field: "name" },
    { title: "Mount", field: "mount" },
    { title: "Key", field: "key" },
    { title: "AppRole role", field: "role" },
    { title: "Policies", cell: ({ policies }) => [policies].flat().join(", ") },
  ],
  actions: ({ name }) => button("Commands", () => showCommands(name), { "aria-label": `Commands for ${name}` }),
});

/** @param {string} suggested @param {(keyring: string) => void} show is called once there is a login */
function keyringForm(suggested, show) {
  const input = new Control({ name: "keyring", label: "Gateway's keyring", value: suggested, suggest: ["keyring list", "label"],
    hint: "Transit applications are encrypted in this keyring, so listing them requires its password." });
  const form = h("form", { class: "card search", novalidate: true }, input.element, h("button", { type: "submit" }, "Show"));
  form.addEventListener("submit", (event) => {
    const keyring = input.value;
    event.preventDefault();
    input.validate({});
    if (keysOf(keyring)) show(keyring);
    else if (keyring) openLogin(keyring, () => show(keyring)).catch((thrown) => input.report(sentence(asFailure(thrown).message)));
  });
  return form;
}

export function transitApplications() {
  const body = h("div");

  /** @param {string} keyring */
  function choose(keyring) {
    localStorage.setItem(CHOSEN_KEYRING, keyring);
    render(keyring);
  }

  /** @param {string} keyring */
  function render(keyring) {
    const keys = keysOf(keyring, () => render(keyring));
    const content = keys
      ? [h("p", { class: "hint" }, "Stored in the keyring ", link("keys", keyring), "."), transitList(keys)] : keyringForm(keyring, choose);
    fill(body, section("Transit applications", content, keys && button("Log out", keys.logOut)));
    if (body.isConnected) focus(body, "button");
  }

  render(localStorage.getItem(CHOSEN_KEYRING) || SETUP_KEYRING);
  return body;
}
