import { basename } from "node:path";
import { draftsOf } from "../../../../cli/src/folder-compiler/folder.js";
import { loadFolder } from "../../../../cli/src/folder-compiler/load-folder.js";
import { type Facts, mountFact, networkFact, sorted } from "./facts.js";

/** Returns the facts of a folder's containers and pods, by the names of their files. */
export function flotillaFacts(directory: string): Map<string, Facts> {
  const folder = loadFolder(directory);
  const facts = new Map<string, Facts>();
  for (const draft of folder.units.flatMap(draftsOf)) {
    const local = folder.variables.find((variables) => variables.draft === draft);
    draft.remove(...(local?.lines ?? []));
    const { container, pod } = draft.model() ?? {};
    const section = container ?? pod;
    if (section === undefined) continue;

    const own: Facts = {
      image: container?.image ?? "",
      mounts: mountsOf(section),
      ports: section.publishedPorts.map(portOf),
      // The folder's variables arrive as a secret, which overrides the others.
      variables: { ...container?.environment, ...Object.fromEntries(local?.values ?? []) },
      envFiles: [...(container?.environmentFiles ?? [])],
      secrets: container?.secrets.map(({ name }) => name) ?? [],
      user: [container?.user, container?.group].filter(Boolean).join(":"),
      groups: [...(container?.groups ?? [])],
      networks: container?.pod ? ["pod"] : networksOf(section),
    };
    facts.set(basename(draft.path), sorted(own));
  }
  return facts;
}

function mountsOf({ binds, volumes, tmpfs = [] }): string[] {
  return [
    ...binds.map((one) => mountFact("bind", one.source, one.destination, one.readOnly)),
    ...volumes.map((one) => mountFact("volume", one.name ?? "", one.destination, one.readOnly)),
    ...tmpfs.map((one) => mountFact("tmpfs", "", one.destination, one.options.includes("ro"))),
  ];
}

function portOf({ ip = "", host, container, protocol }): string {
  const range = ({ first, last }) => (first === last ? first : `${first}-${last}`);
  return `${ip}:${host ? range(host) : ""}:${range(container)}/${protocol}`;
}

function networksOf({ network, networks }): string[] {
  if (networks.length === 0) return [network];
  return networks.map(({ name, internal, pool }) => networkFact(name, internal, pool?.subnet));
}
