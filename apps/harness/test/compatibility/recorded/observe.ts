// Describes all that a cluster has stored. The recorder asks the release, and the tests ask this checkout.
import { existsSync, readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { journalOf, runIn, untilRunIn } from "../../observe.js";
import { isSince } from "./archive.js";
import { DATA, type FixedMachine, type FixedSite } from "./site.js";

export interface Observation {
  /** The store's values by key. */
  readonly store: Record<string, unknown>;
  /** The API's answers by path. A release has no entry for a route that it lacks. */
  readonly api: Record<string, unknown>;
  /** The lines that units have logged, by unit. */
  readonly journals: Record<string, Record<string, true>>;
  /** The files and variables in each container. */
  readonly containers: Record<string, string>;
  /** The answers of ingress. */
  readonly routes: Record<string, string>;
}

const LISTS =
  `cluster machines members units tokens join-tokens certificates images volumes volume-snapshots
secrets configs configs/banner projects network ingress ingress/addresses trust alerts autoscalers pools updates
audit backups backup-status dashboard auto-update build-settings rollouts/web@.service
rollouts/web@.service/history`.split(/\s/);
const PROJECTS = ["shop", "blog", "idle", "held", "board"];

const listing = (paths: string) => `for file in $(find ${paths} -type f | sort); do
  echo "$(stat -c '%n %u:%g %a' $file) $(cat $file)"
done`;
const PATHS = "/site.conf /ui.yml /conf /data";

/** By unit: the first release that has it, and a script that prints its data. */
const CONTAINERS = {
  "shop-web@1": [
    "0.1.0",
    `echo $WORD $FROM_IMAGE; ${listing(`${PATHS} $(test -d /logs && echo /logs) /www /motd /run/secrets/password`)}`,
  ],
  "shop-db@1": ["0.1.0", `echo $V; ${listing("/plain /pooled /anonymous")}`],
  "shop-cache@1": ["0.1.0", listing("/copied")],
  "blog-web@1": ["0.1.0", listing(PATHS)],
  "blog-side@1": ["0.1.0", listing("/www")],
  board: ["0.6.0", `echo $WORD; ${listing("/board /site.conf")}`],
};

/** By name: the first release that has it, and the arguments of curl. */
const REQUESTS = {
  open: ["0.1.0", "https://shop.test/"],
  port: ["0.1.0", "http://shop.test:8081/"],
  "without password": ["0.3.0", "-o /dev/null https://admin.test/"],
  "with password": ["0.3.0", "-u anna:secret https://admin.test/"],
  held: ["0.4.0", "-o /dev/null http://held.test/"],
};

async function mapSince(
  version: string,
  table: Record<string, string[]>,
  read: (name: string, argument: string) => Promise<string>,
): Promise<Record<string, string>> {
  const results = {};
  for (const [name, [first, argument]] of Object.entries(table)) {
    if (isSince(version, first)) results[name] = await read(name, argument);
  }
  return results;
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** Returns curl's arguments for the store, which end with its URL. */
function storeAddress({ data }: FixedMachine): string {
  const state = join(data, "pki/state.json");
  if (!existsSync(state)) return "http://127.0.0.1:2379";
  const { clientUrl } = JSON.parse(readFileSync(state, "utf8")).addresses;
  const pki = `${DATA}/pki`;
  return `--cacert ${pki}/ca.crt --cert ${pki}/machine.crt --key ${pki}/machine.key ${clientUrl}`;
}

/** Calls a method of the store's key-value API. */
export async function callStore(manager: FixedMachine, method: string, body: object) {
  const url = `${storeAddress(manager)}/v3/kv/${method}`;
  return JSON.parse(
    await manager.ok(`curl -fsS --noproxy '*' -d '${JSON.stringify(body)}' ${url}`),
  );
}

/** Returns the store's values by key. Those that are JSON are parsed. */
async function storeOf(manager: FixedMachine): Promise<Record<string, unknown>> {
  const { kvs } = await callStore(manager, "range", { key: btoa("/"), range_end: btoa("0") });
  const text = (base64 = "") => Buffer.from(base64, "base64").toString();
  return Object.fromEntries(kvs.map(({ key, value }) => [text(key), parsed(text(value))]));
}

async function answersOf(manager: FixedMachine): Promise<Record<string, unknown>> {
  const units = (await manager.api.units()).map(({ name }) => `units/${name}`);
  const projects = PROJECTS.flatMap((name) => [
    `projects/${name}`,
    `projects/${name}/revisions`,
    `projects/${name}/source`,
    `deployments/${name}`,
  ]);
  const answers = {};
  for (const path of [...LISTS, ...units, ...projects]) {
    const query = path === "audit" ? "?limit=1000" : "";
    const response = await manager.fetch(`/flotilla/v1/${path}${query}`);
    if (response.ok) answers[path] = parsed(await response.text());
  }
  return answers;
}

function request(manager: FixedMachine, args: string): Promise<string> {
  const curl = `curl -sS --noproxy '*' --connect-to ::10.77.0.1: --cacert ingress-ca.pem -w '%{http_code}'`;
  const answer = async () => {
    const output = await manager.ok(`${curl} ${args}`);
    return !/50\d$/.test(output) && output;
  };
  return waitFor(`an answer to ${args}`, answer, { intervalMs: 1_000 });
}

/** Describes a cluster that has the data of a release. It waits for the containers and routes. */
export async function observe(manager: FixedMachine, version: string): Promise<Observation> {
  const { api } = manager;
  const containers = await mapSince(version, CONTAINERS, (unit, script) =>
    untilRunIn(api, unit, script, { intervalMs: 500, timeoutMs: 180_000 }),
  );
  const routes = await mapSince(version, REQUESTS, (_, args) => request(manager, args));
  const journals = {};
  for (const unit of ["job", "web@1", ...(isSince(version, "0.1.0") ? ["shop-web@1"] : [])]) {
    const lines = (await journalOf(api, unit).catch(() => "")).split("\n");
    journals[unit] = Object.fromEntries(lines.map((line) => [line, true]));
  }
  const store = await storeOf(manager);
  return { store, api: await answersOf(manager), journals, containers, routes };
}

/** Tells whether a container sees an edit of the project's file, as it does with a path in place or an override. */
export async function seesEdit({ shared }: FixedSite, { api }: FixedMachine): Promise<boolean> {
  const file = join(shared, "shop/site.conf");
  const [content, { atime, mtime }] = [readFileSync(file), statSync(file)];
  writeFileSync(file, "edited");
  const seen = await runIn(api, "shop-web@1", "cat /site.conf");
  writeFileSync(file, content);
  utimesSync(file, atime, mtime);
  return seen === "edited";
}
