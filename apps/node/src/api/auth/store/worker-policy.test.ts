import { expect, it } from "vitest";
import { registryKeys } from "../../../state/keys.js";
import { UnitModels } from "../../../state/units/unit-models.js";
import { folderRange } from "./key-ranges.js";
import { workerPolicy } from "./worker-policy.js";

it("lets a worker use the stores of its own containers, also while they stop", () => {
  const unit = (store) => ({
    value: {
      hash: store,
      content: `[Container]\nImage=localhost/a\n[X-Flotilla]\nStore=${store}\n`,
    },
  });
  const view = {
    versionOf: () => 1,
    units: new Map([
      ["shop.service", unit("shop")],
      ["shop2.service", unit("shop2")],
    ]),
    schedule: new Map([
      ["shop.service", { value: { machine: "w1" } }],
      ["shop2.service", { value: { machine: "w2" } }],
    ]),
  };
  const context = {
    keys: registryKeys("/f"),
    models: new UnitModels(),
    domain: "f",
    view: () => view,
  };
  const connect = () => workerPolicy(context, { get: () => undefined }, "w1");
  const rights = (policy, path) => [
    policy.mayRead(folderRange(`/f.private/${path}`)),
    policy.mayPut(`/f.private/${path}key`, new Uint8Array()),
    policy.mayDelete(folderRange(`/f.private/${path}`)),
  ];
  const policy = connect();
  expect(rights(policy, "stores/shop/")).toEqual([true, true, true]);
  for (const path of ["stores/shop2/", "stores/", "values/", ""]) {
    expect(rights(policy, path), path).toEqual([false, false, false]);
  }
  expect(policy.mayRead({ from: "/f.private/stores/shop/", to: null })).toBe(false);

  view.schedule.delete("shop.service");
  expect(rights(policy, "stores/shop/")).toEqual([true, true, true]);
  expect(rights(connect(), "stores/shop/")).toEqual([false, false, false]);
});
