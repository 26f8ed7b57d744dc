// The options of the local search. VitePress sends the source of `miniSearch`'s functions to the browser, so they
// can use nothing else in this file.

/** History and pages for contributors, which would crowd out the guides. */
const UNINDEXED = [
  /^(docs\/internals|apps\/harness)\//,
  /(^|\/)(CHANGELOG|CONTRIBUTING|design)\.md$/,
  /\/(src|test)\//,
];

export const searchOptions = {
  detailedView: true,
  _render(markdown, env, parser) {
    const isIndexed = !UNINDEXED.some((pattern) => pattern.test(env.relativePath));
    return isIndexed ? parser.render(markdown, env) : "";
  },
  miniSearch: {
    options: {
      // The noun "rollback" finds the verb "roll back", and the reverse. An address is no match for "https".
      tokenize: (text) =>
        text
          .toLowerCase()
          .replaceAll(/https?:\/\//g, "")
          .replaceAll(/\b(roll|back|fail)s? (back|up|over)\b/g, "$1$2")
          .split(/[^\p{L}\p{N}]+/u),
      // The small words of a question match every page. A plural finds its singular, but "https" is not "http".
      processTerm: (word) => {
        const filler = /^(an?|are|can|do|does|how|i|in|is|it|my|of|the|to|what|where|why)?$/;
        return filler.test(word) ? null : word.replace(/(?<=...)(?<!s|http)s$/, "");
      },
    },
    searchOptions: {
      // A typing error counts only in a long word. Otherwise "https" would match "http".
      fuzzy: (word) => (word.length > 5 ? 1 : false),
      // Guides come first, then the manual's reference, then the packages.
      boostDocument: (address) => {
        if (/\/(packages|apps|examples)\//.test(address)) return 0.4;
        return /\/docs\/(?!reference|advanced|advisories)/.test(address) ? 2 : 1;
      },
    },
  },
};
