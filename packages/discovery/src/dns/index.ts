// The parts of `startDnsServer`, for a server that has names or listeners of its own.
export { domainPrefix } from "../keys.js";
export { type CachedRecord, RecordCache } from "../store/record-cache.js";
export { addressOf } from "./answers.js";
export { Forwarder } from "./forwarder.js";
export { enlargeBuffer } from "./listen.js";
export { NOERROR, NXDOMAIN, REFUSED, rcodeOf } from "./rcode.js";
export { answerRecursively } from "./recursion.js";
export {
  answer,
  decodeQuery,
  encodeReply,
  failure,
  type Reply,
  type Request,
  type ResponderState,
} from "./respond.js";
export { ResponseCache } from "./response-cache.js";
export { serveConnection } from "./tcp-connection.js";
export { Zone } from "./zone.js";
