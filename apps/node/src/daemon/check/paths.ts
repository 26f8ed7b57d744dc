import { ClientError } from "@flotilla/client";
import { Connection, readOutcome } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import { NETWORK_CHECK_ROUTE, type PathCheck } from "../../features/names/index.js";
import type { Problem } from "./problem.js";

/** Has the running daemon test the paths to and from a container. Returns those that work, and the problems. */
export async function checkPaths(
  socket: string,
): Promise<{ readonly successes: string[]; readonly problems: Problem[] }> {
  const [method = "", path = ""] = NETWORK_CHECK_ROUTE.split(" ");
  const checks = await new Connection({ endpoints: [`unix://${socket}`] })
    .open({ method, path })
    .then((response) => readOutcome<PathCheck[]>(response))
    .catch((error: unknown): PathCheck[] => {
      // The daemon is stopped, or has no container network.
      if (ClientError.is(error) && (error.code === "unreachable" || error.status === 404))
        return [];
      const what = `cannot test the container network: ${messageOf(error)}`;
      return [{ what, hint: "run flotilla doctor" }];
    });
  return {
    successes: checks.flatMap(({ what, hint }) => (hint === undefined ? what : [])),
    problems: checks.flatMap(({ what, hint }) =>
      hint === undefined ? [] : { severity: "error", what, hint },
    ),
  };
}
