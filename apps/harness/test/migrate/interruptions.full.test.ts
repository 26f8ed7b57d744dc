import { byDepth, campaignSeed } from "@flotilla/test-support/campaign";
import { describe, expect, it } from "vitest";
import { untilFinished } from "../support.js";
import { canRunLightServer, LightServer } from "./light-server.js";
import { observeMove, type Point, stepsIn } from "./observed-move.js";
import {
  DIRECTIONS,
  type Direction,
  LONG,
  migrate,
  notes,
  runningInDocker,
  runningNotes,
} from "./sides.js";
import { startSmallProjects } from "./small-projects.js";

const MAX_INTERRUPTIONS = 80;
/** The causes of each move's interruptions. Several take turns. */
const CAUSES = byDepth({
  small: [["a kill", "a power cut"]],
  full: [["a kill"], ["a power cut"]],
});

/** Points of the same name are interrupted once. A request for another project or volume is no new point. */
function nameOf({ step, request }: Point): string {
  const kind = request.replace(/(shop|blog)[^/]*/, "NAME");
  return byDepth({ small: step, full: `${step}: ${kind}` });
}

/**
 * Repeats the command until it finishes. Each attempt is killed at the first point that no
 * earlier attempt has reached, so one move is interrupted in each step, and at the full depth
 * after each kind of request of each step.
 */
async function moveThroughInterruptions(
  server: LightServer,
  direction: Direction,
  afterEach: (point: Point) => Promise<void>,
): Promise<void> {
  const reached = new Map<string, Point>();
  const announced = new Set(["plan"]);
  while (reached.size < MAX_INTERRUPTIONS) {
    let interruptedAt: Point | undefined;
    const { code, output } = await observeMove(server, direction, async (point, kill) => {
      const name = nameOf(point);
      if (reached.has(name)) return;
      reached.set(name, point);
      interruptedAt = point;
      await kill("SIGKILL");
    });
    for (const step of stepsIn(output)) announced.add(step);
    if (interruptedAt === undefined) {
      expect(code, [...reached.keys(), output].join("\n")).toBe(0);
      break;
    }
    await afterEach(interruptedAt);
  }

  console.log([`${direction} was interrupted at:`, ...reached.keys()].join("\n  "));
  expect(reached.size).toBeLessThan(MAX_INTERRUPTIONS);
  expect(announced).toContain("verify");
  expect(new Set([...reached.values()].map(({ step }) => step))).toEqual(announced);
}

/** Makes the way back recreate the containers of one project, while the other gets its old ones. */
async function updateBlog(server: LightServer): Promise<void> {
  await server.sh(`cd blog; sed -i 's/"STORES"/"MODE": "new", &/' compose.yaml
    flotilla compose up; sync -f .`);
}

describe.runIf(canRunLightServer)("an interrupted move", LONG, () => {
  const moves = CAUSES.map((causes) => [causes.join(" or "), causes]);

  it.each(moves)("continues after %s at every step", async (_, causes) => {
    const server = untilFinished(await LightServer.start());
    const { overlaps, expectMoved } = await startSmallProjects(server);
    let turn = campaignSeed();

    for (const direction of DIRECTIONS) {
      await moveThroughInterruptions(server, direction, async ({ step, request }) => {
        const cause = causes[turn++ % causes.length];
        if (cause === "a power cut") await server.cutPower();
        overlaps.expectNone(`after ${direction}, ${step}: ${request}`);
      });
      if (causes.includes("a power cut")) await server.cutPower();
      await expectMoved(direction);
      if (direction === "from-docker") await updateBlog(server);
    }
  });

  it("finishes the switch after a lost SSH connection", async () => {
    const server = untilFinished(await LightServer.start());
    const { expectMoved } = await startSmallProjects(server);

    for (const direction of DIRECTIONS) {
      let hangUps = 0;
      const { code, output } = await observeMove(server, direction, async ({ step }, kill) => {
        if (!step.startsWith("stop-") && step !== "start") return;
        hangUps++;
        await kill("SIGHUP");
      });
      expect(code, output).toBe(0);
      expect(hangUps).toBeGreaterThan(1);
      await expectMoved(direction);
    }
  });

  it("stops a project that was deployed by hand meanwhile, before Docker gets it back", async () => {
    const server = untilFinished(await LightServer.start());
    await server.dockerUp("shop", {
      services: { web: notes("shop", { volumes: ["./bound:/bound"] }) },
    });
    await observeMove(server, "from-docker", async (point, kill) => {
      if (point.step === "copy-changes") await kill("SIGKILL");
    });
    await server.sh("cd shop; flotilla compose up");

    await server.sh(migrate("to-docker"));
    expect(runningNotes(server)).toEqual(["shop"]);
    expect(await runningInDocker(server)).toHaveLength(1);
  });

  it.each(["copy", "stop-docker", "networks", "create", "verify"])(
    "can be undone from the step %s",
    async (step) => {
      const server = untilFinished(await LightServer.start());
      const { expectMoved } = await startSmallProjects(server);
      const { code } = await observeMove(server, "from-docker", async (point, kill) => {
        if (point.step === step) await kill("SIGKILL");
      });
      expect(code).toBe(-1);

      await server.sh("flotilla migrate to-docker --yes");
      await expectMoved("to-docker");
    },
  );
});
