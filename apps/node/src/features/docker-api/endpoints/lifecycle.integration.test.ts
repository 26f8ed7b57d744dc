import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { ADMIN, service, startWorld } from "../../../../test/support/deployment-world.js";
import { serve } from "../../../../test/support/serve.js";
import { Router } from "../../../api/router.js";
import { deploymentRoutes } from "../../deployments/routes.js";
import { restart } from "./lifecycle.js";
import { Submissions } from "./submissions.js";

const up = (version: number) => ({ action: "up", services: [service("web", { version })] });

/** Serves the deployments of a project whose `up` is running, and restarts its container through Docker's API. */
async function restartDuringUp() {
  const world = await startWorld();
  await world.deploy(up(1));
  const running = await world.submit(up(2));
  const machine = world.view.machines.get("m1").value;
  const capabilities = [...machine.capabilities, "deployments"];
  await world.put("machine", "m1", { ...machine, capabilities });
  const directory = mkdtempSync(join(tmpdir(), "flotilla-restart-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const socket = join(directory, "api.sock");
  const router = new Router();
  deploymentRoutes(router, world.deployer, world);
  await serve(router, { socket });

  const unit = { name: "shop-web@1.service" };
  const entry = { details: { id: "web", name: "shop-web-1", project: "shop", unit } };
  const call = {
    name: "web",
    query: new URLSearchParams(),
    client: { access: "control" },
    entries: new Map([["web", entry]]),
    backend: { view: world.view, directory: { socket } },
    catalog: { until: async () => undefined, events: { add() {} } },
    response: { writeHead: () => ({ end() {} }) },
    submissions: new Submissions(),
  };
  return { world, running, call, answered: restart(call) };
}

async function finishRestart(world): Promise<void> {
  const newest = () => world.deployments.list("shop").at(-1);
  const started = { action: "restart", phase: "running" };
  await vi.waitFor(() => expect(newest().record).toMatchObject(started), 10_000);
  await world.finish(newest().id);
}

it("restarts a container before the deployments of clients that came later", async () => {
  const { world, running, answered } = await restartDuringUp();
  const { queue } = world.deployments;
  await vi.waitFor(() => expect(queue.list("shop")).toHaveLength(1), 10_000);
  await queue.join("shop", "later", 0);
  await world.finish(running.id);

  await finishRestart(world);
  await answered;
  await world.deployer.submit("shop", "later", { request: up(3) }, ADMIN);
  const actions = world.deployments.list("shop").map(({ record }) => record.action);
  expect(actions).toEqual(["up", "up", "restart", "up"]);
}, 30_000);

it("takes one place in the queue for all requests of a machine", async () => {
  const { world, running, call, answered } = await restartDuringUp();
  const join = vi.spyOn(world.deployments.queue, "join");
  const repeated = restart(call);
  await vi.waitFor(() => expect(join.mock.calls.length).toBeGreaterThanOrEqual(2), 20_000);
  expect(world.deployments.queue.list("shop")).toHaveLength(1);
  await world.finish(running.id);

  await finishRestart(world);
  await answered;
  await finishRestart(world);
  await repeated;
}, 60_000);
