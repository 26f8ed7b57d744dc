import type { ContainerSection } from "../container/types.js";
import type { UnitModel } from "../types.js";

/** The settings that connect a container or a pod to networks. */
export type NetworkAttachment = Pick<
  ContainerSection,
  | "network"
  | "networks"
  | "publishedPorts"
  | "links"
  | "instanceNames"
  | "requiresNetwork"
  | "hosts"
  | "dns"
>;

/** A `.container` file that is part of a pod's file. */
export interface PodContainerFile {
  /** Such as `app.container` or `app@.container`. */
  readonly file: string;
  readonly content: string;
}

/** A container of a pod. Its model has the pod's instance. */
export interface PodContainer extends PodContainerFile {
  readonly model: UnitModel;
}

/** The [Pod] section of a service, with specifiers expanded. */
export interface PodSection
  extends NetworkAttachment,
    Pick<ContainerSection, "binds" | "volumes" | "shmBytes" | "userNamespace"> {
  /** HostName=, PodName=, or else `web-1` for `web@1.pod`. */
  readonly hostName: string;
  /** `stop`: the pod stops once all of its containers have exited. */
  readonly exitPolicy: "stop" | "continue";
  readonly containers: readonly PodContainer[];
}

/** Pod= and StartWithPod= of a container. */
export interface PodMembership {
  /** The pod's service, such as `web-pod@1.service`. */
  readonly unit: string;
  readonly startsWithPod: boolean;
}
