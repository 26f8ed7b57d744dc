import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { publicAddress } from "../../../scripts/package/origin.mjs";
import { workspaces } from "../../../scripts/run.mjs";
import { REPOSITORY } from "../src/cluster/executables.js";
import { temporaryDirectory } from "./support.js";

const manifestOf = (folder) => JSON.parse(readFileSync(join(REPOSITORY, folder, "package.json")));
const hooksOf = ({ scripts: { prepack, postpack, postpublish } }) => ({
  prepack,
  postpack,
  postpublish,
});
const HOOKS = hooksOf(manifestOf("packages/raft"));

it.each([
  ["https://github.com/owner/name.git", "https://github.com/owner/name"],
  ["https://user:token@codeberg.org/owner/name/", "https://codeberg.org/owner/name"],
  ["git@gitlab.com:group/sub/name.git", "https://gitlab.com/group/sub/name"],
  ["ssh://git@github.com/owner/name", "https://github.com/owner/name"],
  ["git@server.org:name.git", undefined],
  ["https://192.168.1.2/name.git", undefined],
  ["https://[::1]/name.git", undefined],
  ["https://git.corp.internal/name.git", undefined],
  ["https://server/name.git", undefined],
  ["file:///srv/name", undefined],
  ["/srv/name", undefined],
  ["", undefined],
])("the public address of the remote %j is %s", (remote, address) => {
  expect(publicAddress(remote)).toBe(address);
});

it("each published package has the scripts that fill in its address", () => {
  const published = workspaces.map(manifestOf).filter((manifest) => !manifest.private);
  expect(published.map(hooksOf)).toEqual(published.map(() => HOOKS));
});

it("npm pack puts the remote's address into the tarball, and leaves the checkout unchanged", () => {
  const clone = temporaryDirectory();
  const cwd = join(clone, "packages/one");
  const text = `${JSON.stringify({ name: "one", version: "1.0.0", scripts: HOOKS }, null, 2)}\n`;
  mkdirSync(cwd, { recursive: true });
  writeFileSync(join(cwd, "package.json"), text);
  cpSync(join(REPOSITORY, "scripts/package"), join(clone, "scripts/package"), { recursive: true });
  const script = `git init -q ../.. && git remote add origin git@github.com:owner/name.git
    npm pack --offline --silent >&2 && tar -xzOf one-1.0.0.tgz package/package.json`;
  const packed = execFileSync("sh", ["-ec", script], { cwd, encoding: "utf8", stdio: "pipe" });
  expect(JSON.parse(packed)).toMatchObject({
    homepage: "https://github.com/owner/name",
    repository: { url: "git+https://github.com/owner/name.git", directory: "packages/one" },
  });
  expect(readFileSync(join(cwd, "package.json"), "utf8")).toBe(text);
});
