import { parseUnitFile } from "../syntax/parse.js";
import type { SectionNode, UnitFile } from "../syntax/tree.js";
import type { PodContainerFile } from "./types.js";

/** The section that opens a container's file, followed by the file's name. */
export const CONTAINER_FILE_PREFIX = "X-Pod-Container:";
/** Put before the name of each section of that file, so that it does not apply to the pod. */
export const CONTAINER_SECTION_PREFIX = "X-Pod:";

/**
 * Appends the files of a pod's containers to the pod's file. The cluster stores the result as one
 * text, so all of them have one version.
 *
 * @example
 * ```ts
 * const content = "[Container]\nImage=nginx\nPod=web.pod\n";
 * const text = withPodContainers("[Pod]\n", [{ file: "app.container", content }]);
 * podContainerFiles(parseUnitFile(text))[0]?.content === content; // true
 * ```
 */
export function withPodContainers(pod: string, containers: readonly PodContainerFile[]): string {
  const parts = containers.map(({ file, content }) => {
    const text = renameSections(
      content.replace(/^\uFEFF/, ""),
      (name) => `${CONTAINER_SECTION_PREFIX}${name}`,
    );
    return `[${CONTAINER_FILE_PREFIX}${file}]\n${text}`;
  });
  // The empty line ends a last line that is continued with a backslash.
  return [pod, ...parts].map((part) => `${part.trimEnd()}\n`).join("\n");
}

/**
 * Returns the container files that {@link withPodContainers} has appended, in order.
 *
 * @example
 * ```ts
 * podContainerFiles(parseUnitFile("[Pod]\n")); // []
 * ```
 */
export function podContainerFiles({ text, nodes }: UnitFile): PodContainerFile[] {
  const own = nodes
    .filter(isSection)
    .filter(({ name }) => !name.startsWith(CONTAINER_SECTION_PREFIX));
  return own.flatMap(({ name, start }, index) => {
    if (!name.startsWith(CONTAINER_FILE_PREFIX)) return [];
    const body = text.slice(start, own[index + 1]?.start).replace(/^.*\r?\n?/, "");
    const content = renameSections(body, (section) =>
      section.slice(CONTAINER_SECTION_PREFIX.length),
    );
    return { file: name.slice(CONTAINER_FILE_PREFIX.length), content: `${content.trimEnd()}\n` };
  });
}

const isSection = (node: UnitFile["nodes"][number]): node is SectionNode => node.kind === "section";

function renameSections(source: string, rename: (name: string) => string): string {
  const { text, nodes } = parseUnitFile(source);
  let [result, from] = ["", 0];
  for (const { name, start } of nodes.filter(isSection)) {
    const at = text.indexOf(`[${name}]`, start);
    if (at === -1) continue;
    result += `${text.slice(from, at)}[${rename(name)}]`;
    from = at + name.length + 2;
  }
  return result + text.slice(from);
}
