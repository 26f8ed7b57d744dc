import { copyFileSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  DOCKER_ROOT,
  dockerUnavailable,
  PATIENCE,
  type TestHost,
  TestNetwork,
} from "@flotilla/test-support";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { SystemdHost } from "../../src/cluster/systemd-host.js";
import { canRentServers } from "../ssh-setup/rented-server.js";
import { Server } from "./server.js";

/** The output of scripts/unpack-debian-server.sh. */
const DEBIAN = join(REPOSITORY, ".cache/debian-server");

export const canRunSystemdServer =
  canRentServers && !dockerUnavailable() && !process.config.variables["node_shared"];

const installPackages = (debian: string) => `echo '127.0.0.1 localhost server' >/etc/hosts
echo 'nameserver 127.0.0.1' >/etc/resolv.conf
echo 'deb [trusted=yes] file:${debian}/apt ./' >/etc/apt/sources.list
systemctl mask --quiet ssh caddy
export DEBIAN_FRONTEND=noninteractive
apt-get update -qq
apt-get install -qqy --no-install-recommends iptables $(sed 's/ ufw//; s/ firewalld//' '${debian}/packages') >/dev/null`;

/** Installs the programs and services of Docker's packages. Some kernels lack the raw table. */
const installDocker = (tree: string) => `cd '${tree}'
cp -RL --parents usr/bin/docker usr/bin/docker-init usr/sbin/docker* usr/libexec/docker usr/bin/containerd* \\
  usr/lib/systemd/system/docker.* usr/lib/systemd/system/containerd.service /
echo DOCKER_INSECURE_NO_IPTABLES_RAW=1 >/etc/default/docker
groupadd --system docker
systemctl enable --quiet --now containerd docker`;

const installBuild = (
  root: string,
) => `ln -s '${root}'/bin/flotilla '${root}'/bin/flotillad /usr/local/bin
flotillad init --machine-ttl=${10 * PATIENCE}`;

/** A Debian server on which systemd runs Docker and flotillad, each from its usual service. */
export class SystemdServer extends Server {
  readonly ip: string;
  readonly client: TestHost;
  readonly scratch = mkdtempSync(join(tmpdir(), "flotilla-migrate-"));
  readonly host: TestHost;
  readonly network: TestNetwork;
  readonly #binds: readonly string[];
  #system: SystemdHost | undefined;

  private constructor(
    network: TestNetwork,
    host: TestHost,
    client: TestHost,
    binds: readonly string[],
  ) {
    super();
    this.#binds = binds;
    this.network = network;
    this.host = host;
    this.ip = host.ip;
    this.client = client;
  }

  /** Boots a server that has Docker and the image `NOTES`, but no Flotilla yet. It also sees `binds`. */
  static async start(binds: readonly string[] = []): Promise<SystemdServer> {
    const network = await TestNetwork.create();
    const server = new SystemdServer(
      network,
      await network.addHost("server"),
      await network.addHost("client"),
      binds,
    );
    try {
      await server.#boot();
      await server.sh(installPackages(realpathSync(DEBIAN)));
      await server.sh(installDocker(realpathSync(DOCKER_ROOT)));
      await server.buildNotes();
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
  }

  get enter(): readonly string[] {
    const variables = ["PATH=/usr/local/bin:/usr/sbin:/usr/bin", "HOME=/root"];
    return ["nsenter", "--target", this.#system.pid, "--all", "env", "-i", ...variables];
  }

  pathOf(file: string): string {
    return join("/proc", this.#system.pid, "root", file);
  }

  /** `root` is a build in the repository, such as that of an earlier release. */
  async installFlotilla(root: string = REPOSITORY): Promise<void> {
    copyFileSync(process.execPath, this.pathOf("/usr/local/bin/node"));
    await this.sh(installBuild(root));
  }

  /** Shuts down in order, boots, and waits until the services have started. */
  async reboot(): Promise<void> {
    await this.#system.shutDown();
    await this.#system[Symbol.asyncDispose]();
    await this.host.reset();
    await this.#boot();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#system?.[Symbol.asyncDispose]();
    await this.network[Symbol.asyncDispose]();
    rmSync(this.scratch, { recursive: true, force: true, maxRetries: 10 });
  }

  async #boot(): Promise<void> {
    const binds = [REPOSITORY, DEBIAN, DOCKER_ROOT, ...this.#binds].map((path) =>
      realpathSync(path),
    );
    const image = realpathSync(join(DEBIAN, "root"));
    const options = { containers: true, image, binds, server: this.host };
    this.#system = await SystemdHost.boot(this.scratch, options);
    // On real hardware, systemd and udev do the first two.
    await this.sh(`mount --make-rshared /
      mkdir -p /dev/net; [ -e /dev/net/tun ] || mknod -m 666 /dev/net/tun c 10 200
      systemctl start multi-user.target`);
  }
}
