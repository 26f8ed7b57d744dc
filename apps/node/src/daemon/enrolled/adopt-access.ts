import { rmSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Config } from "../../config/options.js";
import { ReceivedAccess, type StoreAccess, sharedAccess } from "../../pki/store-access.js";
import { registryKeys } from "../../state/keys.js";
import { connectExternal } from "../../store/external-store.js";
import type { EnrolledOptions } from "./prepare-start.js";

/**
 * Saves a manager's access to etcd, and returns whether the node must restart to use it. It does not
 * if the machine's own options take precedence. Rejects, and saves nothing, if the access fails from here.
 */
export async function adoptAccess(
  offered: StoreAccess,
  { enrollment, read }: EnrolledOptions,
  signal: AbortSignal,
): Promise<boolean> {
  const access = enrollment.storeAccess.withSavedCredentials(offered);
  if (isDeepStrictEqual(access, enrollment.storeAccess.read())) return false;
  const config = read();
  const directory = join(enrollment.directory, "trial");
  try {
    const trial = new ReceivedAccess(directory);
    trial.save(access);
    const options = Object.entries(trial.options()).filter(([, value]) => value !== "");
    await using client = connectExternal({ ...config, ...Object.fromEntries(options) });
    await client.get(registryKeys(config["key-prefix"]).cluster, { signal });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  const before = accessInUse(config);
  enrollment.storeAccess.save(access);
  return !isDeepStrictEqual(accessInUse(read()), before);
}

function accessInUse(config: Config): StoreAccess {
  return sharedAccess({ ...config, "store-share-credentials": true });
}
