export * from "@flotilla/kv-client/recipes";
