import { Readable } from "node:stream";
import { describe, expect, it } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";
import { Registry } from "../../../state/writes/registry.js";
import { ServiceLoop } from "../controller/service-loop.js";
import { numberedInstances } from "../instances.js";
import { Policies } from "../policy.js";
import { Scaler } from "../scaler.js";
import { autoscalerRoutes } from "./autoscaler-routes.js";
import { scaleRoutes } from "./scale-routes.js";

const DB = "shop-db@.service";
const VOLUME = "Volume=shop_data:/data";
const RESERVES = "\n[X-Flotilla]\nCPU=0.1";
const POLICY = { max: 4, cpu: 50, upWindowMs: 0 };

/** The scaling routes, on a project whose service `db` has these lines. */
async function startScaling(lines: string, more = {}) {
  const world = await startWorld();
  const up = (given, options = {}) =>
    world.up([service("db", { lines: given + RESERVES, ...options })]);
  await up(lines, more);

  const handlers = new Map();
  const router = { on: (route, handler) => handlers.set(route, handler) && router };
  const scaler = new Scaler({ ...world, admit: async (_, content) => content });
  const context = { ...world, scaler, policies: new Policies(world.view, world.models) };
  scaleRoutes(router, context);
  autoscalerRoutes(router, context);

  async function call(route, body, { name = DB, query = "" } = {}) {
    let answer: unknown;
    const response = { writeHead: () => response, end: (text) => (answer = JSON.parse(text)) };
    const request = Object.assign(Readable.from([Buffer.from(JSON.stringify(body))]), {
      headers: { "content-type": "application/json" },
    });
    const parameters = { name };
    await handlers.get(route)({ request, response, parameters, query: new URLSearchParams(query) });
    return answer;
  }

  /** Lets the autoscaler see a full CPU in each instance, and returns its status. */
  async function overload() {
    let nowMs = 0;
    const usage = async (_, units) =>
      units.map((unit) => {
        const pid = world.view.states.get(unit).get("m1").value.mainPid;
        return { unit, pid, atUsec: nowMs * 1_000, cpuUsec: nowMs * 1_000 };
      });
    const loop = new ServiceLoop(DB, world.leadership(), { ...context, usage, now: () => nowMs });
    for (; nowMs < 90_000; nowMs += 15_000) await loop.evaluate();
    return loop.status;
  }

  return {
    world,
    up,
    overload,
    count: (template = DB) => numberedInstances(template, world.view).length,
    plan: (count) => call("GET /flotilla/v1/units/:name/scale", {}, { query: `count=${count}` }),
    scale: (body, name?) => call("PUT /flotilla/v1/units/:name/scale", body, { name }),
    autoscale: (body) => call("PUT /flotilla/v1/autoscalers/:name", body),
  };
}

describe("a fixed name", () => {
  it.each([
    "ContainerName=notes-db",
    "[Unit]\nDescription=Compose service db of project shop, named notes-db",
  ])("refuses scaling, whatever the request accepts: %j", async (lines) => {
    const { plan, scale, autoscale, count } = await startScaling(`${VOLUME}\n${lines}`);
    const accept = ["second-writer"];
    await expect(plan(2)).rejects.toThrow("have the name notes-db");
    await expect(scale({ count: 2, accept })).rejects.toThrow("have the name notes-db");
    await expect(autoscale({ ...POLICY, accept })).rejects.toThrow("have the name notes-db");
    await scale({ count: 0 });
    await expect(scale({ count: 2, accept })).rejects.toThrow("have the name notes-db");
    await scale({ count: 1 });
    expect(count()).toBe(1);
  });

  it("stops an autoscaler whose policy is older than the name", async () => {
    const { up, autoscale, overload, count } = await startScaling("");
    await autoscale(POLICY);
    await up("ContainerName=notes-db");
    expect((await overload()).reason).toContain("have the name notes-db");
    expect(count()).toBe(1);
  });
});

describe("a second writer", () => {
  it.each([VOLUME, "Volume=/srv/notes:/data"])("must be accepted once: %s", async (lines) => {
    const { plan, scale, count } = await startScaling(lines);
    const { consequences } = await plan(2);
    expect(consequences).toMatchObject([{ name: "second-writer:db", class: "loses-data" }]);
    const refusal = { code: "not-accepted", consequences };
    await expect(scale({ count: 2 })).rejects.toMatchObject(refusal);
    await expect(scale({ count: 2, accept: ["second-writer:web"] })).rejects.toMatchObject(refusal);
    expect(count()).toBe(1);

    await scale({ count: 2, accept: ["second-writer:db"] });
    await scale({ count: 3 });
    expect(count()).toBe(3);
    await scale({ count: 0 });
    await expect(scale({ count: 2 })).rejects.toMatchObject(refusal);
  });

  it.each([
    `${VOLUME}:ro`,
    "Volume=shop_data-%i:/data",
    "Volume=/data",
    "Volume=shop_sockets:/run/app",
    "Volume=/run/docker.sock:/docker.sock",
  ])("is not added with %s", async (lines) => {
    const { scale, count } = await startScaling(lines);
    await scale({ count: 2 });
    expect(count()).toBe(2);
  });

  it("is found in a sidekick", async () => {
    const { world, scale, count } = await startScaling("");
    const ties = "[Unit]\nBindsTo=shop-db@%i.service\n[X-Fleet]\nMachineOf=shop-db@%i.service\n";
    const content = `${ties}[Container]\nImage=localhost/base\nVolume=logs:/logs\n`;
    await new Registry(world).putUnit("log@.service", content, "inactive", { replace: false });
    const refusal = { consequences: [{ name: "second-writer:log@" }] };
    await expect(scale({ count: 2 })).rejects.toMatchObject(refusal);
    expect([count(), count("log@.service")]).toEqual([1, 0]);
  });

  it("needs no acceptance if a file or up --scale asks for it", async () => {
    const { up, count, overload } = await startScaling(VOLUME);
    await up(VOLUME, { replicas: 2, scaled: true });
    expect(count()).toBe(2);
    await up(VOLUME);
    await up(`${VOLUME}\n[X-Flotilla]\nAutoscaleMax=2\nAutoscaleCPU=50%`);
    await overload();
    expect(count()).toBe(2);
  });

  it("is accepted with an autoscaling policy, and stays so when that changes", async () => {
    const { autoscale, overload, count } = await startScaling(VOLUME);
    await expect(autoscale(POLICY)).rejects.toMatchObject({ code: "not-accepted" });
    await autoscale({ ...POLICY, accept: ["second-writer"] });
    await autoscale({ ...POLICY, max: 2 });
    await overload();
    expect(count()).toBe(2);
  });

  it("is not added by an autoscaler whose policy is older than the volume", async () => {
    const { up, autoscale, overload, count } = await startScaling("");
    await autoscale(POLICY);
    await up(VOLUME);
    expect((await overload()).reason).toContain("--max 4 --accept second-writer:db");
    expect(count()).toBe(1);
    await autoscale({ ...POLICY, max: 4, accept: ["second-writer:db"] });
    await overload();
    expect(count()).toBeGreaterThan(1);
  });
});

describe("an upload", () => {
  const UPLOAD = "Volume=%C/flotilla-compose/%n.www-abcdef/content:/www";
  const refusal = (name) => ({ code: "not-accepted", consequences: [{ name }] });
  function write(world, number) {
    const unit = `shop-db@${number}.service`;
    return world.put("writtenUpload", `${unit}.www-abcdef/m1`, { unit });
  }

  it("scales freely while it is only read", async () => {
    const { up, scale, count } = await startScaling(UPLOAD);
    await up(UPLOAD, { replicas: 3, scaled: true });
    await scale({ count: 2 });
    expect(count()).toBe(2);
  });

  it("with writes gets another replica only if that is accepted", async () => {
    const { world, up, scale, autoscale, overload, count } = await startScaling(UPLOAD);
    await write(world, 1);
    const split = refusal("split-data:db");
    await expect(up(UPLOAD, { replicas: 3, scaled: true })).rejects.toMatchObject(split);
    await expect(scale({ count: 3 })).rejects.toMatchObject(split);
    await expect(autoscale({ ...POLICY, min: 2 })).rejects.toMatchObject(split);
    await autoscale(POLICY);
    expect((await overload()).reason).toContain("another replica would not see them");
    expect(count()).toBe(1);

    await scale({ count: 3, accept: ["split-data:db"] });
    expect((await up(UPLOAD, { replicas: 3 })).plan.consequences).toBeUndefined();
    expect(count()).toBe(3);
  });

  it.each([VOLUME, `${UPLOAD}\n[X-Flotilla]\nSticky=no`])("follows the hint: %j", async (lines) => {
    const { world, up, count } = await startScaling(UPLOAD);
    await write(world, 1);
    await up(lines, { replicas: 3, scaled: true });
    expect(count()).toBe(3);
  });

  it("loses a replica with writes only if that is accepted", async () => {
    const { world, up, plan, scale, autoscale, count } = await startScaling(UPLOAD, {
      replicas: 4,
    });
    await write(world, 3);
    await scale({ count: 3 });
    const abandoned = refusal("abandoned-data:db");
    await expect(up(UPLOAD, { replicas: 1, scaled: true })).rejects.toMatchObject(abandoned);
    await expect(scale({ count: 0 })).rejects.toMatchObject(abandoned);
    const [{ hint }] = (await plan(1)).consequences;
    expect(hint).toContain("/shop-db@3.service.www-abcdef/content on m1");

    await autoscale({ ...POLICY, max: 2 });
    expect([count(), world.view.units.has("shop-db@3.service")]).toEqual([2, true]);
    await scale({ count: 1, accept: ["abandoned-data:db"] });
    expect(count()).toBe(1);
  });

  it("needs no acceptance for down and up, or for no replica and then one", async () => {
    const { world, up, scale, count } = await startScaling(UPLOAD);
    await write(world, 1);
    await scale({ count: 0, keepTemplate: true });
    await up(UPLOAD);
    await world.deploy({ action: "down" });
    await up(UPLOAD);
    expect(count()).toBe(1);
  });
});
