// Makes the sidebar's groups. `pages` has the outline of each page, by its path.
import { pageAt, routeOf, targetOf } from "./links.mjs";

const CONTENTS = "docs/README.md";

/** Returns a group for each section of the manual's table of contents. Only the first is open. */
export function manualGroups(pages) {
  const groups = pages.get(CONTENTS).sections.map(({ heading, links }) => {
    const targets = links.map((link) => targetOf(CONTENTS, link)).filter(Boolean);
    const listed = new Set(targets.map(({ path }) => pageAt(path, pages)).filter(Boolean));
    return { text: escapeHtml(heading ?? ""), items: [...listed].map((page) => item(page, pages)) };
  });
  return groups
    .filter(({ items }) => items.length > 0)
    .map((group, index) => ({ ...group, collapsed: index > 0 }));
}

/** Returns a group with each package's README, other pages and API reference. */
export function packagesGroup(packages, pages) {
  const items = packages.map(({ name, folder }) => {
    const guides = [...pages.keys()].filter((page) => page.startsWith(`${folder}/docs/`));
    const api = {
      text: "API reference",
      link: `/api/modules/${name.replaceAll(/[@/]/g, "_")}.html`,
      // VitePress's router knows only its own pages, and leaves a link with a target to the browser.
      target: "_self",
    };
    return {
      text: name,
      link: routeOf(`${folder}/README.md`),
      collapsed: true,
      items: [...guides.map((page) => item(page, pages)), api],
    };
  });
  return { text: "Packages", collapsed: true, items };
}

/** An item has the page's title, because a link's text, such as "its options", may need its sentence. */
function item(page, pages) {
  return { text: escapeHtml(pages.get(page).title ?? page), link: routeOf(page) };
}

function escapeHtml(text) {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
}
