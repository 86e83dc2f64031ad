// SPDX-License-Identifier: Apache-2.0
// Tables, and lists that the member searches, sorts and pages.
import { debounced, fill, h } from "./dom.js";
import { count, sentence } from "./format.js";
import { live, reload } from "./live.js";
import { button, notice, wholeDates } from "./widgets.js";

const PAGE_ROWS = 25;

/** @param {Column} column @param {Json} row @param {boolean} first */
function cell(column, row, first) {
  const value = column.cell ? column.cell(row) : row[column.field || ""];
  return h(first ? "th" : "td", { scope: first && "row", class: column.numeric && "numeric", "data-title": column.title },
    h("bdi", {}, typeof value === "number" ? count(value) : wholeDates(value || "–")));
}

/** @param {Column} column @param {Content} content @param {string | false} order */
function columnHead(column, content = column.title, order = false) {
  return h("th", { scope: "col", class: column.numeric && "numeric", "aria-sort": order }, content);
}

/** @param {Table} spec @param {Json[]} rows @param {(column: Column) => Node} head */
export function table({ name, columns, empty, actions }, rows = [], head = columnHead) {
  if (rows.length === 0) return h("p", { class: "card empty" }, empty);
  return h("div", { class: "card rows" }, h("table", { "aria-label": name },
    h("thead", {}, h("tr", {}, columns.map((column) => head(column)),
      actions && h("th", { scope: "col" }, h("span", { class: "unseen" }, "Actions")))),
    h("tbody", {}, rows.map((row) => h("tr", {}, columns.map((column, i) => cell(column, row, i === 0)),
      actions && h("td", { class: "actions" }, actions(row)))))));
}

/** @param {number} offset @param {number} total @param {(change: Json) => void} show */
function pager(offset, total, show) {
  /** @param {string} label @param {number} to */
  function step(label, to) {
    const possible = to >= 0 && to < total;
    return button(label, () => possible && show({ offset: to }), { "aria-disabled": String(!possible) });
  }
  return total > PAGE_ROWS && h("div", { class: "buttons pager" }, step("Previous", offset - PAGE_ROWS), step("Next", offset + PAGE_ROWS));
}

/** @param {List} spec */
export function list(spec) {
  const query = { search: "", sort: spec.sort || spec.columns[0].field, order: spec.descending ? "desc" : "asc", offset: 0, limit: PAGE_ROWS };
  let chosen = false; // the user has chosen the order
  let sorted = true; // the member has applied it
  const label = `Search ${spec.name.replace(/^[A-Z][a-z]/, (start) => start.toLowerCase())}`;
  const search = h("input", { type: "search", "aria-label": label, placeholder: label, maxlength: 64 });
  const range = h("span", { role: "status", class: "hint" });
  const toolbar = h("div", { class: "toolbar", hidden: true }, !spec.fixed && search, range);
  const element = h("div", {}, toolbar, live(load, render, spec.everyMs));
  search.addEventListener("input", debounced(() => show({ search: search.value.trim() })));

  /** @param {Json} change */
  function show(change) {
    Object.assign(query, { offset: 0 }, change);
    chosen = chosen || "sort" in change;
    reload(element);
  }

  /** @param {boolean} background */
  async function load(background) {
    const page = await spec.load(query, background, !chosen);
    if (page.rows.length > 0 || query.offset === 0) return page;
    query.offset = Math.max(0, Math.ceil(page.total / PAGE_ROWS) - 1) * PAGE_ROWS; // the list has shrunk
    return spec.load(query, background, !chosen);
  }

  /** @param {Column} column */
  function head(column) {
    if (spec.fixed || !column.field) return columnHead(column);
    const order = sorted && query.sort === column.field && `${query.order}ending`;
    return columnHead(column, button(column.title, () => show({ sort: column.field, order: order === "ascending" ? "desc" : "asc" })), order);
  }

  /** @param {Json} page */
  function render({ rows, total, more, unsorted, as_of: asOf, warning }) {
    sorted = !unsorted;
    const all = more ? "many" : count(total);
    const text = total > 0 ? `${count(query.offset + 1)}–${count(query.offset + rows.length)} of ${all}` : "No matches";
    if (range.textContent !== text) fill(range, text);
    toolbar.hidden = total <= (spec.fixed ? PAGE_ROWS : 0) && !query.search;
    return [
      asOf && notice("warning", `This list may be out of date: ${asOf}`),
      warning && notice("warning", sentence(warning)),
      table(query.search ? { ...spec, empty: `Nothing matches “${query.search}”.` } : spec, rows, head),
      pager(query.offset, total, show),
    ];
  }

  return element;
}
