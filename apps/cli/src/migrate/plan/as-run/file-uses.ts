// Docker binds a secret or config that is a file, and Compose copies any other into the container.
import { posix } from "node:path";
import type { FileObject, FileReference, Project, Service } from "@flotilla/compose";
import type { Observed } from "../observed.js";

/** A service's use of a secret or config. */
export interface FileUse {
  readonly section: "secrets" | "configs";
  readonly reference: FileReference;
  readonly definition: FileObject | undefined;
  /** Its absolute path in the container. */
  readonly target: string;
}

/** Lists the secrets and configs of a service. */
export function fileUsesOf(project: Project, service: Service): FileUse[] {
  return (["secrets", "configs"] as const).flatMap((section) =>
    (service[section] ?? []).map((reference) => {
      const { source, target = source } = reference;
      const folder = section === "secrets" ? "/run/secrets" : "/";
      const definition = project[section][source];
      return { section, reference, definition, target: posix.resolve(folder, target) };
    }),
  );
}

/** Tells whether a container has a secret or config as its file defines it, as far as that is known. */
export function hasFile({ container, copiedFiles = {} }: Observed, use: FileUse): boolean {
  const { file, content } = use.definition ?? {};
  const mount = container.Mounts.find(({ Destination }) => Destination === use.target);
  if (file !== undefined || mount !== undefined) return mount?.Source === file;
  return (copiedFiles[use.target] ?? content) === content;
}
