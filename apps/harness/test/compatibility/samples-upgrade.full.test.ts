import { concurrently } from "@flotilla/internal";
import { PATIENCE } from "@flotilla/test-support";
import { sampleOf } from "@flotilla/test-support/campaign";
import { expect, it } from "vitest";
import { canRunNetworkCluster } from "../network/cluster.js";
import { SAMPLES, sampleProject } from "./compose-samples.js";
import { hasRelease } from "./release.js";
import { deployedOn, startReleasedMachine } from "./released-machine.js";

/** Below the full depth, a run has every sixth sample. */
const SHARES = [0, 1, 2, 3, 4, 5];

it.runIf(hasRelease && canRunNetworkCluster && SAMPLES.length > 0)(
  "replaces nothing when the last release's Compose samples are deployed again unchanged",
  { timeout: 900_000 * PATIENCE },
  async () => {
    const { cluster, released, update } = await startReleasedMachine();
    const shares = sampleOf(SHARES, 0);
    const samples = SAMPLES.filter((_, index) => shares.includes(index % SHARES.length));
    // The machine uses its paths in place, and another computer sends them.
    const projects = await Promise.all(
      samples.map((sample, index) => sampleProject(cluster, sample, index % 2 === 1)),
    );

    await concurrently(projects, (project) => project.ok(`${released} compose up`));
    const before = await deployedOn(cluster);
    expect(Object.keys(before.histories).sort()).toEqual(projects.map(({ name }) => name).sort());
    expect(before.processes).toHaveLength(projects.flatMap(({ services }) => services).length);

    await update();
    await concurrently(projects, async (project) => {
      const printed = await project.ok("flotilla compose up");
      expect.soft(printed).toContain(`Project ${project.name} is up to date.`);
    });
    expect(await deployedOn(cluster)).toEqual(before);
  },
);
