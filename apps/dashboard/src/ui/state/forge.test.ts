import { expect, it } from "vitest";
import { forgeLink } from "./forge.js";

const AT = { branch: "main", file: "shop/compose.yaml" };

it.each([
  ["git@github.com:ann/home.git", "https://github.com/ann/home/edit"],
  ["ssh://git@ssh.github.com:443/ann/home", "https://github.com/ann/home/edit"],
  ["https://ann@GitLab.com/ann/home.git/", "https://gitlab.com/ann/home/-/edit"],
  ["git@code.example.com:team/ops/home.git", "https://code.example.com/team/ops/home/-/edit"],
  ["https://bitbucket.org/ann/home.git", "https://bitbucket.org/ann/home/src"],
  ["ssh://git@nas.lan:2222/ann/home.git", "https://nas.lan/ann/home/_edit"],
  ["https://nas.lan:3000/ann/home", "https://nas.lan:3000/ann/home/_edit"],
])("links to the file of %s", (url, start) => {
  expect(forgeLink({ ...AT, url })).toBe(`${start}/main/shop/compose.yaml`);
});

it("links to a folder's listing, also at the root", () => {
  const folder = { url: "https://codeberg.org/ann/home.git", branch: "main", isFolder: true };
  expect(forgeLink({ ...folder, file: "." })).toBe("https://codeberg.org/ann/home/src/branch/main");
});

it("keeps a branch and a path within the address", () => {
  const url = "git@github.com:ann/home.git";
  expect(forgeLink({ url, branch: "fix/#1", file: "../a b?/compose.yaml" })).toBe(
    "https://github.com/ann/home/edit/fix/%231/a%20b%3F/compose.yaml",
  );
});

it.each([
  "git@nas:/srv/git/home.git",
  "git@nas:~/git/home.git",
  "git@nas:home.git",
  "ann@nas:git/home.git",
  "javascript:alert(1)//a/b",
  "https://nas/../a/b",
  "https://nas\\.example.com/a/b",
])("has no link for %s", (url) => {
  expect(forgeLink({ ...AT, url })).toBeUndefined();
});

it("has no link before the first fetch", () => {
  expect(forgeLink({ url: "git@github.com:ann/home.git", branch: "main" })).toBeUndefined();
});
