import { defineConfig } from "vitepress";
import { markdownOptions } from "../src/markdown.mjs";
import { publishedPackages } from "../src/packages.mjs";
import { findPages } from "../src/pages.mjs";
import { searchOptions } from "../src/search.mjs";
import { BASE, OUTPUT, REPOSITORY, STAGED_PAGES } from "../src/settings.mjs";
import { manualGroups, packagesGroup } from "../src/sidebar.mjs";

const pages = findPages();

export default defineConfig({
  title: "Flotilla",
  description: "Runs Compose files and systemd units on one Linux machine or a few",
  head: [["link", { rel: "icon", href: `${BASE}logo.svg` }]],
  base: BASE,
  srcDir: STAGED_PAGES,
  outDir: OUTPUT,
  cacheDir: ".cache/vite",
  rewrites: (page) => page.replace(/(^|\/)README\.md$/, "$1index.md"),
  // The sidebar goes into one shared script, and not into every page.
  metaChunk: true,
  // dead-links.mjs checks them, with their anchors.
  ignoreDeadLinks: true,
  markdown: markdownOptions(pages),
  // The search index is one large chunk, which loads when the search opens.
  vite: { build: { chunkSizeWarningLimit: 2000 } },
  themeConfig: {
    logo: "/logo.svg",
    nav: [
      { text: "Manual", link: "/docs/", activeMatch: "^/docs/" },
      { text: "API reference", link: "/api/", target: "_self" },
      { text: "Changelog", link: "/CHANGELOG.html" },
      ...(REPOSITORY ? [{ text: "Source", link: REPOSITORY }] : []),
    ],
    sidebar: [...manualGroups(pages), packagesGroup(publishedPackages(), pages)],
    outline: [2, 3],
    // A page may be in two groups, so it has no single neighbour.
    docFooter: { prev: false, next: false },
    search: { provider: "local", options: searchOptions },
  },
});
