import { expect, it } from "vitest";
import { ExtensionPoint } from "../features/contributions.js";
import { openFeatures } from "./open-features.js";

it("opens a needed feature first and once, and keeps the listed order for hooks", async () => {
  const define = (name, needs = {}) => ({
    name,
    needs,
    open: async (_context, given) => ({ name, given }),
  });
  const keys = define("keys");
  const images = define("images", { keys });
  const closers = [];
  const features = await openFeatures([images, keys, define("pools", { keys })], {}, closers);

  expect(features.map(({ name }) => name)).toEqual(["images", "keys", "pools"]);
  expect(features[0].given.keys).toBe(features[1]);
  expect(features[2].given.keys).toBe(features[1]);
  expect(closers.map(({ what }) => what)).toEqual(["keys", "images", "pools"]);
});

it("gives the owner of an extension point its contributions, in the order of opening", async () => {
  const guards = new ExtensionPoint();
  const waits = new ExtensionPoint();
  const owner = {
    name: "owner",
    open: async (_context, _needs, contributed) => ({
      guards: contributed.to(guards),
      waits: contributed.to(waits),
    }),
  };
  const first = {
    name: "first",
    needs: { owner },
    open: async () => ({ contributions: [guards.contribute("a"), guards.contribute("b")] }),
  };
  const second = {
    name: "second",
    needs: { owner, first },
    open: async () => ({ contributions: [waits.contribute("w"), guards.contribute("c")] }),
  };

  // Two daemons in one process share the points, but not the lists.
  for (let daemon = 0; daemon < 2; daemon++) {
    const [opened] = await openFeatures([owner, second, first], {}, []);
    expect(opened).toEqual({ guards: ["a", "b", "c"], waits: ["w"] });
  }
});
