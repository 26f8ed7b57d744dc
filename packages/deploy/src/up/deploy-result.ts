import type { DeploymentInfo, NetworkPorts } from "@flotilla/client";
import type { ProjectPlan } from "./project-plan.js";

/** The addresses at which a service can be reached. */
export interface ServiceEndpoints {
  readonly service: string;
  /** The routes of ingress. */
  readonly urls: readonly string[];
  /** If false, no machine can serve the `urls`. */
  readonly isServed: boolean;
  /** The ports that its containers publish. */
  readonly ports: readonly NetworkPorts[];
}

/** The result of `deployProject`. */
export interface DeployResult {
  /** The plan that was carried out. */
  readonly plan: ProjectPlan;
  /** The last state of the deployment. It is absent if the project was up to date. */
  readonly deployment: DeploymentInfo | undefined;
  /** The plan has changed or removed a service. */
  readonly isChanged: boolean;
  /** The services that have a route or a published port. */
  readonly endpoints: readonly ServiceEndpoints[];
}
