import { expect, it } from "vitest";
import { reachableResolvers } from "./resolvers.js";
import { soleContainers } from "./sole-containers.js";

const member = (unit, address, name, ...aliases) => ({
  unit,
  address,
  networks: [{ name, aliases }],
});

it("knows the only container of a service by the address of the service's name", () => {
  const members = [
    member("shop-db@1.service", "a", "shop_default", "sql", "db", "shop-sql"),
    member("shop-web@1.service", "b", "shop_default", "web"),
    member("shop-web@2.service", "c", "shop_default", "web"),
  ];
  expect(soleContainers({ name: "shop_default", members })).toEqual([
    {
      address: "a",
      service: "shop_default/db",
      synonyms: ["shop_default/shop-sql"],
    },
  ]);
});

it("never lets a name stand for one that another project may have too", () => {
  const members = [member("shop-web@1.service", "a", "proxy", "web", "shop-web")];
  const [found] = soleContainers({ name: "proxy", members });
  expect(found).toMatchObject({ service: "proxy/web", synonyms: [] });
});

it("takes a Compose service's loopback resolver for its own, and a unit's for the machine's", () => {
  const servers = ["127.0.0.11", "127.0.0.1", "192.0.2.1"];
  expect(reachableResolvers(servers, "[X-Compose]\n", "10.210.0.2")).toEqual([
    "10.210.0.2:553",
    "192.0.2.1",
  ]);
  expect(reachableResolvers(servers, "[Container]\n", "10.210.0.2")).toEqual(servers);
});
