import { withPins } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { KnownSubnets } from "./known-subnets.js";
import { ADDRESSES_PIN, poolPin } from "./pins.js";

const created = (pool: string) => ({ value: { pool } });
const pinned = (pool: string) => {
  const pins = { [poolPin("n")]: pool, [ADDRESSES_PIN]: "required" };
  return { value: { content: withPins("[Container]\nImage=a\n", pins) } };
};

it("lists the bridges' subnets of created networks and of units, and follows changes", () => {
  let version = 1;
  const networkPool = new Map([
    ["a", created("subnet=172.19.0.0/16")],
    ["lan", created("subnet=192.168.1.0/24,driver=macvlan,parent=eth0")],
    ["newer", created("subnet=172.30.0.0/16,driver=newer")],
  ]);
  const units = new Map([
    ["one.service", pinned("subnet=172.18.0.0/16")],
    ["two.service", pinned("subnet=172.19.0.0/16")],
  ]);
  const known = new KnownSubnets({ records: { networkPool }, units, versionOf: () => version });
  expect(known.list()).toEqual(["172.18.0.0/16", "172.19.0.0/16"]);

  units.clear();
  version++;
  expect(known.list()).toEqual(["172.19.0.0/16"]);
});
