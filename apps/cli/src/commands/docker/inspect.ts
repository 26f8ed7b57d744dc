import type { Client } from "@flotilla/client";
import { inspectContainer } from "@flotilla/client/internal/docker";
import { withDetails } from "../../containers/details.js";
import { findContainer, listContainers } from "../../containers/names.js";
import { CliError } from "../../errors.js";
import { toJson } from "../../output/go-functions.js";
import { compileTemplate } from "../../output/go-template.js";
import { printable } from "../../output/printable.js";
import { sortedMap } from "./formats.js";
import { imageObject } from "./images.js";
import { networkObject } from "./networks.js";
import { forEach, type Verb } from "./verb.js";
import { volumeObject } from "./volumes.js";

/** In the order in which Docker tries them. */
const KINDS = {
  container: containerObject,
  image: imageObject,
  volume: volumeObject,
  network: networkObject,
};

const MAPS = [
  "Containers",
  "ExposedPorts",
  "Labels",
  "Networks",
  "Options",
  "PortBindings",
  "Ports",
];

/** `flotilla docker inspect`, and the `inspect` of each kind of object. */
export const inspect: Verb<{ format?: string; type?: string }> = async (
  invocation,
  names,
  options,
) => {
  const { api, output } = invocation.context;
  const { format, type = invocation.command.parent?.name().replace("docker", "object") } = options;
  const render = format && format !== "json" ? compileTemplate(format) : undefined;
  const objects: object[] = [];
  await forEach(invocation.context, names, async (name) => {
    for (const [kind, read] of Object.entries(KINDS)) {
      const found = (type === "object" || type === kind) && (await read(api, name));
      if (!found) continue;
      const object = withMaps(found);
      return render ? output.write(`${render(object)}\n`) : objects.push(object);
    }
    throw new CliError(printable(`No such ${type}: ${name}`));
  }).finally(() => render ?? output.write(`${toJson(objects, format ? 0 : 4)}\n`));
};

/** Converts the fields that are maps in Go. A template may range over those, and ask them for any key. */
function withMaps(object: object): object {
  const entries = Object.entries(object).map(([key, value]) => {
    const isPlain = value instanceof Object && Object.getPrototypeOf(value) === Object.prototype;
    if (!isPlain) return [key, value];
    return [key, MAPS.includes(key) ? sortedMap(value) : withMaps(value)];
  });
  return Object.fromEntries(entries);
}

/** A field that Flotilla does not know is left out. One that Docker leaves empty is undefined. */
async function containerObject(api: Client, name: string): Promise<object | undefined> {
  const found = findContainer(await listContainers(api), name);
  const [one] = await withDetails(api, found ? [found] : []);
  if (one === undefined) return undefined;
  const known = inspectContainer(one);
  const { Env, Labels: labels, ...Config } = known.Config;
  // The cluster never reveals the variables that it stores as secrets, and a script would miss them.
  const secrets = [...one.section.secrets, ...(one.model.flotilla.secrets ?? [])];
  const hasSecrets = secrets.some(
    ({ options: { type } }) => type === "variables" || type === "env",
  );
  return {
    ...known,
    Config: {
      ...Config,
      ...(!hasSecrets && { Env }),
      Labels: new Labels(sortedMap(labels)),
    },
  };
}

/** A missing label is empty, unless Docker Compose would have set it. */
class Labels extends Map<string, string> {
  override get(name: string): string | undefined {
    const isDue = name.startsWith("com.docker.compose.") && this.has("com.docker.compose.project");
    if (isDue && !this.has(name)) throw new Error(`Flotilla does not set the label ${name}`);
    return super.get(name);
  }
}
