// Which files a run of `test:full` or `test:affected` is about, and which of them it runs.
import { affectedBy, changedFiles } from "./affected.mjs";
import { progressOf } from "./progress.mjs";
import { readRecord } from "./record.mjs";
import { listTests } from "./selection.mjs";
import { isReference } from "./tiers.mjs";

/**
 * Returns the plan of a run, or the `problem` that prevents it. The summary judges the files of `goal`. `paths` are the
 * files to run now, `others` are vitest's further arguments, and `notes` explain the choice.
 */
export function planRun(mode, args, options, run) {
  const all = listTests([]).paths;
  const scope = mode === "affected" ? affectedScope(all, options.base) : fullScope(all, run.depth);
  if (scope.problem !== undefined) return scope;

  const { paths: named, others, hasAreas, hasLines } = listTests(args);
  // An area of `test:full` selects a reference test at any depth.
  const allowed = new Set(mode === "full" && hasAreas ? all : scope.goal);
  const selected = named.filter((path) => allowed.has(path));
  const paths = options.resume ? withoutPassed(selected, run) : selected;

  const notes = [...scope.notes];
  if (options.resume) {
    notes.push(`resuming: ${paths.length} of ${selected.length} files have not passed yet`);
  }
  return { goal: scope.goal, paths, others, notes, isEmpty: paths.length === 0 && !hasLines };
}

function fullScope(all, depth) {
  const goal = depth === "full" ? all : all.filter((path) => !isReference(path));
  const leftOut = all.length - goal.length;
  const note = `--depth=full adds ${leftOut} files that test only Docker`;
  return { goal, notes: leftOut === 0 ? [] : [note] };
}

function affectedScope(all, base) {
  const changed = changedFiles(base);
  if (changed === undefined) {
    const cause = `git finds no common ancestor with ${base ?? "main"}`;
    return { problem: `cannot list the changes: ${cause}\nhint: name a commit with --base=COMMIT` };
  }
  const { areas, paths } = affectedBy(changed, all);
  return {
    goal: paths,
    notes: [
      `changed areas: ${areas.join("; ") || "none"}`,
      `changed files: ${changed.length}; affected test files: ${paths.length}`,
    ],
  };
}

function withoutPassed(paths, run) {
  const progress = progressOf(paths, readRecord(), run);
  return progress.filter(({ outcome }) => outcome !== "passed").map(({ path }) => path);
}
