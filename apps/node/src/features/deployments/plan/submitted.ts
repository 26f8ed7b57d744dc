// The entry for the unit text of a request. Everything after it works on definitions.

import type { WantedService } from "@flotilla/client";
import { readDefinition, type UnitDefinition } from "@flotilla/units/internal";
import type { DefinedService, Submission, UnattendedUp } from "./request.js";

/** A request whose files have been read. */
export type ReadRequest = Exclude<Submission["request"], { action: "up" }> | UnattendedUp;

/** Replaces the files of a request with their definitions. */
export function readRequest(request: Submission["request"]): ReadRequest {
  if (request.action !== "up") return request;
  return { ...request, services: request.services.map(readService) };
}

/** Returns the definition of a file that a client has sent. */
export function readSubmitted({
  unit,
  content,
}: Pick<WantedService, "unit" | "content">): UnitDefinition {
  return readDefinition(unit, content);
}

function readService(service: WantedService | DefinedService): DefinedService {
  // A request of the cluster's own has no files.
  if ("definition" in service) return service;
  const { content: _, timer, ...settings } = service;
  return {
    ...settings,
    definition: readSubmitted(service),
    ...(timer && { timer: { unit: timer.unit, definition: readSubmitted(timer) } }),
  };
}
