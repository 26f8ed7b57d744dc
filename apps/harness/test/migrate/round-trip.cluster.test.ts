import { expect, it } from "vitest";
import { untilFinished } from "../support.js";
import { canRunLightServer, LightServer } from "./light-server.js";
import { makeOddFiles, oddFiles } from "./odd-files.js";
import { DIRECTIONS, LONG, migrate } from "./sides.js";
import { startSmallProjects } from "./small-projects.js";

it.runIf(canRunLightServer)(
  "a move from Docker and back keeps each acknowledged row, and each file as it is",
  LONG,
  async () => {
    const server = untilFinished(await LightServer.start());
    const { expectMoved } = await startSmallProjects(server);
    await makeOddFiles(server);
    const files = await oddFiles(server);

    for (const direction of DIRECTIONS) {
      await server.sh(migrate(direction));
      await expectMoved(direction);
      expect(await oddFiles(server)).toBe(files);
    }
  },
);
