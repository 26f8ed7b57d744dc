// The last lines of `machine init`, which say what to do with the new cluster.
import { CliError } from "../../../errors.js";
import { printable } from "../../../output/printable.js";
import DOCKER_PROJECTS from "./scripts/docker-projects.sh?raw";
import type { Server } from "./server.js";

/** The most projects that are named for one server. */
const NAMES_MAX = 5;

const DEPLOY = "To deploy, run this in a folder with a Compose file: flotilla compose up";
const DASHBOARD = "To open the dashboard, run: flotilla dashboard";

/** Returns the lines that suggest the move from Docker, or else a deployment, and the dashboard. */
export async function nextSteps(servers: readonly Server[]): Promise<string> {
  const moves: string[] = [];
  for (const server of servers) moves.push(...(await suggestMove(server)));
  const lines = [...(moves.length > 0 ? moves : [DEPLOY]), DASHBOARD];
  return `${lines.join("\n")}\n`;
}

/** Returns no lines if Docker runs no Compose project on the server, or does not answer. */
async function suggestMove(server: Server): Promise<string[]> {
  const output = await server.run("list Docker's projects", DOCKER_PROJECTS).catch((error) => {
    // The set-up has succeeded, and must not fail over a suggestion.
    if (error instanceof CliError) return "";
    throw error;
  });
  const projects = [...new Set(output.match(/(?<=^project=).+$/gm))].sort();
  if (projects.length === 0) return [];

  const names = projects.slice(0, NAMES_MAX).map(printable).join(", ");
  const more = projects.length > NAMES_MAX ? ` and ${projects.length - NAMES_MAX} more` : "";
  const command = `${flotillaAsRoot(output)} migrate from-docker`;
  return [
    `Docker runs Compose projects on ${server.label}: ${names}${more}.`,
    `To see a plan and move them, run this on ${server.label}: ${command}`,
  ];
}

/** Returns the words with which the user who has set the server up runs `flotilla` there as root. */
function flotillaAsRoot(output: string): string {
  if (/^sudo=by-name$/m.test(output)) return "sudo flotilla";
  if (/^sudo=by-path$/m.test(output)) return "sudo /usr/local/bin/flotilla";
  return "flotilla";
}
