import { ExtensionPoint } from "../contributions.js";

/** A TCP port of one of this machine's units, to which ingress sends requests. */
export interface RoutedPort {
  /** The unit that has the container's address. Absent for a port of the host. */
  readonly attachment?: string;
  readonly port: number;
}

/** The ports that distant machines may reach. The result may change with each change of the view. */
export const ROUTED_PORTS: ExtensionPoint<() => readonly RoutedPort[]> = new ExtensionPoint();
