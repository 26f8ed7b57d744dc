import { NetworkError } from "@flotilla/network";
import { NodeError } from "../../errors.js";

/** Replaces the package's general hint for a clash with flotillad's option. */
export function explained(error: unknown): unknown {
  if (!NetworkError.is(error) || error.code !== "range-clash") return error;
  return new NodeError("failed", error.message, {
    hint: "remove that route, or stop all containers and restart flotillad with an unused --network-range",
  });
}
