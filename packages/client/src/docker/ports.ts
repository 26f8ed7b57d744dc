import type { DockerDetails } from "./details.js";

/** An entry of `Ports` in Docker's listing. Only a published port has `IP` and `PublicPort`. */
export interface DockerPort {
  readonly IP?: string;
  readonly PrivatePort: number;
  readonly PublicPort?: number;
  readonly Type: string;
}

/** Returns the ports that the image or the service names, such as `80/tcp`. */
export function exposedPorts({ section, config, exposed = [] }: DockerDetails): string[] {
  const published = section.publishedPorts.map(
    ({ container, protocol }) => `${container.first}-${container.last}/${protocol}`,
  );
  const ports = [...Object.keys(config.ExposedPorts ?? {}), ...exposed, ...published].flatMap(
    (text) => {
      const [, first, last = first, type = "tcp"] =
        /^(\d{1,5})(?:-(\d{1,5}))?(?:\/(\w+))?$/.exec(text) ?? [];
      const length = Number(last) - Number(first) + 1;
      return Array.from({ length }, (_, at) => `${Number(first) + at}/${type}`);
    },
  );
  return [...new Set(ports)];
}

/**
 * Returns the published and the exposed ports of a running container that has a network of its own.
 *
 * @example
 * ```ts
 * portsOf(details); // [{ PrivatePort: 80, Type: "tcp" }]
 * ```
 */
export function portsOf(details: DockerDetails): DockerPort[] {
  const { attachment, dockerState, networks } = details;
  if (dockerState !== "running" || networks.includes("host") || networks.includes("none"))
    return [];
  const ranges = [...(attachment?.ports ?? []), ...(attachment?.ipv6Ports ?? [])];
  const published = ranges.flatMap(({ ip = "0.0.0.0", host, ...inner }) =>
    Array.from({ length: inner.count }, (_, at) => ({
      IP: ip,
      PrivatePort: inner.container + at,
      PublicPort: host + at,
      Type: inner.protocol,
    })),
  );
  const taken = new Set(published.map(({ PrivatePort, Type }) => `${PrivatePort}/${Type}`));
  const others = exposedPorts(details).flatMap((text) => {
    const [port, Type = ""] = text.split("/");
    return taken.has(text) ? [] : { PrivatePort: Number(port), Type };
  });
  return [...published, ...others];
}
