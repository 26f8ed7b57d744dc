import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { rollback } from "../../commands/compose/rollback.js";
import { runInService } from "../../commands/compose/run.js";
import { recordReturn } from "./returned.js";

const FILE =
  "name: shop\nservices: { db: { image: db, volumes: [data:/data] } }\nvolumes: { data: {} }\n";

it.each([
  ["rollback", rollback, ["1"], {}],
  ["rollback --data", rollback, ["1"], { data: true, yes: true }],
  ["run", runInService, ["db"], { deps: true }],
])("refuses %s of a project that has gone back to Docker", async (_, verb, words, options) => {
  const directory = mkdtempSync(join(tmpdir(), "returned-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "compose.yaml");
  writeFileSync(file, FILE);
  const environment = { FLOTILLA_MIGRATE_DIR: directory, COMPOSE_FILE: file };
  const api = {
    volumes: { list: async () => [{ id: "1", name: "shop_data", state: "ready" }] },
    cluster: async () => ({ machine: "m" }),
    machines: async () => [],
  };
  const docker = { socket: join(directory, "docker.sock") };
  await recordReturn({ api, docker, environment, journal: { state: { projects: [] } } }, [
    { name: "shop", volumes: { data: { name: "shop_data" } } },
  ]);

  const context = { api, isLocal: true, output: { writingBy() {} }, warn() {} };
  const command = { optsWithGlobals: () => ({ projectName: "shop" }) };
  await expect(verb({ context, command, environment }, words, options)).rejects.toThrow(
    "volumes are outdated",
  );
});
