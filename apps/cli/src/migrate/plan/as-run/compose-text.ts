// Writes a running project as a Compose file that needs no other file but its variables.
import { posix } from "node:path";
import type { FileObject, Hook, Mapping, Mount, Project, Service } from "@flotilla/compose";
import { stringify } from "yaml";
import { omit, stated } from "./keys.js";
import type { RunningProject } from "./running-project.js";
import type { RunningService } from "./running-service.js";

/** The top-level key under which such a file names the user's own files. */
export const ORIGIN_KEY = "x-moved-from";

/** The options of CIFS that hold a password. */
const SHARE_PASSWORD = /(?:^|,)\s*pass(?:word2?)?=/i;

/** A Compose file, and the values of the variables in it. Those may be secret. */
export interface ComposeText {
  readonly text: string;
  readonly variables: Mapping;
}

/** The place of a Compose file. */
export interface TextOptions {
  /** The project directory with which it will be loaded. */
  readonly directory: string;
  /** Further top-level keys. */
  readonly extensions: Mapping<unknown>;
}

type HookKey = "post_start" | "pre_stop";
/** Leads from a service to the owner of an `environment`: itself, or one of its hooks. */
type KeyPath = readonly [] | readonly [HookKey, number];

/** Text in which Compose is to replace a variable. */
class Reference {
  readonly variable: string;

  constructor(variable: string) {
    this.variable = variable;
  }
}

/** Returns a project's file. A service that agrees with the user's files gets the same unit from both. */
export function composeText(project: RunningProject, options: TextOptions): ComposeText {
  const { name, services, resources } = project;
  const variables: Record<string, string> = {};
  const hide = (owner: string, key: string, value: string): Reference => {
    // The prefix keeps the shell's own variables, such as PATH, from overriding it.
    let variable = `${owner}__${key}`.toUpperCase().replace(/^(?=\d)|\W/g, "_");
    while (Object.hasOwn(variables, variable)) variable += "_";
    variables[variable] = value;
    return new Reference(variable);
  };

  const sources = services.flatMap(({ files }) => files ?? []);
  const local = sources.filter(({ directory }) => directory === options.directory);
  const definitions = services.map((running) => {
    const environmentAt = (path: KeyPath, values: Service["environment"]): Mapping => {
      const entries = Object.entries(values ?? {}).flatMap(([key, value]) => {
        if (value === null) return [];
        const owner = [running.name, ...path].join("_");
        return [[key, isPublic(running, path, key, value) ? value : hide(owner, key, value)]];
      });
      return Object.fromEntries(entries);
    };
    const hooksOf = (key: HookKey): Hook[] | undefined =>
      running.service[key]?.map((hook, index) => {
        if (hook.environment === undefined) return hook;
        return { ...hook, environment: environmentAt([key, index], hook.environment) };
      });
    const own = stated<Service>({
      environment: environmentAt([], running.service.environment),
      volumes: running.service.volumes?.map((mount) => asWritten(mount, running, local)),
      post_start: hooksOf("post_start"),
      pre_stop: hooksOf("pre_stop"),
    });
    const service = omit(running.service, ["environment", "label_file", "develop"]);
    return [running.name, { ...withoutBuildInputs(service), ...own }];
  });

  const withVariables = (section: Mapping<FileObject>): Mapping<FileObject> => {
    const entries = Object.entries(section).map(([key, definition]) => {
      if (definition.environment === undefined) return [key, definition];
      const rest = omit(definition, ["content"]);
      if (definition.content === undefined) return [key, rest];
      return [key, { ...rest, environment: hide("file", key, definition.content).variable }];
    });
    return Object.fromEntries(entries);
  };
  const networks = Object.entries(resources.networks).map(([key, network]) => [
    key,
    stated(network),
  ]);
  const volumes = Object.entries(resources.volumes).map(([key, volume]) => {
    const flags = volume.driver_opts?.["o"] ?? "";
    if (!SHARE_PASSWORD.test(flags)) return [key, volume];
    return [
      key,
      { ...volume, driver_opts: { ...volume.driver_opts, o: hide("volume", key, flags) } },
    ];
  });
  const model = stated({
    name,
    services: Object.fromEntries([...definitions, ...absentDependencies(services)]),
    networks: Object.fromEntries(networks),
    volumes: Object.fromEntries(volumes),
    secrets: withVariables(resources.secrets),
    configs: withVariables(resources.configs),
    ...options.extensions,
  });
  const style = { compat: "yaml-1.1", lineWidth: 0, blockQuote: false } as const;
  return { text: stringify(escaped(model), style), variables };
}

/** Tells whether the Compose file itself has a variable's value. The cluster keeps any other as a secret. */
function isPublic(
  { name, files }: RunningService,
  path: KeyPath,
  key: string,
  value: string,
): boolean {
  const service = files?.services[name];
  const owner = path.length === 0 ? service : service?.[path[0]]?.[path[1]];
  const isWritten = owner?.environment?.[key] === value;
  return isWritten && !files?.isFromOutside?.(["services", name, ...path, "environment", key]);
}

/** Spells a path as the files do, because Flotilla mounts a relative one in another way. */
function asWritten(mount: Mount, running: RunningService, sources: readonly Project[]): Mount {
  if (mount.type !== "bind") return mount;
  const entries = sources.flatMap((files) =>
    Object.entries(files.services).flatMap(([service, { volumes = [] }]) =>
      volumes.map((written, index) => ({ files, service, written, index })),
    ),
  );
  const alike = entries.filter(({ written }) => written.source === mount.source);
  const own = alike.find(
    ({ service, written }) => service === running.name && written.target === mount.target,
  );
  const entry = own ?? alike[0];
  if (entry === undefined) return mount;

  const { files, service, index } = entry;
  const path = ["services", service, "volumes", index];
  if (!files.isRelativePath(path)) return mount;
  const relative = `./${posix.relative(files.directory, mount.source ?? "")}`;
  return { ...mount, source: files.homePath?.(path) ?? relative };
}

/** Nothing is built from this file. Its `build` only gives the image its name. */
function withoutBuildInputs(service: Service): Partial<Service> {
  const commands = (["command", "entrypoint"] as const).filter((key) => service[key] === null);
  const rest = omit(service, commands);
  if (service.build === undefined) return rest;
  return { ...rest, build: omit(service.build, ["args", "secrets", "additional_contexts"]) };
}

/** Returns an inactive service for each optional dependency that has no container. */
function absentDependencies(services: readonly RunningService[]): [string, object][] {
  const named = services.flatMap(({ service }) => Object.keys(service.depends_on ?? {}));
  const absent = named.filter((other) => !services.some(({ name }) => name === other));
  return absent.map((name) => [name, { image: "localhost/absent", profiles: ["absent"] }]);
}

/** Doubles the dollar signs of all values, so that Compose takes them literally. */
function escaped(value: unknown): unknown {
  if (value instanceof Reference) return `\${${value.variable}}`;
  if (typeof value === "string") return value.replaceAll("$", () => "$$");
  if (Array.isArray(value)) return value.map(escaped);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, escaped(item)]));
}
