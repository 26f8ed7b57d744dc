// Records the fixture of a release, with that release's daemon and command:
//   VERSION=0.7.0 COMMIT=35d780831 npx vitest run test/compatibility/record.manual.ts
// A release before 0.7.0 also needs RELEASE_NODE, the path of a Node 24.
import { realpathSync } from "node:fs";
import { expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { isSince, pack, save } from "./recorded/archive.js";
import { Filler } from "./recorded/fill.js";
import { observe, seesEdit } from "./recorded/observe.js";
import { FixedSite } from "./recorded/site.js";
import { releasedBuild } from "./release.js";

const { VERSION: version = "", COMMIT: commit = "", RELEASE_NODE: node } = process.env;

it(`records the data of ${version}`, { timeout: 1_800_000 }, async () => {
  expect(`${version} ${commit}`, "VERSION and COMMIT").toMatch(/^\d+\.\d+\.\d+ [\da-f]{8,}$/);
  const release = await releasedBuild(commit);
  await using site = new FixedSite(release, node);
  const manager = await site.boot("n1");
  const filler = new Filler(site, manager, version);

  const tokens = await filler.fill();
  const observation = await observe(manager, version);
  const isInPlace = isSince(version, "0.1.0") && (await seesEdit(site, manager));
  await filler.leaveDeploymentOpen();
  await site.powerOff();

  const archive = pack(site, { commit, tokens, observation, isInPlace });
  for (const path of [site.root, REPOSITORY, realpathSync(release), process.execPath]) {
    expect.soft(archive.includes(path), `the fixture contains the path ${path}`).toBe(false);
  }
  console.log(`the fixture has ${save(version, archive)} bytes`);
});
