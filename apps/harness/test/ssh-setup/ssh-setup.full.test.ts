// The tests share three servers, and run in order.
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PATIENCE, TestNetwork, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { SystemdHost } from "../../src/cluster/systemd-host.js";
import { type RunResult, run } from "../run.js";
import { Laptop, NODE_MIRROR } from "./laptop.js";
import { canRentServers, rentServer } from "./rented-server.js";

const canRun = canRentServers && !process.config.variables["node_shared"];
if (!canRun)
  console.warn("skipped: needs scripts/unpack-debian-server.sh and a Node without libnode");

const OPTIONS = [NODE_MIRROR, "--set=machine-ttl=30", "--set=network-backend=vxlan"];
const COMPOSE = `name: hello
services:
  web:
    build: .
    image: localhost/hello
    command: [/busybox, httpd, -f, -h, /www]
    ports: ["8080:80"]
    deploy: { replicas: 3 }
  reaper:
    image: localhost/hello
    depends_on: [web]
    command: [/busybox, sleep, "100000"]
    init: true
    deploy: { replicas: 3 }
`;

/** Lists a server's network and firewall, and the files and cgroups that no package accounts for. */
async function stateOf(host: SystemdHost): Promise<string[]> {
  const [enter, ...inside] = host.networkPrefix;
  const network =
    "ip -brief address; ip route show table all; ip rule; nft list tables; iptables -S";
  const { stdout } = await run(enter, [...inside, "sh", "-ec", network]);
  const files =
    await host.sh(`find /usr/local /root /home /opt /srv /tmp /var/tmp /dev/shm /etc/systemd/system/*flotilla* 2>/dev/null || :
    find /etc /run /var /sys/fs/cgroup -ipath '*flotilla*' -prune -print; ls -d /var/lib/check-* 2>/dev/null || :`);
  return (stdout + files).split("\n");
}

describe.runIf(canRun)("set-up over SSH", { timeout: 600_000 * PATIENCE }, () => {
  const resources: AsyncDisposable[] = [];
  const servers: { host: SystemdHost; ip: string }[] = [];
  let root: string;
  let laptop: Laptop;
  let m1: SystemdHost;
  let m2: SystemdHost;
  let m3: SystemdHost;
  let untouched: string[];

  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), "flotilla-ssh-"));
    const network = await TestNetwork.create();
    resources.push(network);
    laptop = new Laptop(join(root, "laptop"), await network.addHost("laptop"));
    resources.push(laptop);
    for (const name of ["m1", "m2", "m3"]) {
      servers.push(await rentServer(network, root, name, laptop.publicKey));
      resources.push(servers.at(-1).host);
    }
    [m1, m2, m3] = servers.map(({ host }) => host);
    await m3.sh(
      `printf 'Package: catatonit\\nPin: version *\\nPin-Priority: -1\\n' >/etc/apt/preferences`,
    );
    await m3.sh(`apt-get update -qq; apt-get install -qqy --no-install-recommends ufw
      ufw limit 22/tcp; ufw allow in on tailscale0; ufw --force enable; ufw app list`);
    untouched = await stateOf(m3);
    // The default route leaves through an interface that no other machine reaches, as in many VMs.
    const [enter, ...inside] = m1.networkPrefix;
    await run(enter, [
      ...inside,
      "sh",
      "-ec",
      `ip link add nat0 up type veth peer natgw; ip link set natgw up
      ip address add 10.0.2.15/24 dev nat0; ip route replace default via 10.0.2.2`,
    ]);
  }, 300_000 * PATIENCE);

  afterAll(async () => {
    for (const resource of resources.reverse()) await resource[Symbol.asyncDispose]();
    rmSync(root, { recursive: true, force: true });
  }, 300_000);

  const init = (...args: string[]) =>
    laptop.flotilla("machine", "init", `deploy@${servers[0].ip}`, ...OPTIONS, ...args);
  const add = (...args: string[]) =>
    laptop.flotilla(
      "machine",
      "add",
      ...servers.slice(1).map(({ ip }) => `root@${ip}`),
      ...OPTIONS,
      ...args,
    );
  const json = async (...args: string[]) =>
    JSON.parse((await succeeds(laptop.flotilla(...args, "-o", "json"))).stdout);
  const block = (host: SystemdHost, ...rules: string[]) =>
    host.sh(
      'nft "table inet provider { chain input { type filter hook input priority -5; $1; }; }"',
      rules.map((rule) => `${rule} drop`).join("; "),
    );
  const unblock = (host: SystemdHost) => host.sh("nft delete table inet provider");
  /** Returns the output and the exit code of a command on a server. */
  const attempt = (host: SystemdHost, command: string) =>
    host.sh(`${command} 2>&1 && echo "exit 0" || echo "exit $?"`);

  async function succeeds(running: Promise<RunResult>): Promise<RunResult> {
    const result = await running;
    expect(result.code, result.stdout + result.stderr).toBe(0);
    return result;
  }

  async function fails(running: Promise<RunResult>, message: RegExp): Promise<void> {
    const { code, stderr } = await running;
    expect(stderr).toMatch(message);
    expect(code).toBe(1);
  }

  it("refuses an unknown host key if the SSH configuration does, and passes on the user that a cloud image wants", async () => {
    laptop.useKey("right", "StrictHostKeyChecking yes\n");
    await fails(init("--dry-run"), /its host key is unknown.*known_hosts/s);
    expect(existsSync(join(laptop.home, "known_hosts"))).toBe(false);
    laptop.useKey("right");
    const forced = `ForceCommand echo 'Please login as the user "ubuntu" rather than the user "root".'; exit 142`;
    await m1.sh(
      `printf 'Match User root\\n%s\\n' "$1" >>/etc/ssh/sshd_config; systemctl restart ssh`,
      forced,
    );
    const asRoot = laptop.flotilla("machine", "init", `root@${servers[0].ip}`, ...OPTIONS);
    await fails(asRoot, /Please login as .*hint: repeat the command with ubuntu@10\./s);
  });

  it("explains a wrong key, a closed SSH port and a sudo that asks for a password", async () => {
    laptop.useKey("wrong");
    await fails(init(), /cannot log in to deploy@.* none of your SSH keys\n.*hint: .*ssh-add/s);
    laptop.useKey("right");
    const closed = laptop.flotilla("machine", "init", `${servers[0].ip}:2222`, ...OPTIONS);
    await fails(closed, /cannot connect to .*:2222\n.*Connection refused\n.*port is open/);
    await m1.sh("sed -i s/NOPASSWD/PASSWD/ /etc/sudoers");
    await fails(init(), /cannot become root .*password is required.*"deploy ALL=.ALL. NOPASSWD/s);
    await m1.sh("sed -i s/PASSWD/NOPASSWD/ /etc/sudoers");
  });

  it("shows the plan, and changes nothing in a dry run", async () => {
    laptop.useKey("right", "RemoteCommand tmux\nRequestTTY force\nLogLevel QUIET\n");
    const { stdout } = await succeeds(init("--dry-run"));
    laptop.useKey("right");
    expect(stdout).toMatch(
      /^Plan for .*\n {2}install the packages crun iproute2 nftables .*\n {2}install Flotilla .* with Node 26 .*\n {2}use the address 10\.77\.0\.\d+, at which SSH reached it.*\n {2}create a cluster\n$/,
    );
    await m1.sh('test ! -e /usr/sbin/nft; test -z "$(ls -A /usr/local/lib)"');
  });

  it("creates a cluster, although the connection is lost twice", async () => {
    // apt waits in this hook with its lock, so the second attempt meets the first one's apt.
    const hook = "touch /run/apt-began; while [ -e /run/apt-busy ]; do sleep 0.1; done";
    await m1.sh(
      `touch /run/apt-busy; echo 'DPkg::Pre-Invoke { "${hook}"; };' >/etc/apt/apt.conf.d/wait`,
    );
    const first = init();
    await waitFor("apt-get", () => existsSync(join(m1.runDirectory, "apt-began")));
    laptop.killSsh();
    await fails(first, /cannot install the packages .*connection was lost\n.*repeat the command/);
    await m1.sh("rm /run/apt-busy");

    const second = init();
    const enrolled = `/proc/${m1.pid}/root/var/lib/flotilla/setup.json`;
    await waitFor("flotillad init", () => existsSync(enrolled), { timeoutMs: 200_000 * PATIENCE });
    laptop.disconnect();
    await fails(second, /cannot create the cluster .*connection was lost/);

    const { stdout } = await succeeds(init());
    expect(stdout).toContain(`m1 (${servers[0].ip}) is a manager.\nThe context m1 is in use.\n`);
    expect(stdout).toMatch(/: flotilla compose up\n.*: flotilla dashboard\n$/);
    const issued = await json("context", "issued");
    await succeeds(init());
    expect(await json("context", "issued")).toEqual(issued);
    expect(await json("context", "ls")).toHaveLength(1);
    expect((await succeeds(laptop.flotilla("ssh", "m1", "whoami"))).stdout).toBe("deploy\n");
  });

  it("changes a machine's address with one command", async () => {
    for (const ip of ["10.0.2.15", servers[0].ip]) {
      await succeeds(init(`--public-ip=${ip}`));
      expect(await json("machine", "ls")).toMatchObject([{ name: "m1", ip }]);
    }
    const daemon = () => m1.sh("systemctl show --property=MainPID flotillad");
    const before = await daemon();
    await fails(init("--public-ip=10.0.2.15", "--name=other"), /cannot change --name/);
    expect(await daemon()).toBe(before);
    expect(await json("context", "ls")).toEqual([
      expect.not.objectContaining({ tunnel: expect.any(String) }),
    ]);
  });

  it("names closed ports in both directions, and adds the machines once they are open", async () => {
    const [ip1, ip2] = servers.map(({ ip }) => ip);
    await m2.sh("apt-get update -qq; apt-get install -qqy --no-install-recommends nftables");
    await block(m1, `ip saddr ${ip2} tcp dport 2379`);
    await block(m2, "tcp dport 2380", "udp dport 8473");
    const { code, stderr } = await add();
    expect(stderr.match(/\w+ cannot reach .*/g), stderr).toEqual([
      `m1 cannot reach TCP port 2380 of m2 (${ip2})`,
      `m2 cannot reach TCP port 2379 of m1 (${ip1})`,
      `m1 cannot reach UDP port 8473 of m2 (${ip2})`,
    ]);
    expect(code).toBe(1);
    await Promise.all([unblock(m1), unblock(m2)]);

    expect(stderr).toContain(`ufw allow proto tcp from ${ip1} to any port 2379,2380,49153`);
    expect(stderr).toContain("ufw refuses the sixth SSH connection");
    expect(await m3.sh("ufw status")).not.toMatch(/49153|443/);

    const added = await succeeds(add("--open-ports"));
    expect(await m3.sh("ufw status")).not.toMatch(/49153.*Anywhere/);
    expect(added.stderr).toMatch(
      /warning: cannot install catatonit: E: .* no installation candidate/,
    );
    expect(added.stderr).not.toMatch(/trial container|cannot (look up|reach|test)|firewall/);
    await waitFor("three voters", async () => {
      const members = await json("machine", "ls");
      return members.filter(({ store, state }) => store === "voter" && state === "up").length === 3;
    });
    const [{ endpoint }] = await json("context", "ls");
    expect(endpoint.split(",").sort()).toEqual(servers.map(({ ip }) => `https://${ip}:49153`));
  });

  it("deploys a Compose application, with an init only where there is one", async () => {
    const project = join(laptop.home, "hello");
    mkdirSync(project);
    copyFileSync("/bin/busybox", join(project, "busybox"));
    const dockerfile = "FROM scratch\nCOPY busybox /\nCOPY index.html /www/\n";
    const files = { "compose.yaml": COMPOSE, Dockerfile: dockerfile, "index.html": "hello" };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(project, name), text);
    const compose = ["compose", "-f", join(project, "compose.yaml")];
    await succeeds(laptop.flotilla(...compose, "up"));
    for (const { ip } of servers) {
      const get = () => laptop.exec("busybox", "wget", "-qO-", `http://${ip}:8080/`);
      await waitFor(`web on ${ip}`, async () => (await get()).stdout === "hello");
    }
    const web = (await json(...compose, "ps"))
      .map(({ name }) => name)
      .filter((name) => /^web/.test(name));
    for (const index of web.map((name) => name.slice(4))) {
      const get = [
        "exec",
        "-T",
        `--index=${index}`,
        "web",
        "/busybox",
        "wget",
        "-qO-",
        "http://web/",
      ];
      expect((await succeeds(laptop.flotilla(...compose, ...get))).stdout).toBe("hello");
    }
    expect(web).toHaveLength(3);
    const reapers = (await json(...compose, "ps")).filter(({ service }) => service === "reaper");
    const used = (await json("machine", "ls")).filter(({ id }) =>
      reapers.some(({ machine }) => machine === id),
    );
    expect(used.map(({ name }) => name)).toEqual(["m1", "m2"]);
  });

  it("checks a running machine's containers, ports and tunnel", async () => {
    const good = await attempt(m2, "flotillad check");
    expect(good).toMatch(
      /^ok +crun \S+ ran a container with a network\n(ok +the ports .*\n){2}ok +a container can look up names\nok +a container can reach another\nok +Caddy can reach a container\nok +m\d can reach a container here\nexit 0/m,
    );
    await block(m3, "udp dport 8473", "udp dport 553");
    const bad = await attempt(m3, "flotillad check");
    await unblock(m3);
    expect(bad).toMatch(/^warning +catatonit .*\n +hint: run apt-get install catatonit$/m);
    expect(bad).toMatch(/^error +a container cannot look up names\n +hint: accept .* port 553/m);
    expect(bad).toMatch(/^error +m\d cannot reach a container here/m);
    expect(bad).toMatch(/^error +m1 does not answer through the tunnel on UDP port 8473.*exit 1/ms);
  });

  it("updates the cluster to the laptop's package with one command", async () => {
    const apply = () =>
      succeeds(
        laptop.flotilla("update", "apply", NODE_MIRROR, "--rejoin-within=150s", "--healthy-for=0"),
      );
    expect((await apply()).stdout).toMatch(/^Flotilla is up to date: [^\n]*\n$/);
    laptop.rebuild();
    const { stdout, stderr } = await apply();
    expect(stderr).toContain(`keep a copy of ${laptop.home}/.config/flotilla/signing.key`);
    const [, version] = /Update to (\S+\+[\da-f]{12}): done\n$/.exec(stdout);
    for (const host of [m1, m2, m3])
      expect(await host.sh("flotillad --version")).toBe(`${version}\n`);
    expect((await apply()).stdout).toBe(`Flotilla is up to date: all machines run ${version}.\n`);
  });

  it("uninstalls, keeps the data, and can be installed again from an archive", async () => {
    const data = "/var/lib/flotilla";
    const archive = join(m3.runDirectory, "flotilla.tar.gz");
    await m3.sh(`tar -I "gzip -1" -cf /run/flotilla.tar.gz -C /usr local/bin local/lib
      mkdir -p ${data}/volumes/db ${data}/volumes/.pool; mount -t tmpfs tmpfs ${data}/volumes/.pool`);
    expect(await attempt(m3, "flotillad uninstall --delete-data")).toMatch(
      /would destroy the volume db, .*store.*--force\nexit 1/s,
    );
    const traces = () =>
      m3.sh(`{ ip -o link; nft list tables; ip netns; ls /run /etc/systemd/system/* /usr/local/*;
        grep -E " /(var|run)/" /proc/mounts; ps -eo args; } | grep -E 'flotilla|busybox' | grep -vE 'grep|[.](gz|lock)$' || :`);
    expect(await traces()).toMatch(/flotilla0.*inet flotilla.*\.pool.*httpd/s);
    await m3.sh("flotillad uninstall");
    await waitFor("the last process to exit", async () => expect(await traces()).toBe("") ?? true);
    await m3.sh(`test -d ${data}/volumes/db`);

    await succeeds(
      laptop.flotilla("machine", "add", `root@${servers[2].ip}`, "--archive", archive),
    );
    expect((await json("machine", "ls")).map(({ name }) => name)).toEqual(["m1", "m2", "m3"]);
    const printed = await m3.sh(
      `rm /run/flotilla.tar.gz; flotillad uninstall --delete-data --force`,
    );
    expect(printed).toMatch(/Kept the system packages.*Kept the ports that were opened in ufw/s);
    const left = (await stateOf(m3)).filter((line) => !untouched.includes(line));
    // Root's folders for configuration and caches are not Flotilla's own.
    expect(
      left.filter((line) => !/^-A ufw-user-input |^\/root\/\.(config|cache)$/.test(line)),
    ).toEqual([]);
  });

  it("deletes a removed machine's ufw rules", async () => {
    const { stdout } = await succeeds(laptop.flotilla("machine", "remove", "--force", "m3"));
    expect(stdout).toContain("ran ufw delete allow proto tcp to any port 80,443");
    expect((await stateOf(m3)).filter((line) => /^-A ufw-user-input /.test(line))).toEqual(
      untouched.filter((line) => /^-A ufw-user-input /.test(line)),
    );
  });

  it("adds a machine with one login, warns of a reject rule, and does not update it again", async () => {
    const logins = async () =>
      Number(await m3.sh("journalctl --sync; journalctl | grep -c 'Accepted publickey'"));
    await m3.sh(`nft "table inet provider { chain input { type filter hook input priority -5;
      tcp dport 443 reject with icmp type host-prohibited; }; }"`);
    laptop.disconnect();
    const before = await logins();
    const { stderr } = await succeeds(
      laptop.flotilla("machine", "add", `root@${servers[2].ip}`, ...OPTIONS, "--open-ports"),
    );
    expect(await logins()).toBe(before + 1);
    expect(stderr).toContain("a firewall blocks connections to port 443, which");
    await unblock(m3);
    const { update } = await json("update", "status");
    await waitFor("m3 to have the release", async () => {
      const { machines } = await json("update", "status");
      const { state, version } = machines.find(({ name }) => name === "m3");
      return state === "done" && version === update.version;
    });
    await m3.sh("test ! -e /var/lib/flotilla/update/b");
  });

  it("connects through SSH if the API's port is closed to the laptop", async () => {
    await succeeds(laptop.flotilla("context", "rm", "m1"));
    for (const host of [m1, m2]) await block(host, "ip saddr 10.77.0.1 tcp dport 49153");
    expect((await succeeds(init())).stdout).toContain("It connects through SSH");
    expect(await json("machine", "ls")).toHaveLength(3);
    await block(m1, "tcp dport 22");
    expect(await json("machine", "ls")).toHaveLength(3);
    await Promise.all([unblock(m1), unblock(m2)]);
  });

  it("deletes the ufw rules for a removed machine on the others", async () => {
    const [ip1, ip2] = servers.map(({ ip }) => ip);
    const sources = async () => (await m3.sh("ufw status")).match(/10\.77\.0\.\d+/g).sort();
    expect(await sources()).toEqual([ip1, ip1, ip2, ip2]);
    await succeeds(laptop.flotilla("machine", "remove", "--force", "m2"));
    expect(await sources()).toEqual([ip1, ip1]);
    expect(await m3.sh("ufw status")).toContain("80,443/tcp");
  });

  it("keeps the context working if the machine of its tunnel is removed", async () => {
    await succeeds(laptop.flotilla("machine", "remove", "--force", "m1"));
    expect(await json("machine", "ls")).toMatchObject([{ name: "m3" }]);
  });

  it("sets up the computer that it runs on, for the user who ran sudo", async () => {
    await m2.sh(`tar -I "gzip -1" -cf /run/flotilla.tar.gz -C /usr local/bin local/lib
      flotillad uninstall --delete-data --force; tar -xf /run/flotilla.tar.gz -C /opt`);
    const asUser = (command: string) => m2.sh('runuser -l deploy -c "$1"', command);
    const setUp = "sudo /opt/local/bin/flotilla machine init --archive /run/flotilla.tar.gz";
    for (const _ of ["first", "repeated"]) {
      expect(await asUser(setUp)).toMatch(
        /deploy can now use the flotilla command\.\n.*: flotilla compose up\n.*: flotilla dashboard\n$/,
      );
    }
    expect(await m2.sh("find ~deploy ! -user deploy")).toBe("");
    expect(JSON.parse(await asUser("flotilla context ls -o json"))).toHaveLength(1);
    // This does not wait, because the restart has.
    await m2.sh("systemctl restart flotillad; flotilla machine ls");
    expect(JSON.parse(await asUser("flotilla machine ls -o json"))).toMatchObject([{ name: "m2" }]);
  });
});
