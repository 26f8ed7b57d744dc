import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { build } from "esbuild";
import { expect, it } from "vitest";
import { useScratch } from "../support/stores.js";

const scratch = useScratch();
const PACKAGE = join(import.meta.dirname, "../..");

it("needs openpgp only to read a key or signature, and says how to install it", async () => {
  const { dependencies } = JSON.parse(readFileSync(join(PACKAGE, "package.json"), "utf8"));
  expect(dependencies).not.toHaveProperty("openpgp");
  // The bundle is outside the repository, where Node finds no node_modules.
  const outfile = `${scratch.path()}.mjs`;
  const contents = `import { readOpenPgpKeys } from "./src/aci/index.ts";
    await readOpenPgpKeys(new Uint8Array()).catch(({ code, hint }) => console.log(code, hint));`;
  await build({
    outfile,
    bundle: true,
    format: "esm",
    platform: "node",
    external: ["openpgp"],
    stdin: { contents, resolveDir: PACKAGE },
    conditions: ["@flotilla/source"],
  });
  const { stdout } = await promisify(execFile)(process.execPath, [outfile]);
  expect(stdout).toBe("unsupported run npm install openpgp@6\n");
});
