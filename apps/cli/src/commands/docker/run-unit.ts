import { devNull } from "node:os";
import { Readable } from "node:stream";
import { oneOffSection } from "@flotilla/client";
import { loadProject } from "@flotilla/compose";
import { convertProject, localFiles } from "@flotilla/compose/convert";
import { Option } from "commander";
import type { Context } from "../../context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { type MountPlan, writesToCopies } from "../images/run-mounts.js";
import type { ProcessOptions } from "./exec.js";
import { SERVICE_KEYS } from "./verbs.js";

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
export async function runUnit({ warn }: Pick<Context, "warn">, spec: RunSpec): Promise<string> {
  const { stem, options, isAttached, plan } = spec;
  const { name = stem, restart = "no" } = options;
  if (restart !== "no" && (isAttached || options.rm)) {
    throw new CliError("--restart needs --detach, and excludes --rm");
  }
  const file = {
    services: { [name]: serviceOf(spec) },
    networks: Object.fromEntries(spec.networks.map((one) => [one, { name: one, external: true }])),
  };
  const withoutPlace = (text: string): string =>
    text.replace(/^<stdin>:\S* /, "").replace(`services.${name}.`, "");
  const fail = (error: Error): never => {
    throw Object.assign(error, { message: withoutPlace(error.message) });
  };
  const project = await loadProject({
    cwd: process.cwd(),
    name: "run",
    files: ["-"],
    envFiles: [devNull],
    stdin: Readable.from([JSON.stringify(file).replaceAll("$", "$$$$")]),
  }).catch(fail);
  const { services, notices } = await convertProject(project, { files: localFiles }).catch(fail);
  for (const { message } of notices) warn(printable(`warning: ${withoutPlace(message)}`));
  const kept = (services[0]?.content ?? "")
    .split("\n")
    .filter((line) => !/^(Description|Conflicts|Spread|Project|Service)=/.test(line))
    .filter((line) => line !== `NetworkAlias=${stem}`);
  const paths = plan.volumes.flatMap((volume) => /^\/[^:]*/.exec(volume) ?? []);
  const isTemporary = options.rm === true && !isAttached;
  return [
    ...kept,
    ...oneOffSection({ command: "docker", name, isTemporary, hasCopies: writesToCopies(plan) }),
    "[Container]",
    // The image's VOLUME paths then stay in the writable layer, which is cheaper.
    ...(isAttached && options.rm ? ["Label=flotilla.one-off=yes"] : []),
    ...plan.volumes.map((volume) => `Volume=${volume.replaceAll("%", "%%")}`),
    ...(options.link ?? []).flatMap((link) => (link.includes(":") ? `NetworkLink=${link}` : [])),
    "[Service]",
    ...paths.filter((path) => !NEVER_CREATED.test(path)).map(createDirectory),
    // RemainAfterExit= keeps it on its machine, with its files, once it is done.
    ...(isAttached ? ["Type=oneshot", "RemainAfterExit=yes"] : []),
    ...(plan.machine === undefined ? [] : ["[X-Fleet]", `MachineID=${plan.machine}`]),
    // On another machine, it would have neither its files nor the data in its paths.
    ...(!isAttached && !plan.machine ? ["[X-Flotilla]", "Sticky=yes"] : []),
    // With this section, a restart keeps the container's files, as in Docker.
    "[X-Compose]",
    "Format=3",
    ...(options.dockerApi ? [`DockerApi=${options.dockerApi}`, ""] : [""]),
  ].join("\n");
}

/** The kernel provides these, and a directory in place of Docker's socket would keep Docker from starting. */
const NEVER_CREATED = /^\/($|dev$|(proc|sys)(\/|$))|\/docker\.sock$/;

/** As in Docker, a missing path becomes a directory. */
function createDirectory(path: string): string {
  const word = JSON.stringify(path).replaceAll(/[%$]/g, "$&$&");
  return `ExecStartPre=/bin/sh -c 'test -e "$$0" || mkdir -p "$$0"' ${word}`;
}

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
  if (logOptions.length > 0) {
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
