import { beforeEach, expect, it, vi } from "vitest";
import { contextOf } from "../../../test/context.js";
import { provideDependencies } from "./run-dependencies.js";
import { up } from "./up/index.js";

vi.mock("./up/index.js", () => ({ up: vi.fn() }));
beforeEach(() => void vi.mocked(up).mockClear());

const services = { db: {}, web: { depends_on: { db: { condition: "service_started" } } } };
const selection = { project: { name: "shop", services }, selected: new Set(["db", "web"]) };
const database = (type: string) => ({
  name: "shop-db@1.service",
  compose: { project: "shop", service: "db" },
  run: { type },
});

function provide(units, capabilities: string[]) {
  const machines = [{ name: "n1", capabilities: ["deployments", ...capabilities] }];
  const { context } = contextOf({ units: async () => units, machines: async () => machines });
  return provideDependencies({ context }, selection, "web", {});
}

it("creates a missing dependency without the checkout's settings for the project", async () => {
  await provide([], ["deployed-revisions"]);
  const options = expect.objectContaining({ recreate: false, keepsSettings: true });
  expect(up).toHaveBeenCalledExactlyOnceWith(expect.anything(), ["db"], options);
});

it("deploys nothing under a manager of an earlier release", async () => {
  await provide([database("running")], []);
  await expect(provide([database("stopped")], [])).rejects.toThrow("cannot start db");
  await expect(provide([], [])).rejects.toThrow("n1 runs an earlier release");
  expect(up).not.toHaveBeenCalled();
});
