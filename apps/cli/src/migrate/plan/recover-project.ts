// Loads a project as Docker runs it, with the variables and profiles that its containers reveal.
import { readFile } from "node:fs/promises";
import { posix } from "node:path";
import { Readable } from "node:stream";
import { type LoadOptions, loadProject, type Project } from "@flotilla/compose";
import type { Remembered } from "@flotilla/deploy/internal";
import type { Environment } from "../../options/global-options.js";
import type { DockerContainer } from "../docker/types.js";
import { serviceOf } from "./inventory.js";
import type { Location } from "./locate.js";
import type { Observed } from "./observed.js";
import { variablesIn } from "./templates.js";
import { recoverVariables } from "./variables.js";

type Values = Readonly<Record<string, string>>;

const IDENTITY = ["HOME", "USER", "LOGNAME"];
const SET_BY_LOADER = ["PWD", "COMPOSE_PROJECT_NAME"];

/** The sources of {@link recoverProject}. */
export interface Evidence {
  readonly name: string;
  readonly location: Location;
  readonly observed: readonly Observed[];
  /** This command's variables. They stand in for those that no container reveals. */
  readonly shell: Environment;
  /** Reads a small file in a container. */
  readonly readInside: (container: DockerContainer, path: string) => Promise<string | undefined>;
}

/** A project, and the options that load it again. */
export interface Recovered {
  readonly project: Project;
  readonly remembered: Remembered;
  readonly profiles: readonly string[];
  /** The variables that no file has, apart from those of `remembered.identity`. */
  readonly variables: Values;
}

/** Rejects with a `ComposeError` if the files do not load. */
export async function recoverProject(evidence: Evidence): Promise<Recovered> {
  const { name, location, observed } = evidence;
  const { directory, files, envFiles } = location;
  const base = { cwd: directory, projectDirectory: directory, files, envFiles, name };
  const present = observed.map(({ container }) => serviceOf(container));

  // Only a loaded project names its included files and its secrets, so there are two rounds.
  const texts = await readAll([...files, ...envPathsOf(location)]);
  const first = await loadWithProfiles(
    { ...base, environment: await findVariables(evidence, base, texts) },
    present,
  );
  const allTexts = [...(first.inputs?.().contents.values() ?? [])].map((content) =>
    Buffer.from(content).toString(),
  );
  const environment = {
    ...(await findSecrets(evidence, first)),
    ...(await findVariables(evidence, base, allTexts)),
  };
  const project = await loadWithProfiles({ ...base, environment }, present);

  const plain = await loadProject({ cwd: directory, envFiles, environment }).catch(() => undefined);
  const entries = Object.entries(environment);
  const remembered = {
    name,
    directory,
    files,
    envFiles,
    hasDefaultFiles: plain?.files.join() === files.join(),
    hasDefaultName: plain?.files.join() === files.join() && plain.name === name,
    identity: Object.fromEntries(entries.filter(([key]) => IDENTITY.includes(key))),
  };
  const variables = Object.fromEntries(entries.filter(([key]) => !IDENTITY.includes(key)));
  return { project, remembered, profiles: project.inputs?.().profiles ?? [], variables };
}

/** Returns the variables that the files use and do not set. */
async function findVariables(
  { location, observed, shell }: Evidence,
  base: LoadOptions,
  texts: readonly string[],
): Promise<Values> {
  // Under sudo, the shell has root's identity instead of that of the folder's owner.
  const [home, user] = /^\/home\/([^/]+)/.exec(base.cwd) ?? [];
  const guesses: Environment = { ...shell, ...(home && { HOME: home, USER: user, LOGNAME: user }) };
  const used = texts.flatMap((text) => [
    ...variablesIn(text),
    ...(text.includes("~/") ? ["HOME"] : []),
  ]);

  // The env files may use the shell's variables too, but a guess must not override them.
  const envText = (await readAll(envPathsOf(location))).join("\n");
  const assigned = [...envText.matchAll(/^\s*(?:export\s+)?(\w+)\s*[=:]/gm)].map(
    ([, name]) => name,
  );
  const unset = used.filter(
    (name) => ![...assigned, ...SET_BY_LOADER].includes(name) && guesses[name] !== undefined,
  );
  const guessed = Object.fromEntries(unset.map((name) => [name, guesses[name] ?? ""]));
  const stdin = Readable.from(["services: {}"]);
  const { environment } = await loadProject({ ...base, environment: guessed, files: ["-"], stdin });
  const ofFiles = Object.fromEntries(
    Object.entries(environment).filter(([name]) => !unset.includes(name)),
  );

  const { values, defaulted } = recoverVariables(texts, observed, ofFiles);
  for (const name of defaulted) delete guessed[name];
  return { ...guessed, ...values };
}

/** Reads the secrets and configs that came from the shell. They exist only in the containers' layers. */
async function findSecrets({ observed, readInside }: Evidence, project: Project): Promise<Values> {
  const found: Record<string, string> = {};
  for (const [section, folder] of [
    ["secrets", "/run/secrets"],
    ["configs", "/"],
  ] as const) {
    for (const { container } of observed) {
      for (const { source, target = source } of project.services[serviceOf(container)]?.[section] ??
        []) {
        const { environment: variable, content } = project[section][source] ?? {};
        if (variable === undefined || content !== undefined) continue;
        const value = await readInside(container, posix.resolve(folder, target));
        if (value !== undefined) found[variable] = value;
      }
    }
  }
  return found;
}

/** Loads a project with the profiles of the services that have containers. */
export async function loadWithProfiles(
  options: LoadOptions,
  present: readonly string[],
): Promise<Project> {
  // A service may depend on one of a profile, and then does not load without that.
  const usual = await loadProject(options).catch(() =>
    loadProject({ ...options, profiles: ["*"] }),
  );
  const services = usual.disabledServices.filter((service) => present.includes(service));
  if (services.length === 0) return usual;

  const selected = await loadProject({ ...options, services });
  const needed = Object.values(selected.services).flatMap(({ profiles = [] }) =>
    profiles.slice(0, 1),
  );
  const profiles = new Set([...(usual.inputs?.().profiles ?? []), ...needed]);
  return loadProject({ ...options, profiles: [...profiles] });
}

function envPathsOf({ directory, envFiles }: Location): readonly string[] {
  return envFiles.length > 0 ? envFiles : [`${directory}/.env`];
}

/** The loader reports a file that cannot be read. */
function readAll(paths: readonly string[]): Promise<string[]> {
  return Promise.all(paths.map((path) => readFile(path, "utf8").catch(() => "")));
}
