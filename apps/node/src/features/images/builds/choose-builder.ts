import type { PostBuild } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import { CONFINEMENT } from "../../../state/capabilities/confined.js";
import { requireUpdatedMachines } from "../../../state/capabilities/require-updated.js";
import type { Records } from "../../../state/records.js";
import { canRun } from "../replicas.js";

/** The machine knows named contexts and private networks. */
export const BUILD_OPTIONS = "build-options";

/** The machine keeps build contexts. */
export const CONTEXT_CACHE = "context-cache";

/** A builder with this capability reports when it needs more of a context than the Dockerfile names. */
export const PARTIAL_CONTEXTS_CAPABILITY = "partial-contexts";

/** Returns the ID of the machine to build on. `self` builds if it can and has space, so that its cache stays useful. */
export function chooseBuilder(
  machines: readonly Records["machine"][],
  self: string,
  { platform, network, confined }: PostBuild & { readonly confined?: object },
): string {
  const isPrivate = network === "private";
  const needed = isPrivate ? ["network"] : [];
  if (confined) needed.push(CONFINEMENT);

  const fitting = machines.filter(({ capabilities = [] }) =>
    needed.every((name) => capabilities.includes(name)),
  );
  const capable = fitting.filter((machine) =>
    canRun(machine, platform === undefined ? [] : [platform]),
  );
  const withSpace = capable.filter(({ disk }) => disk !== "full");
  const able = (withSpace.length > 0 ? withSpace : capable).map(({ id }) => id);
  const chosen = able.includes(self) ? self : able.sort()[0];
  const remoteBuilder = machines.find(({ id }) => id === chosen && id !== self);
  if (remoteBuilder) requireUpdatedMachines([remoteBuilder], "build the image");

  if (chosen === undefined && confined) {
    throw new NodeError("failed", "no machine can confine a build", {
      hint: "it needs a current flotillad, container networking and user namespaces (Linux 5.19)",
    });
  }
  if (chosen !== undefined || !isPrivate) return chosen ?? self;
  throw new NodeError("failed", "cannot build on a private network: no machine offers one", {
    hint: "flotilla doctor shows why a machine has no container network; or pass --network host or none",
  });
}
