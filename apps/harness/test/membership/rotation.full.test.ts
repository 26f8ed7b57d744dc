import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { get } from "node:https";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createClient } from "@flotilla/client";
import { connect } from "@flotilla/kv/client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FLOTILLA, waitFor } from "../../src/index.js";
import { run } from "../run.js";
import { printed, service, sha256 } from "../secrets/support.js";
import { type Machine, Site } from "./machines.js";

const hasRestic = spawnSync("restic", ["version"]).status === 0;
const UNIT = service("printenv TOKEN | sha256sum", "Secret=token,type=env,target=TOKEN");
const text = (file) => readFileSync(file, "utf8");
const site = new Site();
const file = (name) => join(site.root, name);
const receiver = createServer((_, response) => response.end());

/** A computer with one imported context. */
class Laptop {
  readonly home = mkdtempSync(file("laptop-"));

  flotilla(...args: string[]) {
    const env = { XDG_CONFIG_HOME: this.home };
    return run(process.execPath, [FLOTILLA, ...args], { env, timeoutMs: 180_000 });
  }

  async ok(...args: string[]) {
    const result = await this.flotilla(...args);
    expect(result, result.stderr).toMatchObject({ code: 0 });
    return result.stdout;
  }

  get files() {
    const { current, contexts } = JSON.parse(text(join(this.home, "flotilla/contexts.json")));
    const { caFile, certFile, keyFile } = contexts[current];
    return { caFile, certFile, keyFile };
  }

  /** Reads the files for each client, as each command does. */
  api(machine: Machine) {
    return createClient({ endpoints: [machine.addresses.api], tls: pemOf(this.files) });
  }

  static async of(manager: Machine, ...args: string[]) {
    const laptop = new Laptop();
    const { bundle } = JSON.parse(await manager.ok("context", "create", ...args, "-o", "json"));
    await laptop.ok("context", "import", bundle);
    return laptop;
  }
}

function pemOf({ caFile, certFile, keyFile }) {
  return { ca: text(caFile), cert: text(certFile), key: text(keyFile) };
}

/** Whether a port of the store answers a client with this certificate. */
function admits(url: string, tls): Promise<boolean> {
  return new Promise((resolve) => {
    get(`${url}/version`, { ...tls, agent: false }, (response) =>
      resolve(response.resume().statusCode === 200),
    ).on("error", () => resolve(false));
  });
}

const tokenOf = async (manager: Machine) =>
  (await manager.api.membership.createJoinToken({ role: "worker" })).token;
const codesOf = async (machine: Machine) =>
  (await machine.api.doctor()).findings.map(({ code }) => code);
const issuerOf = (machine: Machine) => /OU=CA \d+/.exec(machine.certificate.issuer)?.[0];

describe("rotation of the cluster key and the CA", { timeout: 600_000 }, () => {
  let a: Machine;
  let b: Machine;
  let off: Machine;
  let worker: Machine;
  let admin: Laptop;
  let ci: Laptop;
  let forgotten: Laptop;
  let firstToken: string;
  let oldToken: string;
  let old: { manager; admin; key: string; peerKey: string };

  const stored = async (key) => {
    await using kv = connect({ endpoints: [a.addresses.clientUrl], tls: a.tls, timeoutMs: 60_000 });
    return Buffer.from((await kv.get(key)).value).toString();
  };

  beforeAll(async () => {
    // Neither a lease nor an election may end because the host stalls.
    const add = (name) => site.local(name, "--machine-ttl=600", "--election-timeout=3000");
    [a, b, off, worker] = [await add("a"), await add("b"), await add("off"), await add("worker")];
    firstToken = await a.init();
    await Promise.all([b.join(firstToken), off.join(firstToken)]);
    await worker.join(firstToken);
    await a.sees("voter up", "voter up", "voter up", "worker up");
    await a.api.secrets.set("secret", "token", "first");
    await a.api.secrets.set("config", "settings", "before");
    const content = `${UNIT}[X-Fleet]\nGlobal=true\n`;
    await a.api.put("global.service", { content, desired: "launched" });
    await a.pidsOf("global.service", 4);
    [admin, ci, forgotten] = await Promise.all([
      Laptop.of(a, "laptop", "--role=admin"),
      Laptop.of(a, "ci", "--role=deploy", "--project=shop"),
      Laptop.of(b, "forgotten"),
    ]);
    oldToken = await tokenOf(a);
    await once(receiver.listen(0, "127.0.0.1"), "listening");
    await a.ok("alert", "add", `http://127.0.0.1:${receiver.address().port}/`, "--name=ops");
    await a.ok("kv", "save", file("before.db"));
    if (hasRestic) {
      writeFileSync(file("password"), "correct horse\n");
      await a.ok("backup", "configure", file("repository"), "--password-file", file("password"));
      await a.ok("backup", "run");
    }
    old = {
      manager: pemOf(b.tls),
      admin: pemOf(admin.files),
      key: await a.api.secrets.exportKey(),
      peerKey: await stored("/flotilla/peer-key"),
    };
    writeFileSync(file("old.key"), old.key);
  }, 600_000);

  afterAll(async () => {
    await site[Symbol.asyncDispose]();
    receiver.close();
  });

  it("drops no request and restarts no unit, with one manager off", async () => {
    await off.stop();
    const pids = await a.pidsOf("global.service", 3);
    await using kv = connect({
      endpoints: [a.addresses.clientUrl, b.addresses.clientUrl],
      tls: admin.files,
      timeoutMs: 20_000,
    });
    const requests = [
      (n) => admin.api(a).secrets.set("config", `load-${n % 3}`, `value ${n}`),
      async () => expect(String(await admin.api(b).secrets.readConfig("settings"))).toBe("before"),
      // Machines call each other for this one.
      async () =>
        expect(await admin.api(b).status("global.service")).toMatchObject(
          Array(3).fill({ active: "active" }),
        ),
      () => admin.api(worker).machines(),
      () => ci.api(a).machines(),
      (n) => kv.put("load", String(n)),
    ];
    const failures = [];
    let isOver = false;
    const counts = requests.map(async (request, which) => {
      let n = 0;
      for (; !isOver && n < 5_000; n++) {
        await request(n).catch((error) =>
          failures.push(`${new Date().toISOString()} ${which}: ${error.message} ${error.details}`),
        );
        await sleep(300);
      }
      return n;
    });
    try {
      expect(await admin.ok("secret", "key", "rotate")).toContain("Manager off is down");

      const waiting = await admin.flotilla("machine", "ca", "rotate");
      expect(waiting.code).toBe(1);
      expect(waiting.stderr.match(/(machine|context) \S+(?= is down| \()/g)).toEqual([
        "machine off",
        "context admin",
        "context ci",
        "context forgotten",
      ]);
      expect(await codesOf(a)).toContain("ca-rotation-unfinished");
      expect((await ci.flotilla("list-units")).stderr).toContain("flotilla context renew");
      await Promise.all([ci.ok("context", "renew"), a.ok("context", "renew")]);

      const summary = await admin.ok("machine", "ca", "rotate", "--force");
      expect(summary).toContain("Machine off has missed it");
      expect(summary.match(/Context \S+/g)).toEqual(["Context forgotten"]);
    } finally {
      isOver = true;
    }
    expect(Math.min(...(await Promise.all(counts)))).toBeGreaterThan(3);
    expect(failures, failures.join("\n")).toEqual([]);
    expect(await a.pidsOf("global.service", 3)).toEqual(pids);
    expect([a, b, worker].map(issuerOf)).toEqual(Array(3).fill("OU=CA 2"));
    expect(await codesOf(a)).toEqual(
      expect.arrayContaining(["ca-outdated", "contexts-locked-out"]),
    );
  });

  it("takes the manager back, even if the quorum depends on it", async () => {
    await b.stop();
    // A boot script repeats the join command, whose token pins the old CA.
    off.launch("join", firstToken);
    await waitFor("the quorum", () => a.api.secrets.set("config", "returned", "yes"));
    b.start();
    await a.sees("voter up", "voter up", "voter up", "worker up");
    await waitFor("its report", async () => !(await codesOf(a)).includes("ca-outdated"));
    expect(text(off.tls.caFile)).toBe(text(a.tls.caFile));
    expect(String(await off.api.secrets.readConfig("settings"))).toBe("before");
    await a.pidsOf("global.service", 4);
  });

  it("leaves nothing that the old CA or the old key opens", async () => {
    const ca = text(a.tls.caFile);
    for (const machine of [a, b, off, worker]) {
      const endpoints = [machine.addresses.api];
      const client = createClient({ endpoints, tls: { ...old.admin, ca } });
      await expect(client.machines()).rejects.toMatchObject({ status: 401 });
      await expect(createClient({ endpoints, tls: old.admin }).machines()).rejects.toMatchObject({
        code: "unreachable",
      });
      if (machine === worker) continue;
      for (const url of [machine.addresses.clientUrl, machine.addresses.peerUrl]) {
        expect(await admits(url, pemOf(b.tls)), url).toBe(true);
        expect(await admits(url, { ...old.manager, ca }), url).toBe(false);
      }
      expect(text(join(machine.data, "pki/ca.key")).match(/BEGIN/g)).toHaveLength(1);
    }
    const late = await site.local("late");
    expect((await late.setUp("join", oldToken)).stderr).toContain("not the cluster that issued");
    expect(await a.api.membership.joinTokens()).toEqual([]);
    expect(await stored("/flotilla/peer-key")).not.toBe(old.peerKey);

    await using kv = connect({ endpoints: [a.addresses.clientUrl], tls: a.tls, timeoutMs: 60_000 });
    const { kvs } = await kv.range("/flotilla.private/", { prefix: true });
    const keyIds = kvs.flatMap(({ value }) =>
      value[0] === 1 ? Buffer.from(value).toString("hex", 1, 9) : [],
    );
    expect([...new Set(keyIds)]).toEqual([(await a.api.secrets.keyRotation()).key]);
    expect(old.key).not.toContain(keyIds[0]);
    await a.ok("alert", "test");
    await waitFor("the receiver on the managers' disks", () =>
      [a, b, off].every(({ data }) => {
        const [{ sealedUrl }] = JSON.parse(text(join(data, "alerts.json")));
        return Buffer.from(sealedUrl, "base64").toString("hex", 1, 9) === keyIds[0];
      }),
    );
  });

  it("keeps a renewed context's project, and explains a context that is locked out", async () => {
    await ci.ok("list-units");
    expect(text(ci.files.caFile)).toBe(text(a.tls.caFile));
    await expect(ci.api(b).membership.members()).rejects.toThrow("shop");
    expect(await admits(a.addresses.clientUrl, pemOf(ci.files))).toBe(false);
    const { stderr } = await forgotten.flotilla("list-units");
    expect(stderr).toMatch(
      /hint: the cluster has rotated its CA.* context create forgotten --role/,
    );
    expect(stderr).not.toMatch(/--ca-file|context renew/);
    await a.ok("context", "revoke", "forgotten");
    expect(await codesOf(a)).not.toContain("contexts-locked-out");
  });

  it("resumes after the loss of the leader, and takes back a worker that was off", async () => {
    await worker.stop();
    cpSync(join(worker.data, "pki"), file("worker-pki"), { recursive: true });
    // The request of a command that is interrupted at once.
    await a.api.membership.rotateCa({});
    const { leader } = (await a.api.cluster()).store;
    const lost = [a, b, off].find(({ name }) => name === leader);
    await lost.daemon.kill();
    lost.start();
    await a.sees("voter up", "voter up", "voter up", "worker down");
    expect(await admin.ok("machine", "ca", "rotate", "--force")).toContain("Only CA 3 is valid");

    worker.start();
    await a.sees("voter up", "voter up", "voter up", "worker up");
    expect([a, b, off, worker].map(issuerOf)).toEqual(Array(4).fill("OU=CA 3"));
    const content = `${UNIT}[X-Fleet]\nMachineID=${worker.id}\n`;
    await a.api.put("late.service", { content, desired: "launched" });
    await printed(a, "late.service", sha256("first\n"));

    // A join token is the other way back, and keeps the machine's identity and data.
    const { id } = worker;
    await worker.stop();
    cpSync(file("worker-pki"), join(worker.data, "pki"), { recursive: true });
    expect(await worker.setUp("join", await tokenOf(a))).toMatchObject({ code: 0 });
    expect([worker.id, issuerOf(worker)]).toEqual([id, "OU=CA 3"]);
  });

  it("restores the backups from before the rotations", async () => {
    await a.api.secrets.set("config", "settings", "after");
    await a.ok("secret", "key", "export", file("new.key"));
    if (hasRestic) expect(await a.ok("backup", "verify")).not.toBe("");
    await site.stopAll();
    const sources = [
      ["--restore-from", file("repository"), "--password-file", file("password")],
      ["--restore", file("before.db"), "--cluster-key", file("old.key")],
      ["--restore", file("before.db"), "--cluster-key", file("new.key")],
    ];
    for (const source of sources.slice(hasRestic ? 0 : 1)) {
      const restored = await site.local("restored");
      await restored.init(...source);
      expect(String(await restored.api.secrets.readConfig("settings"))).toBe("before");
      // Only the repository knows of the rotations.
      expect(text(restored.tls.caFile) === old.admin.ca).toBe(source[0] === "--restore");
      await restored.stop();
    }
  });
});
