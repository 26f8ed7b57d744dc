// Connects the steps of @flotilla/deploy to a command's output.

import type { ConsentOptions, DeployEvent, ObserveOptions, Transfer } from "@flotilla/deploy";
import type { DeployContext } from "@flotilla/deploy/internal";
import type { Context } from "../command-context.js";
import { printable } from "../output/printable.js";
import { shortTime } from "../output/times.js";
import { TransferProgress } from "../output/transfer-progress.js";
import { warningPrinter } from "../output/warnings.js";
import { printNotices } from "./notices.js";

/** How a command runs the steps. */
export interface PrintOptions {
  readonly signal?: AbortSignal | undefined;
  /** Leaves out the progress of builds and pulls. */
  readonly quiet?: boolean | undefined;
  /** Takes the events that are not printed here, such as `planned` and `progress`. */
  readonly onEvent?: DeployContext["report"] | undefined;
}

/** Returns the options that print the warnings, waits and transfers of a call to `@flotilla/deploy`. */
export function printingOptions(context: Context, options: PrintOptions = {}): ObserveOptions {
  const { warn, report, signal } = deployContext(context, options);
  return { signal, onEvent: (event) => (event.type === "warning" ? warn(event) : report(event)) };
}

/** Returns the options that pass the user's `--accept` on, and ask about other consequences. */
export function consentOptions({ consent }: Context): ConsentOptions {
  const confirm: ConsentOptions["confirm"] = async (consequences) => {
    await consent.require(consequences);
    return true;
  };
  return { accept: consent.acceptance.accept, confirm };
}

/** Returns the context for a build or a conversion outside a deployment. It prints their warnings, waits and transfers. */
export function deployContext(context: Context, options: PrintOptions = {}): DeployContext {
  const { api, consent } = context;
  const { signal, quiet = false, onEvent } = options;
  const transfers = new Map<Transfer, TransferProgress>();
  // An abort ends the events, so no transfer would report its end.
  signal?.addEventListener("abort", () => {
    for (const progress of transfers.values()) progress[Symbol.dispose]();
  });

  const report: DeployContext["report"] = async (event) => {
    switch (event.type) {
      case "note":
        context.note(printable(`note: ${event.message}`));
        if (event.hint !== undefined) context.note(printable(`  hint: ${event.hint}`));
        return;
      case "notices":
        return printNotices(context, event.notices);
      case "queued":
        return printWait(context, event);
      case "transfer-started":
        transfers.set(event.transfer, await announce(context, event.transfer, quiet));
        return;
      case "transfer-sent": {
        const label = event.transfer.kind === "copy" ? "copying" : "sending the context";
        return transfers.get(event.transfer)?.showCount(label, event.bytes, event.isComplete);
      }
      case "transfer-progress":
        return transfers.get(event.transfer)?.onProgress(event.progress);
      case "transfer-ended":
        transfers.get(event.transfer)?.[Symbol.dispose]();
        transfers.delete(event.transfer);
        return;
      default:
        return onEvent?.(event);
    }
  };
  return { api, signal, callerSignal: signal, consent, warn: warningPrinter(context), report };
}

/** Prints the heading of a transfer, and returns the display of its progress. */
async function announce(
  { output }: Context,
  transfer: Transfer,
  quiet: boolean,
): Promise<TransferProgress> {
  if (transfer.kind === "copy") {
    const { path, volume, hasContent } = transfer;
    if (hasContent) await output.say(`Copying ${printable(path)} to volume ${volume}\n`);
    return new TransferProgress(process.stderr, { quiet: !hasContent });
  }
  const { kind, reference } = transfer;
  if (kind === "build") {
    await output.say(`Building ${reference}\n`);
    return new TransferProgress(process.stderr, { quiet });
  }
  await output.say(`Pulling ${reference}\n`);
  return new TransferProgress(process.stderr, { quiet, name: reference });
}

/** Prints which deployment the command waits for. */
function printWait(
  { note }: Context,
  { project, active, ahead }: Extract<DeployEvent, { type: "queued" }>,
): void {
  const { action, author, at } = active;
  const more = ahead === 0 ? "" : `, and for ${ahead} more in the queue`;
  note(printable(`Waiting for the ${action} that ${author} began at ${shortTime(at)}${more}.`));
  note(`  hint: flotilla compose -p ${project} cancel stops it`);
}
