import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildTestArchive } from "../../../../scripts/package/archives.mjs";
import { FLOTILLA, type RealProcess, waitFor } from "../../src/index.js";
import type { Engine } from "../applications/engines.js";
import { serveImages } from "../applications/images.js";
import { Site } from "../membership/machines.js";
import { DEBIAN_13, type Guest, installDebian } from "./debian-disk.js";
import { createSshKey, GUEST_IP, HOST_IP, Lan, SLOW, VirtualMachine } from "./virtual-machine.js";

const CREDENTIALS = ["caFile", "certFile", "keyFile"];

/** A Debian 13 guest that is a cluster of one machine. The CLI runs on the host, as on a laptop. */
export class GuestEngine implements Engine {
  readonly #site = new Site();
  readonly root = this.#site.root;
  #registry: RealProcess | undefined;
  lan: Lan;
  vm: VirtualMachine;

  /** Boots the guest. It has Flotilla's files, and no cluster yet. */
  async boot(guest: Guest = DEBIAN_13): Promise<void> {
    const { root } = this;
    this.lan = await Lan.create(root);
    const archive = await buildTestArchive(root);
    const sshKey = createSshKey(root);
    const install = (directory) => installDebian(guest, directory, archive, `${sshKey}.pub`);
    this.vm = new VirtualMachine({
      parent: root,
      lan: this.lan,
      sshKey,
      hostname: "debian",
      install,
    });
    this.vm.powerOn();
    await this.vm.reachable();
  }

  /** Creates the cluster, and gives the CLI the administrator's context. */
  async init(): Promise<void> {
    const flags = `--public-ip=${GUEST_IP} --machine-ttl=120 --ingress=false`;
    await this.vm.sh(`sudo flotillad init ${flags}`);
    const read = (path: string) => this.vm.sh(`sudo cat ${path}`);
    const { current, contexts } = JSON.parse(await read("/root/.config/flotilla/contexts.json"));
    const context = { endpoint: `https://${GUEST_IP}:49153` };
    for (const name of CREDENTIALS) {
      context[name] = join(this.root, name);
      writeFileSync(context[name], `${await read(contexts[current][name])}\n`, { mode: 0o600 });
    }
    mkdirSync(join(this.root, "flotilla"));
    writeFileSync(
      join(this.root, "flotilla/contexts.json"),
      JSON.stringify({ current, contexts: { [current]: context } }),
    );
  }

  /** Serves the applications' images as localhost:5000 of the guest. */
  async serveImages(): Promise<void> {
    this.#registry = await serveImages(this.host, this.root, "0.0.0.0");
    await this.vm.sh(`cd /etc/systemd/system
      printf '[Socket]\\nListenStream=127.0.0.1:5000\\n[Install]\\nWantedBy=sockets.target\\n' | sudo tee images.socket
      printf '[Service]\\nExecStart=/usr/lib/systemd/systemd-socket-proxyd ${HOST_IP}:5000\\n' | sudo tee images.service
      sudo systemctl enable --now images.socket`);
  }

  get host() {
    return { ip: GUEST_IP, enter: this.lan.prefix };
  }

  get enter(): never {
    throw new Error("the guest does not see the test's files");
  }

  get cli(): readonly string[] {
    const flotilla = [process.execPath, FLOTILLA, "--request-timeout=600"];
    return [...this.lan.prefix, "env", `XDG_CONFIG_HOME=${this.root}`, ...flotilla];
  }

  /** Reboots the guest, and waits until flotillad is healthy. */
  async reboot(): Promise<void> {
    await this.vm.reboot();
    const flotilla = this.cli.slice(this.lan.prefix.length);
    const isUp = async () => (await this.lan.run(...flotilla, "machine", "ls")).code === 0;
    await waitFor("flotillad", isUp, { ...SLOW, intervalMs: 15_000 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.vm?.powerOff();
    await this.#registry?.kill();
    await this.lan?.[Symbol.asyncDispose]();
    await this.#site[Symbol.asyncDispose]();
  }
}
