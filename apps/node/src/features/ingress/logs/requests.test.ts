import { expect, it } from "vitest";
import { sinceOwned } from "./requests.js";

it.each([[{ host: 20, unit: 0 }], [{ host: 0, unit: 20 }]])(
  "hides the requests that an earlier owner has served, with the times %j",
  (since) => {
    const routes = [{ rule: { host: "shop.test", path: "/" }, claims: [{ unit: "shop-web" }] }];
    const requests = [10, 30].map((time) => ({ time, host: "shop.test", path: "/orders/7" }));
    expect(sinceOwned(requests, routes, (kind) => since[kind])).toEqual([requests[1]]);
  },
);
