import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { HOST_PACKAGES, INSTALL_PACKAGES_SCRIPT } from "../src/host-packages/index.js";
import { installCommand, PERL_MODULES } from "../src/host-packages/packages.js";
import { scratch } from "./support.js";

/** Runs the script on a PATH of stand-ins, whose package manager fails for `unavailable`. */
function install(
  manager: string | undefined,
  missing: string[],
  unavailable = "none",
  programs = {},
) {
  const bin = scratch({ calls: "" });
  const add = (name, body) => writeFileSync(join(bin, name), `#!/bin/sh\n${body}`, { mode: 0o755 });
  for (const { program } of HOST_PACKAGES)
    if (!missing.includes(program)) add(program, "echo iputils");
  add("ldconfig", missing.includes("libatomic") ? "echo libc.so.6" : "echo libatomic.so.1");
  const record = `echo "\${0##*/} $*" >> ${bin}/calls`;
  add("systemctl", record);
  if (manager) add(manager, `${record}; case "$*" in *${unavailable}) echo no such; exit 1; esac`);
  for (const [name, body] of Object.entries(programs)) add(name, `${record}; ${body}`);
  for (const name of ["tail", "sed"]) {
    symlinkSync(execFileSync("which", [name], { encoding: "utf8" }).trim(), join(bin, name));
  }
  const options = { env: { PATH: bin }, encoding: "utf8" } as const;
  const { status, stderr } = spawnSync("/bin/sh", ["-ec", INSTALL_PACKAGES_SCRIPT], options);
  const calls = readFileSync(join(bin, "calls"), "utf8").replaceAll(/ (-\S+|DPkg\S+)/g, "");
  return { status, stderr, calls: calls.split("\n").filter(Boolean) };
}

it("installs wireguard-go only if the kernel has no WireGuard", () => {
  const withModule = (status) =>
    install("apt-get", ["wireguard-go"], "none", { modprobe: `exit ${status}` }).calls;
  expect(withModule(0)).not.toContain("apt-get install wireguard-go");
  const isLoaded = existsSync("/sys/module/wireguard");
  expect(withModule(1).includes("apt-get install wireguard-go")).toBe(!isLoaded);
});

it("runs no package manager if nothing is missing", () => {
  expect(install("apt-get", [])).toEqual({ status: 0, stderr: "", calls: [] });
});

it("installs what is missing with apt, and stops the packaged Caddy", () => {
  expect(install("apt-get", ["ip", "nft", "caddy", "arping"]).calls).toEqual([
    "apt-get update",
    "apt-get install iproute2 nftables",
    "apt-get install caddy",
    "systemctl disable caddy.service",
    "apt-get install iputils-arping",
  ]);
});

it.each([
  ["apt-get", "libatomic1"],
  ["dnf", "libatomic"],
])("installs the library that Node needs with %s", (manager, name) => {
  expect(install(manager, ["libatomic"]).calls.at(-1)).toBe(`${manager} install ${name}`);
});

it("replaces an arping that is not that of iputils", () => {
  const { calls } = install("apt-get", [], "none", {
    arping: "echo ARPing 2.23, by Thomas Habets",
  });
  expect(calls.at(-1)).toBe("apt-get install iputils-arping");
});

it("waits for each of apt's locks", () => {
  const locked = '[ -e "$0.$1" ] || { : >"$0.$1"; echo "E: Could not get lock /$1"; exit 100; }';
  expect(install(undefined, ["crun"], "none", { "apt-get": locked, sleep: ":" })).toMatchObject({
    status: 0,
    stderr: expect.stringContaining("warning: another apt is running"),
    calls: ["update", "install crun"].flatMap((verb) => [
      `apt-get ${verb}`,
      "sleep 2",
      `apt-get ${verb}`,
    ]),
  });
});

it("shows the error of apt-get update only if the installation fails too", () => {
  const broken =
    '[ $1 != update ] || { echo "Ign:1 x"; echo "E: Failed to fetch x 404"; exit 100; }';
  expect(install(undefined, ["crun"], "none", { "apt-get": broken })).toMatchObject({
    status: 0,
    stderr: "",
  });
  const empty = `${broken}; echo "E: Unable to locate package"; exit 100`;
  expect(install(undefined, ["crun"], "none", { "apt-get": empty }).stderr).toMatch(
    /^E: Unable to locate package\ncannot install crun\napt-get update: E: Failed to fetch x 404\nhint: make apt-get update work/,
  );
});

it("continues without an optional package that dnf lacks", () => {
  expect(install("dnf", ["perl", "ip", "caddy", "restic"], "caddy")).toEqual({
    status: 0,
    stderr:
      "warning: cannot install caddy: no such; get it from https://caddyserver.com/docs/install\n",
    calls: [
      expect.stringMatching(/^dnf install perl-interpreter perl-lib .* iproute$/),
      "dnf install caddy",
      "dnf install restic",
    ],
  });
});

it.each([
  ["dnf", "no such\ncannot install crun\n"],
  [undefined, "this system has neither apt-get nor dnf\ncannot install crun\n"],
])("fails without a required package (%s)", (manager, stderr) => {
  expect(install(manager, ["crun"], "crun")).toMatchObject({ status: 1, stderr });
});

it("lists every system module that the Perl programs load", () => {
  const files = ["container/helper", "update/launcher"]
    .map((folder) => join(import.meta.dirname, "../..", folder))
    .flatMap((folder) => readdirSync(folder, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile());
  const own = ["strict", "warnings", ...files.map(({ name }) => name.replace(".pm", ""))];
  const loaded = files
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name), "utf8"))
    .flatMap((text) => [...text.matchAll(/^\s*(?:use|require) ([A-Za-z][\w:]+)/gm)])
    .map(([, name]) => name);
  expect(new Set(loaded.filter((name) => !own.includes(name)))).toEqual(new Set(PERL_MODULES));
});

it.each(["apt", "dnf"] as const)("has the same %s packages as the manual", (manager) => {
  const page = readFileSync(join(import.meta.dirname, "../../../docs/start/install.md"), "utf8");
  const lines = page
    .replaceAll(/ \\\n +/g, " ")
    .replaceAll(/ +#.*/g, "")
    .split("\n");
  // One unknown name stops a whole command, so a package that some systems lack has a line of its own.
  const groups = [
    HOST_PACKAGES.filter(({ isOptional }) => !isOptional),
    HOST_PACKAGES.filter(({ isOptional, download }) => isOptional && !download),
    ...HOST_PACKAGES.filter((each) => each.download && each[manager].length > 0).map((each) => [
      each,
    ]),
  ];
  expect(lines).toEqual(
    expect.arrayContaining(groups.map((group) => installCommand(manager, group))),
  );
});
