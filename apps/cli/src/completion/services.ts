import type { UnitInfo } from "@flotilla/client";
import type { Command } from "commander";
import type { Environment } from "../options/global-options.js";
import { loadComposeProject } from "../projects/load-project.js";

/** The command whose argument is being completed. */
export interface CompletedCommand {
  readonly command: Command;
  /** The words between its group and its own name, such as `-p shop`. */
  readonly groupOptions: readonly string[];
}

/**
 * Returns the services for a verb of `compose`: those of the deployed project that the line or the
 * environment names, or else those of the Compose files.
 */
export async function serviceNames(
  { command, groupOptions }: CompletedCommand,
  environment: Environment,
  readUnits: () => Promise<readonly UnitInfo[]>,
): Promise<string[]> {
  const group = command.parent;
  if (group?.name() !== "compose") return [];
  group.parseOptions([...groupOptions]);
  const { projectName, file = [] } = group.opts<{ projectName?: string; file?: string[] }>();

  const project = projectName || environment["COMPOSE_PROJECT_NAME"];
  const units = project ? await readUnits().catch(() => []) : [];
  const deployed = units.flatMap(({ compose }) =>
    compose !== undefined && compose.project === project ? compose.service : [],
  );
  // Standard input is the user's terminal.
  if (deployed.length > 0 || file.includes("-")) return deployed;

  const loaded = await loadComposeProject(command, environment, { profiles: ["*"], quiet: true });
  return Object.keys(loaded.services);
}
