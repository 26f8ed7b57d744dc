import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { expect, it, onTestFinished, vi } from "vitest";
import { contextOf } from "../../../../test/context.js";
import { CliError } from "../../../errors.js";
import { saveLogin } from "../../../saved-contexts/ssh-logins.js";
import { addRoles } from "../roles.js";
import { Server } from "./server.js";

const ruleFor = (n: number) =>
  `ufw allow from 10.0.0.${n} to any port 49153 proto tcp comment 'flotilla'\n`;

/** Removes m3 of three machines. Returns the deleted rules as `SERVER SOURCE`, and the output. */
async function removeM3({ flags = [], down = [], hasUfw = true, more = [], formerIps = [] } = {}) {
  const environment = { XDG_CONFIG_HOME: mkdtempSync(join(tmpdir(), "flotilla-ports-")) };
  const members = [1, 2, 3].map((n) => ({
    id: `id${n}`,
    name: `m${n}`,
    ip: `10.0.0.${n}`,
    role: "worker",
    state: n === 3 ? "removed" : "up",
  }));
  for (const { id, name } of members) saveLogin(environment, id, { address: name, hasUfw });
  saveLogin(environment, "id3", { address: "m3", hasUfw, formerIps });
  const deleted: string[] = [];
  const run = vi.spyOn(Server.prototype, "run").mockImplementation(async function (_, script) {
    if (down.includes(this.label)) throw new CliError(`cannot connect to ${this.label}`);
    const sources = script.match(/(?<=^ufw delete .* from )\S+/gm) ?? [];
    deleted.push(...sources.map((source) => `${this.label} ${source}`));
    const rules = [1, 2, 3].flatMap((n) => (`m${n}` === this.label ? [] : ruleFor(n)));
    return [...rules, ...(this.label === "m1" ? [ruleFor(9)] : [])].join("");
  });
  onTestFinished(() => {
    run.mockRestore();
    rmSync(environment.XDG_CONFIG_HOME, { recursive: true });
  });
  const { context, printed } = contextOf({
    cluster: async () => ({ machine: "id1" }),
    doctor: async () => ({ findings: [] }),
    membership: { members: async () => [...members, ...more], remove: async () => {} },
  });
  const machine = new Command();
  addRoles(machine, () => ({ ...context, files: {} }), environment);
  await machine.parseAsync(["remove", ...flags, "m3"], { from: "user" });
  return { deleted, logins: run.mock.calls.length, text: printed.join("\n") };
}

it("deletes all rules on the removed machine, and those for it on the others", async () => {
  const { deleted } = await removeM3();
  expect(deleted).toEqual(["m3 10.0.0.1", "m3 10.0.0.2", "m1 10.0.0.3", "m2 10.0.0.3"]);
});

it("deletes the rules for its former addresses, unless another machine has them now", async () => {
  const { deleted } = await removeM3({ formerIps: ["10.0.0.9", "10.0.0.2"] });
  expect(deleted.filter((rule) => rule.startsWith("m1"))).toEqual(["m1 10.0.0.3", "m1 10.0.0.9"]);
});

it("warns of machines that are down, or that it cannot log in to", async () => {
  const more = [{ id: "id4", name: "m4", ip: "10.0.0.4", state: "up" }];
  const { deleted, text } = await removeM3({ down: ["m2", "m3"], more });
  expect(deleted).toEqual(["m1 10.0.0.3"]);
  expect(text).toMatch(/to m3.*uninstall there.*to m2.*machine remove id3.*not set up m4/s);
});

it.each([
  ["no server has ufw", { hasUfw: false }],
  ["it does not wait for the removal", { flags: ["--no-wait"] }],
  ["a new machine has the address", { more: [{ id: "id4", ip: "10.0.0.3", state: "up" }] }],
])("logs in nowhere if %s", async (_, situation) => {
  expect((await removeM3(situation)).logins).toBe(0);
});
