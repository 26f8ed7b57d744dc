export * from "@flotilla/kv-client";
