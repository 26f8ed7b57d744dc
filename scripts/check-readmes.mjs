// Type-checks the first `ts` block of each README against the built declarations, as a user's strict compiler
// would. apps/harness/test/readme.integration.test.ts runs these blocks.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { root, workspaces } from "./run.mjs";

// Each example is in its package, so that the package's name resolves. Only a bundler can load packages/internal.
const examples = new Map(
  workspaces
    .filter((folder) => folder !== "packages/internal")
    .map((folder) => {
      const readme = readFileSync(join(root, folder, "README.md"), "utf8");
      return [
        join(root, folder, "README.md.mts"),
        /^```ts\n([\s\S]*?)^```$/m.exec(readme)?.[1] ?? "",
      ];
    }),
);
const options = {
  strict: true,
  skipLibCheck: true,
  noEmit: true,
  target: ts.ScriptTarget.ES2025,
  lib: ["lib.es2025.d.ts", "lib.esnext.disposable.d.ts"],
  module: ts.ModuleKind.NodeNext,
  types: ["node"],
};
const host = ts.createCompilerHost(options);
host.readFile = (path) => examples.get(path) ?? ts.sys.readFile(path);
const errors = ts.getPreEmitDiagnostics(ts.createProgram([...examples.keys()], options, host));
if (errors.length > 0) {
  console.error(ts.formatDiagnostics(errors, host));
  process.exitCode = 1;
}
