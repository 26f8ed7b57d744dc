export * from "./annotations.js";
export * from "./names.js";
export * from "./one-off.js";
