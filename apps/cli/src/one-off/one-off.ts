import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Client,
  ClientError,
  type PostRun,
  type RunProgress,
  type UnitStateInfo,
} from "@flotilla/client";
import { abortable, messageOf } from "@flotilla/internal";
import type { Context } from "../command-context.js";
import { CliError, Exit } from "../errors.js";
import { inBase64, OwnInput, terminalOption } from "../exec/own-input.js";
import { printable } from "../output/printable.js";
import { TransferProgress } from "../output/transfer-progress.js";
import { writeStandard } from "../standard-streams.js";
import { cleanUp, removeVolumes } from "./clean-up.js";
import { RunInput } from "./run-input.js";
import type { CopiedPath } from "./run-mounts.js";

/** How a one-off container is connected to this process. */
export interface Attachment {
  readonly interactive?: boolean | undefined;
  readonly tty?: boolean | undefined;
  readonly quiet?: boolean | undefined;
  /** The stream that gets all of its output. */
  readonly onlyStream?: "stderr" | undefined;
  readonly copies: readonly CopiedPath[];
}

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
const UNLOAD_MS = 60_000;
const POLL_MS = 100;

/** Runs a container once. Its output and exit code become this command's. */
export async function runOneOff(
  context: Context,
  given: PostRun,
  { interactive = false, tty = false, quiet = false, onlyStream, copies }: Attachment,
): Promise<void> {
  const { api, note } = context;
  const hasCopies = copies.length > 0;
  const body: PostRun = {
    ...given,
    ...(interactive && { interactive }),
    ...terminalOption(tty, interactive),
    ...(hasCopies && { held: true }),
    ...(hasCopies && { remove: false }),
  };
  using progress = new TransferProgress(process.stderr, { quiet });
  using own = interactive ? new OwnInput({ hasTerminal: tty, forwardsSignals: false }) : undefined;
  const interruption = new AbortController();
  using input = own && new RunInput(api, inBase64(own.input), (error) => interruption.abort(error));
  const { signal } = interruption;
  let unit = "";
  let copyBack: (() => Promise<void>) | undefined;

  async function onAttached(): Promise<void> {
    progress[Symbol.dispose]();
    if (hasCopies) {
      copyBack = await (await import("./copied-paths.js")).copyPathsIn(api, unit, copies);
    }
    if (hasCopies) await api.put(unit, { desired: "launched" }, { signal });
    input?.send(unit, 0);
  }

  function onReattached(inputBytes: number | undefined): void {
    if (inputBytes !== undefined) input?.send(unit, inputBytes);
  }

  async function onProgress(event: RunProgress): Promise<void> {
    if (event.type === "created") unit = event.unit;
    else if (event.type === "attached") await onAttached();
    else if (event.type === "reattached") onReattached(event.inputBytes);
    else if (event.type !== "data") await progress.onProgress(event);
    else
      await abortable(
        writeStandard(onlyStream ?? event.stream, Buffer.from(event.data, "base64")),
        signal,
      );
  }

  // After the first signal the default handlers apply again, so a second one ends the command.
  const interrupt = (received: NodeJS.Signals): void => interruption.abort(received);
  for (const each of SIGNALS) process.once(each, interrupt);
  const [outcome] = await Promise.allSettled([api.images.run(body, { signal, onProgress })]);
  input?.[Symbol.dispose]();
  own?.[Symbol.dispose]();
  for (const each of SIGNALS) process.off(each, interrupt);

  const notCopied = (error: unknown): never => {
    throw new CliError(`cannot copy the container's changes back: ${messageOf(error)}`, {
      hint: `they are kept in the unit ${unit} and its volumes; see flotilla volume ls`,
    });
  };
  if (outcome.status === "fulfilled") {
    await copyBack?.().catch(notCopied);
    if (given.remove) await cleanUp(context, removeOneOff(api, unit));
    const { exitCode, reason } = outcome.value;
    if (reason !== undefined) note(`flotilla: ${printable(reason)}`);
    if (exitCode !== 0) throw new Exit(exitCode);
    return;
  }
  if (!signal.aborted) throw outcome.reason;
  // A mount would have what the container wrote before it was interrupted.
  if (copyBack !== undefined && copies.some(({ readOnly }) => !readOnly)) {
    await stopOneOff(api, unit).then(copyBack).catch(notCopied);
  }
  // The daemon does the same when the connection closes. This makes sure that it is done on return.
  if (unit !== "" && given.remove) await cleanUp(context, removeOneOff(api, unit));
  else if (unit !== "") await api.put(unit, { desired: "loaded" }).catch(ignoreUnknown);
  if (typeof signal.reason !== "string") throw signal.reason;
  throw new Exit(128 + constants.signals[signal.reason as NodeJS.Signals]);
}

/** Stops a one-off container, and waits until it writes no more. */
async function stopOneOff(api: Client, unit: string): Promise<void> {
  await api.put(unit, { desired: "loaded" });
  const deadline = performance.now() + UNLOAD_MS;
  const isRunning = ({ name, active, launched }: UnitStateInfo): boolean =>
    name === unit && (launched || (active !== "inactive" && active !== "failed"));
  while ((await api.states()).some(isRunning)) {
    if (performance.now() > deadline) throw new Error("timed out waiting for it to stop");
    await sleep(POLL_MS);
  }
}

/** Destroys a one-off container with its anonymous volumes, as `docker run --rm` does. */
async function removeOneOff(api: Client, unit: string): Promise<void> {
  try {
    await api.destroy(unit).catch(ignoreUnknown);
  } catch (cause) {
    const hint = `flotilla destroy ${unit}`;
    throw new CliError(`cannot remove the container: ${messageOf(cause)}`, { hint, cause });
  }
  await removeAnonymousVolumes(api, [unit]);
}

/** Deletes the anonymous volumes of destroyed units, once their machines have let go of them. */
export async function removeAnonymousVolumes(api: Client, units: readonly string[]): Promise<void> {
  const volumes = (await api.volumes.list()).filter(
    (one) => one.anonymous && one.units.some((unit) => units.includes(unit)),
  );
  if (volumes.length === 0) return;
  const deadline = performance.now() + UNLOAD_MS;
  while ((await api.states()).some(({ name }) => units.includes(name))) {
    if (performance.now() > deadline) break;
    await sleep(POLL_MS);
  }
  await removeVolumes(api, new Set(volumes.map((one) => one.name)));
}

function ignoreUnknown(error: unknown): void {
  if (!ClientError.is(error) || error.code !== "unknown-unit") throw error;
}
