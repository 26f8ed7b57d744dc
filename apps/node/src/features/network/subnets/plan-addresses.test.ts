import { expect, it } from "vitest";
import { planAddresses } from "./plan-addresses.js";

const pool = { subnet: "172.20.0.0/29", gateway: "172.20.0.1" };
const at = (last: number) => `172.20.0.${last}`;

function plan(
  current: object,
  wants: object[],
  held: object = {},
  avoided: string[] = [],
  spared: string[] = [],
) {
  const demand = {
    wants: wants.map((one) => ({ pool, ...one })),
    held: new Map(Object.entries(held)),
    avoided,
    spared,
  };
  return Object.fromEntries(planAddresses(new Map(Object.entries(current)), demand));
}

it("keeps addresses, and leases the free ones until there are none", () => {
  const wants = [{ key: "a" }, { key: "b" }, { key: "c" }, { key: "d" }, { key: "dns", ip: at(6) }];
  expect(plan({ b: at(2), gone: at(3) }, wants, {}, [at(4)])).toEqual({
    a: at(5),
    b: at(2),
    dns: at(6),
  });
});

it("leases from the start of a macvlan network's range, around its reserved addresses", () => {
  const lan = { ...pool, driver: "macvlan", ipRange: "172.20.0.4/30", reserved: [at(4)] };
  const wants = ["a", "b", "c"].map((key) => ({ key, pool: lan }));
  expect(plan({}, wants)).toEqual({ a: at(5), b: at(6) });
});

it("gives a fixed address to one container, once no other holds it", () => {
  const [first, second] = ["first", "second"].map((key) => ({ key, ip: at(6) }));
  expect(plan({}, [first, second])).toEqual({ first: at(6) });
  expect(plan({ second: at(6) }, [first, second])).toEqual({ second: at(6) });
  const wants = [first, { key: "a" }];
  expect(plan({ a: at(6) }, wants, { [at(6)]: "a" })).toEqual({ a: at(5) });
  expect(plan({ a: at(5) }, wants, { [at(6)]: "a" })).toEqual({ a: at(5) });
  expect(plan({ a: at(5) }, wants, { [at(5)]: "a" })).toEqual({ a: at(5), first: at(6) });
});

it("gives a container the address that it prefers, unless that is another's or does not fit", () => {
  const web = { key: "web", preferred: at(2) };
  expect(plan({}, [web])).toEqual({ web: at(2) });
  expect(plan({}, [web], { [at(2)]: "web" })).toEqual({ web: at(2) });
  expect(plan({ gone: at(2) }, [web])).toEqual({});
  expect(plan({ a: at(2) }, [web, { key: "a" }])).toEqual({ a: at(2), web: at(6) });
  expect(plan({}, [web, { key: "a", ip: at(2) }])).toEqual({ a: at(2), web: at(6) });
  expect(plan({}, [web, { ...web, key: "twin" }])).toEqual({ web: at(2), twin: at(6) });
  expect(plan({}, [{ ...web, ip: at(3) }])).toEqual({ web: at(3) });
  for (const preferred of ["172.21.0.2", at(1)])
    expect(plan({}, [{ key: "web", preferred }])).toEqual({ web: at(6) });
});

it("gives away the preferred address of an absent container last", () => {
  const wants = [{ key: "a" }, { key: "b" }];
  expect(plan({}, wants, {}, [at(2), at(3), at(4)], [at(6)])).toEqual({ a: at(5), b: at(6) });
});
