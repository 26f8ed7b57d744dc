/** Image names only. This entry point loads no library. */

export { parseReference, parseServer } from "./parse-reference.js";
export {
  ACI_SCHEME,
  DOCKER_HUB,
  familiarReference,
  formatReference,
  type ImageReference,
  isDiscoverable,
  normalizeRegistry,
  referenceProblem,
  repositoryName,
  tryParseReference,
} from "./reference.js";
