/** Commands that bring lost data back. They come from the decision that will accept them. */
export interface Rescue {
  readonly commands: readonly string[];
  /** The named volumes that they bring back. */
  readonly volumes: readonly string[];
  /** The ID of the machine that then has the data. */
  readonly machine: string;
}

/** The features' ways to bring data back, for hints. Each returns undefined if it has none. */
export interface DataAdvice {
  /** Uses a copy that another machine keeps current. */
  promotion?(volume: string): Rescue | undefined;
  /** Returns the time of a volume's last backup, in milliseconds since the epoch. */
  backedUpAt?(volume: string): number | undefined;
  /** Returns the command that prints a volume's last backup, if that is a dump. */
  dump?(volume: string): string | undefined;
  /** Restores these volumes, and the other lost data of these units, on a machine. */
  restore?(
    lost: { readonly units: readonly string[]; readonly volumes: readonly string[] },
    machine: string,
  ): Rescue | undefined;
}
