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

it("states the profiles of the services that it does not deploy", () => {
  const resources = { volumes: {}, networks: {}, secrets: {}, configs: {} };
  const read = {
    project: { name: "shop", services: { web: {} }, disabledServices: ["adminer"], ...resources },
    data: {
      conversion: { checkpoints: { exclude: [] } },
      wholeProject: { services: { adminer: { profiles: ["debug"] } } },
    },
    services: [],
    orphans: [],
    inactive: [],
    machines: [],
  };
  expect(upRequest(read, {}).declared).toEqual([
    { service: "web", profiles: [] },
    { service: "adminer", profiles: ["debug"] },
  ]);
});
