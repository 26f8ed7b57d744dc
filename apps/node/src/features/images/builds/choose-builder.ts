import type { PostBuild } from "@flotilla/client";
import { type Capability, hasCapability } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import type { Records } from "../../../state/records.js";
import { canRun } from "../replicas.js";
import type { JobNetwork } from "./job-network.js";

/** Returns the ID of the machine to build on. `self` builds if it can and has space, so that its cache stays useful. */
export function chooseBuilder(
  machines: readonly Records["machine"][],
  self: string,
  {
    platform,
    network,
    bridged,
    confined,
  }: Pick<PostBuild, "platform"> & Partial<JobNetwork> & { readonly confined?: object },
): string {
  const isPrivate = network === "private" && !bridged;
  const needed: Capability[] = isPrivate ? ["network"] : [];
  if (confined) needed.push("confinement");

  const fitting = machines.filter((machine) =>
    needed.every((name) => hasCapability(machine, name)),
  );
  const capable = fitting.filter((machine) =>
    canRun(machine, platform === undefined ? [] : [platform]),
  );
  const connected = preferring(capable, (machine) => !bridged || hasCapability(machine, "network"));
  const able = preferring(connected, ({ disk }) => disk !== "full").map(({ id }) => id);
  const chosen = able.includes(self) ? self : able.sort()[0];

  if (chosen === undefined && confined) {
    throw new NodeError("failed", "no machine can confine a build", {
      hint: "it needs container networking and user namespaces (Linux 5.19)",
    });
  }
  if (chosen !== undefined || !isPrivate) return chosen ?? self;
  throw new NodeError("failed", "cannot build on a private network: no machine offers one", {
    hint: "flotilla doctor shows why a machine has no container network; or pass --network host or none",
  });
}

/** Returns the preferred items, or all if there is none. */
function preferring<T>(items: readonly T[], isPreferred: (item: T) => boolean): readonly T[] {
  const preferred = items.filter(isPreferred);
  return preferred.length > 0 ? preferred : items;
}
