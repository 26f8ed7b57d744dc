import { type BindFacts, needsSharing } from "./bind-choice.js";
import type { MountProblem } from "./diagnostics.js";
import type { LocalPath } from "./local-paths.js";
import type { BindPlan } from "./types.js";

type Inputs = Pick<BindFacts, "application" | "options">;

/** Finds out whether a path cannot be mounted, or its containers will not see what the user expects. */
export function checkPath(path: LocalPath, plan: BindPlan, inputs: Inputs): MountProblem[] {
  const problems = [checkSetting(plan), checkContent(path, plan, inputs)];
  return problems.filter((problem) => problem !== undefined);
}

function checkSetting({ shown, setting, treatment, subpath }: BindPlan): MountProblem | undefined {
  if (setting === undefined || setting === treatment) return undefined;
  return { code: "setting-not-followed", path: shown, setting, isEnclosed: subpath !== undefined };
}

function checkContent(path: LocalPath, plan: BindPlan, inputs: Inputs): MountProblem | undefined {
  const { options } = inputs;
  const { shown, facts, uses } = path;
  const { action, volume, inPlace } = plan;
  if (action === "host" || (action === "upload" && inPlace)) return undefined;
  if (facts?.kind === "other") return { code: "special-file", path: shown };

  const hasVolume = action === "pin" && options.existingVolumes?.has(volume);
  if (facts === undefined && !hasVolume) {
    const canBeEmpty = action !== "upload" || options.files.archive !== undefined;
    const mayCreate = canBeEmpty && uses.every(({ mount }) => mount.mayCreate);
    if (!mayCreate) return { code: "missing-path", path: shown };
    const looksLikeFile = /\.[a-z]{2,6}$/.test(shown);
    return looksLikeFile ? { code: "file-becomes-directory", path: shown } : undefined;
  }

  const hasOwnCopies = action === "upload" && !plan.isShared && !plan.isFile;
  if (hasOwnCopies && needsSharing(path, uses, inputs)) {
    return { code: "writes-not-shared", path: shown };
  }
  return undefined;
}
