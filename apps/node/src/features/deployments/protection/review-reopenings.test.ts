import { createClient } from "@flotilla/client";
import { describe, expect, it } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";
import { serve } from "../../../../test/support/serve.js";
import { rolloutRoutes } from "../../../api/rollout-routes.js";
import { Router } from "../../../api/router.js";
import { UnitReader } from "../../../api/unit-info.js";
import { unitRoutes } from "../../../api/unit-routes.js";
import { Registry } from "../../../state/writes/registry.js";
import { applyAccess } from "../../backups/access/apply-access.js";
import { acceptLaunch, closureController } from "../../ingress/closures.js";
import { ClusterRoutes } from "../../ingress/cluster-routes.js";
import { savedProtection } from "../../ingress/later-protection.js";
import { publishedPorts } from "../../ingress/published-ports.js";
import { ingressResolver } from "../../ingress/resolver.js";
import { Policies } from "../../scaling/policy.js";
import { autoscalerRoutes } from "../../scaling/routes/autoscaler-routes.js";
import { scaleRoutes } from "../../scaling/routes/scale-routes.js";
import { Scaler } from "../../scaling/scaler.js";
import { formatClusterKey, newClusterKey } from "../../secrets/cluster-key.js";

function serving(name, { port = "", route = "", ...more } = {}) {
  const lines = `${port && `PublishPort=${port}\n`}${route && `[X-Flotilla]\nIngress=${route}\n`}`;
  return service(name, { lines, ...more });
}
const open = serving("app", { port: "8060:80", route: "old.test 80" });
const closed = serving("app", { version: 2 });
const guarded = (name) => serving(name, { route: "new.test 80 allow=::1" });
const site = serving("site", { port: "8070:80", route: "site.test 81" });
const update = { atOnce: 1, healthyMs: 0, deadlineMs: 60_000, revert: true };
const APP = "shop-app@.service";
const ROLLBACK = { action: "rollback" };
const BYPASSES = ["unprotected-route:old.test", "unprotected-route:app:80"];
const PROTECTED = [
  ["behind a proxy", [closed, guarded("front")], {}],
  ["under a new name", [guarded("web")], { remove: ["app"] }],
];

const refusal = (names) => ({ consequences: names.map((name) => ({ name })) });

async function deployed(...versions) {
  const world = await startWorld();
  for (const services of versions) await world.up(services);
  return world;
}

function scalingOf(world) {
  const { view, models } = world;
  const resolver = ingressResolver(view, new ClusterRoutes(view, models));
  resolver.acceptLaunch = (files, accept) => acceptLaunch(world, files, accept);
  const resolvers = [resolver];
  const scaler = new Scaler({ ...world, resolvers, admit: async (_, content) => content });
  return { ...world, resolvers, scaler, policies: new Policies(view, models) };
}

async function unitApi(world) {
  const { view, models } = world;
  const router = new Router();
  const scaling = scalingOf(world);
  const { resolvers } = scaling;
  scaleRoutes(router, scaling);
  autoscalerRoutes(router, scaling);
  const reader = new UnitReader(view, models, { reason: () => undefined });
  const options = { view, models, registry: new Registry(world), resolvers, reader };
  unitRoutes(router, options);
  rolloutRoutes(router, options);
  return createClient({ endpoints: [(await serve(router)).url] });
}

describe("a project with a protected route", () => {
  it.each(PROTECTED)("is not rolled back from a service %s", async (_, services, more) => {
    const world = await deployed([open]);
    await world.up(services, more);
    await expect(world.deploy(ROLLBACK)).rejects.toMatchObject(refusal(BYPASSES));
    expect((await world.deploy({ ...ROLLBACK, revertProtection: true })).phase).toBe("done");
  });

  it("keeps a failed version whose revert would bypass the proxy", async () => {
    const world = await deployed([open]);
    const failing = serving("app", { act: "fail", update, needs: { front: "healthy" } });
    const { failure } = await world.up([guarded("front"), failing]);
    expect(failure.message).toMatch(/not rolled back.*without protection/);
    expect(world.files()["shop-app@1.service"]).not.toContain("PublishPort");
    await expect(world.deploy(ROLLBACK)).rejects.toMatchObject(refusal(BYPASSES));
  });

  it("gets and rolls back an open service without an option, also after down", async () => {
    const moved = serving("site", { port: "8071:80", route: "www.test 81" });
    const admin = guarded("admin");
    const world = await deployed([admin], [admin, site], [admin, moved]);
    expect((await world.deploy(ROLLBACK)).phase).toBe("done");
    await world.deploy({ action: "down" });
    expect((await world.deploy(ROLLBACK)).phase).toBe("done");
  });

  it("undoes a failed up that has added no protection", async () => {
    const admin = guarded("admin");
    const world = await deployed([admin, site], [admin, serving("site", { act: "fail" })]);
    expect((await world.deploy(ROLLBACK)).phase).toBe("done");
  });
});

describe("the rollback of a published port", () => {
  const app = (port, more = {}) => [serving("app", { port, ...more })];

  it.each([
    ["5555:80", "127.0.0.1:5555:80", "app:80"],
    ["5555:80", "", "app:80"],
    ["53:53/udp", "53:53", "app:53/udp"],
    ["80-82:80-82", "80-81:80-81", "app:80-82"],
  ])("to %j from %j must be accepted", async (before, after, subject) => {
    const world = await deployed(app(before), app(after));
    const expected = refusal([`reopened-port:${subject}`]);
    await expect(world.deploy(ROLLBACK)).rejects.toMatchObject(expected);
    await world.deploy({ action: "down" });
    const request = { ...ROLLBACK, revision: 1 };
    await expect(world.deploy(request)).rejects.toMatchObject(expected);
    expect((await world.deploy({ ...request, revertProtection: true })).phase).toBe("done");
  });

  it.each([
    ["5555:80", "5556:80", {}],
    ["127.0.0.1:5555:80", "", {}],
    ["5555:80", "", { act: "fail" }],
  ])("to %j from %j with %j needs no option", async (before, after, more) => {
    const world = await deployed(app(before), app(after, more));
    expect((await world.deploy(ROLLBACK)).phase).toBe("done");
    expect(world.files()["shop-app@1.service"]).toContain(before);
  });

  it("of a unit needs --revert-protection, unless its rollout has failed", async () => {
    const rollBack = async (more) => {
      const strategy = { ...update, revert: false };
      const world = await deployed(app("5555:80"), app("", { update: strategy, ...more }));
      return (await unitApi(world)).turnRollout("shop-app@.service", "revert");
    };
    await expect(rollBack({})).rejects.toMatchObject({
      hint: expect.stringContaining("--revert-protection"),
    });
    await rollBack({ act: "fail" });
  });

  it("goes no further back than the failed up without one", async () => {
    const world = await deployed(app("5555:80"), app(""), app("", { act: "fail" }));
    await expect(world.deploy({ ...ROLLBACK, revision: 1 })).rejects.toMatchObject(
      refusal(["reopened-port:app:80"]),
    );
  });
});

describe("a restored cluster", () => {
  async function restore(backup, later) {
    const routes = new ClusterRoutes(later.view, later.models);
    const protection = {
      ...savedProtection(routes, later),
      published: await publishedPorts(later),
    };
    const nothing = { folders: [], removedMembers: {}, authorities: {}, users: [], projects: [] };
    const manifest = { keyPrefix: "/flotilla/", clusterKey: formatClusterKey(newClusterKey()) };
    await applyAccess(backup.store, manifest, { ...nothing, protection });
    await backup.view.refresh();
    backup.more.controllers = () => [
      closureController(backup, (project) => backup.deployments.hasSucceeded(project)),
    ];
    await backup.changeLeader();
    await backup.tick();
    return backup;
  }
  const restored = async (services) =>
    restore(await deployed([open, site]), await deployed([...services, site]));
  const stateOf = ({ view }, name) => view.desired.get(`shop-${name}@1.service`).value.state;

  it.each([...PROTECTED, ["with its own password", [guarded("app")], {}]])(
    "starts the backup's version of a service %s only if that is accepted",
    async (_, services) => {
      const world = await restored(services);
      expect([stateOf(world, "app"), stateOf(world, "site")]).toEqual(["inactive", "launched"]);
      for (const action of ["start", "restart"]) {
        await expect(world.deploy({ action })).rejects.toMatchObject(refusal(BYPASSES));
      }
      await expect(world.up([open, site])).rejects.toMatchObject(refusal(BYPASSES));
      await world.deploy({ action: "down" });
      await expect(world.up([open, site])).rejects.toMatchObject(refusal(BYPASSES));

      await world.up([open, site], { accept: ["unprotected-route"] });
      await world.deploy({ action: "stop" });
      expect((await world.deploy({ action: "start" })).phase).toBe("done");
    },
  );

  it.each(PROTECTED)("deploys the newest files of a service %s", async (_, services, more) => {
    const world = await restored(services);
    expect((await world.up([...services, site], more)).phase).toBe("done");
    expect(world.events).not.toContain("start app@1 v1");
    await world.tick();
    expect(world.view.records.ingressClosure.size).toBe(services.includes(closed) ? 0 : 1);
  });

  it("does not start the backup's version if the newest one fails", async () => {
    const world = await restored([closed, guarded("front")]);
    await world.up([serving("app", { version: 2, act: "fail", update }), site]);
    expect(world.events).not.toContain("start app@1 v1");
    await expect(world.deploy(ROLLBACK)).rejects.toMatchObject(refusal(BYPASSES));
  });

  it.each([
    ["removed", "", false],
    ["limited to loopback before a down", "127.0.0.1:5555:80", true],
  ])("keeps a port closed that was %s, without any route", async (_, port, isDown) => {
    const before = [serving("app", { port: "5555:80" }), site];
    const later = await deployed(before, [serving("app", { port }), site]);
    if (isDown) await later.deploy({ action: "down" });
    const world = await restore(await deployed(before), later);
    expect([stateOf(world, "app"), stateOf(world, "site")]).toEqual(["inactive", "launched"]);

    const expected = refusal(["reopened-port:app:80"]);
    await expect(world.deploy({ action: "start" })).rejects.toMatchObject(expected);
    expect((await world.up([serving("app", { port }), site])).phase).toBe("done");
  });

  it("scales the backup's version only if that is accepted", async () => {
    const world = await restored([guarded("app")]);
    const api = await unitApi(world);
    await expect(api.scaling.scale(APP, { count: 2 })).rejects.toMatchObject(refusal(BYPASSES));
    await api.scaling.scale(APP, { count: 0 });
    await expect(api.scaling.scale(APP, { count: 1 })).rejects.toMatchObject(refusal(BYPASSES));

    await api.scaling.scale(APP, { count: 1, accept: BYPASSES });
    expect(stateOf(world, "app")).toBe("launched");
    expect(world.view.records.ingressClosure.size).toBe(0);
  });

  it("does not autoscale the backup's version", async () => {
    const reserving = serving("app", { route: "old.test 80\nCPU=0.1" });
    const world = await restore(await deployed([reserving]), await deployed([guarded("app")]));
    const api = await unitApi(world);
    const policy = { min: 1, max: 2, cpu: 50 };
    await expect(api.scaling.setPolicy(APP, policy)).rejects.toMatchObject(refusal([BYPASSES[0]]));

    // The controller's own decisions accept nothing.
    await api.scaling.scale(APP, { count: 0 });
    const plan = { start: ["shop-app@1.service"], remove: [] };
    const decided = scalingOf(world).scaler.apply({
      template: APP,
      plan,
      leadership: world.leadership(),
    });
    await expect(decided).rejects.toMatchObject({ code: "not-accepted" });
    expect(world.view.units.has("shop-app@1.service")).toBe(false);
  });

  it("does not load the backup's version, which a dependency could then start", async () => {
    const world = await restored([guarded("app")]);
    const loading = (await unitApi(world)).put("shop-app@1.service", { desired: "loaded" });
    await expect(loading).rejects.toMatchObject(refusal(BYPASSES));
  });

  it("takes no launch for an acceptance", async () => {
    const world = await restored([guarded("app")]);
    await new Registry(world).setDesired("shop-app@1.service", "launched");
    await world.tick();
    await world.deploy({ action: "stop" });
    await expect(world.deploy({ action: "start" })).rejects.toMatchObject(refusal(BYPASSES));
  });

  it("starts a single unit whose route has got a protection only if that is accepted", async () => {
    async function withRoute(rule) {
      const world = await startWorld();
      const content = `[Service]\nExecStart=/bin/true\n[X-Flotilla]\nIngress=${rule}\n`;
      await new Registry(world).putUnit("a.service", content, "loaded", { replace: false });
      const timer = "[Timer]\nOnCalendar=daily\n";
      await new Registry(world).putUnit("a.timer", timer, "launched", { replace: false });
      return world;
    }
    const world = await restore(
      await withRoute("a.test 80"),
      await withRoute("a.test 80 allow=::1"),
    );
    const api = await unitApi(world);

    const accept = ["unprotected-route:a.test"];
    const request = { desired: "launched" };
    expect(world.view.desired.get("a.timer").value.state).toBe("inactive");
    await expect(api.put("a.timer", request)).rejects.toMatchObject(refusal(accept));
    await expect(api.put("a.service", request)).rejects.toMatchObject(refusal(accept));
    await api.put("a.service", { ...request, accept });
    expect(world.view.desired.get("a.service").value.state).toBe("launched");
    await api.put("a.timer", request);
  });
});
