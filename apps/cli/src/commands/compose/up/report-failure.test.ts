import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ClientError } from "@flotilla/client";
import { Command } from "commander";
import { expect, it, onTestFinished } from "vitest";
import { contextOf } from "../../../../test/context.js";
import { up } from "./index.js";

const VALID = "services: { web: { image: localhost/app } }";

/** Runs an `up` whose first read of the cluster fails. Returns its error and its reports. */
async function failedUp(text: string, code: string, options = {}) {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-up-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "compose.yaml");
  writeFileSync(file, text);
  const reports: unknown[] = [];
  const refuse = () => Promise.reject(new ClientError(code, "refused"));
  const anything = new Proxy({}, { get: () => refuse });
  const prepare = (project, _id, body) => {
    reports.push([project, body]);
    return Promise.reject(new ClientError("not-found", "the project is new"));
  };
  const { context } = contextOf({
    machines: refuse,
    units: refuse,
    states: refuse,
    images: anything,
    secrets: anything,
    projects: anything,
    deployments: { list: refuse, prepare },
  });
  const environment = { COMPOSE_FILE: file, COMPOSE_PROJECT_NAME: "shop" };
  const invocation = { context, command: new Command(), environment };
  const { message } = await up(invocation, [], { deps: true, ...options }).catch((error) => error);
  return { message, reports };
}

it.each([
  ["services: [", "compose.yaml"],
  [VALID, "refused"],
])("reports the failure of an up of %j, and keeps its error", async (text, part) => {
  const { message, reports } = await failedUp(text, "not-allowed");
  expect(reports).toEqual([["shop", { failed: true }]]);
  expect(message).toContain(part);
});

it("reports no dry run, and does not try an unreachable cluster again", async () => {
  const silent = { message: "refused", reports: [] };
  expect(await failedUp(VALID, "not-allowed", { dryRun: true })).toEqual(silent);
  expect(await failedUp(VALID, "unreachable")).toEqual(silent);
});

it("reports a faulty option, and prefers its error to that of the files", async () => {
  const { message, reports } = await failedUp("services: [", "not-allowed", { scale: ["web=x"] });
  expect(reports).toEqual([["shop", { failed: true }]]);
  expect(message).toContain("--scale");
});
