import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { parse } from "yaml";
import { formatProject, loadProject } from "../../src/index.js";
import { writeFiles } from "../support/files.js";
import { dockerConfig, NO_ORACLE } from "../support/oracle.js";
import { generate } from "./generate.js";

const FIRST = Number(process.env["SEED"] ?? 1);
const SEEDS = Array.from({ length: Number(process.env["SEEDS"] ?? 32) }, (_, i) => FIRST + i);

it.for(SEEDS)("prints what Docker Compose prints for seed %i", async (seed, { skip }) => {
  if (NO_ORACLE) skip(NO_ORACLE);
  const generated = await generate(seed);
  const options = { ...generated.options, cwd: writeFiles(generated.files) };
  const expected = dockerConfig(options);
  expect(expected.error).toBeUndefined();
  const project = await loadProject(options);
  expect(formatProject(project, "json")).toBe(expected.output);
  if (seed % 4 !== 0) return;

  // The two programs quote YAML differently, so the data is compared.
  const yaml = formatProject(project, "yaml");
  expect(parse(yaml)).toEqual(parse(dockerConfig(options, "yaml").output ?? ""));
  writeFileSync(join(options.cwd, "printed.yaml"), yaml);
  const reloaded = await loadProject({ ...options, files: ["printed.yaml"] });
  expect(formatProject(reloaded, "yaml")).toBe(yaml);
});
