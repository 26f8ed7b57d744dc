import { describe, expect, it } from "vitest";
import { checkContainerIntent, loadUnit, parseUnitFile, parseUnitName } from "../index.js";

const BASE = "[Container]\nImage=localhost/web:1\nNetwork=host\n";
const load = (text: string, name = "web@1.service") => loadUnit(name, parseUnitFile(text));
const container = (lines: string) => load(`${BASE}${lines}\n`).unit?.container;
const service = (lines: string) => load(`${BASE}${lines}\n`).unit?.service;
const intent = (text: string, name = "web.service") =>
  checkContainerIntent(parseUnitName(name), parseUnitFile(text));

describe("a container unit", () => {
  it("reads Sticky= and Machine=, and refuses what would let its data move", () => {
    const { unit } = load(`${BASE}[X-Flotilla]\nSticky=yes\nMachine=db-%i spare\n`);
    expect(unit?.flotilla).toMatchObject({ sticky: true, machines: ["db-1", "spare"] });
    for (const lines of ["[X-Flotilla]\nSticky=yse", "Volume=a:/a\n[X-Fleet]\nGlobal=yes"]) {
      expect(load(`${BASE}${lines}\n`).diagnostics).toMatchObject([{ severity: "error" }]);
    }
  });

  it("distinguishes volumes from host paths", () => {
    const read = container(`Volume=db-%i.volume:/db:ro,nocopy
Volume=/cache
Volume=%S/app:/state
Mount=type=volume,source=files,target=/f,subpath=a/b`);
    expect(read?.binds).toMatchObject([{ destination: "/state" }]);
    expect(read?.volumes).toEqual([
      { name: "db-1", destination: "/db", readOnly: true, copy: false },
      { destination: "/cache", readOnly: false, copy: true },
      { name: "files", destination: "/f", readOnly: false, copy: true, subpath: "a/b" },
    ]);
  });

  it("is read with specifiers, container names and the cluster's sections", () => {
    const { unit, diagnostics } = load(`[Unit]
After=db.container cache@%i.container other.service
${BASE}Exec=serve --port 80%i "two words" ""
Entrypoint=["/bin/tool", "-v"]
Environment=A=%i "B=x y" C
User=app:staff
Volume=/srv/%i:/data:ro,Z
Mount=type=bind,src=/etc/ssl,dst=/ssl,ro=true
Mount=type=tmpfs,destination=/cache,tmpfs-size=1m
Secret=token,type=env,target=TOKEN
HealthCmd=curl -f localhost
HealthInterval=1m30s
[X-Fleet]
Conflicts=web@*.container
[X-Flotilla-Pins]
Pin=image:localhost/web:1 sha256:00
`);
    expect(diagnostics).toEqual([]);
    expect(unit?.unit.after).toEqual(["db.service", "cache@1.service", "other.service"]);
    expect(unit?.fleet.conflicts).toEqual(["web@*.service"]);
    expect(unit?.container).toMatchObject({
      image: "localhost/web:1",
      command: ["serve", "--port", "801", "two words", ""],
      entrypoint: ["/bin/tool", "-v"],
      environment: { A: "1", B: "x y", C: undefined },
      user: "app",
      group: "staff",
      binds: [
        { source: "/srv/1", destination: "/data", readOnly: true },
        { source: "/etc/ssl", destination: "/ssl", readOnly: true },
      ],
      tmpfs: [{ destination: "/cache", options: ["size=1m"] }],
      secrets: [{ name: "token", options: { type: "env", target: "TOKEN" } }],
      health: { command: ["/bin/sh", "-c", "curl -f localhost"], intervalMs: 90_000 },
    });
  });

  it.each([
    ["", { type: "exec", timeoutStopMs: 10_000, timeoutStartMs: 90_000, killMode: "mixed" }],
    ["[Service]\nType=notify", { type: "exec" }],
    ["Notify=true", { type: "notify", notifyAccess: "all" }],
    ["Notify=healthy", { type: "notify", notifyAccess: "none" }],
    ["[Service]\nType=oneshot", { type: "oneshot", timeoutStartMs: Number.POSITIVE_INFINITY }],
    ["[Service]\nRestart=always\nTimeoutStopSec=3", { restart: "always", timeoutStopMs: 3_000 }],
    ["StopTimeout=0", { timeoutStopMs: 1 }],
    ["Memory=1m\nPidsLimit=-1\n[Service]\nMemoryMax=2M", { memoryMaxBytes: 1 << 20 }],
    ["Ulimit=nofile=10:-1", { limits: { NOFILE: { soft: 10, hard: Number.POSITIVE_INFINITY } } }],
  ])("maps %j to its service", (lines, expected) => {
    expect(service(lines)).toMatchObject(expected);
  });

  it.each([
    ["none", []],
    ['["CMD", "check", "-q"]', ["check", "-q"]],
    ['["check"]', ["check"]],
    ['["check -q || exit 1"]', ["/bin/sh", "-c", "check -q || exit 1"]],
    ['["CMD", "/my app/check"]', ["/my app/check"]],
    ['["check", "a b"]', ["check", "a b"]],
    ['["NONE"]', []],
    ["CMD-SHELL check || exit 1", ["/bin/sh", "-c", "check || exit 1"]],
    ['[ "$A" = b ]', ["/bin/sh", "-c", '[ "$A" = b ]']],
  ])("reads HealthCmd=%s", (text, command) => {
    expect(container(`HealthCmd=${text}`)?.health.command).toEqual(command);
  });

  it.each(["PodmanArgs=--group-add=44,105 --group-add video", "GroupAdd=44,105\nGroupAdd=video"])(
    "splits the list of groups in %j",
    (lines) => {
      expect(container(lines)?.groups).toEqual(["44", "105", "video"]);
    },
  );

  it.each([
    "PublishPort=8080:80",
    "PodmanArgs=--privileged",
    "Imag=x",
    "Volume=da+ta:/data",
    "Volume=data:/data:subpath=../x",
    "Volume=data:/data:U,subpath=a",
    "Volume=./data:/data",
    "Volume=:/data:subpath=x",
    "Volume=/a:/b:O",
    "Volume=/a:relative",
    "Volume=$DATA:/data",
    "Mount=type=glob,source=/a*,destination=/a",
    "Network=web.network",
    "Network=none",
    "UserNS=nomap",
    "Memory=lots",
    "StopSignal=NOPE",
    "AddCapability=CAP_NOPE",
    "EnvironmentFile=web.env",
    "Entrypoint=['a']",
    "Exec=date +%Q",
    "Group=staff",
    "Ulimit=nope=1",
    "Sysctl=net.core.somaxconn=1",
    "Image=--help",
    "[Service]\nUser=web",
    "[Service]\nUser=0",
    "[Service]\nProtectSystem=strict",
    "[Service]\nType=forking",
    "[Service]\nKillMode=none",
    "[Service]\nType=oneshot\nRestart=always",
  ])("refuses %j at its line, with a hint", (lines) => {
    const text = `${BASE}${lines}`;
    const { unit, diagnostics } = load(text);
    const error = diagnostics.find(({ severity }) => severity === "error");
    expect(unit).toBeUndefined();
    expect(error?.span.start.line).toBe(text.split("\n").length);
    expect(error?.hint).toBeTruthy();
  });

  it("needs an image, which a template may leave to its instances", () => {
    expect(load("[Container]\nNetwork=none\n").diagnostics[0]?.code).toBe("missing-setting");
    const template = load("[Container]\nImage=%i\nNetwork=none\n", "web@.service");
    expect(template.unit?.container?.imageDependsOnInstance).toBe(true);
  });
});

describe("a service that systemd would run despite its [Container] section", () => {
  it.each([
    ["[Service]\nExecStart=/bin/true", "ExecStart="],
    ["[Service]\nRemainAfterExit=yes\nExecStop=/bin/true", "ExecStop="],
    ["[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStop=/bin/true", "ExecStop="],
    ["[Unit]\nSuccessAction=exit", "SuccessAction="],
  ])("loads as a plain service, but is refused at submit: %j", (lines, key) => {
    const { unit } = load(`${BASE}${lines}\n`);
    expect(unit?.service).toBeDefined();
    expect(unit?.container).toBeUndefined();
    expect(intent(`${BASE}${lines}\n`)[0]?.message).toContain(key);
  });

  it("is refused at submit with Image= in [Service], unlike a real container unit", () => {
    expect(intent("[Service]\nImage=web\nExecStart=/bin/true\n")).toHaveLength(1);
    expect(intent(`${BASE}[Service]\nType=oneshot\nExecStop=/bin/true\n`)).toEqual([]);
  });

  it("is never a container: without that section, every container unit fails to load", () => {
    const choices = [
      ["", "Type=oneshot", "Type=notify", "Type=simple"],
      ["", "RemainAfterExit=yes"],
      ["", "ExecStop=/bin/true", "ExecStop=/bin/true\nExecStop="],
      ["", "ExecStart=", "ExecStartPre=/bin/true"],
      ["", "[Unit]\nSuccessAction=exit", "[Unit]\nSuccessAction=none"],
    ];
    const bodies = choices.reduce((all, next) => all.flatMap((a) => next.map((b) => `${a}\n${b}`)));
    const containers = bodies.filter((body) => container(`[Service]\n${body}`) !== undefined);
    expect(containers.length).toBeGreaterThan(100);
    expect(containers.filter((body) => load(`[Service]\n${body}\n`).unit)).toEqual([]);
  });
});
