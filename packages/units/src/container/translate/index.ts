import { Derivation, type DerivedSetting, withNodes } from "../../syntax/derive.js";
import type { AssignmentNode, UnitFile } from "../../syntax/tree.js";
import { readComposeSection } from "../compose-section.js";
import { translateArguments } from "./podman-args.js";
import { expandedValue, hasKeyVariables, keyVariables } from "./variables.js";

type Files = readonly UnitFile[];

/**
 * Reduces the other spellings of settings to plain keys: variables, PodmanArgs= and IP=. The checks
 * and the model then see only those, and diagnostics still name the lines as they are written.
 */
export function translateKeys(files: Files, section: "Container" | "Pod"): Files {
  return withAddress(withArguments(withVariables(files), section), section);
}

function withVariables(files: Files): Files {
  if (!files.some((file) => file.assignments.some(hasKeyVariables))) return files;
  // Compose has replaced its variables already, so what looks like one is text.
  if (files.some(readComposeSection)) return files;
  const variables = keyVariables(files);
  return withValues(files, (line) =>
    hasKeyVariables(line) ? expandedValue(line, variables) : undefined,
  );
}

/** Quadlet puts these arguments after all others, so their settings act as the last drop-ins. */
function withArguments(files: Files, section: string): Files {
  const lines = effectiveLines(files, section, "PodmanArgs");
  if (lines.length === 0) return files;

  const effective = new Set(lines);
  const dropIns = files.map((file) => {
    const derive = new Derivation(file);
    const nodesOf = (line: AssignmentNode, setting: DerivedSetting) => [
      derive.header(line, setting[0]),
      derive.assignment(line, setting),
    ];
    const nodes = file.assignments
      .filter((line) => effective.has(line))
      .flatMap((line) => translateArguments(line).settings.flatMap((one) => nodesOf(line, one)));
    return withNodes(file, nodes, []);
  });
  return [...files, ...dropIns];
}

/** IP= is the option `ip` of the only network. */
function withAddress(files: Files, section: string): Files {
  const address = effectiveLines(files, section, "IP").at(-1)?.value.replaceAll('"', "");
  if (address === undefined) return files;
  const [network, ...others] = effectiveLines(files, section, "Network");
  if (network === undefined || others.length > 0) return files;

  const value = `${network.value}${network.value.includes(":") ? "," : ":"}ip=${address}`;
  return withValues(files, (line) => (line === network ? value : undefined));
}

/** Returns the lines of a key that no later, empty one has reset. */
export function effectiveLines(files: Files, section: string, key: string): AssignmentNode[] {
  const lines = files.flatMap(({ assignments }) =>
    assignments.filter((line) => line.key === key && line.section === section),
  );
  return lines.slice(lines.findLastIndex(({ isEmpty }) => isEmpty) + 1);
}

/** Replaces the values of lines. An empty result keeps the line, because it would reset the key. */
function withValues(files: Files, change: (line: AssignmentNode) => string | undefined): Files {
  return files.map((file) => {
    const derive = new Derivation(file);
    const nodes = file.nodes.map((node) => {
      if (node.kind !== "assignment") return node;
      const value = change(node);
      if (!value || value === node.value) return node;
      return derive.assignment(node, [node.section, node.key, value]);
    });
    return withNodes(file, nodes, file.diagnostics);
  });
}
