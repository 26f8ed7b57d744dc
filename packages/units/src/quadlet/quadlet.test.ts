// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is systemd's syntax, not a template

import { describe, expect, it } from "vitest";
import { memoryFileSystem } from "../load/file-system.js";
import { parseUnitFile } from "../syntax/parse.js";
import { quadletDropIns } from "./drop-ins.js";
import { checkQuadlet, checkQuadletDropIn, isQuadletName, loadQuadlet } from "./load.js";
import type { ContainerSettings } from "./types.js";

/** Returns a summary of each diagnostic, starting with its line. */
function summaries(name: string, text: string): string[] {
  return checkQuadlet(name, parseUnitFile(text)).map(
    ({ span, code, severity }) => `${span.start.line} ${severity} ${code}`,
  );
}

const IMAGE = "Image=docker.io/library/nginx\n";

/** The settings of a container with these lines. */
function container(lines: string): ContainerSettings {
  const { quadlet, diagnostics } = loadQuadlet(
    "web.container",
    parseUnitFile(`[Container]\n${IMAGE}${lines}\n`),
  );
  if (quadlet?.type !== "container") throw new Error(JSON.stringify(diagnostics));
  return quadlet.settings;
}

describe("quadlet files", () => {
  it("are recognized by file name", () => {
    expect(isQuadletName("web.container")).toBe(true);
    expect(isQuadletName("web@.pod")).toBe(true);
    expect(isQuadletName("web.service")).toBe(false);
    expect(summaries("web.service", "")).toEqual(["1 error invalid-name"]);
  });

  it("take the keys of their section and of the service", () => {
    const text = `[Unit]
Description=Web
After=db.service db.container data.volume
[Container]
Image=docker.io/nginx
Environment=A=1 "B=2 3" HOME
PublishPort=80:80
Notify=healthy
RunInit=yes
[Service]
Restart=always
[Install]
WantedBy=default.target
[Quadlet]
DefaultDependencies=false
`;
    const { quadlet, diagnostics } = loadQuadlet("web.container", parseUnitFile(text));
    expect(diagnostics).toEqual([]);
    expect(quadlet?.service).toBe("web.service");
    expect(quadlet?.others["Unit"]?.["After"]).toEqual([
      ...["db.service", "db.service", "data-volume.service"],
    ]);
  });

  it.each([
    ['Environment=A=1 "B=2 3" HOME\nEnvironment=A=2', { A: "2", B: "2 3", HOME: undefined }],
    ["PublishPort=80", [{ container: { first: 80, last: 80 }, protocol: "tcp" }]],
    [
      "PublishPort=[::1]:8000-8001:80-81/udp",
      [
        {
          ip: "::1",
          host: { first: 8000, last: 8001 },
          container: { first: 80, last: 81 },
          protocol: "udp",
        },
      ],
    ],
    [
      "Volume=data.volume:/data:ro,z",
      [{ source: "data.volume", destination: "/data", options: ["ro", "z"] }],
    ],
    ["Volume=/data", [{ destination: "/data", options: [] }]],
    [
      "Mount=type=bind,src=/a,destination=/b,ro",
      [{ type: "bind", source: "/a", options: { destination: "/b", ro: true } }],
    ],
    ["AddDevice=-/dev/kvm:rw", [{ host: "/dev/kvm", rights: "rw", optional: true }]],
    ["AddHost=a;b:10.0.0.1", [{ names: ["a", "b"], ip: "10.0.0.1" }]],
    ["UIDMap=+0:@1000", [{ container: 0, from: 1000, amount: 1, flags: "+@" }]],
    ["Ulimit=nofile=1:-1", [{ name: "nofile", soft: 1, hard: -1 }]],
    ["AddCapability=net_admin CAP_KILL", ["CAP_NET_ADMIN", "CAP_KILL"]],
    ["Secret=token,type=env", [{ name: "token", options: { type: "env" } }]],
    ["Memory=1.5g", 1.5 * 1024 ** 3],
    ["HealthInterval=1m30s", 90_000],
    ["HealthInterval=disable", "disable"],
    ["StopSignal=TERM", "SIGTERM"],
    ["Exec=sh -c 'echo a'", ["sh", "-c", "echo a"]],
    ["Notify=yes", true],
    ["Label=a=1\nLabel=", undefined],
  ])("read %j", (lines, expected) => {
    const key = lines.slice(0, lines.indexOf("=")) as keyof ContainerSettings;
    expect(container(lines)[key]).toEqual(expected);
  });

  it.each([
    ...["PublishPort=80:", "PublishPort=99999", "PublishPort=1-2:3", "PublishPort=80/icmp"],
    ...["Volume=a:b", "Mount=type=nothing", "AddDevice=sda", "AddHost=a", "IP=::1", "DNS=x"],
    ...["AutoUpdate=yes", "Pull=sometimes", "Notify=soon", "UserNS=root", "UIDMap=0", "Ulimit=x"],
    ...["Memory=lots", "HealthInterval=30", "HealthOnFailure=cry", "StopTimeout=5s", "Retry=-1"],
    ...["AddCapability=CAP_FLY", "StopSignal=SIGNOPE", "CgroupsMode=v2", "PidsLimit=many"],
  ])("warn of %s", (line) => {
    expect(summaries("web.container", `[Container]\n${IMAGE}${line}\n`)).toEqual([
      "3 warning bad-value",
    ]);
  });

  it("skip values that are resolved when the service starts", () => {
    const text = `[Container]\n${IMAGE}PublishPort=\${PORT}:80\nVolume=%h/data:/data\nIP=%i\n`;
    expect(summaries("web@.container", text)).toEqual([]);
  });

  it("get diagnostics with a location and a hint", () => {
    const text = "[Container]\nImag=nginx\nRunInit=maybe\nSubnet=10.0.0.0/8\nRemapUsers=x\n[Pod]\n";
    expect(summaries("web.container", text)).toEqual([
      "1 error missing-setting",
      "2 error unknown-key",
      "3 warning bad-value",
      "4 error unknown-key",
      "5 info deprecated",
      "5 error conflicting-settings",
      "6 warning unknown-section",
    ]);
    const [, unknown] = checkQuadlet("web.container", parseUnitFile(text));
    expect(unknown?.hint).toBe("Did you mean Image=?");
  });

  it.each([
    ["web.container", "[Container]\nImage=a.image\nRootfs=/a\n"],
    ["web.container", "[Container]\nImage=a.image\nGroup=1\n"],
    ["web.container", "[Container]\nImage=a.image\nReloadCmd=a\nReloadSignal=HUP\n"],
    ["web.container", "[Container]\nImage=a.image\nPod=a\n"],
    ["web.container", "[Container]\nImage=a.image\nMount=type=bind,destination=/a\n"],
    ["web.container", "[Container]\nImage=a.image\n[Service]\nType=simple\n"],
    ["web.kube", "[Kube]\nYaml=a.yml b.yml\nSetWorkingDirectory=yaml\n"],
    ["web.network", "[Network]\nGateway=10.0.0.1\n"],
    ["web.volume", "[Volume]\nType=tmpfs\n"],
    ["web.volume", "[Volume]\nOptions=size=1G\n"],
    ["web.build", "[Build]\nImageTag=a\nFile=Containerfile\n"],
  ])("reject conflicting settings in %s: %j", (name, text) => {
    const errors = summaries(name, text).filter((one) => one.includes("error"));
    expect(errors).toEqual([expect.stringContaining("conflicting-settings")]);
  });

  it("may not have a user in [Service]", () => {
    const text = `[Container]\n${IMAGE}[Service]\nUser=web\n`;
    expect(summaries("web.container", text)).toEqual(["4 warning wrong-section"]);
  });

  it("require referenced files to exist", () => {
    const text = `[Container]\n${IMAGE}Volume=a.volume:/a\nNetwork=b.network:ip=10.0.0.2\n`;
    const found = checkQuadlet("web.container", parseUnitFile(text), {
      exists: (name) => name === "a.volume",
    });
    expect(found.map(({ message }) => message)).toEqual([
      "b.network was not found in the same directory.",
    ]);
  });

  it("warn of shell syntax in Exec=", () => {
    const exec = (line: string) =>
      summaries("web.container", `[Container]\n${IMAGE}Exec=${line}\n`);
    expect(exec("a | b")).toEqual(["3 warning shell-syntax"]);
    expect(exec("sh -c 'a | b'")).toEqual([]);
    expect(exec("--listen=:80 -config=/a")).toEqual([]);
  });

  it("take capabilities with commas between them, as podman does", () => {
    const text = `[Container]\n${IMAGE}AddCapability=NET_ADMIN,net_raw CAP_KILL\n`;
    const { quadlet, diagnostics } = loadQuadlet("web.container", parseUnitFile(text));
    expect(diagnostics).toEqual([]);
    expect(quadlet?.settings).toMatchObject({
      AddCapability: ["CAP_NET_ADMIN", "CAP_NET_RAW", "CAP_KILL"],
    });
  });

  it("require unit names in WantedBy=", () => {
    const text = `[Container]\n${IMAGE}[Install]\nWantedBy=default.target multi-user %H.target\n`;
    const [one, ...others] = checkQuadlet("web.container", parseUnitFile(text));
    expect(others).toEqual([]);
    expect(one).toMatchObject({
      replacement: "multi-user.target",
      span: { start: { column: 25 } },
    });
  });

  it("list a section's keys in the hint if there are few", () => {
    const hint = (name: string, text: string) => checkQuadlet(name, parseUnitFile(text))[0]?.hint;
    expect(hint("a.artifact", "[Artifact]\nArtifact=a\nZzz=1\n")).toMatch(
      /^The keys are .*Quiet\.$/,
    );
    expect(hint("a.container", `[Container]\nZzz=1\n${IMAGE}`)).toContain("podman-systemd.unit(5)");
  });

  it("are validated together with their drop-ins", () => {
    const dropIn = (text: string) => parseUnitFile(text, { file: "more.conf" });
    const load = (text: string, more: string) =>
      loadQuadlet("web.container", parseUnitFile(text), { dropIns: [dropIn(more)] });
    const whole = load("[Container]\nPull=never\n", `[Container]\n${IMAGE}`);
    expect(whole.diagnostics).toEqual([]);
    expect(whole.quadlet?.settings).toMatchObject({ Pull: "never" });
    const [broken] = load(`[Container]\n${IMAGE}`, "[Container]\nRootfs=/a\n").diagnostics;
    expect(broken).toMatchObject({ code: "conflicting-settings", file: "more.conf" });
    const lines = checkQuadletDropIn("web.container", dropIn("[Container]\nPul=never\n"));
    expect(lines.map(({ code }) => code)).toEqual(["unknown-key"]);
  });

  it("find their drop-ins where podman does", () => {
    const at = "/etc/containers/systemd";
    const found = (name: string, ...folders: readonly string[]) => {
      const files = folders.map((folder, index) => [`${at}/${folder}.d/${index}.conf`, "[Unit]\n"]);
      const fileSystem = memoryFileSystem(Object.fromEntries(files));
      return quadletDropIns(name, at, fileSystem).map((path) => path.split("/").at(-2));
    };
    const all = ["container", "a-.container", "a-b-.container", "a-b-c.container"];
    expect(found("a-b-c.container", ...all)).toEqual(all.map((one) => `${one}.d`));
    expect(found("a-b-c.container", "b.container", "pod", "a-@.container")).toEqual([]);
    const ofTemplate = ["a-.container", "a-@.container", "a-b@.container", "a-b@1.container"];
    expect(found("a-b@1.container", ...ofTemplate, "a-@1.container")).toHaveLength(4);
  });
});
