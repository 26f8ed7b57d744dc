export { campaign, type Leadership, leaderOf, observe } from "./election.js";
export { acquireLock, type Lock } from "./lock.js";
export { openSession, type Session, type SessionOptions } from "./session.js";
export {
  type Condition,
  condition,
  type Operation,
  type Outcome,
  put,
  type ResultsOf,
  range,
  remove,
  type TransactionBuilder,
  transaction,
} from "./transaction.js";
export { type WatchMapOptions, watchMap } from "./watch-map.js";
