import { randomBytes } from "node:crypto";
import { consequence, harmless } from "@flotilla/client/internal";
import type { Context } from "../../command-context.js";
import { withDetails } from "../../containers/details.js";
import { getContainer, listContainers } from "../../containers/names.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";

/** The mounts that a container takes from others. */
export interface Inherited {
  /** Values of `Volume=`, by target. */
  readonly volumes: ReadonlyMap<string, string>;
  readonly machine: string | undefined;
}

/**
 * Reads `--volumes-from`. Only its own container can mount an anonymous volume, so it is copied to a
 * volume whose name starts with `copies.prefix`. The caller deletes those in `copies.names`.
 */
export async function volumesFrom(
  { api, consent, warn }: Context,
  given: readonly string[],
  copies: { readonly prefix: string; readonly names: string[] } | undefined,
): Promise<Inherited> {
  const volumes = new Map<string, string>();
  const machines = new Set<string | undefined>();
  for (const text of given) {
    const owner = getContainer(await listContainers(api), text.replace(/:r[ow]$/, ""));
    const machine = owner.state?.machine ?? owner.unit.target ?? "";
    if (machines.add(machine).size > 1) {
      throw new CliError(`cannot mount the volumes of ${text}: the others are on another machine`);
    }
    for (const mount of (await withDetails(api, [owner])).flatMap(({ mounts }) => mounts)) {
      const { kind, destination, subpath } = mount;
      let { source, readOnly } = mount;
      if (kind === "upload") {
        const message = `${destination} is left out: it is a copy of the project's files`;
        // A backup that is made in this way would lack what the container has written there.
        if (readOnly) warn(harmless(printable(`warning: ${message}`)));
        else await consent.require([consequence("missing-mount", destination, message)]);
        continue;
      }
      if (kind === "anonymous") {
        if (source === undefined || copies === undefined) {
          const hint = "give that container a named volume, or use --rm without --detach";
          throw new CliError(`cannot share the anonymous volume at ${destination}`, { hint });
        }
        warn(
          harmless(
            printable(`warning: ${destination} is a read-only copy of the volume ${source}`),
          ),
        );
        const archive = await api.volumes.backup(source, { live: true, machine });
        [source, readOnly] = [`${copies.prefix}copy-${randomBytes(6).toString("hex")}`, true];
        // A request that fails may still have created the volume.
        copies.names.push(source);
        await api.volumes.restore(source, archive, { machine });
      }
      const flags = [
        readOnly || text.endsWith(":ro") ? "ro" : "rw",
        subpath && `subpath=${subpath}`,
      ];
      volumes.set(destination, `${source}:${destination}:${flags.filter(Boolean).join(",")}`);
    }
  }
  return { volumes, machine: [...machines][0] || undefined };
}
