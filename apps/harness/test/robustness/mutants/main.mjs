// `npm run robustness:mutants [-- PART OF A NAME]`: puts each mutant into a copy of the `etcd` program
// and shows which check of the robustness suite notices, by SEED; those that none notices make it fail.
// SECONDS (150) limits each run. The working tree is not touched.
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "tsup";
import { mutants, mutateFile } from "./mutants.mjs";

const harness = fileURLToPath(new URL("../../..", import.meta.url));
const node = fileURLToPath(new URL("../../../../node", import.meta.url));
const { SECONDS = "150", SEED = "1" } = process.env;
const [only = ""] = process.argv.slice(2);

/** The program with a mutant in the sources of its packages, as one file. */
async function bundle(mutant, outDir) {
  const entry = join(outDir, "entry.mjs");
  const main = JSON.stringify(join(node, "src/etcd/main.ts"));
  writeFileSync(
    entry,
    `import { main } from ${main};\nprocess.exit(await main(process.argv.slice(2), process.env));\n`,
  );
  const changed = new Set(mutant.changes.map(({ file }) => file));
  const plugin = {
    name: "mutant",
    setup({ onLoad }) {
      onLoad({ filter: /[\\/]packages[\\/].*\.ts$/ }, ({ path }) => {
        const source = readFileSync(path, "utf8");
        const file = path.replaceAll("\\", "/").split("/packages/").at(-1);
        return {
          contents: changed.has(file) ? mutateFile(mutant, file, source) : source,
          loader: "ts",
        };
      });
    },
  };
  await build({
    config: false,
    silent: true,
    entry: { etcd: entry },
    format: "esm",
    target: "node26",
    platform: "node",
    outDir,
    outExtension: () => ({ js: ".mjs" }),
    noExternal: [/^@flotilla\//],
    external: ["@grpc/grpc-js", "@bufbuild/protobuf", "cbor-x", "pino"],
    loader: { ".pl": "text" },
    esbuildPlugins: [plugin],
    esbuildOptions(options) {
      options.conditions = ["@flotilla/source"];
    },
    clean: false,
    dts: false,
    splitting: false,
  });
  return join(outDir, "etcd.mjs");
}

/** What the suite says of the program; null when it finds nothing, and what it ended with. */
async function notice(mutant) {
  // In the workspace of the program, where its dependencies are found.
  const outDir = mkdtempSync(join(node, ".run-mutant-"));
  const data = mkdtempSync(join(tmpdir(), "mutant-"));
  try {
    const program = await bundle(mutant, outDir);
    const child = spawn(process.execPath, [join(harness, "dist/robustness.js")], {
      stdio: ["ignore", "pipe", "inherit"],
      env: {
        ...process.env,
        TMPDIR: data,
        PROGRAM: program,
        MINUTES: String(Number(SECONDS) / 60),
        SEED,
        FAULTS: mutant.faults,
      },
    });
    let output = "";
    child.stdout.setEncoding("utf8").on("data", (text) => {
      output += text;
    });
    const status = await new Promise((resolve) => child.on("close", resolve));
    const what = output.match(/^VIOLATION .*$/m)?.[0];
    return { caught: status === 1 && what !== undefined ? what.slice(0, 200) : null, output };
  } finally {
    for (const folder of [outDir, data]) rmSync(folder, { recursive: true, force: true });
  }
}

const chosen = mutants.filter(({ name }) => name.includes(only));
let survived = 0;
const begun = performance.now();
for (const mutant of chosen) {
  const start = performance.now();
  const { caught, output } = await notice(mutant);
  const seconds = ((performance.now() - start) / 1000).toFixed(0);
  if (caught === null) survived++;
  console.log(`${caught === null ? "SURVIVED" : "caught  "} ${mutant.name}`);
  console.log(`         SEED=${SEED} FAULTS=${mutant.faults}, ${seconds} s`);
  console.log(`         ${caught ?? output.trim().split("\n").slice(-3).join("\n         ")}`);
}
const seconds = ((performance.now() - begun) / 1000).toFixed(0);
const count = chosen.length;
console.log(`${count - survived} of ${count} mutants caught, ${survived} survived, ${seconds} s`);
process.exitCode = survived === 0 && count > 0 ? 0 : 1;
