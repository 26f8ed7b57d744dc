export { type Completion, completionsAt } from "./completion.js";
export { type Hover, hoverAt } from "./hover.js";
export { describeKey } from "./key-docs.js";
export { referenceAt, referencesIn, type UnitReference } from "./references.js";
