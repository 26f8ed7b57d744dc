import { unitArgument } from "@flotilla/deploy/internal/units";
import { getMachine } from "../../cluster/find-machine.js";
import type { Context } from "../../command-context.js";
import { showImages } from "../../images/image-names.js";
import { printable } from "../../output/printable.js";
import { TransferProgress } from "../../output/transfer-progress.js";

/** Options of `diff` and `commit`. */
export interface ContainerOptions {
  readonly machine?: string;
  readonly message?: string;
  readonly author?: string;
}

const LETTERS = { added: "A", modified: "C", deleted: "D" } as const;

async function machineOption({ api }: Context, machine?: string): Promise<{ machine?: string }> {
  return machine === undefined ? {} : { machine: (await getMachine(api, machine)).id };
}

/** `flotilla image diff`, in Docker's format. */
export async function diff(
  context: Context,
  unit: string,
  { machine }: ContainerOptions,
): Promise<void> {
  const { name } = unitArgument(unit).name;
  const changes = await context.api.images.diff(name, await machineOption(context, machine));
  await context.output.show(changes, () =>
    changes.map(({ kind, path }) => `${LETTERS[kind]} ${printable(path)}\n`).join(""),
  );
}

/** `flotilla image commit`. */
export async function commit(
  context: Context,
  unit: string,
  reference: string,
  { machine, message, author }: ContainerOptions,
): Promise<void> {
  const body = {
    reference,
    ...(await machineOption(context, machine)),
    ...(message !== undefined && { message }),
    ...(author !== undefined && { author }),
  };
  using progress = new TransferProgress(process.stderr);
  const images = await context.api.images.commit(unitArgument(unit).name.name, body, progress);
  await showImages(context, "Committed", images);
}
