/** The client side of a build. This entry point loads no library. */

export { type PackPathOptions, packPath } from "../../tar/pack-path.js";
export {
  type ChangesOptions,
  type ContextChanges,
  packChanges,
  type UploadedContext,
} from "./changes.js";
export type { LocalContextOptions } from "./context.js";
export { packContext } from "./pack.js";
