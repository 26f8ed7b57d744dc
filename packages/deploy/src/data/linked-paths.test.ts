import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { checkLinkedPaths } from "./linked-paths.js";
import { PROJECT_TERMS } from "./terms.js";

it.each([
  { units: ["shop-db@1.service"], steps: "flotilla compose -p shop down, then flotilla volume rm" },
  { units: [], steps: "flotilla volume rm" },
])("refuses a copied directory whose volume has the units $units", async ({ units, steps }) => {
  const root = mkdtempSync(join(tmpdir(), "flotilla-linked-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [original, copy] = [join(root, "original"), join(root, "copy")];
  for (const path of [original, copy]) mkdirSync(path);
  const check = (source: string) => {
    const binds = [{ action: "pin", volume: "data", source, shown: "./data" }];
    const volumes = [{ name: "data", path: original, units }];
    return checkLinkedPaths("shop", binds, volumes, PROJECT_TERMS);
  };

  await check(original);
  await expect(check(copy)).rejects.toMatchObject({
    code: "data-conflict",
    hint: expect.stringContaining(`to switch, run ${steps} data,`),
  });
});
