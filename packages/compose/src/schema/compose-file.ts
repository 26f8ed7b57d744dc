import { dict, get, itemsAt, list, scalar, textAt } from "../document/node.js";
import {
  anything,
  listOf,
  mapOf,
  object,
  oneOrMore,
  orNull,
  pairs,
  rewritten,
  short,
  strings,
  textOrEmpty,
} from "./collections.js";
import { boolean, composePath, count, filePath, kept, string } from "./scalars.js";
import { job, service } from "./service.js";
import { invalid, merge, type Shape } from "./shape.js";

const options = mapOf(textOrEmpty);

/** A section whose keys become parts of unit, network and volume names. */
function section(shape: Shape): Shape {
  return rewritten(mapOf(shape), (node, path) => {
    for (const [name, value] of node.kind === "dict" ? node.entries : []) {
      if (/^[\w.-]+$/.test(name)) continue;
      const hint = 'use only letters, digits, ".", "_" and "-"; keys are not interpolated';
      throw invalid(value, path, `has an invalid name: "${name}"`, hint);
    }
    return node;
  });
}

/** A network, volume, secret or config. Accepts the old syntax `external: { name: NAME }`. */
function resource(shape: Shape): Shape {
  return rewritten(orNull(shape), (node, path) => {
    const external = get(node, "external");
    if (node.kind !== "dict" || external?.kind !== "dict") return node;
    const result = dict([...node.entries, ["external", scalar(true, external.at)]], node.at);
    const name = get(external, "name");
    if (name === undefined) return result;
    if ((textAt(node, "name") ?? textAt(name)) !== textAt(name)) {
      throw invalid(
        name,
        path,
        "has different values for name and external.name",
        "keep only name",
      );
    }
    result.entries.set("name", name);
    return result;
  });
}

const pool = object({ subnet: string, gateway: string, ip_range: string, aux_addresses: options });

/** A later file's pools replace the earlier ones, and inherit from those with the same subnet. */
const pools: Shape = {
  ...listOf(pool),
  merge(base, override) {
    const earlier = new Map(itemsAt(base).map((item) => [textAt(item, "subnet"), item]));
    const items = itemsAt(override).map((item) =>
      merge(pool, earlier.get(textAt(item, "subnet")), item),
    );
    return list(items, override.at);
  },
};

const network = object(
  {
    name: string,
    driver: string,
    driver_opts: options,
    ipam: object({ driver: string, config: pools, options }),
    external: boolean,
    internal: boolean,
    attachable: boolean,
    labels: pairs,
    enable_ipv4: kept(boolean),
    enable_ipv6: kept(boolean),
  },
  { defaults: { ipam: {} } },
);

const volume = object({
  name: string,
  driver: string,
  driver_opts: options,
  external: boolean,
  labels: pairs,
});

const secret = object({
  name: string,
  file: filePath,
  environment: string,
  external: boolean,
  labels: pairs,
  driver: string,
  driver_opts: options,
  template_driver: string,
});

const config = object({
  name: string,
  file: filePath,
  environment: string,
  content: string,
  external: boolean,
  labels: pairs,
  template_driver: string,
});

const model = object(
  { name: string, model: string, context_size: count, runtime_flags: strings },
  { required: ["model"] },
);

const include = object({
  path: oneOrMore(listOf(composePath)),
  project_directory: filePath,
  env_file: oneOrMore(listOf(filePath)),
});

/** The top-level keys that hold named definitions. */
export const SECTIONS = [
  "services",
  "jobs",
  "networks",
  "volumes",
  "secrets",
  "configs",
  "models",
] as const;

/** A whole Compose file. */
export const composeFile: Shape = object({
  version: anything,
  name: string,
  include: listOf(short(include, (path) => ({ path }))),
  jobs: section(job),
  services: section(service),
  networks: section(resource(network)),
  volumes: section(resource(volume)),
  secrets: section(resource(secret)),
  configs: section(resource(config)),
  models: section(model),
});
