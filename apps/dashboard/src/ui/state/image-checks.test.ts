import { expect, it, vi } from "vitest";
import { projects, units } from "./cluster.js";
import { checkProject, isChecked } from "./image-checks.js";

vi.mock("../api/http.js", () => ({ call: async () => [] }));
vi.mock("../api/session.js", () => ({ token: { subscribe() {} } }));
vi.mock("./cluster.js", () => ({ projects: {}, units: {} }));

it("outdates a check that was made during a deployment, once that changes a file", async () => {
  const unit = (project, hash) => ({ compose: { project }, hash });
  projects.value = [{ name: "shop", revision: 2 }];
  units.value = [unit("shop", "old"), unit("blog", "old")];
  await checkProject("shop");

  units.value = [unit("blog", "new"), unit("shop", "old"), unit("shop", "old")];
  expect(isChecked("shop")).toBe(true);
  units.value = [unit("shop", "new"), unit("shop", "old")];
  expect(isChecked("shop")).toBe(false);
});
