// Translates the links of the repository's Markdown files into those of the site.
import { posix } from "node:path";

/**
 * Returns the path from the repository's root and the `#anchor` that a link in `page` names.
 * Returns undefined if the link is a whole address.
 */
export function targetOf(page, link) {
  if (/^([a-z][a-z\d+.-]*:|\/\/)/i.test(link)) return undefined;
  const [, file, anchor] = /^([^#]*)(.*)$/.exec(link);
  if (file === "") return { path: page, anchor };
  const folder = file.startsWith("/") ? "." : posix.dirname(page);
  return { path: posix.join(folder, decodeURIComponent(file)).replace(/\/$/, ""), anchor };
}

/** Returns the page that shows a path, if any. As on GitHub, a folder shows its README. */
export function pageAt(path, pages) {
  return [path, posix.join(path, "README.md")].find((candidate) => pages.has(candidate));
}

/** Returns a page's address below the site's base. */
export function routeOf(page) {
  return `/${page}`.replace(/\/README\.md$/, "/").replace(/\.md$/, ".html");
}

/**
 * Returns the address that a link in `page` has on the site. A file that is not a page is shown in the repository.
 * If that has no address, the result is undefined.
 */
export function rewriteLink(page, link, { pages, repository }) {
  const target = targetOf(page, link);
  if (target === undefined || link.startsWith("#")) return link;
  const targetPage = pageAt(target.path, pages);
  if (targetPage !== undefined) return routeOf(targetPage) + target.anchor;
  if (repository === undefined) return undefined;
  return `${repository}/blob/main/${encodeURI(target.path)}${target.anchor}`;
}
