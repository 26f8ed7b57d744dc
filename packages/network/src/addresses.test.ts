import * as fc from "fast-check";
import { expect, it } from "vitest";
import {
  allocateAddress,
  allocateServiceAddress,
  allocateSubnet,
  chooseRange,
  contains,
  overlaps,
  serviceRange,
  widenRange,
} from "./addresses.js";

function exhaust(next: (taken: Set<string>, last?: string) => string | undefined): string[] {
  const taken = new Set<string>();
  for (let last = next(taken); last !== undefined; last = next(taken, last)) {
    expect(taken.has(last)).toBe(false);
    taken.add(last);
  }
  return [...taken];
}

it("divides a range into subnets and service addresses that do not overlap", () => {
  const range = "172.29.16.0/20";
  const subnets = exhaust((taken) => allocateSubnet(range, taken));
  const services = exhaust((taken) => allocateServiceAddress(range, `s${taken.size}`, taken));
  expect([subnets.length, subnets[0], subnets.at(-1)]).toEqual([
    15,
    "172.29.16.0/24",
    "172.29.30.0/24",
  ]);
  expect(serviceRange(range)).toBe("172.29.31.0/24");
  expect(services).toHaveLength(254);
  expect(services.every((address) => contains(serviceRange(range), address))).toBe(true);
});

it("assigns the 253 addresses after the gateway, and reuses one as late as possible", () => {
  const subnet = "10.210.3.0/24";
  const all = exhaust((taken, last) => allocateAddress(subnet, taken, last));
  expect([all.length, all[0], all.at(-1)]).toEqual([253, "10.210.3.2", "10.210.3.254"]);
  expect(allocateAddress(subnet, new Set(), "10.210.3.2")).toBe("10.210.3.3");
  expect(allocateAddress(subnet, new Set(["10.210.3.2"]), "10.210.3.254")).toBe("10.210.3.3");
  expect(allocateAddress(subnet, new Set(), "10.9.9.9")).toBe("10.210.3.2");
});

it("chooses a range that the hosts do not use", () => {
  expect(chooseRange(["172.17.0.0/16", "10.0.0.0/16"])).toBe("172.25.0.0/16");
  // The clients of OpenVPN Access Server are in 172.27.224.0/20.
  expect(chooseRange(["172.24.0.0/15", "172.26.0.0/16"])).toBe("172.29.0.0/16");
  expect(chooseRange(["172.16.0.0/12"])).toBe("10.210.0.0/16");
  expect(chooseRange(["10.0.0.0/8", "172.16.0.0/12", "198.18.3.4/32"])).toBeUndefined();
});

it("stays in 172.16.0.0/12, however many networks a Docker beside it has", () => {
  const ofDocker = [];
  for (let octet = 17; octet <= 31; octet++) {
    ofDocker.push(`172.${octet}.0.0/16`);
    const range = chooseRange(ofDocker);
    expect(overlaps("172.16.0.0/12", range), range).toBe(true);
    expect(ofDocker).not.toContain(range);
  }
});

it("leaves the block of Docker's default bridge to a Docker that is installed later", () => {
  const ranges = exhaust((taken) => chooseRange([...taken]));
  expect(ranges.filter((range) => overlaps("172.16.0.0/12", range))).toHaveLength(15);
  expect(ranges).not.toContain("172.17.0.0/16");
});

it("finds an overlap exactly if the shorter prefix is a prefix of the longer", async () => {
  const bits = (address: string) =>
    address
      .split(".")
      .map((octet) => Number(octet).toString(2).padStart(8, "0"))
      .join("");
  const network = fc.tuple(fc.ipV4(), fc.oneof(fc.nat(4), fc.nat(32)));
  const property = fc.property(network, network, ([a, m], [b, n]) => {
    const expected = bits(a).startsWith(bits(b).slice(0, Math.min(m, n)));
    expect(overlaps(`${a}/${m}`, `${b}/${n}`)).toBe(expected);
  });
  await fc.assert(property, { seed: 1, numRuns: 500 });
});

it.each([
  ["10.210.0.0/16", [], "10.210.0.0/15"],
  ["10.210.0.0/15", ["10.212.0.0/14"], "10.208.0.0/14"],
  ["10.210.0.0/15", ["10.209.3.0/24"], undefined],
  ["172.16.0.0/16", ["172.17.0.0/16"], undefined],
  ["172.16.0.0/12", [], undefined],
  ["198.18.0.0/15", [], undefined],
])("doubles %s beside %j to %s", (range, used, expected) => {
  expect(widenRange(range, used)).toBe(expected);
});
