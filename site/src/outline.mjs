// Reads the structure of a Markdown file.
import MarkdownIt from "markdown-it";

const parser = new MarkdownIt();

/** Returns a page's title, its pictures, and its sections down to the second level with their links. */
export function outlineOf(markdown) {
  const sections = [{ heading: undefined, links: [] }];
  const pictures = [];
  const tokens = parser.parse(markdown, {});
  for (const [index, token] of tokens.entries()) {
    if (token.type === "heading_open" && ["h1", "h2"].includes(token.tag)) {
      const words = tokens[index + 1].children.map((child) => child.content);
      sections.push({ heading: words.join(""), links: [] });
    }
    for (const child of token.children ?? []) {
      if (child.type === "link_open") sections.at(-1).links.push(child.attrGet("href"));
      if (child.type === "image") pictures.push(child.attrGet("src"));
    }
  }
  return { title: sections[1]?.heading, sections, pictures };
}
