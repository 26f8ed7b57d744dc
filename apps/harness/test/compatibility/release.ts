export { hasRelease, RELEASES, releasedBuild } from "../../../../scripts/releases.mjs";
