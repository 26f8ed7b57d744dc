import { dirname } from "node:path";
import { interpolate } from "../document/interpolate.js";
import {
  type Dict,
  dict,
  entriesAt,
  get,
  type Node,
  settle,
  sizeOf,
  textAt,
} from "../document/node.js";
import { parseYaml } from "../document/parse-yaml.js";
import { ComposeError, type SourceLocation } from "../errors.js";
import { LIMITS } from "../limits.js";
import { job as jobShape, service as serviceShape } from "../schema/service.js";
import { invalid, merge, read, type Scope } from "../schema/shape.js";
import { suggest } from "../suggest.js";

/** The services or the jobs of one file. */
interface Source {
  readonly file: string;
  readonly names: ReadonlySet<string>;
  readonly service: (name: string) => Node;
  readonly resolved: Map<string, Node>;
}

const SHAPES = { services: serviceShape, jobs: jobShape };
type Section = keyof typeof SHAPES;

/** Merges each service and job of a document with the one that it extends, in place. */
export async function applyExtends(document: Dict, scope: Scope): Promise<void> {
  await extendSection(document, "services", scope);
  await extendSection(document, "jobs", scope);
}

async function extendSection(document: Dict, section: Section, scope: Scope): Promise<void> {
  const services = entriesAt(document, section);
  const own: Source = {
    file: document.at.file,
    names: new Set(services.keys()),
    service: (name) => services.get(name)!,
    resolved: new Map(),
  };
  const others = new Map<string, Source>();

  const resolve = async (source: Source, name: string, chain: readonly string[]): Promise<Node> => {
    const known = source.resolved.get(name);
    if (known !== undefined) return known;
    const service = source.service(name);
    const reference = get(service, "extends");
    if (service.kind !== "dict" || reference === undefined || reference.tag === "reset") {
      source.resolved.set(name, service);
      return service;
    }
    const location = reference.at;
    const link = `${name} in ${source.file}`;
    checkChain("extends", chain, link, location);
    const [file, baseName] = [textAt(reference, "file"), textAt(reference, "service")];
    if (baseName === undefined) {
      throw invalid(reference, [section, name, "extends"], "has no service", 'add "service:"');
    }
    if (file && !others.has(file))
      others.set(file, await readSource(file, section, reference, scope));
    const from = file ? others.get(file)! : source;
    if (!from.names.has(baseName)) {
      const message = `${section.slice(0, -1)} ${name} extends "${baseName}", which ${from.file} does not define`;
      const hint = suggest(baseName, from.names, 'define it, or name its file with "file:"');
      throw new ComposeError("undefined-reference", message, { location, hint });
    }
    const base = await resolve(from, baseName, [...chain, link]);
    scope.session.spend("values", sizeOf(base).values, location);
    scope.session.spend("characters", sizeOf(base).characters, location);
    const rest = dict(
      [...service.entries].filter(([key]) => key !== "extends"),
      service.at,
    );
    const result = {
      ...merge(SHAPES[section], settle(base), rest),
      at: service.at,
      tag: service.tag,
    };
    source.resolved.set(name, result);
    return result;
  };

  for (const name of own.names) await resolve(own, name, []);
  for (const [name, service] of own.resolved) services.set(name, service);
}

/** Refuses a chain of `extends` or `include` that returns to `link` or is too long. */
export function checkChain(
  key: string,
  chain: readonly string[],
  link: string,
  location: SourceLocation,
): void {
  if (chain.includes(link)) {
    const cycle = [...chain.slice(chain.indexOf(link)), link].join(" -> ");
    throw new ComposeError("cycle", `${key} forms a cycle: ${cycle}`, {
      location,
      hint: `remove one ${key} from the cycle`,
    });
  }
  if (chain.length < LIMITS.depth) return;
  throw new ComposeError("too-large", `${key} is nested more than ${LIMITS.depth} levels deep`, {
    location,
    hint: "shorten the chain",
  });
}

/** Reads another file. Its paths are relative to it, and only the services in use are checked. */
async function readSource(
  file: string,
  section: Section,
  reference: Node,
  outer: Scope,
): Promise<Source> {
  const { session, lookup } = outer;
  const text = await session.read(file, { role: "extended file", location: reference.at });
  const documents = parseYaml(text, file, session).map((root) =>
    interpolate(root, lookup, session),
  );
  const scope = { ...outer, directory: dirname(file) };
  return {
    file,
    names: new Set(documents.flatMap((root) => [...entriesAt(root, section).keys()])),
    service: (name) =>
      documents
        .flatMap((root) => get(root, section, name) ?? [])
        .map((node) => read(SHAPES[section], node, [section, name], scope))
        .reduce((base, override) => merge(SHAPES[section], base, override)),
    resolved: new Map(),
  };
}
