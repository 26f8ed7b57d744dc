import { podNameOf, serviceNameOf } from "../container/names.js";
import { isValidUnitName } from "../names/unit-name.js";
import { parseUnitFile } from "../syntax/parse.js";
import type { UnitFile } from "../syntax/tree.js";
import type { Diagnostic, LoadResult, Span, UnitName } from "../types.js";
import { podContainerFiles } from "./bundle.js";
import { isPlacementKey } from "./owned-keys.js";
import type { PodContainer, PodContainerFile } from "./types.js";

/** The cluster changes all containers of a pod in one transaction. */
const CONTAINERS_MAX = 16;

/** Loads a unit by its name. */
type Load = (name: string, file: UnitFile) => LoadResult;

/** Loads the containers in a pod's file. Their diagnostics name their own files and lines. */
export function loadPodContainers(
  pod: UnitName,
  file: UnitFile,
  load: Load,
): { readonly containers: PodContainer[]; readonly diagnostics: Diagnostic[] } {
  const files = podContainerFiles(file);
  const containers: PodContainer[] = [];
  const diagnostics: Diagnostic[] = [];
  if (files.length > CONTAINERS_MAX) {
    const message = `The pod has ${files.length} containers; the limit is ${CONTAINERS_MAX}.`;
    return { containers, diagnostics: [error(file, message, "Split the pod.")] };
  }
  for (const one of files) {
    const isRepeated = files.find((other) => other.file === one.file) !== one;
    const { unit, diagnostics: own } = loadOne(pod, one, isRepeated, load);
    diagnostics.push(...own);
    if (unit !== undefined) containers.push({ ...one, model: unit });
  }
  return { containers, diagnostics };
}

function loadOne(
  pod: UnitName,
  own: PodContainerFile,
  isRepeated: boolean,
  load: Load,
): LoadResult {
  const file = parseUnitFile(own.content, { file: own.file });
  const podFile = podNameOf(pod.template ?? pod.name) ?? pod.name;
  const refuse = (message: string, hint: string): LoadResult => ({
    diagnostics: [error(file, message, hint)],
  });
  const service = serviceNameOf(own.file);
  const isTemplate = service.endsWith("@.service");
  const name = isTemplate ? service.replace("@.", () => `@${pod.instance ?? ""}.`) : service;
  if (!own.file.endsWith(".container") || !isValidUnitName(name) || name === pod.name) {
    return refuse(`${own.file} cannot be a container of ${podFile}.`, "Rename the file.");
  }
  if (isRepeated) return refuse(`${podFile} has this file twice.`, "Keep one of them.");
  if (isTemplate ? !pod.name.includes("@") : pod.isTemplate) {
    const hint = "Name the files as in web@.pod and app@.container, or web.pod and app.container.";
    return refuse(`Only one of ${own.file} and ${podFile} is a template.`, hint);
  }
  // A nested [Pod] section must not be loaded: it could nest further.
  const isContainer = file.sections.some((section) => section.name === "Container");
  const loaded = isContainer ? load(name, file) : undefined;
  if (loaded !== undefined && loaded.unit === undefined) return loaded;
  if (loaded?.unit?.container?.pod?.unit !== pod.name) {
    const hint = `Give it a [Container] section with Pod=${podFile}, and no ExecStart=.`;
    return refuse(`${own.file} is not a container of ${podFile}.`, hint);
  }
  const placing = file.assignments.filter(({ section, key }) => isPlacementKey(section, key));
  const misplaced = placing.map(({ key, keySpan }) => {
    const message = `${key}= cannot be used with Pod=: the pod is placed as a whole.`;
    return error(file, message, `Move it to ${podFile}.`, keySpan);
  });
  return { ...loaded, diagnostics: [...loaded.diagnostics, ...misplaced] };
}

function error(file: UnitFile, message: string, hint: string, at?: Span): Diagnostic {
  const start = file.position(0);
  const span = at ?? { start, end: start };
  return { code: "bad-pod", severity: "error", message, hint, file: file.file, span };
}
