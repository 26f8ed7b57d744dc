import { expect, it } from "vitest";
import { splitPins, withPins } from "./pins.js";

const pins = { "secret:db": "3", "image:a/b:1": "sha256:00", "architectures:a/b:1": "arm64,amd64" };

it.each([
  "[Service]\nExecStart=/bin/true\n",
  "[Service]\r\nExecStart=/bin/true\r\n\r\n",
  "[Service]\nExecStart=/bin/true \\",
  "[X-Flotilla-Pins]\n# not a trailer\n",
  "\n[X-Flotilla-Pins]\nPin=a 1",
  "\n[X-Flotilla-Pins]\nPin=a 1\n[X-Fleet]\n",
  "\n[X-Flotilla-Pins]\nPin=a 1\n[X-Fleet]\nGlobal=yes\n",
  "\n[X-Flotilla-Pins]\nPin=a 1\n[Service]\nUser=u\n",
  "",
])("restores the submitted text %j", (source) => {
  expect(splitPins(source)).toEqual({ source, pins: {} });
  expect(splitPins(withPins(source, pins))).toEqual({ source, pins });
  expect(withPins(withPins(source, { "secret:old": "1" }), pins)).toBe(withPins(source, pins));
  expect(withPins(withPins(source, pins), {})).toBe(source);
});

it("requires the capabilities and architectures that the pins imply", () => {
  expect(withPins("", pins).split("[X-Fleet]\n")[1].trimEnd().split("\n")).toEqual([
    "MachineMetadata=flotilla.architecture=amd64",
    "MachineMetadata=flotilla.architecture=arm64",
    "MachineMetadata=flotilla.containers=yes",
    "MachineMetadata=flotilla.secrets=yes",
  ]);
});

it("refuses a pin that would add a line to the unit file", () => {
  expect(() => withPins("", { "image:a": "b\nExecStart=/bin/sh" })).toThrow("invalid pin");
});
