/** What `trial:valkey` prints of a trial, whichever it was. */

/** The results of a trial. */
export interface Results {
  readonly header: ReadonlyArray<string>
  readonly rows: ReadonlyArray<ReadonlyArray<string>>
  /** What `--json` prints. */
  readonly reports: ReadonlyArray<unknown>
  /** One sentence for each broken promise. */
  readonly broken: ReadonlyArray<string>
}
