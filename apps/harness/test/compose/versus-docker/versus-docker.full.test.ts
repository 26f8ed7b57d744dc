// The same scripts run under Docker Compose and under Flotilla. observed/ has Docker's results,
// which the first suite confirms. Flotilla's must be the same, except for those in differences.ts.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { dockerUnavailable } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, it } from "vitest";
import { canRunNetworkCluster } from "../../network/cluster.js";
import { hasServers } from "../bases.js";
import { DIFFERENCES } from "./differences.js";
import { type Listed, type Observations, PLAIN_SCRIPTS, type Place, Target } from "./targets.js";

const SCRIPTS = readdirSync(join(import.meta.dirname, "scripts")).map((file) => file.slice(0, -3));
const TIMEOUT = { timeout: 1_200_000 };

const SLOW = { timeout: 300_000, interval: 2_000 };

/** The options and commands of the containers that are started before the reboot, by name. */
const DETACHED = {
  reboot_always: ["--restart always", "exec idle"],
  reboot_busy: ["", "exec idle"],
  reboot_done: ["", "exit 0"],
  reboot_failed: ["", "exit 3"],
  reboot_retried: ["--restart on-failure:2", "exit 5"],
};

const underDocker = (script: string): Observations =>
  JSON.parse(readFileSync(join(import.meta.dirname, "observed", `${script}.json`), "utf8"));

function compare(start: () => Promise<Target>, place?: Place, scripts = SCRIPTS): void {
  let target: Target;
  beforeAll(async () => {
    target = await start();
    await target.buildImage();
  }, TIMEOUT.timeout);
  afterAll(() => target?.[Symbol.asyncDispose]());

  it.concurrent.for(scripts)("%s", TIMEOUT, async (script, { expect, onTestFailed, skip }) => {
    skip(script === "restore" && !hasServers, "needs redis-server");
    const { seen, log } = await target.observe(script);
    onTestFailed(() => console.error(`Messages of ${script}:\n${log}`));
    const expected = underDocker(script);
    for (const { only = place, values } of place ? DIFFERENCES[script] : []) {
      for (const [label, value] of only === place ? Object.entries(values) : []) {
        // Docker's result is always right.
        if (seen[label] !== expected[label]) expected[label] = value;
      }
    }
    expect(seen).toEqual(expected);
  });

  // It comes after all scripts, and finds their containers as they left them.
  it("a reboot", TIMEOUT, async ({ expect }) => {
    for (const [name, [options, command]] of Object.entries(DETACHED)) {
      const script = `echo ${name} >>/log/runs; ${command}`;
      const run = `docker run -d --name ${name} -v reboot_log:/log ${options} localhost/base`;
      await target.docker(`${run} sh -c '${script}'`);
    }
    const runs = async () =>
      (await target.docker("docker exec reboot_always sort /log/runs")).replaceAll("reboot_", "");
    const lines = (words: string) => `${words.replaceAll(" ", "\n")}\n`;
    await expect.poll(runs, SLOW).toBe(lines("always busy done failed retried retried retried"));
    const retried = () => target.docker("docker inspect -f {{.State.Status}} reboot_retried");
    await expect.poll(retried, SLOW).toBe("exited\n");
    const before = await target.containers();
    await target.reboot();

    // Unlike Docker, Flotilla also starts the services that have no restart policy.
    const returning = [...before].flatMap(([name, { isRunning, isService }]) =>
      isRunning && (name === "reboot_always" || (place && isService)) ? name : [],
    );
    const running = (all: Map<string, Listed>) =>
      [...all].flatMap(([name, { isRunning }]) => (isRunning ? name : [])).sort();
    await expect
      .poll(async () => running(await target.containers()), SLOW)
      .toEqual(returning.sort());
    const after = await target.containers();
    const repeated = [...before].filter(
      ([name, { isRunning, logLines }]) => !isRunning && after.get(name).logLines > logLines,
    );
    expect(repeated).toEqual([]);
    expect(await runs()).toBe(lines("always always busy done failed retried retried retried"));
  });
}

describe.skipIf(dockerUnavailable())("Docker Compose", () => compare(Target.docker));

describe.runIf(canRunNetworkCluster)("Flotilla on one machine", () =>
  compare(() => Target.flotilla("machine"), "machine"),
);

describe.runIf(canRunNetworkCluster)("Flotilla from a client of three machines", () =>
  compare(() => Target.flotilla("client"), "client"),
);

// The other scripts use keys that a limited credential may not.
describe.runIf(canRunNetworkCluster)("Flotilla with a limited credential", () =>
  compare(() => Target.flotilla("limited"), "limited", PLAIN_SCRIPTS),
);
