import { existsSync, readdirSync, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { DEBIAN_ETCD, freePorts, waitFor } from "../../src/index.js";
import { Site } from "../membership/machines.js";
import { startEtcd } from "../operations/external-etcd.js";
import { storeOf } from "../operations/support.js";
import { run } from "../run.js";
import { ETCDCTL, has } from "../support.js";

const DEPLOYMENT_KEY = "/flotilla/deployments/shop/old";
/** An `up` of 0.7.0, whose `intent` a migration deletes. */
const OLD_UP =
  '{"action":"up","author":"ann","at":1,"phase":"done","warnings":[],"tasks":[],"intent":{"change":"none","services":[],"isWholeProject":true,"unawaited":[]}}';
const PROJECT =
  '{"createdAt":1799500689735,"grants":{"hosts":[],"ports":[],"volumes":[],"secrets":[],"configs":[],"networks":[],"images":[]},"limits":{}}';
const ACCESS = [
  "user add root:root",
  "user grant-role root root",
  "user add app:secret",
  "role add app",
  "role grant-permission app --prefix readwrite /flotilla",
  "role grant-permission app --prefix readwrite /skydns/",
  "user grant-role app app",
  "auth enable",
];

describe.runIf(has(DEBIAN_ETCD) && has(ETCDCTL))("with the documented user of an etcd", () => {
  it("a migration saves the cluster's keys, --restore puts them back, and they expire", async () => {
    const { etcd, kv } = await startEtcd(["--bcrypt-cost=4"]);
    await kv.put("/other", "before");
    await kv.put("/flotilla/projects/shop", PROJECT);
    await kv.put(DEPLOYMENT_KEY, OLD_UP);
    await kv.put("/flotilla.private/binary", Uint8Array.of(0, 255, 10));
    await kv.put("/flotilla/empty", "");
    async function etcdctl(line: string): Promise<string> {
      const result = await run(ETCDCTL, [`--endpoints=${etcd.endpoints}`, ...line.split(" ")]);
      expect(result, result.stderr).toMatchObject({ code: 0 });
      return result.stdout;
    }
    for (const line of ACCESS) await etcdctl(line);
    const asRoot = (line: string) => etcdctl(`--user=root:root ${line}`);
    const stored = async (key: string) => JSON.parse(await asRoot(`get -w json ${key}`)).kvs?.[0];

    await using site = new Site();
    const [port] = await freePorts(1);
    const login = ["--store-username=app", "--store-password=secret"];
    const flags = ["--name=n1", `--listen-api=127.0.0.1:${port}`, "--network=false"];
    const machine = site.add("n1", { flags: [...flags, `--store=${storeOf(etcd)}`, ...login] });
    await machine.init();
    const isMigrated = async () => !atob((await stored(DEPLOYMENT_KEY)).value).includes("intent");
    await waitFor("the migration", isMigrated);
    const directory = join(machine.data, "migration-backups");
    const file = join(directory, readdirSync(directory)[0]);
    const text = readFileSync(file, "utf8");
    expect(Object.keys(JSON.parse(text)).filter((key) => !/^\/flotilla[/.]/.test(key))).toEqual([]);

    await machine.stop();
    const [binary, cluster] = [
      await stored("/flotilla.private/binary"),
      await stored("/flotilla/cluster"),
    ];
    await asRoot("del /flotilla.private/binary");
    await asRoot("del /flotilla/empty");
    for (const key of ["/other", "/flotilla/later"]) await asRoot(`put ${key} after`);
    const restore = (from: string) =>
      machine.flotillad(`--data-dir=${machine.data}`, "--restore", from);

    const wrong = join(site.root, "wrong.json");
    writeFileSync(wrong, text.slice(0, -10));
    expect((await restore(wrong)).stderr).toContain("it is not complete JSON");
    writeFileSync(wrong, JSON.stringify({ "/flotilla/cluster": btoa("another") }));
    expect((await restore(wrong)).stderr).toContain("is not a backup of cluster");
    await asRoot("put /flotilla/machines/other {}");
    expect((await restore(file)).stderr).toContain("machines of the cluster are still up");
    await asRoot("del /flotilla/machines/other");
    await waitFor("the lease to end", async () => !(await stored("--prefix /flotilla/machines/")));

    const restored = await restore(file);
    expect(restored, restored.stderr).toMatchObject({ code: 0 });
    expect(await stored(DEPLOYMENT_KEY)).toMatchObject({ value: btoa(OLD_UP) });
    expect(await stored("/flotilla.private/binary")).toMatchObject({ value: binary.value });
    expect(await stored("/flotilla/empty")).toBeDefined();
    expect(await stored("/flotilla/later")).toBeUndefined();
    expect(await stored("/flotilla/cluster")).toEqual(cluster);
    expect(await stored("/other")).toMatchObject({ value: btoa("after") });

    machine.start();
    await waitFor("the second migration", isMigrated);
    await machine.stop();
    utimesSync(file, 0, 0);
    machine.start();
    await waitFor("the backup to expire", () => !existsSync(file));
  });
});
