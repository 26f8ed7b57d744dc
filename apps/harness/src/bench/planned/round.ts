import type { Cell } from "./cells.js";
import { deploy, type Operation, type Shop, untilProtected } from "./operations.js";
import { writeSettings } from "./project.js";
import type { Site } from "./site.js";
import { storedOrders, trafficDuring } from "./traffic.js";
import { type Tally, tally, type Write } from "./writes.js";

/** One run of one operation. */
export interface Result extends Tally {
  readonly operation: string;
  readonly failures: readonly Write[];
  /** The long connections that ended or could not be opened again. */
  readonly longFailed: number;
}

/** A deployed project, and the time that its first `up` took. */
export interface FirstUp {
  readonly shop: Shop;
  readonly upMs: number;
}

/** Pulls and builds a cell's images, and then deploys it with empty volumes. */
export async function firstUp(site: Site, cell: Cell): Promise<FirstUp> {
  const settings = {
    cell,
    version: 1,
    databaseTag: 1,
    secret: "first",
    hasSecondRoute: false,
    hasStandby: false,
  };
  const shop: Shop = { ...site, settings };
  writeSettings(site.project, settings);
  await site.cli("compose", "pull", "--ignore-buildable");
  await site.cli("compose", "build");

  const beganMs = performance.now();
  await deploy(shop, {});
  const upMs = performance.now() - beganMs;
  for (const address of site.addresses) await storedOrders(site, address);
  return { shop, upMs };
}

/** Returns how long the application takes to stop and start inside one container, without clients. */
export async function ownRestartMs({ cli, settings }: Shop): Promise<number> {
  const { stopSignal, command } = settings.cell.server;
  const script = ["sh", "time-restart.sh", stopSignal, ...command];
  return Number(await cli("compose", "run", "--rm", "--no-deps", "-T", "web", ...script));
}

/** Runs each operation under traffic. */
export async function* runOperations(
  shop: Shop,
  operations: readonly Operation[],
): AsyncGenerator<Result> {
  for (const { name, needsStandby, isQuiet = false, prepare, run } of operations) {
    if (needsStandby && shop.servers.length > 1 && !shop.settings.hasStandby) {
      await deploy(shop, { hasStandby: true });
      await untilProtected(shop);
    }
    await prepare?.(shop);
    const { writes, longFailed } = await trafficDuring(shop, { isQuiet }, () => run(shop));

    const stored = await storedOrders(shop);
    const { version } = shop.settings;
    if (stored.version !== version) {
      throw new Error(`after ${name}, version ${stored.version} answers instead of ${version}`);
    }
    const failures = writes.filter(({ failure }) => failure !== undefined);
    yield { operation: name, failures, longFailed, ...tally(writes, stored) };
  }
}
