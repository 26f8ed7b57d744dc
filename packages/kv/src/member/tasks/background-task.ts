/** A member's periodic background task. */
export interface BackgroundTask {
  stop(): void;
  /** Called with each change of leadership. */
  leaderChanged?(leads: boolean, term: number): void;
}
