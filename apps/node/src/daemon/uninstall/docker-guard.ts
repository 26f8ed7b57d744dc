import { messageOf } from "@flotilla/internal";
import { BLOCK_LABEL, removeWrappers } from "@flotilla/internal/docker-guard";
import { removeGuardFromDocker } from "../../features/local-paths/index.js";
import { say } from "../setup/report.js";

/** Removes the guard with which `flotilla migrate` keeps Docker from running the moved projects. */
export async function removeDockerGuard(systemRoot: string): Promise<void> {
  const wrappers = await removeWrappers(systemRoot);
  if (wrappers.length > 0) {
    say(
      "Removed the guard of the projects that have moved from Docker. Docker can run them again, but its volumes lack what they have written since the move.",
    );
    say(
      "To give Docker that data and the projects' shared networks, repeat the set-up with the kept data, and run flotilla migrate to-docker.",
    );
  }

  if (systemRoot !== "/") return;
  await removeGuardFromDocker().catch((error: unknown) => {
    // Most machines have no Docker.
    if (wrappers.length === 0) return;
    say(
      `Kept the guard's networks in Docker: ${messageOf(error)}. To remove them, run: docker network rm $(docker network ls -qf label=${BLOCK_LABEL})`,
    );
  });
}
