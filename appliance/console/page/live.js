// SPDX-License-Identifier: Apache-2.0
// A part of a view that loads its own data: at first, after every action, and optionally at an interval.
import { asFailure } from "./api.js";
import { focus, h, nodes } from "./dom.js";
import { sentence } from "./format.js";
import { button, notice } from "./widgets.js";

export const REFRESH_MS = 5000;

/** @param {ParentNode} within */
export function reload(within = document) {
  within.querySelectorAll(".live").forEach((part) => part.dispatchEvent(new Event("reload")));
}

/** @param {Element} control */
const nameOf = (control) => control.getAttribute("aria-label") || control.textContent;

/**
 * Replaces the children, but keeps the keyboard focus and any unchanged text.
 * @param {Element} parent @param {Content} content
 */
function update(parent, content) {
  const focused = parent.contains(document.activeElement) && document.activeElement;
  const old = [...parent.children];
  const fresh = nodes(content);
  fresh.forEach((node, i) => {
    if (i >= old.length) parent.append(node);
    else if (old[i].querySelector("button") || !(node instanceof Node && node.isEqualNode(old[i]))) old[i].replaceWith(node);
  });
  old.slice(fresh.length).forEach((node) => node.remove());
  if (!focused || focused.isConnected) return;
  const successor = [...parent.querySelectorAll("a, button")].find((control) => nameOf(control) === nameOf(focused));
  if (successor instanceof HTMLElement) successor.focus({ preventScroll: true });
  else focus(document, "h1");
}

/**
 * A failure replaces the content, so that old data is never taken for current.
 * @template T
 * @param {(background: boolean) => Promise<T>} load @param {(data: T) => Content} render returns elements @param {number} [everyMs]
 */
export function live(load, render, everyMs) {
  const part = h("div", { class: "live", reload: () => refresh(false) }, h("p", { class: "empty" }, "Loading…"));
  let latest = 0;
  let timer = 0;
  let shown = "";

  /** @param {boolean} background @returns {Promise<[string, Content]>} */
  async function attempt(background) {
    try {
      const data = await load(background);
      return [JSON.stringify(data), render(data)];
    } catch (thrown) {
      const { message } = asFailure(thrown);
      return [message, notice("critical", h("p", { role: "alert" }, sentence(message)), button("Try again", () => refresh(false)))];
    }
  }

  /** @param {boolean} background */
  async function refresh(background) {
    const mine = ++latest;
    clearTimeout(timer);
    if (!background) part.setAttribute("aria-busy", "true");
    const [state, content] = await attempt(background);
    if (mine !== latest) return;
    if (!background || state !== shown) update(part, content);
    shown = state;
    part.removeAttribute("aria-busy");
    if (everyMs) timer = setTimeout(tick, everyMs);
  }

  function tick() {
    if (!part.isConnected) return;
    if (document.hidden) timer = setTimeout(tick, everyMs);
    else refresh(true);
  }

  refresh(false);
  return part;
}
