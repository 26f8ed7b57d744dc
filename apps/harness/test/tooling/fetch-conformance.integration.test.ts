import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { temporaryDirectory } from "../support.js";
import { Checkout } from "./checkout.js";

const SCRIPT = "scripts/fetch-conformance.sh";
/** The one repository that the local stand-in for GitHub has. */
const SOURCE = "containers/appstore";

it("fetches only the folders that are not beside the checkout", () => {
  const upstream = new Checkout({ "web/web.container": "[Container]\n" });
  const server = temporaryDirectory();
  mkdirSync(join(server, dirname(SOURCE)));
  symlinkSync(upstream.directory, join(server, `${SOURCE}.git`));
  const pinned = `${SOURCE} ${upstream.git("rev-parse", "HEAD").trim()}`;
  const script = readFileSync(join(REPOSITORY, SCRIPT), "utf8");
  const { directory } = new Checkout({
    [SCRIPT]: script.replace(RegExp(`${SOURCE} \\w+`), pinned),
  });
  const env = {
    PATH: process.env.PATH,
    GIT_ALLOW_PROTOCOL: "file",
    GIT_CONFIG_COUNT: "1",
    GIT_CONFIG_KEY_0: `url.file://${server}/.insteadOf`,
    GIT_CONFIG_VALUE_0: "https://github.com/",
  };
  const fetch = (...args: string[]) =>
    spawnSync("sh", [SCRIPT, ...args], { cwd: directory, env, encoding: "utf8" });
  const beside = join(directory, "../shared/conformance");
  const own = join(directory, ".cache/conformance");

  // Each folder that the script fetches must count as missing.
  const folders = new Set(script.match(/(?<=^ *fetch "?)[a-z-]+/gm));
  expect(fetch("--missing").stdout.trim().split("\n")).toEqual([...folders]);
  folders.delete("quadlet");
  for (const folder of folders) mkdirSync(join(beside, folder), { recursive: true });
  expect(fetch("--missing").stdout).toBe("quadlet\n");

  const { status, stderr } = fetch();
  expect(status, stderr).toBe(0);
  expect(readdirSync(own)).toEqual(["quadlet"]);
  expect(readdirSync(join(own, "quadlet/containers/web"))).toEqual(["web.container"]);
  expect(readdirSync(join(own, "quadlet/containers"))).toEqual([".git", "web"]);
  expect(fetch("--missing").stdout).toBe("");
  expect(fetch("--path", "quadlet").stdout).toBe(`${own}/quadlet\n`);
  expect(fetch("--path", "raft").stdout).toBe(`${beside}/raft\n`);
});
