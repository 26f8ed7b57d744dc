import { harmless } from "@flotilla/client/internal";
import { DataMap } from "../../data/index.js";
import { exclusionOf } from "../exclusions.js";
import { listItems } from "../items.js";
import type { ItemSizes } from "../status.js";
import type { Director } from "./director.js";
import type { Operation } from "./operations.js";

/** Measures the items that have no backup yet. Those of a machine that does not answer have no size. */
export async function measureNewItems(
  director: Director,
  operation: Operation,
): Promise<ItemSizes> {
  const { backupResult } = director.view.records;
  const fresh = listItems(director).filter(
    ({ key, method }) => method !== "none" && backupResult.get(key)?.value.last === undefined,
  );
  const answers = [...Map.groupBy(fresh, ({ machine }) => machine)].map(([machine, items]) =>
    director.runTask(machine, "measure", { items }, operation).catch(() => ({})),
  );
  return Object.assign({}, ...(await Promise.all(answers)));
}

/** Names the exclusions that match no data. Each is a typing error, or data that is yet to be deployed. */
export async function reportIdleExclusions(
  director: Director,
  names: readonly string[],
  { report }: Operation,
): Promise<void> {
  const [map, items] = [new DataMap(director), listItems(director)];
  for (const name of names) {
    const exclusions = items.map((item) => exclusionOf(map, item, [name]));
    if (exclusions.some(({ isWhole, subpaths }) => isWhole || subpaths.length > 0)) continue;
    const text = `the exclusion ${name} matches no data that would be saved; --include takes it back`;
    await report({ type: "warning", text: harmless(text) });
  }
}
