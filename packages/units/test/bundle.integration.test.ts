import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "tsup";
import { describe, expect, it } from "vitest";

const BUILT = join(import.meta.dirname, "../dist/index.js");
// `npm run test:integration` builds before it tests.
if (!existsSync(BUILT)) console.warn("skipped: bundles; npx turbo build --filter=@flotilla/units");

/** Bundles a browser program that imports one function. */
async function bundleWith(name: string): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "flotilla-units-"));
  try {
    const entry = join(folder, "main.js");
    await writeFile(entry, `export { ${name} } from ${JSON.stringify(BUILT)};\n`);
    await build({
      config: false,
      silent: true,
      entry: { out: entry },
      outDir: join(folder, "dist"),
      format: "esm",
      platform: "browser",
      target: "es2022",
      minify: true,
      dts: false,
      outExtension: () => ({ js: ".mjs" }),
    });
    return await readFile(join(folder, "dist/out.mjs"), "utf8");
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

describe.skipIf(!existsSync(BUILT))("a bundle", () => {
  it.each([
    ["parseTimeSpan", 8_000],
    ["escapeUnitName", 8_000],
    ["parseCalendar", 24_000],
    ["loadUnit", 230_000],
  ])("with %s omits unused code", async (name, bytes) => {
    const text = await bundleWith(name);
    expect(text.length).toBeLessThan(bytes);
    expect(text).not.toMatch(/from ?["'](node:)?(fs|path|buffer)["']/);
  });
});
