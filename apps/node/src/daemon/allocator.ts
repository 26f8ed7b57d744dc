// scripts/package/archives.mjs imports the build of this file, because @flotilla/internal has no build.
export { allocatorExports } from "@flotilla/internal/allocator";
