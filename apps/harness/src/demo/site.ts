import { join } from "node:path";
import { REPOSITORY } from "../cluster/executables.js";
import type { MemberPorts } from "../cluster/flotilla-cluster.js";

/** The directory and the loopback ports of one demo. Demos at different sites can run at once. */
export interface Site {
  readonly directory: string;
  /** A multiple of ten. Instance N of an application without Compose listens on `webPort + N`. */
  readonly webPort: number;
  readonly members: readonly MemberPorts[];
}

/**
 * The site of `npm start`. Its ports are fixed, so that a second start can reuse the data and the
 * printed commands stay valid. They are below Linux's ephemeral range (32768 and above), so no
 * outgoing connection takes them.
 */
export const CHECKOUT_SITE: Site = {
  directory: join(REPOSITORY, ".flotilla/demo"),
  webPort: 18_090,
  members: [1, 2, 3].map((i) => ({
    client: 23_790 + i,
    peer: 23_800 + i,
    api: 23_810 + i,
    dns: 23_530 + i,
  })),
};

/** Returns every port on which a demo at this site may listen. */
export function portsOf({ webPort, members }: Site): number[] {
  const web = [0, 1, 2, 3].map((instance) => webPort + instance);
  return [...web, ...members.flatMap((ports) => Object.values(ports))];
}

/** Moves the ports of an example's instances, such as `1808%i`, to this site. */
export function withSitePorts(unitFile: string, { webPort }: Site): string {
  return unitFile.replaceAll(/\b180\d%i/g, `${webPort / 10}%i`);
}
