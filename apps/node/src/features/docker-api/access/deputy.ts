import type { IncomingMessage } from "node:http";
import { Client } from "@flotilla/client/internal";
import * as v from "valibot";
import { liveManagers } from "../../../api/auth/managers.js";
import { type Deputy, ON_BEHALF_HEADER, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import type { FeatureContext } from "../../feature.js";
import { type AccessSource, clientOn, type DockerClient, seesUnit } from "./clients.js";

/** The parts of the daemon that decide about a container's requests. */
export type DeputyOptions = AccessSource & Pick<FeatureContext, "machineId">;

/** The requests of Flotilla's API that Docker's API needs, without the prefix. `*` stands for a name. */
const ALLOWED: Readonly<Record<string, DockerClient["access"]>> = {
  "GET images": "read",
  "GET images/*": "read",
  "GET units/*/journal": "read",
  "GET units/*/processes": "read",
  "POST units/*/exec": "control",
  "POST units/*/signal": "control",
  "PUT units/*/stop-timeout": "control",
  "PUT units/*": "control",
  "PUT deployments/*/*": "control",
  "PUT deployments/*/*/turn": "control",
  "DELETE deployments/*/*/turn": "control",
  "GET deployments/*/*/progress": "control",
};

/** A container may start and stop a unit, and never give it another file. */
const DesiredOnly = v.strictObject({ desired: v.picklist(["loaded", "launched"]) });

/** Of all deployments, it may only start or restart one container. */
const Launch = v.strictObject({
  request: v.strictObject({
    action: v.picklist(["start", "restart"]),
    units: v.strictTuple([v.string()]),
    scope: v.strictObject({}),
  }),
});

/**
 * Lets a machine make a request for one of its containers. The rights come from this machine's own
 * view, so a worker gains only those of the containers that it runs.
 */
export function containerDeputy(options: DeputyOptions): Deputy {
  return async (request, sender) => {
    const unit = `${request.headers[ON_BEHALF_HEADER]}`;
    const client = clientOn(sender.machineId ?? options.machineId, unit, options);
    if (client === undefined || !(await mayMake(client, request, options))) {
      throw new NodeError("not-allowed", `container ${unit} may not make this request`, {
        hint: "flotilla docker socket lists the access of each container",
      });
    }
    const limit = client.container?.isConfined && { project: client.project ?? "" };
    return { kind: "user", role: "deploy", name: `container "${unit}"`, ...limit };
  };
}

async function mayMake(
  client: DockerClient,
  request: IncomingMessage,
  options: DeputyOptions,
): Promise<boolean> {
  const { pathname } = new URL(request.url ?? "/", "http://node");
  const [kind, ...parts] = pathname.replace("/flotilla/v1/", "").split("/");
  const names = kind === "deployments" ? 2 : 1;
  const pattern = [kind, ...parts.map((part, index) => (index < names ? "*" : part))];
  const route = `${request.method} ${pattern.join("/")}`;
  const needed = ALLOWED[route];
  if (needed === undefined || (needed === "control" && client.access !== "control")) return false;
  const name = decodeURIComponent(parts[0] ?? "");
  if (route === "PUT deployments/*/*") {
    const body = await readJson(request);
    return v.is(Launch, body) && seesUnit(client, body.request.units[0], options);
  }
  if (route === "PUT units/*" && !v.is(DesiredOnly, await readJson(request))) return false;
  if (kind === "deployments") return (client.project ?? name) === name;
  return kind !== "units" || seesUnit(client, name, options);
}

/**
 * Returns a client of Flotilla's API that acts for a socket's caller. A worker asks a manager, unless
 * `isLocal` says that it can answer itself.
 */
export function apiFor(
  { container }: DockerClient,
  isLocal: boolean,
  {
    view,
    peers,
    member,
    directory,
  }: Pick<FeatureContext, "view" | "peers" | "member" | "directory">,
): Client {
  const own = { endpoints: [`unix://${directory.socket}`] };
  if (container === undefined) return new Client(own);
  const headers = { [ON_BEHALF_HEADER]: container.unit };
  // Only managers apply the rules of a project.
  if (!member.isWorker || (isLocal && !container.isConfined))
    return new Client({ ...own, headers });
  const [manager] = liveManagers(view);
  if (manager === undefined) throw new NodeError("machine-unreachable", "no manager is up");
  return new Client({ ...peers.connectionTo(manager), headers });
}
