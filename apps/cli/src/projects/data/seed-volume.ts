import { ClientError } from "@flotilla/client";
import { type BindPlan, copyOptions } from "@flotilla/compose/convert";
import { packPath } from "@flotilla/image/build/context";
import { messageOf } from "@flotilla/internal";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { TransferProgress } from "../../output/transfer-progress.js";

/**
 * Creates the volume of a local path as a copy of it, with its owners, modes and times. Returns the ID
 * of its machine, which the cluster chooses if none is given.
 */
export async function seedVolume(
  { api, output }: Context,
  { source, shown, volume, isFile, isShared, hasContent, content }: BindPlan,
  machine: string | undefined,
): Promise<string> {
  if (hasContent) await output.say(`Copying ${printable(shown)} to volume ${volume}\n`);
  using progress = new TransferProgress(process.stderr, { quiet: !hasContent });
  const skip = isShared ? [".git", ...content.skip] : content.skip;
  const name = isFile ? "content" : ".";
  const archive = packPath(source, { ...copyOptions({ ...content, skip }), name });
  try {
    const options = machine === undefined ? {} : { machine };
    return (await api.volumes.restore(volume, progress.count("copying", archive), options)).machine;
  } catch (error) {
    const unreadable =
      "run up as a user who can read it, or move it away to start with an empty volume";
    throw new CliError(`cannot copy ${shown} to volume ${volume}: ${messageOf(error)}`, {
      hint: (ClientError.is(error) && error.status !== undefined && error.hint) || unreadable,
      cause: error,
    });
  }
}
