import { beforeEach, expect, it, vi } from "vitest";
import { ApiError } from "../api/http.js";
import { planDeployment, runDeployment } from "./deployments.js";
import { createOnce } from "./once.js";
import { updateAllAction } from "./update-all.js";

vi.mock("../api/session.js", () => ({}));
vi.mock("../state/image-checks.js", () => ({ forgetChecks: vi.fn() }));
vi.mock("./deployments.js", () => ({ planDeployment: vi.fn(), runDeployment: vi.fn() }));

const PLAN = { containers: [{ action: "replace", name: "web-1" }], warnings: [] };
const CHECKS = [{ reference: "registry.example/app:1", services: ["web"], latest: "new" }];
const action = updateAllAction(new Map(["blog", "shop", "wiki"].map((name) => [name, CHECKS])));

const submitted = () => vi.mocked(runDeployment).mock.calls.map(([project]) => project);
const failureOf = (change) => change.apply({}, () => {}).catch((error) => error);

/** Makes the update of shop fail. Without a `deployment`, the cluster has refused it. */
function failShop(deployment) {
  vi.mocked(runDeployment).mockImplementation(async (project, _request, plan, _accept, report) => {
    if (project !== "shop") return;
    report({ project, plan, deployment });
    throw new ApiError(0, "it went wrong");
  });
}

beforeEach(() => {
  vi.mocked(planDeployment).mockReset().mockResolvedValue(PLAN);
  vi.mocked(runDeployment).mockReset().mockResolvedValue(undefined);
});

it("gives each project only the answers for its own consequences", async () => {
  const consequences = [{ name: "harm:db", message: "it harms" }];
  vi.mocked(planDeployment).mockResolvedValue({ ...PLAN, consequences });
  const change = await action.prepare(0, [], createOnce());
  const [blog, shop] = change.consequences;
  expect([blog.message, shop.message]).toEqual(["blog: it harms", "shop: it harms"]);

  await change.apply({ accept: [shop.name] }, () => undefined);
  const sent = vi.mocked(runDeployment).mock.calls.map((args) => [args[0], args[3]]);
  expect(Object.fromEntries(sent)).toEqual({ blog: {}, shop: { accept: ["harm:db"] }, wiki: {} });
});

it("skips a project that cannot be planned, and says why", async () => {
  vi.mocked(planDeployment).mockRejectedValueOnce(new ApiError(409, "m2 is down"));
  const change = await action.prepare(0, [], createOnce());
  expect(change.warnings).toEqual(["blog is skipped: m2 is down"]);
  expect(await failureOf(change)).toBeUndefined();
  expect(submitted()).toEqual(["shop", "wiki"]);
});

it("has nothing to confirm if no project can be planned", async () => {
  vi.mocked(planDeployment).mockRejectedValue(new ApiError(409, "m2 is down"));
  expect((await action.prepare(0, [], createOnce())).isEmpty).toBe(true);
});

it.for([
  ["a new image fails", { phase: "failed", versions: [{ version: "new", status: "failed" }] }],
  ["an update is cancelled", { phase: "cancelled" }],
])("stops if %s, and says which projects it has updated", async ([, deployment]) => {
  failShop(deployment);
  const { message, summary } = await failureOf(await action.prepare(0, [], createOnce()));
  expect(message).toBe("shop: it went wrong");
  expect(summary).toBe("Updated: blog. Not updated: shop, wiki.");
  expect(submitted()).toEqual(["blog", "shop"]);
});

it.for([
  ["is refused", undefined],
  ["cannot take its checkpoint", { phase: "failed", data: "failed" }],
  ["has no machine", { phase: "failed", versions: [{ version: "new", status: "unplaced" }] }],
])("continues after a project that %s, and then plans only that one", async ([, deployment]) => {
  failShop(deployment);
  const once = createOnce();
  const { summary } = await failureOf(await action.prepare(0, [], once));
  expect(summary).toBe("Updated: blog, wiki. Not updated: shop.");
  expect((await action.prepare(0, [], once)).steps).toEqual(["shop: Replace web-1"]);
});

it("counts a project as updated that has only left work undone", async () => {
  failShop({ phase: "done" });
  const { summary } = await failureOf(await action.prepare(0, [], createOnce()));
  expect(summary).toBe("Updated: blog, shop, wiki. Not updated: none.");
});
