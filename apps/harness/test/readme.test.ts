import { execFile } from "node:child_process";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import ts from "typescript";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { REPOSITORY } from "../src/cluster/executables.js";

const run = promisify(execFile);

// Only a bundler can load packages/internal.
const workspaces = ["packages", "apps"].flatMap((folder) =>
  readdirSync(join(REPOSITORY, folder))
    .filter((name) => name !== "internal")
    .map((name) => `${folder}/${name}`),
);

/** The first TypeScript block of a README, which is a whole program. */
function firstBlock(readme: string): string {
  return /^```ts\n([\s\S]*?)^```$/m.exec(readme)?.[1] ?? "";
}

/** Inside the package, so that its own name resolves as it does for a user who installed it. */
const pathOf = (workspace: string, extension: string): string =>
  join(REPOSITORY, workspace, `.readme-${process.pid}.${extension}`);

describe("the first block of each README is right for a strict compiler, and runs as written", () => {
  let program: ts.Program;

  // One program for all blocks, so that the standard library and each package are parsed once.
  beforeAll(() => {
    for (const workspace of workspaces) {
      const readme = readFileSync(join(REPOSITORY, workspace, "README.md"), "utf8");
      writeFileSync(pathOf(workspace, "mts"), firstBlock(readme));
    }
    program = ts.createProgram(
      workspaces.map((workspace) => pathOf(workspace, "mts")),
      {
        strict: true,
        skipLibCheck: true,
        noEmit: true,
        target: ts.ScriptTarget.ES2022,
        lib: ["lib.es2023.d.ts", "lib.esnext.disposable.d.ts"],
        module: ts.ModuleKind.NodeNext,
        types: ["node"],
      },
    );
  });
  afterAll(() => {
    for (const workspace of workspaces) {
      for (const extension of ["mts", "mjs"]) rmSync(pathOf(workspace, extension), { force: true });
    }
  });

  it.each(workspaces)("%s", async (workspace) => {
    const source = program.getSourceFile(pathOf(workspace, "mts"))!;
    expect(source.text).not.toBe("");
    const errors = ts
      .getPreEmitDiagnostics(program, source)
      .map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, "\n"));
    expect(errors).toEqual([]);
    const { outputText } = ts.transpileModule(source.text, {
      compilerOptions: { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ESNext },
    });
    const script = pathOf(workspace, "mjs");
    writeFileSync(script, outputText);
    await run(process.execPath, [script], { cwd: join(REPOSITORY, workspace), timeout: 60_000 });
  });
});
