export { addSetting, appendSection, asSubmitted, mapSettings, repin } from "./edit.js";
export { formatSetting } from "./format-setting.js";
export {
  containersIn,
  isReadOnlyMount,
  isSameContainer,
  optionIn,
  policyOf,
  ruleOf,
  serviceIn,
  settingsIn,
  sourceOf,
  unescaped,
  valuesIn,
} from "./query.js";
export { readDefinition, renderDefinition } from "./text.js";
export type * from "./types.js";
