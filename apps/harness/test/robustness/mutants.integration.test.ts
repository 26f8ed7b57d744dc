import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { mutants, mutateFile } from "./mutants/mutants.mjs";

const packages = new URL("../../../../packages/", import.meta.url);

/** Catches mutants outdated by source changes; `npm run robustness:mutants` takes minutes. */
it.each(mutants)("the mutant applies to its sources: $name", (mutant) => {
  for (const { file } of mutant.changes) {
    const source = readFileSync(new URL(file, packages), "utf8");
    expect(mutateFile(mutant, file, source)).not.toBe(source);
  }
});
