import { basename } from "node:path";
import { compile } from "../../../../../packages/deploy/src/folder/compiler/compile.js";
import { draftsOf } from "../../../../../packages/deploy/src/folder/compiler/folder.js";
import { singleDirectory } from "../../../../../packages/deploy/src/folder/compiler/tree/tree.js";
import { type Facts, mountFact, networkFact, sorted } from "./facts.js";

/** The warnings of `podman-habits.ts`. */
const ADAPTED =
  /^(?:PublishPort=|UserNS=|ShmSize=|\w*IDMap=|%D |Network=.* replaced|The option mtu)/;

/**
 * Returns the facts of a directory's containers and pods, by the names of their files. The generator sees only
 * that directory, so there are none if its files need the rest of their tree.
 */
export function flotillaFacts(directory: string): Map<string, Facts> | undefined {
  const folder = compile(singleDirectory(directory), { isStrict: false });
  if (folder.diagnostics.some(({ severity }) => severity === "error")) return undefined;
  // The generator keeps the lines that a folder adapts.
  if (folder.diagnostics.some(({ message }) => ADAPTED.test(message))) return undefined;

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
