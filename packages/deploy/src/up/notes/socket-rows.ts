import type { DockerSocketUser } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { ConvertedService } from "@flotilla/compose/convert";
import type { DeployContext } from "../../context.js";
import type { DeployWarning } from "../../events.js";

const SWITCH = "flotilla docker socket --use flotilla switches the cluster to Flotilla's";

const SCOPES: Readonly<Record<DockerSocketUser["scope"], string>> = {
  cluster: "the containers of all machines",
  machine: "the containers of its own machine",
  project: "the containers of its own project",
};

/** Describes what a container can do through its socket. */
export function accessText(user: DockerSocketUser): string {
  const { access, scope, isExplicit, hostOn, granted = [] } = user;
  if (access === "host") {
    return `host: the machine's Docker, which makes it root there${isExplicit ? "" : `; ${SWITCH}`}`;
  }
  const verbs = access === "read" ? "sees" : "sees, stops, starts and enters";
  const others = hostOn ? `; host on ${hostOn.join(", ")}, where Docker runs; ${SWITCH}` : "";
  const hidden =
    access === "control" || granted.includes("variables") ? "" : ", without their secret variables";
  const grants = granted.length > 0 ? `; granted: ${granted.join(", ")}` : "";
  return `${access}: ${verbs} ${SCOPES[scope]}${hidden}${grants}${others}`;
}

/** A proxy or a log viewer that gets the machine's Docker by default starts, but finds nothing. */
function blindWarnings({
  service,
  unit,
  access,
  isExplicit,
  hostOn,
}: DockerSocketUser): DeployWarning[] {
  if (isExplicit || (access !== "host" && hostOn === undefined)) return [];
  const where = hostOn ? ` on ${hostOn.join(", ")}` : "";
  const message = `${service ?? unit} will see no container of Flotilla${where}, because it gets the socket of the machine's Docker`;
  const hint =
    "run flotilla docker socket --use flotilla, or set x-flotilla.docker-api: host to keep this";
  return [{ code: "docker-socket", message: harmless(message), hint }];
}

/** Returns a row of the plan for each service that mounts Docker's socket, and warns of a blind one. */
export async function socketRows(
  { api, warn }: Pick<DeployContext, "api" | "warn">,
  services: readonly Pick<ConvertedService, "unit" | "content" | "facts">[],
  isCopy: boolean,
): Promise<string[][]> {
  const mounting = services.filter(({ facts }) => facts.mountsDockerSocket);
  if (mounting.length === 0) return [];
  const units = mounting.map(({ unit: name, content }) => ({ name, content }));
  const users = await api.dockerSocket.plan({ units, isCopy });
  for (const warning of users.flatMap(blindWarnings)) warn(warning);
  return users.map((user) => ["socket", user.service ?? user.unit, accessText(user)]);
}
