export type * from "@flotilla/runtime-api";
