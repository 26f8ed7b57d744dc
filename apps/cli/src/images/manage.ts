import { ClientError, type ImageRemoval } from "@flotilla/client";
import type { Context } from "../command-context.js";
import { Exit, errorText } from "../errors.js";
import type { Environment } from "../options/global-options.js";
import { toCliError } from "../output/printable-errors.js";
import { bytes } from "../output/times.js";
import { TransferProgress } from "../output/transfer-progress.js";
import { credentialsFor } from "./credentials.js";
import { familiar, showImages } from "./image-names.js";

/** `flotilla image pull` and `flotilla image push`. */
export async function transfer(
  context: Context,
  environment: Environment,
  direction: "pull" | "push",
  reference: string,
  options: {
    readonly platform?: string;
    readonly skipVerify?: boolean;
    readonly quiet?: boolean;
    readonly project?: string;
  },
): Promise<void> {
  const { platform, skipVerify, project, quiet = false } = options;
  const credentials = await credentialsFor([reference], environment, context);
  using progress = new TransferProgress(process.stderr, { quiet });
  const body = {
    reference,
    credentials,
    ...(platform !== undefined && { platform }),
    ...(skipVerify && { skipVerify }),
  };
  const images = await context.api.images[direction](body, {
    onProgress: progress.onProgress,
    ...(project && { project }),
  });
  await showImages(context, direction === "pull" ? "Pulled" : "Pushed", images, quiet);
}

/** `flotilla image rm`. An image that cannot be removed does not stop the others. */
export async function removeImages(
  { api, output, note }: Context,
  names: readonly string[],
): Promise<void> {
  await using outcomes = output.outcomes<ImageRemoval>();
  using progress = new TransferProgress(process.stderr);
  let hasFailed = false;
  for (const name of names) {
    try {
      const removal = await api.images.remove(name, progress);
      await outcomes.add(removal, removalText(removal));
    } catch (error) {
      const isAboutImage =
        ClientError.is(error) && ["in-use", "not-found", "bad-request"].includes(error.code);
      if (!isAboutImage) throw error;
      note(errorText(toCliError(error)));
      hasFailed = true;
    }
  }
  if (hasFailed) throw new Exit(1);
}

/** `flotilla image prune`. */
export async function pruneImages({ api, output }: Context, all: boolean): Promise<void> {
  using progress = new TransferProgress(process.stderr);
  await output.show(
    await api.images.prune({ all }, progress),
    (removal) => `${removalText(removal)}Freed ${bytes(removal.reclaimedBytes)}\n`,
  );
}

function removalText({ untagged, deleted }: ImageRemoval): string {
  const lines = [
    ...untagged.map((tag) => `Untagged ${familiar(tag)}\n`),
    ...deleted.map((digest) => `Deleted ${digest}\n`),
  ];
  return lines.join("");
}
