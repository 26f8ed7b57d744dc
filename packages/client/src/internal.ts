// What Flotilla's own packages share. It is no public API: any release may change it.
export { withRetries } from "./outages.js";
export { isOvertaken, QueueTicket } from "./queue-ticket.js";
