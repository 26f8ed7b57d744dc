/**
 * The cluster as Docker's containers, networks, volumes and images. The descriptions are pure functions.
 * `flotilla docker` gives them what it reads from the API, and flotillad's Docker socket its view.
 *
 * @packageDocumentation
 */
export {
  type DockerDetails,
  describeContainer,
  familiarImage,
  type ImageConfig,
} from "./details.js";
export { CONTAINER_FILTERS } from "./filters.js";
export {
  inspectImage,
  isDanglingImage,
  referencePattern,
  splitTag,
  summarizeImage,
} from "./images.js";
export { type ContainerChange, ContainerLifecycle, refusalOf } from "./lifecycle.js";
export { logTime, logTimeText, ownLinesOf, UNREADABLE_LOG } from "./logs.js";
export {
  type DockerContainer,
  dockerContainers,
  dockerId,
  dockerName,
  isExpired,
  matchContainers,
} from "./names.js";
export {
  type DockerNetwork,
  dockerNetworks,
  findNetwork,
  inspectNetwork,
  NETWORK_RECORD_SUFFIX,
  networkDriver,
  networkId,
  recordedNetworks,
} from "./networks.js";
export { inspectContainer } from "./objects.js";
export { type DockerPort, portsOf } from "./ports.js";
export { hasEnded, statusText } from "./state.js";
export { type DockerVolume, dockerVolumes, inspectVolume } from "./volumes.js";
export type { UnitSnapshot } from "./waits.js";
