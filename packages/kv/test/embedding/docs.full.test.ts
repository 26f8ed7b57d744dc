import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import ts from "typescript";
import { expect, test } from "vitest";

const run = promisify(execFile);
const packageFolder = join(import.meta.dirname, "../..");
const docs = await readFile(join(packageFolder, "docs/embedding.md"), "utf8");
const examples = [...docs.matchAll(/^```ts (\w+)\n([\s\S]*?)^```$/gm)].map(
  ([, runner = "", source = ""], i) => ({ runner, source, name: `${i + 1} ${runner}` }),
);

/** Inside the package, so that its name resolves as it does for who installed it. */
async function inFolder(act: (folder: string) => Promise<void>): Promise<void> {
  const folder = await mkdtemp(join(packageFolder, ".docs-"));
  try {
    await act(folder);
  } finally {
    await rm(folder, { recursive: true });
  }
}

/** As this package's own tests have it: a busy machine may need more than the usual five seconds. */
const CONFIG = "export default { test: { testTimeout: 60_000, hookTimeout: 60_000 } };\n";

test("there is an example for each of vitest, jest and node:test", () => {
  const runners = examples.map(({ runner }) => runner);
  expect(new Set(runners)).toEqual(new Set(["vitest", "jest", "node"]));
});

test.each(examples)("example $name runs as written", async ({ runner, source }) => {
  await inFolder(async (folder) => {
    if (runner === "node") {
      const { outputText } = ts.transpileModule(source, {
        compilerOptions: { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ESNext },
      });
      const file = join(folder, "example.test.mjs");
      await writeFile(file, outputText);
      await run(process.execPath, ["--test", file], { cwd: folder });
      return;
    }
    // jest is not installed here: its functions are those of vitest's globals.
    await writeFile(join(folder, "example.test.ts"), source);
    await writeFile(join(folder, "vitest.config.mjs"), CONFIG);
    const vitest = join(
      dirname(createRequire(import.meta.url).resolve("vitest/package.json")),
      "vitest.mjs",
    );
    const globals = runner === "jest" ? ["--globals"] : [];
    await run(process.execPath, [vitest, "run", "--root", folder, ...globals], { cwd: folder });
  });
});
