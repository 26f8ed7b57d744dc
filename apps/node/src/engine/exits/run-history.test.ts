import { expect, it } from "vitest";
import { service, startWorld } from "../../../test/support/deployment-world.js";
import { launchOf } from "../../state/runs/launch.js";
import { runOf } from "../../state/runs/run.js";
import { currentRunOf, runsOf } from "../../state/runs/run-record.js";
import { Registry } from "../../state/writes/registry.js";
import { decisions } from "../placement/decisions.js";
import { ExitController } from "./exit-controller.js";
import { RunHistory } from "./run-history.js";

const JOB = "shop-migrate@1.service";
const migrate = (version: number) => service("migrate", { job: true, version });

async function deployed() {
  const world = await startWorld();
  const put = world.put;
  // The simulated machine dates every completion at 0, and reports no start.
  const dateCompletion = {
    async run() {
      const finished = world.view.finished.get(JOB)?.value;
      if (finished?.at === 0) await put("finished", JOB, { ...finished, at: world.clock.ms });
    },
  };
  world.more.controllers = () => [dateCompletion, new ExitController(world), new RunHistory(world)];
  await world.changeLeader();
  await world.up([migrate(1), service("web")]);
  const runs = () => runsOf(world.view, JOB).map((run) => `${run.cause} ${run.outcome?.result}`);
  return { ...world, runs };
}

it("keeps each run of a job with its cause, until the job is destroyed", async () => {
  const world = await deployed();
  await world.deploy({ action: "start", services: ["migrate"] });
  await world.tick();
  await world.tick();
  await world.up([migrate(2), service("web")]);
  await world.deploy({ action: "rollback" });
  const causes = ["rollback", "deploy", "command", "deploy"];
  expect(world.runs()).toEqual(causes.map((cause) => `${cause} succeeded`));
  expect([...world.view.records.pastRuns.keys()]).toEqual([JOB]);

  await world.tick();
  const { revision } = world.view;
  await world.tick();
  expect(world.view.revision).toBe(revision);

  await world.deploy({ action: "down" });
  await world.tick();
  expect(world.view.records.pastRuns.size).toBe(0);
});

it("keeps ten runs, and lists the one in progress first", async () => {
  const world = await deployed();
  const start = () => new Registry(world).setDesired(JOB, "launched", { again: true });
  for (let count = 0; count < 11; count++) {
    await start();
    for (let ticks = 0; ticks < 3; ticks++) await world.tick();
  }
  await start();
  expect(world.runs()).toEqual(["command undefined", ...Array(10).fill("command succeeded")]);
});

it("ignores the cause and the result that a manager of 0.7.0 carries over to the next run", async () => {
  const world = await deployed();
  await world.put("desired", JOB, { ...world.view.desired.get(JOB).value, run: "next" });
  expect(currentRunOf(world.view, JOB)).toEqual({ id: "next", cause: "unknown", once: false });
});

it.for([
  ["is lost", undefined, "interrupted"],
  ["shuts down", { schedulable: false }, "interrupted"],
  ["is drained", { availability: "draining" }, undefined],
] as const)("records how a run ends whose machine %s", async ([, change, result]) => {
  const world = await deployed();
  const { view, store } = world;
  await new Registry(world).setDesired(JOB, "launched", { again: true });
  const lastRun = { launch: launchOf(view, JOB), machine: "m1", endsWithMachine: true };
  await world.put("desired", JOB, { ...view.desired.get(JOB).value, lastRun });
  if (change === undefined) await world.remove("machine", "m1");
  else await world.put("machine", "m1", { ...view.machines.get("m1").value, ...change });

  const leaving = { type: "unschedule", unit: JOB, machine: "m1", reason: "" } as const;
  const [{ compare, success }] = decisions([leaving], world);
  await view.reaches((await store.txn({ compare, success })).revision);
  expect([view.schedule.has(JOB), currentRunOf(view, JOB).outcome?.result]).toEqual([
    false,
    result,
  ]);
  expect(runOf(view, JOB).isInterrupted).toBe(result && true);
});
