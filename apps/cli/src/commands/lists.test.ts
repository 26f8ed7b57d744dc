import { Command } from "commander";
import { expect, it } from "vitest";
import { contextOf } from "../../test/context.js";
import { addLists } from "./lists.js";

it("lists machines in wide format, including those without limits", async () => {
  const of = { ip: "10.0.0.1", metadata: {}, api: "", version: "1", availability: "active" };
  const capacity = { cpus: 4, memoryBytes: 2 ** 30 };
  const machines = [
    { id: "a", name: "free", ...of, capacity: {} },
    { id: "b", name: "small", ...of, capacity },
  ];
  const { context, printed } = contextOf({ machines: async () => machines }, "wide");
  const program = new Command();
  addLists(program, () => context);
  await program.parseAsync(["list-machines", "-o", "wide"], { from: "user" });
  const rows = printed.join("\n").split("\n");
  expect(rows).toHaveLength(3);
  expect(rows[1]).toMatch(/^a\s+free\s/);
  expect(rows[2]).toMatch(/^b\s+small\s+10\.0\.0\.1\s+active\s+4\s+1/);
});

it("warns about named units that do not exist", async () => {
  const states = [{ name: "web@1.service", machine: "a", hash: "", load: "", active: "", sub: "" }];
  const { context, printed } = contextOf({ states: async () => states, machines: async () => [] });
  const program = new Command();
  addLists(program, () => context);
  await program.parseAsync(["list-units", "web@", "db"], { from: "user" });
  expect(printed).toEqual([
    "WARNING: unit db does not exist",
    expect.stringMatching(/\nweb@1\.service\t[^\n]*$/),
  ]);
});

it.each([
  ["list-units", /\sn1\s/, /\s113f16a7\.\.\.\/10\.0\.0\.1\s/],
  ["list-unit-files", /\sn1$/, /\s113f16a7\.\.\.\/10\.0\.0\.1$/],
  ["list-machines", /\nn1\s+up\s.*\nn2\s+down\s/, /^MACHINE\s+IP\s+METADATA\n113f16a7\.\.\..*$/],
])(
  "%s names machines on a terminal, and keeps fleetctl's format in a pipe",
  async (verb, named, fleet) => {
    const id = "113f16a7cafe";
    const api = {
      machines: async () => [
        { id, name: "n1", ip: "10.0.0.1", metadata: {}, availability: "active" },
      ],
      downMachines: async () => [{ id: "6be9f157cafe", name: "n2", ip: "10.0.0.2" }],
      states: async () => [{ name: "a.service", machine: id, active: "active", sub: "running" }],
      units: async () => [{ name: "a.service", hash: "", desired: "launched", target: id }],
    };
    for (const terminal of [true, false]) {
      const { context, printed } = contextOf(api, "table", terminal);
      const program = new Command();
      addLists(program, () => context);
      await program.parseAsync([verb], { from: "user" });
      expect(printed.join("\n")).toMatch(terminal ? named : fleet);
    }
  },
);
