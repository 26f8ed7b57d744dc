/** Returns Docker's description of a running container. `PROJECT/SERVICE` makes it one of Compose. */
export function dockerContainer(name: string, fields = {}) {
  const { Config, HostConfig, State, compose = {}, networks, ...rest } = fields;
  const [project, service] = name.split("/");
  const own = service ? { project, service, oneoff: "False", ...compose } : compose;
  const labels = Object.entries(own).map(([key, value]) => [`com.docker.compose.${key}`, value]);
  const joined = networks ?? [service ? `${project}_default` : "bridge"];
  const id = name.replace("/", "-");
  return {
    Id: id,
    Name: `/${id}`,
    Created: "2026-01-01T00:00:00Z",
    State: { Status: "running", Running: true, ExitCode: 0, ...State },
    Config: {
      Image: "app",
      ...Config,
      Labels: { ...Object.fromEntries(labels), ...Config?.Labels },
    },
    HostConfig: {
      RestartPolicy: { Name: "no" },
      NetworkMode: joined[0],
      Privileged: false,
      ReadonlyRootfs: false,
      ...HostConfig,
    },
    Mounts: [],
    NetworkSettings: { Networks: Object.fromEntries(joined.map((network) => [network, {}])) },
    ...rest,
  };
}

/** Returns a writable bind mount. */
export function bind(Source: string, Destination: string) {
  return { Type: "bind", Source, Destination, RW: true };
}
