// Recovers the shell's variables of the last `docker compose up`, which Docker does not record.
import { parseAllDocuments } from "yaml";
import { nameOf } from "../docker/labels.js";
import { assignments } from "./groups.js";
import { serviceOf } from "./inventory.js";
import type { Observed } from "./observed.js";
import { expandTemplate, solveTemplate, variablesIn } from "./templates.js";

type Values = Readonly<Record<string, string>>;
type Definition = Readonly<Record<string, unknown>>;

/** Texts of a Compose file, and the values in a container that each may have become. */
type Clue = readonly [templates: readonly string[], results: readonly string[]];

/**
 * Returns the variables, besides the `known` ones, with which these Compose files give these containers.
 * The `defaulted` ones need no value.
 */
export function recoverVariables(
  texts: readonly string[],
  observed: readonly Observed[],
  known: Values,
): { values: Values; defaulted: string[] } {
  const clues = texts.flatMap(servicesIn).flatMap(([service, definition]) => {
    const own = observed.find(({ container }) => serviceOf(container) === service);
    return own ? cluesOf(definition, own) : [];
  });

  // Each value may leave only one answer for another template.
  const recovered: Record<string, string> = {};
  for (let before = -1; before < Object.keys(recovered).length;) {
    before = Object.keys(recovered).length;
    for (const [templates, results] of clues) {
      for (const template of templates)
        Object.assign(recovered, solveTemplate(template, results, { ...known, ...recovered }));
    }
  }

  const all = { ...known, ...recovered };
  const satisfied = clues.flatMap(([templates, results]) =>
    templates.filter((template) => results.includes(expandTemplate(template, all))),
  );
  const defaulted = satisfied.flatMap(variablesIn).filter((name) => !Object.hasOwn(all, name));
  return { values: recovered, defaulted };
}

/** Reads the services of a file as they are written. The loader reports the faults of a file. */
function servicesIn(text: string): [string, Definition][] {
  try {
    const documents = parseAllDocuments(text, {
      merge: true,
      uniqueKeys: false,
      logLevel: "silent",
    });
    const roots = documents.map((document) => mappingOf(document.toJS({ maxAliasCount: 10_000 })));
    const entries = roots.flatMap((root) => Object.entries(mappingOf(root["services"])));
    return entries.map(([name, definition]) => [name, mappingOf(definition)]);
  } catch {
    return [];
  }
}

function cluesOf(definition: Definition, { container, image }: Observed): Clue[] {
  const { Config, HostConfig, Mounts } = container;
  const { environment, labels, ports, volumes, command, entrypoint } = definition;
  const single = (key: string, result = ""): Clue => [
    listOf(definition[key]).map(String),
    [result],
  ];

  // A name without a value takes the shell's, if that has one.
  const variables = entriesOf(environment);
  const passedOn = variables
    .filter((entry) => /^\w+$/.test(entry))
    .map((name) => `${name}=\${${name}}`);
  const ownVariables = (Config.Env ?? []).filter((entry) => !image.Env?.includes(entry));

  const published = Object.entries(HostConfig.PortBindings ?? {}).flatMap(([port, bindings]) =>
    (bindings ?? []).map(({ HostIp, HostPort }) =>
      [HostIp, HostPort, port].filter(Boolean).join(":"),
    ),
  );
  const binds = Mounts.filter(({ Type }) => Type === "bind");

  const limits = mappingOf(mappingOf(mappingOf(definition["deploy"])["resources"])["limits"]);
  const memory = String(HostConfig.Memory ?? 0);
  const cpus = String(Math.round((HostConfig.NanoCpus ?? 0) / 1e6) / 1e3);

  return [
    [variables.filter((entry) => entry.includes("=")), Config.Env ?? []],
    [passedOn, ownVariables],
    [entriesOf(labels), assignments(Config.Labels)],
    single("image", Config.Image),
    single("container_name", nameOf(container)),
    single("hostname", Config.Hostname),
    single("user", Config.User),
    single("working_dir", Config.WorkingDir),
    single("restart", HostConfig.RestartPolicy.Name),
    single("mem_limit", memory),
    single("cpus", cpus),
    [listOf(limits["memory"]).map(String), [memory]],
    [listOf(limits["cpus"]).map(String), [cpus]],
    ...wordClues(definition["group_add"], HostConfig.GroupAdd ?? []),
    [listOf(ports).map(portTemplate), published],
    [
      listOf(volumes).map(mountTemplate),
      binds.map(({ Source, Destination }) => `${Source}:${Destination}`),
    ],
    ...wordClues(command, Config.Cmd ?? []),
    ...wordClues(entrypoint, Config.Entrypoint ?? []),
  ];
}

function wordClues(written: unknown, words: readonly string[]): Clue[] {
  if (typeof written === "string")
    return [[[written.trim().replace(/\s+/g, " ")], [words.join(" ")]]];
  return listOf(written).map((word, index) => [[String(word)], words.slice(index, index + 1)]);
}

function portTemplate(port: unknown): string {
  if (typeof port !== "object") return `${port}`.includes("/") ? `${port}` : `${port}/tcp`;
  const { host_ip: address, published, target, protocol = "tcp" } = mappingOf(port);
  return `${[address, published, target].filter(Boolean).join(":")}/${protocol}`;
}

function mountTemplate(mount: unknown): string {
  const { source, target } = mappingOf(mount);
  const text = typeof mount === "string" ? mount.replace(/:[a-zZ,]+$/, "") : `${source}:${target}`;
  return text.replace(/^~/, () => "$HOME").replace(/\/(?=:|$)/g, "");
}

/** Returns a list or a mapping as `NAME=VALUE` and `NAME` entries. */
function entriesOf(value: unknown): string[] {
  if (Array.isArray(value)) return value.map(String);
  return Object.entries(mappingOf(value)).map(([name, text]) =>
    text === null ? name : `${name}=${text}`,
  );
}

function listOf(value: unknown): unknown[] {
  return [value ?? []].flat();
}

function mappingOf(value: unknown): Definition {
  return typeof value === "object" && value !== null ? (value as Definition) : {};
}
