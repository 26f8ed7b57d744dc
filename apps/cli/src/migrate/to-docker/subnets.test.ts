import { expect, it } from "vitest";
import { rivalError } from "../docker/network-owners.js";
import { subnetRefusals } from "./subnets.js";

function network(Name, ...subnets) {
  return { Id: Name, Name, IPAM: { Config: subnets.map((Subnet) => ({ Subnet })) } };
}

it.each([
  ["fd00:1::/48", "Docker's network other has taken the subnet of shop"],
  ["fd00:2::/64", undefined],
])("compares a saved network's IPv6 subnet with %s", (subnet, expected) => {
  const saved = [{ network: network("shop", "172.18.0.0/16", "fd00:1::/64"), members: {} }];
  const networks = [network("other", "172.19.0.0/16", subnet)];
  expect(rivalError(saved, saved, { networks, containers: [], projects: [] })?.message).toBe(
    expected,
  );
});

it.each([
  [network("other", "10.5.0.0/16"), ["shop"]],
  [network("other", "10.6.0.0/16"), []],
  [network("back", "10.5.1.0/24"), []],
])(
  "checks the subnet of a network that Compose will create against %j",
  async (present, refused) => {
    const session = {
      api: {
        network: async () => ({ networks: [{ name: "back", pool: { subnet: "10.5.1.0/24" } }] }),
      },
      docker: { networks: async () => [present] },
      journal: { state: { networks: [] } },
    };
    const leaving = [
      { name: "blog", networks: [], definedNetworks: [] },
      { name: "shop", networks: ["back"], definedNetworks: ["back"] },
    ];
    const rows = await subnetRefusals(session, leaving);
    expect(rows.map(({ subject }) => subject)).toEqual(refused);
  },
);
