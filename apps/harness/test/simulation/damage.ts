// Damages the records of each kind in turn, and checks that nothing is deleted and no route opens.
import { DATA_DIRECTORY } from "./cluster.js";
import { MACHINE, PLANTED } from "./damage-planted.js";
import type { Inode } from "./kernel/disk.js";
import { servicesOf } from "./project.js";
import type { World } from "./world.js";

const PREFIX = "/flotilla/";
const DAMAGED = "{";
/** The folders with users' data, and with Flotilla's copies of it. */
const FOLDERS = [DATA_DIRECTORY, "/var/lib/shop", "/srv"];
/** The proxy's backends and the containers' addresses, which go whenever a container restarts. */
const TRANSIENT = /\/backends\/|^\/flotilla\/attachments\//;

const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString();

/** Reports failures of the kind `unreadable/…`. The kinds with no record, real or planted, go to `world.skipped`. */
export async function damageRecords(world: World, only?: readonly string[]): Promise<void> {
  const { kinds } = world.cluster;
  // What is spare already goes now.
  for (let day = 0; day < 2; day++) await outlastGracePeriods(world);
  const closed = closedAddresses(world);
  if (closed.length === 0) world.report("0/no route is closed", "the step would check nothing");

  for (const [kind, { folder }] of Object.entries(kinds)) {
    if (only && !only.includes(kind)) continue;
    const { kvs } = await world.cluster.store.range(`${PREFIX}${folder}/`, { prefix: true });
    const planted = PLANTED[kind];
    if (kvs.length === 0 && planted === undefined) {
      world.skipped.push(kind);
      continue;
    }
    if (kvs.length > 0 && planted) world.report(`0/${kind} has a record`, "it need not be planted");
    const checkRoutes = () => {
      const opened = closed.filter((address) => isOpen(world, address));
      if (opened.length > 0) world.report(`unreadable/${kind} opens a route`, opened.join(" "));
    };
    world.on("routes", checkRoutes);
    const lost =
      kvs.length > 0 ? await lostByDamage(world, kvs) : await lostByPlanting(world, kind);
    world.off("routes", checkRoutes);
    if (lost.length > 0) world.report(`unreadable/${kind} causes deletions`, lost.join(", "));
  }
}

/** Damages the cluster's own records for a day. Returns the keys and files that are gone after the repair. */
async function lostByDamage(world: World, kvs): Promise<string[]> {
  const before = await belongings(world);
  const repair = await damage(world, kvs);
  await outlastGracePeriods(world);
  await repair();
  await settle(world);

  const after = await belongings(world);
  return [...before].filter((one) => !after.has(one));
}

/** Adds an unreadable record and its dependants for a day. Returns the other keys and files that are gone. */
async function lostByPlanting(world: World, kind: string): Promise<string[]> {
  const { store, kinds, machines } = world.cluster;
  const [{ disk, node }] = machines;
  const machineId = disk.text(`${DATA_DIRECTORY}/machine-id`).trim();
  const keyOf = (kind: string, name: string) =>
    `${PREFIX}${kinds[kind].folder}/${name.replace(MACHINE, machineId)}`;
  const { name, dependants = [] } = PLANTED[kind];
  const before = await belongings(world);

  await store.put(keyOf(kind, name), DAMAGED);
  for (const [kind, name, value] of dependants) {
    const key = keyOf(kind, name);
    const { revision } = await store.put(key, JSON.stringify(value));
    before.add(`${key} (${revision})`);
  }
  await outlastGracePeriods(world);
  const after = await belongings(world);

  for (const [kind, name] of dependants) {
    if (node.view.isUnreadable(kind, name)) world.report(`0/the planted ${kind} is invalid`, name);
    await store.delete(keyOf(kind, name));
  }
  await store.delete(keyOf(kind, name));
  await settle(world);
  return [...before].filter((one) => !after.has(one));
}

/** Damages records. Returns a function that repairs those that nobody has rewritten. */
async function damage(world: World, kvs) {
  const { store } = world.cluster;
  for (const { key, lease } of kvs) await store.put(key, DAMAGED, { lease });

  return async () => {
    for (const { key, value } of kvs) {
      const stored = await store.get(key);
      if (stored && textOf(stored.value) === DAMAGED) {
        await store.put(key, value, { lease: stored.lease });
      }
    }
  };
}

/** Some sweeps act after ten minutes in which they ran regularly, and others after a day. */
async function outlastGracePeriods(world: World): Promise<void> {
  const { clock } = world;
  const pausesMs = [...Array(7).fill(115_000), 25 * 3_600_000];
  await clock.sleep(2_000);
  for (const ms of pausesMs) {
    clock.suspend(ms);
    await clock.sleep(500);
  }
  await settle(world);
}

/** Gives the controllers a pass, and lets the day's backup end. */
async function settle({ clock, cluster }: World): Promise<void> {
  const { view } = cluster.machines[0].node;
  await clock.sleep(6_000);
  await clock.until(() => view.records.backupOperation.size === 0, 60_000);
}

/** Returns the store's keys and the machines' files. A key that was deleted and written again differs. */
async function belongings({ cluster }: World): Promise<Set<string>> {
  const found = new Set<string>();
  // This also covers the private keys, such as the values of secrets.
  const { kvs } = await cluster.store.range(PREFIX.slice(0, -1), { prefix: true });
  for (const { key, lease, createRevision } of kvs) {
    const name = textOf(key);
    if (!TRANSIENT.test(name)) found.add(lease ? name : `${name} (${createRevision})`);
  }

  function addTree(path: string, node: Inode | undefined): void {
    if (node === undefined || TRANSIENT.test(path)) return;
    found.add(path);
    for (const [name, child] of node.entries) addTree(`${path}/${name}`, child);
  }
  for (const { name, disk } of cluster.machines) {
    for (const folder of FOLDERS) addTree(`${name}:${folder}`, disk.find(folder));
  }
  return found;
}

/** Returns the addresses of the projects' routes that no anonymous request gets through. */
function closedAddresses(world: World): string[] {
  const routes = Object.values(world.files)
    .flatMap(servicesOf)
    .flatMap(([, service]) => service.routes ?? []);
  const addresses = routes.map(({ host, path = "/" }) => `${host}${path}`);
  return addresses.filter((address) => !isOpen(world, address));
}

function isOpen({ cluster }: World, address: string): boolean {
  const [host, path] = address.split(/(\/.*)/);
  return cluster.machines.some(
    ({ caddy }) => caddy?.task.isAlive && "backend" in caddy.answer(host, path),
  );
}
