import { expect, it } from "vitest";
import { remoteFields } from "./remote-fields.js";

function fieldsFor(machine: object, state: object) {
  const machines = new Map([["m2", { value: machine }]]);
  const states = new Map([["web.service", new Map([["m2", { value: state }]])]]);
  return remoteFields({ machines, states }, "web.service", "m2");
}

it("derives the fields from the machine's records", () => {
  const containerHost = { runtime: "runc", hasAppArmor: false };
  expect(fieldsFor({ containerHost }, { failingStreak: 0 })).toEqual({
    Runtime: "runc",
    AppArmorProfile: "",
    FailingStreak: 0,
  });
});

it("guesses no profile under AppArmor, and nothing that the records lack", () => {
  const containerHost = { runtime: "crun", hasAppArmor: true };
  expect(fieldsFor({ containerHost }, {})).toEqual({ Runtime: "crun" });
  expect(fieldsFor({}, { health: "healthy" })).toEqual({});
});
