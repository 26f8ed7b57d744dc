// Fixed scenarios for runs that must not be repeated.
import type { Scenario, Step } from "./scenario.js";
import { edit, fail, job, run, server, situation, succeed, wait } from "./situations.js";

const loseMachine = (machine: string): Step[] => [
  { type: "power-off", machine },
  { type: "power-on" },
  wait(10),
];
const services = { web: server(), tool: server({ restart: "no" }) };

const web = server({ dependsOn: { migrate: "completed_successfully" } });

/** A job begins a long run, and its machine loses power. Only the next `up` runs it again. */
const interruptJob = (fault: Step[]): Step[] => [
  edit("migrate", { setting: 2, seconds: 120 }),
  run("compose up", 10),
  ...fault,
  fail("compose exec migrate true"),
  edit("migrate", { setting: 3, seconds: 1 }),
  succeed("compose up"),
];

/** The job of a pod completes and is stopped. The next `up` runs it again, but its rollback must not. */
const stopAndRestore = (...stop: Step[]): Scenario =>
  situation(
    { db: server({ data: "plain" }), tool: job({ joins: "db", shares: "db" }), web: server() },
    [
      wait(3),
      ...stop,
      edit("web", { setting: 2 }),
      succeed("compose up --checkpoint"),
      wait(3),
      succeed("compose rollback --data --yes @checkpoint:0"),
      wait(5),
      succeed("compose exec db true"),
    ],
  );

const TASK = "--rm -e TASK=1 -e TASK_SECONDS=0";

export const RUN_SITUATIONS: Record<string, Scenario> = {
  "a one-off container comes from files with an edited dependency": situation(
    { db: server({ data: "plain" }), web: server({ dependsOn: { db: "healthy" } }) },
    [edit("db", { setting: 2 }), succeed(`compose run ${TASK} web`), succeed("compose up")],
  ),
  "a service with restart: no is drained, and then loses its machine": situation(
    services,
    [
      succeed("machine drain @home:shop:tool"),
      wait(5),
      succeed("compose exec tool true"),
      ...loseMachine("@home:shop:tool"),
      succeed("compose exec web true"),
      fail("compose exec tool true"),
      succeed("compose start tool"),
      succeed("compose exec tool true"),
    ],
    { machines: 3 },
  ),
  "a service with restart: no moves back to the machine that has interrupted it": situation(
    { ...services, tool: { ...services.tool, isRemoved: true } },
    [
      ...["m2", "m3"].map((machine) => succeed(`machine cordon ${machine}`)),
      edit("tool", { isRemoved: false }),
      succeed("compose up"),
      succeed("machine uncordon m2"),
      { type: "power-off", machine: "m1" },
      succeed("restart shop-tool@1.service"),
      { type: "power-on" },
      wait(10),
      succeed("machine drain m2"),
      wait(5),
      succeed("compose exec tool true"),
    ],
    { machines: 3 },
  ),
  "a service with restart: no is rebooted": situation(services, [
    { type: "reboot", machine: "all", seconds: 2 },
    fail("compose exec tool true"),
  ]),
  "a job loses power": situation(
    { migrate: job(), web },
    interruptJob([{ type: "reboot", machine: "all", seconds: 2 }, wait(20)]),
  ),
  "a job loses its machine": situation(
    { migrate: job({ isRemoved: true }), web: { ...web, isRemoved: true }, other: server() },
    [
      ...["m2", "m3"].map((machine) => succeed(`machine cordon ${machine}`)),
      ...["migrate", "web"].map((service) => edit(service, { isRemoved: false })),
      succeed("compose up"),
      ...["m2", "m3"].map((machine) => succeed(`machine uncordon ${machine}`)),
      ...interruptJob(loseMachine("m1")),
    ],
    { machines: 3 },
  ),
  "a pod's job was stopped with its project at the checkpoint": stopAndRestore(
    succeed("compose stop"),
  ),
  "a pod's job was left out of an update before the checkpoint": stopAndRestore(
    edit("db", { setting: 2 }),
    succeed("compose up db"),
  ),
};
