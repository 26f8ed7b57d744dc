import { expect, it } from "vitest";
import { withPodMembers } from "../project/pods.js";
import { upRequest } from "./request.js";

it("deploys the pod that a selected service leaves, and those that its services join", () => {
  const all = Object.entries({ app: "", vpn: "a", other: "b", proxy: "b", db: "" }).map(
    ([service, unit]) => ({ service, ...(unit && { pod: { unit } }) }),
  );
  const found = withPodMembers(all, (one) => one === "app", [["vpn", "app", "other", "gone"]]);
  expect(found.map(({ service }) => service)).toEqual(["app", "vpn", "other", "proxy"]);
});

const resources = { volumes: {}, networks: {}, secrets: {}, configs: {} };
const read = {
  project: { name: "shop", services: { web: {} }, disabledServices: ["adminer"], ...resources },
  data: {
    conversion: { checkpoints: { exclude: [] } },
    wholeProject: { services: { adminer: { profiles: ["debug"] } } },
  },
  source: { directory: "/home/colleague/shop" },
  services: [],
  orphans: [],
  inactive: [],
  machines: [],
};

it("states the profiles of the services that it does not deploy", () => {
  expect(upRequest(read, {}).declared).toEqual([
    { service: "web", profiles: [] },
    { service: "adminer", profiles: ["debug"] },
  ]);
});

it("states nothing about the project or its other services with keepsSettings", () => {
  const { declared, source, checkpointPolicy } = upRequest(read, { keepsSettings: true });
  expect([declared, source, checkpointPolicy]).toEqual([[], undefined, undefined]);
});
