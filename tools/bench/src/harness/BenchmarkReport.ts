/** What a benchmark found. */
export interface BenchmarkReport {
  /** Tables for people, one Markdown text each. */
  readonly tables: ReadonlyArray<string>
  /** The same and more for machines. */
  readonly data: object
  /** Promises that were not kept; any one fails the command. */
  readonly broken: ReadonlyArray<string>
}
