export { addSetting, appendSection, asSubmitted, mapSettings, repin } from "./edit.js";
export { formatSetting } from "./format-setting.js";
export {
  containersIn,
  isReadOnlyMount,
  optionIn,
  policyOf,
  ruleOf,
  settingsIn,
  sourceOf,
  unescaped,
  valuesIn,
} from "./query.js";
export { readDefinition, renderDefinition } from "./text.js";
export type * from "./types.js";
