// The installation script with the real apt, a mirror in a directory, and a dpkg that installs nothing.
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import { HOST_PACKAGES, INSTALL_PACKAGES_SCRIPT } from "../src/host-packages/index.js";
import { scratch } from "./support.js";

const APT_GET = "/usr/bin/apt-get";
if (!existsSync(APT_GET)) console.warn("skipped: needs apt");

const OLD = { caddy: "2.6.2-5", kernel: "6.1" };
const BACKPORTS = { caddy: "2.11.2-1~bpo13+1", kernel: "6.17" };

/** The mirror has no signatures, so apt accepts its backports only with `allowsUnsigned`. */
function system({
  label = "Debian",
  main = OLD,
  allowsUnsigned = true,
  hasBackports = false,
} = {}) {
  const root = scratch({ status: "", installed: "" });
  const write = (path, text, mode = 0o644) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text, { mode });
  };
  const publish = (suite, header, versions) => {
    const index = Object.entries(versions)
      .map(([name, version]) => `Package: ${name}\nVersion: ${version}\nArchitecture: all\n`)
      .map((text) => `${text}Filename: none.deb\nSize: 1\n`)
      .join("\n");
    const [path, hash] = ["main/binary-amd64/Packages", createHash("sha256").update(index)];
    write(`mirror/dists/${suite}/${path}`, index);
    write(
      `mirror/dists/${suite}/Release`,
      `${header}\nCodename: ${suite}\nDate: Sat, 09 Aug 2025 00:00:00 UTC\nArchitectures: amd64\nComponents: main\nSHA256:\n ${hash.digest("hex")} ${index.length} ${path}\n`,
    );
  };
  publish("bookworm", `Label: ${label}`, main);
  const manual = "NotAutomatic: yes\nButAutomaticUpgrades: yes";
  publish("trixie-backports", `Label: Debian Backports\n${manual}`, BACKPORTS);
  publish("bookworm-backports", `Label: Debian Backports\n${manual}`, { kernel: "6.12" });
  const suites = ["bookworm", "bookworm-backports", ...(hasBackports ? ["trixie-backports"] : [])];
  const lines = suites.map((suite) => `deb [trusted=yes] file:${root}/mirror ${suite} main\n`);
  write("etc/apt/sources.list", lines.join(""));
  write(
    "status",
    "Package: kernel\nStatus: install ok installed\nVersion: 6.12\nArchitecture: all\n",
  );
  const folders = ["etc/apt/sources.list.d", "etc/apt/preferences.d"];
  for (const path of [...folders, "var/lib/apt/lists/partial", "var/cache/apt/archives/partial"]) {
    mkdirSync(join(root, path), { recursive: true });
  }
  write(
    "apt.conf",
    `Dir "${root}"; Dir::State::status "${root}/status"; APT::Architecture "amd64"; APT::Architectures { "amd64"; };
APT::Sandbox::User "root"; Acquire::AllowInsecureRepositories "${allowsUnsigned}";`,
  );
  write("etc/apt/apt.conf.d/none", "");
  const add = (name, body) => write(`bin/${name}`, `#!/bin/sh\n${body}\n`, 0o755);
  for (const { program } of HOST_PACKAGES) if (program !== "caddy") add(program, "echo iputils");
  add("ldconfig", "echo libatomic.so.1");
  add("systemctl", "");
  for (const name of ["apt-cache", "apt-config", "sed", "tail", "rm"]) {
    add(name, `PATH=/usr/bin:/bin exec ${name} "$@"`);
  }
  add(
    "apt-get",
    `PATH=/usr/bin:/bin; [ $1 = install ] || exec apt-get "$@"; apt-get --simulate "$@" >>${root}/installed`,
  );
  const options = {
    env: { PATH: join(root, "bin"), APT_CONFIG: join(root, "apt.conf") },
    encoding: "utf8",
  } as const;
  const { status, stderr } = spawnSync("/bin/sh", ["-ec", INSTALL_PACKAGES_SCRIPT], options);
  expect(status, stderr).toBe(0);
  return {
    stderr,
    version: /^Inst caddy \((\S+)/m.exec(readFileSync(join(root, "installed"), "utf8"))?.[1],
    added: folders.flatMap((path) => readdirSync(join(root, path))),
    candidate: (name) =>
      /Candidate: (.*)/.exec(execFileSync("/usr/bin/apt-cache", ["policy", name], options))?.[1],
  };
}

describe.runIf(existsSync(APT_GET))("Caddy", { timeout: 120_000 }, () => {
  it("comes from the backports of Debian's mirror, and nothing else does", () => {
    const { stderr, version, added, candidate } = system();
    expect([stderr, version]).toEqual(["", BACKPORTS.caddy]);
    expect(added).toEqual(["flotilla-caddy.list", "flotilla-caddy"]);
    expect(candidate("kernel")).toBe("6.12");
  });

  it("comes from backports that the system has already", () => {
    expect(system({ hasBackports: true })).toMatchObject({ version: BACKPORTS.caddy, added: [] });
  });

  it("is the system's own, with a warning, if apt cannot verify the backports", () => {
    expect(system({ allowsUnsigned: false })).toMatchObject({
      stderr: expect.stringContaining("a change of routes will close WebSockets"),
      version: OLD.caddy,
      added: [],
    });
  });

  it.each([
    [{ label: "Ubuntu" }, OLD.caddy],
    [{ main: { caddy: "2.11.4-1" } }, "2.11.4-1"],
  ])("is the system's own with %j", (facts, version) => {
    expect(system(facts)).toMatchObject({ stderr: "", version, added: [] });
  });
});
