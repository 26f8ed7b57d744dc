// Records the unit files that a release's converter writes:
//   VERSION=0.7.0 COMMIT=35d780831 npx vitest run test/convert/record-release.manual.ts
import { join } from "node:path";
import { expect, it } from "vitest";
import { releasedBuild } from "../../../../scripts/releases.mjs";
import {
  CASES,
  type Deployment,
  deploy,
  MOUNTS_WITH_POLICY,
  projectDirectory,
  writeRecording,
} from "./released-services.js";

const { VERSION: version = "", COMMIT: commit = "" } = process.env;

it(`records the unit files of ${version}`, { timeout: 900_000 }, async () => {
  expect(`${version} ${commit}`, "VERSION and COMMIT").toMatch(/^\d+\.\d+\.\d+ [\da-f]{8,}$/);
  const dist = join(await releasedBuild(commit), "packages/compose/dist");
  const { loadProject } = await import(join(dist, "index.js"));
  const { convertProject } = await import(join(dist, "convert/index.js"));
  using directory = projectDirectory();

  const deployments: Deployment[] = [];
  for (const services of CASES) {
    // That release had no backups, so for its services the policy is a change.
    if (version === "0.1.0" && services.web.volumes === MOUNTS_WITH_POLICY) continue;
    try {
      deployments.push([
        services,
        await deploy({ loadProject, convertProject }, directory.path, services),
      ]);
    } catch (error) {
      if (error.code !== "unsupported") throw error;
    }
  }
  expect(deployments.length).toBeGreaterThan(CASES.length / 2);
  writeRecording(version, directory.path, deployments);
});
