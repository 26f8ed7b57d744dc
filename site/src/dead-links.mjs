// Checks the links of the finished site. VitePress's own check ignores anchors and the sidebar.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

const SITE = "http://site.invalid";

/** Returns `{ route, link }` for each link of these pages that leads to no file or anchor in `folder`. */
export function findDeadLinks(routes, { folder, base }) {
  const contents = new Map();
  function read(path) {
    const file = join(folder, path.replace(/\/$/, "/index.html"));
    if (!contents.has(file)) contents.set(file, existsSync(file) && readFileSync(file, "utf8"));
    return contents.get(file);
  }

  function isDead({ origin, pathname, hash }) {
    if (origin !== SITE) return false;
    if (!pathname.startsWith(base)) return true;
    const html = read(decodeURIComponent(pathname.slice(base.length - 1)));
    if (!html) return true;
    return hash !== "" && !html.includes(` id="${decodeURIComponent(hash.slice(1))}"`);
  }

  return routes.flatMap((route) => {
    const address = SITE + base + route.slice(1);
    const links = [...read(route).matchAll(/<a [^>]*?\bhref="([^"]*)"/g)].map(([, link]) => link);
    return [...new Set(links)]
      .filter((link) => isDead(new URL(link, address)))
      .map((link) => ({ route, link }));
  });
}
