import { resolve } from "node:path";
import type { SourceInfo } from "@flotilla/client";
import { composeCommand, harmless, SOURCE_LIMITS } from "@flotilla/client/internal";
import { portablePath } from "@flotilla/deploy/internal";
import { messageOf } from "@flotilla/internal";
import { CliError } from "../../../errors.js";
import { numberOption } from "../../../options/number-option.js";
import { printable } from "../../../output/printable.js";
import { type Invocation, projectNameOf } from "../../../projects/invocation.js";
import { OUTSIDE_FOLDER, placeInFolder, type WrittenFile, writeSource } from "./write-source.js";

/** `flotilla compose checkout`. It writes the files that a project was deployed from into a folder. */
export async function checkout(
  invocation: Invocation,
  [givenFolder = ""]: readonly string[],
  { revision }: { readonly revision?: string },
): Promise<void> {
  const { api, output, warn } = invocation.context;
  const query = revision === undefined ? {} : { revision: numberOption("--revision", revision, 1) };
  const project = await projectNameOf(invocation);
  const source = await api.projects.source(project, query);

  const folder = resolve(givenFolder);
  const files = await writeSource(source, folder).catch((error: unknown) => {
    if (error instanceof CliError) throw error;
    throw new CliError(`cannot write the files of project ${project}: ${messageOf(error)}`, {
      hint: "name a folder that you can write to",
      cause: error,
    });
  });

  for (const { path, origin, result } of files) {
    if (result === "missing") {
      const reason = `the project's files exceeded ${SOURCE_LIMITS.bytes / 1024} KiB`;
      warn(harmless(printable(`warning: ${origin} was not kept: ${reason}`)));
    } else if (path.startsWith(`${OUTSIDE_FOLDER}/`)) {
      const advice = `if a Compose file names it, copy ${path} to that place`;
      warn(harmless(printable(`warning: ${origin} was outside the project directory; ${advice}`)));
    }
  }

  const lines = [
    ...files.map(resultLine),
    `Project ${project} was deployed from ${source.directory}. To deploy these files:`,
    `  ${composeCommand(project, relocated(source, folder))} up`,
  ];
  const text = lines.map((line) => `${printable(line)}\n`).join("");
  await output.show({ project, folder, files }, () => text);
}

function resultLine({ path, result, keptAs }: WrittenFile): string {
  const note = keptAs === undefined ? "" : `; the earlier file is kept as ${keptAs}`;
  return `  ${path}: ${result}${note}`;
}

/** Returns a source with the paths that its files have in `folder`. */
function relocated(source: SourceInfo, folder: string): SourceInfo {
  const directory = portablePath(folder);
  const relocate = (path: string): string =>
    `${directory}/${placeInFolder(source.directory, path)}`;
  return {
    ...source,
    directory,
    composeFiles: source.composeFiles.map(relocate),
    // The folder may have other Compose files too.
    hasDefaultFiles: false,
    envFiles: source.envFiles.map(relocate),
  };
}
