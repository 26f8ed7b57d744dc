// Makes VitePress read Markdown as GitHub does.
import { relative } from "node:path";
import { slug } from "github-slugger";
import { rewriteLink } from "./links.mjs";
import { REPOSITORY, STAGED_PAGES } from "./settings.mjs";

/** Returns VitePress's `markdown` options. */
export function markdownOptions(pages) {
  return {
    // Text such as <name>, {a,b} and :/ stays text.
    html: false,
    attrs: { disable: true },
    anchor: { slugify: (heading) => slug(heading) },
    config(parser) {
      parser.disable("emoji");
      parser.core.ruler.push("comments", hideComments);
      parser.core.ruler.push("links", (state) => rewriteLinks(state, pages));
      markDiagrams(parser);
      // Otherwise Vue would evaluate {{ text }}.
      const render = parser.render.bind(parser);
      parser.render = (...args) => `<div v-pre>${render(...args)}</div>`;
    },
  };
}

function hideComments({ tokens }) {
  for (const token of tokens) {
    if (token.type === "inline" && /^<!--.*-->$/s.test(token.content)) token.children = [];
  }
}

function rewriteLinks({ tokens, env }, pages) {
  if (env.path === undefined) return;
  const page = relative(STAGED_PAGES, env.realPath ?? env.path);
  const inline = tokens.flatMap((token) => token.children ?? []);
  for (const [index, token] of inline.entries()) {
    if (token.type !== "link_open") continue;
    const address = rewriteLink(page, token.attrGet("href"), { pages, repository: REPOSITORY });
    if (address !== undefined) {
      token.attrSet("href", address);
      continue;
    }
    const end = inline.slice(index).find(({ type }) => type === "link_close");
    for (const tag of [token, end]) Object.assign(tag, { type: "text", content: "" });
  }
}

/** The theme draws these elements in the browser. */
function markDiagrams({ renderer, utils }) {
  const renderCode = renderer.rules.fence;
  renderer.rules.fence = (tokens, index, ...rest) => {
    const { info, content } = tokens[index];
    if (info !== "mermaid") return renderCode(tokens, index, ...rest);
    return `<pre class="mermaid">${utils.escapeHtml(content)}</pre>`;
  };
}
