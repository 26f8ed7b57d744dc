import { loadUnit, parseUnitFile } from "@flotilla/units";
import { expect, it } from "vitest";
import { dataLossWarning } from "./local-data.js";

it.each([
  ["/srv/data", true],
  ["%S/data", true],
  ["%C/flotilla-compose/%n/0/content", false],
])("warns about a writable mount of %s: %s", (source, warns) => {
  const content = `[Container]\nImage=localhost/web\nVolume=${source}:/data\n`;
  const model = loadUnit("web.service", parseUnitFile(content)).unit;
  expect(dataLossWarning(model, content) !== undefined).toBe(warns);
});

it.each([
  ["/data", true],
  ["/runner", true],
  ["/run/app", false],
  ["/var/tmp", false],
])("warns about an anonymous volume at %s: %s", (path, warns) => {
  const content = `[Container]\nImage=localhost/web\nVolume=${path}\n`;
  const model = loadUnit("web.service", parseUnitFile(content)).unit;
  expect(dataLossWarning(model, content) !== undefined).toBe(warns);
});
