// SPDX-License-Identifier: Apache-2.0
// The search field and its results. ranking.js decides their order.
"use strict";
const MAX_RESULTS = 20, MAX_OTHER_SECTIONS = 3, EXCERPT_LENGTH = 220;
const top_url = new URL(".", document.currentScript.src);
const query = document.getElementById("query"), results = document.getElementById("results");
const [summary, list] = results.children;
let loading;

function load_index() {
    return loading ??= new Promise((resolve, reject) => {
        const script = document.createElement("script");
        script.src = new URL("sections.js", top_url);
        script.onload = () => resolve(make_index(window.PAGES));
        script.onerror = reject;
        document.head.append(script);
    });
}

function element(tag, ...children) {
    const made = document.createElement(tag);
    made.append(...children);
    return made;
}

function link(section, text) {
    return Object.assign(element("a", text), { href: new URL(section.url, top_url) });
}

// Returns the start and end of each word or phrase of the text that has one of the forms.
function matches(text, forms) {
    const words = [...text.matchAll(/[a-z0-9]+/gi)].map(word => ({ start: word.index, end: word.index + word[0].length, stem: stems(word[0])[0] }))
        .filter(word => word.stem);
    const lengths = forms.map(form => form.trim().split(" ").length), found = [];
    for (let i = 0; i < words.length; i++) {
        const is_here = (form, n) => spaced(words.slice(i, i + lengths[n]).map(word => word.stem)).startsWith(form);
        const length = Math.max(0, ...lengths.filter((_, n) => is_here(forms[n], n)));
        if (length > 0) {
            found.push({ start: words[i].start, end: words[i + length - 1].end });
            i += length - 1;
        }
    }
    return found;
}

// Shows the part of the text that has the most matches, and marks them. Flags and names go before words.
function excerpt(text, { forms, literals }) {
    const spelled = literals.flatMap(literal => [...text.matchAll(new RegExp(literal, "gi"))])
        .map(match => ({ start: match.index, end: match.index + match[0].length })).sort((a, b) => a.start - b.start);
    const found = spelled.length > 0 ? spelled : matches(text, forms), lead = EXCERPT_LENGTH / 3;
    const counts = found.map(first => found.filter(match => match.start >= first.start && match.end < first.start + 2 * lead).length);
    let at = text.lastIndexOf(" ", (found[counts.indexOf(Math.max(...counts))]?.start ?? 0) - lead) + 1;
    const end = at + EXCERPT_LENGTH < text.length ? text.lastIndexOf(" ", at + EXCERPT_LENGTH) : text.length;
    const shown = element("p", at > 0 ? "… " : "");
    for (const match of found.filter(match => match.start >= at && match.end <= end)) {
        shown.append(text.slice(at, match.start), element("mark", text.slice(match.start, match.end)));
        at = match.end;
    }
    shown.append(text.slice(at, end), end < text.length ? " …" : "");
    return shown;
}

function result({ page, sections: [best, ...others] }, wanted) {
    const item = element("li", link(best, best === page.sections[0] ? page.title : `${page.title} › ${best.heading}`), excerpt(best.text, wanted));
    const links = others.filter(section => section !== page.sections[0]).slice(0, MAX_OTHER_SECTIONS).map(section => link(section, section.heading));
    if (links.length > 0) {
        item.append(element("p", "Also on this page: ", ...links.flatMap(other => [" · ", other]).slice(1)));
    }
    return item;
}

function show_results(is_shown) {
    results.hidden = !is_shown;
    document.querySelector("article").hidden = is_shown;
}

async function search() {
    const index = await load_index(), words = query.value.match(/\S+/g)?.join(" ");
    show_results(words !== undefined);
    if (words === undefined) {
        return;
    }
    const { pages, ...wanted } = rank(index, words);
    const count = pages.length === 1 ? "1 page matches" : `${pages.length || "No"} pages match`;
    const is_vague = pages.length === 0 && /^[ -~]*$/.test(words) && stems(words).length === 0;
    summary.textContent = is_vague ? `Add a word to “${words}”: the search ignores punctuation and the most common words.`
        : `${count} “${words}”.` + (pages.length > MAX_RESULTS ? ` These are the best ${MAX_RESULTS}.` : "");
    list.replaceChildren(...pages.slice(0, MAX_RESULTS).map(found => result(found, wanted)));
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
