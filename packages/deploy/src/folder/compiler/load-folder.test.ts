// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of unit files
import { relative } from "node:path";
import { expect, it } from "vitest";
import { container, folderWith, service } from "../../../test/folder.js";
import { contentOf, draftsOf } from "./folder.js";
import { loadFolder } from "./load-folder.js";

function load(files: Record<string, string>) {
  const directory = folderWith(files);
  const folder = loadFolder(directory);
  const drafts = folder.units.flatMap(draftsOf);
  return {
    ...folder,
    names: drafts.map(({ name }) => name.name).sort(),
    model: (unit: string) => drafts.find(({ name }) => name.name === unit)?.model(),
    errors: folder.diagnostics
      .filter(({ severity }) => severity === "error")
      .map(
        ({ file, span, message }) => `${relative(directory, file)}:${span.start.line} ${message}`,
      ),
  };
}

it("applies .network and .volume files, and drops the dependencies on their units", () => {
  const { model, errors } = load({
    "back.network": "[Network]\nNetworkName=inner\nSubnet=10.9.0.0/24\n",
    "back.network.d/closed.conf": "[Network]\nInternal=yes\n",
    "data.volume": "[Volume]\nCopy=false\n",
    "films.volume": "[Volume]\nDevice=/srv/films\nType=none\nOptions=bind,ro\n",
    "a.container": container(`Network=back.network:alias=x
Volume=data.volume:/data
Mount=type=volume,src=films.volume,dst=/films
[Unit]
Requires=back-network.service data.volume b.container`),
    "b.container": container("Network=inner\nVolume=systemd-data:/data"),
  });
  expect(errors).toEqual([]);
  for (const unit of ["a.service", "b.service"]) {
    expect(model(unit)?.container).toMatchObject({
      networks: [{ name: "inner", internal: true, pool: { subnet: "10.9.0.0/24" } }],
      volumes: [{ name: "data", copy: false }],
    });
  }
  expect(model("a.service")).toMatchObject({
    unit: { requires: ["b.service"] },
    container: { binds: [{ source: "/srv/films", readOnly: true }] },
  });
});

it("renames a container by ServiceName=, in references and drop-ins too", () => {
  const { names, model } = load({
    "pg.container": container("ServiceName=db"),
    "db.service.d/restart.conf": "[Service]\nRestart=always\n",
    "all.target": "[Unit]\nWants=pg.container\n",
  });
  expect(names).toEqual(["all.target", "db.service"]);
  expect(model("all.target")?.unit.wants).toEqual(["db.service"]);
  expect(model("db.service")?.service?.restart).toBe("always");
});

it("lets a drop-in replace a container's command", () => {
  const { model } = load({
    "a.container": container("Exec=serve --fast"),
    "a.container.d/debug.conf": "[Container]\nExec=debug\n",
  });
  expect(model("a.service")?.container?.command).toEqual(["debug"]);
});

it("makes the instances of a pod's containers, and of a handler for all services", () => {
  const { names, errors } = load({
    "web@.pod": "[Pod]\n[Install]\nDefaultInstance=1\n",
    "app@.container": container("Pod=web@.pod"),
    "mail@.service": service(),
    "service.d/mail.conf": "[Unit]\nOnFailure=mail@%p.service\n",
  });
  expect(errors).toEqual([]);
  expect(names.filter((name) => !name.includes("@."))).toEqual([
    "app@1.service",
    "mail@app.service",
    "mail@web-pod.service",
    "web-pod@1.service",
  ]);
});

it("stops at templates that name each other's instances without end", () => {
  const files = {
    "a@.target": "[Unit]\nWants=a@%i0.target a@%i1.target\n[Install]\nDefaultInstance=1\n",
  };
  expect(() => load(files)).toThrow(/more than 500 units/);
});

it("reads env files in Podman's and systemd's formats, with their precedence", () => {
  const { variables, model, units } = load({
    "a.container": container(`EnvironmentFile=one.env
EnvironmentFile=./two.env
Environment=C=own URL=db://\${PASSWORD}
PublishPort=\${PORT}:80
[Service]
EnvironmentFile=host.env
EnvironmentFile=-missing.env`),
    "one.env": '\uFEFFA="quoted"\r\n# no\r\nB=1\r\nC=file\r\n',
    "two.env": "B=2\n",
    "host.env": 'PASSWORD="hunter2"\nPORT=81\n',
  });
  const values = Object.fromEntries(variables[0]!.values);
  expect(values).toEqual({ A: '"quoted"', B: "2", URL: "db://hunter2" });
  expect(model("a.service")?.container?.publishedPorts[0]?.host?.first).toBe(81);
  expect(contentOf(units[0]!)).not.toContain("hunter2");
});

it("gives the same text for files with CRLF and a byte order mark", () => {
  const text = container("Exec=a \\\n b\nServiceName=b");
  const [plain, windows] = [text, `\uFEFF${text.replaceAll("\n", "\r\n")}`].map((file) =>
    load({ "a.container": file }).units.map(contentOf),
  );
  expect(windows).toEqual(plain);
});

it.each([
  ["EnvironmentFile=a.env", {}, "a.container:3 Cannot read the env file"],
  ["EnvironmentFile=e\nEnvironmentFile=/e", { e: "" }, "a.container:4 A file of the machine"],
  ["Pod=web.pod", {}, "a.container:3 The folder has no web.pod"],
  ["Network=n.network", { "n.network": "[Network]\nInternal=ture\n" }, "n.network:2 "],
  ["Network=n.network", { "n.network": "[Network]\nPodmanArgs=--x\n" }, "n.network:2 PodmanArgs"],
  ["Volume=v.volume:/v", { "v.volume": "[Volume]\nDevice=:/a\nType=nfs\n" }, "v.volume:2 A volume"],
  ["Volume=v:/v", { "v.volume": "[Volume]\n" }, "a.container:3 v is also the name of v.volume"],
  ["", { "a.service": service() }, "a.service:1 a.container also defines a.service"],
  ["PodmanArgs=--net=systemd-n", { "n.network": "" }, "a.container:3 PodmanArgs= cannot use"],
  ["PodmanArgs=-v systemd-v:/v", { "v.volume": "" }, "a.container:3 PodmanArgs= cannot use"],
  ["", { "b.kube": "[Kube]\n" }, "b.kube:1 .kube files are not supported"],
  ["", { "container.d/x.conf": "# x\n[Container]\nPul=never\n" }, "container.d/x.conf:3 "],
])("refuses %j with %j at its line", (lines, others, error) => {
  const { errors } = load({ "a.container": container(lines), ...others });
  expect(errors.join("\n")).toContain(error);
});

it.each([
  ["rw=false", true],
  ["ro", true],
  ["rw", false],
])("reads whether a local path with %s is read-only", (option, readOnly) => {
  const file = container(`Mount=type=bind,source=./data,target=/data,${option}`);
  expect(load({ "a.container": file }).mounts).toMatchObject([{ readOnly }]);
});
