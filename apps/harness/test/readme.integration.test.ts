import { execFile } from "node:child_process";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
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

// scripts/check-readmes.mjs checks their types.
describe("the first TypeScript block of each README runs as written", () => {
  it.each(workspaces)("%s", async (workspace) => {
    const cwd = join(REPOSITORY, workspace);
    const readme = readFileSync(join(cwd, "README.md"), "utf8");
    const source = /^```ts\n([\s\S]*?)^```$/m.exec(readme)?.[1] ?? "";
    expect(source).not.toBe("");
    const { outputText } = ts.transpileModule(source, {
      compilerOptions: { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ESNext },
    });
    // Inside the package, so that its own name resolves as it does for a user who installed it.
    const script = join(cwd, `.readme-${process.pid}.mjs`);
    writeFileSync(script, outputText);
    onTestFinished(() => rmSync(script));
    await run(process.execPath, [script], { cwd, timeout: 60_000 });
  });
});
