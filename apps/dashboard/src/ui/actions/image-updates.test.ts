import { expect, it, vi } from "vitest";
import { dateAndTime } from "../format.js";
import { checkProject } from "../state/image-checks.js";
import { undoAction, updateAction } from "./image-updates.js";
import { createOnce } from "./once.js";

vi.mock("../api/http.js", () => ({ ApiError: Error }));
vi.mock("../state/image-checks.js", () => ({ checkProject: vi.fn(), forgetChecks: vi.fn() }));
vi.mock("./deployments.js", () => ({
  planDeployment: async () => ({ containers: [], warnings: [] }),
}));

it("keeps the images of a dialog's first successful check", async () => {
  const check = { reference: "registry.example/app:1", services: ["web"], status: "available" };
  vi.mocked(checkProject)
    .mockResolvedValueOnce([{ ...check, status: "failed" }])
    .mockResolvedValueOnce([{ ...check, latest: "first" }])
    .mockResolvedValue([{ ...check, latest: "second" }]);
  const action = updateAction("shop");
  const imageOf = async (declined, once) => (await action.prepare(0, declined, once)).images[0].to;

  const once = createOnce();
  await expect(imageOf([], once)).rejects.toThrow();
  expect(await imageOf([], once)).toBe("first");
  expect(await imageOf(["shop_db"], once)).toBe("first");
  expect(await imageOf([], createOnce())).toBe("second");
});

it("says from which date Undo restores the data of an earlier revision", () => {
  const checkpointAt = Date.UTC(2030, 0, 1);
  const lastWorked = { revision: 1, checkpointAt };
  const update = { phase: "failed", at: Date.UTC(2030, 1, 1), checkpointOf: 2, lastWorked };
  expect(undoAction(update).explanation).toContain(`since ${dateAndTime(checkpointAt)} are`);
});
