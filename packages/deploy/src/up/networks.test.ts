import { expect, it, vi } from "vitest";
import { externalNetworksOf, warnOfDownNetworks } from "./networks.js";

it("lists only the external networks that the services join", () => {
  const project = {
    services: { web: { networks: { front: {}, own: {} } }, db: { networks: { back: {} } } },
    networks: {
      front: { name: "proxy", external: true },
      back: { name: "storage", external: true },
      own: { name: "shop_own" },
    },
  };
  expect(externalNetworksOf(project as never, ["web"])).toEqual(["proxy"]);
});

it("warns of a joined network whose project is down", async () => {
  const networks = [{ name: "proxy", down: true }, { name: "up" }, { name: "other", down: true }];
  const context = { api: { network: async () => ({ networks }) }, warn: vi.fn() };
  await warnOfDownNetworks(context as never, ["proxy", "up"]);
  expect(context.warn.mock.calls).toEqual([
    [{ code: "unknown-network", message: expect.stringContaining("network proxy keeps") }],
  ]);
});
