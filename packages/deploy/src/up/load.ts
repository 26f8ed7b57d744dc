// Turns the options of `deployProject` into loaded files and settings.
import { isAbsolute, resolve } from "node:path";
import { harmless } from "@flotilla/client/internal";
import { type LoadOptions, loadProject } from "@flotilla/compose";
import type { DeployContext } from "../context.js";
import { DeployError } from "../errors.js";
import type { DeployOptions, UpChoices } from "../options.js";
import { rememberedOptions } from "../project/remembered-options.js";
import type { LoadProject, Selection } from "../project/selection.js";
import type { UpSettings } from "./settings.js";

/** Returns the function that loads the files which the options name. */
export function loaderOf(options: DeployOptions): LoadProject {
  if (options.load) return options.load;
  return async (choice) => loadProject({ ...(await loadOptionsOf(options)), ...choice });
}

/** Reports the warnings about the loaded files, and returns the caller's settings for them. */
export async function configure(
  { warn, signal }: DeployContext,
  options: DeployOptions,
  { project, selected, names }: Selection,
): Promise<UpSettings> {
  for (const { message, location } of project.warnings) {
    warn({ code: "compose-file", message: harmless(message), ...(location && { location }) });
  }
  signal?.throwIfAborted();
  const chosen = await options.configure?.({ project, selected });
  return settingsOf({ ...options, ...chosen }, names);
}

/** Returns the options with which the command would load the project, if it ran in `directory`. */
async function loadOptionsOf(options: DeployOptions): Promise<LoadOptions> {
  const { directory, files, name, profiles, envFiles } = options;
  if (typeof directory !== "string" || !isAbsolute(directory)) {
    const message = `cannot load a project from ${JSON.stringify(directory)}: directory must be an absolute path`;
    throw new DeployError("invalid-argument", message, { hint: "use resolve() of node:path" });
  }
  const cwd = resolve(directory);
  // The caller's PWD would make `${PWD}/data` another path.
  const environment = { ...options.environment, PWD: cwd };
  const given = { cwd, environment, files, name, profiles, envFiles };
  return { ...given, ...(await rememberedOptions(given)) };
}

/** Returns the settings that the choices give. Throws for a value that the types would refuse. */
function settingsOf(choices: UpChoices, names: readonly string[]): UpSettings {
  const { pull, scale = {}, deps = true, rerunJobs = true } = choices;
  if (pull !== undefined && !["always", "missing", "never"].includes(pull)) {
    const message = `cannot use pull: ${JSON.stringify(pull)}; it must be always, missing or never`;
    throw new DeployError("invalid-argument", message);
  }
  const replicas = new Map(Object.entries(scale));
  for (const [service, count] of replicas) {
    if (Number.isInteger(count) && count >= 0) continue;
    const message = `cannot scale ${service} to ${count}: the count must be a whole number of at least 0`;
    throw new DeployError("invalid-scale", message);
  }
  return {
    ...choices,
    deps,
    named: rerunJobs ? names : [],
    ...(replicas.size > 0 && { replicas }),
  };
}
