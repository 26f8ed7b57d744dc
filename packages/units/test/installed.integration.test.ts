import { existsSync, lstatSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import {
  formatDiagnostic,
  loadUnit,
  parseUnitFile,
  readSettings,
  serializeUnitFile,
} from "../src/index.js";

const FOLDERS = ["/lib/systemd/system", "/lib/systemd/user"];

function installedUnits(): { name: string; text: string }[] {
  return FOLDERS.filter(existsSync).flatMap((folder) =>
    readdirSync(folder)
      .filter((name) => lstatSync(join(folder, name)).isFile())
      .map((name) => ({ name, text: readFileSync(join(folder, name), "utf8") })),
  );
}

const units = installedUnits();
if (units.length === 0)
  console.warn(`skipped: needs units in ${FOLDERS[0]} (Debian package systemd)`);

describe.skipIf(units.length === 0)("installed units", () => {
  it("round-trip byte for byte", () => {
    for (const { text } of units) expect(serializeUnitFile(parseUnitFile(text))).toBe(text);
  });

  it("load without an exception as a template, as an instance and without an instance", () => {
    for (const { name, text } of units) {
      const file = parseUnitFile(text);
      for (const instance of ["@", "@a", "@dev-sda\\x2d1", ""]) {
        const other = name.replace(/@?(\.\w+)$/, `${instance}$1`);
        for (const options of [{}, { specifiers: { H: "host" } }]) {
          const { unit } = loadUnit(other, file, options);
          readSettings(other, file, options);
          if (other === name && !options.specifiers) expect(unit, name).toBeDefined();
        }
      }
    }
  });

  it("are all usable, without a warning", () => {
    const reported = units.flatMap(({ name, text }) => {
      const { unit, diagnostics } = loadUnit(name.replace("@.", "@a."), parseUnitFile(text));
      expect([name, unit === undefined]).toEqual([name, false]);
      return diagnostics
        .filter(({ severity }) => severity !== "info")
        .map((one) => formatDiagnostic(one));
    });
    expect(reported).toEqual([]);
  });
});
