import { importOneOff } from "@flotilla/internal/compose";
import { Command } from "commander";
import { expect, it } from "vitest";
import { contextOf } from "../../../test/context.js";
import { rm } from "./lifecycle.js";
import { ps } from "./ps.js";
import { LACKING } from "./verbs.js";

it("lists only what rm accepts with the command in the hint of container prune", async () => {
  const unit = (name: string, description: string, more = {}) => ({
    name: `${name}.service`,
    description,
    oneOff: importOneOff(description),
    hash: "1",
    image: "app",
    target: "m",
    desired: "launched",
    current: "launched",
    content: "[Container]\nImage=app\n",
    ...more,
  });
  const job = { compose: { project: "shop", service: "migrate" }, finished: true };
  let units = [
    unit("run-1", "Docker container done"),
    unit("run-2", "Docker container busy"),
    unit("shop-web-run-1", "One-off of Compose service web of project shop"),
    // It has exited too, but a service may need it.
    unit("shop-migrate@1", "Compose service migrate of project shop", job),
  ];
  const stateOf = ({ name }) => ({
    name,
    machine: "m",
    hash: "1",
    launched: true,
    ...(name === "run-2.service"
      ? { active: "active", sub: "running", mainPid: 7 }
      : { active: "inactive", sub: "dead", mainPid: 0 }),
  });
  const find = async (name: string) => units.find((one) => one.name === name);
  const { context, printed } = contextOf({
    units: async () => units,
    states: async () => units.map(stateOf),
    unit: find,
    findUnit: find,
    status: async () => [],
    machines: async () => [],
    images: { inspect: async () => ({}) },
    volumes: { list: async () => [] },
    network: async () => ({ attachments: [], machines: [] }),
    async destroy(name) {
      units = units.filter((one) => one.name !== name);
    },
  });
  const invocation = { context, command: new Command(), environment: {} };

  const [, filter] = /^flotilla docker ps -a -f (\S+) lists/.exec(LACKING["container prune"]);
  await ps(invocation, [], { all: true, filter: [filter], format: "{{.Names}}" });
  const listed = printed.join("\n").split("\n");
  expect(listed.toSorted()).toEqual(["done", "shop-web-run-1"]);
  await rm(invocation, listed, {});
  expect(units.map(({ name }) => name)).toEqual(["run-2.service", "shop-migrate@1.service"]);
});
