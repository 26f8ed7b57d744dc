import { expect, it } from "vitest";
import { checkDistantMove, distanceOf } from "./distant.js";

const at = (ip: string, api = ip) => ({
  ip,
  api: `https://${api}:49153`,
  peerUrl: `https://${ip}:2380`,
  clientUrl: `https://${ip}:2379`,
});
const [RENTED, CABIN] = ["10.213.77.1", "10.213.77.2"];
const underlayLink = new Map([
  ["rented", { value: { address: RENTED, endpoint: "203.0.113.1" } }],
  ["cabin", { value: { address: CABIN } }],
]);
const join = (id: string, addresses: ReturnType<typeof at>, source: string) =>
  distanceOf({ records: { underlayLink } } as never, { id, addresses, source });

it("takes a machine's distance from its invitation", () => {
  expect(join("rented", at(RENTED), RENTED)).toEqual({ exposed: true });
  expect(join("cabin", at(CABIN), CABIN)).toEqual({ exposed: false });
  expect(join("rented", at("192.168.1.3"), "192.168.1.3")).toBeUndefined();
});

it.each([
  ["another address", "rented", at("192.168.1.3"), RENTED],
  ["a second host", "rented", at(RENTED, "192.168.1.3"), RENTED],
  ["another machine ID", "new", at("192.168.1.3"), RENTED],
  ["the address of another invitation", "new", at(CABIN), "192.168.1.3"],
])("refuses a join with %s", (_, id, addresses, source) => {
  expect(() => join(id, addresses, source)).toThrow(/admits only machine/);
});

it("keeps a distant machine at its address", () => {
  const known = { name: "rented", ...at(RENTED), distant: { exposed: true } } as never;
  expect(() =>
    checkDistantMove(known, { ...at(RENTED), api: `https://${RENTED}:1` }),
  ).not.toThrow();
  expect(() => checkDistantMove(known, at(RENTED, "192.168.1.3"))).toThrow(/stays 10.213.77.1/);
});
