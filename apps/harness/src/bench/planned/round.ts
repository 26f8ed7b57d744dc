import { deploy, type Operation, type Shop, untilProtected } from "./operations.js";
import type { Site } from "./site.js";
import { storedOrders, writesDuring } from "./traffic.js";
import { type Tally, tally, type Write } from "./writes.js";

/** One run of one operation. */
export interface Result extends Tally {
  readonly side: string;
  readonly operation: string;
  readonly failures: readonly Write[];
}

/** Deploys the project with empty volumes, runs each operation under traffic, and removes the project. */
export async function* runRound(
  site: Site,
  operations: readonly Operation[],
): AsyncGenerator<Result> {
  const hasStandby = site.servers.length > 1 && !operations.some(({ name }) => name === "standby");
  const settings = {
    webTag: 1,
    databaseTag: 1,
    secret: "first",
    hasSecondRoute: false,
    hasStandby,
  };
  const shop: Shop = { ...site, settings };
  await deploy(shop, {});
  if (hasStandby) await untilProtected(site);
  for (const address of site.addresses) await storedOrders(site, address);

  for (const { name, prepare, run } of operations) {
    await prepare?.(shop);
    const writes = await writesDuring(site, () => run(shop));
    const figures = tally(writes, await storedOrders(site));
    const failures = writes.filter(({ failure }) => failure !== undefined);
    yield { side: site.side.name, operation: name, failures, ...figures };
  }
  await site.cli("compose", "down", "--volumes");
}
