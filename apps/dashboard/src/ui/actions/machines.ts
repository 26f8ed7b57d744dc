import type { Availability, MachineInfo } from "@flotilla/client";
import { call } from "../api/http.js";
import { isSingleServer } from "../state/cluster.js";
import type { Action } from "./action.js";

const CHANGES: Readonly<Record<Availability, Pick<Action, "verb" | "explanation">>> = {
  active: { verb: "Uncordon", explanation: "The machine accepts new containers again." },
  cordoned: {
    verb: "Cordon",
    explanation: "The machine keeps its containers but accepts no new ones.",
  },
  draining: {
    verb: "Drain",
    explanation: "The machine accepts no new containers, and its own move away one at a time.",
  },
};

/** A single server has no other machine for its units, so it can only be uncordoned. */
export function machineActions({ id, name, availability: current }: MachineInfo): Action[] {
  const next: Availability[] = [current === "active" ? "cordoned" : "active"];
  if (current !== "draining") next.push("draining");
  const offered = isSingleServer.value ? next.filter((one) => one === "active") : next;
  return offered.map((availability) => ({
    ...CHANGES[availability],
    subject: name,
    role: "admin",
    isDisruptive: availability === "draining",
    prepare: async () => ({
      plan: { machines: [{ id, availability }] },
      apply: (acceptance) =>
        call("PUT /flotilla/v1/machines/:id/availability", {
          parameters: { id },
          body: { availability },
          acceptance,
        }),
    }),
  }));
}
