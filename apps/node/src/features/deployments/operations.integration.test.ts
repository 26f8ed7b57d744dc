// Crosses each kind of container in each state with each operation. One project has them all.
import { oneOffSection } from "@flotilla/client/internal";
import { describe, expect, it } from "vitest";
import { ADMIN, pod, service, startWorld } from "../../../test/support/deployment-world.js";
import { ExitController } from "../../engine/exits/exit-controller.js";
import { runOf } from "../../state/runs/run.js";
import { unitHash } from "../../state/writes/registry.js";
import { killContainers } from "./controller/kill.js";

const KINDS = ["service", "global", "job", "scheduled", "sidecar", "oneoff"];
const STATES = ["created", "running", "stopped", "succeeded", "failed"];

const CASES = KINDS.flatMap((kind) =>
  STATES.map((state) => {
    const name = `${kind}-${state}`;
    const suffix = { global: "", oneoff: "-run" }[kind] ?? "@1";
    return { kind, state, name, unit: `shop-${name}${suffix}.service` };
  }),
);
type Case = (typeof CASES)[number];

/** A job that is to be running or stopped takes a minute. */
function wantedOf({ kind, state, name, unit }: Case) {
  const job = kind === "job" || kind === "scheduled";
  const act =
    { succeeded: job ? "serve" : "exit", failed: "fail" }[state] ?? (job ? "migrate" : "serve");
  if (kind === "sidecar") return pod({ [`owner-${state}`]: {}, [name]: { act } });
  const wanted = service(name, {
    job,
    act,
    lines: kind === "global" ? "[X-Fleet]\nGlobal=yes" : "",
  });
  if (kind === "global") return { ...wanted, unit, instances: [unit] };
  if (kind !== "scheduled") return wanted;
  const content = `[Timer]\nOnCalendar=daily\nUnit=${unit}\n[X-Compose]\nProject=shop\nService=${name}\n`;
  return { ...wanted, timer: { unit: `shop-${name}.timer`, content } };
}

const SERVICES = CASES.filter(({ kind }) => kind !== "oneoff");

async function startProject() {
  const world = await startWorld();
  world.more.controllers = () => [new ExitController(world)];
  await world.changeLeader();
  await world.up([service("other"), ...SERVICES.map(wantedOf)], { until: "created" });
  for (const one of CASES.filter(({ kind }) => kind === "oneoff")) {
    const facts = oneOffSection({ command: "compose", project: "shop", service: one.name });
    const container = wantedOf(one).content.replace(
      /\[X-Flotilla.*/s,
      "Label=flotilla.one-off=yes\n",
    );
    const content = `${facts.join("\n")}\n${container}`;
    await world.put("unit", one.unit, { content, hash: unitHash(content) });
    const desired = one.state === "created" ? { state: "loaded" } : { state: "launched", run: "1" };
    await world.put("desired", one.unit, desired);
  }
  const started = SERVICES.filter(({ state }) => state !== "created");
  const owners = STATES.slice(1).map((state) => `owner-${state}`);
  await world.deploy({ action: "start", services: ["other", ...owners, ...namesOf(started)] });
  const due = started.filter(({ kind }) => kind === "scheduled").map(({ unit }) => unit);
  await world.deploy({ action: "start", units: due });
  const stopped = CASES.filter(({ state }) => state === "stopped");
  await world.deploy({ action: "stop", services: namesOf(stopped) });
  await world.tick();
  return world;
}

function namesOf(cases: readonly Case[]): string[] {
  return cases.map(({ name }) => name);
}

/** A container that has exited by itself counts as succeeded, whether or not the cluster records that. */
function stateOf({ view }, unit: string): string {
  const run = runOf(view, unit);
  return run.type === "stopped" && run.by === "machine" ? "succeeded" : run.type;
}

type Effect = "none" | "start" | "stop" | "remove";
interface Operation {
  run(world): Promise<unknown>;
  /** The effect on a container. Each rule is Docker's, except for schedules and pods, which it lacks. */
  effect(one: Case): Effect;
  /** Whether the schedules run afterwards. By default they stay as they are. */
  readonly schedules?: boolean;
  /** The effect on the owner of a pod, if it selects those too. */
  readonly ownerEffect?: (name: string) => Effect;
}

const named = { services: namesOf(CASES), scope: { active: namesOf(CASES) } };
const active = { scope: { active: namesOf(CASES) } };
const other = { scope: { active: ["other"] } };
const deploy = (request) => (world) => world.deploy(request);
const kill = (selection) => (world) => {
  const peers = { open: async () => undefined };
  return killContainers("shop", { ...selection, signal: "SIGKILL" }, ADMIN, { ...world, peers });
};
const isCompletedJob = ({ kind, state }: Case) =>
  state === "succeeded" && (kind === "job" || kind === "scheduled");
const stops = (one: Case): Effect =>
  one.state === "created" || one.state === "stopped" || isCompletedJob(one) ? "none" : "stop";
const startsIf =
  (isDue: (one: Case) => boolean) =>
  (one: Case): Effect =>
    one.kind !== "oneoff" && isDue(one) ? "start" : "none";
const isIdle = ({ kind, state }: Case) => kind !== "scheduled" && state !== "running";
const none = (): Effect => "none";
const units = SERVICES.map(({ unit }) => unit);

const OPERATIONS: Record<string, Operation> = {
  stop: { run: deploy({ action: "stop", ...active }), effect: stops, schedules: false },
  kill: { run: kill(active), effect: stops, schedules: false },
  start: {
    run: deploy({ action: "start", ...active }),
    effect: startsIf((one) => isIdle(one) && !isCompletedJob(one)),
    schedules: true,
  },
  "start by name": {
    run: deploy({ action: "start", ...named, services: namesOf(SERVICES) }),
    effect: startsIf(isIdle),
    schedules: true,
  },
  restart: {
    run: deploy({ action: "restart", ...active }),
    effect: startsIf(({ kind }) => kind !== "scheduled"),
    schedules: true,
  },
  "restart by name": {
    run: deploy({ action: "restart", ...named }),
    effect: startsIf(() => true),
    schedules: true,
  },
  "docker start": {
    run: deploy({ action: "start", units, scope: {} }),
    effect: startsIf(({ state }) => state !== "running"),
  },
  "docker restart": {
    run: deploy({ action: "restart", units, scope: {} }),
    effect: startsIf(() => true),
  },
  up: {
    run: (world) =>
      world.up(SERVICES.map(wantedOf), {
        until: "started",
        inactive: STATES.map((state) => `owner-${state}`),
      }),
    effect: startsIf((one) => isIdle(one) && !isCompletedJob(one)),
    schedules: true,
  },
  rm: {
    run: deploy({ action: "rm", ...active }),
    effect({ kind, state }) {
      const isHeld =
        kind === "scheduled" ? !["created", "stopped"].includes(state) : kind === "sidecar";
      return state === "running" || isHeld ? "none" : "remove";
    },
  },
  down: {
    run: deploy({ action: "down", ...other }),
    effect: () => "remove",
    ownerEffect: () => "remove",
  },
  "commands for another service": {
    async run(world) {
      for (const action of ["restart", "stop", "start"]) await world.deploy({ action, ...other });
      await kill(other)(world);
      await world.deploy({ action: "rm", ...other });
      await world.up([service("other", { version: 2 })]);
      await world.deploy({ action: "down", services: ["other"] });
    },
    effect: none,
  },
  "a rollback": {
    async run(world) {
      const names = ["other", ...namesOf(SERVICES), ...STATES.map((state) => `owner-${state}`)];
      const declared = names.map((name) => ({ service: name, profiles: [] }));
      await world.up([service("other", { version: 2 })], { declared });
      const { revision } = world.view.records.project.get("shop").value;
      await world.up([service("other", { version: 3 })], { declared });
      await world.deploy({ action: "rollback", revision });
      expect(world.files()["shop-other@1.service"]).toContain("V=2");
    },
    // It is an up, but repeats no unchanged command that has finished.
    effect: startsIf((one) => isIdle(one) && one.state !== "succeeded"),
    ownerEffect: (name) => (name === "owner-created" ? "start" : "none"),
    schedules: true,
  },
  "a new leader": { run: (world) => world.changeLeader(), effect: none },
};

it.each(Object.entries(OPERATIONS))("%s has Docker's effect on each container", async (_, op) => {
  const world = await startProject();
  const { view, events } = world;
  const statesOf = (cases: readonly Case[]) => cases.map(({ unit }) => stateOf(world, unit));
  expect(statesOf(CASES)).toEqual(CASES.map(({ state }) => state));
  const owners = STATES.map((state) => ({
    name: `owner-${state}`,
    unit: `shop-owner-${state}@1.service`,
  }));
  const all = [...CASES, ...owners];
  const schedules = () =>
    STATES.map((state) => view.desired.get(`shop-scheduled-${state}.timer`)?.value.state);
  const [before, scheduled] = [statesOf(all), schedules()];
  const log: string[] = [];
  events.push = (event) => log.push(event);

  await op.run(world);
  for (let ticks = 0; ticks < 3; ticks++) await world.tick();

  const observed = all.map(({ name, unit }, index): string => {
    const starts = log.filter((one) => one.startsWith(`start ${unit.slice(5, -8)} `)).length;
    const state = stateOf(world, unit);
    if (starts > 0) return `${name}: start${starts > 1 ? ` ${starts} times` : ""}`;
    const effect = { stopped: "stop", unknown: "remove" }[state] ?? state;
    return `${name}: ${state === before[index] ? "none" : effect}`;
  });
  expect(observed).toEqual([
    ...CASES.map((one) => `${one.name}: ${op.effect(one)}`),
    ...owners.map(({ name }) => `${name}: ${op.ownerEffect?.(name) ?? "none"}`),
  ]);
  const stays = (state: string, index: number) =>
    view.units.has(`shop-scheduled-${state}@1.service`) ? scheduled[index] : undefined;
  const wanted = op.schedules ? "launched" : "loaded";
  expect(schedules()).toEqual(STATES.map(op.schedules === undefined ? stays : () => wanted));
});

describe("an update of a pod", () => {
  it.each(["created", "stopped", "succeeded", "failed"])(
    "does not start a %s service that is not selected",
    async (state) => {
      const world = await startWorld();
      const act = { succeeded: "exit", failed: "fail" }[state] ?? "serve";
      const version = (number: number) => [pod({ app: { version: number }, side: { act } })];
      const inactive = ["side"];
      await world.up(version(1), { until: "started", ...(state === "created" && { inactive }) });
      if (state === "stopped") await world.deploy({ action: "stop", services: inactive });
      await world.tick();
      expect(stateOf(world, "shop-side@1.service")).toBe(state);
      expect((await world.up(version(2), { inactive })).phase).toBe("done");
      await world.deploy({ action: "stop", services: ["app"] });
      expect((await world.up(version(3), { inactive })).plan.services[0].action).toBe("replace");
      expect(world.events).toContain("start app@1 v3");
      expect(world.view.desired.get("shop-side@1.service").value.state).toBe("loaded");
    },
  );
});
