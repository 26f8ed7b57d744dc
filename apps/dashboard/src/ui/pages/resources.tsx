import type { SecretInfo, VolumeInfo } from "@flotilla/client";
import { HardDrive, KeyRound, Layers } from "lucide";
import type { VNode } from "preact";
import { call } from "../api/http.js";
import { Ago, Badge, Few, Loaded, PageHead, ProjectLink, UnitLink } from "../components/basics.js";
import { LastBackup } from "../components/last-backup.js";
import { Standby } from "../components/standby.js";
import { Table } from "../components/table.js";
import { machineColumn } from "../components/unit-table.js";
import { bytes, shortDigest } from "../format.js";
import { isSingleServer, nameOf } from "../state/cluster.js";
import { type Condition, templateOf } from "../state/model.js";
import { qualified } from "../state/names.js";
import { type SecretName, secretName, volumeName } from "../state/resource-names.js";
import { href } from "../state/route.js";
import { useQuery } from "../state/use-query.js";

function Users({ units }: { readonly units: readonly string[] }): VNode {
  // A template stands for its instances.
  const all = new Set(units);
  const shown = units.filter((name) => !all.has(templateOf(name) ?? ""));
  // A helper has the name of its service.
  const distinct = new Map(shown.map((name) => [qualified(nameOf(name)), name]));
  return <Few items={[...distinct.values()].map((name) => <UnitLink key={name} name={name} />)} />;
}

export function ImagesPage(): VNode {
  const query = useQuery((signal) => call("GET /flotilla/v1/images", { signal }));
  return (
    <>
      <PageHead title="Images" subtitle="The container images that are stored here" />
      <Loaded query={query}>
        {(images) => (
          <Table
            label="Images"
            rows={images}
            keyOf={({ digest }) => digest}
            textOf={({ tags, digest }) => [...tags, digest].join(" ")}
            emptyIcon={Layers}
            empty={
              <>
                <strong>No images.</strong> <code>flotilla compose up</code> pulls or builds those
                that a project needs.
              </>
            }
            columns={{
              Name: ({ tags }) =>
                tags.length > 0 ? (
                  <span class="name">{tags.join(", ")}</span>
                ) : (
                  <span class="muted">untagged</span>
                ),
              Digest: ({ digest }) => <code>{shortDigest(digest)}</code>,
              Size: ({ size }) => bytes(size),
              Built: ({ createdAt }) => <Ago time={createdAt || undefined} />,
              ...machineColumn(({ machines }: (typeof images)[number]) => machines),
              "Used by": ({ units }) => <Users units={units} />,
            }}
          />
        )}
      </Loaded>
    </>
  );
}

export function VolumesPage(): VNode {
  const query = useQuery((signal) => call("GET /flotilla/v1/volumes", { signal }));
  return (
    <>
      <PageHead title="Volumes" subtitle="The data that outlasts containers" />
      <Loaded query={query}>{(volumes) => <VolumeTable volumes={volumes} filter />}</Loaded>
    </>
  );
}

export function VolumeTable(props: {
  readonly volumes: readonly VolumeInfo[];
  readonly filter?: boolean;
}): VNode {
  const { volumes, filter } = props;
  const backups = useQuery((signal) => call("GET /flotilla/v1/backup-status", { signal })).data;
  const textOf = ({ name, path, machineName, state, units }: VolumeInfo): string =>
    [name, path, machineName, state, ...units].join(" ");
  return (
    <Table
      label="Volumes"
      rows={volumes}
      keyOf={({ name, id }) => `${name}/${id}`}
      {...(filter && { textOf })}
      emptyIcon={HardDrive}
      empty={
        <>
          <strong>No volumes.</strong> The key <code>volumes</code> of a Compose file creates them.
        </>
      }
      columns={{
        Name: (volume) => (
          <span class="name" title={volume.anonymous ? volume.name : undefined}>
            {volumeName(volume).text}
          </span>
        ),
        Status: (volume) => <Badge {...volumeCondition(volume)} />,
        Type: (volume) => volumeName(volume).type,
        ...(!isSingleServer.value && {
          Machine: ({ machine, machineName }: VolumeInfo) => (
            <a href={href("machines", machine)}>{machineName}</a>
          ),
          Standby: ({ standby }: VolumeInfo) => (standby ? <Standby standby={standby} /> : "None"),
        }),
        "Last backup": (volume) => <LastBackup volume={volume} status={backups} />,
        "Used by": ({ units }) => <Users units={units} />,
      }}
    />
  );
}

function volumeCondition({ state, machineUp, machineRemoved }: VolumeInfo): Condition {
  if (!machineUp) return { tone: "bad", label: `machine ${machineRemoved ? "removed" : "down"}` };
  return {
    tone: state === "ready" ? "good" : state === "orphaned" ? "idle" : "busy",
    label: state,
  };
}

type SecretRow = SecretInfo & SecretName & { readonly type: string };

/** Lists what users have declared. Compose stores each value under a new name, so earlier ones are left out. */
function rowsOf(stored: readonly SecretInfo[], type: string): SecretRow[] {
  return stored.flatMap((info) => {
    const name = secretName(info.name);
    const isEarlier = name?.project !== undefined && info.units.length === 0;
    return name === undefined || isEarlier ? [] : { ...info, ...name, type };
  });
}

export function SecretsPage(): VNode {
  const query = useQuery(async (signal): Promise<SecretRow[]> => {
    const [secrets, configs] = await Promise.all([
      call("GET /flotilla/v1/secrets", { signal }),
      call("GET /flotilla/v1/configs", { signal }),
    ]);
    return [...rowsOf(secrets, "Secret"), ...rowsOf(configs, "Config file")];
  });
  return (
    <>
      <PageHead title="Secrets" subtitle="Names only; this page never loads a value" />
      <Loaded query={query}>
        {(secrets) => (
          <Table
            label="Secrets"
            rows={secrets}
            keyOf={({ type, name }) => `${type}/${name}`}
            textOf={({ text, project }) => `${text} ${project ?? ""}`}
            emptyIcon={KeyRound}
            empty={
              <>
                <strong>No secrets.</strong> <code>flotilla secret set NAME</code> adds one.
              </>
            }
            columns={{
              Name: ({ name, text }) => (
                <span class="name" title={name}>
                  {text}
                </span>
              ),
              Project: ({ project }) => <ProjectLink name={project} />,
              Type: ({ type }) => type,
              Version: ({ version }) => version,
              Updated: ({ updatedAt }) => <Ago time={updatedAt} />,
              "Used by": ({ units }) => <Users units={units} />,
              "On an older version": ({ outdated }) => <Users units={outdated} />,
            }}
          />
        )}
      </Loaded>
    </>
  );
}
