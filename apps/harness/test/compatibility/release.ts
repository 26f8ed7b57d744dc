export { hasHistory as hasRelease, releasedBuild } from "../../../../scripts/releases.mjs";
