import type { Consequence } from "@flotilla/client";
import { INGRESS_UNIT, type Pins } from "@flotilla/client/internal";
import { composeServiceOf } from "@flotilla/client/internal/status";
import { messageOf } from "@flotilla/internal";
import type { IngressRule, UnitModel } from "@flotilla/units";
import { NodeError } from "../../errors.js";
import { instancesOf } from "../../state/units/instances.js";
import { parseUnit } from "../../state/units/unit-models.js";
import type { NamedFile, UnitResolver } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { currentVersion, referenceOf } from "../secrets/index.js";
import { newBypasses, withOpenPorts } from "./bypasses.js";
import { currentValueId } from "./certificates/wanted.js";
import { claimsOf, serviceNamed, unitsOf } from "./claims.js";
import { launchConsequences } from "./closures.js";
import type { ClusterRoutes } from "./cluster-routes.js";
import { deployedExposures } from "./exposure.js";
import { readHtpasswd } from "./htpasswd.js";
import { changedProtection, openedPaths } from "./opened-paths.js";
import type { FindObstacle } from "./ports/cluster-check.js";
import { checkNewRoutes } from "./ports/new-route-check.js";
import { checkPublishedPorts } from "./ports/resolver.js";
import { optionsOf } from "./protection.js";
import { projectBypasses, reopenedPortsOfUnit } from "./reopenings.js";
import { conflictError, rivalsOf } from "./route-fence.js";
import { buildRoutes } from "./route-table.js";

/** Marks a unit with route options. It is part of stored files, so a change would replace their containers. */
const OPTIONS_PIN = "ingress:options";

/** Decrypts a stored value. */
type ReadValue = (id: string) => Promise<Uint8Array>;

/** Refuses a unit whose `Ingress=` lines cannot work or contradict another unit's, or that needs Caddy's ports. */
export function ingressResolver(
  view: ClusterView,
  routes: ClusterRoutes,
  read?: ReadValue,
  mayUse: (project: string, secret: string) => boolean = () => true,
  findObstacle?: FindObstacle,
): UnitResolver {
  const resolve: UnitResolver = async (request) => {
    checkPublishedPorts(view, routes, request);
    const { name, model, copyOf, alongside = new Map<string, undefined>() } = request;
    const rules = model.flotilla.ingress;
    if (rules === undefined) return {};
    const { compose, folder } = parseUnit(name, request.content);
    const service = composeServiceOf({ compose, folder })?.service;
    const subject = service ? `service ${service}` : name;
    checkKind(name, model, service);
    const secrets = rules.flatMap(({ secrets, basicAuth }) =>
      [secrets?.cert, secrets?.key, basicAuth].flatMap((one) => one ?? []),
    );
    const missing = (): string | undefined => secrets.find((one) => !view.records.secret.has(one));
    // The files of one deployment are named after their project and service.
    const composeOf = (unit: string): typeof compose =>
      compose && { project: compose.project, service: serviceNamed(compose.project, unit) ?? unit };
    const own = claimsOf(name, rules, { compose, folder, copyOf });
    const conflict = () => {
      const staying = rivalsOf(routes, own).filter((one) => !alongside.has(one.owner));
      const coming = [...alongside].flatMap(([unit, next]) =>
        claimsOf(unit, next?.flotilla.ingress ?? [], { compose: composeOf(unit), folder, copyOf }),
      );
      const others = [...staying, ...coming].filter(
        ({ unit, owner }) => unit !== name && owner !== name,
      );
      const { conflicts } = buildRoutes([...others, ...own]);
      return conflicts.find(({ claim }) => claim.unit === name);
    };
    // The cause may have been fixed a moment ago through another machine.
    if ((missing() ?? conflict()) !== undefined) await view.refresh();
    const secret = missing();
    if (secret !== undefined) {
      throw new NodeError("bad-unit", `${subject}: secret ${secret} does not exist`, {
        hint: `create it first: flotilla secret set ${secret} FILE`,
      });
    }
    if (read !== undefined) {
      const inUse = new Set(routes.table().routes.map(({ rule }) => rule.basicAuth));
      for (const users of new Set(rules.flatMap(({ basicAuth }) => basicAuth ?? []))) {
        // A limited caller must learn nothing about a secret that its project may not use.
        const isHidden = request.project !== undefined && !mayUse(request.project, users);
        if (!inUse.has(users) && !isHidden) await checkUsers(view, read, subject, users);
      }
    }
    const found = conflict();
    if (found !== undefined) throw conflictError(found, request.project);
    if (findObstacle !== undefined) await checkNewRoutes(view, routes, findObstacle, request);
    return optionPins(view, rules);
  };
  return Object.assign(resolve, {
    changedProtection: (files: readonly NamedFile[]) => changedProtection(routes, files),
    consequences: (files: readonly NamedFile[], isRestored: boolean) =>
      openings(view, routes, files, isRestored),
    reopenedPorts: (file: NamedFile) => {
      const present = view.units.get(file.name)?.value.content;
      return present === undefined ? [] : reopenedPortsOfUnit(file, present);
    },
    launchConsequences: (files: readonly NamedFile[]) => launchConsequences(view, files),
  });
}

/** Returns all that these files would serve with less protection than now. */
export function openings(
  view: ClusterView,
  routes: ClusterRoutes,
  files: readonly NamedFile[],
  isRestored: boolean,
): Consequence[] {
  const claims = withOpenPorts(routes.claims(), view);
  const projectOf = ({ name, content }: NamedFile) => parseUnit(name, content).compose?.project;
  const restored = new Set(isRestored ? files.flatMap((file) => projectOf(file) ?? []) : []);
  const exposures = deployedExposures(restored, view);
  const bypasses = files.flatMap((file) => {
    const replaces = view.units.get(file.name)?.value.content;
    const own = newBypasses({ ...file, replaces, isRestored }, claims);
    return isRestored && own.length === 0 ? projectBypasses(file, claims, exposures) : own;
  });
  const affected = files.flatMap((file) => affectedUnits(view, file));
  // A unit that the caller lists has the file that it gives.
  const byName = new Map([...affected, ...files].map((file) => [file.name, file]));
  const closed = isRestored ? launchConsequences(view, files) : [];
  return [...openedPaths(routes, [...byName.values()]), ...bypasses, ...closed];
}

/** Returns the files that a template's instances or a removed pod's containers have after a change. */
function affectedUnits(view: ClusterView, { name, content }: NamedFile): NamedFile[] {
  const stored = (unit: string): NamedFile => ({
    name: unit,
    content: view.units.get(unit)?.value.content ?? "",
  });
  // A template's routes may differ among its instances, which outlast it.
  const instances = name.includes("@.") ? instancesOf(name, view) : [];
  if (content !== "") return instances.map((unit) => ({ name: unit, content }));
  const members = [...unitsOf([stored(name)])].map((unit) => ({ name: unit, content }));
  return [...members, ...instances.map(stored)];
}

/** Returns the secrets of `basic-auth` that Compose has uploaded. */
function uploadsOf(rules: readonly IngressRule[]): string[] {
  return rules.flatMap(({ basicAuth = "" }) => (basicAuth.startsWith("compose.") ? basicAuth : []));
}

/** An invalid secret would close its route, and a rollback would keep it as the present protection. */
async function checkUsers(
  view: ClusterView,
  read: ReadValue,
  subject: string,
  secret: string,
): Promise<void> {
  const id = currentValueId(view, secret);
  // The leader reports a value that cannot be read.
  const value = id === undefined ? undefined : await read(id).catch(() => undefined);
  try {
    if (value !== undefined) readHtpasswd(value);
  } catch (error) {
    const message = `${subject}: the users of basic-auth are invalid: ${messageOf(error)}`;
    throw new NodeError("bad-unit", message, {
      hint: secret.startsWith("compose.")
        ? "put the lines that htpasswd -nB USER prints in the secret's file"
        : `store the lines that htpasswd -nB USER prints: flotilla secret set ${secret} FILE`,
    });
  }
}

function needsOptionsPin(rule: IngressRule): boolean {
  const isAcmeWildcard = rule.tls === "acme" && rule.host.startsWith("*");
  return isAcmeWildcard || Object.keys(optionsOf(rule)).length > 0;
}

function optionPins(view: ClusterView, rules: readonly IngressRule[]): Pins {
  if (!rules.some(needsOptionsPin)) return {};

  // Compose removes its uploads unless they are pinned. Other secrets change without a restart.
  const uploads = uploadsOf(rules).map((secret) => referenceOf("secret", secret));
  const versions = uploads.map((reference) => [reference, currentVersion(view, reference)]);
  return { [OPTIONS_PIN]: "required", ...Object.fromEntries(versions) };
}

function checkKind(name: string, model: UnitModel, composeService: string | undefined): void {
  const { service, socket, container } = model;
  if ((service ?? socket) === undefined || name === INGRESS_UNIT) {
    throw new NodeError("bad-unit", `${name}: this unit cannot have Ingress=`, {
      hint: "move Ingress= to the service, container or socket that listens on the port",
    });
  }
  if (container?.network !== "none") return;
  const [subject, setting] = composeService
    ? [`service ${composeService}: ingress`, "network_mode: none"]
    : [`${name}: Ingress=`, "Network=none"];
  throw new NodeError("bad-unit", `${subject} cannot reach a container without a network`, {
    hint: `remove ${setting}`,
  });
}
