// Shows that each application's Compose file and check are right: they work under Docker.
import { dockerUnavailable, PATIENCE } from "@flotilla/test-support";
import { describe, it } from "vitest";
import { startDocker } from "./engines.js";
import { isInstalled } from "./images.js";
import { LifeCycle } from "./life-cycle.js";
import { Project } from "./project.js";
import { APPLICATIONS } from "./table.js";

describe.skipIf(dockerUnavailable())("on Docker", { timeout: 600_000 * PATIENCE }, () => {
  for (const application of APPLICATIONS) {
    it.runIf(isInstalled(application))(`${application.name} first start`, async () => {
      await using engine = await startDocker();
      const project = new Project(engine, application);
      await project.explainFailure(() => new LifeCycle(application, project).firstStart());
    });
  }
});
