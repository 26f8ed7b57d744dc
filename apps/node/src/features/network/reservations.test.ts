import { expect, it, vi } from "vitest";
import { LocalAttachments } from "./local-attachments.js";
import { Reservations } from "./reservations.js";

const SUBNET = "172.20.0.0/16";
const NETWORK = {
  name: "photos_default",
  aliases: [],
  internal: false,
  address: "172.20.0.2",
  pool: { subnet: SUBNET, gateway: "172.20.0.1" },
};

function peerWith(routes) {
  return { endpoint: "10.0.0.1", addresses: [], controlPorts: [], routes };
}

/** Reserves an address on a machine that last saw `knownRoutes`. */
function reserve(knownRoutes, observePeer) {
  const reservations = new Reservations({
    view: { isSaved: false } as never,
    machineId: "m1",
    attachments: new LocalAttachments("/unused"),
    observePeer,
  });
  const request = { name: "web.service", networks: [NETWORK] };
  return reservations.reserve(request as never, "172.27.0.0/24", peerWith(knownRoutes));
}

it("connects a container as soon as an overlapping route is gone", async () => {
  const record = await reserve([SUBNET], async () => peerWith([]));
  expect(record.networks).toMatchObject([{ own: { address: NETWORK.address } }]);
});

it("refuses a container while the route exists", async () => {
  await expect(reserve([SUBNET], async () => peerWith([SUBNET]))).rejects.toThrow(
    `overlaps this machine's route to ${SUBNET}`,
  );
});

it("does not read the routes if none overlaps", async () => {
  const observePeer = vi.fn();
  await reserve(["172.17.0.0/16"], observePeer);
  expect(observePeer).not.toHaveBeenCalled();
});
