// biome-ignore-all lint/suspicious/noTemplateCurlyInString: this is Compose syntax.
import * as fc from "fast-check";
import type { LoadOptions } from "../../src/index.js";
import { serviceKeys } from "./service-keys.js";

const DOT_ENV = `# defaults
TAG=1.2
export PORT = 8081 # comment
EMPTY=
FLAG: true
COUNT='2'
SIZE="\${UNSET:-128}m"
QUOTED="a\\tb \\"\${TAG}\\" \\$x
second"
LITERAL='\${TAG} \\n it\\'s #1'
`;

const ENV_FILES = {
  "a.env": "SHARED=a\nFROM_A=${TAG}-${A:-none}\nSHELL_ONLY\nUNSET\nHASH=a#b\n",
  "b.env": "SHARED=b\nFROM_B=${SHARED}/${FROM_A:-none}\n",
  "raw.env": '# comment\nRAW="$TAG" # kept\n',
};

const RESOURCES = `networks:
  front: {driver: bridge, labels: [a=b], enable_ipv6: false}
  back: {internal: true, ipam: {config: [{subnet: 192.0.2.0/24, gateway: 192.0.2.1}]}}
  outside: {external: true}
volumes:
  data:
  cache: {name: "cache-\${TAG}", labels: {a: 1}}
  bound: {driver: local, driver_opts: {o: bind, type: none, device: ./bound}}
secrets:
  token: {environment: TAG}
  key: {file: ./key.pem}
  legacy: {external: {name: old}}
configs:
  site: {file: site.conf}
  inline: {content: "tag=\${TAG} $$x"}
`;

/** Generates a valid project with anchors, an override file, `extends`, `include` and profiles. */
export async function generate(seed: number): Promise<{
  files: Record<string, string>;
  options: Partial<LoadOptions>;
}> {
  const numbers = await fc.sample(fc.noBias(fc.nat()), { seed, numRuns: 5003 });
  let drawn = 0;
  const below = (bound: number) => numbers[drawn++ % numbers.length]! % bound;
  const pick = <T>(...values: T[]) => values[below(values.length)]!;
  const some = <T>(...values: T[]) => values.filter(() => below(2) === 0);
  const keys = Object.entries(serviceKeys(pick, some));

  const body = (indent: string, tags = false) =>
    keys
      .filter(() => below(4) === 0)
      .map(([key, value]) => {
        const tag = tags ? pick("", "", "", "!reset", "!override") : "";
        const text = value();
        // Docker Compose reads a tagged scalar as a string.
        const isTagged = tag === "!reset" || /^[[{"]/.test(text);
        return `${indent}${key}: ${isTagged ? tag : ""} ${text}\n`;
      })
      .join("");
  const service = (name: string, lines: string[], tags = false) =>
    `  ${name}:\n    image: "localhost/${name}:\${TAG}"\n${lines.map((line) => `    ${line}\n`).join("")}${body("    ", tags)}`;
  const dependsOn = (...names: string[]) =>
    pick(
      `depends_on: [${some(...names)}]`,
      `depends_on: {${some(...names).map((name) => `${name}: {condition: service_healthy, ${pick("restart: true", "required: false")}}`)}}`,
    );

  const files = {
    ".env": DOT_ENV,
    "compose.yaml": [
      pick("", 'version: "3.8"\n', "name: My.App-${TAG}\n"),
      `include: [${pick("sub/compose.yaml", "{path: [sub/compose.yaml, sub/more.yaml], env_file: sub/other.env}", "{path: sub/compose.yaml, project_directory: lib}")}]\n`,
      `x-one: &one\n  stop_signal: SIGINT\n${body("  ")}`,
      `x-two: &two\n  <<: *one\n${body("  ")}`,
      `x-three: &three\n  stop_signal: SIGQUIT\n${body("  ")}`,
      "services:\n",
      service("db", some("<<: *two")),
      service(
        "web",
        [
          pick("<<: *one", "<<: [*three, *two]"),
          dependsOn("db", "queue"),
          ...some('links: ["db:sql"]'),
        ],
        true,
      ),
      service(
        "worker",
        [`extends: ${pick("db", "{service: db}", "{file: lib/base.yaml, service: child}")}`],
        true,
      ),
      service("debug", [
        "profiles: [debug, tools]",
        dependsOn("web"),
        ...some("volumes_from: [db]", 'pid: "service:db"'),
      ]),
      RESOURCES,
    ].join(""),
    "compose.override.yaml": [
      "services:\n",
      service("web", [dependsOn("db", "worker")], true),
      ...some(service("worker", [], true), service("queue", [], true)),
      ...some(
        "networks: {front: {labels: {c: d}}, back: {ipam: {config: [{subnet: 192.0.2.0/24, ip_range: 192.0.2.0/25}]}}}\n",
      ),
    ].join(""),
    "lib/base.yaml": `services:\n${service("parent", [])}${service("child", ["extends: parent"])}`,
    "sub/compose.yaml": `services:\n${service("queue", [])}`,
    "sub/more.yaml": `services:\n${service("queue", [], true)}`,
    "sub/.env": "LOCAL=sub\nTAG=ignored\n",
    "sub/other.env": "LOCAL=other\n",
  };
  const envFiles = ["", "lib/", "sub/"].flatMap((folder) =>
    Object.entries(ENV_FILES).map(([name, text]) => [folder + name, `${text}IN=${folder}\n`]),
  );
  return {
    files: { ...files, ...Object.fromEntries(envFiles) },
    options: {
      environment: {
        HOME: "/home/user",
        SHELL_ONLY: "$shell",
        ...pick({}, { TAG: "9" }, { COMPOSE_PROFILES: "tools" }),
      },
      ...pick(
        {},
        {},
        { profiles: ["debug"] },
        { name: "other" },
        { services: [pick("web", "debug")] },
      ),
    },
  };
}
