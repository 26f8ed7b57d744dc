import { globSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";

/** The number of migrations. An import of their list would compile most of the daemon. */
const CURRENT = globSync(join(REPOSITORY, "apps/node/src/features/migrations/[0-9]*.ts")).filter(
  (path) => !path.endsWith(".test.ts"),
).length;

/** Waits until all migrations have run. `read` returns the value of a key in the store. */
export async function untilMigrated(read: (key: string) => Promise<string>): Promise<void> {
  const isCurrent = async () => {
    const { version, isUnfinished } = JSON.parse(await read("/flotilla/data-versions/current"));
    expect({ version, isUnfinished }).toEqual({ version: CURRENT });
    return true;
  };
  await waitFor("the migrations", isCurrent, { intervalMs: 1_000 });
}
