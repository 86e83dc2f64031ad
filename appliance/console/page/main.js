// SPDX-License-Identifier: Apache-2.0
// The page shows what REST answers. Whatever comes from a member is put in as text, never as HTML.
"use strict";

const EVERY_MS = 5000, FIRST_MS = 1000, LISTS_MS = 30000, KEPT = 60, SHOWN = 50;
const DAY = 86400;
const id = (name) => document.getElementById(name);
let token = sessionStorage.getItem("token") || "";
let timer = 0;
let listed = 0; // when the lists were read last

function make(tag, text, kind) {
    const out = document.createElement(tag);
    if (text !== undefined) out.textContent = text;
    if (kind) out.className = kind;
    return out;
}
function fill(parent, children) {
    parent.replaceChildren(...children);
}

// -- asking ---------------------------------------------------------------------------------------

class Refused extends Error {}

async function ask(path) {
    const answer = await fetch(path, { headers: token ? { Authorization: "Bearer " + token } : {}, cache: "no-store" });
    if (answer.status === 401) throw new Refused((await answer.json()).text);
    return answer;
}
async function verb(words, query) {
    const path = "api/v1/" + words.replaceAll(" ", "/") + (query ? "?" + new URLSearchParams(query) : "");
    const answer = await (await ask(path)).json();
    if (!answer.ok) throw new Error(answer.text);
    return answer;
}
// Lists come in pages, each after the last row of the one before.
async function whole(words, key, given) {
    const rows = [];
    for (let query = given; ;) {
        const answer = await verb(words, query);
        rows.push(...answer.rows);
        if (!answer.more || answer.rows.length === 0) return rows;
        query = { ...given, after: answer.rows.at(-1)[key] };
    }
}

// -- metrics: lines of name{label="value"} number -----------------------------------------------------

async function metrics() {
    const sums = new Map(), ending = [];
    for (const line of (await (await ask("metrics")).text()).split("\n")) {
        const found = /^([a-z_]+)(?:\{(.*)\})? (\S+)$/.exec(line);
        if (!found) continue;
        const [, name, labels, value] = found;
        sums.set(name, (sums.get(name) || 0) + Number(value));
        if (name === "ringkeep_client_certificate_seconds") {
            const text = /^client="((?:[^"\\]|\\.)*)"/.exec(labels)[1];
            ending.push([text.replace(/\\(.)/g, "$1"), Number(value)]);
        }
    }
    return { at: performance.now() / 1000, of: (name) => sums.get(name) || 0, has: (name) => sums.has(name), ending };
}

const round = (n, digits) => n.toLocaleString("en", { maximumFractionDigits: digits });
const rate = (name) => (now, before) => Math.max(0, now.of(name) - before.of(name)) / (now.at - before.at);
const DURATION = "ringkeep_request_duration_seconds";
const tiles = [
    { name: "Requests a second", of: rate("ringkeep_requests_total"), text: (n) => round(n, n < 10 ? 1 : 0) },
    { name: "Mean time of a request", text: (n) => round(n * 1000, 1) + " ms",
        of: (now, before) => (now.of(DURATION + "_sum") - before.of(DURATION + "_sum")) / Math.max(1, now.of(DURATION + "_count") - before.of(DURATION + "_count")) },
    { name: "Connections", of: (now) => now.of("ringkeep_connections"), text: (n) => round(n, 0) },
    { name: "Refused logins a minute", of: (now, before) => 60 * rate("ringkeep_logins_refused_total")(now, before), text: (n) => round(n, 0) },
    { name: "Daemon CPU use", of: rate("process_cpu_seconds_total"), text: (n) => round(n * 100, 0) + " %" },
    { name: "Free disk", of: (now) => now.of("ringkeep_disk_free_bytes"), text: (n) => round(n / 2 ** 30, 1) + " GiB" },
].map((tile) => ({ ...tile, past: [] }));
let before = null;

function picture(tile) {
    const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
    const past = tile.past.length > 1 ? tile.past : [tile.past[0], tile.past[0]];
    const most = Math.max(...past, 1e-9), width = past.length - 1;
    const points = past.map((n, i) => `${i},${(30 - 28 * n / most).toFixed(2)}`);
    svg.setAttribute("viewBox", `0 0 ${width} 30`);
    svg.setAttribute("preserveAspectRatio", "none");
    svg.setAttribute("class", "spark");
    svg.setAttribute("role", "img");
    svg.setAttribute("aria-label", `${tile.name}, the last five minutes at most: ${tile.text(Math.min(...past))} to ${tile.text(Math.max(...past))}`);
    for (const [kind, path] of [["area", `M0,30L${points.join("L")}L${width},30Z`], ["", "M" + points.join("L")]]) {
        const line = document.createElementNS("http://www.w3.org/2000/svg", "path");
        line.setAttribute("d", path);
        line.setAttribute("class", kind);
        svg.append(line);
    }
    return svg;
}
function showLoad(now) {
    if (before) {
        for (const tile of tiles) {
            tile.past.push(tile.of(now, before));
            tile.past.splice(0, tile.past.length - KEPT);
        }
    }
    before = now;
    fill(id("tiles"), tiles.map((tile) => {
        const out = make("li");
        out.append(make("h3", tile.name), make("p", tile.past.length ? tile.text(tile.past.at(-1)) : "…", "value"));
        if (tile.past.length) out.append(picture(tile));
        return out;
    }));
}

// -- members --------------------------------------------------------------------------------------------

function facts(rows) {
    const out = make("dl");
    for (const [name, value, kind] of rows) out.append(make("dt", name), make("dd", value, kind));
    return out;
}
function ago(ms) {
    return typeof ms !== "number" ? ms : ms < 2000 ? "now" : round(ms / 1000, 0) + " s ago";
}
function memberCard(m, self) {
    const out = make("li"), head = make("div", undefined, "card-head");
    const state = m.alive === "yes" ? m.state : "silent";
    head.append(make("h3", m.name), make("span", state, "pill " + (state === "authorized" ? "good" : state === "silent" ? "bad" : "warn")));
    const odd = (value, usual) => (value === usual ? "" : "warn");
    out.append(head, facts([
        ["role", m.role + (m.name === self ? ", asked here" : "")],
        ["address", m.address],
        ["heard", ago(m.contact_ms), m.alive === "yes" ? "" : "bad"],
        ["disk", m.disk, odd(m.disk, "enough room")],
        ["state", m.copy, odd(m.copy, "sound")],
    ]));
    return out;
}
function showStatus(s) {
    id("cluster").textContent = s.label || s.name;
    id("member").textContent = s.name;
    document.title = (s.label || s.name) + " – Ringkeep";
    const steps = s.next_steps || [];
    fill(id("steps"), steps.length ? steps.map((text) => make("li", text)) : [make("li", "Nothing to do.", "well")]);
    fill(id("member-list"), (s.rows || []).map((m) => memberCard(m, s.name)));
}

// -- tables ------------------------------------------------------------------------------------------------

// columns: [name, row => text or element, class]; the first one names the row.
function table(columns, rows) {
    const out = make("table"), head = make("tr"), body = make("tbody"), top = make("thead");
    for (const [name] of columns) {
        const cell = make("th", name);
        cell.scope = "col";
        head.append(cell);
    }
    for (const row of rows) {
        const line = make("tr");
        columns.forEach(([name, of, kind], i) => {
            const cell = make(i ? "td" : "th", undefined, kind), value = of(row);
            if (!i) cell.scope = "row";
            cell.dataset.name = name;
            cell.append(value instanceof Node ? value : make("span", value));
            line.append(cell);
        });
        body.append(line);
    }
    top.append(head);
    out.append(top, body);
    return out;
}

// Who uses a keyring is asked once somebody wants to know.
function users(keyring) {
    const out = make("details"), list = make("ul");
    out.append(make("summary", "show"), list);
    out.addEventListener("toggle", async () => {
        if (!out.open || list.childElementCount) return;
        try {
            const rows = await whole("keyring clients", "client", { keyring: keyring.keyring });
            fill(list, rows.length ? rows.map((row) => make("li", row.name)) : [make("li", "nobody")]);
        } catch (e) {
            fill(list, [make("li", e.message)]);
        }
    });
    return out;
}

const lists = {
    keyring: { rows: [], shown: SHOWN, name: (k) => k.label, columns: [
        ["Keyring", (k) => k.label], ["Objects", (k) => round(k.objects, 0), "number"], ["State", (k) => k.state],
        ["Logins", (k) => k.logins], ["Used by", users]] },
    client: { rows: [], shown: SHOWN, name: (c) => c.name, columns: [
        ["Client", (c) => c.name], ["State", (c) => c.state], ["Prefers", (c) => c.affinity || "any member"],
        ["Certificate ends", (c) => c.certificate_ends.slice(0, 10), "number"]] },
};
function showList(kind) {
    const list = lists[kind], wanted = id(kind + "-filter").value.trim().toLowerCase();
    const found = list.rows.filter((row) => list.name(row).toLowerCase().includes(wanted));
    const parts = found.length ? [table(list.columns, found.slice(0, list.shown))] : [make("p", wanted ? "None of this name." : "None yet.", "empty")];
    if (found.length > list.shown) {
        const more = make("button", `Show more of ${found.length}`, "more");
        more.type = "button";
        more.addEventListener("click", () => { list.shown += 10 * SHOWN; showList(kind); });
        parts.push(more);
    }
    id(kind + "-count").textContent = list.rows.length;
    fill(id(kind + "-list"), parts);
}
async function readLists() {
    lists.keyring.rows = await whole("keyring list", "keyring");
    lists.client.rows = await whole("client list", "client");
    // What somebody opened or goes through by keyboard stays as it is.
    for (const kind of Object.keys(lists)) {
        const box = id(kind + "-list");
        if (!box.querySelector("details[open]") && !box.contains(document.activeElement)) showList(kind);
    }
}

function left(seconds) {
    return seconds <= 0 ? "has ended" : seconds < 2 * DAY ? round(seconds / 3600, 0) + " hours" : round(seconds / DAY, 0) + " days";
}
function showCertificates(now) {
    const rows = now.ending.map(([name, s]) => ["client " + name, s, "ringkeep client register " + name + " --out FOLDER, on the folder with its old key"]);
    if (now.has("ringkeep_certificate_server_seconds") && now.of("ringkeep_certificate_server_seconds") < 2 * DAY)
        rows.push(["this member", now.of("ringkeep_certificate_server_seconds"), "it renews itself while the member is authorized"]);
    if (now.has("ringkeep_certificate_ca_seconds") && now.of("ringkeep_certificate_ca_seconds") < 365 * DAY)
        rows.push(["the cluster's CA", now.of("ringkeep_certificate_ca_seconds"), "applications need a new cluster before it expires"]);
    rows.sort((a, b) => a[1] - b[1]);
    fill(id("certificate-list"), [rows.length ? table([["Certificate of", (r) => r[0]], ["Ends in", (r) => left(r[1])], ["Renewal", (r) => r[2]]], rows)
        : make("p", "None within 30 days.", "empty")]);
}

// -- the page --------------------------------------------------------------------------------------------------

function show(inside) {
    id("enter").hidden = inside;
    for (const name of ["content", "nav", "who"]) id(name).hidden = !inside;
}
function refuse(text) {
    const tried = token !== "";
    token = "";
    sessionStorage.removeItem("token");
    show(false);
    id("refused").textContent = tried ? text : "";
    id("token").focus();
}
async function look() {
    clearTimeout(timer);
    try {
        if (!document.hidden) {
            showStatus(await verb("status"));
            if (id("content").hidden) {
                const me = await verb("whoami");
                id("account").textContent = `${me.account}, ${me.role}`;
                show(true);
            }
            const now = await metrics();
            showLoad(now);
            showCertificates(now);
            if (performance.now() - listed > LISTS_MS || !listed) {
                await readLists();
                listed = performance.now();
            }
            id("trouble").hidden = true;
        }
    } catch (e) {
        if (e instanceof Refused) return refuse(e.message);
        id("trouble").textContent = e instanceof TypeError ? "This member does not answer. The data shown is out of date." : e.message;
        id("trouble").hidden = false;
    }
    timer = setTimeout(look, tiles[0].past.length < 3 ? FIRST_MS : EVERY_MS); // the first pictures soon
}

id("enter").addEventListener("submit", (event) => {
    event.preventDefault();
    token = id("token").value.trim();
    id("token").value = "";
    sessionStorage.setItem("token", token);
    look();
});
id("leave").addEventListener("click", () => { token = ""; clearTimeout(timer); refuse(""); });
for (const kind of Object.keys(lists)) id(kind + "-filter").addEventListener("input", () => showList(kind));
document.addEventListener("visibilitychange", () => { if (!document.hidden && !id("content").hidden) look(); });
look();
