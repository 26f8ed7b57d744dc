import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FlotillaCluster, freePorts, Member, waitFor } from "../../src/index.js";
import {
  cachedOn,
  containing,
  filesBelow,
  flotilla,
  journalOf,
  keyFile,
  memoryOf,
  printed,
  randomText,
  service,
  sha256,
} from "./support.js";

// The tests form one story on three managers and a worker, all set up with flags only.
const FLAGS = ["--machine-ttl=120"];
const password = randomText();
const binary = Buffer.concat([Buffer.of(0, 255, 10, 13), randomBytes(60)]);
const token = `${randomText()} $HOME %i "quoted"\nsecond line`;
const settings = `listen ${randomText()};\r\n`;
const rotated = [randomText(), randomText(), `bad-${randomText()}`];

let directory: string;
let cluster: FlotillaCluster;
let manager: Member;
let worker: Member;
let onWorker: string;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "flotilla-secrets-test-"));
  cluster = await FlotillaCluster.start({ directory, flags: FLAGS });
  [manager] = cluster.members;
  const [api, dns] = await freePorts(2);
  const store = cluster.members.map(({ ports }) => `127.0.0.1:${ports.client}`).join(",");
  const flags = [`--store=etcd://${store}`, "--cluster-id=flotilla", ...FLAGS];
  worker = new Member("worker", directory, { client: 0, peer: 0, api, dns }, flags);
  worker.start();
  await worker.ready();
  onWorker = `[X-Fleet]\nMachineID=${await worker.machineId()}`;
});

afterAll(async () => {
  for (const member of cluster?.members ?? []) if (member.running) member.process.resume();
  if (worker?.running) await worker.stop();
  await cluster?.stopAll();
  rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
});

const start = (name, content) => manager.api.put(name, { content, desired: "launched" });
const listed = async (name) =>
  (await manager.api.secrets.list("secret")).find((secret) => secret.name === name);

describe("secrets on a cluster", () => {
  it("puts the key on two managers before it acknowledges, and never on a worker", async () => {
    const set = flotilla(manager, ["secret", "set", "password", "-"], password);
    expect(set).toMatchObject({ code: 0, stdout: "Set secret password (version 1)\n" });
    expect(cluster.members.filter(keyFile).length).toBeGreaterThanOrEqual(2);
    await waitFor("the key on all managers", () => cluster.members.every(keyFile));
    expect(new Set(cluster.members.map(keyFile)).size).toBe(1);
    expect(statSync(join(manager.directory, "secrets.key")).mode & 0o777).toBe(0o600);

    const body = JSON.stringify({ machine: await worker.machineId(), revision: 1 });
    const headers = { "content-type": "application/json" };
    const request = { method: "POST", headers, body };
    const asked = await manager.fetch("/flotilla/v1/local/secrets/key", request);
    expect(await asked.text()).toContain("is not a manager");
    expect(keyFile(worker)).toBeUndefined();
  });

  it("stores binary config files and reads them back", async () => {
    expect(flotilla(manager, ["config", "set", "blob", "-"], binary).code).toBe(0);
    expect(flotilla(cluster.members[1], ["config", "get", "blob"]).bytes).toEqual(binary);
    expect(flotilla(worker, ["config", "ls"]).stdout).toMatch(/^blob\s+1\s+64\s/m);
    expect(await manager.api.secrets.set("config", "blob", binary)).toMatchObject({
      changed: false,
      version: 1,
    });
  });

  it("refuses bad input and stores nothing", async () => {
    const large = flotilla(manager, ["secret", "set", "large", "-"], Buffer.alloc(512_001));
    expect(large.stderr).toContain("larger than the limit of 500 KiB");
    expect(flotilla(manager, ["secret", "set", "empty", "-"]).stderr).toContain("--allow-empty");
    const { secrets } = manager.api;
    await expect(secrets.set("secret", "large", Buffer.alloc(512_001))).rejects.toThrow("limit");
    await expect(secrets.set("secret", "a/b", "x")).rejects.toThrow("is not a secret name");
    await expect(start("none.service", service("true", "Secret=nothing"))).rejects.toThrow(
      "secret nothing does not exist",
    );
    expect((await secrets.list("secret")).map(({ name }) => name)).toEqual(["password"]);
    expect(await manager.api.units()).toEqual([]);
  });

  it.runIf(canMount)("delivers credentials, files and variables to the unit's user", async () => {
    await manager.api.secrets.set("secret", "binary", binary);
    await manager.api.secrets.set("secret", "token", token);
    await manager.api.secrets.set("config", "settings", settings);
    const file = join(directory, "..", `${directory.split("/").at(-1)}.conf`);
    const script = [
      "sha256sum $CREDENTIALS_DIRECTORY/password $CREDENTIALS_DIRECTORY/renamed",
      `sha256sum ${file}`,
      "printenv TOKEN | sha256sum",
      `stat -c "%%U %%a" $CREDENTIALS_DIRECTORY/password ${file}`,
      `stat -fc %%T $CREDENTIALS_DIRECTORY/password ${file}`,
      "echo finished",
    ].join("; ");
    const uses = [
      "Secret=password binary,target=renamed",
      "Secret=token,type=env,target=TOKEN",
      `Config=settings,target=${file},mode=0440`,
    ].join("\n");
    try {
      await start("all.service", service(script, uses, `User=nobody\n${onWorker}`));
      const journal = await printed(manager, "all.service", "finished");
      for (const value of [password, binary, settings, `${token}\n`]) {
        expect(journal).toContain(sha256(value));
      }
      expect(journal).toContain("nobody 400\nnobody 440\ntmpfs\ntmpfs");
    } finally {
      rmSync(file, { force: true });
    }
  });

  it("gives a machine only the secrets of its own units", async () => {
    await manager.api.secrets.set("secret", "rotating", rotated[0]);
    const script = "sha256sum $CREDENTIALS_DIRECTORY/password";
    await start("db.service", service(script, "Secret=password", `Restart=always\n${onWorker}`));
    await printed(manager, "db.service", sha256(password));
    expect(cachedOn(worker)).toContain("secret:password");
    expect(cluster.members.flatMap(cachedOn)).toEqual([]);

    const { stdout } = flotilla(manager, ["kv", "get", "/flotilla/secrets/rotating", "-o", "json"]);
    const [version] = JSON.parse(JSON.parse(stdout).kvs[0].value).versions;
    const machine = await worker.machineId();
    const asked = await manager.fetch("/flotilla/v1/local/secrets/values", {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ machine, revision: 1, id: `secret:rotating/${version}` }),
    });
    expect(await asked.text()).toContain(`no unit on machine ${machine} uses secret:rotating`);
  });

  it("rolls a change across a leader change, and rolls a bad value back", async () => {
    const script = [
      "grep -q ^bad- $CREDENTIALS_DIRECTORY/rotating && exit 1",
      "sha256sum $CREDENTIALS_DIRECTORY/rotating",
    ].join("; ");
    // The health check keeps the rollout from accepting a unit before it has read its value.
    const check = `[X-Health]\nExec=/bin/sh -c '! grep -q ^bad- $$CREDENTIALS_DIRECTORY/rotating'\nInterval=200ms\nTimeout=2min`;
    const content = service(script, "Secret=rotating", `${onWorker}\n${check}`);
    const instances = ["web@1.service", "web@2.service"];
    await manager.api.put("web@.service", { content, desired: "inactive" });
    for (const name of instances) await manager.api.put(name, { desired: "launched" });
    const reaches = (phase) =>
      waitFor(phase, async () => (await worker.api.rollout("web@.service")).phase === phase);

    // The change queues behind this deployment, which waits for its promotion.
    const second = { content: `# second\n${content}`, healthyMs: 0, canaries: 1 };
    await manager.api.putRollout("web@.service", second);
    await reaches("paused");
    const set = await manager.api.secrets.set("secret", "rotating", rotated[1]);
    expect(set.outdated).toEqual(["web@.service", ...instances]);
    const leader = await cluster.byMachine((await manager.api.cluster()).engine);
    await leader.stop();
    leader.start();
    await leader.ready();
    expect((await manager.api.rollout("web@.service")).phase).toBe("paused");
    await manager.api.turnRollout("web@.service", "promote");
    await waitFor("the new version", async () => (await listed("rotating")).outdated.length === 0);
    for (const name of instances) {
      await printed(manager, name, sha256(rotated[1]));
      expect((await manager.api.unit(name)).content).toMatch(/^# second/);
    }

    await manager.api.secrets.set("secret", "rotating", rotated[2]);
    await reaches("reverted");
    for (const name of instances) await printed(manager, name, sha256(rotated[1]));
    expect((await listed("rotating")).outdated).toEqual(["web@.service", ...instances]);
  });

  it("removes a secret only when no unit uses it, also from memory", async () => {
    const refused = flotilla(manager, ["secret", "rm", "rotating"]);
    expect(refused.stderr).toContain("used by web@.service, web@1.service, web@2.service");
    for (const name of ["web@1", "web@2", "web@"]) await manager.api.destroy(`${name}.service`);
    expect(flotilla(manager, ["secret", "rm", "rotating"]).code).toBe(0);
    await waitFor("tmpfs to be pruned", () => !cachedOn(worker).includes("secret:rotating"));
  });

  it("restarts a unit while no manager answers", async () => {
    const { mainPid } = (await manager.api.unit("db.service")).states[0];
    for (const member of cluster.members) member.process.pause();
    try {
      process.kill(mainPid, "SIGKILL");
      const hash = sha256(password);
      await waitFor("a second start", async () => {
        return (await journalOf(worker, "db.service")).split(hash).length > 2;
      });
    } finally {
      for (const member of cluster.members) member.process.resume();
    }
  });

  it("shows no value in a data directory, backup, log or API response", async () => {
    const backup = join(directory, "backup.db");
    await waitFor("a backup", () => flotilla(manager, ["kv", "save", backup]).code === 0);
    const responses = new Map();
    const { paths } = await (await manager.fetch("/flotilla/v1/openapi.json")).json();
    const units = (await manager.api.units()).map(({ name }) => name);
    const routes = Object.keys(paths).filter(
      (path) => paths[path].get && !/events|-key/.test(path),
    );
    const expanded = routes.flatMap((path) =>
      [...units, "password"].map((name) => path.replace(/{\w+}/g, name)),
    );
    for (const member of [manager, worker]) {
      for (const path of new Set([...expanded, "/fleet/v1/units"])) {
        responses.set(`${member.name} ${path}`, await (await member.fetch(path)).text());
      }
    }
    const files = filesBelow(directory);
    const values = [password, binary, token.slice(0, 30), settings.slice(0, 37), ...rotated];
    expect(containing(responses, values)).toEqual([]);
    expect(containing(files, values)).toEqual([]);

    const key = Buffer.from(keyFile(manager).trim().split(":")[2], "base64url");
    const keyFiles = cluster.members.map((member) => join(member.directory, "secrets.key"));
    expect(containing(new Map([...files, ...responses]), [key]).sort()).toEqual(keyFiles);

    // The search does find what is there.
    const found = containing(files, ["Secret=password"]);
    expect(found).toContain(backup);
    expect(found.some((path) => path.startsWith(join(manager.directory, "store")))).toBe(true);
    expect(containing(responses, ["Secret=password"])).not.toEqual([]);
    expect(containing(filesBelow(memoryOf(worker)), [password])).not.toEqual([]);
  });

  it("leaves nothing on tmpfs after a shutdown", async () => {
    await worker.stop();
    expect(memoryOf(worker)).toBeUndefined();
  });
});
