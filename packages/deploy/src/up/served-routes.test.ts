import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { deployProject, planProject } from "../deploy-project.js";
import { runUp } from "./run-up.js";

vi.mock("./run-up.js", () => ({ runUp: vi.fn() }));

const WEB = {
  unit: "shop-web@.service",
  content: "[Container]\nImage=localhost/web\n[X-Flotilla]\nIngress=shop.localhost 8080\n",
};
const ROUTE = { host: "shop.localhost", path: "/", owners: [WEB.unit] };
const PROXIES = [{ machine: "m1" }];

/** Runs an `up` whose deployment succeeds. Ingress gives these answers, and repeats the last. */
function up(answers, { capabilities = ["ingress"], run = deployProject, ...options } = {}) {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-deploy-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "compose.yaml"), "services: { web: { image: localhost/web } }");
  vi.mocked(runUp).mockResolvedValue({
    planned: { read: { services: [WEB] }, isLimited: true },
    plan: { project: "shop", services: [{ action: "create" }], orphans: [] },
    deployment: { phase: "done" },
  });
  const client = {
    states: async () => [],
    machines: async () => [{ id: "m1", name: "first", capabilities }],
    ingress: { info: async () => (answers.length > 1 ? answers.shift() : answers[0]) },
  };
  return run(client, { directory, ...options });
}

it("rejects if nothing can serve the routes, unless that is accepted", async () => {
  const answers = [{ routes: [ROUTE], proxies: [] }];
  const undone = [{ name: "unserved-route:shop" }];
  const failure = { code: "left-undone", undone, deployment: { undone } };
  await expect(up(answers, { capabilities: [] })).rejects.toMatchObject(failure);

  const accepted = await up(answers, { capabilities: [], accept: ["unserved-route"] });
  expect(accepted.deployment).toMatchObject({ undone });
  await up(answers, { capabilities: [], run: planProject });
});

it("waits for the check of a route's users, and rejects if it closes the route", async () => {
  const withUsers = (checked, more) => ({
    routes: [{ ...ROUTE, users: { secret: "users", checked }, ...more }],
    proxies: PROXIES,
  });
  const answers = [withUsers(false), withUsers(true, { closed: "secret users is invalid" })];
  const undone = [{ name: "route-closed:shop.localhost/" }];
  await expect(up(answers)).rejects.toMatchObject({ code: "left-undone", undone });
});

it("waits for no certificate", async () => {
  const routes = [{ ...ROUTE, certificate: { state: "pending" } }];
  expect((await up([{ routes, proxies: PROXIES }])).deployment).toEqual({ phase: "done" });
});
