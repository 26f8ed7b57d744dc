// The parts of site/ that need none of its dependencies. The site workflow checks the rest, by building it.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { findDeadLinks } from "../../../../site/src/dead-links.mjs";
import { rewriteLink } from "../../../../site/src/links.mjs";
import { manualGroups, packagesGroup } from "../../../../site/src/sidebar.mjs";

const sections = [
  { heading: "Manual", links: [] },
  { heading: "Data", links: ["data/backups.md", "data/backups.md#restore", "../LICENSE"] },
  { heading: "More", links: ["https://example.com/a.md", "../packages/kv"] },
];
const pages = new Map([
  ["README.md", { title: "Flotilla" }],
  ["docs/README.md", { title: "Manual", sections }],
  ["docs/data/backups.md", { title: "Back up <name>" }],
  ["packages/kv/README.md", { title: "@flotilla/kv" }],
  ["packages/kv/docs/bounds.md", { title: "Bounds" }],
  ["packages/kv-client/docs/locks.md", { title: "Locks" }],
]);

describe("a link", () => {
  const repository = "https://example.com/fleet/flotilla";

  it.each([
    ["data/backups.md#restore", "/docs/data/backups.html#restore"],
    ["../README.md#limits", "/#limits"],
    ["..", "/"],
    ["../packages/kv/", "/packages/kv/"],
    ["/packages/kv", "/packages/kv/"],
    ["#data", "#data"],
    ["https://example.com/a.md", "https://example.com/a.md"],
    ["../scripts/clean.mjs#L3", `${repository}/blob/main/scripts/clean.mjs#L3`],
  ])("to %s leads to %s", (link, address) => {
    expect(rewriteLink("docs/README.md", link, { pages, repository })).toBe(address);
  });

  it("to a source file has no address if the repository has none", () => {
    expect(rewriteLink("README.md", "LICENSE", { pages })).toBeUndefined();
  });

  it("is dead if its file or anchor is missing, or if it leaves the base", () => {
    const folder = mkdtempSync(join(tmpdir(), "site-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const alive = ["/base/", "/base/docs/a.html#one", "docs/a.html", "https://example.com/b"];
    const dead = ["/base/docs/b.html", "/base/docs/a.html#on", "#one", "/docs/a.html"];
    const links = [...alive, ...dead].map((link) => `<a class="link" href="${link}">text</a>`);
    mkdirSync(join(folder, "docs"));
    writeFileSync(join(folder, "index.html"), links.join(""));
    writeFileSync(join(folder, "docs/a.html"), '<h2 id="one">One</h2>');

    const found = findDeadLinks(["/", "/docs/a.html"], { folder, base: "/base/" });
    expect(found).toEqual(dead.map((link) => ({ route: "/", link })));
  });
});

describe("the sidebar", () => {
  it("has each section of the manual with its pages, once and by title", () => {
    expect(manualGroups(pages)).toEqual([
      {
        text: "Data",
        collapsed: false,
        items: [{ text: "Back up &lt;name>", link: "/docs/data/backups.html" }],
      },
      { text: "More", collapsed: true, items: [{ text: "@flotilla/kv", link: "/packages/kv/" }] },
    ]);
  });

  it("has a package's own pages and its API reference", () => {
    const [kv] = packagesGroup([{ name: "@flotilla/kv", folder: "packages/kv" }], pages).items;
    expect([kv, ...kv.items].map(({ link }) => link)).toEqual([
      "/packages/kv/",
      "/packages/kv/docs/bounds.html",
      "/api/modules/_flotilla_kv.html",
    ]);
  });
});
