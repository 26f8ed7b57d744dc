/** The places at which Flotilla and Podman 5.4 differ: `APPLICATION FILE [FACT]`. */
export const KNOWN_DIFFERENCES: readonly string[] = [
  // The generator refuses these for ReloadCmd= or Memory=, which later versions of Podman have.
  "containers/quadlet/bluesky_pds caddy.container",
  "upmcplanetracker/audiobookshelf audiobookshelf.container",
  "upmcplanetracker/ente-auth ente-database.container",
  "upmcplanetracker/ente-auth ente-museum.container",
  "upmcplanetracker/immich immich-machine-learning.container",
  "upmcplanetracker/immich immich-postgres.container",
  "upmcplanetracker/immich immich-server.container",
  "upmcplanetracker/stirlingpdf sterilingpdf.container",
  "upmcplanetracker/uptimekuma uptimekuma.container",
  // A quoted value continues on an indented line. Podman drops the indentation, and systemd keeps it.
  "cryinkfly/quadlets/opencloud-full opencloud-collabora.container variables",
  "pierrecnalb/opencloud opencloud-collabora.container variables",
];
