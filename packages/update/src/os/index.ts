export type { SlotName } from "./boot-entries.js";
export { OsSlots, type OsSlotsOptions } from "./os-slots.js";
export { installFirstSlot } from "./slot-files.js";
