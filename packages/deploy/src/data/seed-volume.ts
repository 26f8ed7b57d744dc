import { ClientError } from "@flotilla/client";
import type { BindPlan } from "@flotilla/compose/convert";
import { copyOptions } from "@flotilla/compose/internal";
import { packPath } from "@flotilla/image/build/context";
import { messageOf } from "@flotilla/internal";
import type { DeployContext } from "../context.js";
import { callOptions } from "../context.js";
import { DeployError } from "../errors.js";
import { runTransfer } from "../transfer.js";
import type { PathTerms } from "./terms.js";

/**
 * Creates the volume of a local path as a copy of it, with its owners, modes and times. Returns the ID
 * of its machine, which the cluster chooses if none is given.
 */
export async function seedVolume(
  context: DeployContext,
  { source, shown, volume, isFile, isShared, hasContent, content }: BindPlan,
  machine: string | undefined,
  terms: PathTerms,
): Promise<string> {
  const skip = isShared ? [".git", ...content.skip] : content.skip;
  const name = isFile ? "content" : ".";
  const archive = packPath(source, { ...copyOptions({ ...content, skip }), name });
  try {
    const options = { ...callOptions(context), ...(machine !== undefined && { machine }) };
    const transfer = { kind: "copy", path: shown, volume, hasContent } as const;
    const result = await runTransfer(context, transfer, ({ count }) =>
      context.api.volumes.restore(volume, count(archive), options),
    );
    return result.machine;
  } catch (error) {
    context.signal?.throwIfAborted();
    const unreadable = `run ${terms.deploy} as a user who can read it, or move it away to start with an empty volume`;
    throw new DeployError(
      "copy-failed",
      `cannot copy ${shown} to volume ${volume}: ${messageOf(error)}`,
      {
        hint: (ClientError.is(error) && error.status !== undefined && error.hint) || unreadable,
        cause: error,
      },
    );
  }
}
