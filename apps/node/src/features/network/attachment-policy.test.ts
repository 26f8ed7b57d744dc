import { expect, it } from "vitest";
import { mayAttach } from "./attachment-policy.js";

const on = (name: string, ...aliases: string[]) => [{ name, aliases, internal: false }];
const declared = { networks: on("shop", "web", "web-on-%H"), instanceNames: ["web-1"] };
const record = {
  address: "10.210.1.2",
  networks: on("shop", "web", "web-on-n2"),
  names: ["web-1"],
  links: [],
  ports: [],
  healthy: false,
};

it("lets a worker attach a unit as its file declares, and in no other way", () => {
  expect(mayAttach(record, undefined, declared)).toBe(true);
  expect(mayAttach(record, undefined, undefined)).toBe(false);
  for (const changes of [
    { networks: on("shop", "db") },
    { networks: on("blog") },
    { names: ["db"] },
  ]) {
    expect(mayAttach({ ...record, ...changes }, record, declared)).toBe(false);
  }
});

it("lets it report the health of a container whose file has changed since", () => {
  expect(mayAttach({ ...record, healthy: true }, record, { ...declared, networks: [] })).toBe(true);
});
