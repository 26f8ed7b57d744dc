import { movedButInDocker } from "../../features/local-paths/index.js";
import type { Problem } from "./problem.js";

/**
 * Finds the moved projects that Docker runs again, as it may after an uninstall.
 * The machine's kept units would start a second copy on the same bind mounts.
 */
export async function movedProjectProblems(): Promise<Problem[]> {
  const containers = await movedButInDocker();
  if (containers.length === 0) return [];
  const names = containers.map(({ name }) => name).join(" ");
  const projects = [...new Set(containers.map(({ project }) => project))].join(" ");
  return [
    {
      severity: "fatal",
      what: `Docker runs ${names}, and this machine would start a second copy, because ${projects} moved to it
  To keep a project in Docker, run flotilla compose down and flotilla migrate to-docker --release PROJECT after the set-up.`,
      hint: `run docker stop ${names}`,
    },
  ];
}
