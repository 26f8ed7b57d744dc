// `flotillad uninstall` on a stopped machine. ssh-setup.full.test.ts has a running one, with systemd.
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canCreateNetworks } from "@flotilla/test-support";
import { describe, expect, it, onTestFinished } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { runIsolated } from "./isolated.js";

const ID = "0123456789abcdef0123456789abcdef";

function stoppedMachine() {
  const root = mkdtempSync(join(tmpdir(), "flotilla-uninstall-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [data, logs] = [join(root, "my data"), join(root, "log")];
  const accessLog = join(logs, `flotilla-caddy-${ID}`);
  for (const path of [data, accessLog]) mkdirSync(path, { recursive: true });
  writeFileSync(join(data, "machine-id"), `${ID}\n`);
  writeFileSync(join(accessLog, "access.log"), "{}\n");
  const isolated = (...command: string[]) => runIsolated(root, logs, command);
  const flotillad = [process.execPath, join(REPOSITORY, "bin/flotillad")];
  const uninstall = (...flags: string[]) =>
    isolated(...flotillad, "uninstall", `--data-dir=${data}`, ...flags);
  const left = () => [data, accessLog].filter((path) => existsSync(path));
  return { root, data, flotillad, isolated, uninstall, left };
}

describe.runIf(canCreateNetworks())("uninstall", { timeout: 120_000 }, () => {
  it("names the access log, and a way to delete the data that needs no flotillad", async () => {
    const { isolated, uninstall, left } = stoppedMachine();
    const { stdout, stderr } = await uninstall();
    expect(stdout, stderr).toContain(`Kept the access log in /var/log/flotilla-caddy-${ID}.`);
    expect(left()).toHaveLength(2);
    const [, command] = /^To delete the data later.*, run: (rm .*)$/m.exec(stdout);
    expect(await isolated("sh", "-c", command)).toMatchObject({ code: 0 });
    expect(left()).toEqual([]);
  });

  it("deletes the access log with the data", async () => {
    const { uninstall, left } = stoppedMachine();
    expect(await uninstall("--delete-data")).toMatchObject({ code: 0, stderr: "" });
    expect(left()).toEqual([]);
  });

  it("names the machine by its ID, because a replacement may have its name", async () => {
    const { data, uninstall } = stoppedMachine();
    const setup = { command: "join", options: { name: "server3" } };
    writeFileSync(join(data, "setup.json"), JSON.stringify(setup));
    expect((await uninstall()).stdout).toContain(`run: flotilla machine remove ${ID}\n`);
  });

  it("removes the service that a move from Docker has added", async () => {
    const { root, uninstall } = stoppedMachine();
    const unit = join(root, "etc/systemd/system/flotilla-subnets.service");
    mkdirSync(join(unit, ".."), { recursive: true });
    writeFileSync(unit, "");
    await uninstall(`--system-root=${root}`);
    expect(existsSync(unit)).toBe(false);
  });

  it("fails with the right command if the machine has another data directory", async () => {
    const { root, data, flotillad, isolated, left } = stoppedMachine();
    const units = join(root, "etc/systemd/system");
    mkdirSync(units, { recursive: true });
    writeFileSync(
      join(units, "flotillad-01234567.service"),
      `ConditionPathExists=${data}/setup.json\n`,
    );
    const { code, stderr } = await isolated(...flotillad, "uninstall", `--system-root=${root}`);
    expect(stderr).toContain(`flotillad uninstall --data-dir '${data}'`);
    expect(code).toBe(2);
    expect(left()).toHaveLength(2);
  });
});
