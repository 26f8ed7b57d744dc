import { expect, it } from "vitest";
import { app, SECOND, startWatching, TAG } from "../../../test/support/auto-update-world.js";
import { pod, service, startWorld } from "../../../test/support/deployment-world.js";

const VOLUME = "Volume=shop_data:/data";

const after = (job: string) => ({ needs: { [job]: "completed" }, restartsAfter: [job] });

function hook(name: string, options = {}) {
  const job = service(name, { job: true, ...options });
  return { ...job, content: `${job.content}PreStartOf=web\n` };
}

/** The service `web` with two hooks. All have these `lines`. */
const project = ({ lines = "", first = {}, second = {}, web = {} } = {}) => [
  hook("first", { lines, ...first }),
  hook("second", { lines, ...after("first"), ...second }),
  service("web", { lines, ...after("second"), ...web }),
];

async function deployed(services = project()) {
  const world = await startWorld();
  await world.up(services);
  /** Returns the starts and stops that a request causes. */
  const effectsOf = async (request, phase = "done") => {
    const result = await world.deploy(request);
    expect(result.phase, JSON.stringify(result.failure)).toBe(phase);
    const events = world.events.filter((event) => /^(start|stop web)/.test(event));
    return events.map((event) => event.replace("@1", "")).join(", ");
  };
  return { ...world, effectsOf };
}

const up = (options = {}, more = {}) => ({ action: "up", services: project(options), ...more });

it.each([
  [{}, ""],
  [{ web: { replicas: 2 } }, "start web@2 v1"],
  [{ web: { version: 2 } }, "start first v1, start second v1, stop web, start web v2"],
  [{ first: { version: 2 } }, "start first v2, start second v1, start web v1"],
  [{ second: { version: 2 } }, "start first v1, start second v2, start web v1"],
])("after the change %j, has the effects %j", async (change, effects) => {
  const world = await deployed();
  expect(await world.effectsOf(up(change))).toBe(effects);
  expect(await world.effectsOf(up(change))).toBe("");
});

it("stops a service before a hook can write to its files", async () => {
  const world = await deployed(project({ lines: VOLUME }));
  expect(await world.effectsOf(up({ lines: VOLUME, web: { version: 2 } }))).toBe(
    "stop web, start first v1, start second v1, start web v2",
  );
  expect(await world.effectsOf(up({ lines: VOLUME, web: { version: 2 } }))).toBe("");
});

it.each([
  ["an up", up({ lines: VOLUME, web: { version: 2 } }), "v2"],
  ["a rollback", { action: "rollback" }, "v1"],
])("leaves a service down after its hook has failed, until %s", async (_, request, version) => {
  const world = await deployed(project({ lines: VOLUME }));
  const broken = up({ lines: VOLUME, first: { act: "fail" }, web: { version: 2 } });
  expect(await world.effectsOf(broken, "failed")).toBe("stop web, start first v1");
  expect(await world.effectsOf(request)).toBe(
    `start first v1, start second v1, start web ${version}`,
  );
});

it("runs the hooks at a start, but not at a restart or beside a replica", async () => {
  const world = await deployed();
  expect(await world.effectsOf({ action: "restart" })).toBe("start web v1");
  expect(await world.effectsOf({ action: "start" })).toBe("");
  expect(await world.effectsOf(up({ web: { version: 2 } }, { until: "created" }))).toBe("stop web");
  expect(await world.effectsOf({ action: "start", services: ["web"] })).toBe(
    "start first v1, start second v1, start web v2",
  );
});

it("runs no hook for another container of its service's pod", async () => {
  const [first, second] = project();
  const services = [first, second, pod({ web: after("second"), side: {} })];
  const world = await deployed(services);
  await world.deploy({ action: "stop", services: ["side"] });
  expect(await world.effectsOf({ action: "up", services })).toBe("start side v1");
});

it("runs hooks with another image before an update's new image starts", async () => {
  const [first, second] = project();
  const world = await startWatching([first, second, app("web", undefined, after("second"))]);
  const update = await world.deploy({ action: "update", images: { [TAG]: SECOND } });
  expect(update.phase).toBe("done");
  expect(world.events.filter((event) => event.startsWith("start"))).toEqual(
    ["first", "second", "web"].map((name) => `start ${name}@1 v1`),
  );
});
