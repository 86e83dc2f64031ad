// SPDX-License-Identifier: Apache-2.0
// Searches the sections that MkDocs has indexed. It matches the beginnings of words, without stemming, so that options
// such as --kit and parts of names such as CKR_PIN_LOCKED are found as they are typed.
"use strict";
const MAX_RESULTS = 40, EXCERPT_LENGTH = 220;
const top_url = new URL(".", document.currentScript.src);
const query = document.getElementById("query"), results = document.getElementById("results");
const [summary, list] = results.children;
let loading;

// The index has HTML entities, and a space in place of each tag.
function plain(html) {
    return html.replace(/ ([.,:;)])(?=[\s.,]|$)/g, "$1").replace(/&(lt|gt|quot|amp);/g, (_, name) => ({ lt: "<", gt: ">", quot: '"', amp: "&" })[name]);
}

// A page's own entry repeats the text of its sections, so only its title is used.
function read_sections(entries) {
    const sections = [];
    let page, is_first;
    for (const [url, title, text] of entries) {
        if (url.includes("#")) {
            sections.push({ url, text: plain(text), page, heading: plain(title), is_first });
            is_first = false;
        } else {
            [page, is_first] = [plain(title), true];
        }
    }
    return sections;
}

function load_sections() {
    return loading ??= new Promise((resolve, reject) => {
        const script = document.createElement("script");
        script.src = new URL("sections.js", top_url);
        script.onload = () => resolve(read_sections(window.SECTIONS));
        script.onerror = reject;
        document.head.append(script);
    });
}

function pattern(...words) {
    const quoted = words.map(word => word.replace(/[^\w\s]/g, "\\$&"));
    return new RegExp(`((?<![a-z0-9])(?:${quoted.join("|")}))`, "gi");
}

// Returns 0 unless the section has every word. Headings count most, and earlier releases and internals least.
function score(section, words, phrase) {
    const weigh = wanted => {
        const count = text => text.match(wanted)?.length ?? 0;
        return (count(section.heading) ? 6 : 0) + (count(section.page) ? 2 : 0) + Math.min(4, Math.log2(1 + count(section.text)));
    };
    const weights = words.map(weigh);
    if (weights.includes(0)) {
        return 0;
    }
    const total = weights.reduce((sum, weight) => sum + weight) + 2 * weigh(phrase);
    return /^(CHANGELOG|internals\/)|upgrade-from-|upgrade\.html#from-/.test(section.url) ? total / 2 : total;
}

function element(tag, ...children) {
    const made = document.createElement(tag);
    made.append(...children);
    return made;
}

function result(section, any_word, phrase) {
    const hit = [phrase, any_word].map(wanted => section.text.search(wanted)).find(at => at >= 0) ?? 0;
    const start = section.text.lastIndexOf(" ", hit - EXCERPT_LENGTH / 3) + 1, end = start + EXCERPT_LENGTH;
    const excerpt = (start > 0 ? "… " : "") + section.text.slice(start, end).replace(/\s\S*$/, last => end < section.text.length ? " …" : last);
    const link = element("a", section.is_first ? section.page : `${section.page} › ${section.heading}`);
    link.href = new URL(section.url, top_url);
    return element("li", link, element("p", ...excerpt.split(any_word).map((part, i) => i % 2 ? element("mark", part) : part)));
}

function show_results(is_shown) {
    results.hidden = !is_shown;
    document.querySelector("article").hidden = is_shown;
}

async function search() {
    const sections = await load_sections(), words = query.value.match(/\S+/g);
    show_results(words !== null);
    if (words === null) {
        return;
    }
    const each_word = words.map(word => pattern(word)), phrase = pattern(words.join(" "));
    const found = sections.map(section => [score(section, each_word, phrase), section]).filter(([points]) => points > 0);
    found.sort((a, b) => b[0] - a[0]);
    const count = found.length === 1 ? "1 section matches" : `${found.length || "No"} sections match`;
    summary.textContent = `${count} “${words.join(" ")}”.` + (found.length > MAX_RESULTS ? ` These are the best ${MAX_RESULTS}.` : "");
    list.replaceChildren(...found.slice(0, MAX_RESULTS).map(([, section]) => result(section, pattern(...words), phrase)));
    scrollTo(0, 0);
}

query.addEventListener("input", search);
query.addEventListener("keydown", async event => {
    if (event.key === "Enter") {
        await search();
        results.querySelector(":scope:not([hidden]) a")?.click();
    }
});
// A link into this page loads nothing, so the page must reappear before the browser scrolls.
document.addEventListener("click", event => {
    if (event.target.closest("a")?.pathname === location.pathname) {
        show_results(false);
    }
});
document.addEventListener("keydown", event => {
    if (event.key === "/" && event.target !== query) {
        event.preventDefault();
        query.focus();
        query.select();
    }
});
