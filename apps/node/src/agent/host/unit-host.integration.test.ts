import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { openDataDirectory } from "../../config/data-directory.js";
import { loadConfig } from "../../config/load-config.js";
import { registryKeys } from "../../state/keys.js";
import { MachinePresence } from "../presence/machine-presence.js";
import { startUnitHost } from "./unit-host.js";

const log = pino({ level: "silent" });

it("gives a unit with WhenCutOff=stop its full stop timeout while the machine is connected", async () => {
  const path = await mkdtemp(join(tmpdir(), "flotilla-host-"));
  onTestFinished(() => rm(path, { recursive: true, force: true, maxRetries: 10 }));
  const config = loadConfig({ flags: { "machine-ttl": "5" }, environment: {} });
  const directory = openDataDirectory(path, "test");
  onTestFinished(() => directory[Symbol.dispose]());
  const member = await startStore();
  onTestFinished(() => member.stop());

  const { machineId: id, directoryId } = directory;
  const of = { name: "m", ip: "127.0.0.1", metadata: {}, api: "", version: "", bootId: "m" };
  const presence = new MachinePresence({
    store: member.local,
    keys: registryKeys("/flotilla/"),
    record: { id, directoryId, ...of, schedulable: true },
    ttlSeconds: config["machine-ttl"],
    log,
  });
  await presence.start(new AbortController().signal);
  onTestFinished(() => presence.leave());

  const { supervisor, shutdown } = await startUnitHost({
    config,
    directory,
    presence,
    isElsewhere: () => false,
    mayStart: () => true,
    log,
  });
  onTestFinished(() => supervisor.shutdown());
  const stopped = join(path, "stopped");
  const service = `ExecStart=/bin/sleep 1000\nExecStop=/bin/sh -c 'sleep 6; touch ${stopped}'`;
  await supervisor.load("db.service", `[Service]\n${service}\n[X-Flotilla]\nWhenCutOff=stop\n`);
  expect(await supervisor.start("db.service")).toBe("done");
  await shutdown();
  expect(existsSync(stopped)).toBe(true);
});
