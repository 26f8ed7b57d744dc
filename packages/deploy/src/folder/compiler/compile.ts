import { basename } from "node:path";
import { checkContainerIntent, type Diagnostic, parseUnitFile } from "@flotilla/units";
import { collectUnits } from "./collect.js";
import type { Draft } from "./draft.js";
import { ON_MACHINE } from "./env-files.js";
import type { Folder, FolderUnit } from "./folder.js";
import { podOf } from "./links.js";
import { folderNameOf } from "./listing.js";
import { type PathMount, readMounts } from "./mounts.js";
import { applyNetworkFiles } from "./networks.js";
import { adaptPodmanHabits, replaceDataDirectory } from "./podman-habits.js";
import { refuseResourceArguments } from "./resources.js";
import { Sources } from "./sources.js";
import type { Tree } from "./tree/tree.js";
import { untrustedFiles } from "./tree/untrusted-files.js";
import { applyVariables } from "./variables.js";

/** The options of {@link compile}. */
export interface CompileOptions {
  /** It refuses a missing network file and a file that a container can write to. Otherwise it warns. */
  readonly isStrict: boolean;
}

/** Compiles the units of a tree's own directories. */
export function compile(tree: Tree, { isStrict }: CompileOptions): Folder {
  const sources = new Sources(tree);
  const collected = collectUnits(sources);
  const drafts = withoutOpenTemplates([...collected.drafts.values()]);

  for (const draft of drafts) replaceDataDirectory(draft);
  const variables = drafts.map((draft) => applyVariables(draft, sources));
  const mounts = drafts.flatMap((draft) => applyQuadletFiles(draft, sources, isStrict));
  adaptPodmanHabits(drafts, mounts);
  const units = withPods(drafts);

  const diagnostics = distinct([
    ...tree.diagnostics,
    ...untrustedFiles(tree, sources.usedFiles, mounts, isStrict ? "error" : "warning"),
    ...sources.problems(),
    ...drafts.flatMap((draft) => draft.diagnostics),
    ...drafts.flatMap(check),
  ]);
  return {
    name: folderNameOf(tree.directory),
    directory: tree.directory,
    units,
    enabled: collected.enabled,
    mounts,
    variables,
    unread: tree.unread,
    unsearched: tree.unsearched,
    files: [...sources.usedFiles],
    diagnostics,
  };
}

/** Leaves out the templates whose local paths depend on the instance. The cluster could make none from them. */
function withoutOpenTemplates(drafts: readonly Draft[]): Draft[] {
  const wholeOf = (draft: Draft): string => podOf(draft) ?? draft.name.name;
  const open = drafts.filter((draft) => draft.name.isTemplate && hasPathPerInstance(draft));
  return drafts.filter((draft) => !open.some((other) => wholeOf(other) === wholeOf(draft)));
}

function hasPathPerInstance(draft: Draft): boolean {
  const lines = ["Container", "Pod", "Service"].flatMap((section) => draft.lines(section));
  return lines.some(({ key, value }) => {
    if (!/%[iInNf]/.test(value)) return false;
    if (key === "EnvironmentFile") return !ON_MACHINE.test(value);
    return (key === "Volume" || key === "Mount") && /(?:^"?|=)\./.test(value);
  });
}

/** Resolves the keys of a container or pod that refer to the folder, and returns its mounts of paths. */
function applyQuadletFiles(draft: Draft, sources: Sources, isStrict: boolean): PathMount[] {
  const section = draft.quadletSection;
  if (section === undefined) return [];

  draft.removeResetLines(section);
  draft.remove(...draft.lines(section, "ServiceName"));
  // Podman takes the last command, so that a drop-in can replace it. The cluster would join them.
  draft.remove(...draft.lines(section, "Exec").slice(0, -1));
  applyNetworkFiles(draft, section, sources, isStrict);
  refuseResourceArguments(draft, section, sources);
  useSecretModeOfPodman(draft);
  return readMounts(draft, section, sources);
}

/** Podman lets every user of a container read its secret files. */
function useSecretModeOfPodman(draft: Draft): void {
  const lacksMode = (secret: string): boolean => !/,(?:mode=|type=(?!mount))/.test(secret);
  for (const line of draft.lines("Container", "Secret")) {
    line.value = line.value.replaceAll(/(?:"[^"]*"|\S)+/g, (secret) =>
      lacksMode(secret) ? `${secret},mode=0444` : secret,
    );
  }
}

/** Makes each container of a pod a part of that pod's unit. */
function withPods(drafts: readonly Draft[]): FolderUnit[] {
  for (const draft of drafts) {
    const pod = podOf(draft);
    if (pod === undefined || drafts.some(({ name }) => name.name === pod)) continue;
    const line = draft.lines("Container", "Pod").at(-1);
    const hint = `Put that .pod file beside ${basename(draft.path)}.`;
    draft.refuse(line, "missing-quadlet", `The folder has no ${line?.value}.`, hint);
  }

  return drafts
    .filter((draft) => podOf(draft) === undefined)
    .map((own) => {
      const containers = drafts.filter(
        (draft) => podOf(draft) === own.name.name && draft.name.isTemplate === own.name.isTemplate,
      );
      if (own.quadletSection === "Pod" && containers.length === 0) {
        const hint = `Add Pod=${basename(own.path)} to its containers, or remove this file.`;
        own.refuse(undefined, "bad-pod", "The pod has no containers.", hint);
      }
      return { name: own.name, own, containers };
    });
}

function check(draft: Draft): readonly Diagnostic[] {
  const file = parseUnitFile(draft.text(), { file: draft.path });
  const misplaced = checkContainerIntent(draft.name, file);
  return misplaced.length > 0 ? misplaced : draft.load().diagnostics.map(withFolderHint);
}

/** The advice for a single unit is to start its folder. */
function withFolderHint(diagnostic: Diagnostic): Diagnostic {
  if (diagnostic.code !== "unread-file") return diagnostic;
  return { ...diagnostic, hint: "Put that file into the folder." };
}

/** A template, a drop-in or a network is read once for each unit that uses it. */
function distinct(diagnostics: readonly Diagnostic[]): Diagnostic[] {
  const keyOf = ({ file, span, message }: Diagnostic): string =>
    `${file}:${span.start.line}:${message}`;
  return [...new Map(diagnostics.map((diagnostic) => [keyOf(diagnostic), diagnostic])).values()];
}
