import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { build } from "tsup";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../support/temporary.js";

const run = promisify(execFile);
const packageFolder = join(import.meta.dirname, "../..");

const PROGRAM = `
import { connect } from "${packageFolder}/src/client/index.ts";
import { startStore } from "${packageFolder}/src/index.ts";

async function main() {
  const store = await startStore();
  const kv = connect({ endpoints: store.clientUrls });
  await kv.auth.addUser("root", "secret");
  await kv.auth.addRole("root");
  await kv.auth.grantRole("root", "root");
  await kv.auth.enable();
  const root = connect({ endpoints: store.clientUrls, auth: { username: "root", password: "secret" } });
  await root.put("greeting", "ahoy");
  console.log((await root.get("greeting")).version);
  await Promise.all([kv.close(), root.close()]);
  await store.stop();
}
void main();
`;

test.each(["cjs", "esm"] as const)(
  "a store with passwords runs from one file in %s, without node_modules",
  async (format) => {
    await using folder = await temporaryDirectory();
    const entry = join(folder.path, "program.ts");
    await writeFile(entry, PROGRAM);
    const require =
      "import { createRequire as requireOf } from 'node:module'; const require = requireOf(import.meta.url);";
    await build({
      config: false,
      silent: true,
      entry: { main: entry },
      format,
      platform: "node",
      noExternal: [/./],
      outDir: folder.path,
      outExtension: () => ({ js: format === "cjs" ? ".cjs" : ".mjs" }),
      clean: false,
      dts: false,
      esbuildOptions: (options) => {
        options.conditions = ["@flotilla/source"];
        if (format === "esm") options.banner = { js: require };
      },
    });
    const file = join(folder.path, `main.${format === "cjs" ? "cjs" : "mjs"}`);
    const { stdout } = await run(process.execPath, [file], { cwd: folder.path });
    expect(stdout).toBe("1\n");
  },
);
