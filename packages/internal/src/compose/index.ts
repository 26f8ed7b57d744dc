export * from "./annotations.js";
export * from "./downtime.js";
export * from "./host-rules.js";
export * from "./keys.js";
export * from "./names.js";
export * from "./one-off.js";
export * from "./pins.js";
export * from "./undo.js";
