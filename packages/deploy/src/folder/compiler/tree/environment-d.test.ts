// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of unit files
import { expect, it } from "vitest";
import { container, folderWith, service } from "../../../../test/folder.js";
import { loaded } from "../../../../test/loaded-folder.js";

const NEAR = "../../../environment.d";
const USER = container("Volume=${DATA}/a:/a");

function load(files: Record<string, string>) {
  const folder = loaded(
    folderWith({ "a.container": USER, ...files }, ".config/containers/systemd/web"),
  );
  return { ...folder, source: folder.mounts[0]?.source };
}

it.each([
  ["DATA=/srv", "/srv/a"],
  ['\uFEFF# Paths\r\n\r\n; more\r\nBASE="/srv"\r\nDATA=${BASE}/x\r\n', "/srv/x/a"],
  ["DATA=/srv\nDATA=$DATA/x", "/srv/x/a"],
  ["DATA=$HOME/x", "/root/x/a"],
  ["DATA=${UNSET:-${HOME}/y}${UNSET:+/z}", "/root/y/a"],
  ['TEXT="one\nDATA=/no"\nDATA=/sr\\\nv', "/srv/a"],
])("reads %j", (text, source) => {
  expect(load({ [`${NEAR}/a.conf`]: text })).toMatchObject({ source, problems: [] });
});

it("applies files by name, prefers the nearer of two namesakes, and yields to the unit", () => {
  const files = {
    [`${NEAR}/1.conf`]: "BASE=/far",
    "environment.d/1.conf": "BASE=/near",
    [`${NEAR}/2.conf`]: "DATA=$BASE/x",
    [`${NEAR}/3.conf.bak`]: "DATA=/old",
    "../other/environment.d/9.conf": "DATA=/other",
  };
  expect(load(files).source).toBe("/near/x/a");
  const own = `${USER}[Service]\nEnvironment=DATA=/own\n`;
  expect(load({ ...files, "a.container": own }).source).toBe("/own/a");
});

it("takes a variable from elsewhere in the tree if all its files agree", () => {
  const files = { "../x/environment.d/a.conf": "DATA=/x", "../y/environment.d/a.conf": "DATA=/x" };
  expect(load(files).source).toBe("/x/a");
  const { problems } = load({ ...files, "../y/environment.d/a.conf": "DATA=/y" });
  expect(problems[0]).toMatch(/^error a.container:3 .* give it different values/);
});

it("gives a unit only the variables that it names, and keeps them out of its text", () => {
  const { variables, texts } = load({
    "a.container": container("Environment=URL=db://${PASSWORD} PASSED"),
    "b.service": service("ExecStartPre=/bin/echo $WORD"),
    [`${NEAR}/a.conf`]: "PASSWORD=hunter2\nPASSED=1\nWORD=w\nOTHER=o",
  });
  expect(variables.map(({ values }) => Object.fromEntries(values))).toEqual([
    { URL: "db://hunter2", PASSED: "1" },
    { WORD: "w" },
  ]);
  expect(texts.join()).not.toContain("hunter2");
});

it("lets an env file of the machine override a variable", () => {
  const { model, variables } = load({
    "a.container": container("Environment=B=${A}\n[Service]\nEnvironmentFile=/etc/a.env"),
    [`${NEAR}/a.conf`]: "A=5%",
  });
  expect(variables[0].values.size).toBe(0);
  expect(model("a.service").service.environment).toHaveProperty("A");
});

it.each([
  ["DATA=$TYPO/x", /error a.container:3 .*a.conf:1 uses TYPO/],
  ["# a\nexport DATA=/x", /warning .*a.conf:2 The line is ignored/],
  ['DATA="/x\nB=1', /warning .*a.conf:1 .*quote is not closed/],
  [`DATA=/x\n${"DATA=$DATA$DATA\n".repeat(60)}`, /longer than 64 KiB/],
])("names the fault of file %#", (text, problem) => {
  expect(load({ [`${NEAR}/a.conf`]: text }).problems.join("\n")).toMatch(problem);
});
