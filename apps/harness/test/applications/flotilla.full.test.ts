// Select an application and a step with TEST_DEPTH=full and `-t "galera reboot"`. The first start then runs before it.

import { PATIENCE } from "@flotilla/test-support";
import { sampleOf } from "@flotilla/test-support/campaign";
import { afterAll, beforeAll, describe, it } from "vitest";
import { canRunNetworkCluster } from "../network/cluster.js";
import { STEPS } from "./application.js";
import { FlotillaEngine } from "./engines.js";
import { isInstalled } from "./images.js";
import { LifeCycle } from "./life-cycle.js";
import { Project } from "./project.js";
import { APPLICATIONS } from "./table.js";

for (const [position, application] of APPLICATIONS.entries()) {
  const canRun = canRunNetworkCluster && isInstalled(application, "restic");

  describe.runIf(canRun)(application.name, { timeout: 900_000 * PATIENCE }, () => {
    let engine: FlotillaEngine;
    let project: Project;
    let lifeCycle: LifeCycle;
    let started: Promise<void> | undefined;
    let hasFailed = false;

    async function attempt(action: () => Promise<void>): Promise<void> {
      hasFailed = true;
      await project.explainFailure(action);
      hasFailed = false;
    }
    const start = () => (started ??= attempt(() => lifeCycle.firstStart()));

    beforeAll(async () => {
      engine = await FlotillaEngine.start();
      project = new Project(engine, application);
      lifeCycle = new LifeCycle(application, project);
    });
    afterAll(() => engine?.[Symbol.asyncDispose]());

    it("first start", start);

    for (const step of sampleOf(STEPS, position)) {
      it(step, async ({ skip }) => {
        const reason = application.leftOut?.[step];
        if (reason !== undefined) skip(reason);
        skip(hasFailed, "an earlier step failed");
        await start();
        await attempt(lifeCycle.steps(engine)[step]);
      });
    }
  });
}
