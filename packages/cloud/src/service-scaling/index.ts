export { decideService } from "./decide.js";
export { TOLERANCE } from "./recommend.js";
export type * from "./types.js";
