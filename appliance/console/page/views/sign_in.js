// SPDX-License-Identifier: Apache-2.0
// Signing in with a one-time link, a client certificate or OpenID Connect.
import { Failure, asFailure, post, session, signIn } from "../api.js";
import { fill, h } from "../dom.js";
import { sentence } from "../format.js";
import { button, copyable, notice } from "../widgets.js";

const FLOW = "ringkeep.flow";

/** Signs in with the link secret or OpenID response in the URL, if any, and clears the URL. */
export async function signInFromAddress() {
  const link = new URLSearchParams(location.hash.slice(1)).get("link");
  const query = new URLSearchParams(location.search);
  if (!link && !query.has("code") && !query.has("error")) return;
  const flow = sessionStorage.getItem(FLOW);
  sessionStorage.removeItem(FLOW);
  history.replaceState(null, "", "/");
  if (link) await signIn({ link });
  else if (!flow) throw new Failure("IDENTITY", "This sign-in was not started in this tab. Start it again.");
  else if (query.has("error")) throw new Failure("IDENTITY", `The identity provider refused the sign-in: ${query.get("error")}`);
  else await signIn({ flow, code: query.get("code"), state: query.get("state") });
}

async function visitProvider() {
  const { url, flow } = await post("/console/oidc");
  sessionStorage.setItem(FLOW, flow);
  location.assign(url);
}

/** @param {string} reason @param {() => void} signedIn */
export function signInView(reason, signedIn) {
  const problem = h("div", { role: "alert" }, reason && notice("warning", sentence(reason)));
  /** @param {unknown} thrown */
  const report = (thrown) => fill(problem, notice("critical", sentence(asFailure(thrown).message)));
  return h("div", { class: "card stack sign-in" },
    h("p", { class: "brand" }, "Ringkeep"),
    h("h1", { tabindex: -1 }, "Sign in"),
    problem,
    session.methods.oidc && button("Sign in with OpenID Connect", () => visitProvider().catch(report), { class: "primary" }),
    session.methods.certificate && button("Sign in with your certificate", () => signIn({ certificate: true }).then(signedIn, report)),
    h("p", {}, "For a one-time link, run this command on the member, locally or over SSH."),
    copyable("Command line", "ringkeep console"));
}
