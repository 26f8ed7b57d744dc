import { parseUnitName } from "@flotilla/units";
import { expect, it } from "vitest";
import { checkUnit } from "./unit-routes.js";

const check = (name: string, ...settings: string[]): string[] =>
  checkUnit(parseUnitName(name), ["[Service]", "ExecStart=/bin/true", ...settings, ""].join("\n"));

it.each(["RootImage=/image", "MountImages=/image:/srv", "ExtensionImages=/image"])(
  "refuses %s, with which no machine would run the unit",
  (setting) => {
    const [key = ""] = setting.split("=");
    for (const name of ["a.service", "a@.service", "a@b.service"]) {
      expect(() => check(name, setting)).toThrow(`${key}= is not supported`);
    }
  },
);

it("accepts specifiers and paths that depend on the machine", () => {
  expect(check("a@.service", "Environment=ID=%m HOST=%H I=%i", "RootDirectory=/srv")).toEqual([]);
});

it("names the .container file in a container's errors and warnings", () => {
  const checkContainer = (line: string) =>
    checkUnit(parseUnitName("web@.service"), `[Container]\nImage=localhost/web\n${line}\n`);
  expect(checkContainer("[Service]\nTypo=1")).toEqual([
    expect.stringMatching(/^web@\.container:4:1: warning/),
  ]);
  expect(() => checkContainer("Network=container:db")).toThrow(
    "web@.container is not a valid unit",
  );
  expect(() => checkContainer("Pod=web.pod")).toThrow("web@.container is a container of web.pod");
  expect(check("a.service", "Typo=1")).toEqual([expect.stringMatching(/^a\.service:3:1/)]);
});
