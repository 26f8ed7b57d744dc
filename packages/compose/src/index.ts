export type { ComposeErrorCode, ComposeErrorOptions, SourceLocation } from "./errors.js";
export { ComposeError, formatLocation } from "./errors.js";
export type * from "./model/deploy.js";
export type * from "./model/project.js";
export type * from "./model/service.js";
export type * from "./model/values.js";
export type { LoadOptions } from "./options.js";
export { parseDuration } from "./syntax/duration.js";
