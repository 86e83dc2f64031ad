// SPDX-License-Identifier: Apache-2.0
// Turns English text into the stems that the search compares.
"use strict";
const STOP_WORDS = new Set(`a about am an and any are as at be because been being but by can could did do does for from get gets got had has
have how i if in into is it its me must my need of on or our please s should some t than that the their them then there these they this
those to us want was way we were what when where which while who why will with would you your don doesn didn isn won
actually also goes going went he her his just really she happen happens possible support supports supported`.split(/\s+/));
const IRREGULAR = new Map(Object.entries({
    lost: "lose", loss: "lose", forgot: "forget", forgotten: "forget", stolen: "steal", stole: "steal", broken: "break", broke: "break",
    left: "leave", kept: "keep", made: "make", took: "take", taken: "take", sent: "send", ran: "run", built: "build", found: "find",
    failure: "fail", recovery: "recover", renewal: "renew", removal: "remove", approval: "approve", expiry: "expire", died: "dead",
    dies: "dead", used: "use", using: "use", added: "add", adding: "add", automatically: "automatic", cannot: "not",
}));
// Each rule applies once, in this order. A stem need not be a word: "rotate", "rotating" and "rotation" all become "rotat".
const ENDINGS = [
    [/(?<=..)ie[sd]$/, "y"],
    [/(?<=..[^sui])s$/, ""],
    [/(?<=[aeiouy].*)(?<=...)(?:ing|(?<!e)ed)$/, ""],
    [/(?<=.{5})(?:ly|ment)$/, ""],
    [/(?<=.{4})ification$/, "ify"],
    [/(?<=(?:stall|figur|form|test|ment|par|ir|iz))ation$/, ""],
    [/(?<=.{4}t)(?<!posit|partit)ion$/, ""],
    [/(?<=...)e$/, ""],
    [/(?<=..)([bdglmnprt])\1$/, "$1"],
];
// Without its stop word, this phrase would be about logs or signatures.
const LOG_IN = /\b(?:log(?:s|ged|ging)?|sign(?:s|ed|ing)?)[ -]in\b/g;
const known_stems = new Map();

function stem(word) {
    if (!known_stems.has(word)) {
        known_stems.set(word, ENDINGS.reduce((rest, rule) => rest.replace(...rule), IRREGULAR.get(word) ?? word));
    }
    return known_stems.get(word);
}

function stems(text) {
    const words = text.toLowerCase().replace(LOG_IN, "login").match(/[a-z0-9]+/g) ?? [];
    return words.filter(word => !STOP_WORDS.has(word)).map(stem);
}
