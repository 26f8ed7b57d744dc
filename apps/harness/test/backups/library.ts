import { join } from "node:path";
import { expect } from "vitest";

/** Backs up a photo library twice, and restores it. */
export const LIBRARY_SCRIPT: string = join(import.meta.dirname, "library.sh");

/** Checks the output of that script. Seconds depend on the machine, so they are only printed. */
export function expectExactAndIncremental(output: string): void {
  const seen = Object.fromEntries(
    [...output.matchAll(/^@ (.*?) => (.*)$/gm)].map((line) => line.slice(1)),
  );
  expect(seen).toMatchObject({
    "second backup, seconds frozen": expect.stringMatching(/^[\d.]+$/),
    "differences in content": "",
    "differences in metadata": "",
  });
  expect(Number(seen["first backup, MB read"])).toBeGreaterThan(Number(seen["MB"]));
  // 24 MB have changed. They are read up to four times, and so are the programs.
  expect(Number(seen["second backup, MB read"])).toBeLessThan(250);
}
