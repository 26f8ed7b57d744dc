import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import {
  assembleDebianRoot,
  hasDebianApplication,
} from "../../../../packages/container/test/debian-roots.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { run } from "../run.js";
import { untilFinished } from "../support.js";

const EXAMPLE = join(import.meta.dirname, "../../../../examples/postgres-ha");
const BIN = "/usr/lib/postgresql/15/bin";
const PYTHON_PACKAGES = `patroni python3-minimal python3.11-minimal libpython3.11-minimal libpython3.11-stdlib
  python3-etcd python3-dnspython python3-urllib3 python3-six python3-yaml python3-psycopg2 python3-psutil
  python3-dateutil python3-click python3-prettytable python3-wcwidth python3-cdiff python3-pkg-resources`;
const canRun =
  canRunNetworkCluster &&
  hasDebianApplication("postgres") &&
  [BIN, "/usr/bin/patroni", "/usr/lib/python3/dist-packages/etcd"].every(existsSync);
if (!canRun) console.warn("skipped: needs Debian 12's postgresql, patroni and python3-etcd");

/** Prints the keys that a container's credentials reach, and tries another project's name. */
const LIST_KEYS = `
import base64, json, os, urllib.request as http
def post(path, body, token=""):
    request = http.Request(os.environ["FLOTILLA_STORE_URL"] + "/v3/" + path, json.dumps(body).encode())
    if token: request.add_header("Authorization", token)
    try: return json.load(http.urlopen(request))
    except http.HTTPError as error: return json.load(error)
login = lambda name: post("auth/authenticate", {"name": name, "password": os.environ["FLOTILLA_STORE_PASSWORD"]})
kvs = post("kv/range", {"key": "AA==", "range_end": "AA=="}, login(os.environ["FLOTILLA_STORE_USER"])["token"])["kvs"]
print(json.dumps({"keys": [base64.b64decode(kv["key"]).decode() for kv in kvs], "other": login("other")}))
`;

/** Copies the example. Its image gets this machine's Debian packages in place of `apt-get install`. */
async function offlineExample(directory: string): Promise<string> {
  cpSync(EXAMPLE, directory, { recursive: true });
  const root = join(directory, "root");
  await assembleDebianRoot("postgres", root);
  const programs = ["pg_ctl", "pg_controldata", "pg_basebackup", "pg_rewind", "pg_waldump"];
  const script = `cd "$1"; shift
    { dpkg -L ${PYTHON_PACKAGES.replaceAll("\n", "")} | grep -E '^/usr/(bin|lib)/'; printf '%s\\n' "$@"; } |
      while read -r file; do [ ! -f "$file" ] || echo "$file"; done >../files
    { grep '\\.so$' ../files; printf '%s\\n' /usr/bin/python3 "$@"; } | xargs ldd | grep -o '/[^ ]* (0x' | cut -d' ' -f1 >../libraries
    sort -u ../files ../libraries | xargs cp -L --parents -t .
    cp -RL --parents /usr/lib/locale/C.utf8 .; rm ../files ../libraries`;
  const files = [...programs.map((name) => `${BIN}/${name}`), `${BIN}/../lib/libpqwalreceiver.so`];
  expect(await run("sh", ["-ec", script, "sh", root, ...files])).toMatchObject({ code: 0 });
  const dockerfile = readFileSync(join(EXAMPLE, "Dockerfile"), "utf8");
  const offline = dockerfile.replace(/^FROM .*\nRUN apt-get .*/, "FROM scratch\nCOPY root /");
  expect(offline).not.toContain("debian");
  writeFileSync(join(directory, "Dockerfile"), offline);
  return join(directory, "compose.yaml");
}

it.runIf(canRun)(
  "examples/postgres-ha loses no acknowledged row with its leader's machine, and reaches no other key",
  { timeout: 900_000 },
  async () => {
    const env = { POSTGRES_PASSWORD: "it's secret", REPLICATION_PASSWORD: "replicate" };
    const cluster = untilFinished(
      await startNetworkCluster({
        machines: 4,
        workers: 1,
        flags: ["--machine-ttl=10", "--ingress=false"],
        prepare: (machine) => Object.assign(machine.env, env),
      }),
    );
    // The members run on two managers and the worker.
    const [, ...hosts] = cluster.machines;
    await cluster.ok("cordon", "n1");
    const file = await offlineExample(join(cluster.root, "example"));
    const compose = (...args: string[]) => cluster.ok("compose", "-f", file, ...args);
    await compose("up", "-d");
    const names = ["pg1", "pg2", "pg3"];
    const units = (await cluster.api.states()).map(({ name }) => name);
    const unitOf = (member: string) => units.find((name) => name.includes(member));
    const machines = new Map();
    for (const name of names) machines.set(name, await cluster.machineOf(unitOf(name)));
    expect(new Set(machines.values())).toEqual(new Set(hosts));
    expect(await cluster.ok("cat", unitOf("pg1"), "-o", "json")).toContain("flotilla.store=yes");

    const target = `host=${hosts.map(({ ip }) => ip)} user=postgres target_session_attrs=read-write connect_timeout=2`;
    const psql = [
      "env",
      `PGPASSWORD=${env.POSTGRES_PASSWORD}`,
      "timeout",
      "15",
      `${BIN}/psql`,
      target,
    ];
    const sql = async (text: string) => {
      const { code, stdout, stderr } = await cluster.onClient(...psql, "-Atc", text);
      if (code !== 0) throw new Error(stderr);
      return stdout.trim().split("\n");
    };
    const longWait = { timeoutMs: 240_000, intervalMs: 1_000 };
    /** Waits until both replicas stream, one of them synchronously, and returns the leader's name. */
    const settled = () =>
      waitFor(
        "two replicas",
        async () => {
          const rows = await sql(
            "select sync_state, application_name from pg_stat_replication where state = 'streaming' order by 1",
          );
          expect(rows).toEqual([expect.stringMatching(/^async/), expect.stringMatching(/^sync/)]);
          return names.find((name) => !rows.join().includes(name));
        },
        longWait,
      );
    const leader = await settled();
    await sql("create table rows (id int primary key)");

    await cluster.ok("kv", "put", "/flotilla.private/stores/other/keys/secret", "1");
    for (const name of names) {
      const { keys, other } = JSON.parse(
        await compose("exec", "-T", name, "python3", "-c", LIST_KEYS),
      );
      expect(keys).toContain("/service/db/leader");
      expect(keys.filter((key) => !key.startsWith("/service/db/"))).toEqual([]);
      expect(other.message).toContain("authentication failed");
    }

    // The endpoint serves containers while no daemon runs, and the next daemon takes it over.
    const machine = machines.get(leader);
    const version = async () =>
      (
        await machine.exec(
          "sh",
          "-c",
          "curl -sf http://$(ip -4 -o address show flotilla0 | grep -o '[0-9.]*/' | head -1 | tr -d /):579/version",
        )
      ).stdout;
    const pidFile = join(machine.data, "store-proxy.pid");
    const pid = readFileSync(pidFile, "utf8");
    await machine.endDaemon("SIGUSR2");
    expect(await version()).toContain("etcdserver");
    machine.start();
    await waitFor(
      "the old proxy to exit",
      async () => (await machine.exec("test", "-d", `/proc/${pid.trim()}`)).code !== 0,
    );
    await waitFor("the new proxy", async () => (await version()).includes("etcdserver"));
    expect(await settled()).toBe(leader);

    const acknowledged: string[] = [];
    let isWriting = true;
    const writer = (async () => {
      for (let id = 1; isWriting; id++, await sleep(50)) {
        await sql(`insert into rows values (${id})`).then(
          () => acknowledged.push(`${id}`),
          () => {},
        );
      }
    })();
    const stopWriting = () => {
      isWriting = false;
      return writer;
    };
    onTestFinished(stopWriting);
    const writes = (count: number, before = acknowledged.length) =>
      waitFor(`${count} writes`, () => acknowledged.length >= before + count, {
        timeoutMs: 240_000,
      });
    await writes(30);
    await machine.powerOff();
    const lostAt = performance.now();
    await writes(2);
    console.log(`writes resumed after ${Math.round(performance.now() - lostAt)} ms`);
    await writes(10);
    await stopWriting();
    expect(await sql("select id from rows")).toEqual(expect.arrayContaining(acknowledged));

    await machine.powerOn();
    expect(await settled()).not.toBe(leader);
    expect(await compose("exec", "-T", leader, "with-settings", "patronictl", "list")).toContain(
      "Sync Standby",
    );

    await expect(cluster.api.stores.remove("postgres-ha")).rejects.toThrow(/uses it/);
    await compose("down", "-v");
    const left = await cluster.ok("kv", "get", "--prefix", "/flotilla.private/stores/");
    expect(left).toContain("stores/other/");
    expect(left).not.toContain("postgres-ha");
  },
);
