/** The compared settings of one container or pod, in a form that does not depend on the spelling. */
export interface Facts {
  image: string;
  /** `KIND SOURCE TARGET ro|rw`. */
  mounts: string[];
  /** `ADDRESS:HOST:CONTAINER/PROTOCOL`. */
  ports: string[];
  variables: Record<string, string | undefined>;
  /** The env files that the machine reads. */
  envFiles: string[];
  secrets: string[];
  /** `USER[:GROUP]`, or empty for the image's. */
  user: string;
  groups: string[];
  /** `NAME[ internal][ SUBNET]`, or `host`, `none` or `pod`. */
  networks: string[];
}

/** Sorts the lists whose order has no meaning, and drops the variables that have no value. */
export function sorted(facts: Facts): Facts {
  const { mounts, ports, networks } = facts;
  const set = Object.entries(facts.variables).filter(([, value]) => value !== undefined);
  return {
    ...facts,
    variables: Object.fromEntries(set),
    mounts: mounts.toSorted(),
    ports: ports.toSorted(),
    networks: [...new Set(networks)].sort(),
  };
}

export function mountFact(kind: string, source: string, target: string, readOnly: boolean): string {
  const plain = (path: string) => path.replace(/(?<=.)\/+$/, "");
  return `${kind} ${plain(source)} ${plain(target)} ${readOnly ? "ro" : "rw"}`;
}

export function networkFact(name: string, isInternal: boolean, subnet: string | undefined): string {
  return [name, isInternal && "internal", subnet].filter(Boolean).join(" ");
}
