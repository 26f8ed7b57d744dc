// The interface through which the supervisor starts and controls processes and containers.
export type * from "@flotilla/runtime-api";
