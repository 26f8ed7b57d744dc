// Makes a release store each kind of data that it has. Add the new kinds of a release here.
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import { untilRunIn } from "../../observe.js";
import { isSince, type Recording } from "./archive.js";
import { callStore } from "./observe.js";
import { filesOf, HTPASSWD, IMAGE } from "./projects.js";
import { type FixedMachine, type FixedSite, FLAGS } from "./site.js";

/** The first release has no `init`, so its daemon gets its settings at each start. */
export const WITHOUT_INIT = ["--name=n1", "--machine-ttl=20"];
/** Writes the command that gives the laptop a context. A certificate is valid for ten years at most. */
export const ISSUE_CONTEXT =
  "flotilla context create laptop --role=admin --expires=3600d | grep -o 'flotilla context import.*' >import.sh";
const RELEASE_FILE = "flotilla-9.0.0-linux-x64.tar.gz";

/** The settings of the cluster, each with the first release that has it. */
const SETTINGS = [
  ["0.1.0", "echo hello | flotilla config set banner -"],
  ["0.1.0", `echo '${HTPASSWD}' | flotilla secret set users -`],
  ["0.1.0", ISSUE_CONTEXT],
  [
    "0.1.0",
    "flotilla machine token create --expires=360d | grep -o 'flotillad join [^ ]*' >join.sh",
  ],
  [
    "0.1.0",
    "COSIGN_PASSWORD= flotilla trust keygen; flotilla trust add cosign.pub --prefix=registry.test/team",
  ],
  [
    "0.1.0",
    "flotilla submit units/scaled@.service; flotilla autoscale set scaled@ --min=1 --max=1 --cpu=80",
  ],
  ["0.1.0", "flotilla pool create spare --provider=local --directory=/srv/pool --add-delay=24h"],
  // A login is checked at its registry.
  ["0.1.0", "busybox httpd -p 127.0.0.1:5999 -h registry >/dev/null 2>&1"],
  ["0.1.0", "echo secret | flotilla image login -u anna --password-stdin localhost:5999"],
  ["0.1.0", "flotilla update keygen update; flotilla update trust update.pub"],
  [
    "0.1.0",
    `tar -czf ${RELEASE_FILE} units; flotilla update sign --signing-key=update.key --out=9.release ${RELEASE_FILE}`,
  ],
  ["0.1.0", `flotilla update publish 9.release; rm 9.release ${RELEASE_FILE}`],
  ["0.2.0", "flotilla alert add http://127.0.0.1:9/alerts"],
  ["0.2.0", "flotilla ingress address add 10.77.0.100 --no-block"],
  [
    "0.2.0",
    "flotilla project create team; flotilla token create team --role=deploy --project=team",
  ],
  ["0.3.0", "flotilla ingress settings --trusted-proxies=198.51.100.0/24"],
  ["0.6.0", "flotilla dashboard expose dashboard.test --tls=internal"],
];

/** Fills a site with the programs of one release. A failed command fails the test, after the others have run. */
export class Filler {
  readonly #site: FixedSite;
  readonly #version: string;
  readonly #manager: FixedMachine;

  constructor(site: FixedSite, manager: FixedMachine, version: string) {
    this.#site = site;
    this.#manager = manager;
    this.#version = version;
  }

  /** Stores all data, and makes the backup. */
  async fill(): Promise<Recording["tokens"]> {
    this.#writeFiles();
    if (this.#has("0.1.0")) {
      await this.#manager.launch(["init", "--foreground", ...FLAGS], /^flotillad join /m);
    } else {
      await this.#startFromSnapshot();
    }
    const tokens = await this.#storeUnitsAndTokens();
    if (this.#has("0.1.0")) {
      for (const [first, script] of SETTINGS) await this.#since(first, script);
      const [worker, laptop] = [await this.#site.boot("n2"), await this.#site.boot("laptop")];
      await this.#deploy(laptop);
      await this.#writeData();
      await this.#join(worker);
    }
    await this.#backUp();
    return tokens;
  }

  /** Starts a deployment that waits until the file `open` is in its volume. */
  async leaveDeploymentOpen(): Promise<void> {
    if (!this.#has("0.3.0")) return;
    void this.#manager.run("cd open; flotilla compose up -d");
    await untilRunIn(this.#manager.api, "open-job@1", "true");
  }

  #has(first: string): boolean {
    return isSince(this.#version, first);
  }

  async #since(first: string, script: string, machine = this.#manager): Promise<void> {
    if (!this.#has(first)) return;
    const { code, stdout, stderr } = await machine.run(script);
    console.log(`${this.#version}: ${script}${code === 0 ? "" : `\nFAILED ${stdout}${stderr}`}`);
    expect.soft(code, script).toBe(0);
  }

  #writeFiles(): void {
    const { shared } = this.#site;
    for (const [path, content] of Object.entries(filesOf(this.#version))) {
      mkdirSync(dirname(join(shared, path)), { recursive: true });
      writeFileSync(join(shared, path), content);
    }
    mkdirSync(join(shared, "image/root/bin"));
    for (const program of [
      "sh",
      "cat",
      "chmod",
      "chown",
      "find",
      "httpd",
      "sleep",
      "sort",
      "stat",
      "tee",
    ]) {
      symlinkSync("/usr/bin/busybox", join(shared, "image/root/bin", program));
    }
  }

  /** A restore writes a Raft snapshot, so the directory gets both a snapshot and a log after it. */
  async #startFromSnapshot(): Promise<void> {
    const manager = this.#manager;
    await manager.start(...WITHOUT_INIT);
    await manager.ok(
      "/mnt/bin/flotilla kv put /app/early 'in the snapshot'; /mnt/bin/flotilla kv save early.db",
    );
    await manager.stop();
    const restore = `flotillad --data-dir=/var/lib/flotilla ${WITHOUT_INIT.join(" ")} --restore=early.db`;
    await manager.ok(`rm -r /var/lib/flotilla/store; ${restore}; rm early.db`);
    await manager.start(...WITHOUT_INIT);
  }

  async #storeUnitsAndTokens(): Promise<Recording["tokens"]> {
    const manager = this.#manager;
    const units = `cd units; flotilla submit web@.service; flotilla load later.service
      flotilla start web@1 plain.service job.service later.timer
      flotilla deploy --healthy=0 next/web@.service`;
    await this.#since("0.0.0", units);
    // Before 0.7.0, `kv` needs the installed Node.
    await this.#since("0.0.0", "/mnt/bin/flotilla kv put /app/greeting 'grüß dich'");
    const [{ id }] = await manager.api.machines();
    const patch = [{ op: "add", path: `/${id}/metadata/rack`, value: "a" }];
    expect((await manager.fetch("/fleet/v1/machines", patch, "PATCH")).ok).toBe(true);

    const valid = await manager.api.createToken({ name: "ci", role: "deploy" });
    const revoked = await manager.api.createToken({ name: "leaked", role: "admin" });
    await this.#since("0.0.0", "flotilla token revoke leaked");
    return { valid: valid.token, revoked: revoked.token };
  }

  async #deploy(laptop: FixedMachine): Promise<void> {
    await this.#since("0.1.0", `flotilla image build -t ${IMAGE} image`);
    await this.#since("0.1.0", "cd shop; flotilla compose up -d");
    await this.#since("0.1.0", "flotilla ingress ca >ingress-ca.pem");
    await this.#since("0.1.0", "sh import.sh; cd blog; flotilla compose up -d", laptop);
    const keep = "flotilla exec idle-web@1 -- sh -c 'echo kept >/kept/rows'";
    await this.#since("0.1.0", `cd idle; flotilla compose up -d; ${keep}; flotilla compose down`);
    // The `down` of 0.3.0 has deleted the variables that this checkpoint needs.
    const again = "echo V=2 >.env; flotilla compose up -d --checkpoint; flotilla compose down";
    await this.#since("0.3.0", `cd idle; ${again}`);
    const fail = "if flotilla compose -f failing.yaml up -d; then false; fi";
    await this.#since("0.4.0", `cd held; flotilla compose up -d; ${fail}`);
    await this.#since("0.6.0", "flotilla start --wait board/");
  }

  /** Writes other words before the checkpoint, before the snapshot and at the end. */
  async #writeData(): Promise<void> {
    const { api } = this.#manager;
    const write = (word: string) =>
      untilRunIn(api, "shop-db@1", `echo ${word} | tee /plain/rows /pooled/rows /anonymous/rows`);
    await write("checkpointed");
    const checkpoint = this.#has("0.3.0") ? "--checkpoint" : "";
    await this.#since("0.1.0", `cd shop; echo V=2 >.env; flotilla compose up -d ${checkpoint}`);
    await write("snapshotted");
    await this.#since("0.2.0", "flotilla volume snapshot create shop_pooled >snapshot-id");
    await write("current");
    await untilRunIn(api, "shop-db@1", "chown 70:71 /plain/rows; chmod 640 /plain/rows");
    await untilRunIn(api, "shop-cache@1", "echo current >/copied/rows");
    for (const unit of ["shop-web@1", "blog-web@1"]) {
      await untilRunIn(api, unit, "echo current >/data/rows");
    }
    if (this.#has("0.6.0")) await untilRunIn(api, "board", "echo current >/board/rows");
  }

  /** The worker joins last, so that it has only the standby. */
  async #join(worker: FixedMachine): Promise<void> {
    const token = (await worker.ok("cat join.sh")).trim().split(" ").at(-1);
    const args = ["join", token, "--foreground", "--ingress=false", ...FLAGS];
    await worker.launch(args, / of cluster /);
    if (this.#has("0.2.0")) await untilStandbyIsCurrent(this.#manager);
  }

  async #backUp(): Promise<void> {
    await this.#since("0.0.0", "mkdir backup");
    if (this.#has("0.2.0")) {
      // A backup's copy of the store is encrypted, so its history would be most of the fixture.
      const { header } = await callStore(this.#manager, "range", { key: btoa("/") });
      await callStore(this.#manager, "compaction", { revision: header.revision, physical: true });
      const settings = "--password-file=backup/password --schedule=2199-01-01";
      const configure = `flotilla backup configure /srv/backup/repository ${settings}`;
      await this.#since("0.2.0", `echo horse >backup/password; ${configure}; flotilla backup run`);
      return;
    }
    await this.#since("0.0.0", "/mnt/bin/flotilla kv save backup/store.db");
    await this.#since("0.1.0", "flotilla secret key export backup/cluster.key");
    await this.#since("0.1.0", "flotilla volume backup --live shop_plain backup/plain.tar");
  }
}

/** Waits until the worker has the newest data of the volume with a standby. */
export async function untilStandbyIsCurrent({ api }: FixedMachine): Promise<void> {
  const isCurrent = async () =>
    (await api.volumes.list()).some(
      ({ name, standby }) => name === "shop_copied" && standby?.state === "current",
    );
  await waitFor("the standby", isCurrent, { intervalMs: 500, timeoutMs: 180_000 });
}
