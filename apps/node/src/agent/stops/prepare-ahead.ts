import type { PreparationRequest } from "@flotilla/supervisor";
import { errorText } from "../../job-error.js";
import { withLimit } from "../../limited.js";
import type { Records } from "../../state/records.js";
import { withContainers } from "../../state/units/pods.js";
import { parseUnit } from "../../state/units/unit-models.js";
import { checkHostPaths } from "./host-paths.js";

/** Checks and fetches what a start needs, while the unit's old run may be serving on this machine. */
export interface AheadHook {
  /** The cause that its failure has in a rollout. The default is `unprepared`. */
  readonly cause?: string;
  /**
   * Rejects if the start would fail. It must not change anything that a run uses, and has no release.
   * It runs once for a pod and once for each of its containers, with the pod's file as `content`.
   */
  prepare(request: PreparationRequest): Promise<void>;
}

/** The reason why a start would fail. */
export type Problem = NonNullable<Records["replacement"]["problem"]>;

/** A start to prepare. */
export interface NextStart {
  readonly unit: string;
  readonly content: string;
  readonly limitMs: number;
  /** Its paths and volumes are yet to be restored. */
  readonly onlyImages?: boolean;
  readonly signal: AbortSignal;
}

/** Runs all hooks at once, and returns the first problem. It rejects only if the signal aborts. */
export async function prepareAhead(
  hooks: readonly AheadHook[],
  { unit, content, limitMs, onlyImages, signal: cancel }: NextStart,
): Promise<Problem | undefined> {
  const { model: whole, diagnostics } = parseUnit(unit, content);
  if (whole === undefined) {
    const [first] = diagnostics.filter(({ severity }) => severity === "error");
    return { cause: "unprepared", message: `its file is invalid: ${first?.message ?? "unknown"}` };
  }

  const all: readonly AheadHook[] = [{ prepare: checkHostPaths }, ...hooks];
  const wanted = onlyImages ? all.filter(({ cause }) => cause === "image") : all;

  const { promise: outcome, resolve } = Promise.withResolvers<Problem | undefined>();
  const over = new AbortController();
  let status = { cause: "unprepared", text: "" };
  const problem = await withLimit(cancel, limitMs, (limit) => {
    // A hook need not react to the signal, as in a read from a file server that hangs.
    limit.addEventListener("abort", () => {
      const late = `not finished after ${Math.round(limitMs / 1_000)} s`;
      resolve({ cause: status.cause, message: status.text ? `${status.text}; ${late}` : late });
    });

    const runs = withContainers(whole).flatMap((model) =>
      wanted.map(async (hook) => {
        const { cause = "unprepared" } = hook;
        const progress = (text: string): void => {
          status = { cause, text };
        };
        try {
          const name = model.name.name;
          await hook.prepare({ name, model, content, signal: over.signal, progress });
        } catch (error) {
          resolve({ cause, message: errorText(error) });
        }
      }),
    );
    void Promise.all(runs).then(() => resolve(undefined));
    return outcome;
  });
  over.abort();
  cancel.throwIfAborted();
  return problem;
}
