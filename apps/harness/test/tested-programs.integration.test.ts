import { spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join, relative } from "node:path";
import { describe, expect, it } from "vitest";
import { workspaces } from "../../../scripts/run.mjs";
import { importsOf } from "../../../scripts/test/imports.mjs";
import { requiredButMissing } from "../../../scripts/test/skipped.mjs";
import { buildsOf, PROGRAMS } from "../../../scripts/tested-programs.mjs";
import { REPOSITORY } from "../src/cluster/executables.js";
import { temporaryDirectory } from "./support.js";

const INSTALLER = readFileSync(join(REPOSITORY, "scripts/install-test-tools.sh"), "utf8");
const INTRODUCTION = `# Tested versions

Flotilla runs other programs. \`npm run test:full\` runs the oldest and the newest version in this table, and the other tiers run Debian 12's.
[Supported systems](systems.md) has the least versions that each feature needs. Debian forky is still changing, so a fresh
checkout may get a later version from there.

\`npm run docs\` generates this page from \`scripts/tested-programs.mjs\`.

| Program | Oldest | Newest | Note |
| --- | --- | --- | --- |
`;

it("the manual shows the table of versions", async () => {
  const rows = Object.entries(PROGRAMS).map(([command, { builds, note = "" }]) => {
    const [oldest, newest = "the same"] = builds.map((one) => `${one.version} (${one.source})`);
    return `| \`${command}\` | ${oldest} | ${newest} | ${note} |\n`;
  });
  const page = join(REPOSITORY, "docs/reference/tested-versions.md");
  await expect(INTRODUCTION + rows.join("")).toMatchFileSnapshot(page);
});

const system = existsSync("/etc/os-release") ? readFileSync("/etc/os-release", "utf8") : "";

it.runIf(system.includes("VERSION_CODENAME=bookworm"))("Debian 12 has the table's versions", () => {
  const builds = Object.keys(PROGRAMS).flatMap(buildsOf);
  for (const { packageName, version } of builds.filter(({ source }) => source === "Debian 12")) {
    const { stdout } = spawnSync("/usr/bin/dpkg-query", ["--show", packageName], {
      encoding: "utf8",
    });
    const installed = stdout.trim().split("\t")[1]?.replace(/^\d+:/, "");
    if (installed) expect(installed.slice(0, version.length), packageName).toBe(version);
  }
});

/** Returns the text of a test file and of the test helpers that it imports, directly or not. */
function withHelpers(file: string): string {
  const isHelper = (path) => relative(REPOSITORY, path).includes("/test/");
  const texts = importsOf(file, isHelper).map((path) => readFileSync(path, "utf8"));
  return texts.join("\n");
}

it("the middle tiers install each Debian program that their tests look for", () => {
  const onlyFull = [...INSTALLER.matchAll(/\|\| need (\S+)/g)].map(([, command]) => command);
  expect(onlyFull).toContain("knotd");
  const lookup = new RegExp(`["/](${onlyFull.join("|")})"`, "g");
  const problems = workspaces
    .flatMap((workspace) => ["src", "test"].map((folder) => join(REPOSITORY, workspace, folder)))
    .filter((folder) => existsSync(folder))
    .flatMap((folder) => readdirSync(folder, { recursive: true }).map((one) => join(folder, one)))
    .filter((file) => /(?<!\.full|\.vm)\.test\.ts$/.test(file) && file !== import.meta.filename)
    .flatMap((file) =>
      [...withHelpers(file).matchAll(lookup)].map(([, name]) => `${file} needs ${name}`),
    );
  expect(problems).toEqual([]);
});

describe.runIf(process.getuid() === 0 && /^ID=debian$/m.test(system))("as root on Debian", () => {
  /** A checkout without .cache, on a machine that lacks these programs. */
  function missingWithout(...hidden: string[]): string[] {
    const root = temporaryDirectory();
    const bin = join(root, "bin");
    for (const folder of ["bin", "apps", "packages"]) mkdirSync(join(root, folder));
    cpSync(join(REPOSITORY, "scripts"), join(root, "scripts"), { recursive: true });
    const tools = { node: process.execPath, micromamba: "/bin/true", restic: "/bin/true" };
    for (const name of ["sh", "id", "grep", "ls", "dirname"]) {
      tools[name] = `/usr/bin/${name}`;
    }
    // This apt knows only restic, and it has an index.
    writeFileSync(join(bin, "apt-cache"), '#!/bin/sh\n[ "$2" = restic ]\n', { mode: 0o755 });
    tools["apt-get"] = "/bin/echo";
    for (const [name, path] of Object.entries(tools)) {
      if (!hidden.includes(name)) symlinkSync(path, join(bin, name));
    }
    return requiredButMissing(root, false, { PATH: bin });
  }

  it("a missing program fails the run, unless Debian has no package of it", () => {
    expect(missingWithout("micromamba", "restic")).toEqual(["restic", "cloud-init", "docker-root"]);
    expect(missingWithout("micromamba")).toEqual(["cloud-init", "docker-root"]);
  });

  it("a program from conda-forge counts only with micromamba", () => {
    const { version } = buildsOf("cosign")[0];
    expect(missingWithout()).toContain(`cosign-${version}`);
  });
});
