import { Document, visit } from "yaml";
import { resolvePlain } from "./document/plain-scalar.js";
import type { FileObject, Project } from "./model/project.js";
import type { Service } from "./model/service.js";
import type { Mapping } from "./model/values.js";

/** The output formats of `docker compose config`. */
export type ProjectFormat = "json" | "yaml";

/** Paths of the mappings whose keys the user chooses, so that `x-` does not mark an extension. */
const USER_KEYS = new RegExp(
  "^/(services|jobs|networks|volumes|secrets|configs|models)$|^/x-|" +
    "^/[^/]+/[^/]+(/.+)?/(environment|args|labels|annotations|options|driver_opts|sysctls|" +
    "storage_opt|ulimits|depends_on|networks|models|additional_contexts|aux_addresses)$",
);

/** Paths of the keys that JSON has even if they are empty, and YAML has not. */
const OPTIONAL_IN_YAML =
  /^\/networks\/[^/]+\/ipam$|^\/services\/[^/]+\/(deploy\/(resources|placement)|develop\/watch\/\d+\/exec)$/;

/**
 * Prints a project as `docker compose config` does. Dollar signs are doubled, so the output is a
 * valid Compose file. The values of secrets and configs that come from variables are left out.
 */
export function formatProject(project: Project, format: ProjectFormat): string {
  const { name, networks, volumes, models } = project;
  const { services, jobs } = asWritten(project.services);
  const sections = {
    jobs,
    networks,
    volumes,
    secrets: withoutValues(project.secrets),
    configs: withoutValues(project.configs),
    models: format === "yaml" ? models : {},
  };
  const entries: [string, unknown][] = [
    ["name", name],
    ["services", services],
    ...Object.entries(sections).filter(([, section]) => Object.keys(section).length > 0),
    ...Object.entries(project).filter(([key]) => key.startsWith("x-")),
  ];
  if (format === "json") entries.sort(byKey);
  const tree = adapt(Object.fromEntries(entries), "", format);
  return (format === "json" ? `${toJson(tree, "")}\n` : toYaml(tree)).replaceAll("$", () => "$$");
}

/** Undoes the loader's conversion of jobs and `pre_start` hooks to services. */
function asWritten(all: Mapping<Service>): Record<"services" | "jobs", Mapping<unknown>> {
  const services = new Map<string, unknown>();
  const jobs = new Map<string, unknown>();
  for (const [name, service] of Object.entries(all)) {
    if (service.triggers) jobs.set(name, { ...service, scale: undefined });
    else if (service.hook === undefined) {
      const stated = Object.entries(service.depends_on ?? {}).filter(
        ([other]) => !all[other]?.hook,
      );
      const dependencies = stated.length > 0 ? Object.fromEntries(stated) : undefined;
      services.set(name, { ...service, depends_on: dependencies });
    }
  }
  return { services: Object.fromEntries(services), jobs: Object.fromEntries(jobs) };
}

function withoutValues(definitions: Mapping<FileObject>): Mapping<unknown> {
  return Object.fromEntries(
    Object.entries(definitions).map(([key, definition]) => [
      key,
      definition.environment === undefined ? definition : { ...definition, content: undefined },
    ]),
  );
}

/** Applies the differences between the project and one format. Mappings become ordered `Map`s. */
function adapt(value: unknown, path: string, format: ProjectFormat): unknown {
  if (Array.isArray(value)) return value.map((item, i) => adapt(item, `${path}/${i}`, format));
  if (typeof value !== "object" || value === null) return value;
  const hasUserKeys = USER_KEYS.test(path);
  const isUlimit = /^\/(services|jobs)\/[^/]+(\/build|\/pre_start\/\d+)?\/ulimits\/[^/]+$/.test(
    path,
  );
  const entries = Object.entries(
    isUlimit && format === "yaml" ? { soft: 0, hard: 0, ...value } : value,
  );
  // JavaScript lists integer keys first.
  if (hasUserKeys) entries.sort(byKey);
  const result = new Map<string, unknown>();
  for (const [key, item] of entries) {
    const itemPath = `${path}/${key}`;
    const adapted = adapt(item, itemPath, format);
    if (item === undefined) continue;
    if (hasUserKeys || path === "") result.set(key, adapted);
    else if (key === "pull_refresh_after") continue;
    else if (format === "json") {
      const isDevice = /^\/services\/[^/]+\/blkio_config\/\w+\/\d+$/.test(path);
      if (!key.startsWith("x-")) result.set(isDevice ? capitalize(key) : key, adapted);
    } else {
      const isEmpty = adapted instanceof Map && adapted.size === 0;
      const isUnset = item === null && (key === "command" || key === "entrypoint");
      if (!isUnset && !(isEmpty && OPTIONAL_IN_YAML.test(itemPath))) result.set(key, adapted);
    }
  }
  return result;
}

/** Like Go's `json.MarshalIndent`, which also escapes the characters that matter in HTML. */
function toJson(value: unknown, indent: string): string {
  const inner = `${indent}  `;
  const block = (open: string, items: string[], close: string): string =>
    items.length === 0
      ? open + close
      : `${open}\n${inner}${items.join(`,\n${inner}`)}\n${indent}${close}`;
  if (Array.isArray(value))
    return block(
      "[",
      value.map((item) => toJson(item, inner)),
      "]",
    );
  if (value instanceof Map) {
    return block(
      "{",
      [...value].map(([key, item]) => `${toJson(key, "")}: ${toJson(item, inner)}`),
      "}",
    );
  }
  return JSON.stringify(value).replaceAll(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

function toYaml(tree: unknown): string {
  const document = new Document(tree, { compat: "yaml-1.1" });
  visit(document, {
    Scalar(_, node) {
      const isAmbiguous =
        typeof node.value === "string" && resolvePlain(node.value).value !== node.value;
      if (isAmbiguous) node.type = "QUOTE_DOUBLE";
    },
  });
  return document.toString({ lineWidth: 0 });
}

function byKey([a]: [string, unknown], [b]: [string, unknown]): number {
  return a < b ? -1 : 1;
}

function capitalize(word: string): string {
  return word.charAt(0).toUpperCase() + word.slice(1);
}
