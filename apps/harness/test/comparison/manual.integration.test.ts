import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { INTENDED } from "../../src/comparison/intended.js";

it("the manual lists exactly the differences that the comparison accepts", () => {
  const page = readFileSync(join(REPOSITORY, "docs/reference/docker-differences.md"), "utf8");
  const section = page.split(/^## /m).find((text) => text.startsWith("Everyday work"));
  const [_head, _rule, ...subjects] = section.match(/(?<=^\| ).*?(?= \|)/gm);

  expect(subjects).toEqual(INTENDED.map(({ subject }) => subject));
});
