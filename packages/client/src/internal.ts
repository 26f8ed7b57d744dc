// What Flotilla's own packages share. It is no public API: any release may change it.
export { Consent } from "./consent.js";
export {
  acceptOptions,
  consequence,
  describeRefusal,
  unaccepted,
} from "./consequences.js";
export { HIDDEN, HIDDEN_SECTION, hasHiddenValues } from "./hidden-values.js";
export { managerWithout } from "./managers.js";
export { withRetries } from "./outages.js";
export { isOvertaken, QueueTicket } from "./queue-ticket.js";
export { type MountingUnit, secondWriter } from "./second-writer.js";
export { type SocketReader, socketReaders } from "./socket-readers.js";
export { describeUndone, missedBy, missedRequests, unconfirmedStops } from "./undone.js";
export { harmless, requested, reworded } from "./warnings.js";
