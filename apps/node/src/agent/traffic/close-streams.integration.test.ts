import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { expect, it, onTestFinished } from "vitest";
import { closeStreams } from "./close-streams.js";

const canUnshare = spawnSync("unshare", ["-n", "ss", "-V"]).status === 0;

/** Opens each `CLIENT:PORT` of its arguments to itself. Answers a line with those that are still open. */
const SERVER = `
  const open = new Set(process.argv.slice(1));
  const accept = (socket) => socket.on("error", () => {});
  for (const port of [80, 5432, 6379]) net.createServer(accept).listen(port, port === 80 ? "::" : "0.0.0.0");
  const sockets = [...open].map((name) => {
    const [localAddress, port] = name.split(":");
    return net.connect({ host: "192.0.2.1", port, localAddress }).on("error", () => open.delete(name));
  });
  Promise.all(sockets.map((socket) => events.once(socket, "connect"))).then(() => console.log());
  process.stdin.on("data", () => console.log([...open].join(" "))).on("end", () => process.exit());`;
const SET_UP = 'ip link set lo up; ip address add 192.0.2.1/24 dev lo; exec "$@"';

it.runIf(canUnshare)(
  "closes the streams of routes and published ports, and no others",
  async () => {
    const closed = ["192.0.2.7:80", "192.0.2.9:80", "192.0.2.7:5432"];
    const kept = ["192.0.2.9:5432", "192.0.2.7:6379", "127.0.0.1:80"];
    const node = [process.execPath, "-e", SERVER, ...closed, ...kept];
    const server = spawn("unshare", ["-n", "sh", "-c", SET_UP, "sh", ...node]);
    onTestFinished(() => void server.stdin.end());
    await once(server.stdout, "data");
    const stillOpen = async () => {
      server.stdin.write("\n");
      return String(await once(server.stdout, "data")).trim();
    };
    const ports = { pid: server.pid, namespace: "own", routed: [80], published: [5432] };
    const isContainer = (address) => address === "192.0.2.9";

    // Another container of the pod has none of these sockets.
    const sibling = spawn("nsenter", [`-t${server.pid}`, "-n", "sh", "-c", "echo; read line"]);
    onTestFinished(() => void sibling.stdin.end());
    await once(sibling.stdout, "data");
    expect(await closeStreams({ ...ports, pid: sibling.pid, namespace: "pod" }, isContainer)).toBe(
      0,
    );

    expect(await closeStreams(ports, isContainer)).toBe(closed.length);
    await expect.poll(stillOpen).toBe(kept.join(" "));
  },
);
