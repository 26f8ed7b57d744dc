// Flotilla's own packages share these. They are not a public API: any release may change them.

export { checkGenerateOptions } from "./generate.js";
