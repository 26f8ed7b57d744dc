import type { ContainerSection } from "@flotilla/units";
import type { JoinedNetwork } from "./subnets/endpoints.js";

/** A container to connect. */
export interface AttachRequest
  extends Partial<Pick<ContainerSection, "publishedPorts" | "links" | "instanceNames">> {
  readonly name: string;
  readonly networks: readonly JoinedNetwork[];
  /** The ports that name no address are open over IPv6 too. */
  readonly opensIpv6?: boolean;
  /** It reaches only its networks, DNS and hosts outside the cluster. A build has no networks. */
  readonly outsideOnly?: boolean;
  /** It belongs to no unit of the cluster, and other machines do not learn of it. */
  readonly localOnly?: boolean;
  /** Its ports are published even if all of its networks are internal. */
  readonly keepsPorts?: boolean;
  readonly userNamespace?: ContainerSection["userNamespace"];
  /** The names of the kernel parameters that its containers set. */
  readonly sysctlNames?: readonly string[];
  /** The address of a name server on its own loopback. */
  readonly loopbackResolver?: string | undefined;
  readonly signal?: AbortSignal;
  readonly progress?: (text: string) => void;
}
