import { devNull } from "node:os";
import { Readable } from "node:stream";
import { harmless } from "@flotilla/client/internal";
import { loadProject, type Project } from "@flotilla/compose";
import { convertProject, localFiles } from "@flotilla/compose/convert";
import { externalRestrictions } from "@flotilla/deploy/internal/light";
import { Option } from "commander";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { type MountPlan, writesToCopies } from "../../one-off/run-mounts.js";
import { printable } from "../../output/printable.js";
import type { ProcessOptions } from "./exec.js";
import { SERVICE_KEYS } from "./service-keys.js";

/** The options of `run` and `create`, apart from {@link SERVICE_KEYS}. */
export interface RunOptions extends ProcessOptions {
  readonly name?: string;
  readonly rm?: boolean;
  readonly volume?: readonly string[];
  readonly mount?: readonly string[];
  readonly volumesFrom?: readonly string[];
  readonly network?: readonly string[];
  readonly networkAlias?: readonly string[];
  readonly ip?: string;
  readonly link?: readonly string[];
  readonly entrypoint?: string;
  readonly ulimit?: readonly string[];
  readonly logDriver?: string;
  readonly logOpt?: readonly string[];
  readonly pull?: string;
  readonly restart?: string;
  readonly dockerApi?: string;
  readonly quiet?: boolean;
}

/** A container of `run` or `create`, with everything that the cluster had to be asked for. */
export interface RunSpec {
  /** Its unit's name, which also names a container that has no `--name`. */
  readonly stem: string;
  readonly image: string;
  readonly command: readonly string[];
  readonly options: RunOptions;
  /** This process gets its output, and waits for its end. */
  readonly isAttached: boolean;
  readonly variables: Readonly<Record<string, string>>;
  readonly networks: readonly string[];
  readonly plan: MountPlan;
}

/** Returns the container's unit file. The Compose converter writes it, so that both behave alike. */
export async function runUnit(
  { api, warn }: Pick<Context, "api" | "warn">,
  spec: RunSpec,
): Promise<string> {
  const { stem, options, isAttached, plan } = spec;
  const { name = stem, restart = "no" } = options;
  if (restart !== "no" && (isAttached || options.rm)) {
    throw new CliError("--restart needs --detach, and excludes --rm");
  }

  // The user has written no Compose file, so a place in it means nothing.
  const withoutPlace = (message: string): string =>
    message.replace(/^<stdin>:\S* /, "").replace(`services.${name}.`, "");

  try {
    const project = await loadAsProject(name, spec);
    const externalNetworks = await externalRestrictions(api, project);
    const { notices, oneOffUnit } = await convertProject(project, {
      files: localFiles,
      externalNetworks,
    });
    for (const { message } of notices)
      warn(harmless(printable(`warning: ${withoutPlace(message)}`)));

    return await oneOffUnit(name, {
      command: "docker",
      isNamed: options.name !== undefined,
      isAttached,
      remove: options.rm === true,
      links: options.link ?? [],
      dockerApi: options.dockerApi,
      volumes: plan.volumes,
      machine: plan.machine,
      hasCopies: writesToCopies(plan),
    });
  } catch (error) {
    if (error instanceof Error) error.message = withoutPlace(error.message);
    throw error;
  }
}

/** Loads the options as a project with one service. The loader parses ports, sizes and durations. */
function loadAsProject(service: string, spec: RunSpec): Promise<Project> {
  const networks = spec.networks.map((name) => [name, { name, external: true }]);
  const file = { services: { [service]: serviceOf(spec) }, networks: Object.fromEntries(networks) };
  const withLiteralDollars = JSON.stringify(file).replaceAll("$", "$$$$");
  return loadProject({
    cwd: process.cwd(),
    name: "run",
    files: ["-"],
    envFiles: [devNull],
    stdin: Readable.from([withLiteralDollars]),
  });
}

/** Translates the options into the keys of a Compose service. */
function serviceOf({ image, command, options, isAttached, variables, networks }: RunSpec): object {
  const { entrypoint, networkAlias: aliases = [] } = options;
  const service: Record<string, unknown> = {};
  for (const [flags, key] of Object.entries(SERVICE_KEYS)) {
    const value = Reflect.get(options, new Option(flags).attributeName());
    const [outer = "", inner] = key.replace("[]", "").split(".");
    if (value === undefined) continue;
    service[outer] = inner ? { ...(service[outer] as object), [inner]: value } : value;
  }
  for (const [name = "", soft, hard = soft] of options.ulimit?.map((one) => one.split(/[=:]/)) ??
    []) {
    service["ulimits"] = { ...(service["ulimits"] as object), [name]: { soft, hard } };
  }
  const logOptions = options.logOpt?.map((one) => one.split("=", 2)) ?? [];
  if (logOptions.length > 0 || options.logDriver === "none") {
    service["logging"] = { driver: options.logDriver, options: Object.fromEntries(logOptions) };
  }
  const settingsOn = (index: number): object => ({
    aliases,
    ...(index === 0 && options.ip !== undefined && { ipv4_address: options.ip }),
  });
  const mode = networks.find((one) => one === "host" || one === "none");
  return {
    ...service,
    image,
    environment: variables,
    ...(entrypoint !== undefined && { entrypoint: entrypoint === "" ? [] : [entrypoint] }),
    ...(command.length > 0 && { command }),
    ...(mode
      ? { network_mode: mode }
      : { networks: Object.fromEntries(networks.map((one, i) => [one, settingsOn(i)])) }),
    ...(isAttached
      ? { healthcheck: { disable: true } }
      : { tty: options.tty === true, stdin_open: options.interactive === true }),
  };
}
