import { NETWORK_RECORD_SUFFIX } from "@flotilla/client/docker";
import { expect, it, vi } from "vitest";
import { warnOfUnknownNetworks } from "./networks.js";

it.each([
  { configs: [], count: 1 },
  { configs: [`proxy${NETWORK_RECORD_SUFFIX}`], count: 0 },
])(
  "asks for and warns of a network only if nobody has created it: $configs",
  async ({ configs, count }) => {
    const [network, warn] = [vi.fn(async () => ({ networks: [] })), vi.fn()];
    const project = {
      services: { web: { networks: { front: {} } } },
      networks: { front: { name: "proxy", external: true } },
    };
    const read = { project, services: [{ service: "web" }], stored: { names: () => configs } };
    await warnOfUnknownNetworks({ api: { network }, warn } as never, read as never);
    expect(network).toHaveBeenCalledTimes(count);
    expect(warn).toHaveBeenCalledTimes(count);
  },
);
