import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readContexts } from "@flotilla/client/internal/context";
import { Command } from "commander";
import { expect, it, onTestFinished } from "vitest";
import { contextOf } from "../../../test/context.js";
import { writeContexts } from "../../saved-contexts/contexts-file.js";
import { otherGates, saveLogin } from "../../saved-contexts/ssh-logins.js";
import { addRoles } from "./roles.js";

const apiOf = (n: number) => `https://10.0.0.${n}:49153`;
const PROD = { endpoint: [1, 2].map(apiOf).join(), caFile: "ca", tunnel: "s1", sshUsername: "u1" };
/** Another cluster can have the same private addresses. */
const OTHER = { ...PROD, caFile: "other-ca", tunnel: "elsewhere" };

/** Removes m1 of three managers, of which m2 is down. This computer has set up those in `known`. */
async function removeM1(known: number[]) {
  const environment = { XDG_CONFIG_HOME: mkdtempSync(join(tmpdir(), "flotilla-removed-")) };
  onTestFinished(() => rmSync(environment.XDG_CONFIG_HOME, { recursive: true }));
  const members = ["removed", "down", "up"].map((state, i) => ({
    id: `id${i + 1}`,
    name: `m${i + 1}`,
    ip: `10.0.0.${i + 1}`,
    api: apiOf(i + 1),
    role: "manager",
    state,
  }));
  for (const n of known) {
    const login = { address: `s${n}`, username: `u${n}`, cluster: "c", hasUfw: false };
    saveLogin(environment, `id${n}`, login);
  }
  writeContexts(environment, { current: "prod", contexts: { prod: PROD, other: OTHER } });
  const { context, printed } = contextOf({
    cluster: async () => ({ machine: "id3" }),
    doctor: async () => ({ findings: [] }),
    membership: { members: async () => members, remove: async () => {} },
  });
  const machine = new Command();
  addRoles(machine, () => ({ ...context, files: { caFile: "ca" } }), environment);
  await machine.parseAsync(["remove", "m1"], { from: "user" });
  return { environment, contexts: readContexts(environment).contexts, text: printed.join("\n") };
}

it("moves a context's tunnel and endpoints from a removed machine to the others", async () => {
  const { contexts, environment, text } = await removeM1([1, 2, 3]);
  expect(contexts).toEqual({
    prod: { endpoint: [2, 3].map(apiOf).join(), caFile: "ca", tunnel: "s3", sshUsername: "u3" },
    other: OTHER,
  });
  expect(text).toContain("The context prod now connects through s3.");
  expect(otherGates(environment, "s3", {}).map(({ tunnel }) => tunnel)).toEqual(["s2"]);
});

it("asks for another tunnel if this computer has set up no other machine", async () => {
  const { contexts, text } = await removeM1([1]);
  expect(contexts.prod.tunnel).toBe("s1");
  expect(text).toContain("flotilla context set prod --tunnel HOST");
});
