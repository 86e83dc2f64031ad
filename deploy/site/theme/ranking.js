// SPDX-License-Identifier: Apache-2.0
// Ranks the manual's pages for a query, with BM25. A page need not have every word: rare words count more than common
// ones, titles and headings more than text, and the query's own words more than their synonyms.
"use strict";
const MAX_QUERY_WORDS = 16, MAX_PASTED_WORDS = 100, MAX_TERM_WORDS = 3, MIN_PREFIX_LENGTH = 2;
// What a match is worth, beside 1 for the query's own word.
const SYNONYM = 0.8, PREFIX = 0.5;
// What a place is worth, beside at most 1 for any number of matches in a section's text.
const HEADING = 1, TITLE = 1.1;
// What is added for two terms in a row, for the query's exact text, and for the matches in the rest of the page.
const ADJACENT = 0.15, EXACT = 0.5, WHOLE_PAGE = 0.6;
// What is added for each flag or name with underscores that a section has as the query spells it.
const LITERAL = 2;
// BM25's k1 and b: how soon repetitions stop counting, and how much a long text is discounted.
const SATURATION = 1.2, LENGTH_DISCOUNT = 0.6;
// By the heading of docs/index.md that lists the page, so that a task comes before its reference.
const PART_WEIGHTS = { "The short path": 1.1, "Reference": 0.8, "Internals": 0.55 };
const OLD_RELEASES = /^CHANGELOG|upgrade-from-|#from-\d/, OLD_RELEASE_WEIGHT = 0.55, INDEX_WEIGHT = 0.6;

const sum = numbers => numbers.reduce((total, number) => total + number, 0);
// Stems with a space on both sides of each, so that a word, a phrase and a prefix are all substrings.
const spaced = words => ` ${words.join(" ")} `;

function read_synonyms(table) {
    const synonyms = new Map();
    for (const line of table.split("\n").filter(line => /^\w/.test(line))) {
        const [terms, meanings = terms] = line.split(">").map(side => side.split(",").map(term => spaced(stems(term))));
        terms.forEach(term => synonyms.set(term, [...synonyms.get(term) ?? [], ...meanings]));
    }
    return synonyms;
}

// Takes the pages that hooks.py writes. What the manual's index says about a page counts as part of its title.
function make_index(entries) {
    const pages = entries.map(({ url, title, part, about, sections }) => ({
        title, title_stems: spaced(stems(`${title} ${about}`)),
        weight: url === "index.html" ? INDEX_WEIGHT : PART_WEIGHTS[part] ?? 1,
        sections: sections.map(([url, heading, text]) => ({
            url, heading, text, heading_stems: spaced(stems(heading)), text_stems: spaced(stems(text)),
            exact: `${heading} ${text}`.toLowerCase(),
        })),
    }));
    const sections = pages.flatMap(page => page.sections), total = sum(sections.map(section => section.text.length));
    const discount = (length, count) => SATURATION * (1 - LENGTH_DISCOUNT + LENGTH_DISCOUNT * length * count / total);
    sections.forEach(section => section.discount = discount(section.text.length, sections.length));
    pages.forEach(page => page.discount = discount(sum(page.sections.map(section => section.text.length)), pages.length));
    return { pages, sections, synonyms: read_synonyms(SYNONYMS) };
}

function occurrences(text, wanted) {
    let count = 0;
    for (let at = text.indexOf(wanted); at >= 0; at = text.indexOf(wanted, at + 1)) {
        count++;
    }
    return count;
}

function has(section, form) {
    return section.text_stems.includes(form) || section.heading_stems.includes(form);
}

// Removes what comes with pasted text: typographic forms, quotes or tags around it, and a log line's time and process id.
function plain(query) {
    return query.normalize("NFKC").toLowerCase().replace(/(?<!\S)[–—](?=[a-z])/g, "--").replace(/<(\w+)>([^<]*)<\/\1>/g, "$2")
        .replace(/\b(?:[a-z]{3} +\d\d? |\d{4}-\d\d-\d\d[t ])?\d\d:\d\d:\d\d\S*|\[\d+\]/g, "")
        .trim().replace(/^["'`“”„‘’«»]+|["'`“”‘’«»]+$/g, "").trim().split(/\s+/, MAX_PASTED_WORDS).join(" ");
}

// Returns a pattern for each flag and each name such as CKR_PIN_LOCKED, which does not match a longer one.
function read_literals(query) {
    const literals = new Set(query.match(/(?<![\w-])--[a-z][a-z0-9-]*|\b[a-z][a-z0-9]*(?:_[a-z0-9]+)+/g));
    return [...literals].slice(0, MAX_QUERY_WORDS).map(literal => new RegExp(`(?<![\\w-])${literal}(?![\\w-])`, "i"));
}

// Returns the query's terms, each as a map from the forms that match it to their worth. A name such as CKR_PIN_LOCKED is
// one term, and so is a phrase that has synonyms. The last word may be unfinished.
function read_query(index, query) {
    const occurs = form => index.sections.some(section => has(section, form));
    const words = query.split(" ").map(stems).flatMap(parts =>
        parts.length > 1 && occurs(spaced(parts).trimEnd()) ? parts.join(" ") : parts).slice(0, MAX_QUERY_WORDS);
    const terms = [];
    while (words.length > 0) {
        let length = Math.min(MAX_TERM_WORDS, words.length);
        while (length > 1 && !index.synonyms.has(spaced(words.slice(0, length)))) {
            length--;
        }
        const own = spaced(words.splice(0, length)), forms = new Map(index.synonyms.get(own)?.map(form => [form, SYNONYM]));
        if (own.trim().length >= MIN_PREFIX_LENGTH && (words.length === 0 || !occurs(own))) {
            forms.set(own.trimEnd(), PREFIX);
        }
        terms.push(forms.set(own, 1));
    }
    return terms;
}

function adjacent(first, second) {
    return new Map([...first].filter(([a]) => a.endsWith(" ")).flatMap(([a, a_worth]) =>
        [...second].map(([b, b_worth]) => [a + b.slice(1), a_worth * b_worth])));
}

function rarity(index, count) {
    return Math.log(1 + (index.sections.length - count + 0.5) / (count + 0.5));
}

// A match counts more in a heading that says little else.
function in_heading({ heading_stems }, form) {
    const length = text => text.trim().split(" ").length;
    return heading_stems.includes(form) ? (1 + Math.sqrt(length(form) / length(heading_stems))) / 2 : 0;
}

// Returns a term's points in each section of a page, and in the page as a whole.
function points(page, forms) {
    const best = measure => Math.max(0, ...forms.map(([form, worth]) => worth * measure(form)));
    const saturated = (count, discount) => count / (count + discount);
    const title = TITLE * best(form => page.title_stems.includes(form));
    return {
        sections: page.sections.map(section => title + HEADING * best(form => in_heading(section, form))
            + best(form => saturated(occurrences(section.text_stems, form), section.discount))),
        page: best(form => saturated(sum(page.sections.map(section => occurrences(section.text_stems, form))), page.discount)),
    };
}

// Gives each form its weight, from its own rarity and that of the whole term: "node" is rare in the manual, but what it
// means is not. A rare synonym counts no more than the word that was asked for.
function weighted(index, term, factor) {
    const found = [...term].map(([form, worth]) => ({ form, worth, places: index.sections.filter(section => has(section, form)) }))
        .filter(({ places }) => places.length > 0);
    const of_term = rarity(index, new Set(found.flatMap(({ places }) => places)).size);
    const fewest = found.find(({ worth }) => worth === 1)?.places.length ?? 0;
    return found.map(({ form, worth, places }) => [form, factor * worth * Math.sqrt(of_term * rarity(index, Math.max(fewest, places.length)))]);
}

// Returns the pages that match, best first, each with its matching sections, best first; and the forms and literals that
// were looked for.
function rank(index, typed) {
    const exact = plain(typed), terms = read_query(index, exact), literals = read_literals(exact);
    const words = terms.map(term => weighted(index, term, 1));
    const pairs = terms.slice(1).map((term, i) => weighted(index, adjacent(terms[i], term), ADJACENT));
    const is_exact = section => /[^a-z]/.test(exact) && /[a-z0-9]/.test(exact) && section.exact.includes(exact);
    const bonuses = [[EXACT, is_exact], ...literals.map(literal => [LITERAL, section => literal.test(section.exact)])]
        .map(([worth, applies]) => ({ worth, places: new Set(index.sections.filter(applies)) }));
    const bonus = section => sum(bonuses.map(({ worth, places }) => places.has(section) ? worth * rarity(index, places.size) : 0));
    const by_score = (a, b) => b.score - a.score;
    const pages = index.pages.map(page => {
        const each = [...words, ...pairs].map(forms => points(page, forms));
        const sections = page.sections.map((section, i) => {
            const own = sum(each.map(term => term.sections[i])) + bonus(section);
            const score = own && own + WHOLE_PAGE * sum(each.map(term => term.page));
            return { section, score: score * (OLD_RELEASES.test(section.url) ? OLD_RELEASE_WEIGHT : page.weight) };
        }).filter(({ score }) => score > 0).sort(by_score);
        return { page, sections: sections.map(({ section }) => section), score: sections[0]?.score };
    });
    return { pages: pages.filter(({ score }) => score).sort(by_score), forms: words.flat().map(([form]) => form), literals };
}
