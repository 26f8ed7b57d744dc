import type { Observations, Place } from "./targets.js";

interface Difference {
  readonly reason: string;
  /** By default, it applies wherever the script runs. */
  readonly only?: Place;
  /** Flotilla's results. */
  readonly values: Observations;
}

/** The known differences from Docker, by script. docs/reference/docker-differences.md lists them for users. */
export const DIFFERENCES: Record<string, readonly Difference[]> = {
  process: [
    {
      reason: "The host name stays the same when a container is replaced.",
      values: { "host name": "process-plain-1" },
    },
    {
      reason: "MKNOD has no effect in a user namespace.",
      values: { mknod: "(exit 1)" },
    },
    {
      reason: "crun adds /dev/core, and the start of a container adds a file.",
      values: {
        devices:
          "core|fd|flotilla-start|full|mqueue|null|ptmx|pts|random|shm|stderr|stdin|stdout|tty|urandom|zero",
      },
    },
  ],
  network: [
    {
      reason: "Each machine has a name server, to which 127.0.0.11 leads.",
      values: { "name server": "nameserver 172.25.N.1" },
    },
    {
      reason: "A service has one address, which survives failover. tasks.NAME lists the replicas.",
      values: { "addresses of two replicas": "1" },
    },
    {
      reason:
        "The only container of a service connects from the address that its name resolves to.",
      values: { "the server sees the address of its client": "0 (exit 1)" },
    },
    {
      reason: "A container has one address on all of its networks.",
      values: { "interfaces on two networks": "eth0" },
    },
    {
      reason: "A port is published on the container's machine.",
      only: "client",
      values: { "published port on localhost": "(exit 1)" },
    },
  ],
  files: [
    {
      reason: "Configuration is uploaded by `up`, so that its container can run on any machine.",
      values: {
        "conf: .git": "(exit 1)",
        "conf: links": "1|app.conf|/absent",
        "file dropped into configuration": "(exit 1)",
      },
    },
    {
      reason: "The machines cannot mount the files of another computer, and get a copy.",
      only: "client",
      values: {
        "data: names":
          "a b.conf|app.conf|dangling.conf|empty|hard.conf|link.conf|media|private.conf|run.sh",
        "data: links": "1|app.conf|/absent",
        "named pipe": "(exit 1)",
        "file dropped into data": "(exit 1)",
        "local view of written data": "state (exit 1)",
        "local view of written configuration": "settings (exit 1)",
      },
    },
    {
      reason: "A secret comes from the cluster's store, which has no owner or mode for it.",
      values: { "attributes of a secret from a file": "444 0:0" },
    },
    {
      reason: "Only `down -v` abandons data.",
      values: { "after down: anonymous volumes": "written|written" },
    },
  ],
  lifecycle: [
    {
      reason: "The log includes the supervisor's messages.",
      values: { "the log has only the container's lines": "(exit 1)" },
    },
    {
      reason: "up waits for the result of a job, also with -d.",
      values: { "up with a service that exits at once": "(exit 1)" },
    },
  ],
  devices: [
    {
      reason: "Docker 28.5 drops the groups that a CDI file adds.",
      values: { group: "Groups: 0 10 44 " },
    },
  ],
  hooks: [],
  storage: [],
  addresses: [
    {
      reason: "A macvlan container keeps an interface to its machine, for DNS, probes and ingress.",
      values: { "macvlan: interfaces": "cluster0|eth0|lo" },
    },
    {
      reason: "A port is published on the container's machine.",
      only: "client",
      values: { "published port over IPv6": "(exit 1)", "port of ::1": "(exit 1)" },
    },
  ],
  plain: [],
  restore: [],
  commands: [
    {
      reason: "The exit code tells the cause: 2 is a usage error, and 217 is systemd's code.",
      values: {
        "run with a missing program": "(exit 127)",
        "exec with an unknown user": "(exit 217)",
        "up of an unknown service": "(exit 2)",
        "run --rm of an unknown service": "(exit 2)",
      },
    },
    {
      reason: "A container must not be able to put a setuid program on the caller's computer.",
      values: {
        "cp out of a container":
          ". directory 2750 0:0|file regular file 711 0:0|hard regular file 711 0:0|link symbolic link 777 0:0|sub directory 755 0:0|2 1580702706",
      },
    },
  ],
};
