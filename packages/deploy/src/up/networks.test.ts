import { NETWORK_RECORD_SUFFIX } from "@flotilla/client/docker";
import { expect, it, vi } from "vitest";
import { requireExternalNetworks } from "./networks.js";

function check({ configs = [], networks = [] }) {
  const project = {
    name: "shop",
    services: { web: { networks: { front: {} } } },
    networks: { front: { name: "proxy", external: true } },
    locate: () => ({ file: "compose.yaml", line: 5, column: 3 }),
  };
  const read = { project, services: [{ service: "web" }], stored: { names: () => configs } };
  const api = { network: async () => ({ networks }) };
  return requireExternalNetworks({ api, warn: vi.fn() } as never, read as never);
}

it("refuses an external network that nobody has created", async () => {
  await expect(check({ networks: [{ name: "other" }] })).rejects.toMatchObject({
    details: [
      expect.stringContaining("the external network proxy does not exist"),
      expect.stringContaining("flotilla docker network create proxy"),
    ],
  });
});

it.each([
  { configs: [`proxy${NETWORK_RECORD_SUFFIX}`] },
  { networks: [{ name: "proxy" }] },
  { networks: [{ name: "proxy", down: true }] },
])("accepts one that is created, in use or defined: %j", async (cluster) => {
  await expect(check(cluster)).resolves.toBeUndefined();
});
