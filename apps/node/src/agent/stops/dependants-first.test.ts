import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it } from "vitest";
import { parseUnit } from "../../state/units/unit-models.js";
import { DependantsFirst } from "./dependants-first.js";

const unit = (name: string, lines = "") =>
  parseUnit(`${name}@1.service`, `[Container]\nImage=localhost/base\n[X-Flotilla]\n${lines}`).model;

it("keeps a dependency, and no other unit, until its dependant is ready to stop", async () => {
  const order = new DependantsFirst();
  const web = unit("web", "WaitFor=db@.service healthy");
  let finishRequests = () => {};
  void order.track(web, new Promise((resolve) => (finishRequests = resolve)));
  const unneeded: string[] = [];
  for (const model of [unit("db"), unit("mail"), web]) {
    void order.untilUnneeded(model).then(() => unneeded.push(model.name.name));
  }

  await nextTurn();
  expect(unneeded).toEqual(["mail@1.service", "web@1.service"]);
  finishRequests();
  await nextTurn();
  expect(unneeded).toContain("db@1.service");
});
