/**
 * The cluster as Docker's containers, networks, volumes and images. The descriptions are pure functions.
 * `flotilla docker` gives them what it reads from the API, and flotillad's Docker socket its view.
 *
 * @packageDocumentation
 */
export {
  type ContainerDefinition,
  type ContainerFacts,
  type DockerDetails,
  type DockerMount,
  describeContainer,
  familiarImage,
  type ImageConfig,
} from "./details.js";
export type { DockerFields } from "./fields.js";
export { CONTAINER_FILTERS } from "./filters.js";
export {
  inspectImage,
  isDanglingImage,
  referencePattern,
  splitTag,
  summarizeImage,
} from "./images.js";
export {
  type ContainerChange,
  ContainerLifecycle,
  type LaunchRequest,
  type LifecycleOptions,
  refusalOf,
} from "./lifecycle.js";
export { logTime, logTimeText, ownLinesOf, UNREADABLE_LOG } from "./logs.js";
export {
  type DockerContainer,
  dockerContainers,
  dockerId,
  dockerName,
  isExpired,
  matchContainers,
  type PlacedUnit,
} from "./names.js";
export {
  type DockerNetwork,
  dockerNetworks,
  findNetwork,
  inspectNetwork,
  NETWORK_RECORD_SUFFIX,
  type NetworkFacts,
  networkDriver,
  networkId,
  recordedNetworks,
} from "./networks.js";
export { type ContainerInspection, inspectContainer } from "./objects.js";
export { type DockerPort, portsOf } from "./ports.js";
export { type DockerHealth, type DockerState, hasEnded, statusText } from "./state.js";
export { type DockerVolume, dockerVolumes, inspectVolume, type VolumeFacts } from "./volumes.js";
export type { ContainerObserver, UnitSnapshot } from "./waits.js";
