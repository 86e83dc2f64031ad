// SPDX-License-Identifier: Apache-2.0
// Builds elements. Strings always become text nodes, so no name or note is ever parsed as markup.

/** @param {Content} content @returns {(Node | string)[]} */
export function nodes(content) {
  if (Array.isArray(content)) return content.flatMap(nodes);
  if (content instanceof Node) return [content];
  return content || content === 0 ? [String(content)] : [];
}

/** @param {Element} element @param {Content[]} content */
export function fill(element, ...content) {
  element.replaceChildren(...nodes(content));
}

/**
 * @template {Element} E
 * @param {E} element @param {Json} attributes functions listen to the event of that name @param {Content} content
 */
function build(element, attributes, content) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name, value);
    else if (value !== false && value !== undefined) element.setAttribute(name, value === true ? "" : value);
  }
  fill(element, content);
  return element;
}

/**
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag @param {Json} attributes @param {Content[]} content
 */
export function h(tag, attributes = {}, ...content) {
  return build(document.createElement(tag), attributes, content);
}

/** @param {string} tag @param {Json} attributes @param {Content[]} content */
export function svg(tag, attributes, ...content) {
  return build(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, content);
}

/**
 * An element of index.html.
 * @param {string} id
 */
export function byId(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

/**
 * Focuses the first match, and returns whether there is one.
 * @param {ParentNode} parent @param {string} selector
 */
export function focus(parent, selector) {
  const element = parent.querySelector(selector);
  if (element instanceof HTMLElement) element.focus();
  return element !== null;
}

const TYPING_PAUSE_MS = 250;

/**
 * Returns a listener that calls `run` once typing pauses.
 * @param {() => void} run
 */
export function debounced(run) {
  let timer = 0;
  return () => {
    clearTimeout(timer);
    timer = setTimeout(run, TYPING_PAUSE_MS);
  };
}

const DOWNLOAD_START_MS = 60000;

/**
 * Saves a file.
 * @param {string} name @param {BlobPart[]} parts
 */
export function download(name, parts) {
  const href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_START_MS);
}
