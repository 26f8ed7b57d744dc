import { isActiveDeployment } from "@flotilla/client/internal";
import type { ConsentOptions, ObserveOptions, PlanDetails } from "@flotilla/deploy";
import type { Context } from "../../command-context.js";
import { interruptibly } from "../../local-process/on-interrupt.js";
import { consentOptions, type PrintOptions, printingOptions } from "../deploy-context.js";
import { ProgressPrinter } from "./follow.js";

/** How a command prints a deployment. `onEvent` gets each event before its progress is printed. */
export interface DeploymentPrinting extends Omit<PrintOptions, "signal"> {
  /** The deployment leaves containers stopped. */
  readonly onlyCreates?: boolean;
}

/**
 * Calls a function of `@flotilla/deploy` with the options that print its events, ask the user, and abort
 * it on Ctrl-C. A failure of the deployment is explained before it is thrown.
 */
export async function printDeployment<Result>(
  context: Context,
  { quiet, onEvent: printOwn, onlyCreates = false }: DeploymentPrinting,
  call: (options: ObserveOptions & ConsentOptions) => Promise<Result>,
): Promise<Result> {
  using printers = new DisposableStack();
  const seen: { details?: PlanDetails; progress?: ProgressPrinter } = {};
  const onEvent: PrintOptions["onEvent"] = async (event) => {
    await printOwn?.(event);
    if (event.type === "planned") {
      seen.details = event.details;
    } else if (event.type === "submitted") {
      const followed = { ...event, onlyCreates, editedPaths: seen.details?.editedPaths };
      seen.progress = printers.use(new ProgressPrinter(context, followed));
    } else if (event.type === "progress") {
      await seen.progress?.print(event.deployment);
      if (!isActiveDeployment(event.deployment)) printers.dispose();
    }
  };

  try {
    return await interruptibly((signal) =>
      call({ ...printingOptions(context, { signal, quiet, onEvent }), ...consentOptions(context) }),
    );
  } catch (error) {
    if (seen.progress === undefined) throw error;
    return await seen.progress.rethrow(error);
  }
}
