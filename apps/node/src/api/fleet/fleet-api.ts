import type { IncomingMessage, ServerResponse } from "node:http";
import { splitPins } from "@flotilla/client/internal";
import * as v from "valibot";
import type { FileReplacements } from "../../engine/replacements/file-replacements.js";
import type { Desired } from "../../state/records.js";
import {
  checkEdits,
  consequencesOf,
  consequencesOfLaunch,
  fenceFor,
  mayStart,
  resolveUnit,
  type UnitResolver,
} from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { type Registry, unitHash } from "../../state/writes/registry.js";
import { refuseUnaccepted } from "../acceptance.js";
import { stopIfActivated } from "../activated-units.js";
import type { Access } from "../auth/authenticator.js";
import { hideValues, isReader } from "../auth/readers/index.js";
import { describeError } from "../http-errors.js";
import type { Peers } from "../peers.js";
import { type Call, type MountHandler, readBody } from "../router.js";
import type { DeployChange } from "../unit-changes.js";
import type { UnitReader } from "../unit-info.js";
import { checkUnit, refuseRunningTemplate, unitName } from "../unit-routes.js";
import { DISCOVERY_DOCUMENT } from "./discovery-document.js";
import { FleetError } from "./fleet-error.js";
import { readMachinePatch } from "./machine-patch.js";
import { pageOf } from "./page.js";
import { contentOf, optionsOf } from "./unit-options.js";

/** The current and the legacy path prefix of fleet's API. */
export const FLEET_PREFIXES: readonly string[] = ["/fleet/v1", "/v1-alpha"];

export interface FleetApiOptions {
  readonly view: ClusterView;
  readonly registry: Registry;
  readonly reader: UnitReader;
  readonly peers: Peers;
  /** Prepares the new file of a launched unit before the old run stops. */
  readonly replacements: Pick<FileReplacements, "whenPrepared">;
  /** Entries per page (fleet's token_limit). */
  readonly pageSize: number;
  /** Pin the images and secrets that a new unit refers to. */
  readonly resolvers?: readonly UnitResolver[];
  readonly deployChange?: DeployChange | undefined;
  /** Returns why this node cannot serve cluster requests now, or undefined if it can. */
  readonly unavailable: () => string | undefined;
}

type Methods = Readonly<Record<string, (item: string) => Promise<void> | void>>;

/**
 * Implements fleet's HTTP API as fleetctl 1.0 and scripts expect it: paths, bodies, statuses,
 * errors and pagination. `/flotilla/v1` offers more.
 */
export function fleetApi(options: FleetApiOptions): MountHandler {
  return async (call, allow) => {
    try {
      const caller = allow(accessOf(call.request.method));
      const reason = options.unavailable();
      if (reason !== undefined) {
        const message = `fleet server unable to communicate with etcd: ${reason}`;
        throw new FleetError(503, message);
      }
      await new FleetCall({ ...call, caller }, options).answer();
    } catch (error) {
      sendFleetError(call.response, error);
    }
  };
}

/** PATCH changes machine metadata. Other writes change units. */
function accessOf(method: string | undefined): Access {
  if (method === "GET" || method === "HEAD") return "read";
  return method === "PATCH" ? "admin" : "deploy";
}

function sendFleetError(response: ServerResponse, error: unknown): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  let status = 500;
  let message = "";
  if (error instanceof FleetError) ({ status, message } = error);
  else {
    const [code, { error: body }] = describeError(error);
    status = code;
    message = [body.message, ...(body.diagnostics ?? [])].join("; ");
  }
  send(response, status, { error: { code: status, message } });
}

function send(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { "content-type": "application/json" });
  response.end(body === undefined ? undefined : JSON.stringify(body));
}

const PutSchema = v.object({
  name: v.optional(v.string(), ""),
  desiredState: v.optional(v.picklist(["", "inactive", "loaded", "launched"]), ""),
  options: v.nullish(
    v.array(
      v.object({
        section: v.optional(v.string(), ""),
        name: v.optional(v.string(), ""),
        value: v.optional(v.string(), ""),
      }),
    ),
  ),
});

/** Handles one request to fleet's API. */
class FleetCall {
  readonly #call: Call;
  readonly #options: FleetApiOptions;

  constructor(call: Call, options: FleetApiOptions) {
    this.#call = call;
    this.#options = options;
  }

  async answer(): Promise<void> {
    const { request, parameters } = this.#call;
    const [, resource = "", item, ...more] = (parameters["path"] ?? "").split("/");
    const methods = more.length > 0 || item === "" ? undefined : this.#methods(resource, item);
    if (methods === undefined) throw new FleetError(resource === "" ? 405 : 404, "");
    const method = methods[request.method ?? ""];
    if (method === undefined) {
      const known = Object.keys(methods)
        .join(", ")
        .replace(/, (\w+)$/, " and $1");
      throw new FleetError(405, `only ${known} supported against this resource`);
    }
    await method(item === undefined ? "" : decode(item));
  }

  #methods(resource: string, item: string | undefined): Methods | undefined {
    switch (item === undefined ? resource : `${resource}/`) {
      case "discovery":
        return { GET: () => this.#send(200, DISCOVERY_DOCUMENT) };
      case "machines":
        return { GET: () => this.#listMachines(), PATCH: () => this.#patchMachines() };
      case "state":
        return { GET: () => this.#listStates() };
      case "state/":
        return { GET: (name) => this.#getState(name) };
      case "units":
        return { GET: () => this.#listUnits() };
      case "units/":
        return {
          GET: (name) => this.#send(200, this.#unit(name)),
          PUT: (name) => this.#putUnit(name),
          DELETE: (name) => this.#deleteUnit(name),
        };
      default:
        return undefined;
    }
  }

  #send(status: number, body?: unknown): void {
    send(this.#call.response, status, body);
  }

  #sendPage<T>(name: string, all: readonly T[], show: (entry: T) => unknown): void {
    const { items, ...next } = pageOf(all, this.#call.query, this.#options.pageSize);
    this.#send(200, { [name]: items.map(show), ...next });
  }

  #listMachines(): void {
    const machines = [...this.#options.view.machines.values()].map(({ value }) => value);
    machines.sort((a, b) => (a.id < b.id ? -1 : 1));
    this.#sendPage("machines", machines, ({ id, ip, metadata }) => ({
      id,
      primaryIP: ip,
      metadata,
    }));
  }

  async #patchMachines(): Promise<void> {
    const changes = readMachinePatch(await this.#body());
    await this.#options.registry.changeMetadata(changes);
    this.#send(204);
  }

  #listStates(): void {
    const { reader } = this.#options;
    const { query } = this.#call;
    const [machine, unit] = [query.get("machineID"), query.get("unitName")];
    const states = unit ? reader.states(unit) : reader.allStates();
    const wanted = states.filter((state) => !machine || state.machine === machine);
    this.#sendPage("states", wanted, (state) => this.#showState(state));
  }

  #getState(name: string): void {
    const [state] = this.#options.reader.states(name);
    if (state === undefined) throw new FleetError(404, "unit state does not exist");
    this.#send(200, this.#showState(state));
  }

  #showState(state: ReturnType<UnitReader["states"]>[number]): unknown {
    const { name, hash, machine, load, active, sub } = state;
    const unit = this.#options.view.units.get(name)?.value;
    // fleet hashes its own serialization of the options, and clients compare that with their hash.
    const fleetHash =
      unit?.hash === hash ? unitHash(contentOf(optionsOf(splitPins(unit.content).source))) : hash;
    return {
      name,
      hash: fleetHash,
      machineID: machine,
      systemdLoadState: load,
      systemdActiveState: active,
      systemdSubState: sub,
    };
  }

  #listUnits(): void {
    this.#sendPage("units", this.#options.reader.names(), (name) => this.#unit(name));
  }

  #unit(name: string): unknown {
    const info = this.#options.reader.info(name);
    const content = this.#options.view.units.get(name)?.value.content;
    if (info === undefined || content === undefined) {
      throw new FleetError(404, "unit does not exist");
    }
    const { source } = splitPins(content);
    return {
      name,
      options: optionsOf(isReader(this.#call.caller) ? hideValues(source) : source),
      desiredState: info.desired,
      ...(info.current === undefined ? {} : { currentState: info.current }),
      ...(info.target === undefined ? {} : { machineID: info.target }),
    };
  }

  async #deleteUnit(name: string): Promise<void> {
    this.#unit(name);
    refuseUnaccepted(consequencesOf(this.#options.resolvers ?? [], [{ name, content: "" }]), {});
    const deployed = await this.#options.deployChange?.(
      { type: "destroy", unit: name },
      this.#call,
    );
    if (deployed === undefined) await this.#options.registry.destroy(name);
    this.#send(204);
  }

  /**
   * New options create or replace the unit (201). Otherwise only its desired state changes (204).
   */
  async #putUnit(item: string): Promise<void> {
    if (!isJson(this.#call.request)) {
      throw new FleetError(415, "only acceptable Content-Type is application/json");
    }
    const body = v.safeParse(PutSchema, await this.#body());
    if (!body.success) throw new FleetError(400, body.issues[0].message);
    const { name, desiredState } = body.output;
    if (name !== "" && name !== item) {
      const message = `name in URL "${item}" differs from unit name in request body "${name}"`;
      throw new FleetError(400, message);
    }
    const unit = unitName({ name: item });
    const { registry, view, resolvers = [] } = this.#options;
    const known = view.units.get(item)?.value.content;
    const options = body.output.options ?? [];
    const content = contentOf(options);
    if (known === undefined && options.length === 0) {
      throw new FleetError(409, "unit does not exist and options field empty");
    }
    const isNew =
      options.length > 0 &&
      (known === undefined || contentOf(optionsOf(splitPins(known).source)) !== content);
    if (!isNew && desiredState === "") {
      throw new FleetError(409, "must provide DesiredState to update existing unit");
    }
    // As in fleet, a replaced unit stops first: fleetctl waits for that, then sets the desired
    // state.
    const desired = desiredState || "inactive";
    refuseRunningTemplate(unit, desired);
    const file = { name: item, content: isNew ? content : (known ?? "") };
    const starting = mayStart(desired, view.desired.get(item)?.value.state) ? [file] : [];
    refuseUnaccepted(consequencesOfLaunch(resolvers, starting), {});
    const change = { type: "put", unit: item, content, desired } as const;
    if (isNew && (await this.#options.deployChange?.(change, this.#call))) {
      await registry.setDesired(item, desired);
    } else if (isNew) {
      checkUnit(unit, content);
      const pinned = await resolveUnit(resolvers, item, content);
      await this.#writeFile(item, pinned, desired);
    } else {
      if (options.length === 0) await stopIfActivated(item, desired, this.#options);
      await registry.setDesired(item, desired);
    }
    this.#send(isNew ? 201 : 204);
  }

  /** Writes a unit's file. One that is to keep running gets it once its machine has prepared. */
  async #writeFile(name: string, content: string, desired: Desired): Promise<void> {
    const { registry, view, replacements, resolvers = [] } = this.#options;
    const files = [{ name, content }];
    const check = (): void => {
      checkEdits(resolvers, files);
      refuseUnaccepted(consequencesOf(resolvers, files), {});
    };
    const write = async (): Promise<void> => {
      check();
      const fencing = fenceFor(resolvers, files);
      await registry.putUnit(name, content, desired, { replace: true, fencing });
    };
    if (desired !== "launched" || !view.units.has(name)) return write();

    // No machine may prepare a file that is refused. The write checks again, maybe minutes later.
    check();
    const next = { content, hash: unitHash(content) };
    await replacements.whenPrepared(name, next, this.#call.signal, write);
  }

  async #body(): Promise<unknown> {
    return readBody(this.#call.request);
  }
}

function isJson({ headers }: IncomingMessage): boolean {
  return headers["content-type"]?.split(";")[0]?.trim() === "application/json";
}

function decode(item: string): string {
  try {
    return decodeURIComponent(item);
  } catch {
    throw new FleetError(404, "");
  }
}
