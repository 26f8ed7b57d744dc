// The files that a release deploys for its fixture.
import { isSince } from "./archive.js";

export const IMAGE = "localhost/tiny:1";
/** The user `anna` has the password `secret`. */
export const HTPASSWD = "anna:$2b$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a";
/** Containers run the machine's BusyBox, so that a fixture contains no program. */
const PROGRAMS = "/usr:/usr:ro";
const IDLE = "echo started; exec sleep 99999";
const SERVE = "echo started; exec httpd -f -p 8080 -h /www";
/** Compose interpolates `V` from the file .env. */
const VERSIONED = { environment: ["V"] };

function service(script: string, volumes: unknown[] = [], more: object = {}): object {
  return {
    image: IMAGE,
    command: ["sh", "-c", script],
    stop_signal: "SIGKILL",
    restart: "always",
    volumes: [PROGRAMS, ...volumes],
    deploy: { update_config: { monitor: "0s" } },
    ...more,
  };
}

/** The releases treat these paths differently: as uploads, volumes, overrides or paths in place. */
const PATHS = ["./site.conf:/site.conf:ro", "./ui.yml:/ui.yml", "./conf:/conf:ro", "./data:/data"];
const pathFiles = (folder: string): Record<string, string> => ({
  [`${folder}/site.conf`]: "site\n",
  [`${folder}/ui.yml`]: "light\n",
  [`${folder}/conf/app.ini`]: "ini\n",
  [`${folder}/data/seed`]: "seed\n",
});

/** A path inside another one. The backups and checkpoints of 0.4.0 have it only in the outer path. */
const INNER = {
  type: "bind",
  source: "./data/logs",
  target: "/logs",
  "x-flotilla": { backup: "live" },
};

/** The project on the manager. Its keys include those whose lines differ between Compose dialects. */
function shop(version: string): object {
  const since = (first: string, value: object) => (isSince(version, first) ? value : {});
  const guarded = { host: "admin.test", port: 8080, "basic-auth": "users" };
  const web = service(SERVE, isSince(version, "0.4.0") ? [...PATHS, INNER] : PATHS, {
    container_name: "front",
    labels: { tier: "front" },
    ports: ["8081:8080"],
    logging: { options: { "max-size": "1m" } },
    env_file: "web.env",
    secrets: ["password"],
    configs: ["motd"],
    "x-flotilla": {
      ingress: isSince(version, "0.3.0") ? ["shop.test 8080", guarded] : "shop.test 8080",
    },
  });
  const volumes = ["plain:/plain", "pooled:/pooled", "/anonymous"];
  return {
    services: {
      web,
      db: service(IDLE, volumes, { ...VERSIONED, tty: true }),
      cache: service(IDLE, ["copied:/copied"]),
    },
    volumes: {
      plain: {},
      pooled: since("0.2.0", { "x-flotilla": { snapshots: true } }),
      copied: since("0.2.0", { "x-flotilla": { standby: true } }),
    },
    secrets: { password: { file: "./password.txt" } },
    configs: { motd: { content: "welcome\n" } },
    ...since("0.5.0", {
      networks: { default: { ipam: { config: [{ subnet: "172.20.0.0/24" }] } } },
    }),
  };
}

/** The project on the laptop, with a pod. */
const BLOG = {
  services: { web: service(IDLE, PATHS), side: service(IDLE, [], { network_mode: "service:web" }) },
};

/** A project that is down. Only its records and its volume remain. */
const IDLE_PROJECT = {
  services: { web: service(IDLE, ["kept:/kept"], { env_file: ".env" }) },
  volumes: { kept: {} },
};

/** A service whose deployment waits for a job. */
function afterJob(script: string, more: object = {}): object {
  const depends_on = { job: { condition: "service_completed_successfully" } };
  return {
    services: {
      job: service(script, ["gate:/gate"], { restart: "no" }),
      web: service(SERVE, [], { depends_on, ...more }),
    },
    volumes: { gate: {} },
  };
}

const heldRoute = (options = "") => ({
  "x-flotilla": { ingress: `held.test 8080 tls=off${options}` },
});

const BOARD = `[Container]
Image=${IMAGE}
Exec=sh -c '${IDLE}'
StopSignal=SIGKILL
Volume=${PROGRAMS}
Volume=board:/board
Volume=./site.conf:/site.conf:ro
EnvironmentFile=board.env
[Install]
WantedBy=default.target
`;

const sleeper = (word: string) =>
  `[Service]\nExecStart=/bin/sh -c 'echo ${word} ü; exec sleep 99999'\n`;
const JOB = "[Service]\nType=oneshot\nExecStart=/bin/echo finished\n";

/** Returns the files below /srv, by path. */
export function filesOf(version: string): Record<string, string> {
  const json = (model: object) => JSON.stringify(model);
  // The first release only warns about these keys, and runs the command.
  const strayKeys = isSince(version, "0.1.0") ? "" : "Image=x\n[Container]\nImage=x\n";
  return {
    "units/web@.service": sleeper("one"),
    "units/next/web@.service": sleeper("two"),
    "units/plain.service": sleeper("plain") + strayKeys,
    "units/scaled@.service": `${sleeper("scaled")}[X-Flotilla]\nCPU=0.1\n`,
    "units/job.service": JOB,
    "units/later.service": JOB,
    "units/later.timer": "[Timer]\nOnCalendar=2199-01-01\n",
    "registry/v2/index.html": "{}",
    "image/Dockerfile": "FROM scratch\nCOPY root/ /\nENV PATH=/bin FROM_IMAGE=yes\n",
    "image/root/www/index.html": "page\n",
    "shop/compose.yaml": json(shop(version)),
    "shop/.env": "V=1\n",
    "shop/web.env": "WORD=swordfish\n",
    "shop/password.txt": "hunter2\n",
    ...pathFiles("shop"),
    "shop/data/logs/log": "log\n",
    "blog/compose.yaml": json(BLOG),
    ...pathFiles("blog"),
    "idle/compose.yaml": json(IDLE_PROJECT),
    "idle/.env": "V=1\n",
    "held/compose.yaml": json(afterJob("true", heldRoute())),
    "held/failing.yaml": json(afterJob("false", heldRoute(" allow=192.0.2.0/24"))),
    "open/compose.yaml": json(afterJob("until [ -e /gate/open ]; do sleep 1; done")),
    "board/board.container": BOARD,
    "board/board.env": "WORD=board\n",
    "board/site.conf": "site\n",
  };
}
