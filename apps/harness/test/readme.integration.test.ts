import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import ts from "typescript";
import { describe, expect, it, onTestFinished } from "vitest";
import { REPOSITORY } from "../src/cluster/executables.js";

const run = promisify(execFile);

// Only a bundler can load packages/internal.
const workspaces = ["packages", "apps"].flatMap((folder) =>
  readdirSync(join(REPOSITORY, folder))
    .filter((name) => name !== "internal")
    .map((name) => `${folder}/${name}`),
);

/** After the first, the programs of these READMEs need a cluster, or do not exit. */
const NEED_A_CLUSTER = ["deploy", "raft", "kv", "kv-client", "discovery"].map(
  (name) => `packages/${name}`,
);

function withoutTypes(source, target) {
  const compilerOptions = { target, module: ts.ModuleKind.ESNext };
  return ts.transpileModule(source, { compilerOptions }).outputText;
}

// scripts/check-readmes.mjs checks the types.
describe.each(workspaces)("the README of %s", (workspace) => {
  const folder = join(REPOSITORY, workspace);
  const readme = readFileSync(join(folder, "README.md"), "utf8");
  const programs = [...readme.matchAll(/^```[jt]s\n([\s\S]*?)^```$/gm)].map(([, source]) => source);

  it("says to install the packages that its programs import", () => {
    expect(programs).not.toEqual([]);
    const { name } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    const installed = [...readme.matchAll(/npm install ([^`\n]*)/g)].flatMap(([, all]) =>
      all.split(" "),
    );
    const imported = programs.join("").match(/(?<=from ")@flotilla\/[\w-]+/g) ?? [];
    expect(imported.filter((one) => one !== name && !installed.includes(one))).toEqual([]);
  });

  const runnable = NEED_A_CLUSTER.includes(workspace) ? programs.slice(0, 1) : programs;
  it.each(runnable.map((source, index) => [index + 1, source]))(
    "runs program %i as it is printed",
    async (_, source) => {
      // Inside the package, so that its own name resolves as it does for a user who installed it.
      const script = join(folder, `.readme-${process.pid}.mjs`);
      writeFileSync(script, withoutTypes(source, ts.ScriptTarget.ESNext));
      onTestFinished(() => rmSync(script));
      const cwd = mkdtempSync(join(tmpdir(), "readme-"));
      onTestFinished(() => rmSync(cwd, { recursive: true }));
      writeFileSync(
        join(cwd, "compose.yaml"),
        "services:\n  web:\n    image: localhost/web:latest\n",
      );
      await run(process.execPath, [script], { cwd, timeout: 60_000 });
    },
  );
});
