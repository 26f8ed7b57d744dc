/** The cluster's setting for automatic image updates. */
export interface AutoUpdateSettings {
  /**
   * A value of `x-flotilla.auto-update`, such as `Sun 03:00` or `notify daily`. It applies to the
   * Compose services that have no setting of their own. Absent if it is off.
   */
  readonly schedule?: string;
}

/** Routes for automatic image updates. */
export interface AutoUpdateRoutes {
  /** Returns the cluster's setting for automatic image updates. */
  "GET /flotilla/v1/auto-update": { role: "read"; gives: AutoUpdateSettings };
  /** Replaces the cluster's setting for automatic image updates. */
  "PUT /flotilla/v1/auto-update": { role: "admin"; takes: AutoUpdateSettings; gives: null };
}
