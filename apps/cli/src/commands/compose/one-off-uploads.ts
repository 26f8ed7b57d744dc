// Each container has its own copy of an upload. The writes of a one-off container to that would reach nobody,
// whereas under Docker they reach the local path. So it gets that path as with `-v`, which is copied back.

import { join, posix } from "node:path";
import type { Consequence } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import type { Mount } from "@flotilla/compose";
import type { BindPlan } from "@flotilla/compose/convert";
import type { RunMount } from "../../one-off/run-mounts.js";

/** A mount of an uploaded directory that a service can write to. */
export interface WritableUpload {
  readonly bind: BindPlan;
  readonly target: string;
}

/** Returns a service's writable uploads, except those at the `replaced` targets. */
export function writableUploads(
  binds: readonly BindPlan[],
  service: string,
  replaced: readonly string[],
): WritableUpload[] {
  return binds
    .filter(({ action, isShared, isFile }) => action === "upload" && !isShared && !isFile)
    .flatMap((bind) =>
      bind.mounts
        .filter((mount) => mount.service === service && !mount.readOnly)
        .filter(({ target }) => !replaced.includes(target))
        .map(({ target }) => ({ bind, target })),
    );
}

/** Returns the mount that takes an upload's place. */
export function asCopy({ bind, target }: WritableUpload): RunMount {
  return { kind: "local", source: bind.source, target, readOnly: false, isUpload: true };
}

/** Returns the mounts of the paths within an upload whose data is in volumes, unless their targets are `taken`. */
export function innerMounts({ bind, target }: WritableUpload, taken: readonly string[]): Mount[] {
  return bind.content.skip
    .map(
      (inner): Mount => ({
        type: "bind",
        source: join(bind.source, inner),
        target: posix.join(target, inner),
        read_only: false,
      }),
    )
    .filter((mount) => !taken.includes(mount.target));
}

/** Returns the consequence of an upload for a detached container, which no client waits for. */
export function writesNotReturned({ bind: { shown } }: WritableUpload): Consequence {
  return consequence(
    "writes-not-returned",
    shown,
    `${shown} is uploaded, so a detached container's writes to it reach neither that path nor the service`,
    "leave out -d",
  );
}
