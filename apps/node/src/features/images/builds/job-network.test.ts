import { expect, it } from "vitest";
import { jobNetwork } from "./job-network.js";

it("prefers the request's network to the cluster's", () => {
  const bridge = { network: "private", bridged: true };
  expect(jobNetwork(undefined, { network: "bridge" }, undefined)).toEqual(bridge);
  expect(jobNetwork("bridge", { network: "host" }, undefined)).toEqual(bridge);
  for (const network of ["host", "private", "none"]) {
    expect(jobNetwork(undefined, { network }, undefined)).toEqual({ network });
    expect(jobNetwork(network, { network: "bridge" }, undefined)).toEqual({ network });
  }
});

it.each(["bridge", "host"])("never gives a limited caller the network %s", (network) => {
  expect(jobNetwork(undefined, { network }, "shop")).toEqual({ network: "private" });
  expect(() => jobNetwork(network, { network }, "shop")).toThrow("project shop cannot use");
});
