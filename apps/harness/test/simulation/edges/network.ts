// The kernel's network and the name server accept everything. The daemon's addressing is real.
import { vethName } from "../../../../../packages/network/src/names.js";
import type { Process } from "../kernel/host.js";

export function networkEdge(daemon: Process) {
  const { disk, address } = daemon.host;

  class HostNetwork {
    readonly mtu = 1_420;

    apply = () => daemon.sleep(2);
    stopForwarding = async () => {};
    flushStaleFlows = async () => {};
    namespacePath = (container: string) => `/run/netns/${container}`;

    async connect(container): Promise<string> {
      await daemon.sleep(10);
      disk.write(this.namespacePath(container.address), "");
      return this.namespacePath(container.address);
    }
  }

  class HostWatch {
    takeChange = () => false;
    onForwardingChange() {}
    [Symbol.dispose]() {}
  }

  class NameService {
    changed() {}
    async flush() {}
    async counts() {}
    async close() {}
  }

  /** A daemon that takes over looks for each container's link, which is named after its address. */
  async function observeHost() {
    const containers = disk.find("/run/netns") ? disk.list("/run/netns") : [];
    const link = (name: string, addresses: string[]) => ({ name, addresses, mtu: 1_500, up: true });
    const veths = containers.map((one) => link(vethName(one), []));
    return { links: [link("eth0", [address]), ...veths], routes: [], namespaces: [] };
  }

  const succeed = async () => true;
  return {
    HostNetwork,
    HostWatch,
    NameService,
    observeHost,
    probePeer: succeed,
    probePacketSize: succeed,
  };
}
