import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { conformanceFolder, NO_CONFORMANCE_DATA } from "@flotilla/test-support/conformance";
import { expect, it } from "vitest";
import { formatProject, loadProject } from "../../src/index.js";
import { dockerConfig, NO_ORACLE } from "../support/oracle.js";

const SAMPLES = conformanceFolder("compose");

it("prints the same JSON as Docker Compose for the awesome-compose samples", async ({ skip }) => {
  if (NO_ORACLE) skip(NO_ORACLE);
  if (!existsSync(SAMPLES)) skip(NO_CONFORMANCE_DATA);
  const names = readdirSync(SAMPLES).filter((name) =>
    ["compose.yaml", "compose.yml"].some((file) => existsSync(join(SAMPLES, name, file))),
  );
  expect(names.length).toBeGreaterThanOrEqual(39);
  for (const name of names) {
    const options = { cwd: join(SAMPLES, name), environment: { HOME: "/home/user" } };
    const output = formatProject(await loadProject(options), "json");
    expect({ output }, name).toEqual(dockerConfig(options));
  }
});
