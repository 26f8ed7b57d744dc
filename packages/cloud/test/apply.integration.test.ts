import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { join } from "node:path";
import { canChangeUser } from "@flotilla/test-support/abilities";
import { expect, it } from "vitest";
import { applyPlan, createProcessHost, type Host } from "../src/index.js";
import { KEY, planOf, scratch, TOKEN } from "./support.js";

const ACCOUNTS = {
  "etc/passwd": "root:x:0:0::/root:/bin/sh\n",
  "etc/group": "root:x:0:\n",
  "etc/shadow": "root:*:1::::::\n",
  "etc/login.defs": "",
};
const read = (root, path) => readFileSync(join(root, path), "utf8");

function snapshot(root: string) {
  return readdirSync(root, { recursive: true, encoding: "utf8" }).map((path) => {
    const { ino, ctimeMs } = lstatSync(join(root, path));
    return { path, ino, ctimeMs };
  });
}

/** A host that runs nothing. Commands that contain `failing` fail. */
function recorder() {
  const host = {
    commands: [] as string[],
    failing: "never",
    name: "old",
    async run({ argv }) {
      const line = argv.join(" ");
      if (line.includes(host.failing)) throw new Error("refused");
      if (line === "hostname") return host.name;
      if (argv[0] === "hostname") host.name = argv[1];
      if (!line.includes("--print-config")) host.commands.push(line);
      return "";
    },
  };
  return host satisfies Host;
}

it("applies with the real shadow tools and systemctl, and changes nothing the second time", async ({
  skip,
}) => {
  const hasTools = ["/usr/sbin/useradd", "/usr/bin/systemctl"].every((path) => existsSync(path));
  skip(!canChangeUser || !hasTools, "needs root, and the packages passwd and systemd");
  const root = scratch({
    ...ACCOUNTS,
    "etc/hosts": "10.0.0.9 db\n",
    "etc/coreos/update.conf": "GROUP=alpha\nOTHER=1\n",
    "root/.ssh/authorized_keys": "existing",
  });
  const plan = planOf(`hostname: web1
manage_etc_hosts: localhost
ssh_authorized_keys: [${KEY}]
users:
  - {name: alice, passwd: $6$a$b, groups: [docker], gecos: A $(B), shell: /bin/sh}
  - {name: root, ssh_authorized_keys: [${KEY}]}
write_files:
  - {path: /opt/tool, permissions: "4750", owner: "alice:docker", content: hi}
coreos:
  update: {group: beta, reboot_strategy: off}
  units:
    - name: web.service
      enable: true
      command: start
      content: "[Service]\\nExecStart=/bin/true\\n[Install]\\nWantedBy=multi-user.target\\n"
      drop_ins: [{name: 10-a.conf, content: "[Unit]"}]
    - {name: old.service, mask: true}
    - {name: 10-eth.network, runtime: true, content: "[Match]"}`);
  const real = createProcessHost({ PATH: "/usr/sbin:/usr/bin" });
  const host: Host = {
    run(command) {
      // Nothing may reach the machine that runs the test.
      if (!command.argv.join(" ").includes(root)) throw new Error(`not confined: ${command.argv}`);
      return real.run(command);
    },
  };
  expect(await applyPlan(plan, { root, host })).toContain("enabled web.service");
  expect(read(root, "etc/passwd")).toMatch(/^alice:x:1000:\d+:A \$\(B\):\/home\/alice:\/bin\/sh$/m);
  expect(read(root, "etc/shadow")).toContain("alice:$6$a$b:");
  expect(read(root, "etc/group")).toContain("docker:x:1000:alice");
  expect(lstatSync(join(root, "opt/tool"))).toMatchObject({ mode: 0o104750, uid: 1000, gid: 1000 });
  const keys = lstatSync(join(root, "home/core/.ssh/authorized_keys"));
  expect(keys).toMatchObject({ mode: 0o100600, uid: 1001 });
  for (const [path, content] of Object.entries({
    "root/.ssh/authorized_keys": `existing\n${KEY}\n`,
    "etc/hostname": "web1\n",
    "etc/hosts": "10.0.0.9 db\n127.0.0.1 localhost web1 # cloud-config\n",
    "etc/coreos/update.conf": "OTHER=1\nREBOOT_STRATEGY=off\nGROUP=beta\n",
    "etc/systemd/system/web.service.d/10-a.conf": "[Unit]",
    "run/systemd/network/10-eth.network": "[Match]",
  })) {
    expect(read(root, path)).toBe(content);
  }
  expect(readlinkSync(join(root, "etc/systemd/system/old.service"))).toBe("/dev/null");
  expect(readdirSync(join(root, "etc/systemd/system/multi-user.target.wants"))).toEqual([
    "web.service",
  ]);

  const before = snapshot(root);
  expect(await applyPlan(plan, { root, host })).toEqual([]);
  expect(snapshot(root)).toEqual(before);
});

it("runs commands in order, once per boot, and continues after a failure", async () => {
  const [root, host] = [scratch(), recorder()];
  const plan = planOf(`hostname: web1
coreos:
  units: [{name: b.service, command: restart}, {name: a.service, command: start}]
flotilla: {join_token: ${TOKEN}}`);
  const apply = () => applyPlan(plan, { root, host, live: true });
  host.failing = "a.service";
  await expect(apply()).rejects.toMatchObject({ code: "failed" });
  host.failing = "never";
  await apply();
  expect(await apply()).toEqual([]);
  const units = [
    "systemctl daemon-reload",
    "systemctl restart -- b.service",
    "systemctl start -- a.service",
  ];
  expect(host.commands.splice(0)).toEqual([
    "hostname web1",
    ...units,
    `flotillad join - --data-dir=${root}/var/lib/flotilla`,
  ]);
  rmSync(join(root, "run"), { recursive: true });
  await apply();
  expect(host.commands).toEqual(units);
});

it("creates a cluster once", async () => {
  const [root, host] = [scratch(), recorder()];
  const plan = planOf("flotilla: {init: true, options: {name: n1}}");
  expect(await applyPlan(plan, { root, host, live: true })).toEqual(["created a cluster"]);
  expect(await applyPlan(plan, { root, host, live: true })).toEqual([]);
  expect(host.commands).toEqual([`flotillad init --name=n1 --data-dir=${root}/var/lib/flotilla`]);
});

it.each([
  ["  - {path: /b, owner: nobody}", "the user nobody does not exist"],
  ["  - {path: /b, owner: 'root:none'}", "the group none does not exist"],
  ["  - {path: /etc}", "/etc is a directory"],
  ["  - {path: /etc/passwd/a}", "ENOTDIR"],
  [`  - {path: /home/core/.ssh/authorized_keys}\nssh_authorized_keys: [${KEY}]`, "would replace"],
  ["  - {path: /first/b}", "below another file"],
  [`users: [{name: root, ssh_authorized_keys: [${KEY}]}]`, "/root/.ssh is not a directory"],
  [`flotilla: {join_token: ${TOKEN}, options: {wrong: 1}}`, "refused"],
])("changes nothing if the machine does not fit %j", async (rest, reason) => {
  const [root, host] = [scratch(ACCOUNTS), recorder()];
  host.failing = "--wrong";
  mkdirSync(join(root, "root"));
  symlinkSync("../etc", join(root, "root/.ssh"));
  const before = snapshot(root);
  const plan = planOf(`hostname: a\nwrite_files:\n  - {path: /first}\n${rest}`);
  await expect(applyPlan(plan, { root, host, live: true })).rejects.toMatchObject({
    code: "invalid",
    message: expect.stringContaining(reason),
  });
  expect([snapshot(root), host.commands]).toEqual([before, []]);
});

it("refuses users in a root without accounts", async () => {
  const [root, host] = [scratch(), recorder()];
  await expect(applyPlan(planOf("users: [{name: a}]"), { root, host })).rejects.toMatchObject({
    code: "invalid",
    message: expect.stringContaining("need /etc/passwd"),
  });
  expect(host.commands).toEqual([]);
});

it("resolves symbolic links inside the root", async () => {
  const [root, outside] = [scratch(), scratch()];
  symlinkSync(outside, join(root, "absolute"));
  symlinkSync(`../../../../../..${outside}`, join(root, "relative"));
  await applyPlan(planOf("write_files: [{path: /absolute/a}, {path: /relative/b}]"), {
    root,
    host: recorder(),
  });
  expect([readdirSync(outside), readdirSync(join(root, outside))]).toEqual([[], ["a", "b"]]);
});

it("installs a service for a discovery URL, with its values as text", async () => {
  const [root, host] = [scratch(), recorder()];
  const plan = planOf(`hostname: n1
coreos:
  etcd: {discovery: "http://127.0.0.1:1/abc"}
  fleet: {public_ip: 127.0.0.2, metadata: 'a=50% "$B"'}`);
  await applyPlan(plan, { root, host, live: true });
  const unit = read(root, "etc/systemd/system/flotillad.service");
  expect(unit).toContain('"--metadata=a=50%% \\"$$B\\"" "--discovery=http://127.0.0.1:1/abc"');
  expect(host.commands.at(-1)).toBe("systemctl start -- flotillad.service");
});
