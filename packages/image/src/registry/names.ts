/** Image names only. This entry point loads no library. */

export { parseReference, parseServer } from "./parse-reference.js";
export {
  DOCKER_HUB,
  familiarReference,
  formatReference,
  type ImageReference,
  normalizeRegistry,
  referenceProblem,
  tryParseReference,
} from "./reference.js";
